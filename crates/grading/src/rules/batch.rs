//! The batch of concurrent writes that `replication` sends after its sequential ones.
//!
//! Nodes that lose nothing can be very slow under concurrency, for example if the leader sends under its lock or retries
//! with a backoff. So the limits are generous, and only a successful read is evidence of a loss.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::NodeId;
use labctl_run::systems::PlannedWrite;

use crate::test_cluster::{ARRIVAL_POLL, TestCluster};

pub(super) const SIZE: usize = 10;
/// The longest wait for the responses.
const RESPONSE_LIMIT: Duration = Duration::from_secs(30);
/// The time that the writes then have to arrive.
pub(super) const ARRIVAL_LIMIT: Duration = Duration::from_secs(45);
/// The time after that in which a read can show a loss.
const READ_LIMIT: Duration = Duration::from_secs(5);

/// Writes new keys concurrently, and returns the number of acknowledged writes that each follower has lost, if any. Other
/// checks report the writes that fail or get no response.
pub(super) async fn lost_writes(cluster: &TestCluster<'_>) -> BTreeMap<NodeId, usize> {
    let writes = join_all((0..SIZE).map(|_| acknowledged_write(cluster))).await;
    let writes: Vec<PlannedWrite> = writes.into_iter().flatten().collect();
    let followers = cluster.followers();
    let losses = join_all(followers.iter().map(|node| count_losses(cluster, *node, &writes))).await;
    followers.into_iter().zip(losses).filter(|(_, count)| *count > 0).collect_btree()
}

async fn acknowledged_write(cluster: &TestCluster<'_>) -> Option<PlannedWrite> {
    // Later checks generate the same writes on new nodes, which may have kept the data of these on disk.
    let PlannedWrite { id, key, value } = cluster.new_write();
    let write = PlannedWrite { id, key: format!("{key}b").into(), value: format!("{value}b") };
    let response = cluster.clock.timeout(RESPONSE_LIMIT, cluster.write_once(&write)).await;
    if matches!(response, Ok(Ok(_))) { Some(write) } else { None }
}

/// Counts the writes that `node` lacks in a successful read that was sent after [`ARRIVAL_LIMIT`].
async fn count_losses(cluster: &TestCluster<'_>, node: NodeId, writes: &[PlannedWrite]) -> usize {
    let deadline = cluster.now() + ARRIVAL_LIMIT;
    let mut losses = 0;
    let polling = async {
        for write in writes {
            losses += usize::from(is_lost(cluster, node, write, deadline).await);
        }
    };
    // A loss that was seen still counts if a later read hangs.
    let _ = cluster.clock.timeout(ARRIVAL_LIMIT + READ_LIMIT, polling).await;
    losses
}

/// Does not return while the reads fail.
async fn is_lost(cluster: &TestCluster<'_>, node: NodeId, write: &PlannedWrite, deadline: Duration) -> bool {
    loop {
        let is_overdue = cluster.now() > deadline;
        match cluster.session.holds(node, write).await {
            Ok(true) => return false,
            Ok(false) if is_overdue => return true,
            Ok(false) | Err(_) => cluster.clock.sleep(ARRIVAL_POLL).await,
        }
    }
}
