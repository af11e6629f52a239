//! Measured and predicted write latency.

use serde::Serialize;

use crate::evidence::are_writes_dependent;
use crate::faults::undisturbed;
use crate::prediction::theory::{NotPredicted, PredictedFigures, Prediction, awaited, with_actual_delays};
use crate::statistics::descriptive::{Dependence, Mean, Quantile, Sample, Series};
use labctl_core::data::{RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, TimeSpan};

/// Latency at one quorum. The statistics cover acknowledged writes, and other writes are only counted.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Latency {
    /// W.
    pub quorum: u32,
    /// The sample size: the number of acknowledged writes.
    pub n: u64,
    /// Writes that missed their quorum.
    pub failed: u64,
    /// Writes without a response.
    pub unknown: u64,
    /// Writes that a fault interrupted in flight. If there are any, the sample is biased towards fast writes and its
    /// statistics are not reported.
    pub cut_off: u64,
    /// A lower bound on the mean, which counts each interrupted write with the time it had waited. `None` if no write
    /// was interrupted.
    pub mean_at_least_ms: Option<f64>,
    /// Unacknowledged writes that overlapped a fault. If there are any, the acknowledged writes are not a random
    /// sample.
    pub missed_in_fault: u64,
    /// The autocorrelation of the latencies.
    pub dependence: Dependence,
    pub mean: Option<Mean>,
    pub median: Option<Quantile>,
    /// The 95th percentile.
    pub p95: Option<Quantile>,
    /// The 99th percentile.
    pub p99: Option<Quantile>,
    /// The fastest write, in milliseconds.
    pub min_ms: Option<f64>,
    /// The slowest write, in milliseconds.
    pub max_ms: Option<f64>,
    /// The predicted statistics, assuming no overhead.
    pub predicted: Option<PredictedFigures>,
    /// Why there is no prediction.
    pub not_predicted: Option<NotPredicted>,
    /// The predicted distribution.
    #[serde(skip)]
    pub prediction: Result<Prediction, NotPredicted>,
}

impl Latency {
    pub fn of(run: &RunData) -> Self {
        let count = |outcome| run.writes.iter().filter(|write| write.outcome == outcome).count() as u64;
        let series = latency_series(run, |_| true);
        let sample = series.sample();
        let prediction = with_actual_delays(run).and_then(|actual| Prediction::new(&actual, awaited(run)));
        let missed = run.writes.iter().filter(|row| row.outcome != WriteOutcome::Ok);
        let is_undisturbed = undisturbed(run);
        let cut_off = cut_off_us(run);
        let is_complete = cut_off.is_empty();
        let quantile = |p| series.quantile(p).filter(|_| is_complete);
        Self {
            quorum: run.manifest.quorum.get(),
            n: sample.len() as u64,
            failed: count(WriteOutcome::Failed),
            unknown: count(WriteOutcome::Unknown),
            cut_off: cut_off.len() as u64,
            missed_in_fault: missed.filter(|row| !is_undisturbed(row)).count() as u64,
            mean_at_least_ms: (!is_complete).then(|| mean_at_least_ms(sample, &cut_off)).flatten(),
            dependence: series.dependence(),
            mean: series.mean().filter(|_| is_complete),
            median: quantile(0.5),
            p95: quantile(0.95),
            p99: quantile(0.99),
            min_ms: sample.min_ms(),
            max_ms: sample.max_ms().filter(|_| is_complete),
            predicted: prediction.as_ref().ok().map(Prediction::figures),
            not_predicted: prediction.as_ref().err().copied(),
            prediction,
        }
    }
}

/// The latencies of the acknowledged writes that `include` selects, in start order.
pub(crate) fn latency_series(run: &RunData, include: impl Fn(&WriteRow) -> bool) -> Series {
    let ok = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok && include(row));
    let mut rows: Vec<&WriteRow> = ok.collect();
    rows.sort_by_key(|row| (row.start_us, row.write));
    let latencies: Vec<Micros> = rows.iter().map(|row| row.latency_us.into()).collect();
    Series::new(&latencies, are_writes_dependent(run))
}

/// For each write that a fault interrupted, the time it had been in flight when the fault began.
pub(crate) fn cut_off_us(run: &RunData) -> Vec<TimeSpan> {
    let begun_us: Vec<Micros> =
        run.faults.iter().filter(|row| row.kind.ended_by().is_some()).map(|row| row.begun_us).collect();
    let waited_us = |row: &WriteRow| {
        let waited = begun_us.iter().map(|begun_us| begun_us.since(row.start_us)).filter(|us| *us > TimeSpan::ZERO);
        waited.min().filter(|us| *us <= row.latency_us)
    };
    run.writes.iter().filter(|row| row.outcome != WriteOutcome::Ok).filter_map(waited_us).collect()
}

/// A lower bound on the mean, since the interrupted writes would have taken longer.
fn mean_at_least_ms(acknowledged: &Sample, cut_off_us: &[TimeSpan]) -> Option<f64> {
    let n = acknowledged.len() as f64;
    let waited_ms: f64 = cut_off_us.iter().map(|us| us.as_ms()).sum();
    Some((acknowledged.mean_ms()? * n + waited_ms) / (n + cut_off_us.len() as f64))
}

