//! Sends a plan's writes, and notices a leader that has stopped answering them.
//!
//! In a closed loop a client waits for an answer before its next write; in an open one writes start at their own times, and latency
//! counts from then. A system that is slow, or a client that is late, so cannot leave out the writes that would have suffered:
//! G. Tene's "coordinated omission".

use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::join_all;
use futures_util::stream::{self, FuturesUnordered, StreamExt};

use super::plan::{Plan, Schedule};
use crate::systems::{Clock, PlannedWrite, Session};
use labctl_core::config::{Experiment, Fault, FaultKind};
use labctl_core::data::{WriteOutcome, WriteRow};
use labctl_core::model::{Micros, Quorum, WriteId};

/// Who is told of each write as the load goes on.
#[derive(Clone, Copy)]
pub(super) struct Listeners<'a> {
    /// Sees each write's number as it is sent, in their order.
    pub(super) started: &'a (dyn Fn(WriteId) + Send + Sync),
    /// Sees each row as its write ends.
    pub(super) done: &'a (dyn Fn(&WriteRow) + Send + Sync),
}

/// Sends every write of the plan and returns one row each, by `write`. Times are on `clock`, relative to `start_us`.
pub(super) async fn drive(
    session: &dyn Session,
    plan: &Plan,
    clock: &Clock,
    start_us: Micros,
    listeners: Listeners<'_>,
) -> Vec<WriteRow> {
    let client = Client { session, clock, start_us, listeners };
    let send = |write| client.send(write, None);
    let mut rows: Vec<WriteRow> = match &plan.schedule {
        Schedule::Window => stream::iter(&plan.writes).map(send).buffer_unordered(plan.concurrency).collect().await,
        Schedule::Batch => {
            let mut rows = Vec::with_capacity(plan.writes.len());
            for batch in plan.writes.chunks(plan.concurrency) {
                rows.extend(join_all(batch.iter().map(send)).await);
            }
            rows
        }
        Schedule::Open(starts) => client.send_at(plan, starts).await,
    };
    rows.sort_by_key(|row| row.write);
    rows
}

/// One client of the session.
#[derive(Clone, Copy)]
struct Client<'a> {
    session: &'a dyn Session,
    clock: &'a Clock,
    start_us: Micros,
    listeners: Listeners<'a>,
}

