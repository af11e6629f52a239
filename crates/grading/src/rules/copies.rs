//! Waits for followers to store several writes, for as long as they keep gaining some.
//!
//! Nodes that lose nothing can be very slow, for example if the leader retries with a backoff. Only a successful read is
//! evidence of a loss, and only after the follower has gained no write for [`LOSS_BOUND`].

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use labctl_core::model::NodeId;
use labctl_run::systems::PlannedWrite;
use labctl_text::list;

use crate::test_cluster::{LOSS_BOUND, TestCluster};

/// The longest wait. If a backoff doubles its pauses, the first one that exceeds [`LOSS_BOUND`] ends after this time.
pub(super) const WAIT_LIMIT: Duration = Duration::from_secs(80);
const READ_LIMIT: Duration = Duration::from_secs(10);

/// The followers that were not seen to have every write.
#[derive(Default)]
pub(super) struct Shortfall {
    /// The number of writes that each follower has lost.
    pub(super) lost: BTreeMap<NodeId, usize>,
    /// These were still gaining writes at the end of the wait.
    pub(super) gaining: Vec<NodeId>,
    /// These could not be read at the end of the wait.
    pub(super) unreadable: Vec<NodeId>,
}

enum Copies {
    Complete,
    Lost(usize),
    Gaining,
    Unreadable,
}

/// Waits until each follower has all `required` writes or has lost some, but at most until `end`. The `failed` writes need
/// not arrive, but their arrival is progress, because they may be ahead in a queue.
pub(super) async fn await_copies(
    cluster: &TestCluster<'_>,
    required: &[PlannedWrite],
    failed: &[PlannedWrite],
    end: Duration,
) -> Shortfall {
    let followers = cluster.followers();
    let copies = join_all(followers.iter().map(|node| watch(cluster, *node, required, failed, end))).await;
    let mut shortfall = Shortfall::default();
    for (node, copies) in followers.into_iter().zip(copies) {
        match copies {
            Copies::Complete => {}
            Copies::Lost(count) => drop(shortfall.lost.insert(node, count)),
            Copies::Gaining => shortfall.gaining.push(node),
            Copies::Unreadable => shortfall.unreadable.push(node),
        }
    }
    shortfall
}

async fn watch(
    cluster: &TestCluster<'_>,
    node: NodeId,
    required: &[PlannedWrite],
    failed: &[PlannedWrite],
    end: Duration,
) -> Copies {
    let start = cluster.now();
    let mut last_gain = start;
    let mut missing: Vec<&PlannedWrite> = required.iter().collect();
    let mut optional: Vec<&PlannedWrite> = failed.iter().collect();
    loop {
        let is_overdue = cluster.now() > last_gain + LOSS_BOUND;
        let is_last_poll = cluster.now() > end;
        let count = missing.len() + optional.len();
        let absent = poll(cluster, node, &mut missing).await;
        if missing.is_empty() {
            return Copies::Complete;
        }
        poll(cluster, node, &mut optional).await;
        if missing.len() + optional.len() < count {
            cluster.record_progress();
            last_gain = cluster.now();
        } else if is_overdue && absent > 0 {
            return Copies::Lost(absent);
        }
        if is_last_poll {
            return if absent > 0 { Copies::Gaining } else { Copies::Unreadable };
        }
        cluster.pause_polling(start).await;
    }
}

/// Removes the writes that `node` holds, and returns the number that it lacks. It stops at a read that fails or hangs.
async fn poll(cluster: &TestCluster<'_>, node: NodeId, missing: &mut Vec<&PlannedWrite>) -> usize {
    let mut absent = 0;
    while let Some(write) = missing.get(absent) {
        match cluster.clock.timeout(READ_LIMIT, cluster.missing_from(&[node], write)).await {
            Ok(Ok(nodes)) if nodes.is_empty() => drop(missing.remove(absent)),
            Ok(Ok(_)) => absent += 1,
            Ok(Err(_)) | Err(_) => break,
        }
    }
    absent
}

pub(super) fn per_follower(counts: &BTreeMap<NodeId, usize>) -> String {
    list(counts.iter().map(|(node, count)| format!("{count} on {node}")))
}
