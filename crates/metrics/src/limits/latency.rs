//! Checks the `median_ms` and `p99_ms` limits.
//!
//! A limit passes only if the upper bound of the latency meets it, and fails only if the lower bound exceeds it.

use super::facts::{LatencyBounds, LatencyEvidence};
use super::verdict::LimitVerdict;

/// The smallest sample whose maximum exceeds the true p99 with 95% confidence: 0.99^299 < 0.05.
pub const LEAST_SAMPLES_FOR_P99: u64 = 299;

pub(super) fn check_median(evidence: &LatencyEvidence, limit_ms: f64) -> LimitVerdict {
    match evidence {
        LatencyEvidence::Estimated { median, .. } => check_bounds(median, limit_ms),
        LatencyEvidence::Measured(writes) => writes.check(0.5, limit_ms),
    }
}

pub(super) fn check_p99(evidence: &LatencyEvidence, limit_ms: f64) -> LimitVerdict {
    match evidence {
        LatencyEvidence::Estimated { p99, .. } => check_bounds(p99, limit_ms),
        LatencyEvidence::Measured(writes) => writes.check(0.99, limit_ms),
    }
}

fn check_bounds(bounds: &LatencyBounds, limit_ms: f64) -> LimitVerdict {
    if bounds.lower_ms.is_infinite() {
        LimitVerdict::Fails("too many of the probes that measured the network delay were lost".to_owned())
    } else if bounds.lower_ms > limit_ms {
        let found = in_three_digits(bounds.lower_ms);
        let excess = in_three_digits(bounds.lower_ms - limit_ms);
        LimitVerdict::Fails(match bounds.uncertainty {
            Some(_) => format!("the latency is at least {found}"),
            None => format!("the latency is {found}, at least {excess} over the limit"),
        })
    } else if bounds.upper_ms <= limit_ms {
        LimitVerdict::Passes
    } else {
        LimitVerdict::NotJudged(bounds.uncertainty.clone().unwrap_or_default())
    }
}

/// Formats milliseconds with about three significant digits and the unit.
pub fn in_three_digits(ms: f64) -> String {
    let decimals = match ms {
        ms if ms >= 99.95 => 0,
        ms if ms >= 9.995 => 1,
        _ => 2,
    };
    format!("{ms:.decimals$} ms")
}
