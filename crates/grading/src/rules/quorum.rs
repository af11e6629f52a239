//! Checks that the leader waits for exactly W followers, by controlling how many followers can respond.

use std::time::Duration;

use futures_util::future::{join_all, select_ok};
use labctl_core::model::{NodeAction, NodeId, RestartState};
use labctl_run::systems::{PlannedWrite, system_of};
use labctl_text::list;

use super::leader::survives_overwrite;
use super::refusals::{QUICK_RESPONSE, Reaction, SILENCE_BOUND, keeps_running, rejects_writes, try_write};
use super::stored::WRITERS;
use super::waiting::{TRIALS, without_waiting};
use crate::finding::{Checked, Finding};
use crate::test_cluster::{DECISIVE_LEAD, End, RECOVERY_BOUND, TestCluster};
use crate::verdict::NO_QUORUM;

pub(crate) const NOT_LATE: &str =
    "the leader must respond as soon as W followers have acknowledged, without waiting for the others";
pub(crate) const NOT_EARLY: &str = "a write must not succeed until W followers have acknowledged it";
pub(crate) const AVAILABLE: &str = "writes must succeed while W followers can respond";
/// Writes that wait together show, at any load, whether the leader mixes up their acknowledgements.
const OVERLAPPING_WRITES: usize = 3;
/// Enough trials for a leader that fails half of its writes.
const PATIENT_TRIALS: usize = 10;
/// The writes of `spare-follower`, of which one may fail.
const SPARE_WRITES: usize = 10;
/// The writes which show that the leader fails none while all followers run.
const RELIABLE_WRITES: usize = 20;
/// The further writes without the last follower. Their failed requests use up a pool of 100, the default of common clients.
const DRAINING_WRITES: usize = 100;
/// Ends those writes early if the leader is slow.
const DRAINING_LIMIT: Duration = Duration::from_secs(30);
/// The wait for recovery in an attempt that does not decide the verdict.
const USUAL_RECOVERY: Duration = Duration::from_secs(15);
/// The time for which a check that is not about recovery waits for it. The grader otherwise continues on new nodes.
const BRIEF_RECOVERY: Duration = Duration::from_secs(3);
const RECOVERY_POLL: Duration = Duration::from_millis(200);

/// With exactly W followers running, a write succeeds without waiting for the others.
pub(crate) async fn not_late(cluster: &TestCluster<'_>, end: End) -> Checked {
    let paused = cluster.followers_at(end, cluster.spare_followers());
    // Groups of followers are paused at one end only, because pausing each end alone already shows a special follower.
    if paused.is_empty() || end == End::Last && paused.len() != 1 {
        return Ok(());
    }
    without_waiting(cluster, TRIALS, |allowed| {
        cluster.while_paused(&paused, succeeds_within(cluster, &paused, allowed))
    })
    .await
}

async fn succeeds_within(cluster: &TestCluster<'_>, paused: &[NodeId], allowed: Duration) -> Checked {
    let write = cluster.new_write();
    let (finding, cause) = match cluster.clock.timeout(allowed, cluster.write_once(&write)).await {
        Ok(Ok(_)) => return Ok(()),
        Ok(Err(finding)) => (
            finding.with_rule(NOT_LATE),
            "the leader requires more than W acknowledgements or that of a particular follower, ignores W, or gives up \
             when one request fails",
        ),
        Err(_elapsed) => {
            let got = format!(
                "no response in {} ms, although that is enough time for a write when no follower is paused",
                allowed.as_millis()
            );
            (
                Finding::suspected(cluster.describe(&write), got, NOT_LATE),
                "the leader waits for every request (by joining all threads, or by leaving a `with ThreadPoolExecutor` \
                 block), collects the responses in list order, requires a particular follower or more than W, or ignores W",
            )
        }
    };
    let running: Vec<NodeId> = cluster.followers().into_iter().filter(|node| !paused.contains(node)).collect();
    Err(match cluster.missing_for_hint(&running, &write).await {
        Some(missing) if missing.is_empty() => finding.hint(cause),
        Some(missing) => finding.hint(&format!(
            "the write was not stored on {} either: the leader contacts the followers one at a time, sends only to \
             some of them, such as the first W, or has no worker free while a request is pending",
            list(&missing)
        )),
        None => finding.hint(&format!("{cause}; or it contacts the followers one at a time, or only some of them")),
    })
}

