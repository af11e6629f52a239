//! Checks that the leader contacts its followers in parallel and serves writes concurrently.

use std::pin::pin;
use std::time::Duration;

use futures_util::future::{Either, join, join_all, select};
use labctl_core::model::NodeId;
use labctl_text::list;

use super::delay::{PARALLEL_RULE, SEQUENTIAL, can_set_minimum, delays_follow_the_range, uniform_range_ms};
use super::overlap::{CONCURRENT_RULE, SERIAL, writes_overlap};
use super::readable::followers_are_readable;
use super::replication::replicated_write;
use super::waiting::{TRIALS, without_waiting};
use crate::finding::{Checked, Finding};
use crate::test_cluster::{End, TestCluster};

const BURST_WRITES: u32 = 12;
/// Keeps the writes of a burst in order, so that the result for a pool of workers does not depend on a race.
const BURST_INTERVAL: Duration = Duration::from_millis(8);
/// The time that shorter writes take together depends on the CPU, rather than on the leader's design.
const MIN_TIMED_WRITE: Duration = Duration::from_millis(100);
/// With fewer successes, the failures of a burst are not the occasional ones that `not-late` reports.
const MIN_SUCCESSES: usize = 4;

/// Below W = N, the delays follow the configured range. At W = N, a paused first follower does not delay replication to
/// the others. At both, writes overlap.
pub(crate) async fn at_once(cluster: &TestCluster<'_>) -> Checked {
    if cluster.followers().len() < 2 {
        return Err(Finding::DoesNotApply("the experiment has only one follower".into()));
    }
    followers_are_readable(cluster).await?;
    let result = match cluster.needs_all_followers() {
        true => replicates_without(cluster, End::First).await,
        false => delays_follow_the_range(cluster).await,
    };
    if !result.as_ref().is_err_and(Finding::is_failure) {
        let burst = Burst::send(cluster).await?;
        burst.require_overlap(cluster)?;
        let is_too_quick = burst.shortest.is_none() || cluster.longest_delay() < MIN_TIMED_WRITE;
        if is_too_quick && cluster.needs_all_followers() && !can_set_minimum(cluster.experiment) {
            writes_overlap(cluster).await?;
        }
    }
    result
}

/// In any fixed order, the first or the last follower precedes another one.
pub(crate) async fn replicates_without(cluster: &TestCluster<'_>, end: End) -> Checked {
    if !cluster.needs_all_followers() {
        return Ok(());
    }
    let paused = cluster.followers_at(end, 1);
    let (_, mut others) = replicated_write(cluster).await?;
    others.retain(|node| !paused.contains(node));
    without_waiting(cluster, TRIALS, |allowed| cluster.while_paused(&paused, reaches(cluster, &others, allowed))).await
}

/// The write is abandoned if it is still in flight once `followers` have it.
async fn reaches(cluster: &TestCluster<'_>, followers: &[NodeId], allowed: Duration) -> Checked {
    let write = cluster.new_write();
    let arrival = pin!(cluster.await_arrival(followers, &write, cluster.now() + allowed));
    let missing = match select(cluster.session.write(&write), arrival).await {
        Either::Left((_response, arrival)) => arrival.await?,
        Either::Right((missing, _in_flight)) => missing?,
    };
    if missing.is_empty() {
        return Ok(());
    }
    let got = format!("the write was not stored on {} within {} ms", list(&missing), allowed.as_millis());
    Err(Finding::suspected(cluster.describe(&write), got, PARALLEL_RULE).hint(SEQUENTIAL))
}

/// Concurrent writes to different keys. All times are measured from the start of the first.
struct Burst {
    /// The latency of a write that was sent alone beforehand.
    alone: Duration,
    /// A time that every write must take, if one is known and is long enough to measure.
    shortest: Option<Duration>,
    /// The times of the successful responses, in ascending order.
    successes: Vec<Duration>,
    timeouts: u32,
    /// Whether the last write was seen on a follower early, while responses were still outstanding.
    last_was_prompt: bool,
    first_failure: Option<(Duration, Finding)>,
}

/// Whether bursts are timed at this W. If labctl can set the minimum delay, it bounds the latency at W = 1. Otherwise only
/// the latency at W = N is predictable, because it is the longest of N delays.
fn is_timed(cluster: &TestCluster<'_>) -> bool {
    if can_set_minimum(cluster.experiment) { cluster.required_acks() == 1 } else { cluster.needs_all_followers() }
}

