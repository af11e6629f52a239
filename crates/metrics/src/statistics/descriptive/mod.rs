//! Descriptive statistics with confidence intervals.
//!
//! A [`Sample`] assumes independent values. A [`Series`] tests for autocorrelation, which occurs in a saturated
//! cluster, for example. A correlated series has no confidence intervals, because one run then understates the
//! variation between runs.

use serde::Serialize;
use statrs::distribution::{Binomial, ContinuousCDF, DiscreteCDF, StudentsT};

use labctl_core::model::{Micros, TimeSpan};

#[cfg(test)]
mod tests;

/// The confidence level of all intervals.
pub(crate) const CONFIDENCE: f64 = 0.95;

const US_PER_MS: f64 = 1000.0;

/// A sorted sample of times, stored as integer microseconds.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Sample {
    sorted_us: Vec<Micros>,
}

/// A 95% confidence interval. A bound is absent if the sample is too small to estimate it.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Interval {
    /// The lower bound.
    pub lower: Option<f64>,
    /// The upper bound.
    pub upper: Option<f64>,
}

impl Interval {
    /// An interval without bounds.
    pub(crate) const OPEN: Self = Self { lower: None, upper: None };

    pub(crate) const fn exactly(value: f64) -> Self {
        Self { lower: Some(value), upper: Some(value) }
    }

    /// A symmetric interval, which is unbounded if the half-width is unknown.
    pub(crate) fn around(value: f64, half: Option<f64>) -> Self {
        Self { lower: half.map(|half| value - half), upper: half.map(|half| value + half) }
    }
}

/// A sample quantile with its confidence interval.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Quantile {
    /// Which quantile, 0 to 1.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub p: f64,
    /// The estimate, in milliseconds.
    pub value_ms: f64,
    /// The distribution-free 95% confidence interval, in milliseconds.
    pub interval_ms: Interval,
}

/// A sample mean with its confidence interval.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Mean {
    /// The estimate, in milliseconds.
    pub value_ms: f64,
    /// The standard error in milliseconds. Requires at least two values.
    pub standard_error_ms: Option<f64>,
    /// Student's 95% confidence interval, in milliseconds. Requires at least two values.
    pub interval_ms: Interval,
    /// The sample size.
    pub n: u64,
}

/// The difference of the means of two independent samples.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Difference {
    /// The second mean minus the first, in milliseconds.
    pub value_ms: f64,
    /// Welch's 95% confidence interval, in milliseconds. Requires at least two values in each sample.
    pub interval_ms: Interval,
}

impl FromIterator<Micros> for Sample {
    fn from_iter<I: IntoIterator<Item = Micros>>(times_us: I) -> Self {
        let mut sorted_us: Vec<Micros> = times_us.into_iter().collect();
        sorted_us.sort_unstable();
        Self { sorted_us }
    }
}

impl FromIterator<TimeSpan> for Sample {
    fn from_iter<I: IntoIterator<Item = TimeSpan>>(times_us: I) -> Self {
        times_us.into_iter().map(Micros::from).collect()
    }
}

impl Sample {
    pub fn len(&self) -> usize {
        self.sorted_us.len()
    }

    pub fn is_empty(&self) -> bool {
        self.sorted_us.is_empty()
    }

    /// How often a value occurs.
    pub(crate) fn count_of(&self, us: Micros) -> u64 {
        let below = self.sorted_us.partition_point(|other| *other < us);
        (self.sorted_us.partition_point(|other| *other <= us) - below) as u64
    }

