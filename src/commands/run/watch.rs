//! What may spoil a run while it is measured: a node that ends by itself, a load that takes all of this machine's processors, and
//! times in which labctl stood still.

use std::convert::Infallible;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustix::process::getpriority_process;
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::Notify;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::clusters::ClusterError;
use crate::commands::nodes::{SharedCluster, check_nodes};
use crate::commands::output::note;
use crate::config::ExperimentName;
use crate::data::{GapFacts, GapKind, LoadCost, WriteOutcome, WriteRow};
use crate::load::Progress;
use crate::model::{Micros, Quorum, TimeSpan, ignore_poison};
use crate::systems::Clock;
use labctl_core::platform;

/// How long the nodes are left alone after they were looked at: asking a Docker engine takes processor time from the
/// measurement.
const PAUSE: Duration = Duration::from_secs(2);

/// Passes on how a run is getting on, measures what the load costs, and has the nodes looked at after a write that was not
/// acknowledged. If a node has ended, every further write may wait for it until its time limit, and the load may take hours.
pub(super) struct RunWatch<'a> {
    watched: &'a dyn Progress,
    write_failed: Notify,
    begun: Mutex<Option<ProcessorTime>>,
    cost: Mutex<Option<LoadCost>>,
    writes: AtomicU64,
    experiment: &'a ExperimentName,
    quorum: Quorum,
}

impl<'a> RunWatch<'a> {
    /// Passes on to `watched` how a run of this experiment at this quorum is getting on.
    pub(super) fn new(watched: &'a dyn Progress, experiment: &'a ExperimentName, quorum: Quorum) -> Self {
        let (write_failed, begun, cost, writes) = Default::default();
        Self { watched, write_failed, begun, cost, writes, experiment, quorum }
    }

    /// The cost of the load. `None` until it has ended.
    pub(super) fn cost(&self) -> Option<LoadCost> {
        *ignore_poison(self.cost.lock())
    }

    /// Looks at the nodes after writes that were not acknowledged. Returns once a node has ended that labctl did not stop.
    pub(super) async fn ended_node(&self, cluster: &SharedCluster, cancel: &CancellationToken) -> ClusterError {
        loop {
            self.write_failed.notified().await;
            if let Some(ended) = check_nodes(cluster, cancel).await {
                return ended;
            }
            sleep(PAUSE).await;
        }
    }
}

impl Progress for RunWatch<'_> {
    fn load_begins(&self) {
        self.watched.load_begins();
        *ignore_poison(self.begun.lock()) = Some(ProcessorTime::now());
    }

    fn write_done(&self, row: &WriteRow) {
        self.writes.fetch_add(1, Ordering::Relaxed);
        ALL_WRITES.fetch_add(1, Ordering::Relaxed);
        if row.outcome != WriteOutcome::Ok {
            self.write_failed.notify_one();
        }
        self.watched.write_done(row);
    }

    fn followers_show_nothing(&self) {
        note!(
            "W = {}: the leader shows what was written, and no follower has shown any key: they may have no such path, or get \
             no copies; `labctl probe {}` shows their answers",
            self.quorum,
            self.experiment
        );
    }

    fn load_ended(&self) {
        let begun = *ignore_poison(self.begun.lock());
        let writes = self.writes.load(Ordering::Relaxed);
        *ignore_poison(self.cost.lock()) = begun.map(|begun| begun.until(ProcessorTime::now(), writes));
        self.watched.load_ended();
    }

    fn settling(&self, in_flight: u64) {
        self.watched.settling(in_flight);
    }
}

/// The writes of all runs that this labctl has made: those that are measured side by side share its processor time.
static ALL_WRITES: AtomicU64 = AtomicU64::new(0);

/// Processor time that had been used by one moment, and the writes that had been made.
#[derive(Debug, Clone, Copy)]
struct ProcessorTime {
    writes: u64,
    own: Duration,
    machine: Option<MachineTicks>,
}

impl ProcessorTime {
    fn now() -> Self {
        // Never negative.
        let own = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
        Self { writes: ALL_WRITES.load(Ordering::Relaxed), own, machine: MachineTicks::read() }
    }