impl Burst {
    async fn send(cluster: &TestCluster<'_>) -> Checked<Self> {
        let (_, alone) = cluster.control_write().await?;
        let shortest = match uniform_range_ms(&cluster.experiment.network) {
            _ if !is_timed(cluster) => Duration::ZERO,
            Some((min_ms, _)) if can_set_minimum(cluster.experiment) => Duration::from_millis(min_ms.into()),
            _ => alone / 2,
        };
        let start = cluster.now();
        let writes: Vec<_> = (0..BURST_WRITES).map(|_| cluster.new_write()).collect();
        let responses = join_all((0..).zip(&writes).map(|(index, write): (u32, _)| async move {
            cluster.clock.sleep(BURST_INTERVAL * index).await;
            let result = cluster.write_once(write).await;
            (cluster.now() - start, result.err())
        }));
        let mut responses = pin!(responses);
        let (mut responses, last_was_prompt) = match cluster.clock.timeout(alone * 2, &mut responses).await {
            Ok(responses) => (responses, false),
            Err(_elapsed) => join(responses, cluster.is_on_a_follower(&writes[writes.len() - 1])).await,
        };
        responses.sort_by_key(|(time, _)| *time);
        let timeouts =
            responses.iter().filter(|(time, failure)| failure.is_some() && cluster.may_have_timed_out(*time));
        Ok(Self {
            timeouts: timeouts.count() as u32,
            last_was_prompt,
            alone,
            shortest: (shortest >= MIN_TIMED_WRITE).then_some(shortest),
            successes: responses.iter().filter(|(_, failure)| failure.is_none()).map(|(time, _)| *time).collect(),
            first_failure: responses.into_iter().find_map(|(time, failure)| Some((time, failure?))),
        })
    }

    /// Whether each write waited for the whole of the previous one. The k-th of such writes cannot succeed before k times
    /// the shortest latency. A leader that lacks CPU time may be as slow, but its delays overlap, so the intervals
    /// between its responses are shorter than the first response took.
    fn is_serial(&self) -> bool {
        let mut intervals: Vec<Duration> =
            self.successes.array_windows().map(|&[earlier, later]| later - earlier).collect();
        intervals.sort();
        let (Some(shortest), Some(&median)) = (self.shortest, intervals.get(intervals.len() / 2)) else { return false };
        let most_of_a_write = shortest * 3 / 4;
        (2..).zip(&self.successes[1..]).all(|(count, time)| *time >= shortest * count)
            && median >= most_of_a_write.max(self.successes[0].saturating_sub(most_of_a_write))
    }

    /// Whether most writes timed out, at a W at which their latency is predictable. A leader that replicates them promptly
    /// and completes some is concurrent, and `not-late` reports its timeouts.
    fn is_jammed(&self) -> bool {
        self.shortest.is_some()
            && self.timeouts * 2 > BURST_WRITES
            && (!self.last_was_prompt || self.successes.is_empty())
    }

    /// Whether the first failure is a response of the leader. labctl waits well beyond the request timeout.
    fn has_own_timeouts(&self, cluster: &TestCluster<'_>) -> bool {
        let timeout = cluster.experiment.network.global_request_timeout_s.duration();
        self.first_failure.as_ref().is_some_and(|(time, _)| *time < timeout + Duration::from_secs(1))
    }

    /// Whether the writes took three turns or more. A leader that replicates in batches needs two.
    fn is_limited(&self) -> bool {
        let (Some(shortest), [first, .., last]) = (self.shortest, &self.successes[..]) else { return false };
        *last >= *first * 2 + shortest
    }

    /// The first failure, if nearly all writes were rejected before any delay could end, or hung for longer than a queue
    /// explains. `not-late` reports writes that fail in other ways.
    fn unexplained_failure(&self) -> Option<Finding> {
        let (time, finding) = self.first_failure.as_ref()?;
        let processing = self.alone.saturating_sub(self.shortest.unwrap_or_default());
        let queue = self.successes.last().copied().unwrap_or_default().max(processing * BURST_WRITES);
        let is_rejected = self.shortest.is_some_and(|shortest| *time < shortest);
        let hangs = self.shortest.is_none() && self.timeouts * 2 > BURST_WRITES && *time > queue * 2;
        if self.successes.len() < MIN_SUCCESSES && (is_rejected || hangs) { Some(finding.clone()) } else { None }
    }

    /// The result of both checks, unless the writes overlap.
    fn require_overlap(&self, cluster: &TestCluster<'_>) -> Checked {
        if self.is_jammed() && !self.is_serial() && self.has_own_timeouts(cluster) && cluster.is_saturated() {
            return Err(self.too_slow(cluster).under_overload());
        }
        // Only writes that took turns are evidence of a lock.
        if self.is_serial() {
            return Err(self.too_slow(cluster).hint(SERIAL));
        }
        if self.is_jammed() {
            return Err(self.too_slow(cluster).hint(&cluster.cause_of_slowness(
                "the leader has a blocking sleep, such as time.sleep in an async function, has too few threads or \
                 workers, or deadlocks",
            )));
        }
        self.unexplained_failure().map_or(Ok(()), |finding| Err(failed_in_burst(finding)))
    }

