//! Detects conditions that invalidate a measurement: node crashes, CPU saturation, and stalls of labctl itself.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};
use tokio::sync::Notify;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::load::{FollowerWait, Progress};
use crate::machine::CpuTicks;
use crate::nodes::{SharedCluster, check_nodes};
use labctl_clusters::ClusterError;
use labctl_core::data::{GapFacts, GapKind, LoadCost, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, Quorum, TimeSpan, ignore_poison};
use labctl_core::platform;
use labctl_systems::Clock;

/// The minimum interval between node checks. Querying Docker takes CPU time away from the measurement.
const PAUSE: Duration = Duration::from_secs(2);

/// Forwards progress, measures CPU usage, and triggers a node check after each unacknowledged write. Without that
/// check, a crashed node could make every remaining write wait for its timeout, which could take hours.
pub(super) struct RunWatch<'a> {
    watched: &'a dyn Progress,
    write_failed: Notify,
    begun: Mutex<Option<CpuTime>>,
    cost: Mutex<Option<LoadCost>>,
    /// `None` before and after the load.
    recent_cpu: Mutex<Option<RecentCpu>>,
    writes: AtomicU64,
    quorum: Quorum,
    warn: fn(&str),
    /// The run's place among the runs of this process.
    pub(super) schedule: Option<&'a dyn Scheduled>,
}

/// Lets the runs of a round overlap their waits.
pub(super) trait Scheduled: Sync {
    fn awaits_followers(&self, wait: &FollowerWait);
    fn must_yield(&self) -> bool;
}

impl<'a> RunWatch<'a> {
    pub(super) fn new(watched: &'a dyn Progress, quorum: Quorum, warn: fn(&str)) -> Self {
        let (write_failed, begun, cost, recent_cpu, writes) = Default::default();
        Self { watched, write_failed, begun, cost, recent_cpu, writes, quorum, warn, schedule: None }
    }

    /// The CPU cost of the workload, or `None` until the workload has finished.
    pub(super) fn cost(&self) -> Option<LoadCost> {
        *ignore_poison(self.cost.lock())
    }

    /// Checks the nodes after unacknowledged writes. Returns when a node has exited unexpectedly.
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
        let begun = CpuTime::now();
        *ignore_poison(self.begun.lock()) = Some(begun);
        *ignore_poison(self.recent_cpu.lock()) = begun.machine.map(|ticks| RecentCpu::new(ticks, 0.0));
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
        (self.warn)(&format!(
            "W = {}: the leader has the written data, but no follower has returned any key; the followers may \
             lack the read endpoint or receive no replication",
            self.quorum
        ));
        self.watched.followers_show_nothing();
    }

    fn load_ended(&self) {
        let begun = *ignore_poison(self.begun.lock());
        let writes = self.writes.load(Ordering::Relaxed);
        *ignore_poison(self.cost.lock()) = begun.map(|begun| begun.until(CpuTime::now(), writes));
        *ignore_poison(self.recent_cpu.lock()) = None;
        self.watched.load_ended();
    }

    fn settling(&self, in_flight: u64) {
        self.watched.settling(in_flight);
    }

    fn awaits_followers(&self, wait: &FollowerWait) {
        if let Some(schedule) = self.schedule {
            schedule.awaits_followers(wait);
        }
        self.watched.awaits_followers(wait);
    }

    fn request_failed(&self) {
        self.write_failed.notify_one();
    }

    fn must_yield(&self) -> bool {
        self.schedule.is_some_and(Scheduled::must_yield)
    }

    fn lacks_cpu(&self) -> bool {
        ignore_poison(self.recent_cpu.lock()).as_mut().is_some_and(|recent| recent.utilization() > MAX_UTILIZATION)
    }
}

/// Above this utilization, writes often wait for a CPU, and that wait grows much faster than any further load.
const MAX_UTILIZATION: f64 = 2.0 / 3.0;
const UTILIZATION_WINDOW: Duration = Duration::from_millis(250);

/// The CPU utilization in the latest complete window, and the start of the next window.
struct RecentCpu {
    utilization: f64,
    since: Instant,
    ticks: CpuTicks,
}

impl RecentCpu {
    fn new(ticks: CpuTicks, utilization: f64) -> Self {
        Self { utilization, since: Instant::now(), ticks }
    }

    fn utilization(&mut self) -> f64 {
        if self.since.elapsed() >= UTILIZATION_WINDOW
            && let Some(ticks) = CpuTicks::read()
            && let Some(utilization) = self.ticks.busy_until(ticks)
        {
            *self = Self::new(ticks, utilization);
        }
        self.utilization
    }
}

/// The writes of all runs in this process, used to apportion CPU time among parallel runs.
static ALL_WRITES: AtomicU64 = AtomicU64::new(0);

/// A snapshot of the CPU time used and the writes completed.
#[derive(Debug, Clone, Copy)]
struct CpuTime {
    writes: u64,
    own: Duration,
    machine: Option<CpuTicks>,
}