    /// The cost until `later` of a run that made `writes` of the writes in between.
    fn until(self, later: Self, writes: u64) -> LoadCost {
        let machine_busy = self.machine.zip(later.machine).and_then(|(before, after)| before.busy_until(after));
        let share = writes as f64 / (later.writes - self.writes).max(writes).max(1) as f64;
        let share = if writes == 0 { 1.0 } else { share };
        LoadCost { cpu_us: TimeSpan::from(later.own.saturating_sub(self.own).mul_f64(share)), machine_busy }
    }
}

/// Ticks of all processors since the machine's start, as `/proc/stat` counts them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct MachineTicks {
    idle: u64,
    all: u64,
}

/// Fewest ticks of all processors together of which a share is told: they are 10 ms long.
const MIN_TICKS: u64 = 50;

impl MachineTicks {
    fn read() -> Option<Self> {
        // Programs of a lower priority than ours give way to us.
        let is_first = getpriority_process(None).is_ok_and(|nice| nice <= 0);
        Self::parse(&platform::read_proc("stat").ok()?, is_first)
    }

    /// The first line: user, nice, system, idle, iowait, irq, softirq, steal. What follows is part of user. The time of programs
    /// with a low priority (nice) counts as idle if `is_nice_free`.
    fn parse(stat: &str, is_nice_free: bool) -> Option<Self> {
        let of_all = stat.lines().next()?.strip_prefix("cpu ")?;
        let ticks: Vec<u64> = of_all.split_whitespace().take(8).map(str::parse).collect::<Result<_, _>>().ok()?;
        let nice = if is_nice_free { *ticks.get(1)? } else { 0 };
        Some(Self { idle: nice + ticks.get(3)? + ticks.get(4)?, all: ticks.iter().sum() })
    }

    /// The share of the time until `later` in which processors were busy, 0 to 1. `None` of too short a time.
    fn busy_until(self, later: Self) -> Option<f64> {
        let all = later.all.checked_sub(self.all).filter(|all| *all >= MIN_TICKS)?;
        let idle = later.idle.saturating_sub(self.idle).min(all);
        Some(1.0 - idle as f64 / all as f64)
    }
}

/// How often labctl looks at the clocks.
const TICK: Duration = Duration::from_millis(10);

/// Less than this is the ordinary work of a scheduler. On two cores with 18 processes ready to
/// run, 99.9 % of 12 472 waits were late by less than 70 ms and six by more than 100 ms, up to a
/// second: in those, latencies were too long by as much. In 100 writes, 10 at a time, a shorter
/// gap moves the mean by less than 10 ms.
const MIN_GAP: Duration = Duration::from_millis(100);

/// Times in which labctl itself stood still, on the load's clock: what it measured meanwhile was its own doing.
#[derive(Debug, Default)]
pub(super) struct Gaps {
    seen: Mutex<Vec<GapFacts>>,
}

/// What the clocks say at one moment.
#[derive(Debug, Clone, Copy)]
struct Reading {
    /// The load's clock, which stands still while the machine sleeps.
    now_us: Micros,
    /// How far the clock that does not stand still is ahead of the one that does.
    slept_us: TimeSpan,
}

impl Reading {
    fn take(clock: &Clock) -> Self {
        Self { now_us: clock.now_us().into(), slept_us: platform::suspended_time().into() }
    }

    /// The gaps between this reading and one that was to follow after [`TICK`].
    fn gaps_until(self, next: Self) -> impl Iterator<Item = GapFacts> {
        let due_us = self.now_us + TimeSpan::from(TICK);
        let stalled = GapFacts { start_us: due_us, length_us: next.now_us.since(due_us), kind: GapKind::Stalled };
        let slept_us = next.slept_us.saturating_sub(self.slept_us);
        let suspended = GapFacts { start_us: self.now_us, length_us: slept_us, kind: GapKind::Suspended };
        [stalled, suspended].into_iter().filter(move |gap| gap.length_us >= MIN_GAP.into())
    }
}

impl Gaps {
    /// Looks at the clocks again and again. To be polled by the task that drives the load, so
    /// that it sees what that task sees.
    pub(super) async fn watch(&self, clock: &Clock) -> Infallible {
        let mut last = Reading::take(clock);
        loop {
            clock.sleep(TICK).await;
            let now = Reading::take(clock);
            ignore_poison(self.seen.lock()).extend(last.gaps_until(now));
            last = now;
        }
    }

