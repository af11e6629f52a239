//! Checks that the leader waits for exactly W followers, by controlling how many followers can respond.

use std::time::Duration;

use futures_util::future::select_ok;
use labctl_core::model::{NodeAction, NodeId};

use super::waiting::without_waiting;
use crate::finding::{Checked, Finding};
use crate::test_cluster::{TestCluster, list};

pub(crate) const NOT_LATE: &str =
    "the leader must respond as soon as W followers have acknowledged, without waiting for the others";
pub(crate) const NOT_EARLY: &str = "a write must not succeed until W followers have acknowledged it";
/// Words with which a response of status 200 commonly reports a missed quorum.
const FAILURE_WORDS: [&str; 7] = ["fail", "error", "false", "partial", "insufficient", "not ", "not_"];
const QUICK_RESPONSE: Duration = Duration::from_secs(1);
/// Time allowed for a leader with periodic health checks to notice that a follower is back.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(15);
const RECOVERY_POLL: Duration = Duration::from_millis(200);

/// With exactly W followers running, a write succeeds without waiting for the others.
pub(crate) async fn not_late(cluster: &TestCluster<'_>) -> Checked {
    let followers = cluster.followers();
    // Pausing the first followers also catches a leader that collects the responses in list order.
    let paused = &followers[..followers.len().saturating_sub(cluster.required_acks())];
    if paused.is_empty() {
        return cluster.write_new_key().await.map(drop);
    }
    without_waiting(cluster, |allowed| cluster.while_paused(paused, succeeds_within(cluster, allowed))).await
}

async fn succeeds_within(cluster: &TestCluster<'_>, allowed: Duration) -> Checked {
    let write = cluster.new_write();
    let finding = match cluster.clock.timeout(allowed, cluster.write(&write)).await {
        Ok(Ok(_)) => return Ok(()),
        Ok(Err(finding)) => finding.with_rule(NOT_LATE),
        Err(_elapsed) => {
            let got = format!(
                "no response in {} ms, although that is enough time for a write when no follower is paused",
                allowed.as_millis()
            );
            Finding::suspected(cluster.describe(&write), got, NOT_LATE)
        }
    };
    Err(finding.hint(
        "the leader requires more than W acknowledgements, or waits for every request \
         (by joining all threads, or by leaving a `with ThreadPoolExecutor` block)",
    ))
}

/// With only W - 1 followers running, a write does not succeed. When a write does succeed, W followers have stored it.
pub(crate) async fn not_early(cluster: &TestCluster<'_>) -> Checked {
    let (control, followers) = (cluster.write_new_key().await?, cluster.followers());
    let paused = followers.get(cluster.required_acks().saturating_sub(1)..).unwrap_or_default();
    let rejected = cluster.while_paused(paused, rejected_without(cluster, paused)).await;
    if rejected.as_ref().is_err_and(Finding::is_failure) {
        return rejected;
    }
    await_recovery(cluster, "after the paused followers resumed").await?;
    // The `replication` check reports followers that cannot be read.
    let is_readable = cluster.missing_from(&followers, &control).await.is_ok_and(|missing| missing != followers);
    if is_readable && !cluster.acks_unseen {
        stored_before_response(cluster).await?;
    }
    rejected
}

async fn rejected_without(cluster: &TestCluster<'_>, paused: &[NodeId]) -> Checked {
    let Some((write, response)) = cluster.try_write().await else { return Ok(()) };
    // Pausing has no effect if the start command only launches a server that runs elsewhere.
    let reads = paused.iter().map(|node| cluster.session.read(*node, &write.key));
    if !paused.is_empty() && matches!(cluster.clock.timeout(QUICK_RESPONSE, select_ok(reads)).await, Ok(Ok(_))) {
        return Err(Finding::NotJudged("labctl cannot pause these nodes: a paused follower still responds".into()));
    }
    let followers = cluster.followers().len();
    let got = format!("{response}, although {} of {followers} followers could respond", followers - paused.len());
    let cause = "the leader counts itself, counts a timeout as an acknowledgement, or waits for fewer than W followers";
    Err(Finding::proven(cluster.describe(&write), got, NOT_EARLY).hint(cause_of_success(&response, cause)))
}

/// The hint for a write that should have failed.
fn cause_of_success<'a>(response: &str, usual: &'a str) -> &'a str {
    let response = response.to_lowercase();
    if FAILURE_WORDS.iter().any(|word| response.contains(word)) {
        "the response has a successful status, but its body may report the failure; return an error status such as 503, \
         or set write.ok in the mapping"
    } else {
        usual
    }
}