/// The latencies of a run's acknowledged writes.
pub fn ok_latencies(run: &RunData) -> Sample {
    run.writes.iter().filter(|write| write.outcome == WriteOutcome::Ok).map(|write| write.latency_us).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{RunBuilder, without_trace};
    use labctl_core::config::{Experiment, Fault, FaultKind, Trigger};
    use labctl_core::data::{FaultEvent, FaultRow, LEADER};
    use labctl_core::model::{LinkOrder, NodeId};

    #[test]
    fn only_acknowledged_writes_have_a_latency() {
        let mut run =
            (0..4).fold(RunBuilder::new(1), |run, i| run.write_with_delays(i, 10_000 * (i + 1), &[1; 5])).build();
        run.writes[1].outcome = WriteOutcome::Failed;
        run.writes[3].outcome = WriteOutcome::Unknown;
        let latency = Latency::of(&run);
        assert_eq!((latency.quorum, latency.n, latency.failed, latency.unknown), (1, 2, 1, 1));
        assert_eq!(latency.mean.map(|mean| mean.value_ms), Some(20.0));
        assert_eq!((latency.min_ms, latency.max_ms), (Some(10.0), Some(30.0)));
        assert!(latency.predicted.is_some());
    }

    fn fault(begun_us: Micros, node: &str, kind: FaultEvent) -> FaultRow {
        FaultRow { begun_us, ended_us: begun_us + TimeSpan::new(10), node: node.parse().unwrap(), kind, detail: None }
    }

    #[test]
    fn interrupted_writes_replace_the_statistics_with_a_lower_bound() {
        let mut run =
            (0..3).fold(RunBuilder::new(1), |run, i| run.write_with_delays(i, 10_000 * (i + 1), &[1; 5])).build();
        // The third write has been in flight for 20 ms when the leader is killed.
        run.writes[2].outcome = WriteOutcome::Unknown;
        let start_us = run.writes[2].start_us;
        run.faults = vec![fault(start_us + TimeSpan::new(20_000), LEADER, FaultEvent::Kill)];
        let latency = Latency::of(&run);
        assert_eq!((latency.n, latency.cut_off), (2, 1));
        assert_eq!((latency.mean, latency.p99, latency.max_ms), (None, None, None));
        let at_least_ms = (10.0 + 20.0 + 20.0) / 3.0;
        assert!((latency.mean_at_least_ms.unwrap() - at_least_ms).abs() < 1e-9, "{latency:?}");
        assert_eq!(latency.not_predicted, Some(NotPredicted::Faults));
    }

    #[test]
    fn a_write_that_starts_after_the_fault_is_not_cut_off() {
        let mut run = RunBuilder::new(1).write_with_delays(500, 10_000, &[1; 5]).build();
        run.writes[0].outcome = WriteOutcome::Failed;
        run.faults = vec![fault(Micros::new(400), "f5", FaultEvent::Kill)];
        assert_eq!(Latency::of(&run).cut_off, 0);
    }

    #[test]
    fn the_prediction_includes_a_permanently_slow_follower() {
        let slow = Fault {
            at: Trigger::Write(0),
            node: NodeId::Follower(2),
            kind: FaultKind::Slow { delay_ms: 1_500 },
            until: None,
        };
        let mut run = RunBuilder::new(4).configure(|config| config.faults = vec![slow.clone()]).build();
        run.faults = vec![fault(Micros::new(-5), "f3", FaultEvent::Slow)];
        // f3 is always last, so the write waits for the slowest of the other four: 1000 * 4 / 5 ms.
        let predicted = Latency::of(&run).predicted.unwrap();
        assert!((predicted.mean_ms - 800.0).abs() < 5.0 && predicted.simulated.is_some(), "{predicted:?}");
        run.faults[0].kind = FaultEvent::Partition;
        run.manifest.config.faults[0].at = Trigger::Write(30);
        assert_eq!(Latency::of(&run).not_predicted, Some(NotPredicted::Faults));
    }

    #[test]
    fn counts_failures_during_a_fault() {
        let mut run = (0..4).fold(RunBuilder::new(1), |run, i| run.write_with_delays(i * 100, 10_000, &[1; 5])).build();
        run.writes[1].outcome = WriteOutcome::Failed;
        run.writes[2].outcome = WriteOutcome::Failed;
        let start_us = run.writes[2].start_us;
        run.faults = vec![fault(start_us - TimeSpan::new(50), "f5", FaultEvent::Kill)];
        // The write that failed before the fault is not attributed to it.
        assert_eq!(Latency::of(&run).missed_in_fault, 1);
    }

    #[test]
    fn a_system_that_ignores_the_quorum_is_predicted_as_w_zero() {
        let ordered = |config: &mut Experiment| config.network.link = Some(LinkOrder::Ordered);
        let builder = RunBuilder::new(3).delay_ms(20, 20).configure(ordered);
        let mut run = without_trace(builder.write_with_delays(0, 5_700, &[20_000; 5]).build());
        assert_eq!(Latency::of(&run).predicted.map(|predicted| predicted.mean_ms), Some(20.0));
        run.manifest.system.as_mut().unwrap().capabilities.ignores_quorum = true;
        assert_eq!(Latency::of(&run).predicted.map(|predicted| predicted.mean_ms), Some(0.0));
    }

    #[test]
    fn a_missing_prediction_has_a_reason() {
        let latency = Latency::of(&RunBuilder::new(6).build());
        assert_eq!((latency.n, latency.mean, latency.predicted), (0, None, None));
        assert_eq!(latency.not_predicted, Some(NotPredicted::QuorumBeyondFollowers));
    }
}
