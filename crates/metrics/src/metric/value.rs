//! The value of a metric, with its uncertainty or the reason why it is missing.

use crate::{Bounds, Expectation, Interval, Need, RunAnalysis};

/// The value of a metric in one run.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MetricValue {
    pub value: Option<f64>,
    pub range: Option<Range>,
    /// The theoretical or simulated value.
    pub predicted: Option<f64>,
    /// The range of the central 95% of the simulated runs behind the prediction.
    pub spread: Option<Interval>,
    /// The sample size.
    pub samples: Option<u64>,
    /// Why there is no value.
    pub why_not: Option<String>,
}

/// The uncertainty of a value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Range {
    /// A 95% confidence interval.
    Interval(Interval),
    /// Hard bounds implied by incomplete data.
    Bounds(Bounds<f64>),
}

impl MetricValue {
    /// Adds the prediction from simulated runs.
    pub(super) fn expecting(self, expected: Option<Expectation>) -> Self {
        let spread = expected.map(|runs| Interval { lower: Some(runs.low), upper: Some(runs.high) });
        Self { predicted: expected.map(|runs| runs.mean), spread, ..self }
    }

    /// Returns the value and its 95% confidence interval, or `None` if only bounds are known.
    pub fn estimate(&self) -> Option<(f64, Interval)> {
        match self.range? {
            Range::Interval(range) => Some((self.value?, range)),
            Range::Bounds(_) => None,
        }
    }

    /// Returns the bounds that the data imply. Both equal the value if it is known exactly.
    pub fn bounds(&self) -> Option<Bounds<f64>> {
        match self.range {
            Some(Range::Bounds(bounds)) => Some(bounds),
            _ => self.value.map(Bounds::exactly),
        }
    }
}

/// Returns the midpoint of bounds that are at most 25% or 0.5 apart.
pub fn midpoint_if_narrow(Bounds { lower, upper }: Bounds<f64>) -> Option<f64> {
    if upper - lower <= f64::max(0.25 * upper, 0.5) { Some(f64::midpoint(lower, upper)) } else { None }
}

/// Wraps a value that has no range. `None` means that the metric does not apply.
pub(super) fn plain(value: Option<f64>) -> MetricValue {
    MetricValue { value, ..MetricValue::default() }
}

pub(super) fn count(number: u64) -> MetricValue {
    plain(Some(number as f64))
}

/// Wraps a count out of `all` writes. `number` is `None` if no node could be read.
pub(super) fn counted(number: Option<Bounds<u64>>, all: u64) -> MetricValue {
    match number {
        Some(number) => between(number.map(|writes| writes as f64), all),
        None => MetricValue { why_not: Some("no node could be read".to_owned()), ..MetricValue::default() },
    }
}

/// Returns an exact value if the bounds are equal, and a range otherwise.
pub(super) fn between(range: Bounds<f64>, samples: u64) -> MetricValue {
    if let Some(value) = range.exact() {
        return MetricValue { samples: Some(samples), ..plain(Some(value)) };
    }
    MetricValue {
        range: Some(Range::Bounds(range)),
        samples: Some(samples),
        why_not: Some("the recorded data give only a lower and an upper bound".to_owned()),
        ..MetricValue::default()
    }
}

/// Returns a missing value, with the reason why the required evidence is unavailable.
pub fn without(run: &RunAnalysis, needs: &[Need]) -> MetricValue {
    let why = run.withheld(needs).map(ToString::to_string);
    let otherwise =
        if run.latency.n == 0 { "no write was acknowledged" } else { "the run has no usable record of arrival times" };
    let why = why.unwrap_or_else(|| otherwise.to_owned());
    MetricValue { why_not: Some(why), ..MetricValue::default() }
}