async fn stored_before_response(cluster: &TestCluster<'_>) -> Checked {
    let followers = cluster.followers();
    // The test is most sensitive at W = N, where no other follower can complete the quorum.
    let writes = if cluster.required_acks() == followers.len() { 6 } else { 1 };
    for _ in 0..writes {
        let write = cluster.write_new_key().await?;
        let missing = cluster.missing_from(&followers, &write).await?;
        if followers.len() - missing.len() < cluster.required_acks() {
            let got = format!("success, but the value was still missing on {}", list(&missing));
            let rule = "W followers must have stored a write before the leader reports success";
            return Err(Finding::proven(cluster.describe(&write), got, rule)
                .hint("a follower acknowledges the write before storing it, or the leader responds too early"));
        }
    }
    Ok(())
}

async fn await_recovery(cluster: &TestCluster<'_>, event: &str) -> Checked {
    let deadline = cluster.now() + RECOVERY_TIMEOUT;
    while let Err(finding) = cluster.write_new_key().await {
        if cluster.now() > deadline {
            let finding = finding.in_state(&format!("{} s {event}", RECOVERY_TIMEOUT.as_secs()));
            return Err(finding.with_rule("writes must succeed again once the followers are back"));
        }
        cluster.clock.sleep(RECOVERY_POLL).await;
    }
    Ok(())
}

async fn stays_available(cluster: &TestCluster<'_>, cause: &str) -> Checked {
    for _ in 0..3 {
        let written = cluster.write_new_key().await;
        written
            .map_err(|finding| finding.with_rule("writes must succeed while W followers can respond").hint(cause))?;
    }
    Ok(())
}

pub(crate) async fn slow_follower(cluster: &TestCluster<'_>) -> Checked {
    not_late(cluster).await?;
    let cause = "pending requests to the paused follower hold a lock or use up the leader's threads";
    cluster.while_paused(&[NodeId::Follower(0)], stays_available(cluster, cause)).await
}

async fn kill_last_follower(cluster: &TestCluster<'_>) -> Checked<NodeId> {
    // A later failure can be attributed to the kill only if writes succeeded before the kill.
    cluster.write_new_key().await?;
    let last = NodeId::Follower(cluster.experiment.followers.get() - 1);
    cluster.apply(&[last], NodeAction::Kill).await?;
    match cluster.session.ready(last).await {
        Ok(()) => {
            Err(Finding::NotJudged(format!("labctl cannot stop these nodes: {last} responds after being killed")))
        }
        Err(_) => Ok(last),
    }
}

pub(crate) async fn spare_follower(cluster: &TestCluster<'_>) -> Checked {
    let killed = kill_last_follower(cluster).await?;
    let available = stays_available(cluster, "an error from one follower fails the whole write").await;
    available.map_err(|finding| finding.in_state(&format!("after {killed} was killed")))
}

pub(crate) async fn no_quorum(cluster: &TestCluster<'_>) -> Checked {
    let killed = kill_last_follower(cluster).await?;
    if let Some((write, response)) = cluster.try_write().await {
        let sent = format!("{}, after {killed} was killed", cluster.describe(&write));
        let cause =
            cause_of_success(&response, "the leader counts errors as acknowledgements, or responds before counting");
        return Err(
            Finding::proven(sent, response, "a write must fail while fewer than W followers are running").hint(cause)
        );
    }
    cluster.apply(&[killed], NodeAction::Start).await?;
    await_recovery(cluster, &format!("after {killed} was restarted")).await
}

pub(crate) async fn impossible_quorum(cluster: &TestCluster<'_>) -> Checked {
    let Some((write, response)) = cluster.try_write().await else { return Ok(()) };
    let sent = format!("{}, with {} followers", cluster.describe(&write), cluster.experiment.followers);
    let cause = cause_of_success(&response, "the leader lowers W to the number of followers, or counts itself");
    Err(Finding::proven(sent, response, "a write must fail if W exceeds the number of followers").hint(cause))
}

pub(crate) async fn quick_refusal(cluster: &TestCluster<'_>) -> Checked {
    cluster.clock.timeout(QUICK_RESPONSE, impossible_quorum(cluster)).await.unwrap_or_else(|_elapsed| {
        Err(Finding::suspected(
            format!("a write at W = {}, with {} followers", cluster.quorum, cluster.experiment.followers),
            format!("no response in {} s", QUICK_RESPONSE.as_secs()),
            "the leader knows its number of followers, so it should reject the write immediately",
        ))
    })
}