impl CpuTime {
    fn now() -> Self {
        // The conversion cannot fail, because CPU time is never negative.
        let own = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
        Self { writes: ALL_WRITES.load(Ordering::Relaxed), own, machine: CpuTicks::read() }
    }

    /// One run's share of the CPU time used between this snapshot and `later`, in proportion to the run's `writes`.
    fn until(self, later: Self, writes: u64) -> LoadCost {
        let machine_busy = self.machine.zip(later.machine).and_then(|(before, after)| before.busy_until(after));
        let share = writes as f64 / (later.writes - self.writes).max(writes).max(1) as f64;
        let share = if writes == 0 { 1.0 } else { share };
        LoadCost { cpu_us: TimeSpan::from(later.own.saturating_sub(self.own).mul_f64(share)), machine_busy }
    }
}

/// The interval at which the clocks are sampled.
const TICK: Duration = Duration::from_millis(10);

/// The shortest stall worth reporting; shorter delays are normal scheduling noise. On two cores with 18 runnable
/// processes, 99.9% of 12,472 timers fired less than 70 ms late, and six fired 100 ms to 1 s late. With 100 writes at
/// concurrency 10, a shorter stall shifts the mean by less than 10 ms.
const MIN_GAP: Duration = Duration::from_millis(100);

/// Periods in which labctl was stalled or suspended. Latencies that overlap them are inflated.
#[derive(Debug, Default)]
pub(super) struct Gaps {
    seen: Mutex<Vec<GapFacts>>,
}

/// One sample of the clocks.
#[derive(Debug, Clone, Copy)]
struct Reading {
    /// The load generator's clock, which stops while the machine is suspended.
    now_us: Micros,
    /// The total time for which the machine has been suspended.
    slept_us: TimeSpan,
}

impl Reading {
    fn take(clock: &Clock) -> Self {
        Self { now_us: clock.now_us().into(), slept_us: platform::suspended_time().into() }
    }

    /// The gaps between this sample and `next`, which was due one [`TICK`] later.
    fn gaps_until(self, next: Self) -> impl Iterator<Item = GapFacts> {
        let due_us = self.now_us + TimeSpan::from(TICK);
        let stalled = GapFacts { start_us: due_us, length_us: next.now_us.since(due_us), kind: GapKind::Stalled };
        let slept_us = next.slept_us.saturating_sub(self.slept_us);
        let suspended = GapFacts { start_us: self.now_us, length_us: slept_us, kind: GapKind::Suspended };
        [stalled, suspended].into_iter().filter(move |gap| gap.length_us >= MIN_GAP.into())
    }
}

impl Gaps {
    /// Samples the clocks forever. Poll this future from the task that sends the writes, so that the sampling stalls
    /// whenever the writes do.
    pub(super) async fn watch(&self, clock: &Clock) -> ! {
        let mut last = Reading::take(clock);
        loop {
            clock.sleep(TICK).await;
            let now = Reading::take(clock);
            ignore_poison(self.seen.lock()).extend(last.gaps_until(now));
            last = now;
        }
    }

    /// The gaps that overlap a run, relative to its start. Later stalls, such as while collecting traces, are harmless.
    pub(super) fn during(&self, start_us: Micros, end_us: Micros) -> Vec<GapFacts> {
        let seen = ignore_poison(self.seen.lock());
        let during = seen.iter().filter(|gap| gap.start_us + gap.length_us >= start_us && gap.start_us <= end_us);
        during.map(|gap| GapFacts { start_us: gap.start_us - start_us, ..*gap }).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Unwatched;

    #[test]
    fn cpu_cost_is_measured_during_the_load() {
        let metered = RunWatch::new(&Unwatched, Quorum::constant(1), |_| {});
        assert_eq!(metered.cost(), None);
        metered.load_begins();
        let used = CpuTime::now().own;
        while CpuTime::now().own < used + Duration::from_millis(2) {}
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
    fn the_stall_threshold_is_100_ms() {
        assert_eq!(gaps((1_000, 7), (110_999, 7)), []);
        assert_eq!(gaps((1_000, 7), (111_000, 7)), [(11_000, 100_000, GapKind::Stalled)]);
    }

    #[test]
    fn a_suspend_is_reported_as_a_gap() {
        assert_eq!(gaps((1_000, 7), (11_500, 30_000_007)), [(1_000, 30_000_000, GapKind::Suspended)]);
    }

    #[test]
    fn gaps_are_limited_to_the_run_and_relative_to_its_start() {
        let gap = |start_us| GapFacts { start_us, length_us: TimeSpan::new(200_000), kind: GapKind::Stalled };
        let gaps =
            Gaps { seen: Mutex::new(vec![gap(Micros::ZERO), gap(Micros::new(900_000)), gap(Micros::new(2_000_000))]) };
        let found: Vec<i64> =
            gaps.during(Micros::new(1_000_000), Micros::MAX).iter().map(|gap| gap.start_us.get()).collect();
        assert_eq!(found, [-100_000, 1_000_000]);
        assert_eq!(gaps.during(Micros::new(1_000_000), Micros::new(1_500_000)).len(), 1, "one is after the run");
    }
}