/// With only W - 1 followers running, a write does not succeed.
pub(crate) async fn not_early(cluster: &TestCluster<'_>, end: End) -> Checked {
    let paused = cluster.followers_at(end, cluster.spare_followers() + 1);
    if end == End::First && paused.len() != 1 {
        return Ok(());
    }
    // A leader that never responds would otherwise take minutes to grade.
    let is_patient = end == End::Last && (cluster.required_acks() == 1 || cluster.needs_all_followers());
    let patience = if is_patient { SILENCE_BOUND } else { Duration::ZERO };
    cluster.control_write().await?;
    cluster.while_paused(&paused, rejected_without(cluster, &paused, patience)).await?;
    if allow_rejoining(cluster, &paused).await {
        return Ok(());
    }
    keeps_running(cluster).await.map_err(|finding| finding.in_state(&format!("with {} paused", list(&paused))))
}

async fn rejected_without(cluster: &TestCluster<'_>, paused: &[NodeId], patience: Duration) -> Checked {
    let count = cluster.required_acks().min(OVERLAPPING_WRITES);
    let reactions = join_all((0..count).map(|_| try_write(cluster, patience))).await;
    let Some(success) = reactions.into_iter().find_map(Reaction::success) else { return Ok(()) };
    let (write, response) = (&success.write, &success.response);
    let others = if count > 1 { format!(", as one of {count} concurrent writes") } else { String::new() };
    // Pausing has no effect if the start command only launches a server that runs elsewhere.
    let reads = paused.iter().map(|node| cluster.session.read(*node, &write.key));
    if !paused.is_empty() && matches!(cluster.clock.timeout(QUICK_RESPONSE, select_ok(reads)).await, Ok(Ok(_))) {
        return Err(Finding::NotJudged("labctl cannot pause these nodes: a paused follower still responds".into()));
    }
    let followers = cluster.followers().len();
    let got = format!("{response}, although {} of {followers} followers could respond", followers - paused.len());
    let cause = if count > 1 && try_write(cluster, patience).await.success().is_none() {
        "a write that is sent alone fails, as it should, so the leader counts the acknowledgements of other writes, in \
         a counter or a queue that all writes share"
    } else {
        "the leader counts itself, a timeout, an earlier acknowledgement or a request whose response it does not await; \
         or it ignores W"
    };
    Err(Finding::proven(cluster.describe(write) + &others, got, NOT_EARLY).hint(success.cause(cause)))
}

/// Writes until a write succeeds.
async fn await_recovery(cluster: &TestCluster<'_>, event: &str) -> Checked {
    let limit = if cluster.is_decisive { RECOVERY_BOUND } else { USUAL_RECOVERY };
    let deadline = cluster.now() + limit;
    while let Err(finding) = cluster.write_once(&cluster.new_write()).await {
        if cluster.now() > deadline {
            return Err(finding.in_state(&format!("{} s {event}", limit.as_secs())));
        }
        cluster.clock.sleep(RECOVERY_POLL).await;
    }
    Ok(())
}

/// Gives the leader a moment to replicate to `nodes` again, so that the next step can use the same cluster. Returns
/// whether it has done so.
async fn allow_rejoining(cluster: &TestCluster<'_>, nodes: &[NodeId]) -> bool {
    let deadline = cluster.now() + BRIEF_RECOVERY;
    while cluster.now() < deadline {
        let write = cluster.new_write();
        if cluster.write_once(&write).await.is_ok() {
            let missing = cluster.await_arrival(nodes, &write, cluster.now() + cluster.longest_delay()).await;
            if missing.is_ok_and(|missing| missing.is_empty()) {
                return true;
            }
        }
        cluster.clock.sleep(RECOVERY_POLL).await;
    }
    false
}

