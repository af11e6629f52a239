//! The implementation of each check, grouped by subject.

mod arrivals;
mod batch;
pub(crate) mod client;
pub(crate) mod concurrency;
pub(crate) mod delay;
mod gaps;
pub(crate) mod integration;
mod leader;
mod overwrites;
pub(crate) mod quorum;
mod readable;
pub(crate) mod replication;
#[cfg(test)]
mod replication_tests;
mod stored;
mod waiting;
pub(crate) mod workload;

use futures_util::future::BoxFuture;

use self::workload::Workload;
use crate::finding::Checked;
use crate::test_cluster::{End, TestCluster};

pub(crate) type Rule = for<'a> fn(&'a TestCluster<'a>) -> BoxFuture<'a, Checked>;

/// A part of a check.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    Rule(Rule),
    NotEarly(End),
    Replication,
    /// Selects one result of the lab's workload.
    Workload(fn(Workload) -> Checked),
}

/// The observations on one cluster that outlast a part.
#[derive(Default)]
pub(crate) struct Observed {
    /// Kept so that the workload's writes are sent only once.
    workload: Option<Workload>,
    /// Whether the writes of `not-early` got no response.
    pub(crate) is_unanswered: bool,
    /// Whether `replication` has passed after sending its batch. Queued or rejected writes could then make another check fail.
    pub(crate) may_have_backlog: bool,
}

impl Part {
    pub(crate) async fn run(self, cluster: &TestCluster<'_>, observed: &mut Observed) -> Checked {
        let known = &mut observed.workload;
        match (self, &known) {
            (Self::Rule(rule), _) => rule(cluster).await,
            (Self::NotEarly(end), _) => {
                observed.is_unanswered |= quorum::not_early(cluster, end).await?;
                Ok(())
            }
            (Self::Replication, _) => {
                observed.may_have_backlog |= replication::replication(cluster).await?;
                Ok(())
            }
            (Self::Workload(select), Some(workload)) => select(workload.clone()),
            (Self::Workload(select), None) => select(known.insert(workload::run(cluster).await?).clone()),
        }
    }
}
