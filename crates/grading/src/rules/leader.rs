//! Checks that the leader keeps its own data while it accepts writes to other keys, or rejects an overwrite.

use labctl_core::model::NodeId;
use labctl_run::systems::PlannedWrite;
use labctl_run::visibility::Shown;

use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;

/// A leader that stores its keys in reused memory can keep two or three of them intact by chance.
pub(super) const WRITES: usize = 12;

/// The leader's read or its dump must return each of `writes`, which have different keys. It gets as long as a follower,
/// so that a leader that stores its data late is not said to lose it.
pub(crate) async fn keeps_writes(cluster: &TestCluster<'_>, writes: &[PlannedWrite]) -> Checked {
    let deadline = cluster.arrival_deadline();
    let mut missing = 0;
    for write in writes {
        missing += cluster.await_arrival(&[NodeId::Leader], write, deadline).await?.len();
    }
    if missing == 0 {
        return Ok(());
    }
    let got =
        format!("a leader that lacks {missing} of the {} {}", writes.len(), cluster.store_or_log("values", "messages"));
    let rule = cluster.store_or_log(
        "the leader must keep each value after writes to other keys",
        "the leader must keep each message after later writes",
    );
    Err(Finding::suspected(cluster.describe_writes(writes.len(), "successful"), got, rule).hint(cluster.store_or_log(
        "the leader does not store its own copy, a write replaces its whole store, or the stored keys or values refer to \
         memory that later requests reuse",
        "the leader does not append to its own log, or lists only its latest messages",
    )))
}

/// After the write `failed`, the leader must have either its value or the `earlier` value of the same key. A failed read
/// is no evidence.
pub(super) async fn survives_overwrite(
    cluster: &TestCluster<'_>,
    earlier: &PlannedWrite,
    failed: &PlannedWrite,
) -> Checked {
    let answers = cluster.until_shown(&[NodeId::Leader], cluster.arrival_deadline(), |node| {
        shows_either(cluster, node, [failed, earlier])
    });
    if !matches!(answers.await[&NodeId::Leader], Shown::No) {
        return Ok(());
    }
    let sent = format!("{}, then a write to that key without a quorum", cluster.describe(earlier));
    let rule = "the leader must keep an acknowledged value if a later write to its key fails";
    Err(Finding::suspected(sent, "a leader that has neither value", rule)
        .hint("the leader undoes a failed write by deleting the key, instead of restoring its earlier value"))
}

async fn shows_either(cluster: &TestCluster<'_>, node: NodeId, [first, second]: [&PlannedWrite; 2]) -> Shown {
    match cluster.shows(node, first).await {
        Shown::No => cluster.shows(node, second).await,
        answer => answer,
    }
}
