//! The lab's workload: concurrent writers that overwrite keys. `not-late` judges its failed writes, and `not-early` its
//! successful ones. If both checks run on the same nodes, the writes are sent only once.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::{join, join_all};
use labctl_run::systems::PlannedWrite;

use super::stored::{self, LONE_WRITES, Miss, WRITERS, find_brief_miss, find_miss};
use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;

/// The writes to each key at W = N. They are enough to take a version from one digit to two.
const WRITES_PER_KEY: usize = 12;
/// The writes of each writer at a lower W.
const NEW_KEYS: usize = 2;
/// The batches that test a log whose followers hide messages.
const BATCHES: usize = 6;
/// The pairs of writes that test such a log.
const PAIRS: usize = 20;
/// Lets the leader order the first write of a pair before the second.
const PAIR_INTERVAL: Duration = Duration::from_millis(10);
/// Ends the workload of a leader that takes the writes in turn.
const TIME_LIMIT: Duration = Duration::from_secs(30);
/// Neither load nor a queue explains a timeout that is this many times as long as the slowest successful write.
const STUCK_FACTOR: u32 = 3;
/// Fewer quick successes may be the writes that preceded a queue.
const MIN_SUCCESSES: usize = 3;

struct Response {
    latency: Duration,
    is_overwrite: bool,
    failure: Option<Finding>,
    miss: Option<Miss>,
}

/// The results of one run of the workload.
#[derive(Clone)]
pub(crate) struct Workload {
    /// No write fails, unless load or a queue may have made it time out.
    pub(crate) writes_succeed: Checked,
    /// W followers hold each write when it succeeds.
    pub(crate) stored_in_time: Checked,
}

/// Fails if no write succeeds at this W.
pub(crate) async fn run(cluster: &TestCluster<'_>) -> Checked<Workload> {
    if cluster.is_append_log() {
        // An earlier message that is still in transit would hide the control write.
        cluster.clock.sleep(cluster.longest_delay()).await;
    }
    let (control, _) = cluster.control_write().await?;
    let reads = !cluster.acks_unseen;
    let lone_miss = if reads { find_miss(cluster, control, false).await } else { None };
    let reads = reads && lone_miss.is_none();
    let writes = if cluster.needs_all_followers() { WRITES_PER_KEY } else { NEW_KEYS };
    let writers = join_all((0..WRITERS).map(|_| writer(cluster, writes, reads))).await;
    let (last_writes, responses): (Vec<PlannedWrite>, Vec<Vec<Response>>) = writers.into_iter().unzip();
    let mut responses: Vec<Response> = responses.into_iter().flatten().collect();

    // The next step must not run into requests that are still queued.
    let slowest = responses.iter().map(|response| response.latency).max().unwrap_or_default();
    if let Some(last) = last_writes.iter().max_by_key(|write| write.id) {
        let _ = cluster.await_arrival(&cluster.followers(), last, cluster.now() + slowest).await;
    }

    let mut misses: Vec<Miss> = responses.iter_mut().filter_map(|response| response.miss.take()).collect();
    if reads && cluster.needs_all_followers() {
        // On a busy machine, only a single writer overwrites its key in quick succession.
        misses.extend(writer(cluster, LONE_WRITES, reads).await.1.into_iter().filter_map(|response| response.miss));
    }
    let has_hidden_writes = misses.iter().any(|miss| miss.may_be_hidden);
    misses.retain(|miss| !miss.may_be_hidden);
    if has_hidden_writes && misses.is_empty() {
        misses.extend(miss_in_pairs(cluster).await);
    }
    if has_hidden_writes && misses.is_empty() && cluster.needs_all_followers() {
        misses = misses_after_batches(cluster).await;
    }
    let stored_in_time = match lone_miss {
        // The `replication` check reports followers that cannot be read.
        _ if !cluster.has_shown.load(Ordering::Relaxed) => Ok(()),
        Some(miss) => Err(stored::alone(cluster, &miss)),
        None => stored::judge(cluster, misses).await,
    };
    Ok(Workload { writes_succeed: judge_failures(cluster, &responses), stored_in_time })
}

/// Returns a miss that no gap explains. Nothing can hide the first write of a pair, but a faulty leader may count the
/// acknowledgement of the second for it.
async fn miss_in_pairs(cluster: &TestCluster<'_>) -> Option<Miss> {
    let deadline = cluster.now() + TIME_LIMIT;
    for _ in 0..PAIRS {
        let pair = [cluster.new_write(), cluster.new_write()];
        let second = async {
            cluster.clock.sleep(PAIR_INTERVAL).await;
            cluster.write_once(&pair[1]).await
        };
        let (miss, _) = join(unexplained_miss(cluster, &pair[0]), second).await;
        if miss.is_some() || cluster.now() > deadline {
            return miss;
        }
        let settled = cluster.now() + cluster.longest_delay();
        for write in &pair {
            let _ = cluster.await_arrival(&cluster.followers(), write, settled).await;
        }
    }
    None
}

/// Sends a write, and dumps the followers if it succeeds.
async fn unexplained_miss(cluster: &TestCluster<'_>, write: &PlannedWrite) -> Option<Miss> {
    cluster.write_once(write).await.ok()?;
    find_brief_miss(cluster, write.clone()).await.filter(|miss| !miss.may_be_hidden)
}

