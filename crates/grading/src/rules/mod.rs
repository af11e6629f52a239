//! The implementation of each check, grouped by subject.

mod arrivals;
pub(crate) mod client;
pub(crate) mod concurrency;
pub(crate) mod delay;
pub(crate) mod quorum;
pub(crate) mod readable;
pub(crate) mod replication;
mod stored;
mod waiting;
pub(crate) mod workload;

use futures_util::future::BoxFuture;

use self::workload::Workload;
use crate::finding::Checked;
use crate::test_cluster::TestCluster;

pub(crate) type Rule = for<'a> fn(&'a TestCluster<'a>) -> BoxFuture<'a, Checked>;

/// A part of a check.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    Rule(Rule),
    /// Selects one result of the lab's workload.
    Workload(fn(Workload) -> Checked),
}

impl Part {
    /// `known` keeps the results of the workload on these nodes, so that its writes are sent only once.
    pub(crate) async fn run(self, cluster: &TestCluster<'_>, known: &mut Option<Workload>) -> Checked {
        match (self, &known) {
            (Self::Rule(rule), _) => rule(cluster).await,
            (Self::Workload(select), Some(workload)) => select(workload.clone()),
            (Self::Workload(select), None) => select(known.insert(workload::run(cluster).await?).clone()),
        }
    }
}
