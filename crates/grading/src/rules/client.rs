//! Checks of the client interface: reads, writes and unusual requests.

use std::time::Duration;

use futures_util::future::join_all;
use labctl_core::model::{NodeId, WriteOutcome};
use labctl_run::systems::PlannedWrite;

use super::leader::{WRITES, keeps_writes};
use crate::descriptions::abbreviate;
use crate::finding::{Checked, Finding};
use crate::mapping::setting;
use crate::test_cluster::TestCluster;

/// The number of times that all keys are read together.
const CONCURRENT_ROUNDS: usize = 2;

/// The precondition of all checks: some node stores a write, and the leader then accepts a second write.
///
/// Without this, a node that rejects every write would pass the checks that expect a rejection, and a node that deadlocks
/// would time out in each check separately.
pub(crate) async fn serves_writes(cluster: &TestCluster<'_>) -> Checked {
    stores_a_write(cluster).await?;
    let start = cluster.now();
    let Err(finding) = accepts_a_write(cluster).await else { return Ok(()) };
    let finding = finding.in_state("after one successful write");
    if cluster.may_have_timed_out(cluster.now() - start) {
        Err(finding.hint(&cluster.cause_of_slowness("the first write never releases a lock or its worker")))
    } else {
        Err(finding)
    }
}

pub(crate) async fn accepts_a_write(cluster: &TestCluster<'_>) -> Checked {
    cluster.write_new_key().await.map(drop)
}

async fn stores_a_write(cluster: &TestCluster<'_>) -> Checked {
    let write = cluster.new_write();
    let is_on_a_follower = cluster.is_on_a_follower(&write);
    if let Err(finding) = cluster.write(&write).await {
        let cause = "the write reached the followers, but the leader treats their responses as errors or ignores them";
        return Err(if is_on_a_follower.await { finding.hint(cause) } else { finding });
    }
    let Err(finding) = leader_stores(cluster, &write).await else { return Ok(()) };
    if !finding.is_failure() || is_on_a_follower.await { Ok(()) } else { Err(finding) }
}

/// For the checks that are not about the leader's read request, and therefore accept its dump too.
async fn leader_stores(cluster: &TestCluster<'_>, write: &PlannedWrite) -> Checked {
    if cluster.holds(NodeId::Leader, write).await? { Ok(()) } else { read_back(cluster, write).await }
}

/// Tests the leader's read request. Its dump counts only if the mapping has no such request.
async fn read_back(cluster: &TestCluster<'_>, write: &PlannedWrite) -> Checked {
    let sent = format!("{}, then a read from the leader", cluster.describe(write));
    let rule = "the leader must return the value that it acknowledged";
    match cluster.session.read(NodeId::Leader, &write.key).await {
        Ok(Some(found)) if found.value == write.value => Ok(()),
        Ok(Some(found)) => Err(Finding::proven(sent, format!("the value {}", abbreviate(&found.value)), rule)),
        Err(error) if cluster.has_read_request(&write.key).await => Err(Finding::suspected(sent, error.to_string(), rule)),
        Err(_) if cluster.holds(NodeId::Leader, write).await? => Ok(()),
        _ if cluster.is_append_log() => Err(Finding::proven(sent, "a list without the message", rule).hint(
            "the leader runs as several worker processes, each with its own log, or appends after it responds",
        )),
        Ok(None) | Err(_) => Err(Finding::proven(sent, "key not found", rule).hint(
            "the leader runs as several worker processes, each with its own store, or commits after it responds; or its \
             read is missing, uses another key or store than the write, or responds in another format",
        )),
    }
}

pub(crate) async fn round_trip(cluster: &TestCluster<'_>, write: PlannedWrite) -> Checked {
    cluster.write(&write).await?;
    read_back(cluster, &write).await
}

pub(crate) async fn read_after_write(cluster: &TestCluster<'_>) -> Checked {
    let mut overwritten = cluster.new_write();
    let first = cluster.new_write();
    round_trip(cluster, first.clone()).await?;
    round_trip(cluster, overwritten.clone()).await?;
    let overwrites = if cluster.is_append_log() { 0 } else { 2 };
    for _ in 0..overwrites {
        overwritten = PlannedWrite { key: overwritten.key, ..cluster.new_write() };
        round_trip(cluster, overwritten.clone()).await.map_err(|finding| {
            finding.in_state("after an earlier write to that key had succeeded").hint(
                "the leader keeps the first value of a key, its versions do not always increase, or it runs as several \
                 worker processes, each with its own store",
            )
        })?;
    }
    let mut writes = vec![first, overwritten];
    while writes.len() < WRITES {
        // Other checks report failed writes.
        let Ok(write) = cluster.write_new_key().await else { break };
        read_back(cluster, &write).await?;
        writes.push(write);
    }
    keeps_writes(cluster, &writes).await?;
    read_back_together(cluster, &writes).await
}

