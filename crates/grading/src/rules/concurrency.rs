//! Checks that the leader contacts its followers in parallel and serves writes concurrently.

use std::pin::pin;
use std::time::Duration;

use futures_util::future::{Either, join, select};
use labctl_core::model::NodeId;
use labctl_run::systems::{PlannedWrite, system_of};

use super::readable::followers_are_readable;
use super::replication::replicated_write;
use super::waiting::without_waiting;
use crate::finding::{Checked, Finding};
use crate::test_cluster::{TestCluster, list};

pub(crate) const DELAY_RULE: &str =
    "the leader must wait for a random delay from the configured range before each replication request";
/// If the same follower is the first to receive this many consecutive writes, the order is not random.
const RACES: usize = 16;
/// If delays vary by less than this, reads cannot show which follower received a write first.
const MIN_SPREAD_MS: f64 = 40.0;
/// The leader has a delay if this many writes are seen to be late. More than one is needed, because load can delay a write.
const DELAYED_WRITES: usize = 3;
/// The leader has no delay if this many writes are seen to be early first.
const EARLY_WRITES: usize = 8;
/// Ends the search for a delay if the reads are too slow to show anything.
const MAX_TIMED_WRITES: usize = 30;

/// At W = N, a paused follower does not delay replication to the others. At a lower W, replication is delayed, and no
/// follower is always first.
pub(crate) async fn at_once(cluster: &TestCluster<'_>) -> Checked {
    let followers = cluster.followers();
    let [first, .., last] = followers[..] else { return Err(single_follower()) };
    if cluster.required_acks() < followers.len() {
        followers_are_readable(cluster).await?;
        replication_is_delayed(cluster).await?;
        return first_follower_varies(cluster).await;
    }
    let (_, receivers) = replicated_write(cluster).await?;
    // In any fixed order, at least one of these two precedes another follower.
    for paused in [[first], [last]] {
        let others: Vec<NodeId> = receivers.iter().copied().filter(|node| !paused.contains(node)).collect();
        without_waiting(cluster, |allowed| cluster.while_paused(&paused, reaches(cluster, &others, allowed))).await?;
    }
    Ok(())
}

fn single_follower() -> Finding {
    Finding::DoesNotApply("the experiment has only one follower".into())
}

/// Sends a write and runs `observe`. The write is abandoned if it is still in flight when `observe` finishes.
async fn during_write(
    cluster: &TestCluster<'_>,
    write: &PlannedWrite,
    observe: impl Future<Output = Checked>,
) -> Checked {
    match select(cluster.session.write(write), pin!(observe)).await {
        Either::Left((_response, observe)) => observe.await,
        Either::Right((result, _in_flight)) => result,
    }
}

async fn arrives(cluster: &TestCluster<'_>, followers: &[NodeId], write: &PlannedWrite, allowed: Duration) -> Checked {
    let missing = cluster.await_arrival(followers, write, cluster.now() + allowed).await?;
    if missing.is_empty() {
        return Ok(());
    }
    let got = format!("the write did not reach {} in {} ms", list(&missing), allowed.as_millis());
    Err(Finding::suspected(cluster.describe(write), got, "the leader must replicate to all followers in parallel")
        .hint("the leader waits for each follower's response before it contacts the next follower"))
}

async fn reaches(cluster: &TestCluster<'_>, followers: &[NodeId], allowed: Duration) -> Checked {
    let write = cluster.new_write();
    during_write(cluster, &write, arrives(cluster, followers, &write, allowed)).await
}

/// Whether all followers share one delay distribution that is wide enough to observe with reads.
fn has_wide_delay(cluster: &TestCluster<'_>) -> bool {
    let network = &cluster.experiment.network;
    network.follower.is_empty() && network.delay.quantile_ms(0.9) - network.delay.quantile_ms(0.1) >= MIN_SPREAD_MS
}

/// Reads each write from the followers at the 40th percentile of the delay. With N followers, a correct leader has reached
/// them all with a probability of 0.4^N. A read that ends after the 70th percentile cannot show that a write was early.
async fn replication_is_delayed(cluster: &TestCluster<'_>) -> Checked {
    let has_own_delays = system_of(cluster.experiment).is_ok_and(|system| system.capabilities().own_delays);
    if !has_own_delays || !has_wide_delay(cluster) {
        return Ok(());
    }
    let (network, followers) = (&cluster.experiment.network, cluster.followers());
    let [read_at, read_by] = [0.4, 0.7].map(|p| Duration::from_secs_f64(network.delay.quantile_ms(p) / 1_000.0));
    let (mut delayed, mut early) = (0, 0);
    for _ in 0..MAX_TIMED_WRITES {
        let (write, start) = (cluster.new_write(), cluster.now());
        let read = async {
            cluster.clock.sleep(read_at).await;
            (cluster.missing_from(&followers, &write).await, cluster.now() - start)
        };
        let (written, (missing, elapsed)) = join(cluster.write(&write), read).await;
        written?;
        if !missing?.is_empty() {
            delayed += 1;
        } else if elapsed <= read_by {
            early += 1;
        }
        if delayed == DELAYED_WRITES {
            return Ok(());
        }
        if early == EARLY_WRITES {
            return Err(Finding::suspected(
                format!("writes at W = {}, with the delay set to {}", cluster.quorum, network.common_delays_in_words()),
                format!("{early} writes had reached every follower after {} ms", read_at.as_millis()),
                DELAY_RULE,
            )
            .hint("the leader has no delay, ignores the delay variables, or reads them in the wrong unit"));
        }
    }
    Err(Finding::NotJudged("the followers' reads are too slow to show whether replication is delayed".into()))
}

async fn first_follower_varies(cluster: &TestCluster<'_>) -> Checked {
    let followers = cluster.followers();
    if followers.len() < 3 || !has_wide_delay(cluster) {
        return Err(Finding::DoesNotApply(
            "the check needs at least 3 followers that share one widely varying random delay".into(),
        ));
    }
    let mut always_first = followers.clone();
    for _ in 0..RACES {
        let missing = cluster.missing_from(&followers, &cluster.write_new_key().await?).await?;
        always_first.retain(|node| !missing.contains(node));
        if missing.is_empty() || always_first.is_empty() {
            return Ok(());
        }
    }
    Err(Finding::suspected(
        format!("{RACES} writes at W = {}, with the same delay range for every follower", cluster.quorum),
        format!("{} always received the write first", list(&always_first)),
        "the leader must replicate in parallel, with an independent random delay for each request",
    )
    .hint("the leader contacts the followers one at a time, or picks one fixed delay per follower"))
}

/// While one write waits for a paused follower, a second write reaches another follower.
pub(crate) async fn side_by_side(cluster: &TestCluster<'_>) -> Checked {
    let (_, receivers) = replicated_write(cluster).await?;
    let observed = &receivers[..1];
    let paused =
        [cluster.followers().into_iter().rfind(|node| !observed.contains(node)).ok_or_else(single_follower)?];
    without_waiting(cluster, |allowed| cluster.while_paused(&paused, writes_overlap(cluster, observed, allowed))).await
}

async fn writes_overlap(cluster: &TestCluster<'_>, observed: &[NodeId], allowed: Duration) -> Checked {
    let first = cluster.new_write();
    let second = async {
        arrives(cluster, observed, &first, allowed).await?;
        reaches(cluster, observed, allowed).await.map_err(|finding| {
            finding
                .in_state("while a write to another key was in flight")
                .with_rule("writes to different keys should not block each other")
                .hint("the leader serves one request at a time, or holds a lock while it replicates")
        })
    };
    during_write(cluster, &first, second).await
}
