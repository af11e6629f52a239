//! Waits for followers to store several writes, for as long as they keep gaining some.
//!
//! Nodes that lose nothing can be very slow, for example if the leader retries with a backoff. Only a successful read is
//! evidence of a loss, and only after the follower has gained no write for [`LOSS_BOUND`].

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::join_all;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeId, ignore_poison};
use labctl_run::systems::{LOSS_BOUND, PlannedWrite, SessionError};
use labctl_run::visibility::{Shown, poll_interval};
use labctl_text::list;

use crate::finding::{Checked, Finding};
use crate::step_status::CHECKING;
use crate::test_cluster::{POLL, TestCluster};

/// The longest wait. If a backoff doubles its pauses, the first one that exceeds [`LOSS_BOUND`] ends after this time.
pub(super) const WAIT_LIMIT: Duration = Duration::from_secs(80);
const STATUS_INTERVAL: Duration = Duration::from_secs(1);
const READ_LIMIT: Duration = Duration::from_secs(10);

/// The followers that were not seen to have every write.
#[derive(Default)]
pub(super) struct Shortfall {
    /// The number of writes that each follower has lost.
    pub(super) lost: BTreeMap<NodeId, usize>,
    /// The number of writes that each other follower lacked at the end of the wait.
    pub(super) late: BTreeMap<NodeId, usize>,
    /// These could not be read at the end of the wait.
    pub(super) unreadable: Vec<NodeId>,
    /// A failed read that counts against the nodes, because the attempt is not decisive or no read has succeeded.
    failed_read: Option<Finding>,
}

enum Copies {
    Complete,
    Lost(usize),
    Late(usize),
    Unreadable(Option<Finding>),
}

/// Returns the number of successful `writes` that each follower lacks. Only a decisive attempt waits for late ones.
pub(super) async fn missing_copies(
    cluster: &TestCluster<'_>,
    writes: &[PlannedWrite],
) -> Checked<BTreeMap<NodeId, usize>> {
    let end = cluster.arrival_deadline() + if cluster.is_decisive { WAIT_LIMIT } else { Duration::ZERO };
    let Shortfall { lost, late, unreadable, failed_read } = await_copies(cluster, writes, &[], end).await;
    if !lost.is_empty() {
        return Ok(lost);
    }
    if let Some(finding) = failed_read {
        return Err(finding);
    }
    if !cluster.is_decisive {
        return Ok(late);
    }
    if !unreadable.is_empty() {
        return Err(Finding::NotJudged(format!("{} could no longer be read", list(&unreadable))));
    }
    // At W = 0, the writes overlap like those of the batch.
    if !late.is_empty() && cluster.required_acks() > 0 {
        let (nodes, limit_s) = (list(late.keys()), WAIT_LIMIT.as_secs());
        return Err(Finding::NotJudged(format!("writes were still arriving on {nodes} after {limit_s} s")));
    }
    Ok(lost)
}

/// Waits until each follower has all `required` writes or has lost some, but at most until `end`. The `failed` writes need
/// not arrive, but their arrival is progress, because they may be ahead in a queue.
pub(super) async fn await_copies(
    cluster: &TestCluster<'_>,
    required: &[PlannedWrite],
    failed: &[PlannedWrite],
    end: Duration,
) -> Shortfall {
    let followers = cluster.followers();
    let gains = Gains(Mutex::new(followers.iter().map(|node| (*node, cluster.now())).collect_btree()));
    let copies = tokio::select! {
        biased;
        copies = join_all(followers.iter().map(|node| watch(cluster, *node, required, failed, end, &gains))) => copies,
        never = report_wait(cluster, &gains), if end > cluster.arrival_deadline() => match never {},
    };
    let mut shortfall = Shortfall::default();
    for (node, copies) in followers.into_iter().zip(copies) {
        match copies {
            Copies::Complete => {}
            Copies::Lost(count) => drop(shortfall.lost.insert(node, count)),
            Copies::Late(count) => drop(shortfall.late.insert(node, count)),
            Copies::Unreadable(finding) => {
                shortfall.unreadable.push(node);
                shortfall.failed_read = shortfall.failed_read.or(finding);
            }
        }
    }
    match cluster.status {
        Some(status) if shortfall.lost.is_empty() => status.is_busy(CHECKING),
        Some(status) => status.record_loss(),
        None => {}
    }
    shortfall
}

