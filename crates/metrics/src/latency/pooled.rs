//! The write latency at one quorum, over all rounds.

use std::collections::BTreeSet;

use crate::evidence::Need;
use crate::prediction::theory::PredictedFigures;
use crate::run::RunAnalysis;
use crate::statistics::descriptive::{Interval, Mean, Quantile, Sample};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::Micros;

/// The smallest number of acknowledged writes from which a trend is stated.
pub(crate) const MIN_WRITES_FOR_TREND: u64 = 10;

/// Why the latency at one quorum is excluded from comparisons with other quorums.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exclusion {
    /// A fault interrupted writes. Slow writes are more likely to be in flight, so the others are a biased sample.
    Interrupted,
    /// More than half of the writes failed. The survivors are typically the fastest writes.
    MostFailed,
    /// Fewer than `MIN_WRITES_FOR_TREND` writes were acknowledged.
    TooFewWrites,
}

impl Exclusion {
    /// Describes the reason in a clause that can follow "because".
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Interrupted => "a fault interrupted writes",
            Self::MostFailed => "most writes failed",
            Self::TooFewWrites => "too few writes were acknowledged",
        }
    }
}

/// Why the writes at one quorum are not independent samples. With several reasons, the first is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Correlation {
    BusyMachine,
    Queueing,
    Consecutive,
    /// Several rounds drew the same delays.
    RepeatedSeed,
}

impl Correlation {
    fn of(run: &RunAnalysis) -> Option<Self> {
        if was_saturated(run) == Some(true) && !has_small_overhead(run) {
            Some(Self::BusyMachine)
        } else if !run.latency.dependence.is_dependent {
            None
        } else if run.load.is_some_and(|load| load.is_saturated == Some(true)) {
            Some(Self::Queueing)
        } else {
            Some(Self::Consecutive)
        }
    }

    /// Describes the reason at the start of a sentence.
    pub(crate) const fn reason(self) -> &'static str {
        match self {
            Self::BusyMachine => "The machine's CPUs were saturated",
            Self::Queueing => "Under this load, latencies are correlated",
            Self::Consecutive => "The latencies of consecutive writes are correlated",
            Self::RepeatedSeed => "Several rounds used the same seed",
        }
    }
}

fn was_saturated(run: &RunAnalysis) -> Option<bool> {
    let measured = run.load.and_then(|load| load.driver?.is_machine_saturated);
    if run.manifest.backend.is_virtual_time() { measured.or(Some(false)) } else { measured }
}

/// Whether the overhead is less than half of the delays' standard deviation, so that the delays decide the statistics.
fn has_small_overhead(run: &RunAnalysis) -> bool {
    let delay_ms = drawn_mean_ms(run).or(run.latency.predicted.map(|predicted| predicted.mean_ms));
    let (Some(mean), Some(delay_ms)) = (run.latency.mean, delay_ms) else { return false };
    predicted_deviation_ms(run).is_some_and(|deviation_ms| mean.value_ms - delay_ms < deviation_ms / 2.0)
}

/// A rough standard deviation of the predicted latency.
pub(crate) fn predicted_deviation_ms(run: &RunAnalysis) -> Option<f64> {
    let prediction = run.latency.prediction.as_ref().ok()?;
    Some((prediction.quantile_ms(0.99) - prediction.quantile_ms(0.01)) / 4.0)
}

/// The mean latency without overhead. `None` unless the trace has the independent delays of every acknowledged write.
fn drawn_mean_ms(run: &RunAnalysis) -> Option<f64> {
    let is_known = run.withheld.iter().all(|missing| !matches!(missing.need(), Need::Delays | Need::IndependentWrites));
    if !is_known || run.overhead.figures.n != run.latency.n {
        return None;
    }
    Some(run.latency.mean?.value_ms * (1.0 - run.overhead.figures.share_of_latency.unwrap_or(0.0)))
}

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

    /// Why the mean has no confidence interval, as the start of a sentence. `None` if it has one.
    pub fn missing_interval(&self) -> Option<&'static str> {
        let reason = self.correlation.map_or("Too few writes succeeded", Correlation::reason);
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
        let correlation = runs.iter().filter_map(|run| Correlation::of(run)).min();
        let correlation = correlation.or(is_repeated.then_some(Correlation::RepeatedSeed));
        let correlation = correlation.filter(|_| !is_constant(runs));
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
            exclusion: exclusion(runs, mean.n),
            drawn_mean_ms: drawn_ms.sum(),
            was_disturbed: runs.iter().any(|run| was_saturated(run) == Some(true) || !run.manifest.gaps.is_empty()),
            had_spare_cpu: runs.iter().all(|run| was_saturated(run) == Some(false)),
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

/// Whether every write took the same virtual time, so that there is no sampling error.
fn is_constant(runs: &[&RunAnalysis]) -> bool {
    let first_ms = runs.first().and_then(|run| run.latency.min_ms);
    runs.iter().all(|run| {
        run.manifest.backend.is_virtual_time() && run.latency.min_ms == first_ms && run.latency.max_ms == first_ms
    })
}

fn has_repeated_delays(runs: &[&RunAnalysis]) -> bool {
    let seeds: BTreeSet<u64> = runs.iter().map(|run| run.manifest.seed).collect_btree();
    let mut configs = runs.iter().map(|run| &run.manifest.config);
    seeds.len() < runs.len() && configs.any(|config| !config.network.has_constant_delays(config.followers.get()))
}

fn exclusion(runs: &[&RunAnalysis], acknowledged: u64) -> Option<Exclusion> {
    let failed: u64 = runs.iter().map(|run| run.latency.failed + run.latency.unknown).sum();
    if runs.iter().any(|run| run.latency.cut_off > 0) {
        Some(Exclusion::Interrupted)
    } else if failed > acknowledged {
        Some(Exclusion::MostFailed)
    } else {
        (acknowledged < MIN_WRITES_FOR_TREND).then_some(Exclusion::TooFewWrites)
    }
}
