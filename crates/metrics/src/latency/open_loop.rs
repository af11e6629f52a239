//! Schedule adherence and concurrency of open-loop workloads.

use serde::Serialize;

use crate::statistics::descriptive::Sample;
use labctl_core::config::Pacing;
use labctl_core::data::{FaultEvent, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, TimeSpan};

/// How closely an open-loop workload kept to its schedule.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct OpenLoop {
    /// The target rate in writes per second.
    pub rate_per_s: u32,
    /// The median delay between a write's scheduled and actual start, in milliseconds.
    pub late_p50_ms: f64,
    /// The 99th percentile of the start delay.
    pub late_p99_ms: f64,
    /// The maximum start delay.
    pub late_max_ms: f64,
    /// Writes that were sent more than [`LATE_MS`] later than intended, beyond any wait for a kill of the leader.
    pub late: u64,
    /// Late writes that were blocked by the `concurrency` limit.
    pub held_up: u64,
    /// Whether at least 1% of the writes were late, in which case the latencies partly reflect the client.
    pub is_late: bool,
}

/// The start delay, in milliseconds, above which a write counts as late.
pub const LATE_MS: u32 = 5;

/// The fraction of late writes at which the client is considered to affect the results.
const LATE_SHARE: f64 = 0.01;

impl OpenLoop {
    /// Returns `None` for a closed-loop workload.
    pub(crate) fn new(run: &RunData) -> Option<Self> {
        let rate = run.manifest.config.workload.rate_per_s.filter(|_| is_open(run))?;
        let late_by: Sample = run.writes.iter().map(WriteRow::late_by).collect();
        let late: Vec<&WriteRow> = run.writes.iter().filter(|row| is_late(run, row)).collect();
        let (sent, ended) = sent_and_ended(run);
        let allowed = run.manifest.config.workload.concurrency.get() as usize;
        let in_flight_at =
            |at: Micros| sent.partition_point(|us| *us < at) - ended.partition_point(|us| *us <= at).min(sent.len());
        let held_up = late.iter().filter(|row| in_flight_at(row.start_us) >= allowed).count();
        Some(Self {
            rate_per_s: rate.get(),
            late_p50_ms: late_by.quantile_ms(0.5)?,
            late_p99_ms: late_by.quantile_ms(0.99)?,
            late_max_ms: late_by.max_ms()?,
            late: late.len() as u64,
            held_up: held_up as u64,
            is_late: late.len() as f64 >= LATE_SHARE * run.writes.len() as f64 && !late.is_empty(),
        })
    }

    /// Whether the concurrency limit blocked enough writes to distort the latencies.
    pub(crate) fn is_held_up(&self, writes: usize) -> bool {
        self.held_up as f64 >= LATE_SHARE * writes as f64 && self.held_up > 0
    }
}

/// Whether a write was sent later than the kills of the leader can explain. Behind proxies, no write starts during such a
/// kill, and the resulting backlog can delay each later write by up to the kill's duration.
fn is_late(run: &RunData, write: &WriteRow) -> bool {
    let mut allowed = TimeSpan::from(LATE_MS * 1_000);
    for fault in &run.faults {
        let holds_writes =
            fault.node.is_leader() && fault.kind == FaultEvent::Kill && !run.manifest.capabilities().own_delays;
        if holds_writes && write.sent_us >= Some(fault.ended_us) {
            allowed += fault.ended_us.since(fault.begun_us.max(Micros::ZERO));
        }
    }
    write.late_by() > allowed
}

/// When writes were sent, and when they ended, both in ascending order.
fn sent_and_ended(run: &RunData) -> (Vec<Micros>, Vec<Micros>) {
    let mut sent: Vec<Micros> = run.writes.iter().map(|row| row.start_us + row.late_by()).collect();
    let mut ended: Vec<Micros> = run.writes.iter().map(WriteRow::end).collect();
    sent.sort_unstable();
    ended.sort_unstable();
    (sent, ended)
}

fn is_open(run: &RunData) -> bool {
    run.manifest.config.workload.pacing == Pacing::Open
}

/// The configured concurrency of a closed loop, or the observed peak of an open loop.
pub(crate) fn peak_concurrency(run: &RunData) -> u32 {
    if !is_open(run) {
        return run.manifest.config.workload.concurrency.get();
    }
    let (sent, ended) = sent_and_ended(run);
    let mut ended = ended.into_iter().peekable();
    let (mut in_flight, mut peak) = (0, 1);
    for at_us in sent {
        in_flight += 1;
        while in_flight > 0 && ended.next_if(|us| *us <= at_us).is_some() {
            in_flight -= 1;
        }
        peak = peak.max(in_flight);
    }
    peak
}

