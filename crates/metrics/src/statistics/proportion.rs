//! Estimates of proportions, with confidence intervals.

use serde::Serialize;

use crate::statistics::descriptive::{Interval, t_quantile};

/// The standard normal's 97.5 % quantile.
const Z: f64 = 1.959_963_984_540_054;

/// A probability and its uncertainty.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Chance"))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Probability {
    /// The estimate.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub value: f64,
    /// The standard error. Absent if it cannot be estimated.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub standard_error: Option<f64>,
    /// The 95% confidence interval.
    #[cfg_attr(feature = "schema", schemars(schema_with = "labctl_core::model::schema::interval_of_shares"))]
    pub interval: Interval,
}

impl Probability {
    /// A probability without sampling error.
    pub fn exact(value: f64) -> Self {
        Self { value, standard_error: Some(0.0), interval: Interval::exactly(value) }
    }

    /// The proportion of `events` in independent `trials`, with its Wilson score interval (see [`chance`]). `None` if
    /// `trials` is 0.
    pub(crate) fn of_trials(events: u64, trials: u64) -> Option<Self> {
        let (value, interval) = chance(events, trials)?;
        Some(Self { value, standard_error: Some((value * (1.0 - value) / trials as f64).sqrt()), interval })
    }

    /// The mean of `n` probabilities, given their sum and sum of squares. `None` if `n` is 0.
    pub(crate) fn of_mean(n: u64, sum: f64, squares: f64) -> Option<Self> {
        let count = (n > 0).then_some(n as f64)?;
        let value = snap_to_0_or_1(sum / count);
        let variance = snap_to_0_or_1(squares / count - value * value);
        Some(match n {
            1 => Self { value, standard_error: None, interval: Interval::OPEN },
            _ => Self::from_clusters(value, (variance / (count - 1.0)).sqrt(), n),
        })
    }

    /// An estimate whose standard error comes from the variance between independent clusters.
    ///
    /// Student's interval is too narrow near 0 and 1, and has zero width if the event never occurs. This uses the score
    /// interval at the effective sample size instead. See E. L. Korn and B. I. Graubard, "Confidence intervals for
    /// proportions with small expected number of positive counts estimated from survey data", Survey Methodology 24
    /// (1998), 193-201.
    fn from_clusters(value: f64, standard_error: f64, clusters: u64) -> Self {
        let interval_for = |trials: f64| {
            let correction = Z / t_quantile(clusters as f64 - 1.0)?;
            Some(score_interval(value, trials * correction * correction))
        };
        let interval = match value * (1.0 - value) / (standard_error * standard_error) {
            // With zero variance, the value is exact unless it is 0 or 1.
            trials if trials.is_infinite() => Some(Interval::exactly(value)),
            trials if trials.is_nan() => interval_for(clusters as f64),
            trials => interval_for(trials),
        };
        Self { value, standard_error: Some(standard_error), interval: interval.unwrap_or(Interval::OPEN) }
    }

    /// The probability that the event does not occur.
    pub(crate) fn complement(self) -> Self {
        let Interval { lower, upper } = self.interval;
        let interval = Interval { lower: upper.map(|end| 1.0 - end), upper: lower.map(|end| 1.0 - end) };
        Self { value: 1.0 - self.value, interval, ..self }
    }
}

/// Removes accumulated rounding error near 0 and 1.
fn snap_to_0_or_1(chance: f64) -> f64 {
    const ROUNDING: f64 = 1e-9;
    match chance {
        chance if chance < ROUNDING => 0.0,
        chance if chance > 1.0 - ROUNDING => 1.0,
        chance => chance,
    }
}

/// The proportion of `events` in `trials` and its 95% Wilson score interval. `None` if `trials` is 0.
///
/// Unlike the normal approximation, this interval stays within 0..=1 and has non-zero width at both extremes. See E. B.
/// Wilson, "Probable inference, the law of succession, and statistical inference", Journal of the American Statistical
/// Association 22 (1927), 209-212.
pub fn chance(events: u64, trials: u64) -> Option<(f64, Interval)> {
    let n = (trials > 0).then_some(trials as f64)?;
    let share = events as f64 / n;
    Some((share, score_interval(share, n)))
}