/// Returns the misses of the first batch that has any. Once a whole batch has succeeded at W = N, no follower of a log
/// has a gap that could hide a message.
async fn misses_after_batches(cluster: &TestCluster<'_>) -> Vec<Miss> {
    let deadline = cluster.now() + TIME_LIMIT;
    for _ in 0..BATCHES {
        let writes: Vec<PlannedWrite> = (0..WRITERS).map(|_| cluster.new_write()).collect();
        let responses = join_all(writes.iter().map(|write| cluster.write_once(write))).await;
        if responses.iter().all(Result::is_ok) {
            let misses = join_all(writes.into_iter().map(|write| find_miss(cluster, write, false))).await;
            if misses.iter().any(Option::is_some) {
                return misses.into_iter().flatten().collect();
            }
        } else {
            // A failed write may still be in transit, and would hide the next batch.
            let settled = cluster.arrival_deadline();
            for write in &writes {
                let _ = cluster.await_arrival(&cluster.followers(), write, settled).await;
            }
        }
        if cluster.now() > deadline {
            break;
        }
    }
    Vec::new()
}

fn judge_failures(cluster: &TestCluster<'_>, responses: &[Response]) -> Checked {
    let failures = unexplained_failures(responses, |latency| cluster.may_have_timed_out(latency));
    let Some(&first) = failures.first() else { return Ok(()) };
    let finding = first.clone().edit(|broken| {
        broken.sent = format!("{} writes at W = {}, {WRITERS} at a time", responses.len(), cluster.quorum);
        broken.got = format!("{} of them failed, for example with: {}", failures.len(), broken.got);
    });
    Err(finding.hint(
        "other writes succeed, so the leader may miscount acknowledgements that arrive together, by counting one per \
         wake-up or by testing acks == W instead of acks >= W; or concurrent writes share a counter or a connection",
    ))
}

/// Writes in turn, and returns the last write and the responses. If `reads` is set, it reads the followers after each
/// success. It overwrites a key only after a success at W = N, because no earlier request can then be in flight.
async fn writer(cluster: &TestCluster<'_>, writes: usize, reads: bool) -> (PlannedWrite, Vec<Response>) {
    let deadline = cluster.now() + TIME_LIMIT;
    let mut responses = Vec::new();
    let mut write = cluster.new_write();
    let mut is_overwrite = false;
    loop {
        let start = cluster.now();
        let failure = cluster.write_once(&write).await.err();
        let latency = cluster.now() - start;
        let has_failed = failure.is_some();
        let miss = if reads && !has_failed { find_miss(cluster, write.clone(), is_overwrite).await } else { None };
        let must_stop =
            has_failed && cluster.may_have_timed_out(latency) || miss.as_ref().is_some_and(|miss| miss.is_lost);
        responses.push(Response { latency, is_overwrite, failure, miss });
        if must_stop || responses.len() == writes || cluster.now() > deadline {
            return (write, responses);
        }
        is_overwrite = cluster.needs_all_followers() && !has_failed;
        write = if is_overwrite { PlannedWrite { key: write.key, ..cluster.new_write() } } else { cluster.new_write() };
    }
}

/// The refusals, and the timeouts of writes that were stuck while others succeeded quickly.
fn unexplained_failures(responses: &[Response], may_have_timed_out: impl Fn(Duration) -> bool) -> Vec<&Finding> {
    let successes: Vec<&Response> = responses.iter().filter(|response| response.failure.is_none()).collect();
    let slowest = successes.iter().map(|response| response.latency).max().unwrap_or_default();
    // The `read-after-write` check reports a leader that refuses every overwrite.
    let accepts_overwrites = successes.iter().any(|response| response.is_overwrite);
    let mut failures = Vec::new();
    for response in responses.iter().filter(|response| accepts_overwrites || !response.is_overwrite) {
        let is_stuck = successes.len() >= MIN_SUCCESSES && response.latency > slowest * STUCK_FACTOR;
        if is_stuck || !may_have_timed_out(response.latency) {
            failures.extend(&response.failure);
        }
    }
    failures
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of failures that count, given the latencies of the successful and the failed writes.
    fn charged(successes_ms: &[u64], failures_ms: &[u64], failures_overwrite: bool) -> usize {
        let mut responses = Vec::new();
        for (index, ms) in successes_ms.iter().chain(failures_ms).enumerate() {
            let has_failed = index >= successes_ms.len();
            responses.push(Response {
                latency: Duration::from_millis(*ms),
                is_overwrite: has_failed && failures_overwrite,
                failure: has_failed.then(|| Finding::suspected("sent", "got", "rule")),
                miss: None,
            });
        }
        unexplained_failures(&responses, |latency| latency >= Duration::from_millis(900)).len()
    }

    #[test]
    fn a_failure_counts_unless_load_a_queue_or_another_check_explains_it() {
        for (case, count, expected) in [
            ("refusals", charged(&[100, 150, 200], &[180, 190], false), 2),
            ("a missed wake-up", charged(&[100, 150, 200], &[5_000; 4], false), 4),
            ("a busy machine", charged(&[900, 1_500, 1_900], &[2_100], false), 0),
            ("a blocking sleep", charged(&[500], &[5_000, 5_000], false), 0),
            ("no overwrites", charged(&[100, 150], &[1, 1], true), 0),
        ] {
            assert_eq!(count, expected, "{case}");
        }
    }
}
