//! Checks that the leader keeps its own data while it accepts writes to other keys.

use labctl_core::model::NodeId;
use labctl_run::systems::PlannedWrite;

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
    let sent = format!("{} successful writes to different keys at W = {}", writes.len(), cluster.quorum);
    let got = format!("a leader that lacks {missing} of the {} values", writes.len());
    Err(Finding::suspected(sent, got, "the leader must keep each value after writes to other keys").hint(
        "the leader does not store its own copy, a write replaces its whole store, or the stored keys or values refer to \
         memory that later requests reuse",
    ))
}
