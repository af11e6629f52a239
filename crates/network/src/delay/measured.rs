//! Turns a sample of measured delays into a distribution.

use super::distribution::{Distribution, Part};
use super::empirical::{MAX_QUANTILES, table};
use super::mixture;
use super::parameter::Millis;

/// The number of a table's steps that a finer table replaces.
const REFINED_STEPS: usize = 10;
/// The number of steps of that finer table.
const TAIL_STEPS: usize = 100;

/// The distribution of an unsorted sample. A sample with more than `max_steps` intervals is reduced to quantiles.
///
/// One table would spread its whole last step up to the maximum, and so make a rare outlier frequent. The slowest values
/// therefore get finer and finer tables, which are the parts of a mixture.
///
/// # Errors
/// If there are fewer than two values.
pub fn measured_distribution(mut sample: Vec<Millis>, max_steps: usize) -> Result<Distribution, String> {
    sample.sort_unstable_by(|a, b| a.get().total_cmp(&b.get()));
    let mut steps = max_steps.clamp(TAIL_STEPS, MAX_QUANTILES - 1);
    if sample.len() <= steps + 1 {
        return table(sample);
    }
    let interval_percent = 100.0 / (sample.len() - 1) as f64;
    let mut parts = Vec::new();
    let mut rest = sample.as_slice();
    while rest.len() > steps + 1 {
        let kept_steps = steps - REFINED_STEPS;
        let intervals = (rest.len() - 1) * kept_steps / steps;
        let quantiles = (0..=kept_steps).map(|step| rest[(step * intervals + kept_steps / 2) / kept_steps]).collect();
        parts.push(Part::new(intervals as f64 * interval_percent, table(quantiles)?)?);
        rest = &rest[intervals..];
        steps = TAIL_STEPS;
    }
    parts.push(Part::new((rest.len() - 1) as f64 * interval_percent, table(rest.to_vec())?)?);
    mixture::of(parts)
}
