//! Converts measured round trips to the delay distributions of an experiment.

use serde_json::{Value, json};

use crate::latency::Curve;
use crate::replica::Delay;

/// The most intervals between the quantiles of one `empirical` distribution.
const MAX_STEPS: usize = 1_000;
/// The limit for all followers together. labnode receives their delays in one environment variable, and Linux limits
/// a variable to 128 KiB.
const MAX_TOTAL_STEPS: usize = 10_000;

/// The `delay` setting for one of the `followers`.
pub(super) fn distribution(delay: &Delay, followers: usize) -> Value {
    let curve = Curve::new(delay);
    let steps = steps(delay, followers);
    let quantiles = (0..=steps).filter_map(|step| curve.quantile_ms(step as f64 / steps as f64));
    json!({ "kind": "empirical", "quantiles_ms": quantiles.map(round_to_microseconds).collect::<Value>() })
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
