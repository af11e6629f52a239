//! The empirical distribution of measured delays.

use super::distribution::{Distribution, Family, Member, Parameters, Values, short};
use super::parameter::Millis;

pub(super) static FAMILY: Family = Family { name: "empirical", parameters: Parameters::Quantiles(table) };

/// Allows one quantile per 0.1%. The table must be small, because it is passed in an environment variable.
pub(super) const MAX_QUANTILES: usize = 1_001;

/// A distribution that interpolates linearly between quantiles at evenly spaced probabilities from 0 to 1 inclusive.
///
/// That is the usual interpolation between order statistics (type 7 of Hyndman and Fan,
/// "Sample Quantiles in Statistical Packages" (1996)), so a sample of at most [`MAX_QUANTILES`]
/// values is kept unchanged.
#[derive(Debug)]
struct Empirical {
    /// At least two values, in ascending order.
    quantiles: Vec<Millis>,
}

/// Fails unless there are 2 to [`MAX_QUANTILES`] quantiles in ascending order.
pub(super) fn table(quantiles: Vec<Millis>) -> Result<Distribution, String> {
    if !(2..=MAX_QUANTILES).contains(&quantiles.len()) {
        return Err(format!("an empirical distribution has 2 to {MAX_QUANTILES} quantiles, not {}", quantiles.len()));
    }
    if let Some(pair) = quantiles.windows(2).find(|pair| pair[0] > pair[1]) {
        return Err(format!("the quantiles of a distribution must ascend, but {} follows {}", pair[1], pair[0]));
    }
    Ok(Distribution::new(&FAMILY, Empirical { quantiles }))
}

impl Member for Empirical {
    fn values(&self) -> Values<'_> {
        Values::Quantiles(&self.quantiles)
    }

    fn in_words(&self) -> String {
        as_measured(self)
    }

    /// The greatest probability whose quantile is at most `x_ms`.
    fn cdf(&self, x_ms: f64) -> f64 {
        let steps = (self.quantiles.len() - 1) as f64;
        let above = self.quantiles.partition_point(|quantile| quantile.get() <= x_ms);
        match (above.checked_sub(1).map(|below| (below, self.quantiles[below])), self.quantiles.get(above)) {
            (None, _) => 0.0,
            (Some(_), None) => 1.0,
            (Some((below, low)), Some(high)) => (below as f64 + (x_ms - low.get()) / (high.get() - low.get())) / steps,
        }
    }

    fn quantile_ms(&self, p: f64) -> f64 {
        interpolate(&self.quantiles, p)
    }

    fn upper_bound_ms(&self) -> Option<f64> {
        Some(self.quantile_ms(1.0))
    }

    fn has_point_masses(&self) -> bool {
        self.quantiles.array_windows().any(|[a, b]| a == b)
    }

    fn corners_ms(&self) -> Vec<f64> {
        self.quantiles.iter().map(|quantile| quantile.get()).collect()
    }
}

/// Describes a distribution that consists of measured delays.
pub(super) fn as_measured(member: &impl Member) -> String {
    let [median, p99] = [0.5, 0.99].map(|p| short(member.quantile_ms(p)));
    format!("as measured (median {median} ms, p99 {p99} ms)")
}

fn interpolate(sorted: &[Millis], p: f64) -> f64 {
    let position = p.clamp(0.0, 1.0) * (sorted.len() - 1) as f64;
    let below = libm::floor(position) as usize;
    let at = |index: usize| sorted[index.min(sorted.len() - 1)].get();
    at(below) + (position - libm::floor(position)) * (at(below + 1) - at(below))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::delay::{Part, measured_distribution, mixture};

    fn from_sample(values: &[f64]) -> Distribution {
        let sample = values.iter().map(|ms| Millis::try_from(*ms).unwrap()).collect();
        measured_distribution(sample, usize::MAX).unwrap()
    }

    #[test]
    fn a_small_sample_is_kept_and_interpolated() {
        let empirical = from_sample(&[30.0, 10.0, 20.0, 60.0]);
        assert_eq!(empirical.to_string(), "empirical(10,20,30,60)");
        assert_eq!(
            (empirical.quantile_ms(0.0), empirical.quantile_ms(0.5), empirical.quantile_ms(1.0)),
            (10.0, 25.0, 60.0)
        );
        assert_eq!((empirical.cdf(9.9), empirical.cdf(25.0), empirical.cdf(60.0)), (0.0, 0.5, 1.0));
        assert!(empirical.is_continuous());
    }

    #[test]
    fn equal_values_are_one_step_of_the_cdf() {
        let empirical = from_sample(&[5.0, 5.0, 5.0, 8.0]);
        assert_eq!((empirical.cdf(4.9), empirical.quantile_ms(0.6)), (0.0, 5.0));
        assert!((empirical.cdf(5.0) - 2.0 / 3.0).abs() < 1e-12);
        assert!(!empirical.is_continuous());
        assert_eq!(from_sample(&[7.0, 7.0]).cdf(7.0), 1.0);
    }

    #[test]
    fn a_large_sample_becomes_a_table_with_the_same_quantiles() {
        let values: Vec<f64> = (0..20_000).map(|i| f64::from(i * 7_919 % 20_000) / 10.0).collect();
        let empirical = from_sample(&values);
        assert!(empirical.in_words().starts_with("as measured (median "), "{}", empirical.in_words());
        for p in [0.0, 0.1, 0.5, 0.999, 1.0] {
            assert!((empirical.quantile_ms(p) - p * 1_999.9).abs() < 0.1, "{p}");
        }
    }

    #[test]
    fn outliers_keep_their_frequency() {
        for outliers in [0, 1, 7, 150, 3_000] {
            let delay_ms = |rank| if rank < outliers { 1500.0 } else { 1.0 + f64::from(rank) / 1e5 };
            let distribution = from_sample(&(0..100_000).map(delay_ms).collect::<Vec<_>>());
            let found = 1e5 * (1.0 - distribution.cdf(20.0));
            assert!((found - f64::from(outliers)).abs() <= 0.1 * f64::from(outliers), "{found} for {outliers}");
        }
    }

    #[test]
    fn a_large_sample_can_be_a_part_of_a_mixture() {
        let large = from_sample(&(0..=2_000).map(f64::from).collect::<Vec<_>>());
        let offset = Millis::try_from(10.0).unwrap();
        let mut parts = Part::spread(3.0, large.plus(offset)).unwrap();
        parts.extend(Part::spread(1.0, "constant(5000)".parse().unwrap()).unwrap());
        assert!((mixture::of(parts).unwrap().cdf(1_010.0) - 0.375).abs() < 1e-9);
    }

    #[test]
    fn invalid_tables_are_rejected() {
        let millis = |values: &[f64]| values.iter().map(|ms| Millis::try_from(*ms).unwrap()).collect::<Vec<_>>();
        assert!(table(millis(&[1.0])).unwrap_err().contains("2 to 1001 quantiles, not 1"));
        assert!(table(vec![Millis::ZERO; MAX_QUANTILES + 1]).is_err());
        assert!(table(millis(&[1.0, 3.0, 2.0])).unwrap_err().contains("ascend, but 2 follows 3"));
    }
}
