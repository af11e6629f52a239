//! Waits for replication to drain. If the system does not report its in-flight messages, waits until the nodes'
//! contents stop changing.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Progress;
use super::snapshot::{Leftovers, dump_all};
use super::unmeasured::UnmeasuredArrivals;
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

/// Waits until the dumps of `nodes` stop changing, and returns the quiet period that was required. Returns `None` on
/// timeout or if there are no nodes to dump.
///
/// The arrival of an unmeasured write counts as a change and as progress, because measured writes may be queued behind it.
pub(super) async fn settle_quietly(
    session: &dyn Session,
    nodes: &[NodeId],
    quiet: Quiet,
    leftovers: &Leftovers<'_>,
    clock: &Clock,
    progress: &dyn Progress,
) -> Result<Option<Duration>, SessionError> {
    if nodes.is_empty() {
        return Ok(None);
    }
    let now = || Micros::from(clock.now_us());
    let timeout = TimeSpan::from(quiet.differing * QUIET_TIMEOUT_FACTOR + QUIET_MARGIN);
    let mut deadline_us = now() + timeout;
    let mut previous: Option<Snapshot> = None;
    let mut since_us = Micros::ZERO;
    let mut minimum = u64::MAX;
    let mut unmeasured = UnmeasuredArrivals::default();
    loop {
        let requested_us = now();
        // Timestamp a change after the dump, so that the time spent dumping does not count as quiet.
        let dumped = dump_all(session, nodes).await?;
        let has_new_arrival = unmeasured.record(&dumped);
        let dumped = leftovers.removed_from_all(dumped);
        let (now_us, differing) = (now(), differing(&dumped));
        let needed = if differing == 0 { quiet.alike } else { quiet.differing };
        if has_new_arrival || previous.as_ref() != Some(&dumped) {
            previous = Some(dumped);
            since_us = now_us;
        } else if now_us.since(since_us) >= needed.into() {
            return Ok(Some(needed));
        }
        if has_new_arrival || differing < minimum {
            minimum = minimum.min(differing);
            deadline_us = now_us + timeout;
        }
        if now_us > deadline_us {
            return Ok(None);
        }
        progress.settling(0);
        // Pause for at least as long as the dump took, so that dumping does not starve replication.
        clock.sleep(DUMP_POLL.min(quiet.alike).max(now_us.since(requested_us).to_duration())).await;
    }
}