/// Writes while the `absent` followers cannot respond, until the successes or the failures clearly predominate.
///
/// A leader that miscounts fails some writes that W followers have stored. `not-late` reports that, so such failures
/// count here only if no write succeeds between them.
async fn stays_available(cluster: &TestCluster<'_>, absent: &[NodeId], cause: &str) -> Checked {
    let mut running = cluster.followers();
    running.retain(|node| !absent.contains(node));
    let mut successes = 0;
    let mut failures = 0;
    let mut in_a_row = 0;
    while successes < failures + DECISIVE_LEAD {
        let write = cluster.new_write();
        let Err(finding) = cluster.write_once(&write).await else {
            successes += 1;
            in_a_row = 0;
            continue;
        };
        let is_stored = cluster.missing_for_hint(&running, &write).await.is_some_and(|missing| missing.is_empty());
        failures += usize::from(!is_stored);
        in_a_row += 1;
        if failures == successes + DECISIVE_LEAD || in_a_row == PATIENT_TRIALS {
            return Err(finding.with_rule(AVAILABLE).hint(cause));
        }
    }
    Ok(())
}

pub(crate) async fn slow_follower(cluster: &TestCluster<'_>, end: End) -> Checked {
    let paused = cluster.followers_at(end, 1);
    let trials = if cluster.is_decisive { PATIENT_TRIALS } else { TRIALS };
    without_waiting(cluster, trials, |allowed| cluster.while_paused(&paused, keeps_up(cluster, &paused, allowed))).await
}

async fn keeps_up(cluster: &TestCluster<'_>, paused: &[NodeId], allowed: Duration) -> Checked {
    succeeds_within(cluster, paused, allowed).await?;
    let cause =
        "pending requests to the paused follower block later writes, for example by using up the leader's threads";
    stays_available(cluster, paused, cause).await
}

/// Returns a write that succeeded beforehand, and the killed followers.
async fn kill(cluster: &TestCluster<'_>, end: End, count: usize) -> Checked<(PlannedWrite, Vec<NodeId>)> {
    // A later failure can be attributed to the kill only if writes succeeded before the kill.
    let (control, _) = cluster.control_write().await?;
    let killed = cluster.followers_at(end, count);
    cluster.kill(&killed).await?;
    Ok((control, killed))
}

/// Restarts the first follower afterwards, but not the last.
pub(crate) async fn spare_follower(cluster: &TestCluster<'_>, end: End) -> Checked {
    // `not-late` reports a leader that also fails writes while all followers run. Only a decisive attempt must rule that out.
    let is_reliable = !cluster.is_decisive || fails_no_write(cluster, RELIABLE_WRITES, Duration::MAX).await;
    let (_, killed) = kill(cluster, end, 1).await?;
    let cause = "an error from one follower fails the whole write or crashes the leader, or the leader needs this \
                 follower because it does not send to all others";
    let available = if is_reliable {
        fails_at_most_once(cluster).await.map_err(|finding| finding.with_rule(AVAILABLE).hint(cause))
    } else {
        stays_available(cluster, &killed, cause).await
    };
    available.map_err(|finding| finding.in_state(&format!("after killing {}", list(&killed))))?;
    if end == End::Last {
        return outlasts_failed_requests(cluster, &killed).await;
    }
    if cluster.apply(&killed, NodeAction::Start).await.is_ok() {
        allow_rejoining(cluster, &killed).await;
    }
    Ok(())
}

/// A leader that leaks a resource with each request to a `killed` follower works until it has none left. Only a leader that
/// then stops for good fails, because load can make single writes fail.
async fn outlasts_failed_requests(cluster: &TestCluster<'_>, killed: &[NodeId]) -> Checked {
    // Concurrent writers are quicker, but other checks report a leader that cannot cope with them.
    let writers = if cluster.is_decisive { 1 } else { WRITERS };
    let deadline = cluster.now() + DRAINING_LIMIT;
    let results = join_all((0..writers).map(|_| fails_no_write(cluster, DRAINING_WRITES / writers, deadline))).await;
    if !results.contains(&false) {
        return Ok(());
    }
    let event = format!("after writes began to fail with {} killed", list(killed));
    await_recovery(cluster, &event).await.map_err(|finding| {
        finding.with_rule(AVAILABLE).hint(
            "the first writes without the follower succeed, so each failed request keeps a permit, a connection or a \
             thread, until the leader has none left",
        )
    })
}