    /// The values in milliseconds, ascending.
    pub fn iter_ms(&self) -> impl ExactSizeIterator<Item = f64> + '_ {
        self.sorted_us.iter().map(|us| us.as_ms())
    }

    pub fn min_ms(&self) -> Option<f64> {
        self.sorted_us.first().map(|us| us.as_ms())
    }

    pub fn max_ms(&self) -> Option<f64> {
        self.sorted_us.last().map(|us| us.as_ms())
    }

    /// The arithmetic mean in milliseconds, summed exactly.
    pub fn mean_ms(&self) -> Option<f64> {
        let sum: i128 = self.sorted_us.iter().map(|us| i128::from(us.get())).sum();
        (!self.is_empty()).then(|| sum as f64 / self.len() as f64 / US_PER_MS)
    }

    /// The `p` quantile in milliseconds, interpolated linearly between the order statistics
    /// around rank `(n - 1) p + 1`: type 7 of Hyndman and Fan, "Sample Quantiles in
    /// Statistical Packages", The American Statistician 50 (1996), 361-365, the default of
    /// NumPy, pandas and R. `p` is clamped to 0..=1.
    pub fn quantile_ms(&self, p: f64) -> Option<f64> {
        let last = self.len().checked_sub(1)?;
        let position = last as f64 * p.clamp(0.0, 1.0);
        let below = position.floor() as usize;
        let low = *self.sorted_us.get(below)?;
        let high = *self.sorted_us.get((below + 1).min(last))?;
        let (low, high) = (low.get() as f64, high.get() as f64);
        Some((low + (position - below as f64) * (high - low)) / US_PER_MS)
    }

    /// The `p` quantile with its 95% confidence interval. See [`quantile_ranks`].
    pub fn quantile(&self, p: f64) -> Option<Quantile> {
        let value_ms = self.quantile_ms(p)?;
        let (lower, upper) = quantile_ranks(self.len(), p);
        let at = |rank: Option<usize>| self.sorted_us.get(rank? - 1).map(|us| us.as_ms());
        Some(Quantile { p, value_ms, interval_ms: Interval { lower: at(lower), upper: at(upper) } })
    }

    /// The mean with its standard error, s / sqrt(n), and Student's 95% confidence interval. The interval relies on the
    /// central limit theorem, so it is approximate for skewed samples.
    pub fn mean(&self) -> Option<Mean> {
        let value_ms = self.mean_ms()?;
        let squares: f64 = self.iter_ms().map(|x| (x - value_ms).powi(2)).sum();
        // The sample standard deviation has the divisor n - 1.
        let error_ms = |freedom: usize| (squares / freedom as f64).sqrt() / (self.len() as f64).sqrt();
        let standard_error_ms = self.len().checked_sub(1).filter(|freedom| *freedom > 0).map(error_ms);
        let half = standard_error_ms.and_then(|error| Some(error * t_quantile(self.len() as f64 - 1.0)?));
        let interval_ms = Interval::around(value_ms, half);
        Some(Mean { value_ms, standard_error_ms, interval_ms, n: self.len() as u64 })
    }
}

impl Mean {
    /// This mean minus `earlier`, assuming independent samples. See Welch, "The
    /// generalization of 'Student's' problem when several different population variances are
    /// involved", Biometrika 34 (1947), 28-35.
    pub fn above(&self, earlier: &Self) -> Difference {
        let value_ms = self.value_ms - earlier.value_ms;
        Difference { value_ms, interval_ms: Interval::around(value_ms, self.welch_half_width_ms(earlier, 1)) }
    }

    /// The half-width at which `tests` such intervals hold together with 95% confidence (Bonferroni).
    pub(crate) fn welch_half_width_ms(&self, other: &Self, tests: usize) -> Option<f64> {
        let (a, b) = (self.standard_error_ms?.powi(2), other.standard_error_ms?.powi(2));
        if a + b == 0.0 {
            return Some(0.0);
        }
        let freedom = (a + b).powi(2) / (a.powi(2) / (self.n as f64 - 1.0) + b.powi(2) / (other.n as f64 - 1.0));
        Some((a + b).sqrt() * t_quantile_among(tests, freedom)?)
    }
}

/// The one-based ranks of the order statistics that form a distribution-free 95% confidence interval for the `p`
/// quantile of `n` values.
///
/// The number of values at or below the quantile is binomial(n, p), and each bound excludes at most 2.5%. A bound is
/// `None` if even the most extreme value would exclude more. See David and Nagaraja, "Order Statistics", 3rd edition
/// (2003), section 7.1.
pub fn quantile_ranks(n: usize, p: f64) -> (Option<usize>, Option<usize>) {
    ranks_excluding((1.0 - CONFIDENCE) / 2.0, n, p)
}

/// Like [`quantile_ranks`], but each bound holds with 95% confidence by itself, as the verdict on a limit requires.
pub fn one_sided_ranks(n: usize, p: f64) -> (Option<usize>, Option<usize>) {
    ranks_excluding(1.0 - CONFIDENCE, n, p)
}

fn ranks_excluding(tail: f64, n: usize, p: f64) -> (Option<usize>, Option<usize>) {
    let Ok(count) = Binomial::new(p, n as u64) else {
        return (None, None);
    };
    // `below(r)` is the probability that fewer than r values are at or below the quantile.
    let below = |rank: u64| if rank == 0 { 0.0 } else { count.cdf(rank - 1) };
    let last = n as u64 + 1;
    let lower = (first_matching(last, |rank| below(rank) > tail) as usize).saturating_sub(1);
    let upper = first_matching(last, |rank| below(rank) >= 1.0 - tail) as usize;
    (Some(lower).filter(|rank| *rank >= 1), Some(upper).filter(|rank| *rank <= n))
}

