//! Values that are known only within bounds.

use std::iter::Sum;
use std::ops::Add;

use serde::Serialize;

/// A lower and an upper bound on a value. They are equal if the value is exact.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Bounds_of_{T}"))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
pub struct Bounds<T> {
    /// The inclusive lower bound.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub lower: T,
    /// The inclusive upper bound.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub upper: T,
}

impl<T: Copy + PartialEq> Bounds<T> {
    pub const fn exactly(value: T) -> Self {
        Self { lower: value, upper: value }
    }

    /// The value, if both bounds are equal.
    pub fn exact(self) -> Option<T> {
        (self.lower == self.upper).then_some(self.lower)
    }

    /// Formats the lower bound, preceded by "at least" if the upper bound would be printed differently.
    pub fn at_least(self, format: impl Fn(T) -> String) -> String {
        let lower = format(self.lower);
        if lower == format(self.upper) { lower } else { format!("at least {lower}") }
    }

    /// Applies a non-decreasing function to both bounds.
    pub fn map<U>(self, change: impl Fn(T) -> U) -> Bounds<U> {
        Bounds { lower: change(self.lower), upper: change(self.upper) }
    }
}

impl<T: Add<Output = T>> Add for Bounds<T> {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { lower: self.lower + other.lower, upper: self.upper + other.upper }
    }
}

impl<T: Add<Output = T> + Default> Sum for Bounds<T> {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), Add::add)
    }
}

/// Infinity: the upper bound for an event that may never happen.
pub(crate) const NEVER_US: i64 = i64::MAX;

/// A sample of interval-censored times. Its results hold wherever the true times fall within their intervals.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CensoredSample {
    /// Ascending.
    earliest_us: Vec<i64>,
    /// Ascending.
    latest_us: Vec<i64>,
}

impl CensoredSample {
    /// Accepts intervals in microseconds, in any order.
    pub(crate) fn new(times: impl IntoIterator<Item = Bounds<i64>>) -> Self {
        let (mut earliest_us, mut latest_us): (Vec<i64>, Vec<i64>) =
            times.into_iter().map(|time| (time.lower, time.upper)).unzip();
        earliest_us.sort_unstable();
        latest_us.sort_unstable();
        Self { earliest_us, latest_us }
    }

    /// Bounds on the empirical CDF at `at_us`. `None` if the sample is empty.
    pub(crate) fn share_by(&self, at_us: i64) -> Option<Bounds<f64>> {
        let share = |ends: &[i64]| ends.partition_point(|end_us| *end_us <= at_us) as f64 / ends.len() as f64;
        let bounds = || Bounds { lower: share(&self.latest_us), upper: share(&self.earliest_us) };
        (!self.earliest_us.is_empty()).then(bounds)
    }

    /// Bounds on the `p` quantile, for `p` in (0, 1]. An infinite bound is [`NEVER_US`]. `None` if the sample is empty.
    pub(crate) fn quantile(&self, p: f64) -> Option<Bounds<i64>> {
        const ROUNDING: f64 = 1e-9;
        let rank = (p * self.earliest_us.len() as f64 - ROUNDING).ceil().max(1.0) as usize;
        Some(Bounds { lower: *self.earliest_us.get(rank - 1)?, upper: *self.latest_us.get(rank - 1)? })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OPEN: i64 = i64::MIN;

    fn sample(times: &[(i64, i64)]) -> CensoredSample {
        CensoredSample::new(times.iter().map(|(lower, upper)| Bounds { lower: *lower, upper: *upper }))
    }

    #[test]
    fn exact_times_give_the_empirical_distribution() {
        let sample = sample(&[(5, 5), (1, 1), (3, 3), (3, 3)]);
        for (at, share) in [(0, 0.0), (1, 0.25), (2, 0.25), (3, 0.75), (5, 1.0), (9, 1.0)] {
            assert_eq!(sample.share_by(at), Some(Bounds::exactly(share)), "{at}");
        }
        for (p, at) in [(0.01, 1), (0.25, 1), (0.26, 3), (0.75, 3), (0.76, 5), (1.0, 5)] {
            assert_eq!(sample.quantile(p), Some(Bounds::exactly(at)), "{p}");
        }
    }

    #[test]
    fn an_empty_sample_has_no_statistics() {
        let empty = sample(&[]);
        assert_eq!((empty.share_by(0), empty.quantile(0.5)), (None, None));
    }

    #[test]
    fn right_censoring_leaves_high_quantiles_unbounded() {
        let sample = sample(&[(1, 2), (3, 4), (5, NEVER_US), (OPEN, 2)]);
        assert_eq!(sample.quantile(0.25), Some(Bounds { lower: OPEN, upper: 2 }));
        assert_eq!(sample.quantile(0.75), Some(Bounds { lower: 3, upper: 4 }));
        assert_eq!(sample.quantile(1.0), Some(Bounds { lower: 5, upper: NEVER_US }));
    }

    /// True times paired with exact, one-sided, two-sided or unbounded observations.
    fn observed() -> impl Strategy<Value = Vec<(i64, Bounds<i64>)>> {
        let observation = (0..1_000_i64, 0..200_i64, 0..200_i64, 0..5).prop_map(|(at, early, late, kind)| {
            let (lower, upper) = match kind {
                0 => (at, at),
                1 => (OPEN, at + late),
                2 => (at - early, NEVER_US),
                3 => (OPEN, NEVER_US),
                _ => (at - early, at + late),
            };
            (at, Bounds { lower, upper })
        });
        prop::collection::vec(observation, 1..60)
    }

    proptest! {
        #[test]
        fn the_bounds_contain_the_empirical_distribution(observed in observed(), p in 0.001..=1.0_f64) {
            let sample = CensoredSample::new(observed.iter().map(|(_, time)| *time));
            let mut times: Vec<i64> = observed.iter().map(|(at, _)| *at).collect();
            times.sort_unstable();
            let n = times.len() as f64;
            for at in (-200..1_300).step_by(7) {
                let bounds = sample.share_by(at).unwrap();
                let share = times.partition_point(|time| *time <= at) as f64 / n;
                prop_assert!(bounds.lower <= share && share <= bounds.upper, "{} in {:?}", share, bounds);
            }
            let bounds = sample.quantile(p).unwrap();
            let exact = times[((p * n - 1e-9).ceil() as usize).max(1) - 1];
            prop_assert!(bounds.lower <= exact && exact <= bounds.upper, "{} in {:?}", exact, bounds);
        }
    }
}