/// When each follower that still lacks writes last gained one.
struct Gains(Mutex<BTreeMap<NodeId, Duration>>);

/// After the longest delay, reports the followers that lack some.
async fn report_wait(cluster: &TestCluster<'_>, gains: &Gains) -> ! {
    let Some(status) = cluster.status else { pending::<!>().await };
    cluster.clock.sleep(cluster.longest_delay()).await;
    loop {
        cluster.clock.sleep(STATUS_INTERVAL).await;
        let gains = ignore_poison(gains.0.lock()).clone();
        let waited = gains.values().max().map_or(Duration::ZERO, |latest| cluster.now() - *latest);
        status.awaits_loss(&Vec::from_iter(gains.into_keys()), waited, waited > cluster.longest_delay());
    }
}

async fn watch(
    cluster: &TestCluster<'_>,
    node: NodeId,
    required: &[PlannedWrite],
    failed: &[PlannedWrite],
    end: Duration,
    gains: &Gains,
) -> Copies {
    let start = cluster.now();
    let mut loss_deadline = cluster.arrival_deadline().max(start + LOSS_BOUND);
    let mut missing: Vec<&PlannedWrite> = required.iter().collect();
    let mut optional: Vec<&PlannedWrite> = failed.iter().collect();
    let mut has_responded = false;
    loop {
        let is_overdue = cluster.now() > loss_deadline;
        let is_last_poll = cluster.now() > end;
        let count = missing.len() + optional.len();
        let (absent, answer) = poll(cluster, node, &mut missing).await;
        let Some(write) = missing.first() else {
            ignore_poison(gains.0.lock()).remove(&node);
            return Copies::Complete;
        };
        poll(cluster, node, &mut optional).await;
        let has_gained = missing.len() + optional.len() < count;
        has_responded |= has_gained || absent > 0;
        if has_gained {
            cluster.record_progress();
            ignore_poison(gains.0.lock()).insert(node, cluster.now());
            loss_deadline = loss_deadline.max(cluster.now() + LOSS_BOUND);
        } else if is_overdue && absent > 0 {
            return Copies::Lost(absent);
        }
        if is_last_poll && absent > 0 {
            return Copies::Late(absent);
        }
        if is_last_poll || !answer.is_pending() {
            let counts = !has_responded || !cluster.is_decisive;
            return Copies::Unreadable(if counts { cluster.judge_answer(node, write, answer).err() } else { None });
        }
        cluster.clock.sleep(poll_interval(cluster.now() - start, POLL)).await;
    }
}

/// Removes the writes that `node` holds, and returns the number that it lacks. It stops at a read that fails or hangs, and
/// returns that answer too.
async fn poll(cluster: &TestCluster<'_>, node: NodeId, missing: &mut Vec<&PlannedWrite>) -> (usize, Shown) {
    let mut absent = 0;
    while let Some(write) = missing.get(absent) {
        match cluster.clock.timeout(READ_LIMIT, cluster.shows(node, write)).await {
            Ok(Shown::Yes) => drop(missing.remove(absent)),
            Ok(Shown::No) => absent += 1,
            Ok(answer) => return (absent, answer),
            Err(_elapsed) => return (absent, Shown::Failed(SessionError::new(node, "read", "no response"))),
        }
    }
    (absent, Shown::No)
}

pub(super) fn per_follower(counts: &BTreeMap<NodeId, usize>) -> String {
    list(counts.iter().map(|(node, count)| format!("{count} on {node}")))
}
