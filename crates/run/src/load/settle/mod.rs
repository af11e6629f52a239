//! Waits for replication to drain. If the system does not report its in-flight messages, waits until the nodes'
//! contents stop changing.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use super::Progress;
use super::owed::Owed;
use super::snapshot::{Leftovers, dump_all};
use super::unmeasured::UnmeasuredArrivals;
use crate::visibility::poll_interval;
use crate::waits::for_missing_writes;
use labctl_core::data::{Snapshot, StoreDump};
use labctl_core::model::{Micros, NodeId, TimeSpan};
use labctl_systems::{Clock, Quiet, Session, SessionError, SettleLimits};

/// The interval at which the leader is polled.
const POLL: Duration = Duration::from_millis(5);
/// The pause after a failed poll.
const RETRY: Duration = Duration::from_millis(100);
/// Extra time allowed beyond the system's own timeouts.
const MARGIN: Duration = Duration::from_secs(5);

/// The default interval between dumps.
const DUMP_POLL: Duration = Duration::from_millis(100);
/// The quiet period is how long the dumps must stay unchanged. The timeout is the quiet period multiplied by this
/// factor, plus [`QUIET_MARGIN`]. The timeout restarts whenever replication makes progress.
const QUIET_TIMEOUT_FACTOR: u32 = 10;
const QUIET_MARGIN: Duration = Duration::from_secs(30);

/// The state of the injected faults at the end of the workload.
#[derive(Debug, Default)]
pub(super) struct ExpectedAfterFaults {
    /// Nodes with an active fault.
    pub(super) broken: BTreeSet<String>,
    /// The time of the most recent recovery, on the load generator's clock.
    pub(super) recovered_us: Option<Micros>,
}

/// Waits until no message is in flight and every unreachable follower is explained by an active fault. Returns false if
/// the leader stops making progress. A busy leader may miss a health check, so a failed check is repeated until the
/// deadline.
pub(super) async fn settle(
    session: &dyn Session,
    expected: &ExpectedAfterFaults,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<bool, SessionError> {
    let limits = session.settle_limits();
    let noticed_us = noticed_us(limits, expected);
    let mut timeout = ProgressDeadline::new(limits.step, clock.now_us().into());
    loop {
        let is_last_poll = Micros::from(clock.now_us()) > timeout.deadline_us.max(noticed_us);
        let in_flight = match session.in_flight().await {
            Ok(in_flight) => in_flight,
            Err(error) if is_last_poll || error.is_lasting || session.failure().is_some() => return Err(error),
            Err(_) => {
                clock.sleep(RETRY).await;
                continue;
            }
        };
        progress.settling(in_flight.copies);
        let unreachable = in_flight.unreachable;
        let now_us = Micros::from(clock.now_us());
        if in_flight.copies == 0 && now_us >= noticed_us && unreachable.is_subset(&expected.broken) {
            return Ok(true);
        }
        if !timeout.keep_waiting(in_flight.copies, unreachable, now_us.max(noticed_us)) {
            return Ok(false);
        }
        clock.sleep(POLL).await;
    }
}

/// The time by which the system must have detected a recovered node, even if that node missed no writes.
fn noticed_us(limits: SettleLimits, expected: &ExpectedAfterFaults) -> Micros {
    let noticed = limits.notice.zip(expected.recovered_us);
    noticed.map_or(Micros::ZERO, |(notice, recovered_us)| recovered_us + TimeSpan::from(notice))
}

/// A deadline that is extended whenever replication makes progress.
#[derive(Debug)]
struct ProgressDeadline {
    /// The maximum time without progress.
    limit_us: TimeSpan,
    deadline_us: Micros,
    /// The lowest in-flight count since the deadline was last extended.
    minimum: u64,
    /// Followers that were unreachable at the previous poll.
    unreachable: BTreeSet<String>,
    /// Followers that have recovered. Each extends the deadline only once, so a flapping node cannot block the run.
    returned: BTreeSet<String>,
}

impl ProgressDeadline {
    fn new(step: Duration, now_us: Micros) -> Self {
        let limit_us = TimeSpan::from(MARGIN + step);
        let (unreachable, returned) = (BTreeSet::new(), BTreeSet::new());
        Self { limit_us, deadline_us: now_us + limit_us, minimum: u64::MAX, unreachable, returned }
    }

    /// Records the leader's status and returns whether to keep waiting.
    fn keep_waiting(&mut self, in_flight: u64, unreachable: BTreeSet<String>, now_us: Micros) -> bool {
        let mut has_progressed = in_flight < self.minimum;
        for recovered in self.unreachable.difference(&unreachable) {
            has_progressed |= self.returned.insert(recovered.clone());
        }
        if has_progressed {
            self.minimum = in_flight;
            self.deadline_us = now_us + self.limit_us;
        }
        self.unreachable = unreachable;
        now_us <= self.deadline_us
    }
}

/// The state of a wait for the nodes' contents to stop changing.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct FollowerWait {
    /// The followers that have no value for an acknowledged write.
    pub lacking: Vec<NodeId>,
    /// The time for which the contents have not changed.
    pub unchanged: Duration,
    /// The wait ends when `unchanged` reaches this time.
    pub needed: Duration,
    /// The time since the last response.
    pub(crate) waited: Duration,
}

