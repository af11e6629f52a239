//! Sends the planned writes and detects an unresponsive leader.
//!
//! In a closed loop, a client waits for each response before it sends its next write. In an open loop, writes are
//! scheduled in advance and latency is measured from the scheduled time. This avoids coordinated omission (Gil Tene),
//! in which a stalled system delays the very requests that would have revealed the stall.

use std::pin::pin;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::join_all;
use futures_util::stream::{self, FuturesUnordered, StreamExt};

use super::gate::WriteGate;
use super::plan::{Plan, Schedule};
use crate::machine::CpuTicks;
use labctl_core::config::{BackendChoice, Experiment, Fault, FaultKind};
use labctl_core::data::{WriteOutcome, WriteRow};
use labctl_core::model::{Micros, Quorum, TimeSpan, WriteId};
use labctl_core::suggestion::Suggestion;
use labctl_systems::{Clock, PlannedWrite, Session, WriteAnswer};

/// Callbacks for the start and completion of each write.
#[derive(Clone, Copy)]
pub(super) struct Listeners<'a> {
    /// Called as each write is sent, in ascending order of write number.
    pub(super) started: &'a (dyn Fn(WriteId) + Send + Sync),
    /// Called as each write completes.
    pub(super) done: &'a (dyn Fn(&WriteRow) + Send + Sync),
}

/// Sends every planned write and returns the rows ordered by write number. Times are relative to the client's `start_us`.
pub(super) async fn drive(client: Client<'_>, plan: &Plan) -> Vec<WriteRow> {
    let mut rows: Vec<WriteRow> = match &plan.schedule {
        Schedule::Window => {
            let writes = stream::iter(0..plan.writes.len()).map(|index| client.send(&plan.writes[index], None));
            writes.buffer_unordered(plan.concurrency).collect().await
        }
        Schedule::Batch => {
            let mut rows = Vec::with_capacity(plan.writes.len());
            for batch in plan.writes.chunks(plan.concurrency) {
                rows.extend(join_all(batch.iter().map(|write| client.send(write, None))).await);
            }
            rows
        }
        Schedule::Open(starts) => client.send_at(plan, starts).await,
    };
    rows.sort_by_key(|row| row.write);
    rows
}

/// Sends and times writes.
#[derive(Clone, Copy)]
pub(super) struct Client<'a> {
    pub(super) session: &'a dyn Session,
    pub(super) clock: &'a Clock,
    pub(super) start_us: Micros,
    pub(super) gate: &'a WriteGate,
    pub(super) listeners: Listeners<'a>,
}

impl Client<'_> {
    /// Starts each write at its scheduled time, or later if `concurrency` writes are already in flight.
    async fn send_at(&self, plan: &Plan, starts: &[Micros]) -> Vec<WriteRow> {
        let mut rows = Vec::with_capacity(plan.writes.len());
        let mut in_flight = FuturesUnordered::new();
        for (write, intended) in plan.writes.iter().zip(starts) {
            let at_us = u64::try_from((self.start_us + (*intended).since(Micros::ZERO)).get()).unwrap_or(0);
            let mut due = pin!(self.clock.sleep_until_us(at_us));
            let mut is_due = false;
            while !is_due || in_flight.len() >= plan.concurrency {
                tokio::select! {
                    // Handle responses first, so that a burst of due writes does not inflate their latency.
                    biased;
                    Some(row) = in_flight.next() => rows.push(row),
                    () = &mut due, if !is_due => is_due = true,
                }
            }
            in_flight.push(self.send(write, Some(*intended)));
        }
        rows.extend(in_flight.collect::<Vec<_>>().await);
        rows
    }

    async fn send(&self, write: &PlannedWrite, intended: Option<Micros>) -> WriteRow {
        self.measure(write, intended, || self.session.write(write)).await
    }

    /// Sends one write with `send`. Latency is measured from `intended` if it is given, and from sending otherwise.
    pub(super) async fn measure<F: Future<Output = WriteAnswer>>(
        &self,
        write: &PlannedWrite,
        intended: Option<Micros>,
        send: impl FnOnce() -> F,
    ) -> WriteRow {
        self.gate.pass().await;
        (self.listeners.started)(write.id);
        let sent_us = self.now() - self.start_us;
        let response = send().await;
        let ended_us = response.answered_us.unwrap_or_else(|| self.now()) - self.start_us;
        let start_us = intended.unwrap_or(sent_us);
        let row = WriteRow {
            latency_us: ended_us.since(start_us),
            outcome: response.outcome,
            http_status: response.http_status,
            version: response.version,
            acks: response.acks,
            error: response.error,
            sent_us: intended.map(|_| sent_us),
            ..WriteRow::unanswered(write.id, write.key, write.value.clone(), start_us)
        };
        (self.listeners.done)(&row);
        row
    }

    fn now(&self) -> Micros {
        self.clock.now_us().into()
    }
}