/// Whether median latency at least doubled from the first half of the run to the second, which indicates a growing
/// queue.
pub(crate) fn has_growing_latency(run: &RunData) -> bool {
    let mut ok: Vec<&WriteRow> = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok).collect();
    ok.sort_by_key(|row| (row.start_us, row.write));
    let (first, second) = ok.split_at(ok.len() / 2);
    let median = |half: &[&WriteRow]| half.iter().map(|row| row.latency_us).collect::<Sample>().quantile_ms(0.5);
    median(first).zip(median(second)).is_some_and(|(first, second)| second >= 2.0 * first)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::fixture::{RunBuilder, right_leader};
    use labctl_core::data::{FaultRow, without_trace};
    use labctl_core::model::NodeId;

    /// An open-loop run at ten writes per second, given each write's start delay and service time.
    pub(crate) fn open(late_and_taken_ms: &[(u64, u64)], concurrency: i64) -> RunData {
        let write = |run: RunBuilder, (write, (late, taken)): (u64, &(u64, u64))| {
            run.write_with_delays(write, (late + taken) * 1_000, &[taken * 1_000; 5])
        };
        let writes = (0..).zip(late_and_taken_ms).fold(RunBuilder::new(1), write);
        let mut run = writes
            .configure(|config| {
                config.workload.pacing = Pacing::Open;
                config.workload.rate_per_s = Some(10.try_into().unwrap());
                config.workload.concurrency = concurrency.try_into().unwrap();
            })
            .build();
        for ((number, row), (late, _)) in (0..).zip(&mut run.writes).zip(late_and_taken_ms) {
            row.start_us = Micros::new(number * 100_000);
            row.sent_us = Some(row.start_us + TimeSpan::new(late * 1_000));
        }
        run
    }

    #[test]
    fn measures_peak_concurrency() {
        // 250 ms each, one every 100 ms: the third begins before the first ends.
        assert_eq!(peak_concurrency(&open(&[(0, 250); 10], 1_000)), 3);
        assert_eq!(peak_concurrency(&open(&[(0, 50); 10], 1_000)), 1);
    }

    #[test]
    fn counts_writes_blocked_by_the_concurrency_limit() {
        let analyze = |late: &[(u64, u64)], concurrency| OpenLoop::new(&open(late, concurrency)).unwrap();
        let punctual = analyze(&[(0, 50); 10], 1_000);
        assert_eq!((punctual.late, punctual.held_up, punctual.is_late, punctual.late_max_ms), (0, 0, false, 0.0));
        // The second write is blocked by the first. The fourth is late without being blocked.
        let late = [(0, 150), (50, 20), (0, 20), (6, 20)];
        let measured = analyze(&late, 1);
        assert_eq!((measured.late, measured.held_up, measured.is_late, measured.late_max_ms), (2, 1, true, 50.0));
        assert!(measured.is_held_up(4) && !analyze(&late, 2).is_held_up(4));
        assert_eq!(OpenLoop::new(&RunBuilder::new(1).load(right_leader).build()), None);
    }

    #[test]
    fn a_wait_for_the_kill_of_the_leader_does_not_make_the_client_late() {
        // The kill lasts from 150 to 350 ms, and holds the third and the fourth write.
        let (begun_us, ended_us) = (Micros::new(150_000), Micros::new(350_000));
        let kill = FaultRow { begun_us, ended_us, node: NodeId::Leader, kind: FaultEvent::Kill, detail: None };
        for (first_late_ms, last_late_ms, own_delays, late) in
            [(0, 20, false, 0), (0, 20, true, 3), (6, 20, false, 1), (0, 206, false, 1)]
        {
            let mut run = open(&[(first_late_ms, 20), (0, 20), (150, 60), (110, 10), (last_late_ms, 20)], 1);
            run.faults.push(kill.clone());
            if !own_delays {
                run = without_trace(run);
            }
            let measured = OpenLoop::new(&run).unwrap();
            assert_eq!((measured.late, measured.is_late), (late, late > 0), "{measured:?}");
            assert!(measured.held_up <= late && measured.late_max_ms >= 150.0, "{measured:?}");
        }
    }
}