/// Counts the follower entries that are missing or differ from the leader's. Returns 0 without a leader dump.
fn differing(dumps: &Snapshot) -> u64 {
    let Some(leader) = dumps.get(&NodeId::Leader) else { return 0 };
    let lacks =
        |dump: &StoreDump| leader.store.iter().filter(|(key, value)| dump.store.get(*key) != Some(value)).count();
    dumps.values().map(|dump| lacks(dump) as u64).sum()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use futures_util::FutureExt;
    use futures_util::future::BoxFuture;

    use super::*;
    use crate::load::plan::Plan;
    use crate::load::record::tests::{OneStore, Unwatched};
    use labctl_core::config::Workload;
    use labctl_core::model::{Endpoints, Followers, Role};
    use labctl_systems::{Found, PendingCopies, PlannedWrite, Trace, WriteAnswer};

    /// The system's maximum time without progress.
    const STEP: Duration = Duration::from_secs(2);
    const TOKEN: &str = "kqzmbd";

    fn named(nodes: &[&str]) -> BTreeSet<String> {
        nodes.iter().map(|node| (*node).to_owned()).collect()
    }

    #[test]
    fn deadline_is_the_system_timeout_plus_a_margin() {
        let keep_waiting = |after_s: i64| {
            let mut timeout = ProgressDeadline::new(STEP, Micros::ZERO);
            assert!(timeout.keep_waiting(1, named(&[]), Micros::ZERO));
            timeout.keep_waiting(1, named(&[]), Micros::new(after_s * 1_000_000))
        };
        assert!(keep_waiting(7) && !keep_waiting(8));
    }

    #[test]
    fn waits_for_recovery_to_be_detected() {
        let noticed = |notice, recovered_us| {
            noticed_us(SettleLimits { step: STEP, notice }, &ExpectedAfterFaults { broken: named(&[]), recovered_us })
        };
        assert_eq!(noticed(Some(STEP), Some(Micros::new(7))), Micros::new(2_000_007));
        assert_eq!((noticed(None, Some(Micros::new(7))), noticed(Some(STEP), None)), (Micros::ZERO, Micros::ZERO));
    }

    #[test]
    fn progress_extends_the_deadline_but_flapping_does_not() {
        let mut timeout = ProgressDeadline::new(STEP, Micros::ZERO);
        let mut now_us = 0;
        for in_flight in (0..100).rev() {
            now_us += 6_000_000;
            assert!(timeout.keep_waiting(in_flight, named(&[]), Micros::new(now_us)));
        }
        // A recovered follower extends the deadline once.
        assert!(timeout.keep_waiting(0, named(&["f2"]), Micros::new(now_us + 6_000_000)));
        assert!(timeout.keep_waiting(10, named(&[]), Micros::new(now_us + 7_000_000)));
        assert!(timeout.keep_waiting(10, named(&["f2"]), Micros::new(now_us + 13_000_000)));
        assert!(!timeout.keep_waiting(10, named(&[]), Micros::new(now_us + 15_000_000)));
    }

    /// A system whose follower receives one key per `every`, and whose health checks fail until the first key arrives.
    struct Slow {
        clock: Clock,
        keys: u64,
        every: Duration,
        /// Whether the last key is never replicated.
        loses_one: bool,
        /// The follower's other entries, given the number of periods that have passed. `delayed_by` periods precede
        /// the first key.
        others: fn(u64) -> Vec<(String, String)>,
        delayed_by: u64,
    }

    impl Slow {
        fn new(keys: u64, every_ms: u64) -> Self {
            let (clock, every) = (Clock::at_zero(), Duration::from_millis(every_ms));
            Self { clock, keys, every, loses_one: false, others: |_| Vec::new(), delayed_by: 0 }
        }
    }

    impl Session for Slow {
        fn write<'a>(&'a self, _: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
            std::future::ready(WriteAnswer::none("it only has dumps")).boxed()
        }

        fn read<'a>(&'a self, _: NodeId, _: &'a str) -> BoxFuture<'a, Result<Option<Found>, SessionError>> {
            std::future::ready(Ok(None)).boxed()
        }

        fn dump(&self, node: NodeId) -> BoxFuture<'_, Result<StoreDump, SessionError>> {
            let periods = self.clock.now_us() / u64::try_from(self.every.as_micros()).unwrap();
            let arrived = periods.saturating_sub(self.delayed_by).min(self.keys - u64::from(self.loses_one));
            let (role, has) = if node.is_leader() { (Role::Leader, self.keys) } else { (Role::Follower, arrived) };
            let mut store: BTreeMap<_, _> = (0..has).map(|key| (format!("k{key}"), format!("v{key}{TOKEN}"))).collect();
            if !node.is_leader() {
                store.extend((self.others)(periods));
            }
            let dump = StoreDump { node: node.to_string(), role, store, versions: BTreeMap::new() };
            std::future::ready(Ok(dump)).boxed()
        }

        fn ready(&self, _: NodeId) -> BoxFuture<'_, Result<(), SessionError>> {
            std::future::ready(Ok(())).boxed()
        }

        fn in_flight(&self) -> BoxFuture<'_, Result<PendingCopies, SessionError>> {
            let is_stalled = Duration::from_micros(self.clock.now_us()) < self.every;
            let error = SessionError::new(NodeId::Leader, "GET /health", "timed out");
            std::future::ready(if is_stalled { Err(error) } else { Ok(PendingCopies::default()) }).boxed()
        }

        fn settle_limits(&self) -> SettleLimits {
            SettleLimits { step: Duration::ZERO, notice: None }
        }

        fn trace(&self, _: NodeId, _: Micros) -> BoxFuture<'_, Result<Option<Trace>, SessionError>> {
            std::future::ready(Ok(None)).boxed()
        }

        fn redirect(&self, _: &Endpoints) {}
    }

    /// Returns the required quiet period and the elapsed time in seconds.
    async fn settled(session: Slow) -> (Option<Duration>, u64) {
        let clock = session.clock;
        let plan = Plan::with_token(&Workload::default(), 42, Some(TOKEN.to_owned()));
        let followers = Followers::constant(1);
        let leftovers = Leftovers::find(&OneStore::default(), &plan, followers, false).await;
        let (nodes, quiet) = (
            NodeId::all(followers).collect::<Vec<_>>(),
            Quiet { alike: Duration::from_secs(1), differing: Duration::from_secs(4) },
        );
        let settled = settle_quietly(&session, &nodes, quiet, &leftovers, &clock, &Unwatched).await.unwrap();
        (settled, clock.now_us() / 1_000_000)
    }

    #[tokio::test(start_paused = true)]
    async fn failed_health_checks_are_repeated_until_the_deadline() {
        for (stall_s, expected, waited_s) in [(4, Some(true), 4), (60, None, 5)] {
            let session = Slow::new(1, stall_s * 1_000);
            let clock = session.clock;
            let settled = settle(&session, &ExpectedAfterFaults::default(), &clock, &Unwatched).await;
            assert_eq!((settled.ok(), clock.now_us() / 1_000_000), (expected, waited_s));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn missing_keys_require_a_longer_quiet_period() {
        // A two-second pause does not end the wait while a key is missing.
        assert_eq!(settled(Slow::new(3, 2_000)).await, (Some(Duration::from_secs(1)), 7));
    }

    #[tokio::test(start_paused = true)]
    async fn keeps_waiting_while_replication_progresses() {
        assert_eq!(settled(Slow::new(100, 1_500)).await, (Some(Duration::from_secs(1)), 151));
    }

    #[tokio::test(start_paused = true)]
    async fn stops_waiting_for_a_lost_write() {
        assert_eq!(settled(Slow { loses_one: true, ..Slow::new(3, 100) }).await, (Some(Duration::from_secs(4)), 4));
    }

    #[tokio::test(start_paused = true)]
    async fn waits_for_writes_that_are_queued_behind_unmeasured_ones() {
        let batch = |periods: u64| (0..periods.min(100)).map(unmeasured).collect();
        let overwrites = |periods: u64| vec![("labctlwarmup".to_owned(), unmeasured(periods.min(100)).1)];
        for others in [batch, overwrites] {
            // The backlog outlasts both the quiet period and the timeout of 70 s.
            let session = Slow { others, delayed_by: 100, ..Slow::new(3, 1_000) };
            assert_eq!(settled(session).await, (Some(Duration::from_secs(1)), 104));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn other_excluded_data_does_not_prolong_the_wait() {
        let earlier_run = |periods: u64| (0..periods).map(|n| (format!("old{n}"), format!("v{n}bcdfgh"))).collect();
        let duplicates = |periods: u64| (0..=periods).map(|n| (format!("#{n}"), unmeasured(0).1)).collect();
        let altered = |periods: u64| vec![(unmeasured(0).0, format!("{} age={periods}", unmeasured(0).1))];
        for others in [earlier_run, duplicates, altered] {
            let session = Slow { others, loses_one: true, ..Slow::new(3, 100) };
            assert_eq!(settled(session).await, (Some(Duration::from_secs(4)), 4));
        }
    }

    fn unmeasured(number: u64) -> (String, String) {
        (format!("labctlwarmup{number}"), format!("labctlwarmup1x{number}"))
    }
}