/// The minimum number of consecutive unanswered writes that aborts a run. A shorter sequence may be caused by a
/// transient failure.
const MIN_UNANSWERED: u64 = 20;

/// Counts consecutive unanswered writes, so that a run against a dead leader does not wait for every timeout.
#[derive(Debug)]
pub(super) struct LeaderWatchdog {
    consecutive: AtomicU64,
    /// The latency of the slowest acknowledged write, in microseconds.
    slowest_us: AtomicU64,
    /// The count at which the run is aborted. `None` if the experiment expects unanswered writes.
    limit: Option<u64>,
    /// Read at the first timeout, so that other runs do not pay for it. The limit takes at least one more timeout to reach.
    cpu_at_timeout: OnceLock<Option<CpuTicks>>,
}

impl LeaderWatchdog {
    /// Sets the limit to twice the concurrency. The watchdog is disabled if a fault makes a node unavailable or W
    /// exceeds the follower count, because the leader may then wait indefinitely for an acknowledgement.
    pub(super) fn new(experiment: &Experiment) -> Self {
        let causes_outage = |fault: &Fault| fault.node.is_leader() || !matches!(fault.kind, FaultKind::Slow { .. });
        let is_unattainable = |quorum: &Quorum| quorum.get() > experiment.followers.get();
        let planned = experiment.faults.iter().any(causes_outage) || experiment.quorums.iter().any(is_unattainable);
        let limit = u64::from(experiment.workload.concurrency.get()) * 2;
        let limit = if planned { None } else { Some(limit.max(MIN_UNANSWERED)) };
        Self { consecutive: AtomicU64::new(0), slowest_us: AtomicU64::new(0), limit, cpu_at_timeout: OnceLock::new() }
    }

    /// Records a completed write. Returns the number of consecutive unanswered writes once it reaches the limit.
    pub(super) fn after(&self, row: &WriteRow) -> Option<u64> {
        if row.outcome == WriteOutcome::Ok {
            self.slowest_us.fetch_max(row.latency_us.get(), Ordering::Relaxed);
        }
        if row.outcome != WriteOutcome::Unknown {
            self.consecutive.store(0, Ordering::Relaxed);
            return None;
        }
        let consecutive = self.consecutive.fetch_add(1, Ordering::Relaxed) + 1;
        self.limit.filter(|limit| consecutive >= *limit).map(|_| consecutive)
    }

    /// The error of an unanswered write. In a growing queue, the latency of concurrent writes approaches the timeout
    /// before they start to time out, whereas a leader that hangs has responded quickly until then. A user's node
    /// that blocks its event loop can also time out without any slow response.
    pub(super) fn describe(&self, row: &WriteRow, experiment: &Experiment) -> String {
        let error = row.error.clone().unwrap_or_default();
        let slowest = TimeSpan::new(self.slowest_us.load(Ordering::Relaxed));
        let has_timed_out = row.latency_us >= experiment.network.global_request_timeout_s.span().max(slowest);
        if experiment.workload.concurrency.get() == 1 || !has_timed_out {
            return error;
        }
        let kind = experiment.system.kind.as_str();
        let cause = if 2 * slowest.get() >= row.latency_us.get() {
            let slowest_s = slowest.as_secs();
            format!(
                "Earlier writes took up to {slowest_s:.1} s, so writes probably time out while they wait for other writes"
            )
        } else if kind == "http" {
            "The leader may be handling one write at a time, for example because of `time.sleep` in an async handler"
                .to_owned()
        } else {
            return error;
        };
        let check = match kind {
            "http" => format!("`{}` checks this, and ", concurrency_check(experiment)),
            _ => String::new(),
        };
        let is_saturated = self.cpu_at_timeout.get_or_init(CpuTicks::read).is_some_and(CpuTicks::is_saturated_since);
        let load =
            if is_saturated { "Every CPU was busy, which alone can cause this: close other programs. " } else { "" };
        format!("{error}. {load}{cause}; {check}`--concurrency 1` avoids the queue")
    }
}