    /// The gaps of a run, with times from its start. Collecting long traces after its end disturbs nothing.
    pub(super) fn during(&self, start_us: Micros, end_us: Micros) -> Vec<GapFacts> {
        let seen = ignore_poison(self.seen.lock());
        let during = seen.iter().filter(|gap| gap.start_us + gap.length_us >= start_us && gap.start_us <= end_us);
        during.map(|gap| GapFacts { start_us: gap.start_us - start_us, ..*gap }).collect()
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_busy_while_it_neither_idles_nor_waits_for_disks() {
        let ticks = |stat: &str| MachineTicks::parse(stat, true).unwrap();
        let before = ticks("cpu  100 0 50 800 50 0 0 0 40 0\ncpu0 1 2 3 4\n");
        assert_eq!(before, MachineTicks { idle: 850, all: 1_000 });
        let after = ticks("cpu  200 0 90 850 60 0 0 0 90 0\n");
        assert!((before.busy_until(after).unwrap() - 0.7).abs() < 1e-9);
        assert_eq!(before.busy_until(before), None);
        assert_eq!(MachineTicks::parse("intr 5\n", true), None);
        let beside_a_build = "cpu  10 80 0 10 0 0 0 0 0 0\n";
        assert_eq!([true, false].map(|free| MachineTicks::parse(beside_a_build, free).unwrap().idle), [90, 10]);
    }

    #[test]
    fn the_cost_is_that_of_the_load_alone() {
        struct Unwatched;
        impl Progress for Unwatched {
            fn write_done(&self, _: &WriteRow) {}
            fn settling(&self, _: u64) {}
        }
        let name = "quorum".parse().unwrap();
        let metered = RunWatch::new(&Unwatched, &name, Quorum::constant(1));
        assert_eq!(metered.cost(), None);
        metered.load_begins();
        let used = ProcessorTime::now().own;
        while ProcessorTime::now().own < used + Duration::from_millis(2) {}
        metered.load_ended();
        let cost = metered.cost().unwrap();
        assert!(cost.cpu_us >= TimeSpan::new(2_000), "{cost:?}");
        assert!(cost.machine_busy.is_none_or(|busy| (0.0..=1.0).contains(&busy)));
    }

    fn gaps(before: (u64, u64), after: (u64, u64)) -> Vec<(i64, u64, GapKind)> {
        let reading = |(now_us, slept_us)| Reading { now_us: Micros::from(now_us), slept_us: TimeSpan::new(slept_us) };
        let seen = reading(before).gaps_until(reading(after));
        seen.map(|gap| (gap.start_us.get(), gap.length_us.get(), gap.kind)).collect()
    }

    #[test]
    fn late_by_a_tenth_of_a_second_is_a_gap_and_less_is_not() {
        assert_eq!(gaps((1_000, 7), (110_999, 7)), []);
        assert_eq!(gaps((1_000, 7), (111_000, 7)), [(11_000, 100_000, GapKind::Stalled)]);
    }

    #[test]
    fn a_machine_that_slept_is_told_by_the_clock_that_goes_on() {
        assert_eq!(gaps((1_000, 7), (11_500, 30_000_007)), [(1_000, 30_000_000, GapKind::Suspended)]);
    }

    #[test]
    fn times_are_from_the_runs_start_and_what_was_over_by_then_is_left_out() {
        let gap = |start_us| GapFacts { start_us, length_us: TimeSpan::new(200_000), kind: GapKind::Stalled };
        let gaps =
            Gaps { seen: Mutex::new(vec![gap(Micros::ZERO), gap(Micros::new(900_000)), gap(Micros::new(2_000_000))]) };
        let found: Vec<i64> =
            gaps.during(Micros::new(1_000_000), Micros::MAX).iter().map(|gap| gap.start_us.get()).collect();
        assert_eq!(found, [-100_000, 1_000_000]);
        assert_eq!(gaps.during(Micros::new(1_000_000), Micros::new(1_500_000)).len(), 1, "one is after the run");
    }
}