fn score_interval(share: f64, n: f64) -> Interval {
    let centre = (share + Z * Z / (2.0 * n)) / (1.0 + Z * Z / n);
    let half = Z / (1.0 + Z * Z / n) * (share * (1.0 - share) / n + Z * Z / (4.0 * n * n)).sqrt();
    Interval {
        lower: Some(snap_to_0_or_1(centre - half).max(0.0)),
        upper: Some(snap_to_0_or_1(centre + half).min(1.0)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The interval to four decimals.
    fn bounds(events: u64, trials: u64) -> [f64; 2] {
        let (_, interval) = chance(events, trials).unwrap();
        [interval.lower, interval.upper].map(|end| (end.unwrap() * 1e4).round() / 1e4)
    }

    #[test]
    fn has_published_values() {
        // R. G. Newcombe, "Two-sided confidence intervals for the single proportion",
        // Statistics in Medicine 17 (1998), 857-872, table I, method 3.
        assert_eq!(bounds(81, 263), [0.2553, 0.3662]);
        assert_eq!(bounds(15, 148), [0.0624, 0.1605]);
        assert_eq!(bounds(0, 20), [0.0, 0.1611]);
        assert_eq!(bounds(1, 29), [0.0061, 0.1718]);
    }

    #[test]
    fn there_is_no_estimate_without_trials() {
        assert_eq!(chance(0, 0), None);
        assert_eq!((Probability::of_trials(0, 0), Probability::of_mean(0, 0.0, 0.0)), (None, None));
    }

    #[test]
    fn a_mean_uses_the_effective_sample_size() {
        // The values 0, 0.5 and 1 have a standard deviation of 0.5, which is equivalent to three trials. With t = 4.303
        // for 2 degrees of freedom, the effective size is 3 (1.960 / 4.303)^2 = 0.6225, so half = 1.96 / 7.171
        // sqrt(0.4016 + 2.479).
        let mean = Probability::of_mean(3, 1.5, 1.25).unwrap();
        assert_eq!(mean.value, 0.5);
        assert!((mean.standard_error.unwrap() - 0.5 / 3_f64.sqrt()).abs() < 1e-12);
        assert!((mean.interval.lower.unwrap() - 0.0362).abs() < 1e-3, "{mean:?}");
        assert!((mean.interval.upper.unwrap() - 0.9638).abs() < 1e-3, "{mean:?}");
        // An event that never occurred still has the upper bound for 100 trials.
        let never = Probability::of_mean(100, 0.0, 0.0).unwrap().interval;
        assert!(never.lower == Some(0.0) && (0.03..0.04).contains(&never.upper.unwrap()), "{never:?}");
        // Identical values give an exact result.
        let alike = Probability::of_mean(4, 1.0, 0.25).unwrap().interval;
        assert_eq!(alike, Interval { lower: Some(0.25), upper: Some(0.25) });
        assert_eq!(Probability::of_mean(3, 1.0 / 3.0 * 9.0 - 1e-14, 3.0).unwrap().value, 1.0);
        let single = Probability::of_mean(1, 0.4, 0.16).unwrap();
        assert_eq!((single.standard_error, single.interval), (None, Interval { lower: None, upper: None }));
    }

    #[test]
    fn the_complement_mirrors_the_interval() {
        let seen = Probability::of_trials(81, 263).unwrap();
        let missed = Probability::of_trials(263 - 81, 263).unwrap();
        let complement = seen.complement();
        assert!((complement.value - missed.value).abs() < 1e-12);
        assert!((complement.interval.lower.unwrap() - missed.interval.lower.unwrap()).abs() < 1e-12);
        assert!((complement.interval.upper.unwrap() - missed.interval.upper.unwrap()).abs() < 1e-12);
    }
}
