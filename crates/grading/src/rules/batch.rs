//! The batch of concurrent writes that `replication` sends after its sequential ones.

use std::time::Duration;

use futures_util::future::join_all;
use labctl_core::config::Experiment;
use labctl_core::model::Hosting;
use labctl_run::systems::{LOSS_BOUND, PlannedWrite, system_of};
use labctl_text::list;

use super::copies::{WAIT_LIMIT, await_copies, per_follower};
use super::order;
use super::replication::{RULE, overlap_cause};
use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;

const SIZE: usize = 10;
/// The longest wait for the responses.
const RESPONSE_LIMIT: Duration = Duration::from_secs(30);

/// No follower loses an acknowledged write, and the nodes of a log agree on their order. Other checks report the writes that fail or get no response.
///
/// Sets `is_spent` unless every write has succeeded and reached every follower, because messages may then still be queued.
pub(super) async fn concurrent_writes(cluster: &TestCluster<'_>, is_spent: &mut bool) -> Checked {
    if !can_replace_nodes(cluster.experiment) {
        return Ok(());
    }
    *is_spent = true;
    let end = cluster.now() + WAIT_LIMIT;
    let mut acknowledged = Vec::new();
    let mut failed = Vec::new();
    for (write, has_succeeded) in join_all((0..SIZE).map(|_| send(cluster))).await {
        if has_succeeded { acknowledged.push(write) } else { failed.push(write) }
    }
    let shortfall = await_copies(cluster, &acknowledged, &failed, end).await;
    let sent = cluster.describe_writes(SIZE, "concurrent");
    if !shortfall.lost.is_empty() {
        let lost = per_follower(&shortfall.lost);
        let got = format!("successful writes that were still missing after {} s: {lost}", LOSS_BOUND.as_secs());
        return Err(Finding::suspected(sent, got, RULE).hint(overlap_cause(cluster)));
    }
    if !shortfall.unreadable.is_empty() {
        return Err(Finding::NotJudged(format!("{} could not be read after {sent}", list(&shortfall.unreadable))));
    }
    if cluster.is_append_log() {
        order::is_shared(cluster, &Vec::from_iter(shortfall.late.keys().copied()), &acknowledged, &sent).await?;
    }
    *is_spent = !failed.is_empty() || !shortfall.late.is_empty();
    Ok(())
}

/// Nodes that labctl did not start must also serve the later checks.
fn can_replace_nodes(experiment: &Experiment) -> bool {
    system_of(experiment).is_ok_and(|system| matches!(system.hosting(experiment), Hosting::Started { .. }))
}

/// Returns a new write, and whether it succeeded.
async fn send(cluster: &TestCluster<'_>) -> (PlannedWrite, bool) {
    let write = cluster.new_write();
    let response = cluster.clock.timeout(RESPONSE_LIMIT, cluster.write_once(&write)).await;
    (write, matches!(response, Ok(Ok(_))))
}
