//! A weighted mixture of distributions.

use super::distribution::{Distribution, Family, Member, Parameters, Part, Values, short};
use super::empirical::as_measured;

pub(super) static FAMILY: Family = Family { name: "mixture", parameters: Parameters::Parts(of) };

/// Fails if there are no parts, more than [`MAX_PARTS`], or if one is a mixture.
pub(super) fn of(parts: Vec<Part>) -> Result<Distribution, String> {
    if !(1..=MAX_PARTS).contains(&parts.len()) {
        return Err(format!("a mixture must have 1 to {MAX_PARTS} parts, not {}", parts.len()));
    }
    if parts.iter().any(|part| matches!(part.distribution.values(), Values::Parts(_))) {
        return Err("a part of a mixture must not be a mixture; list its parts instead".to_owned());
    }
    let total = parts.iter().map(|part| part.weight).sum();
    Ok(Distribution::new(&FAMILY, Mixture { parts, total }))
}

const MAX_PARTS: usize = 16;

#[derive(Debug)]
struct Mixture {
    parts: Vec<Part>,
    /// The sum of all weights.
    total: f64,
}

impl Mixture {
    /// Whether each part is a table that starts where the previous one ends, as for one large sample.
    fn is_one_sample(&self) -> bool {
        let is_table = |part: &Part| matches!(part.distribution.values(), Values::Quantiles(_));
        let adjoins =
            |pair: &[Part]| pair[0].distribution.upper_bound_ms() == Some(pair[1].distribution.quantile_ms(0.0));
        self.parts.iter().all(is_table) && self.parts.windows(2).all(adjoins)
    }

    /// The weighted mean of a function of the parts.
    fn weighted_mean(&self, f: impl Fn(&Distribution) -> f64) -> f64 {
        self.parts.iter().map(|part| part.weight * f(&part.distribution)).sum::<f64>() / self.total
    }

    /// Finds by bisection the smallest `x` that satisfies the monotonic `predicate`. The result must be between the
    /// minimum and maximum of `part_bound` over all parts.
    fn solve(&self, part_bound: impl Fn(&Distribution) -> f64, predicate: impl Fn(f64) -> bool) -> f64 {
        let bounds = self.parts.iter().map(|part| part_bound(&part.distribution));
        let (mut low, mut high) =
            bounds.fold((f64::INFINITY, f64::NEG_INFINITY), |(low, high), x| (low.min(x), high.max(x)));
        if low >= high || predicate(low) {
            return low;
        }
        loop {
            let middle = low.midpoint(high);
            // Stop when the bounds are adjacent floats or their difference is negligible.
            if middle <= low || middle >= high || high - low <= high * 1e-15 {
                return high;
            }
            if predicate(middle) {
                high = middle;
            } else {
                low = middle;
            }
        }
    }
}

impl Member for Mixture {
    fn values(&self) -> Values<'_> {
        Values::Parts(&self.parts)
    }

    fn in_words(&self) -> String {
        if self.is_one_sample() {
            return as_measured(self);
        }
        let part =
            |part: &Part| format!("{} % {}", short(part.weight / self.total * 100.0), part.distribution.in_words());
        self.parts.iter().map(part).collect::<Vec<_>>().join(" or ")
    }

    fn cdf(&self, x_ms: f64) -> f64 {
        self.weighted_mean(|part| part.cdf(x_ms))
    }

    fn survival(&self, x_ms: f64) -> f64 {
        self.weighted_mean(|part| part.survival(x_ms))
    }

    fn quantile_ms(&self, p: f64) -> f64 {
        self.solve(|part| part.quantile_ms(p), |x| self.cdf(x) >= p)
    }

    fn upper_quantile_ms(&self, s: f64) -> f64 {
        self.solve(|part| part.upper_quantile_ms(s), |x| self.survival(x) <= s)
    }

    fn upper_bound_ms(&self) -> Option<f64> {
        self.parts.iter().try_fold(0.0_f64, |bound, part| Some(bound.max(part.distribution.upper_bound_ms()?)))
    }

    fn has_point_masses(&self) -> bool {
        !self.parts.iter().all(|part| part.distribution.is_continuous())
    }

    fn corners_ms(&self) -> Vec<f64> {
        self.parts.iter().flat_map(|part| part.distribution.corners_ms()).collect()
    }

    /// Selects a part with `unit`, then rescales the remainder to a uniform sample for that part.
    fn draw_ms(&self, unit: f64) -> f64 {
        let mut remainder = unit * self.total;
        for part in &self.parts {
            if remainder < part.weight {
                return part.distribution.draw_ms(remainder / part.weight);
            }
            remainder -= part.weight;
        }
        // This is reached only if rounding put the sample at the upper end of the last part.
        self.parts[self.parts.len() - 1].distribution.draw_ms(1.0_f64.next_down())
    }
}
