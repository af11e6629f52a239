//! Distinguishes a serial leader from a concurrent one, if writes are too quick to be timed.
//!
//! At W = N, a paused follower keeps a write in flight. A concurrent leader meanwhile sends further writes to the other
//! followers. A leader that replicates in batches does so only with its next batch, so the pause then moves to another
//! follower. That completes the first write or batch, and keeps the second in flight.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::{join, join_all};
use labctl_core::model::{NodeAction, NodeId};
use labctl_run::systems::PlannedWrite;

use crate::finding::{Checked, Finding};
use crate::test_cluster::{SCHEDULING_MARGIN, TestCluster};

pub(crate) const CONCURRENT_RULE: &str = "the leader must execute requests concurrently";
pub(super) const SERIAL: &str = "the leader handles one write at a time: it holds a lock while it replicates, \
    has a blocking sleep or a single-threaded server, or has only one worker per follower, which waits for each delay in turn";
const WRITES: usize = 6;
/// A serial leader starts its next write a moment before labctl has the response to the previous one.
const RESPONSE_LAG: Duration = Duration::from_millis(100);

struct Request {
    write: PlannedWrite,
    is_in_flight: AtomicBool,
}

impl Request {
    fn is_in_flight(&self) -> bool {
        self.is_in_flight.load(Ordering::Relaxed)
    }

    async fn send(&self, cluster: &TestCluster<'_>) {
        // Other checks judge the response.
        let _ = cluster.write_once(&self.write).await;
        self.is_in_flight.store(false, Ordering::Relaxed);
    }
}

/// Two writes can be in flight and on a follower at the same time. This needs W = N, and two followers.
pub(super) async fn writes_overlap(cluster: &TestCluster<'_>) -> Checked {
    let [first, .., last] = cluster.followers()[..] else { return Ok(()) };
    let (_, alone) = cluster.control_write().await?;
    let allowed = alone * 5 / 4 + cluster.longest_delay() + SCHEDULING_MARGIN;
    let requests: Vec<Request> =
        (0..WRITES).map(|_| Request { write: cluster.new_write(), is_in_flight: true.into() }).collect();
    cluster.apply(&[last], NodeAction::Freeze).await?;
    let sending = join_all(requests.iter().map(|request| request.send(cluster)));
    let (_, is_serial) = join(sending, is_serial(cluster, &requests, [first, last], allowed)).await;
    if !is_serial? {
        return Ok(());
    }
    let sent = format!("{WRITES} concurrent writes at W = {}, with {last} and then {first} paused", cluster.quorum);
    let got = format!("only one write at a time reached the running followers within {} ms", allowed.as_millis());
    Err(Finding::suspected(sent, got, CONCURRENT_RULE).hint(&cluster.cause_of_slowness(SERIAL)))
}

/// Begins with `last` paused, and ends with all followers running.
async fn is_serial(
    cluster: &TestCluster<'_>,
    requests: &[Request],
    [first, last]: [NodeId; 2],
    allowed: Duration,
) -> Checked<bool> {
    let is_queued = are_queued(cluster, requests, first, allowed).await;
    if is_queued != Ok(true) {
        cluster.apply(&[last], NodeAction::Thaw).await?;
        return is_queued;
    }
    let next_turn = async {
        cluster.apply(&[last], NodeAction::Thaw).await?;
        are_queued(cluster, requests, last, allowed).await
    };
    cluster.while_paused(&[first], next_turn).await
}

/// Whether `node` never has two of the writes in flight, and still lacks one after the time `allowed`.
async fn are_queued(cluster: &TestCluster<'_>, requests: &[Request], node: NodeId, allowed: Duration) -> Checked<bool> {
    let start = cluster.now();
    loop {
        let is_last_poll = cluster.now() > start + allowed;
        let mut stored = Vec::new();
        let mut absent = Vec::new();
        for request in requests.iter().filter(|request| request.is_in_flight()) {
            let answer = cluster.shows(node, &request.write).await;
            let is_stored =
                if is_last_poll { cluster.judge_answer(node, &request.write, answer)? } else { answer.is_yes() };
            if is_stored { stored.push(request) } else { absent.push(request) }
        }
        cluster.clock.sleep(RESPONSE_LAG).await;
        stored.retain(|request| request.is_in_flight());
        absent.retain(|request| request.is_in_flight());
        if stored.len() >= 2 || absent.is_empty() {
            return Ok(false);
        }
        if is_last_poll {
            return Ok(true);
        }
    }
}