    fn too_slow(&self, cluster: &TestCluster<'_>) -> Finding {
        let outcome = match self.successes.last() {
            Some(last) if !self.is_jammed() => {
                format!("{} succeeded within {} ms", self.successes.len(), last.as_millis())
            }
            _ => format!("{} timed out", self.timeouts),
        };
        let got = format!("{outcome}, although one write alone takes {} ms", self.alone.as_millis());
        let sent = cluster.describe_writes(BURST_WRITES as usize, "concurrent");
        Finding::suspected(sent, got, CONCURRENT_RULE)
    }
}

fn failed_in_burst(finding: Finding) -> Finding {
    finding.in_state(&format!("as one of {BURST_WRITES} concurrent writes")).with_rule(CONCURRENT_RULE).hint(
        "a write succeeds alone, so concurrent writes share a counter or a connection, deadlock, or are rejected while \
         the leader is busy",
    )
}

/// Concurrent writes take about as long as one.
pub(crate) async fn side_by_side(cluster: &TestCluster<'_>) -> Checked {
    let too_short = || Finding::DoesNotApply("the delay is too short to show whether writes overlap".into());
    if !is_timed(cluster) {
        return Err(too_short());
    }
    let mut burst = Burst::send(cluster).await?;
    // A stall may have slowed the burst. If every write succeeded, no backlog outlasts another delay.
    if burst.is_limited() && burst.first_failure.is_none() {
        cluster.clock.sleep(cluster.longest_delay()).await;
        burst = Burst::send(cluster).await?;
    }
    burst.require_overlap(cluster)?;
    if burst.is_limited() {
        return Err(burst.too_slow(cluster).hint(&cluster.cause_of_slowness(
            "a pool of threads, workers or connections limits how many requests or delays are in progress",
        )));
    }
    burst.shortest.map(drop).ok_or_else(too_short)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A burst with a minimum delay of 450 ms, in which write k succeeds after `time_ms(k)`.
    fn burst(time_ms: fn(u64) -> u64) -> Burst {
        Burst {
            alone: Duration::from_millis(490),
            shortest: Some(Duration::from_millis(450)),
            successes: (0..12).map(|index| Duration::from_millis(time_ms(index))).collect(),
            timeouts: 0,
            last_was_prompt: false,
            first_failure: None,
        }
    }

    #[test]
    fn only_writes_that_wait_for_each_other_count_as_serial_or_limited() {
        for (design, burst, expected) in [
            ("concurrent", burst(|k| 460 + 10 * k), (false, false)),
            ("two batches", burst(|k| if k == 0 { 460 } else { 1_200 }), (false, false)),
            ("slow acknowledgements", burst(|k| 6_000 + 10 * k), (false, false)),
            ("four handlers", burst(|k| 480 * (k / 4 + 1)), (false, true)),
            ("six workers", burst(|k| if k == 1 { 700 } else { 480 * (k + 1) }), (false, true)),
            ("short of CPU time", burst(|k| 490 + 500 * (k + 1)), (false, true)),
            ("one lock", burst(|k| 490 * (k + 1)), (true, true)),
        ] {
            assert_eq!((burst.is_serial(), burst.is_limited()), expected, "{design}");
        }
    }

    #[test]
    fn a_burst_fails_if_most_writes_time_out_or_nearly_all_are_rejected_at_once() {
        for (case, successes, timeouts, failed_ms, expected) in [
            ("isolated refusals", 9, 0, 500, (false, false)),
            ("an isolated timeout", 11, 1, 5_000, (false, false)),
            ("miscounted acknowledgements", 2, 0, 700, (false, false)),
            ("the end of a queue", 6, 6, 2_000, (false, false)),
            ("rejected while busy", 1, 0, 10, (false, true)),
            ("most time out", 5, 7, 2_000, (true, false)),
            ("a blocking sleep", 1, 11, 7_000, (true, false)),
        ] {
            let first_failure = Some((Duration::from_millis(failed_ms), Finding::suspected("sent", "got", "rule")));
            let mut burst = Burst { timeouts, first_failure, ..burst(|k| 500 + 120 * k) };
            burst.successes.truncate(successes);
            assert_eq!((burst.is_jammed(), burst.unexplained_failure().is_some()), expected, "{case}");
            assert!(!Burst { last_was_prompt: true, ..burst }.is_jammed(), "{case}");
        }
    }
}