impl fmt::Display for FollowerWait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { lacking, unchanged, needed, .. } = self;
        if lacking.is_empty() {
            write!(f, "waiting for late writes ({} of {:.0} s)", unchanged.as_secs(), needed.as_secs_f64())
        } else {
            f.write_str(&for_missing_writes(lacking, *unchanged, *needed))
        }
    }
}

/// Waits until the dumps of `nodes` stop changing, and returns the required quiet period. Returns `None` if the wait
/// times out or if no node can be dumped. Dumps may fail for as long as a follower may sleep.
///
/// The arrival of an unmeasured write counts as a change and as progress, because measured writes may be queued behind it.
/// Followers that have once received a write after a long silence get the long period for their stale values too.
pub(super) async fn settle_quietly(
    session: &dyn Session,
    nodes: &[NodeId],
    quiet: Quiet,
    leftovers: &Leftovers<'_>,
    owed: &Owed<'_>,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<Option<Duration>, SessionError> {
    if nodes.is_empty() {
        return Ok(None);
    }
    let now = || Micros::from(clock.now_us());
    let timeout = TimeSpan::from(quiet.differing * QUIET_TIMEOUT_FACTOR + QUIET_MARGIN);
    let start_us = now();
    let mut deadline_us = start_us + timeout;
    let mut dumped_us = start_us;
    let mut previous: Option<Snapshot> = None;
    let mut since_us = Micros::ZERO;
    let mut minimum = u64::MAX;
    let mut unmeasured = UnmeasuredArrivals::default();
    let mut has_slept = false;
    loop {
        // The time in which labctl did not look is no evidence against the nodes.
        let paused = yield_to_other_runs(progress, clock).await;
        deadline_us = deadline_us + paused;
        dumped_us = dumped_us + paused;
        let requested_us = now();
        let dumped = match dump_all(session, nodes).await {
            Ok(dumped) => dumped,
            Err(error) if error.is_lasting || session.failure().is_some() => return Err(error),
            Err(error) if requested_us.since(dumped_us) > quiet.lacking.into() => return Err(error),
            Err(_) => {
                progress.request_failed();
                clock.sleep(RETRY).await;
                continue;
            }
        };
        let has_new_arrival = unmeasured.record(&dumped);
        let dumped = leftovers.removed_from_all(dumped);
        // Timestamp a change after the dump, so that the time spent dumping does not count as quiet.
        dumped_us = now();
        let differing = differing(&dumped);
        let lacking = owed.lacking(&dumped);
        let needed = if !lacking.is_empty() || has_slept && differing > 0 {
            quiet.lacking
        } else if differing > 0 {
            quiet.differing
        } else {
            quiet.alike
        };
        if has_new_arrival || previous.as_ref() != Some(&dumped) {
            has_slept |= previous.is_some() && requested_us.since(since_us) > quiet.differing.into();
            previous = Some(dumped);
            since_us = dumped_us;
        } else if dumped_us.since(since_us) >= needed.into() {
            return Ok(Some(needed));
        }
        if has_new_arrival || differing < minimum {
            minimum = minimum.min(differing);
            deadline_us = dumped_us + timeout;
        }
        if dumped_us > deadline_us {
            return Ok(None);
        }
        let unchanged = dumped_us.since(since_us).to_duration();
        let waited = dumped_us.since(start_us).to_duration();
        progress.awaits_followers(&FollowerWait { lacking, unchanged, needed, waited });
        // Pause for at least as long as the dump took, so that dumping does not starve replication.
        let interval = poll_interval(unchanged, DUMP_POLL.min(quiet.alike));
        clock.sleep(interval.max(dumped_us.since(requested_us).to_duration())).await;
    }
}

/// Waits while another run is being measured, and returns the time that this took.
pub(super) async fn yield_to_other_runs(progress: &dyn Progress, clock: &Clock) -> TimeSpan {
    let start_us = Micros::from(clock.now_us());
    while progress.must_yield() {
        clock.sleep(DUMP_POLL).await;
    }
    Micros::from(clock.now_us()).since(start_us)
}

/// Counts the follower entries that are missing or differ from the leader's. Returns 0 without a leader dump.
fn differing(dumps: &Snapshot) -> u64 {
    let Some(leader) = dumps.get(&NodeId::Leader) else { return 0 };
    let lacks =
        |dump: &StoreDump| leader.store.iter().filter(|(key, value)| dump.store.get(*key) != Some(value)).count();
    dumps.values().map(|dump| lacks(dump) as u64).sum()
}

#[cfg(test)]
mod tests;
