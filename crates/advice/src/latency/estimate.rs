//! A latency together with its uncertainty.

use labctl_core::model::Millis;
use labctl_metrics::RoundTime;

/// One latency quantile in milliseconds. An infinite value means that too many probes were lost.
#[derive(Debug, Clone, PartialEq)]
pub struct Estimate {
    /// `None` if the evidence gives only bounds.
    pub ms: Option<f64>,
    pub lower_ms: f64,
    pub upper_ms: f64,
    /// Why the bounds differ.
    pub uncertainty: Option<String>,
}

impl Estimate {
    pub(crate) fn exact(ms: f64) -> Self {
        Self { ms: Some(ms), lower_ms: ms, upper_ms: ms, uncertainty: None }
    }

    pub(crate) fn between(lower_ms: f64, upper_ms: f64, reason: String) -> Self {
        Self { ms: None, lower_ms, upper_ms, uncertainty: Some(reason) }
    }

    pub(crate) fn unknown(reason: String) -> Self {
        Self::between(0.0, f64::INFINITY, reason)
    }

    /// The estimate, if it is known and finite.
    pub fn finite_ms(&self) -> Option<f64> {
        self.ms.filter(|ms| ms.is_finite())
    }

    /// Whether the limit is inconclusive for a reason other than the unknown number of round trips per write. The estimate
    /// must already [allow for](WriteLatency::with_round_trips) `round_trips`.
    pub(crate) fn needs_better_input(&self, limit: Millis, round_trips: u32) -> bool {
        let factor = f64::from(round_trips);
        let decided_by_round_trips = self.upper_ms / factor..self.lower_ms * factor;
        (self.lower_ms..self.upper_ms).contains(&limit.get()) && !decided_by_round_trips.contains(&limit.get())
    }

    /// The bound that decides a limit on the `p` quantile, or the reason why neither bound does.
    pub(crate) fn deciding_bound(&self, p: f64, limit: Option<Millis>) -> Result<Vec<RoundTime>, String> {
        match limit {
            Some(limit) if self.lower_ms > limit.get() => Ok(vec![RoundTime::exact(p, self.lower_ms)]),
            Some(limit) if self.upper_ms <= limit.get() => Ok(vec![RoundTime::exact(p, self.upper_ms)]),
            _ => Err(self.uncertainty.clone().unwrap_or_default()),
        }
    }
}

/// The latency of writes at one W.
#[derive(Debug, Clone, PartialEq)]
pub struct WriteLatency {
    pub median: Estimate,
    pub p99: Estimate,
}

impl WriteLatency {
    pub(crate) fn from_quantiles(quantile: impl Fn(f64) -> Estimate) -> Self {
        Self { median: quantile(0.5), p99: quantile(0.99) }
    }

    /// Widens the upper bounds for a store that may need several round trips per write.
    pub(crate) fn with_round_trips(mut self, max: u32) -> Self {
        if max > 1 {
            for estimate in [&mut self.median, &mut self.p99] {
                estimate.upper_ms *= f64::from(max);
                estimate.uncertainty.get_or_insert_with(|| format!("a write can take up to {max} round trips"));
            }
        }
        self
    }
}
