//! Checks that a key's newer value replaces its older one, if the writes do not overlap.

use labctl_core::model::{Key, NodeId};
use labctl_run::systems::PlannedWrite;
use labctl_text::list;

use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;

/// Enough to take a key's version from 9 to 10, whether it starts at 0 or at 1.
const OVERWRITES: usize = 10;
const RULE: &str = "a newer value must replace an older one, on the leader and on the followers";
pub(super) const NEWER_VALUE_LOST: &str = "new keys are stored, but a newer value is not: versions do not always \
    increase (a coarse timestamp), are compared as text, or the leader or a follower skips existing keys";

/// Overwrites `key`, which every node holds. Each write is sent after the previous value has arrived.
pub(super) async fn replaces_values(cluster: &TestCluster<'_>, key: Key) -> Checked {
    let nodes: Vec<NodeId> = NodeId::all(cluster.experiment.followers).collect();
    for number in 1..=OVERWRITES {
        let write = PlannedWrite { key, ..cluster.new_write() };
        let state = format!("as overwrite {number} of that key");
        cluster.write(&write).await.map_err(|finding| finding.in_state(&state))?;
        let mut missing = cluster.await_arrival(&nodes, &write, cluster.arrival_deadline()).await?;
        if cluster.is_decisive && !may_be_reordering(cluster, &missing) {
            missing = cluster.await_arrival(&missing, &write, cluster.loss_deadline()).await?;
        }
        if missing.contains(&NodeId::Leader) || !may_be_reordering(cluster, &missing) {
            let got = format!("success, but the value never appeared on {}", list(&missing));
            return Err(Finding::suspected(cluster.describe(&write), got, RULE)
                .in_state(&state)
                .hint(NEWER_VALUE_LOST));
        }
    }
    Ok(())
}

/// Whether at most half of the followers lack an overwrite. Without versions, old data that is sent again can replace a
/// newer value on single followers. That is reordering, which the lab expects.
pub(super) fn may_be_reordering(cluster: &TestCluster<'_>, missing: &[NodeId]) -> bool {
    missing.len() * 2 <= cluster.followers().len()
}
