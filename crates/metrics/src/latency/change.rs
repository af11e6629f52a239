//! Decides whether mean latency differs between two quorums.

use labctl_core::data::Correlation;
use serde::Serialize;

use super::pooled::{PooledLatency, interval_of_rounds};
use crate::comparison::paired::Paired;
use crate::statistics::descriptive::{Difference, Interval};

/// The direction of a [`LatencyChange`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// Latencies are correlated, and there are too few rounds for a confidence interval.
    Unknown,
    /// The means are equal, without sampling error.
    Equal,
    /// The mean falls, or rises by less than half of the prediction.
    NoRise,
    /// The confidence interval includes zero, or a busy machine could explain most of the rise.
    Unclear,
    Rise,
}

/// The change in mean latency from a lower to a higher quorum.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LatencyChange {
    pub from: u32,
    pub to: u32,
    /// The difference of the two pooled means.
    pub rise: Difference,
    pub predicted_rise_ms: Option<f64>,
    pub direction: Direction,
    /// The part of the rise that the delays explain. Present only if a busy machine could explain most of the rise.
    pub explained_ms: Option<f64>,
    /// Whether the mean rose although there is no confidence interval. Equal delays cannot have raised it.
    pub rose_without_interval: bool,
    pub(crate) means_ms: [f64; 2],
    pub(crate) has_several_rounds: bool,
    pub(crate) is_paired: bool,
    pub(crate) correlation: Option<Correlation>,
}

impl LatencyChange {
    /// `pair` compares the first rounds write by write. It narrows the interval if it covers every write.
    pub(crate) fn between(low: &PooledLatency, high: &PooledLatency, pair: Option<&Paired>) -> Self {
        let correlation = low.correlation.into_iter().chain(high.correlation).min();
        let complete = pair.filter(|pair| pair.same_delays == low.mean.n && pair.same_delays == high.mean.n);
        let paired = complete.and_then(|pair| pair.mean).map(|mean| mean.interval_ms);
        let paired = paired.filter(|interval| correlation.is_none() && interval.lower.is_some());
        let mut rise = high.mean.above(&low.mean);
        if correlation.is_some() {
            rise.interval_ms = interval_by_round(rise.value_ms, low, high);
        } else if let Some(interval_ms) = paired {
            rise.interval_ms = interval_ms;
        }
        let predicted_rise_ms = low.predicted.zip(high.predicted).map(|(low, high)| high.mean_ms - low.mean_ms);
        let mut direction = direction(rise.interval_ms, predicted_rise_ms);
        // Correlation hides the sampling error, and an outlier inflates it. Neither can explain a predicted shift that is
        // larger than the spread.
        let is_separated = high.median.value_ms > low.p95.value_ms
            && predicted_rise_ms.is_some_and(|predicted| predicted > 0.0 && rise.value_ms >= predicted / 2.0);
        if is_separated && correlation.is_some() {
            direction = Direction::Rise;
        } else if is_separated && direction == Direction::Unclear {
            (direction, rise.interval_ms) = (Direction::Rise, Interval::OPEN);
        }
        Self {
            from: low.quorum,
            to: high.quorum,
            rise,
            predicted_rise_ms,
            direction,
            explained_ms: None,
            rose_without_interval: direction == Direction::Unknown
                && rise.value_ms > 0.0
                && !is_zero(predicted_rise_ms),
            means_ms: [low.mean.value_ms, high.mean.value_ms],
            has_several_rounds: low.rounds > 1 && high.rounds > 1,
            is_paired: paired.is_some(),
            correlation,
        }
    }

    pub(crate) fn has_equal_delays(&self) -> bool {
        is_zero(self.predicted_rise_ms)
    }

    /// Does not credit a rise to the quorum if the machine may have been busy and the delays explain less than half of it.
    pub(crate) fn discount_overhead(&mut self, low: &PooledLatency, high: &PooledLatency) {
        let (Some(low_ms), Some(high_ms)) = (low.delay_ms(), high.delay_ms()) else { return };
        let may_be_load = [low, high].iter().any(|latency| latency.was_disturbed || !latency.had_spare_cpu);
        let explained_ms = (high_ms - low_ms).max(0.0);
        let may_rise = matches!(self.direction, Direction::Rise | Direction::Unknown);
        // Without any delay, the overhead is the subject of the experiment.
        if may_be_load && may_rise && high_ms > 0.0 && self.rise.value_ms > 2.0 * explained_ms {
            self.direction = Direction::Unclear;
            self.explained_ms = Some(explained_ms);
            self.rose_without_interval = false;
        }
    }
}

fn is_zero(ms: Option<f64>) -> bool {
    ms.is_some_and(|ms| ms.abs() < 1e-6)
}

/// The interval of a difference, from the differences between the rounds that have the same seed.
fn interval_by_round(value_ms: f64, low: &PooledLatency, high: &PooledLatency) -> Interval {
    let (low, high) = (&low.round_means_ms, &high.round_means_ms);
    if !low.iter().map(|(seed, _)| seed).eq(high.iter().map(|(seed, _)| seed)) {
        return Interval::OPEN;
    }
    interval_of_rounds(value_ms, low.iter().zip(high).map(|((_, low_ms), (_, high_ms))| high_ms - low_ms))
}

fn direction(interval: Interval, predicted_rise_ms: Option<f64>) -> Direction {
    /// Half of the clock's resolution. A smaller difference is floating-point error.
    const ROUNDING_MS: f64 = 0.0005;
    let (Some(lower), Some(upper)) = (interval.lower, interval.upper) else { return Direction::Unknown };
    // Sampling noise can leave a step slightly below the prediction, but very rarely below half of it.
    let threshold_ms = predicted_rise_ms.unwrap_or(0.0).max(0.0) / 2.0;
    if lower.abs() < ROUNDING_MS && upper.abs() < ROUNDING_MS {
        Direction::Equal
    } else if lower > 0.0 {
        Direction::Rise
    } else if upper < threshold_ms {
        Direction::NoRise
    } else {
        Direction::Unclear
    }
}