/// Binary search for the first value in `0..=last` that satisfies a monotone predicate. Returns `last` if there is
/// none.
pub(crate) fn first_matching(last: u64, holds: impl Fn(u64) -> bool) -> u64 {
    let (mut low, mut high) = (0, last);
    while low < high {
        let middle = low + (high - low) / 2;
        if holds(middle) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    low
}

/// The critical value for Student's two-sided 95% interval.
pub(crate) fn t_quantile(freedom: f64) -> Option<f64> {
    t_quantile_among(1, freedom)
}

fn t_quantile_among(tests: usize, freedom: f64) -> Option<f64> {
    let student = StudentsT::new(0.0, 1.0, freedom).ok()?;
    Some(student.inverse_cdf(1.0 - (1.0 - CONFIDENCE) / 2.0 / tests as f64)).filter(|t| t.is_finite())
}

/// The minimum sample size for the autocorrelation test.
const MIN_VALUES: usize = 20;

/// The one-sided critical value at p = 0.001 for lag-1 autocorrelation, in standard errors of 1 / sqrt(n).
const SIGNIFICANT: f64 = 3.0902;

/// The result of testing a series for autocorrelation. A correlated series has no confidence intervals.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Dependence {
    /// The lag-1 autocorrelation, from -1 to 1. `None` if there are fewer than 20 values or all are equal.
    pub lag1: Option<f64>,
    /// Whether the autocorrelation is significantly positive (p < 0.001), or the writes are known to wait for each
    /// other.
    pub is_dependent: bool,
}

/// A series of times.
#[derive(Debug, Clone)]
pub struct Series {
    sample: Sample,
    dependence: Dependence,
}

impl Series {
    /// Creates a series from values in chronological order. [`Micros::MAX`] means infinity, and is capped at the
    /// largest finite value for the autocorrelation test. `are_dependent` marks the series as correlated regardless of
    /// the test.
    pub fn new(values_us: &[Micros], are_dependent: bool) -> Self {
        let latest_us = values_us.iter().copied().filter(|us| *us != Micros::MAX).max().unwrap_or_default();
        let values_ms: Vec<f64> = values_us.iter().map(|us| (*us).min(latest_us).as_ms()).collect();
        let lag1 = lag1_autocorrelation(&values_ms).filter(|_| values_us.len() >= MIN_VALUES);
        let is_significant = lag1.is_some_and(|lag1| lag1 > SIGNIFICANT / (values_us.len() as f64).sqrt());
        let sample = values_us.iter().copied().collect();
        Self { sample, dependence: Dependence { lag1, is_dependent: are_dependent || is_significant } }
    }

    /// The values in ascending order.
    pub fn sample(&self) -> &Sample {
        &self.sample
    }

    pub fn dependence(&self) -> Dependence {
        self.dependence
    }

    /// The mean, with Student's interval if the values are independent.
    pub fn mean(&self) -> Option<Mean> {
        let mean = self.sample.mean()?;
        let is_dependent = self.dependence.is_dependent;
        Some(if is_dependent { Mean { standard_error_ms: None, interval_ms: Interval::OPEN, ..mean } } else { mean })
    }

    /// The `p` quantile, with its interval if the values are independent.
    pub fn quantile(&self, p: f64) -> Option<Quantile> {
        let quantile = self.sample.quantile(p)?;
        let is_dependent = self.dependence.is_dependent;
        Some(if is_dependent { Quantile { interval_ms: Interval::OPEN, ..quantile } } else { quantile })
    }
}

/// The correlation of each value with the next. `None` if all values are equal.
fn lag1_autocorrelation(values: &[f64]) -> Option<f64> {
    // For equal values, rounding error in the mean would produce a correlation near 1.
    if values.array_windows().all(|[a, b]| a == b) {
        return None;
    }
    let mean = values.iter().sum::<f64>() / values.len() as f64;
    let squares: f64 = values.iter().map(|value| (value - mean).powi(2)).sum();
    let products: f64 = values.array_windows().map(|[a, b]| (a - mean) * (b - mean)).sum();
    (squares > 0.0).then(|| products / squares)
}
