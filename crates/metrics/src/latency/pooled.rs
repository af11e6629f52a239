//! The write latency at one quorum, over all rounds.

use super::usability::{drawn_mean_ms, has_repeated_delays, is_constant, usability};
use crate::prediction::theory::PredictedFigures;
use crate::run::RunAnalysis;
use crate::statistics::descriptive::{Interval, Mean, Quantile, Sample};
use labctl_core::data::{Correlation, Exclusion, Usability};
use labctl_core::model::Micros;

/// The latency of the acknowledged writes at one quorum. Every statement about latency across quorums uses these values.
#[derive(Debug, Clone, PartialEq)]
pub struct PooledLatency {
    pub quorum: u32,
    pub rounds: usize,
    /// If latencies are correlated, the interval is computed from the means of the rounds, and needs at least two.
    pub mean: Mean,
    pub median: Quantile,
    pub p95: Quantile,
    pub p99: Quantile,
    pub predicted: Option<PredictedFigures>,
    /// With [`Exclusion::Interrupted`], the statistics cover only the writes acknowledged before the first fault.
    pub exclusion: Option<Exclusion>,
    /// The mean that the delays in the trace predict: that of each acknowledged write's W-th smallest round trip.
    pub drawn_mean_ms: Option<f64>,
    /// Whether the machine was saturated or stalled in some round.
    pub(crate) was_disturbed: bool,
    /// Whether every round is known to have had spare CPU time. A very short run has no measurement.
    pub(crate) had_spare_cpu: bool,
    pub(crate) correlation: Option<Correlation>,
    /// The standard deviation of the latencies, or 0 if it is not known.
    pub(crate) deviation_ms: f64,
    /// The time after which writes failed, if it looks like a timeout.
    pub(crate) ceiling_ms: Option<f64>,
    /// The seed and the mean latency of each round, by seed. Empty unless the rounds are independent.
    pub(crate) round_means_ms: Vec<(u64, f64)>,
}

impl PooledLatency {
    /// Pools the rounds of one quorum. Returns `None` if no write was acknowledged, or none before an interruption.
    pub(crate) fn new(runs: &[&RunAnalysis]) -> Option<Self> {
        let is_interrupted = runs.iter().any(|run| run.latency.cut_off > 0);
        let before = runs.iter().flat_map(|run| &run.samples.before_fault);
        let after = runs.iter().filter(|_| !is_interrupted).flat_map(|run| &run.samples.after_fault);
        let sample: Sample = before.chain(after).copied().collect();
        let quantiles = [sample.quantile(0.5)?, sample.quantile(0.95)?, sample.quantile(0.99)?];
        let pooled = Self::from_statistics(runs, sample.mean()?, quantiles)?;
        let failed: Sample = runs.iter().flat_map(|run| &run.samples.failed).copied().collect();
        Some(Self { ceiling_ms: ceiling_ms(&failed, pooled.p95.value_ms), ..pooled })
    }

    /// Whether a saturated machine added so much overhead that one run gives no confidence interval.
    pub fn is_distorted_by_load(&self) -> bool {
        self.correlation == Some(Correlation::BusyMachine)
    }

    /// Why the mean has no confidence interval, in a clause that can follow "because". `None` if it has one.
    pub fn missing_interval(&self) -> Option<&'static str> {
        let reason = self.correlation.map_or("too few writes succeeded", Correlation::reason);
        if self.mean.interval_ms.lower.is_none() { Some(reason) } else { None }
    }

    /// The part of the mean that the drawn or else the configured delays explain.
    pub(crate) fn delay_ms(&self) -> Option<f64> {
        self.drawn_mean_ms.or(self.predicted.map(|predicted| predicted.mean_ms))
    }

    /// The latency of a single round. Returns `None` if no write was acknowledged or a fault interrupted writes.
    pub(crate) fn of_run(run: &RunAnalysis) -> Option<Self> {
        let latency = &run.latency;
        let mut mean = latency.mean?;
        if is_constant(&[run]) {
            (mean.standard_error_ms, mean.interval_ms) = (Some(0.0), Interval::exactly(mean.value_ms));
        }
        Self::from_statistics(&[run], mean, [latency.median?, latency.p95?, latency.p99?])
    }

    fn from_statistics(runs: &[&RunAnalysis], mut mean: Mean, mut quantiles: [Quantile; 3]) -> Option<Self> {
        let first = runs.first()?;
        let deviation_ms = mean.standard_error_ms.unwrap_or(0.0) * (mean.n as f64).sqrt();
        let is_repeated = has_repeated_delays(runs);
        let Usability { exclusion, correlation } = usability(runs);
        let round_means = runs.iter().map(|run| Some((run.manifest.seed, run.latency.mean?.value_ms)));
        let mut round_means_ms = round_means.collect::<Option<Vec<_>>>().filter(|_| !is_repeated).unwrap_or_default();
        round_means_ms.sort_by_key(|(seed, _)| *seed);
        if correlation.is_some() {
            mean.standard_error_ms = None;
            mean.interval_ms = interval_of_rounds(mean.value_ms, round_means_ms.iter().map(|(_, ms)| *ms));
            quantiles.iter_mut().for_each(|quantile| quantile.interval_ms = Interval::OPEN);
        }
        let [median, p95, p99] = quantiles;
        let drawn_ms = runs.iter().map(|run| Some(drawn_mean_ms(run)? * run.latency.n as f64 / mean.n as f64));
        Some(Self {
            quorum: first.quorum,
            rounds: runs.len(),
            mean,
            median,
            p95,
            p99,
            predicted: first.latency.predicted.filter(|_| runs.iter().all(|run| run.latency.predicted.is_some())),
            exclusion,
            drawn_mean_ms: drawn_ms.sum(),
            was_disturbed: runs.iter().any(|run| run.was_disturbed()),
            had_spare_cpu: runs.iter().all(|run| had_spare_cpu(run)),
            correlation,
            deviation_ms,
            ceiling_ms: None,
            round_means_ms,
        })
    }
}

/// The median duration of the failed writes, if at least three failed, most of them after about that time, and few
/// acknowledged writes took longer.
fn ceiling_ms(failed: &Sample, acknowledged_p95_ms: f64) -> Option<f64> {
    let median_ms = failed.quantile_ms(0.5)?;
    let is_sharp = failed.quantile_ms(0.75)? - failed.quantile_ms(0.25)? < 0.1 * median_ms;
    if failed.len() >= 3 && is_sharp && acknowledged_p95_ms < 1.1 * median_ms { Some(median_ms) } else { None }
}

/// Student's 95% confidence interval around `value_ms`, with one observation per round.
pub(crate) fn interval_of_rounds(value_ms: f64, rounds_ms: impl Iterator<Item = f64>) -> Interval {
    let sample: Sample = rounds_ms.map(|ms| Micros::new((ms * 1000.0).round() as i64)).collect();
    let half_width_ms = sample.mean().and_then(|mean| Some(mean.interval_ms.upper? - mean.value_ms));
    Interval::around(value_ms, half_width_ms)
}

fn had_spare_cpu(run: &RunAnalysis) -> bool {
    let is_saturated = run.load.and_then(|load| load.driver?.is_machine_saturated);
    is_saturated.map_or(run.manifest.backend.is_virtual_time(), |is_saturated| !is_saturated)
}
