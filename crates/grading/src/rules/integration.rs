//! The rules that only the integration tests use.

use std::slice;

use labctl_run::load::await_ready;
use labctl_text::list;

use super::{copies, leader, overwrites, readable, replication};
use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;

pub(crate) async fn healthy(cluster: &TestCluster<'_>) -> Checked {
    let ready = await_ready(cluster.session, cluster.experiment.followers, &cluster.clock).await;
    ready.map_err(|error| Finding::suspected("a request to each node", error.to_string(), "every node must respond"))
}

/// Repeats the check, because a follower without version checks receives the newest write last by chance.
pub(crate) async fn converges(cluster: &TestCluster<'_>) -> Checked {
    replication::one_key(cluster).await?;
    replication::one_key(cluster).await
}

pub(crate) async fn followers_apply(cluster: &TestCluster<'_>) -> Checked {
    readable::followers_are_readable(cluster).await?;
    let write = cluster.write_new_key().await?;
    let missing = copies::missing_copies(cluster, slice::from_ref(&write)).await?;
    if missing.is_empty() {
        return Ok(());
    }
    let got = format!("success, but the value never appeared on {}", list(missing.keys()));
    Err(Finding::suspected(cluster.describe(&write), got, "every follower must apply an acknowledged write"))
}

pub(crate) async fn followers_match(cluster: &TestCluster<'_>) -> Checked {
    let writes = replication::replicated_keys(cluster).await?;
    leader::keeps_writes(cluster, &writes).await?;
    if cluster.is_append_log() { Ok(()) } else { overwrites::replaces_values(cluster, writes[0].key).await }
}
