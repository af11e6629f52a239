//! t-visibility: the probability that a read starting t after a write's acknowledgement returns that write.

use statrs::distribution::{Beta, ContinuousCDF};

use super::figures::{Visibility, VisibleAfter};
use crate::statistics::descriptive::{Dependence, Interval, first_matching, quantile_ranks};
use crate::statistics::proportion::Probability;
use labctl_core::model::TimeSpan;

/// The tolerance for floating-point error in probabilities.
const ROUNDING: f64 = 1e-9;

/// The minimum number of samples beyond a quantile. With fewer, the estimate is little more than the sample maximum.
/// p99.9 therefore needs 4,000 write-follower pairs, and p99 needs 400.
const MIN_TAIL_SAMPLES: f64 = 4.0;

/// Whether there are enough write-follower pairs to estimate the `p` quantile: at least 4 / (1 - p).
pub fn is_enough(pairs: u64, p: f64) -> bool {
    pairs as f64 * (1.0 - p) >= MIN_TAIL_SAMPLES - ROUNDING
}

/// The probability of visibility as a non-decreasing function of the time since the acknowledgement.
pub(super) trait Visible {
    /// The probability that a read starting `t_us` after the acknowledgement returns the write. `None` without data.
    fn seen(&self, t_us: TimeSpan) -> Option<Probability>;

    /// The lower and upper margin of error, or `None` if the estimate has no interval.
    fn margins(&self, chance: &Probability) -> Option<[f64; 2]> {
        let Interval { lower, upper } = chance.interval;
        Some([chance.value - lower?, upper? - chance.value])
    }

    /// The sample size in write-follower pairs or reads. `None` for an exact result.
    fn pairs(&self) -> Option<u64> {
        None
    }

    /// Whether the probability at t = 0 follows directly from W rather than from the measurement.
    fn is_identity(&self) -> bool {
        false
    }

    /// The autocorrelation between writes. `None` for a prediction.
    fn dependence(&self) -> Option<Dependence> {
        None
    }

    fn is_dependent(&self) -> bool {
        self.dependence().is_some_and(|dependence| dependence.is_dependent)
    }

    /// A time after which the probability is constant.
    fn last_us(&self) -> TimeSpan;

    /// The earliest time at which the probability reaches `p`.
    fn visible_us(&self, p: f64) -> Option<TimeSpan> {
        let holds = |t_us| self.seen(TimeSpan::new(t_us)).is_some_and(|chance| chance.value >= p - ROUNDING);
        let last = self.last_us().get();
        holds(last).then(|| TimeSpan::new(first_matching(last, holds)))
    }

    /// The time at which the probability reaches `p`, with a confidence interval. The interval has no upper bound if
    /// that time is the sample maximum.
    ///
    /// The bounds are the times at which the curve reaches `p` minus and plus its margin of error. See R. S. Woodruff,
    /// "Confidence intervals for medians and other position measures", Journal of the American Statistical Association
    /// 47 (1952), 635-646.
    fn visible_after(&self, p: f64) -> Option<VisibleAfter> {
        if self.is_identity() && self.seen(TimeSpan::ZERO).is_some_and(|at_ack| at_ack.value >= p - ROUNDING) {
            // The quorum guarantees this probability at t = 0, so there is no sampling error.
            return Some(VisibleAfter { ms: Some(0.0), interval_ms: Interval::exactly(0.0) });
        }
        if let Some(pairs) = self.pairs().filter(|pairs| !is_enough(*pairs, p)) {
            return self.visible_at_least(p, pairs);
        }
        let t_us = self.visible_us(p)?;
        let chance = self.seen(t_us)?;
        let [below, above] = self.margins(&chance).map_or([None; 2], |margins| margins.map(Some));
        let at = |chance: f64| self.visible_us(chance).map(TimeSpan::as_ms);
        // The sample gives no upper bound beyond its maximum.
        let is_last = t_us > TimeSpan::ZERO && chance.value >= 1.0 - ROUNDING;
        let interval_ms = Interval {
            lower: below.and_then(|below| at(p - below)),
            upper: above.filter(|_| !is_last).and_then(|above| at(p + above)),
        };
        Some(VisibleAfter { ms: Some(t_us.as_ms()), interval_ms })
    }