/// A server with several workers may give every request to the same one, until requests overlap. Only a response without
/// the value counts, because load can make a read fail.
async fn read_back_together(cluster: &TestCluster<'_>, writes: &[PlannedWrite]) -> Checked {
    for _ in 0..CONCURRENT_ROUNDS {
        for result in join_all(writes.iter().map(|write| read_back(cluster, write))).await {
            if let Err(finding @ Finding::Proven(_)) = result {
                return Err(finding.in_state(&format!("as one of {} concurrent reads", writes.len())));
            }
        }
    }
    Ok(())
}

pub(crate) async fn unknown_key(cluster: &TestCluster<'_>) -> Checked {
    let (known, unknown) = (cluster.write_new_key().await?.key, cluster.new_write().key);
    if cluster.session.read(NodeId::Leader, &known).await.is_err() && !cluster.has_read_request(&known).await {
        return Err(Finding::DoesNotApply("the mapping defines no read request".into()));
    }
    let got = match cluster.session.read(NodeId::Leader, &unknown).await {
        Ok(None) => return Ok(()),
        Ok(Some(found)) => format!("the value {}", abbreviate(&found.value)),
        Err(error) => error.to_string(),
    };
    let sent = format!("a read of the unwritten key {unknown} from the leader");
    Err(Finding::suspected(sent, got, "a key that was never written must be reported as not found"))
}

pub(crate) async fn hang_up(cluster: &TestCluster<'_>) -> Checked {
    // `read-after-write` reports a leader that does not return its values even without a disconnect.
    let is_unreadable = match cluster.write_new_key().await {
        Ok(write) => leader_stores(cluster, &write).await.is_err_and(|finding| finding.is_failure()),
        Err(_) => false,
    };
    for wait_ms in [1, 5, 20] {
        // Dropping the request closes its connection.
        let _ = cluster.clock.timeout(Duration::from_millis(wait_ms), cluster.write_new_key()).await;
    }
    let served = match cluster.write_new_key().await {
        Ok(_) if is_unreadable => Ok(()),
        Ok(write) => leader_stores(cluster, &write).await,
        Err(finding) => Err(finding),
    };
    served.map_err(|finding| {
        finding
            .in_state("after three clients disconnected mid-write")
            .with_rule("a disconnect must not affect other clients")
    })
}

pub(crate) async fn one_leader(cluster: &TestCluster<'_>) -> Checked {
    let (write, follower) = (cluster.new_write(), NodeId::Follower(0));
    let Some(response) = cluster.session.write_at(follower, &write).await else {
        return Err(Finding::DoesNotApply("labctl can only send writes to the leader of this system".into()));
    };
    // Silence is no rejection, so the follower's data decide.
    let is_silent = response.outcome == WriteOutcome::Unknown && response.http_status.is_none();
    let is_accepted =
        response.outcome == WriteOutcome::Ok || is_silent && cluster.holds(follower, &write).await == Ok(true);
    if !is_accepted || cluster.holds(NodeId::Leader, &write).await? {
        return Ok(());
    }
    let got = if is_silent { "no response, and the follower has the value" } else { "success" };
    let sent = format!("{}, directly to {follower}", cluster.describe(&write));
    let rule = "a follower must reject a client's write or forward it to the leader";
    Err(Finding::proven(sent, format!("{got}, but the leader does not have the value"), rule)
        .hint("the write handler does not check the node's role"))
}

/// The causes of a failure with ordinary data do not explain one with unusual data.
fn unusual(finding: Finding, rule: &str) -> Finding {
    finding.with_rule(rule).edit(|broken| broken.usually = None)
}

pub(crate) async fn keys(cluster: &TestCluster<'_>) -> Checked {
    cluster.require_keys()?;
    for suffix in ["\u{e9}\u{65e5}\u{1f600}", "/a/b", "%2F 100%", "?a=b&c#d", "'\"\\", "."] {
        let plain = cluster.new_write();
        let write = PlannedWrite { key: format!("{}{suffix}", plain.key).into(), ..plain };
        round_trip(cluster, write).await.map_err(|finding| unusual(finding, "any string should work as a key"))?;
    }
    Ok(())
}

pub(crate) async fn values(cluster: &TestCluster<'_>) -> Checked {
    // Common servers limit the request line to 4 or 8 KiB.
    let request = setting(&cluster.experiment.system, "/write/request");
    let is_in_url = request.as_str().is_some_and(|line| line.contains("{value}"));
    let long = "x".repeat(if is_in_url { 2 * 1024 } else { 64 * 1024 });
    for value in ["\u{e9}\u{65e5}\u{672c}\u{1f600}", "a/b%2Fc?d=e&f", "'\"\\", "two\nlines", " ", "", &long] {
        let write = PlannedWrite { value: value.to_owned(), ..cluster.new_write() };
        round_trip(cluster, write).await.map_err(|finding| unusual(finding, "any string should work as a value"))?;
    }
    Ok(())
}
