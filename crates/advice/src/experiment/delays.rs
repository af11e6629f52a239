//! Converts measured round trips to the delay distributions of an experiment.

use labctl_metrics::in_three_digits;
use serde_json::{Value, json};

use crate::latency::Curve;
use crate::replica::Delay;
use crate::workload::RATE_PER_S;

/// The most intervals between the quantiles of one `empirical` distribution.
const MAX_STEPS: usize = 1_000;
/// The limit for all followers together. labnode receives their delays in one environment variable, and Linux limits
/// a variable to 128 KiB.
const MAX_TOTAL_STEPS: usize = 10_000;

/// The `delay` setting for one of the `followers`.
pub(super) fn distribution(delay: &Delay, followers: usize) -> Value {
    if let Some([min_ms, max_ms]) = extremes_ms(delay) {
        return json!({ "kind": "uniform", "min_ms": min_ms, "max_ms": max_ms });
    }
    let curve = Curve::new(delay);
    let steps = steps(delay, followers);
    let quantiles = (0..=steps).filter_map(|step| curve.quantile_ms(step as f64 / steps as f64));
    json!({ "kind": "empirical", "quantiles_ms": quantiles.map(round_to_microseconds).collect::<Value>() })
}

/// Describes the part of [`distribution`] that was not measured. `None` unless the delay is a summary.
pub(super) fn assumption(delay: &Delay) -> Option<String> {
    let Delay::Summary(summary) = delay else { return None };
    let [min, max] = [summary.quantiles.first()?, summary.quantiles.last()?].map(|(_, ms)| in_three_digits(*ms));
    Some(if min == max {
        format!("a constant delay of {min}")
    } else if extremes_ms(delay).is_some() {
        format!("uniform delays from {min} to {max}")
    } else {
        format!("that every delay is from {min} to {max}, interpolated between the summary's points")
    })
}

/// Whether a slow write can delay the next write. The estimate allows for that only with a configured distribution.
pub(super) fn can_hold_back_writes(delay: &Delay) -> bool {
    let curve = Curve::new(delay);
    let spread_ms = curve.max_ms() - curve.quantile_ms(0.0).unwrap_or(0.0);
    !matches!(delay, Delay::Link(_)) && spread_ms > 1000.0 / f64::from(RATE_PER_S)
}

/// The minimum and maximum, if nothing else is known.
fn extremes_ms(delay: &Delay) -> Option<[f64; 2]> {
    let Delay::Summary(summary) = delay else { return None };
    let [(0.0, min_ms), (1.0, max_ms)] = summary.quantiles[..] else { return None };
    Some([min_ms, max_ms].map(round_to_microseconds))
}

/// The slowest value affects a whole step, so too few steps would make an outlier more frequent.
fn steps(delay: &Delay, followers: usize) -> usize {
    let wanted = match delay {
        Delay::Probes(probes) => probes.iter().filter(|probe| probe.ms.is_some()).count().saturating_sub(1),
        Delay::Summary(summary) if summary.quantiles.iter().any(|(fraction, _)| *fraction > 0.99) => MAX_STEPS,
        _ => 100,
    };
    // With a multiple of 100, every percentile is one of the quantiles.
    let allowed = MAX_TOTAL_STEPS / followers / 100 * 100;
    wanted.min(allowed).clamp(1, MAX_STEPS)
}

fn round_to_microseconds(ms: f64) -> f64 {
    (ms * 1000.0).round() / 1000.0
}
