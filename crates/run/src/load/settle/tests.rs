use std::collections::BTreeMap;

use async_trait::async_trait;

use super::*;
use crate::load::Unwatched;
use crate::load::plan::Plan;
use crate::load::record::tests::OneStore;
use crate::load::unmeasured::{UnmeasuredWrites, await_queue};
use labctl_core::config::{Experiment, Workload};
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

#[async_trait]
impl Session for Slow {
    async fn write(&self, _: &PlannedWrite) -> WriteAnswer {
        WriteAnswer::none("it only has dumps")
    }

    async fn read(&self, _: NodeId, _: &str) -> Result<Option<Found>, SessionError> {
        Ok(None)
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let periods = self.clock.now_us() / u64::try_from(self.every.as_micros()).unwrap();
        let arrived = periods.saturating_sub(self.delayed_by).min(self.keys - u64::from(self.loses_one));
        let (role, has) = if node.is_leader() { (Role::Leader, self.keys) } else { (Role::Follower, arrived) };
        let mut store: BTreeMap<_, _> = (0..has).map(|key| (format!("k{key}"), format!("v{key}{TOKEN}"))).collect();
        if !node.is_leader() {
            store.extend((self.others)(periods));
        }
        let store = store.into_iter().map(|(key, value)| (key.into(), value.into())).collect();
        let dump = StoreDump { node: node.to_string(), role, store, versions: BTreeMap::new() };
        Ok(dump)
    }

    async fn ready(&self, _: NodeId) -> Result<(), SessionError> {
        Ok(())
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        let is_stalled = Duration::from_micros(self.clock.now_us()) < self.every;
        let error = SessionError::new(NodeId::Leader, "GET /health", "timed out");
        if is_stalled { Err(error) } else { Ok(PendingCopies::default()) }
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: Duration::ZERO, notice: None }
    }

    async fn trace(&self, _: NodeId, _: Micros) -> Result<Option<Trace>, SessionError> {
        Ok(None)
    }

    fn redirect(&self, _: &Endpoints) {}
}

/// Returns the required quiet period and the elapsed time in seconds.
async fn settled(session: Slow) -> (Option<Duration>, u64) {
    settled_with(session, &Owed::default()).await
}

async fn settled_with(session: Slow, owed: &Owed<'_>) -> (Option<Duration>, u64) {
    let clock = session.clock;
    let plan = Plan::new(&Workload::default(), 42, Some(TOKEN.to_owned()));
    let followers = Followers::constant(1);
    let leftovers = Leftovers::find(&OneStore::default(), &plan, followers, false).await;
    let (nodes, quiet) = (
        NodeId::all(followers).collect::<Vec<_>>(),
        Quiet { alike: Duration::from_secs(1), differing: Duration::from_secs(4), lacking: Duration::from_secs(45) },
    );
    let settled = settle_quietly(&session, &nodes, quiet, &leftovers, owed, &clock, &Unwatched).await.unwrap();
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
async fn a_follower_that_lacks_an_acknowledged_key_may_sleep_for_45_s() {
    for (every_ms, loses_one, acknowledged, period_s, waited_s) in [
        (20_000, false, &["k0", "k1"][..], 1, 41),
        // The first arrival shows that the follower sleeps.
        (20_000, false, &["k0"], 1, 41),
        (100, true, &["k0", "k1"], 45, 45),
        (100, true, &["k0", "lost by the leader too"], 4, 4),
    ] {
        let session = Slow { loses_one, ..Slow::new(2, every_ms) };
        let expected = (Some(Duration::from_secs(period_s)), waited_s);
        assert_eq!(settled_with(session, &Owed::keys(acknowledged)).await, expected, "{acknowledged:?}");
    }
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
async fn the_workload_waits_only_while_the_warm_up_batch_is_arriving() {
    let experiment = Experiment { followers: Followers::constant(1), ..Experiment::default() };
    let series = UnmeasuredWrites { marker: "labctlwarmup1x".to_owned() };
    let complete: fn(u64) -> Vec<_> = |_| (0..10).map(unmeasured).collect();
    let queued = |periods: u64| (0..=periods.min(9)).map(unmeasured).collect();
    let partly_lost = |_| (0..4).map(unmeasured).collect();
    for (others, waited_s) in [(complete, 0), (queued, 9), (partly_lost, 1)] {
        let session = Slow { others, ..Slow::new(0, 1_000) };
        await_queue(&session, &experiment, &series, 10).await;
        assert_eq!(session.clock.now_us() / 1_000_000, waited_s);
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