/// The command that checks whether the experiment's leader handles writes concurrently.
fn concurrency_check(experiment: &Experiment) -> Suggestion {
    let mut command = Suggestion::new("conformance");
    if let Some((file, name)) = experiment.system.settings.origin() {
        command = command.arg(name).path_unless("--config", file, "experiments.toml");
    }
    if experiment.backend != BackendChoice::Auto && !experiment.backend.spans_machines() {
        command = command.option("--backend", experiment.backend);
    }
    command.option("--only", "at-once,side-by-side")
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::time::Duration;

    use async_trait::async_trait;

    use super::*;
    use labctl_core::config::{Arrivals, Pacing, Trigger, Workload};
    use labctl_core::model::{Endpoints, NodeId, StoreDump};
    use labctl_systems::{Found, PendingCopies, SessionError, SettleLimits, Trace};

    /// A store that takes 10 ms per write and stalls from 1 s to 2 s. Stalled writes complete 10 ms after the stall.
    struct Stalling {
        clock: Clock,
        /// The current and the peak number of writes in flight.
        in_flight: Mutex<(usize, usize)>,
    }

    const STALL_US: (u64, u64) = (1_000_000, 2_000_000);
    const WRITE: Duration = Duration::from_millis(10);

    #[async_trait]
    impl Session for Stalling {
        async fn write(&self, _: &PlannedWrite) -> WriteAnswer {
            let count = |change: fn(usize) -> usize| {
                let mut in_flight = self.in_flight.lock().unwrap();
                in_flight.0 = change(in_flight.0);
                in_flight.1 = in_flight.1.max(in_flight.0);
            };
            count(|n| n + 1);
            let ends_us = self.clock.now_us() + WRITE.as_micros() as u64;
            if (STALL_US.0..STALL_US.1).contains(&ends_us) {
                self.clock.sleep_until_us(STALL_US.1).await;
            }
            self.clock.sleep(WRITE).await;
            count(|n| n - 1);
            let (http_status, version, acks, error, answered_us) = (None, None, None, None, None);
            WriteAnswer { outcome: WriteOutcome::Ok, http_status, version, acks, error, answered_us }
        }

        async fn read(&self, _: NodeId, _: &str) -> Result<Option<Found>, SessionError> {
            Ok(None)
        }

        async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
            Err(SessionError::new(node, "dump", "it has none"))
        }

        async fn ready(&self, _: NodeId) -> Result<(), SessionError> {
            Ok(())
        }

        async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
            Err(SessionError::new(NodeId::Leader, "in flight", "it does not say"))
        }

        fn settle_limits(&self) -> SettleLimits {
            SettleLimits { step: Duration::from_secs(1), notice: None }
        }

        async fn trace(&self, _: NodeId, _: Micros) -> Result<Option<Trace>, SessionError> {
            Ok(None)
        }

        fn redirect(&self, _: &Endpoints) {}
    }

    /// Runs 300 writes and returns their rows and the peak number in flight.
    async fn run_load(pacing: Pacing, concurrency: i64) -> (Vec<WriteRow>, usize) {
        let is_open = pacing == Pacing::Open;
        let workload = Workload {
            writes: 300.try_into().unwrap(),
            concurrency: concurrency.try_into().unwrap(),
            pacing,
            rate_per_s: is_open.then(|| 100.try_into().unwrap()),
            arrivals: is_open.then_some(Arrivals::Constant),
            ..Workload::default()
        };
        let clock = Clock::at_zero();
        let session = Stalling { clock, in_flight: Mutex::default() };
        let listeners = Listeners { started: &|_| (), done: &|_| () };
        let gate = WriteGate::new(false);
        let client = Client { session: &session, clock: &clock, start_us: Micros::ZERO, gate: &gate, listeners };
        let rows = drive(client, &Plan::new(&workload, 42, None)).await;
        let peak = session.in_flight.lock().unwrap().1;
        (rows, peak)
    }

    /// How many writes took longer than a tenth of a second.
    fn slow(rows: &[WriteRow]) -> usize {
        rows.iter().filter(|row| row.latency_us > TimeSpan::new(100_000)).count()
    }

    #[tokio::test(start_paused = true)]
    async fn open_loop_latency_includes_a_stall() {
        let (rows, peak) = run_load(Pacing::Open, 1_000).await;
        assert_eq!(rows.len(), 300);
        for (number, row) in (0..).zip(&rows) {
            assert_eq!((row.write.get(), row.start_us), (number, Micros::new(i64::try_from(number).unwrap() * 10_000)));
            assert!(row.late_by() < TimeSpan::new(2_000), "write {number}: {row:?}");
            // Writes 99 to 198 would otherwise complete during the stall.
            let rest_us = if (99..199).contains(&number) { 2_000_000 - number * 10_000 } else { 0 };
            assert!(row.latency_us >= TimeSpan::new(rest_us + 10_000), "write {number}: {row:?}");
        }
        // 91 writes are scheduled more than 0.1 s before the stall ends. Tokio's timers may fire 1 ms late.
        assert!((90..=92).contains(&slow(&rows)), "{}", slow(&rows));
        assert!((100..=102).contains(&peak), "{peak}");
    }

    #[tokio::test(start_paused = true)]
    async fn open_loop_latency_includes_queueing() {
        let (rows, peak) = run_load(Pacing::Open, 5).await;
        assert_eq!((rows.len(), peak), (300, 5));
        // The slow writes are those scheduled during the stall and those queued behind them.
        assert!(slow(&rows) >= 90, "{}", slow(&rows));
        let last_of_stall = &rows[195];
        assert!(last_of_stall.late_by() > TimeSpan::new(100_000), "{last_of_stall:?}");
        assert!(last_of_stall.latency_us > last_of_stall.late_by());
    }

    #[tokio::test(start_paused = true)]
    async fn closed_loop_omits_writes_during_a_stall() {
        let (rows, peak) = run_load(Pacing::Window, 1).await;
        assert_eq!((rows.len(), peak, slow(&rows)), (300, 1, 1));
        assert!(rows.iter().all(|row| row.sent_us.is_none()));
        let (rows, peak) = run_load(Pacing::Batch, 2).await;
        assert_eq!((rows.len(), peak, slow(&rows)), (300, 2, 2));
    }

    fn row(outcome: WriteOutcome) -> WriteRow {
        let unanswered = WriteRow::unanswered(WriteId::new(0), "k0".into(), "v0".to_owned(), Micros::ZERO);
        WriteRow { outcome, ..unanswered }
    }

    #[test]
    fn watchdog_counts_only_consecutive_unanswered_writes() {
        let watchdog = LeaderWatchdog::new(&Experiment::default());
        for _ in 0..3 {
            assert!((0..19).all(|_| watchdog.after(&row(WriteOutcome::Unknown)).is_none()));
            assert_eq!(watchdog.after(&row(WriteOutcome::Failed)), None);
        }
        assert!((0..19).all(|_| watchdog.after(&row(WriteOutcome::Unknown)).is_none()));
        assert_eq!(watchdog.after(&row(WriteOutcome::Unknown)), Some(20));
    }

    #[test]
    fn a_timeout_is_attributed_to_a_queue_only_after_slow_writes() {
        let experiment = Experiment::default();
        let lasting = |outcome, ms: u64| WriteRow { latency_us: TimeSpan::new(ms * 1_000), ..row(outcome) };
        for (acknowledged_ms, unanswered_ms, is_queue) in [(6_500, 7_000, true), (900, 7_000, false), (6_500, 3, false)]
        {
            let watchdog = LeaderWatchdog::new(&experiment);
            watchdog.after(&lasting(WriteOutcome::Ok, acknowledged_ms));
            let error = watchdog.describe(&lasting(WriteOutcome::Unknown, unanswered_ms), &experiment);
            assert_eq!(error.contains("wait for other writes"), is_queue, "{error}");
        }
    }

    #[test]
    fn only_a_users_node_that_times_out_under_concurrency_is_suspected_of_blocking() {
        for (kind, concurrency, ms, is_suspected) in
            [("http", 10, 7_000, true), ("http", 1, 7_000, false), ("http", 10, 3, false), ("redis", 10, 7_000, false)]
        {
            let mut experiment = Experiment::default();
            experiment.system.kind = kind.to_owned().try_into().unwrap();
            experiment.workload.concurrency = concurrency.try_into().unwrap();
            let unanswered = WriteRow { latency_us: TimeSpan::new(ms * 1_000), ..row(WriteOutcome::Unknown) };
            let error = LeaderWatchdog::new(&experiment).describe(&unanswered, &experiment);
            assert_eq!(error.contains("one write at a time"), is_suspected, "{error}");
        }
    }

    #[test]
    fn watchdog_is_disabled_when_an_outage_is_expected() {
        let fault = |node| Fault { at: Trigger::Write(1), node, kind: FaultKind::Kill, until: None };
        let faulty = |node| Experiment { faults: vec![fault(node)], ..Experiment::default() };
        let unattainable = Experiment { quorums: vec![Quorum::constant(6)], ..Experiment::default() };
        for experiment in [faulty(NodeId::Leader), faulty(NodeId::Follower(0)), unattainable] {
            let watchdog = LeaderWatchdog::new(&experiment);
            assert!((0..1_000).all(|_| watchdog.after(&row(WriteOutcome::Unknown)).is_none()), "{experiment:?}");
        }
    }
}
