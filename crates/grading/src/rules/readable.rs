//! Distinguishes followers that cannot be read from followers that receive no writes.
//!
//! Status 404 means either a missing key or a missing endpoint, so reads alone cannot tell the two apart. If a write
//! succeeds only while the followers are running, however, they must have received it.

use std::time::Duration;

use futures_util::future::join_all;
use labctl_core::model::NodeId;
use labctl_run::systems::{Explained, ProbeStep};

use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;
use crate::verdict::BrokenRule;

const POLL: Duration = Duration::from_millis(200);
/// A leader that does not wait for its followers responds within this time, beyond its usual latency and the delay.
const MARGIN: Duration = Duration::from_secs(1);

/// Fails only if the followers acknowledge a write, but reject both the read and the dump.
pub(crate) async fn followers_are_readable(cluster: &TestCluster<'_>) -> Checked {
    let write = cluster.new_write();
    if rejections(cluster, &write.key).await.is_none() {
        return Ok(());
    }
    let allowed = cluster.write(&write).await.map_err(Finding::in_preparation)? + cluster.longest_delay() + MARGIN;
    let deadline = cluster.arrival_deadline();
    let rejected = loop {
        let is_last_poll = cluster.now() > deadline;
        match rejections(cluster, &write.key).await {
            None => return Ok(()),
            Some(rejected) if is_last_poll => break rejected,
            Some(_) => cluster.clock.sleep(POLL).await,
        }
    };
    let write_alone = async { Ok(matches!(cluster.clock.timeout(allowed, cluster.write_new_key()).await, Ok(Ok(_)))) };
    if cluster.while_paused(&cluster.followers(), write_alone).await? {
        return Ok(());
    }
    Err(Finding::Unreadable(BrokenRule {
        sent: format!("{}, then a read from each follower", cluster.describe(&write)),
        got: format!("the followers acknowledge writes, but cannot be read: {rejected}"),
        rule: "every follower must return its data, by a read or a dump".to_owned(),
        usually: Some(
            "only the leader has these endpoints, or the followers do not store what they receive".to_owned(),
        ),
    }))
}

/// Describes one follower's responses if every follower rejects every request that the mapping has for reading `key`.
async fn rejections(cluster: &TestCluster<'_>, key: &str) -> Option<String> {
    let steps = cluster.followers().into_iter().flat_map(|node| [ProbeStep::Read(node, key), ProbeStep::Dump(node)]);
    let responses = join_all(steps.map(|step| cluster.session.explain(step))).await;
    let mut described = Vec::new();
    for Explained { node, request, status, .. } in responses.into_iter().flatten() {
        let status = status.filter(|status| matches!(status, 400..=499 | 501))?;
        if node == NodeId::Follower(0) {
            described.push(format!("{request} returns {status}"));
        }
    }
    if described.is_empty() { None } else { Some(format!("on {}, {}", NodeId::Follower(0), described.join(" and "))) }
}
