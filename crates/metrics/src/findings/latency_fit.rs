//! Tests whether the wait for the W-th fastest follower predicts the measured latency.
//!
//! The theory omits processing time, so it fits if one non-negative constant, added to the predicted mean at every W,
//! comes within sampling error of every measured mean. If it does not fit, the same test is applied to the curves that
//! other designs would produce, including a limit on throughput: `max(theory + constant, floor)`.
//!
//! On a busy machine, the overhead varies more, so the theory gets a wider tolerance before it is rejected. The other
//! curves never do: noise can excuse a node, but is no evidence for a cause.

use serde::Serialize;

use crate::evidence::Need;
use crate::latency::change::{Direction, LatencyChange};
use crate::latency::pooled::PooledLatency;
use crate::latency::usability::{MIN_WRITES_FOR_TREND, predicted_deviation_ms};
use crate::prediction::theory::{PredictedFigures, Prediction};
use crate::run::RunAnalysis;
use labctl_core::config::{Experiment, Pacing};

/// The allowed sampling error, in standard errors of the mean.
const STANDARD_ERRORS: f64 = 3.0;

/// How much the overhead may vary with W, as a fraction of the predicted rise per acknowledgement.
const QUIET_SLACK: f64 = 0.125;
const BUSY_SLACK: f64 = 0.25;
const MIN_SLACK_MS: f64 = 5.0;

/// A smaller constant is ordinary overhead, however short the delays are.
const ORDINARY_OVERHEAD_MS: f64 = 50.0;
/// The same for a node without a trace, whose own work is unknown. A Python node on a laptop can need over 100 ms per write.
const OWN_WORK_MS: f64 = 250.0;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum FitVerdict {
    Follows,
    Departs,
    /// The theory fits, but so would a latency that does not depend on W.
    Untested,
}

/// A possible reason for a departure from the theory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LatencyCause {
    Timeout,
    Queueing,
    SharedDelay,
    FixedQuorum,
    OffByOne,
    Sequential,
    ParticularFollowers,
    /// The delays are longer, shorter or less varied than configured.
    OtherDelays,
    BusyMachine,
}

/// The finding on whether the configured delays explain the latency.
#[derive(Debug, Clone, PartialEq)]
pub struct LatencyFit {
    pub verdict: FitVerdict,
    /// The measured minus the predicted mean at each tested W, in order of W. It is never empty.
    pub excess_ms: Vec<(u32, f64)>,
    /// The causes whose own prediction fits the measurements. Empty unless the latency departs from the theory.
    pub causes: Vec<LatencyCause>,
    /// The time after which writes failed although the configured timeouts had not expired.
    pub ceiling_ms: Option<f64>,
    /// Whether the delays and the constant can produce the measured p95 at every W.
    pub has_predicted_tail: bool,
    /// The limit on throughput that explains a departure.
    pub limit: Option<ThroughputLimit>,
}

/// With a fixed number of writers, a limit on throughput sets a floor under the mean latency (Little's law).
#[derive(Debug, Clone, PartialEq)]
pub struct ThroughputLimit {
    /// The values of W at which the floor decides the latency.
    pub quorums: Vec<u32>,
    pub floor_ms: f64,
    /// Whether the curve is seen to leave the floor. Other designs also produce a flat curve, or any two points, and a
    /// wait for particular followers can look like a floor.
    pub is_distinct: bool,
}

/// The measurement at one W.
struct MeasuredMean<'a> {
    latency: &'a PooledLatency,
    predicted: PredictedFigures,
    sampling_error_ms: f64,
    is_busy: bool,
    has_failures: bool,
}

impl<'a> MeasuredMean<'a> {
    fn new(latency: &'a PooledLatency, runs: &[&RunAnalysis]) -> Option<Self> {
        let rounds: Vec<&&RunAnalysis> = runs.iter().filter(|run| run.quorum == latency.quorum).collect();
        // A small sample that misses the tail underestimates its own variance.
        let deviation_ms = latency.deviation_ms.max(predicted_deviation_ms(rounds.first()?)?);
        // Rounds with one seed repeat the same delays.
        let repeats = if latency.round_means_ms.is_empty() { latency.rounds } else { 1 };
        let samples = latency.mean.n as f64 / repeats as f64;
        Some(Self {
            latency,
            predicted: latency.predicted?,
            sampling_error_ms: STANDARD_ERRORS * deviation_ms / samples.sqrt(),
            is_busy: latency.was_disturbed,
            has_failures: rounds.iter().any(|run| run.latency.failed + run.latency.unknown > 0),
        })
    }

