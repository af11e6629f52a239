//! Converts measured round trips to the delay distributions of an experiment.

use labctl_core::model::{Distribution, Millis, measured_distribution, uniform_between};
use labctl_metrics::in_three_digits;

use crate::latency::Curve;
use crate::replica::{Delay, Summary};
use crate::workload::RATE_PER_S;

/// The most intervals between quantiles for all followers together, apart from their tails. labnode receives the delays
/// in one environment variable, and Linux limits a variable to 128 KiB.
const MAX_TOTAL_STEPS: usize = 7_500;

/// The `delay` setting for one of the `followers`.
pub(super) fn distribution(delay: &Delay, followers: usize) -> Result<Distribution, String> {
    if let Some([min_ms, max_ms]) = extremes_ms(delay) {
        return uniform_between(min_ms, max_ms);
    }
    let curve = Curve::new(delay);
    let steps = match delay {
        Delay::Probes(probes) => probes.iter().filter(|probe| probe.ms.is_some()).count().saturating_sub(1).max(1),
        Delay::Summary(summary) => steps_for(summary),
        Delay::Link(link) => return Ok(link.write.clone()),
    };
    let quantiles = (0..=steps).filter_map(|step| curve.quantile_ms(step as f64 / steps as f64));
    let sample = quantiles.map(|ms| Millis::try_from(round_to_microseconds(ms))).collect::<Result<_, _>>()?;
    // With a multiple of 100, every percentile is one of the quantiles.
    measured_distribution(sample, MAX_TOTAL_STEPS / followers / 100 * 100)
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

/// The slowest value affects a whole step, so a step must not be wider than the summary's last interval.
fn steps_for(summary: &Summary) -> usize {
    let tails = summary.quantiles.iter().map(|(fraction, _)| 1.0 - fraction).filter(|tail| *tail > 0.0);
    let tail = tails.fold(1.0, f64::min);
    [100, 1_000, 10_000, 100_000].into_iter().find(|steps| *steps as f64 * tail > 0.999).unwrap_or(1_000_000)
}

fn round_to_microseconds(ms: f64) -> f64 {
    (ms * 1000.0).round() / 1000.0
}
