//! The implementation of each check, grouped by subject.

mod arrivals;
mod batch;
pub(crate) mod client;
pub(crate) mod concurrency;
mod copies;
pub(crate) mod delay;
#[cfg(test)]
mod fake;
mod gaps;
pub(crate) mod integration;
mod leader;
mod order;
pub(crate) mod overlap;
mod overwrites;
pub(crate) mod quorum;
mod readable;
pub(crate) mod refusals;
pub(crate) mod replication;
#[cfg(test)]
mod replication_tests;
mod stored;
pub(crate) mod stores;
#[cfg(test)]
mod tests;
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
    /// The concurrent writes of `replication`.
    Batch,
    SeparateStores,
    /// Selects one result of the lab's workload.
    Workload(fn(Workload) -> Checked),
}

/// The observations on one cluster that outlast a part.
#[derive(Default)]
pub(crate) struct Observed {
    /// Kept so that the workload's writes are sent only once.
    workload: Option<Workload>,
    /// Whether a part has killed nodes or may have left a backlog, either of which could make the next part fail.
    pub(crate) is_spent: bool,
}

impl Part {
    /// Whether this part would send the workload, whose findings hold only for nodes that have missed no write.
    pub(crate) const fn needs_intact_nodes(self, observed: &Observed) -> bool {
        matches!(self, Self::Workload(_)) && observed.workload.is_none()
    }

    pub(crate) async fn run(self, cluster: &TestCluster<'_>, observed: &mut Observed) -> Checked {
        let known = &mut observed.workload;
        match (self, &known) {
            (Self::Rule(rule), _) => rule(cluster).await,
            (Self::Batch, _) => batch::concurrent_writes(cluster, &mut observed.is_spent).await,
            (Self::SeparateStores, _) => stores::are_separate(cluster, &mut observed.is_spent).await,
            (Self::Workload(select), Some(workload)) => select(workload.clone()),
            (Self::Workload(select), None) => select(known.insert(workload::run(cluster).await?).clone()),
        }
    }
}
