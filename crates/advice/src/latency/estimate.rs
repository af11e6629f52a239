//! A latency together with its uncertainty.

use labctl_core::config::Expect;
use labctl_core::model::Millis;
use labctl_metrics::{LatencyBounds, LatencyEvidence};

/// Bounds that are further apart than this ratio give no single figure.
const MAX_RATIO_FOR_FIGURE: f64 = 2.0;

/// One latency quantile in milliseconds. An infinite value means that too many probes were lost.
#[derive(Debug, Clone, PartialEq)]
pub struct Estimate {
    /// The figure of the recorded probes, or `None` if they leave it open. No verdict depends on it.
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
        let is_close = upper_ms.is_finite() && upper_ms <= MAX_RATIO_FOR_FIGURE * lower_ms;
        let ms = is_close.then(|| round_to_nanoseconds(lower_ms.midpoint(upper_ms)));
        Self { ms, lower_ms, upper_ms, uncertainty: Some(reason) }
    }

    pub(crate) fn unknown(reason: String) -> Self {
        Self::between(0.0, f64::INFINITY, reason)
    }

    /// The estimate, if it is known and finite.
    pub fn finite_ms(&self) -> Option<f64> {
        self.ms.filter(|ms| ms.is_finite())
    }

    /// Whether the bounds are too far apart to be read as one figure.
    pub(crate) fn is_wide(&self) -> bool {
        self.upper_ms >= MAX_RATIO_FOR_FIGURE * self.lower_ms
    }

    /// Whether the network is known to meet the limit, or only the store's number of round trips per write is in doubt.
    /// The estimate must already [allow for](WriteLatency::with_round_trips) `round_trips`.
    pub(crate) fn can_be_confirmed(&self, limit: Millis, round_trips: u32) -> bool {
        let factor = f64::from(round_trips);
        self.upper_ms <= limit.get() || (self.upper_ms / factor..self.lower_ms * factor).contains(&limit.get())
    }

    fn bounds(&self) -> LatencyBounds {
        LatencyBounds { lower_ms: self.lower_ms, upper_ms: self.upper_ms, uncertainty: self.uncertainty.clone() }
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

    pub(crate) fn evidence(&self) -> LatencyEvidence {
        LatencyEvidence::Estimated { median: self.median.bounds(), p99: self.p99.bounds() }
    }

    /// Widens the upper bounds for a store that may need several round trips per write.
    pub(crate) fn with_round_trips(mut self, max: u32, limits: &Expect) -> Self {
        if max > 1 {
            for (estimate, limit) in [(&mut self.median, limits.median_ms), (&mut self.p99, limits.p99_ms)] {
                estimate.upper_ms *= f64::from(max);
                let cause = format!("a write can take up to {max} round trips");
                estimate.uncertainty = Some(match &estimate.uncertainty {
                    Some(other) if limit.is_some_and(|limit| !estimate.can_be_confirmed(limit, max)) => {
                        format!("{cause}, and {other}")
                    }
                    _ => format!("{cause}; measure the store with `labctl run`"),
                });
            }
        }
        self
    }
}

/// Removes floating-point noise, which could push a value over a limit that it equals.
pub(super) fn round_to_nanoseconds(ms: f64) -> f64 {
    (ms * 1e6).round() / 1e6
}