    /// A distribution-free lower bound from order statistics. There is no bound if writes are correlated.
    fn visible_at_least(&self, p: f64, pairs: u64) -> Option<VisibleAfter> {
        if self.is_dependent() {
            return Some(VisibleAfter { ms: None, interval_ms: Interval::OPEN });
        }
        let rank = quantile_ranks(pairs as usize, p).0;
        let share = rank.map_or(0.0, |rank| rank as f64 / pairs as f64);
        let lower = Some(self.visible_us(share)?.as_ms());
        Some(VisibleAfter { ms: None, interval_ms: Interval { lower, upper: None } })
    }

    fn figures(&self) -> Option<Visibility> {
        Some(Visibility {
            stale_at_ack: self.seen(TimeSpan::ZERO)?.complement(),
            p50: self.visible_after(0.5),
            p90: self.visible_after(0.9),
            p99: self.visible_after(0.99),
            p999: self.visible_after(0.999),
        })
    }
}

/// Exact t-visibility for reads from R of N followers, assuming independent uniform write delays and instantaneous
/// reads and acknowledgements.
///
/// A read returns the write once any of its R followers has it. The fastest of these is the j-th fastest overall with
/// probability C(N - j, R - 1) / C(N, R). If j <= W, that follower has the write at the acknowledgement. Otherwise the
/// remaining wait is a difference of uniform order statistics, distributed as the (j - W)-th smallest of N (David and
/// Nagaraja, "Order Statistics", 3rd edition (2003), section 2.5). At t = 0, the probability of a stale read reduces to
/// the hypergeometric C(N - W, R) / C(N, R).
#[derive(Debug, Clone, PartialEq)]
pub(super) struct ClosedForm {
    /// For each j from 1, its probability and the distribution of the wait as a fraction of `width_ms`. `None` means no
    /// wait.
    followers: Vec<(f64, Option<Beta>)>,
    from_ms: f64,
    width_ms: f64,
}

impl ClosedForm {
    /// Returns `None` if R is not in 1..=N, if W > N, or if W = 0 with a constant non-zero delay.
    pub(super) fn new((low_ms, high_ms): (f64, f64), followers: u32, quorum: u32, replicas: u32) -> Option<Self> {
        let width_ms = high_ms - low_ms;
        let is_one_moment = quorum == 0 && width_ms == 0.0 && low_ms > 0.0;
        if !(1..=followers).contains(&replicas) || quorum > followers || is_one_moment {
            return None;
        }
        // At W = 0, the write is acknowledged immediately, so the minimum delay is part of the wait.
        let from_ms = if quorum == 0 { low_ms } else { 0.0 };
        let differs = |j: u32| j > quorum && width_ms > 0.0;
        let all = binomial(followers, replicas);
        let followers = (1..=followers).map(|j| {
            let rank = f64::from(j.saturating_sub(quorum));
            let arrival = differs(j).then(|| Beta::new(rank, f64::from(followers) + 1.0 - rank).ok()).flatten();
            (binomial(followers - j, replicas - 1) / all, arrival)
        });
        Some(Self { followers: followers.collect(), from_ms, width_ms })
    }
}

impl Visible for ClosedForm {
    fn seen(&self, t_us: TimeSpan) -> Option<Probability> {
        let share = ((t_us.as_ms() - self.from_ms) / self.width_ms).clamp(0.0, 1.0);
        let arrived = |(weight, arrival): &(f64, Option<Beta>)| {
            weight * arrival.as_ref().map_or(1.0, |arrival| arrival.cdf(share))
        };
        Some(Probability::exact(self.followers.iter().map(arrived).sum::<f64>().clamp(0.0, 1.0)))
    }

    fn last_us(&self) -> TimeSpan {
        TimeSpan::new(((self.from_ms + self.width_ms) * 1000.0).ceil() as u64)
    }
}

/// The binomial coefficient C(n, k).
pub(super) fn binomial(n: impl Into<u64>, k: impl Into<u64>) -> f64 {
    let (n, k) = (n.into(), k.into());
    if k > n { 0.0 } else { (0..k).map(|i| (n - i) as f64 / (k - i) as f64).product() }
}