/// Sends `count` writes in turn, but none after a failure or after `deadline`.
async fn fails_no_write(cluster: &TestCluster<'_>, count: usize, deadline: Duration) -> bool {
    for _ in 0..count {
        if cluster.write_once(&cluster.new_write()).await.is_err() {
            return false;
        }
        if cluster.now() > deadline {
            break;
        }
    }
    true
}

async fn fails_at_most_once(cluster: &TestCluster<'_>) -> Checked {
    let mut has_failed = false;
    for number in 1..=SPARE_WRITES {
        let Err(finding) = cluster.write_once(&cluster.new_write()).await else { continue };
        if has_failed {
            return Err(finding.in_state(&format!("as the second failure in {number} writes")));
        }
        has_failed = true;
    }
    Ok(())
}

pub(crate) async fn no_quorum(cluster: &TestCluster<'_>, end: End) -> Checked {
    let (earlier, killed) = kill(cluster, end, cluster.spare_followers() + 1).await?;
    let cause = "the leader counts itself or a failed request as an acknowledgement, lowers W to the number of running \
                 followers, or does not check the count before it responds";
    // The last part waits, so that a leader that has already failed the check does not.
    let patience = if end == End::Last { SILENCE_BOUND } else { Duration::ZERO };
    // Other checks report a leader that does not store its writes.
    let overwrites =
        end == End::Last && !cluster.is_append_log() && cluster.holds(NodeId::Leader, &earlier).await == Ok(true);
    let mut write = cluster.new_write();
    if overwrites {
        write.key = earlier.key;
    }
    let rejected = rejects_writes(cluster, &write, patience, NO_QUORUM, cause).await;
    rejected.map_err(|finding| finding.in_state(&format!("after killing {}", list(&killed))))?;
    restart(cluster, &killed).await?;
    if overwrites {
        survives_overwrite(cluster, &earlier, &write).await
    } else if cluster.is_append_log() && declares_restart(cluster) {
        let rule = "a restarted follower must show the earlier messages, as `restart` declares";
        shows_again(cluster, &killed, &earlier, rule).await
    } else {
        Ok(())
    }
}

/// Repeats the outage of `no-quorum` for a log whose mapping does not promise that a restart keeps the messages.
pub(crate) async fn catch_up(cluster: &TestCluster<'_>) -> Checked {
    if !cluster.is_append_log() {
        return Err(Finding::DoesNotApply("the system is not a log".into()));
    }
    if declares_restart(cluster) {
        return Err(Finding::DoesNotApply("the mapping declares `restart`, so no-quorum tests this".into()));
    }
    let (earlier, killed) = kill(cluster, End::First, 1).await?;
    // This write lets the leader notice the outage. Other checks judge its outcome.
    try_write(cluster, Duration::ZERO).await;
    restart(cluster, &killed).await?;
    shows_again(cluster, &killed, &earlier, "a restarted follower should show the earlier messages").await
}

/// Whether the mapping says that a follower keeps or regains its data after a restart.
fn declares_restart(cluster: &TestCluster<'_>) -> bool {
    system_of(cluster.experiment).is_ok_and(|system| system.capabilities().restart != RestartState::Empty)
}

/// Starts the `killed` followers, and writes until a write succeeds.
async fn restart(cluster: &TestCluster<'_>, killed: &[NodeId]) -> Checked {
    cluster.apply(killed, NodeAction::Start).await?;
    await_recovery(cluster, &format!("after restarting {}", list(killed))).await.map_err(|finding| {
        finding.with_rule("writes must succeed again once the followers are back").hint(
            "the leader crashes when a request fails, stops using a failed follower, keeps a broken connection, \
             or a restarted follower rejects writes because it missed earlier ones",
        )
    })
}

/// The `restarted` followers of a log show the `earlier` message again.
async fn shows_again(cluster: &TestCluster<'_>, restarted: &[NodeId], earlier: &PlannedWrite, rule: &str) -> Checked {
    let missing = cluster.await_arrival(restarted, earlier, cluster.loss_deadline()).await?;
    if missing.is_empty() {
        return Ok(());
    }
    let sent = format!("{}, then a restart of {}", cluster.describe(earlier), list(restarted));
    let got = format!("writes succeed again, but the message never reappeared on {}", list(&missing));
    Err(Finding::suspected(sent, got, rule)
        .hint("the leader resends only the messages that the follower has not acknowledged"))
}
