//! Checks that no two nodes share one store, such as a database file or a Redis server.
//!
//! If one node returns a write and another still lacks it afterwards, their stores are separate. The random delays show that
//! within a few writes. A follower that never differs from some other node is killed, misses a write, and restarts alone. It
//! can then have that write only from a shared store or from a broker, and a broker's consumer would have lagged.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::{join, join_all};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeAction, NodeId};
use labctl_run::systems::PlannedWrite;
use labctl_run::visibility::Shown;
use labctl_text::list;

use crate::finding::{Checked, Finding};
use crate::test_cluster::{SCHEDULING_MARGIN, TestCluster};

pub(crate) const RULE: &str = "each follower must have its own copy of the data";
const WATCHED_WRITES: usize = 10;
/// The writes that must be watched with quick reads, before nodes that never differ can be said to have no lag.
const CLOSELY_WATCHED_WRITES: usize = 3;
/// Reads are quick if they take at most this long, or a sixth of the longest delay.
const QUICK_READ: Duration = Duration::from_millis(25);
/// A follower that needs its leader to start never responds, and must not use up the time of the whole step.
const RESTART_LIMIT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(5);

/// One node's reads of a write.
#[derive(Default)]
struct Reads {
    /// When the last read without the value was sent.
    lacked_at: Option<Duration>,
    /// When the first read with the value was complete.
    held_at: Option<Duration>,
    slowest: Duration,
}

impl Reads {
    /// Whether both nodes returned the write, and neither lacked it after the other had it.
    fn resemble(&self, other: &Self) -> bool {
        let first_held_at = self.held_at.min(other.held_at);
        first_held_at.is_some() && self.lacked_at.max(other.lacked_at) <= first_held_at
    }
}

/// Runs only at W = 1, where a write succeeds without one follower. Sets `is_spent` if it kills nodes.
pub(super) async fn are_separate(cluster: &TestCluster<'_>, is_spent: &mut bool) -> Checked {
    if cluster.required_acks() != 1 {
        return Ok(());
    }
    let (pairs, closely_watched) = pairs_without_difference(cluster).await;
    let Some(&(_, follower)) = pairs.first() else { return Ok(()) };
    *is_spent = true;
    let twins: Vec<NodeId> = pairs
        .iter()
        .filter(|(a, b)| [a, b].contains(&&follower))
        .map(|&(a, b)| if a == follower { b } else { a })
        .collect();
    let Some(write) = write_found_after_restart(cluster, follower, twins.contains(&NodeId::Leader)).await? else {
        return Ok(());
    };
    if closely_watched < CLOSELY_WATCHED_WRITES {
        return Err(Finding::Overloaded(format!(
            "{follower} has a write that it missed, but reads are too slow to distinguish a shared store from a broker; \
             repeat the check on an idle machine"
        )));
    }
    let sent = format!(
        "{} while {follower} was down, then a read after restarting {follower} alone",
        cluster.describe(&write)
    );
    let got =
        format!("the value, which no node can have sent to {follower}; it also never differed from {}", list(&twins));
    Err(Finding::suspected(sent, got, RULE).hint("the nodes open the same database file, volume or database server"))
}

/// The pairs of nodes that returned the same writes at the same time. Those with the leader come first. Also returns
/// the number of writes during which every read was quick.
async fn pairs_without_difference(cluster: &TestCluster<'_>) -> (BTreeSet<(NodeId, NodeId)>, usize) {
    let quick = QUICK_READ.max(cluster.longest_delay() / 6);
    let mut closely_watched = 0;
    let nodes: Vec<NodeId> = NodeId::all(cluster.experiment.followers).collect();
    let mut pairs: Vec<(usize, usize)> = (0..nodes.len()).flat_map(|b| (0..b).map(move |a| (a, b))).collect();
    for _ in 0..WATCHED_WRITES {
        let write = cluster.new_write();
        let watching = join_all(nodes.iter().map(|node| watch(cluster, *node, &write)));
        // Other checks report a write that fails.
        let (reads, _) = join(watching, cluster.write_once(&write)).await;
        if reads.iter().any(|reads| reads.held_at.is_some()) {
            pairs.retain(|&(a, b)| reads[a].resemble(&reads[b]));
            closely_watched += usize::from(reads.iter().all(|reads| reads.slowest <= quick));
        }
        if pairs.is_empty() {
            break;
        }
    }
    (pairs.into_iter().map(|(a, b)| (nodes[a], nodes[b])).collect_btree(), closely_watched)
}

/// Polls a node until it has the write, or the write is overdue.
async fn watch(cluster: &TestCluster<'_>, node: NodeId, write: &PlannedWrite) -> Reads {
    let deadline = cluster.now() + cluster.longest_delay() + SCHEDULING_MARGIN * 2;
    let mut reads = Reads::default();
    while cluster.now() < deadline {
        let sent_at = cluster.now();
        let answer = cluster.shows(node, write).await;
        reads.slowest = reads.slowest.max(cluster.now() - sent_at);
        match answer {
            Shown::Yes => return Reads { held_at: Some(cluster.now()), ..reads },
            Shown::No => reads.lacked_at = Some(sent_at),
            Shown::Failed(_) => {}
            Shown::NoRequest => break,
        }
        cluster.clock.sleep(POLL.max(cluster.longest_delay() / 40)).await;
    }
    reads
}

/// Returns a write that `follower` missed, but that it has after restarting alone. A failed restart or read shows nothing.
async fn write_found_after_restart(
    cluster: &TestCluster<'_>,
    follower: NodeId,
    resembles_leader: bool,
) -> Checked<Option<PlannedWrite>> {
    let mut others = cluster.followers();
    others.retain(|node| *node != follower);
    cluster.kill(&[follower]).await?;
    let write = write_briefly(cluster).await;
    cluster.kill(&others).await?;
    // Followers that read from one broker resemble each other too, but they also find a write that no follower received.
    let control = if resembles_leader { None } else { Some(write_briefly(cluster).await) };
    cluster.kill(&[NodeId::Leader]).await?;
    let restart = cluster.clock.timeout(RESTART_LIMIT, cluster.apply(&[follower], NodeAction::Start)).await;
    if !matches!(restart, Ok(Ok(()))) || cluster.holds(follower, &write).await != Ok(true) {
        return Ok(None);
    }
    if let Some(control) = control {
        let missing = cluster.await_arrival(&[follower], &control, cluster.arrival_deadline()).await;
        if !missing.is_ok_and(|missing| !missing.is_empty()) {
            return Ok(None);
        }
    }
    Ok(Some(write))
}

/// Sends a write that may lack a quorum, and gives the running nodes time to store it.
async fn write_briefly(cluster: &TestCluster<'_>) -> PlannedWrite {
    let write = cluster.new_write();
    let delay = cluster.longest_delay() + SCHEDULING_MARGIN;
    let _ = join(cluster.clock.timeout(delay * 3, cluster.write_once(&write)), cluster.clock.sleep(delay)).await;
    write
}