    fn excess_ms(&self) -> f64 {
        self.latency.mean.value_ms - self.predicted.mean_ms
    }

    /// Whether the slower half of the writes varies far less than the delays should make it.
    fn is_narrow(&self) -> bool {
        3.0 * (self.latency.p95.value_ms - self.latency.median.value_ms)
            < self.predicted.p95_ms - self.predicted.median_ms
    }
}

/// The measurements in order of W.
struct LatencyCurve<'a> {
    points: &'a [MeasuredMean<'a>],
    first: &'a MeasuredMean<'a>,
    last: &'a MeasuredMean<'a>,
    /// The slack at a W at which the machine was busy.
    busy_slack: f64,
}

impl LatencyCurve<'_> {
    fn predicted_rise_ms(&self) -> f64 {
        self.last.predicted.mean_ms - self.first.predicted.mean_ms
    }

    fn tolerance_ms(&self, point: &MeasuredMean<'_>) -> f64 {
        let step_ms =
            self.predicted_rise_ms() / f64::from((self.last.latency.quorum - self.first.latency.quorum).max(1));
        let slack = if point.is_busy { self.busy_slack } else { QUIET_SLACK };
        point.sampling_error_ms + (slack * step_ms).max(MIN_SLACK_MS)
    }

    /// The smallest non-negative constant with which `model` predicts every mean, if there is one.
    fn constant_ms(&self, model: impl Fn(&MeasuredMean<'_>) -> Option<f64>) -> Option<f64> {
        self.constants_ms(self.points, model).map(|(low_ms, _)| low_ms)
    }

    /// The range of non-negative constants with which `model` predicts the means of `points`.
    fn constants_ms(
        &self,
        points: &[MeasuredMean<'_>],
        model: impl Fn(&MeasuredMean<'_>) -> Option<f64>,
    ) -> Option<(f64, f64)> {
        let (mut low_ms, mut high_ms) = (0.0_f64, f64::INFINITY);
        for point in points {
            let excess_ms = point.latency.mean.value_ms - model(point)?;
            low_ms = low_ms.max(excess_ms - self.tolerance_ms(point));
            high_ms = high_ms.min(excess_ms + self.tolerance_ms(point));
        }
        if low_ms <= high_ms { Some((low_ms, high_ms)) } else { None }
    }

    /// Whether a flat curve could not pass for the predicted one.
    fn has_testable_rise(&self) -> bool {
        self.predicted_rise_ms() > self.tolerance_ms(self.first) + self.tolerance_ms(self.last)
    }

    /// The smallest constant with which the first `count` means are at a floor, and the others follow the theory above it.
    fn constant_above_floor_ms(&self, count: usize) -> Option<f64> {
        let (limited, free) = self.points.split_at(count);
        let (lowest_floor_ms, highest_floor_ms) = self.constants_ms(limited, |_| Some(0.0))?;
        let (low_ms, high_ms) = self.constants_ms(free, |point| Some(point.predicted.mean_ms))?;
        let is_above_theory = highest_floor_ms >= limited.last()?.predicted.mean_ms + low_ms;
        let is_below_next = free.first().is_none_or(|next| lowest_floor_ms <= next.predicted.mean_ms + high_ms);
        if is_above_theory && is_below_next { Some(low_ms) } else { None }
    }

    /// Of the floors that fit, chooses the one that leaves the least latency unexplained.
    fn limit(&self, is_distinct: bool) -> Option<ThroughputLimit> {
        let fits = (1..=self.points.len()).filter_map(|count| Some((count, self.constant_above_floor_ms(count)?)));
        let (count, _) = fits.min_by(|a, b| a.1.total_cmp(&b.1))?;
        let limited = &self.points[..count];
        Some(ThroughputLimit {
            quorums: limited.iter().map(|point| point.latency.quorum).collect(),
            floor_ms: limited.iter().map(|point| point.latency.mean.value_ms).sum::<f64>() / count as f64,
            is_distinct,
        })
    }

    fn verdict(&self, change: Option<LatencyChange>, ordinary_ms: f64) -> FitVerdict {
        let predicted = self.constant_ms(|point| Some(point.predicted.mean_ms));
        // A seed can draw delays that are unusually short or long, which says nothing about the theory.
        let Some(constant_ms) = predicted.or_else(|| self.constant_ms(|point| point.latency.drawn_mean_ms)) else {
            return FitVerdict::Departs;
        };
        if self.has_testable_rise() {
            FitVerdict::Follows
        } else if constant_ms > self.last.predicted.mean_ms.max(ordinary_ms) {
            FitVerdict::Departs
        } else if change.is_some_and(rises_as_predicted) {
            FitVerdict::Follows
        } else {
            FitVerdict::Untested
        }
    }

    fn is_too_fast(&self, point: &MeasuredMean<'_>) -> bool {
        point.excess_ms() < -self.tolerance_ms(point)
    }

    /// Load adds the most where writes are fastest, or adds irregular amounts. It does not grow steadily with W.
    fn fits_busy_machine(&self) -> bool {
        let slowest = self.points.iter().max_by(|a, b| a.excess_ms().total_cmp(&b.excess_ms()));
        let grows = self.points.len() > 2 && self.points.is_sorted_by_key(MeasuredMean::excess_ms);
        slowest.is_some_and(|point| point.is_busy) && !grows
    }

    /// The other designs of a leader whose curve fits.
    fn designs(&self, config: &Experiment) -> Vec<LatencyCause> {
        let followers = config.followers.get();
        let Some(delay_ms) = order_statistic_ms(config, 1, 1) else { return Vec::new() };
        // With an unlimited constant, any flat curve would fit a fixed W.
        let fits = |model: &dyn Fn(u32) -> Option<f64>| {
            self.constant_ms(|point| model(point.latency.quorum))
                .is_some_and(|constant_ms| constant_ms < OWN_WORK_MS.max(delay_ms / 4.0))
        };
        let by_rank: Vec<Option<f64>> =
            (0..=followers).map(|rank| order_statistic_ms(config, rank, followers)).collect();
        let rank_ms = |rank: u32| by_rank[rank.min(followers) as usize];
        let narrow = self.points.iter().filter(|point| point.is_narrow()).count();
        let designs = [
            (LatencyCause::SharedDelay, fits(&|_| Some(delay_ms))),
            (LatencyCause::FixedQuorum, (0..=followers).any(|rank| fits(&|_| rank_ms(rank)))),
            (LatencyCause::OffByOne, fits(&|w| rank_ms(w.saturating_sub(1))) || fits(&|w| rank_ms(w + 1))),
            (LatencyCause::Sequential, fits(&|w| Some(f64::from(w) * delay_ms))),
            (LatencyCause::ParticularFollowers, fits(&|w| order_statistic_ms(config, w, w))),
            (LatencyCause::OtherDelays, 2 * narrow > self.points.len() || self.fits_scaled_delays()),
        ];
        designs.into_iter().filter(|(_, fits)| *fits).map(|(cause, _)| cause).collect()
    }

    /// Whether the curve is the predicted one times a factor. A second delay on the same path also adds a constant.
    fn fits_scaled_delays(&self) -> bool {
        let [first_ms, last_ms] = [self.first, self.last].map(|point| point.latency.mean.value_ms);
        let is_steeper = last_ms - first_ms > self.predicted_rise_ms() && self.predicted_rise_ms() > 0.0;
        let factor = if is_steeper {
            (last_ms - first_ms) / self.predicted_rise_ms()
        } else {
            last_ms / self.last.predicted.mean_ms
        };
        let constant_ms = self.constant_ms(|point| Some(factor * point.predicted.mean_ms));
        constant_ms.is_some_and(|constant_ms| is_steeper || constant_ms == 0.0)
    }

    fn causes(&self, run: &RunAnalysis, has_ceiling: bool) -> Vec<LatencyCause> {
        let is_never_too_fast = !self.points.iter().any(|point| self.is_too_fast(point));
        let is_capped = self.is_too_fast(self.last)
            && (self.last.has_failures || (self.last.is_narrow() && !self.first.is_narrow()));
        let mut causes = Vec::new();
        if has_ceiling || is_capped {
            causes.push(LatencyCause::Timeout);
        }
        // The timeout has removed the slow writes, so the means say nothing about other causes.
        if has_ceiling {
            return causes;
        }
        if is_never_too_fast && run.manifest.config.workload.concurrency.get() > 1 {
            causes.push(LatencyCause::Queueing);
        }
        // A trace belongs to labnode, whose design is known.
        if !run.manifest.capabilities().trace {
            causes.extend(self.designs(&run.manifest.config));
        }
        if is_never_too_fast && self.fits_busy_machine() {
            causes.push(LatencyCause::BusyMachine);
        }
        causes
    }
}

/// With short delays, the allowance for overhead exceeds the whole predicted rise, but the rise can still be measured.
fn rises_as_predicted(change: LatencyChange) -> bool {
    let is_close = change.predicted_rise_ms.is_some_and(|ms| (change.rise.value_ms - ms).abs() <= ms / 2.0);
    change.direction == Direction::Rise && is_close
}

/// The mean of the `rank`-th smallest round-trip time of the first `count` followers.
fn order_statistic_ms(config: &Experiment, rank: u32, count: u32) -> Option<f64> {
    let config = Experiment { followers: i64::from(count).try_into().ok()?, ..config.clone() };
    Some(Prediction::new(&config, i64::from(rank).try_into().ok()?).ok()?.mean_ms())
}

impl LatencyFit {
    /// `runs` contains every round. Returns `None` if the theory does not apply: it needs an independent delay per
    /// message, no faults, and enough acknowledged writes at some W above 0.
    pub(crate) fn new(
        runs: &[&RunAnalysis],
        latencies: &[PooledLatency],
        change: Option<LatencyChange>,
    ) -> Option<Self> {
        let run = runs.first()?;
        let config = &run.manifest.config;
        let is_modelled = run.withheld.iter().all(|missing| missing.need() != Need::IndependentWrites)
            && config.network.has_delays(config.followers.get())
            && config.faults.is_empty()
            && !run.manifest.capabilities().ignores_quorum;
        if !is_modelled {
            return None;
        }
        let tested = latencies.iter().filter(|latency| latency.quorum > 0 && latency.mean.n >= MIN_WRITES_FOR_TREND);
        let points: Vec<MeasuredMean<'_>> = tested.filter_map(|latency| MeasuredMean::new(latency, runs)).collect();
        let curve =
            LatencyCurve { points: &points, first: points.first()?, last: points.last()?, busy_slack: BUSY_SLACK };
        let strict = LatencyCurve { busy_slack: QUIET_SLACK, ..curve };
        let ceiling_ms = points
            .iter()
            .rev()
            .find_map(|point| point.latency.ceiling_ms.filter(|ceiling_ms| *ceiling_ms < 0.9 * point.predicted.p99_ms));
        let ordinary_ms = if run.manifest.capabilities().trace { ORDINARY_OVERHEAD_MS } else { OWN_WORK_MS };
        let verdict = if ceiling_ms.is_some() { FitVerdict::Departs } else { curve.verdict(change, ordinary_ms) };
        let causes = if verdict == FitVerdict::Departs { strict.causes(run, ceiling_ms.is_some()) } else { Vec::new() };
        let may_be_limited = causes.contains(&LatencyCause::Queueing)
            && config.workload.pacing != Pacing::Open
            && curve.has_testable_rise();
        let is_flat = curve.constant_ms(|_| Some(0.0)).is_some();
        let is_distinct = points.len() > 2 && !is_flat && !causes.contains(&LatencyCause::ParticularFollowers);
        Some(Self {
            verdict,
            excess_ms: points.iter().map(|point| (point.latency.quorum, point.excess_ms())).collect(),
            causes,
            limit: if may_be_limited { strict.limit(is_distinct) } else { None },
            ceiling_ms,
            has_predicted_tail: points.iter().all(|point| {
                point.latency.p95.value_ms - point.excess_ms() <= point.predicted.p99_ms + curve.tolerance_ms(point)
            }),
        })
    }
}
