//! Checks that writes reach the followers and are stored there.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use labctl_core::model::NodeId;
use labctl_run::systems::PlannedWrite;
use labctl_text::list;

use super::copies::{missing_copies, per_follower};
use super::leader::WRITES;
use super::readable::followers_are_readable;
use crate::finding::{Checked, Finding};
use crate::test_cluster::{SCHEDULING_MARGIN, TestCluster};

/// The writes that show whether writes are lost only if they overlap.
const LONE_WRITES: usize = 6;
/// Their time to arrive, in addition to the longest delay.
const LONE_MARGIN: Duration = Duration::from_secs(1);
pub(crate) const RULE: &str = "every write must eventually reach every follower, including those outside the quorum";
pub(crate) const NEWEST_WRITE_RULE: &str = "a follower should keep the newest write even if writes arrive out of order";
pub(crate) const NOTHING_ARRIVED: &str = "the leader has the wrong follower addresses, skips replication at W = 1 because \
    it counts itself, or the followers return their data neither by a read nor by a dump";

pub(super) fn overlap_cause(cluster: &TestCluster<'_>) -> &'static str {
    cluster.store_or_log(
        "a write that is sent alone is stored, so overlapping writes interfere: the followers keep one version for all \
         keys and discard late writes, or the leader's writes share a variable, a task or a queue",
        "a write that is sent alone is stored, so overlapping writes interfere: the followers discard a message that \
         arrives out of order, or the leader gives two messages the same position",
    )
}

pub(crate) async fn sequential_writes(cluster: &TestCluster<'_>) -> Checked {
    if cluster.required_acks() == 0 {
        // A leader that rejects this W loses nothing.
        cluster.control_write().await?;
    }
    replicated_keys(cluster).await.map(drop)
}

/// Writes different keys, and returns the writes once every follower holds all of them.
pub(crate) async fn replicated_keys(cluster: &TestCluster<'_>) -> Checked<Vec<PlannedWrite>> {
    followers_are_readable(cluster).await?;
    let mut writes = Vec::new();
    for _ in 0..WRITES {
        writes.push(cluster.write_new_key().await?);
    }
    let missing = missing_copies(cluster, &writes).await?;
    if missing.is_empty() {
        return Ok(writes);
    }
    let sent = cluster.describe_writes(WRITES, "successful");
    if !cluster.has_shown.load(Ordering::Relaxed) {
        let cause = if cluster.required_acks() == 0 {
            "the leader skips replication if it need not wait"
        } else {
            NOTHING_ARRIVED
        };
        return Err(Finding::suspected(sent, "no follower returns any of the values", RULE).hint(cause));
    }
    let got = format!("writes that were not stored: {}", per_follower(&missing));
    Err(Finding::suspected(sent, got, RULE).hint(&cause_of_loss(cluster, &missing).await))
}

/// `missing` has the number of writes that each follower did not store.
async fn cause_of_loss(cluster: &TestCluster<'_>, missing: &BTreeMap<NodeId, usize>) -> String {
    let (followers, spare) = (cluster.followers(), cluster.spare_followers());
    if missing.values().all(|count| *count == WRITES) {
        let cause = if missing.len() == spare {
            "the leader sends to only W followers or stops at the quorum, or its list of followers is incomplete or wrong"
        } else {
            "the leader's list of followers or its loop omits them, their addresses are wrong, or they reject the requests"
        };
        return format!("the same followers miss every write: {cause}");
    }
    for _ in 0..LONE_WRITES {
        let Ok(write) = cluster.write_new_key().await else { continue };
        let deadline = cluster.now() + cluster.longest_delay() + LONE_MARGIN;
        if cluster.await_arrival(&followers, &write, deadline).await.is_ok_and(|missing| missing.is_empty()) {
            continue;
        }
        // A leader that stops at the quorum loses nearly every copy beyond it.
        return if missing.values().sum::<usize>() * 3 >= WRITES * spare * 2 {
            "the leader cancels or skips the remaining replication requests once W followers have responded, or sends \
             to only W followers"
        } else {
            "the leader cancels or skips some replication requests, once W followers have responded or after a timeout \
             that is shorter than the delay; or the followers discard writes"
        }
        .to_owned();
    }
    overlap_cause(cluster).to_owned()
}

/// Writes a key, and returns the write and the followers that receive it (at least one).
///
/// Other checks observe only these followers, so that they do not fail for a fault that `replication` already reports.
pub(super) async fn replicated_write(cluster: &TestCluster<'_>) -> Checked<(PlannedWrite, Vec<NodeId>)> {
    followers_are_readable(cluster).await?;
    let ((write, _), mut followers) = (cluster.control_write().await?, cluster.followers());
    let mut missing = cluster.await_arrival(&followers, &write, cluster.arrival_deadline()).await?;
    if missing == followers && cluster.is_decisive {
        missing = cluster.await_arrival(&followers, &write, cluster.loss_deadline()).await?;
    }
    followers.retain(|node| !missing.contains(node));
    if followers.is_empty() {
        return Err(Finding::suspected(cluster.describe(&write), "success, but no follower returns the value", RULE));
    }
    Ok((write, followers))
}

pub(crate) async fn one_key(cluster: &TestCluster<'_>) -> Checked {
    cluster.require_keys()?;
    followers_are_readable(cluster).await?;
    let key = cluster.new_write().key;
    // Few followers need more writes to diverge. With many, a lock per key would make as many writes time out.
    let count = (30 / cluster.followers().len()).clamp(WRITES / 2, WRITES);
    let writes: Vec<PlannedWrite> = (0..count).map(|_| PlannedWrite { key, ..cluster.new_write() }).collect();
    let responses = join_all(writes.iter().map(|write| cluster.write_once(write))).await;
    // A few failures are left to `not-late`.
    if let Some(finding) = responses.into_iter().filter_map(Result::err).nth(count / 2) {
        return Err(finding.with_rule("concurrent writes to one key should all succeed"));
    }
    // Until then, an older message may still replace a value that matches.
    cluster.clock.sleep(cluster.longest_delay()).await;
    let sent = format!("{count} concurrent writes to {key}");
    for write in &writes {
        if !cluster.holds(NodeId::Leader, write).await? {
            continue;
        }
        let divergent = await_convergence(cluster, write).await?;
        if divergent.is_empty() {
            return Ok(());
        }
        let got = format!("the final value on {} differs from the leader's", list(&divergent));
        return Err(Finding::suspected(sent, got, NEWEST_WRITE_RULE)
            .hint("writes have no version, their versions can be equal, or the followers do not compare them"));
    }
    Err(Finding::proven(sent, "the leader returns none of the values", "the leader should keep one of the values"))
}

/// Returns the followers that do not end with the value of `write`. The wait continues while their values change, and
/// until the loss deadline while one of them has no value at all.
async fn await_convergence(cluster: &TestCluster<'_>, write: &PlannedWrite) -> Checked<Vec<NodeId>> {
    let loss_deadline = cluster.loss_deadline();
    let mut divergent = cluster.followers();
    loop {
        let before = values_on(cluster, &divergent, &write.key).await;
        let still_divergent = cluster.await_arrival(&divergent, write, cluster.arrival_deadline()).await?;
        let after = values_on(cluster, &still_divergent, &write.key).await;
        divergent = still_divergent;
        let has_changed = after.iter().any(|(node, value)| before.get(node).is_some_and(|earlier| earlier != value));
        if has_changed {
            cluster.record_progress();
        } else if after.values().all(Option::is_some) || cluster.now() > loss_deadline {
            return Ok(divergent);
        }
    }
}

/// The value of `key` on each of `nodes` that can be read.
async fn values_on(cluster: &TestCluster<'_>, nodes: &[NodeId], key: &str) -> BTreeMap<NodeId, Option<String>> {
    let mut values = BTreeMap::new();
    for node in nodes {
        if let Ok(found) = cluster.session.read(*node, key).await {
            values.insert(*node, found.map(|found| found.value));
        } else if let Ok(mut dump) = cluster.session.dump(*node).await {
            values.insert(*node, dump.store.remove(key).map(String::from));
        }
    }
    values
}

pub(crate) async fn own_copies(cluster: &TestCluster<'_>) -> Checked {
    let (write, followers) = match replicated_write(cluster).await {
        // `replication` reports this, and the step at W = N decides.
        Err(Finding::Suspected(broken)) if broken.rule == RULE && !cluster.needs_all_followers() => {
            return Err(Finding::DoesNotApply("no follower receives the writes".into()));
        }
        replicated => replicated?,
    };
    if !cluster.needs_all_followers() {
        // A follower may forward the reads of a key only until its own copy has arrived.
        cluster.clock.sleep(cluster.longest_delay() + SCHEDULING_MARGIN).await;
    }
    cluster.kill(&[NodeId::Leader]).await?;
    for node in followers {
        if !cluster.shows(node, &write).await.is_yes() {
            let sent = format!("{}, before and after the leader was killed", cluster.describe_read(node, &write));
            return Err(Finding::suspected(
                sent,
                "only the first read returned the value",
                "a follower must store the data itself",
            )
            .hint("the followers forward reads to the leader"));
        }
    }
    Ok(())
}