impl Client<'_> {
    /// Starts each write at its time, or as soon after it as fewer than `concurrency` are in flight.
    async fn send_at(&self, plan: &Plan, starts: &[Micros]) -> Vec<WriteRow> {
        let mut rows = Vec::with_capacity(plan.writes.len());
        let mut in_flight = FuturesUnordered::new();
        for (write, intended) in plan.writes.iter().zip(starts) {
            let at_us = u64::try_from((self.start_us + (*intended).since(Micros::ZERO)).get()).unwrap_or(0);
            let mut due = pin!(self.clock.sleep_until_us(at_us));
            let mut is_due = false;
            while !is_due || in_flight.len() >= plan.concurrency {
                tokio::select! {
                    // Answers first, so that none waits for writes that are due together.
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

    /// Sends one write now. Its latency counts from when it was intended to start, if it was.
    async fn send(&self, write: &PlannedWrite, intended: Option<Micros>) -> WriteRow {
        (self.listeners.started)(write.id);
        let sent_us = self.now() - self.start_us;
        let answer = self.session.write(write).await;
        let ended_us = answer.answered_us.unwrap_or_else(|| self.now()) - self.start_us;
        let start_us = intended.unwrap_or(sent_us);
        let row = WriteRow {
            latency_us: ended_us.since(start_us),
            outcome: answer.outcome,
            http_status: answer.http_status,
            version: answer.version,
            acks: answer.acks,
            error: answer.error,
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

/// The fewest unanswered writes in a row that abort a run: fewer may be a coincidence.
const MIN_UNANSWERED: u64 = 20;

/// Counts writes without an answer in a row, so that a long load does not run into its time limits write by write.
#[derive(Debug)]
pub(super) struct LeaderWatchdog {
    in_a_row: AtomicU64,
    /// Unanswered writes in a row that abort the run. `None` if the experiment may leave writes without an answer on purpose.
    limit: Option<u64>,
}

impl LeaderWatchdog {
    /// A watchdog that aborts the run after twice as many writes as may be in flight at once. Not where a fault takes the leader
    /// away, or a follower, or where W is more than the followers: a leader may wait for an acknowledgement that cannot come.
    pub(super) fn new(experiment: &Experiment) -> Self {
        let takes_away = |fault: &Fault| fault.node.is_leader() || !matches!(fault.kind, FaultKind::Slow(_));
        let is_out_of_reach = |quorum: &Quorum| quorum.get() > experiment.followers.get();
        let planned = experiment.faults.iter().any(takes_away) || experiment.quorums.iter().any(is_out_of_reach);
        let limit = u64::from(experiment.workload.concurrency.get()) * 2;
        Self { in_a_row: AtomicU64::new(0), limit: (!planned).then_some(limit.max(MIN_UNANSWERED)) }
    }

    /// Takes note of a write's end; says how many had no answer when that are too many.
    pub(super) fn after(&self, row: &WriteRow) -> Option<u64> {
        if row.outcome != WriteOutcome::Unknown {
            self.in_a_row.store(0, Ordering::Relaxed);
            return None;
        }
        let in_a_row = self.in_a_row.fetch_add(1, Ordering::Relaxed) + 1;
        self.limit.filter(|limit| in_a_row >= *limit).map(|_| in_a_row)
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use std::sync::Mutex;
    use std::time::Duration;

    use futures_util::FutureExt;
    use futures_util::future::BoxFuture;

    use super::*;
    use crate::systems::{Found, PendingCopies, SessionError, SettleLimits, Trace, WriteAnswer};
    use labctl_core::config::{Arrivals, Kill, Pacing, Trigger, Workload};
    use labctl_core::model::{Endpoints, NodeId, StoreDump, TimeSpan};

    /// A store that takes 10 ms for a write, however many there are, and stalls from 1 s to 2 s: what it has by then, or gets
    /// meanwhile, it answers 10 ms after that.
    struct Stalling {
        clock: Clock,
        /// Writes in flight, and the most that were.
        in_flight: Mutex<(usize, usize)>,
    }

    const STALL_US: (u64, u64) = (1_000_000, 2_000_000);
    const WRITE: Duration = Duration::from_millis(10);

    impl Session for Stalling {
        fn write<'a>(&'a self, _: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
            async {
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
            .boxed()
        }

        fn read<'a>(&'a self, _: NodeId, _: &'a str) -> BoxFuture<'a, Result<Option<Found>, SessionError>> {
            async { Ok(None) }.boxed()
        }

        fn dump(&self, node: NodeId) -> BoxFuture<'_, Result<StoreDump, SessionError>> {
            async move { Err(SessionError::new(node, "dump", "it has none")) }.boxed()
        }

        fn ready(&self, _: NodeId) -> BoxFuture<'_, Result<(), SessionError>> {
            async { Ok(()) }.boxed()
        }

        fn in_flight(&self) -> BoxFuture<'_, Result<PendingCopies, SessionError>> {
            async { Err(SessionError::new(NodeId::Leader, "in flight", "it does not say")) }.boxed()
        }

        fn settle_limits(&self) -> SettleLimits {
            SettleLimits { step: Duration::from_secs(1), notice: None }
        }

        fn trace(&self, _: NodeId, _: Micros) -> BoxFuture<'_, Result<Option<Trace>, SessionError>> {
            async { Ok(None) }.boxed()
        }

        fn redirect(&self, _: &Endpoints) {}
    }

    /// What a load of 300 writes comes to, and the most that were in flight.
    async fn driven(pacing: Pacing, concurrency: i64) -> (Vec<WriteRow>, usize) {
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
        let rows = drive(&session, &Plan::new(&workload, 42), &clock, Micros::ZERO, listeners).await;
        let most = session.in_flight.lock().unwrap().1;
        (rows, most)
    }

    /// How many writes took longer than a tenth of a second.
    fn slow(rows: &[WriteRow]) -> usize {
        rows.iter().filter(|row| row.latency_us > TimeSpan::new(100_000)).count()
    }

    #[tokio::test(start_paused = true)]
    async fn every_write_that_was_to_start_during_a_stall_waits_for_its_end() {
        let (rows, most) = driven(Pacing::Open, 1_000).await;
        assert_eq!(rows.len(), 300);
        for (number, row) in (0..).zip(&rows) {
            assert_eq!((row.write.get(), row.start_us), (number, Micros::new(i64::try_from(number).unwrap() * 10_000)));
            assert!(row.late_by() < TimeSpan::new(2_000), "write {number}: {row:?}");
            // Those that would end in the stall.
            let rest_us = if (99..199).contains(&number) { 2_000_000 - number * 10_000 } else { 0 };
            assert!(row.latency_us >= TimeSpan::new(rest_us + 10_000), "write {number}: {row:?}");
        }
        // 91 writes were to start more than 0.1 s before the stall ends; tokio's timers may be late by a millisecond.
        assert!((90..=92).contains(&slow(&rows)), "{}", slow(&rows));
        assert!((100..=102).contains(&most), "{most}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_for_others_counts_where_no_more_may_be_in_flight() {
        let (rows, most) = driven(Pacing::Open, 5).await;
        assert_eq!((rows.len(), most), (300, 5));
        // Those that were to start in the stall, and those that then stood behind them.
        assert!(slow(&rows) >= 90, "{}", slow(&rows));
        let last_of_stall = &rows[195];
        assert!(last_of_stall.late_by() > TimeSpan::new(100_000), "{last_of_stall:?}");
        assert!(last_of_stall.latency_us > last_of_stall.late_by());
    }

    #[tokio::test(start_paused = true)]
    async fn a_closed_loop_leaves_out_the_writes_that_a_stall_keeps_from_starting() {
        let (rows, most) = driven(Pacing::Window, 1).await;
        assert_eq!((rows.len(), most, slow(&rows)), (300, 1, 1));
        assert!(rows.iter().all(|row| row.sent_us.is_none()));
        let (rows, most) = driven(Pacing::Batch, 2).await;
        assert_eq!((rows.len(), most, slow(&rows)), (300, 2, 2));
    }

    fn row(outcome: WriteOutcome) -> WriteRow {
        let unanswered = WriteRow::unanswered(WriteId::new(0), "k0".into(), "v0".to_owned(), Micros::ZERO);
        WriteRow { outcome, ..unanswered }
    }

    #[test]
    fn only_writes_without_an_answer_in_a_row_count() {
        let watchdog = LeaderWatchdog::new(&Experiment::default());
        for _ in 0..3 {
            assert!((0..19).all(|_| watchdog.after(&row(WriteOutcome::Unknown)).is_none()));
            assert_eq!(watchdog.after(&row(WriteOutcome::Failed)), None);
        }
        assert!((0..19).all(|_| watchdog.after(&row(WriteOutcome::Unknown)).is_none()));
        assert_eq!(watchdog.after(&row(WriteOutcome::Unknown)), Some(20));
    }

    #[test]
    fn a_leader_that_does_not_answer_on_purpose_is_no_surprise() {
        let fault = |node| Fault { at: Trigger::Write(1), node, kind: FaultKind::Kill(Kill {}), until: None };
        let faulty = |node| Experiment { faults: vec![fault(node)], ..Experiment::default() };
        let out_of_reach = Experiment { quorums: vec![Quorum::constant(6)], ..Experiment::default() };
        for experiment in [faulty(NodeId::Leader), faulty(NodeId::Follower(0)), out_of_reach] {
            let watchdog = LeaderWatchdog::new(&experiment);
            assert!((0..1_000).all(|_| watchdog.after(&row(WriteOutcome::Unknown)).is_none()), "{experiment:?}");
        }
    }
}
