//! t-visibility: the chance that a read begun t after a write's acknowledgement returns it; and its closed form, where it has one.

use statrs::distribution::{Beta, ContinuousCDF};

use super::figures::{Visibility, VisibleAfter};
use crate::statistics::descriptive::{Dependence, Interval, first_that, quantile_ranks};
use crate::statistics::proportion::Chance;
use labctl_core::model::TimeSpan;

/// Differences of chances that mean nothing.
const ROUNDING: f64 = 1e-9;

/// Fewest pairs of a write and a follower that are to lie beyond a quantile: with fewer it is
/// little else than the sample's greatest value. 99.9 % takes 4,000 pairs, 99 % takes 400.
const FEWEST_BEYOND: f64 = 4.0;

/// Whether this number of pairs of a write and a follower tells the `p` quantile: at least 4 / (1 - p).
pub fn is_enough(pairs: u64, p: f64) -> bool {
    pairs as f64 * (1.0 - p) >= FEWEST_BEYOND - ROUNDING
}

/// A chance that grows with the time since the acknowledgement.
pub(super) trait Visible {
    /// The chance that a read begun `t_us` after the acknowledgement returns the write; none
    /// without data.
    fn seen(&self, t_us: TimeSpan) -> Option<Chance>;

    /// How far a chance may be from what it estimates, below and above; `None` if it has no interval.
    fn margins(&self, chance: &Chance) -> Option<[f64; 2]> {
        let Interval { lower, upper } = chance.interval;
        Some([chance.value - lower?, upper? - chance.value])
    }

    /// Of how many pairs of a write and a follower, or reads, it is the average; `None` if it is exact.
    fn pairs(&self) -> Option<u64> {
        None
    }

    /// Whether the chance at the acknowledgement only repeats how many acknowledgements it waits for.
    fn is_identity(&self) -> bool {
        false
    }

    /// Whether neighbouring writes depend on each other; `None` of a prediction.
    fn dependence(&self) -> Option<Dependence> {
        None
    }

    /// Whether neighbouring writes depend on each other.
    fn is_dependent(&self) -> bool {
        self.dependence().is_some_and(|dependence| dependence.is_dependent)
    }

    /// A time from which on the chance does not grow any more.
    fn last_us(&self) -> TimeSpan;

    /// The least time from which on the chance is `p` at least.
    fn visible_us(&self, p: f64) -> Option<TimeSpan> {
        let holds = |t_us| self.seen(TimeSpan::new(t_us)).is_some_and(|chance| chance.value >= p - ROUNDING);
        let last = self.last_us().get();
        holds(last).then(|| TimeSpan::new(first_that(last, holds)))
    }

    /// The same with its interval: between the times at which the chance is `p` less and more what may
    /// be missing of it there. R. S. Woodruff, "Confidence intervals for medians and
    /// other position measures", Journal of the American Statistical Association 47 (1952), 635-646.
    /// It has no upper end if every read of the sample sees the write only then.
    fn visible_after(&self, p: f64) -> Option<VisibleAfter> {
        if self.is_identity() && self.seen(TimeSpan::ZERO).is_some_and(|at_ack| at_ack.value >= p - ROUNDING) {
            // What only repeats how many acknowledgements are waited for is there at once in every run.
            return Some(VisibleAfter { ms: Some(0.0), interval_ms: Interval::exactly(0.0) });
        }
        if let Some(pairs) = self.pairs().filter(|pairs| !is_enough(*pairs, p)) {
            return self.visible_at_least(p, pairs);
        }
        let t_us = self.visible_us(p)?;
        let chance = self.seen(t_us)?;
        let [below, above] = self.margins(&chance).map_or([None; 2], |margins| margins.map(Some));
        let at = |chance: f64| self.visible_us(chance).map(TimeSpan::as_ms);
        // Past the last of a sample nothing tells how much later the next may be.
        let is_last = t_us > TimeSpan::ZERO && chance.value >= 1.0 - ROUNDING;
        let interval_ms = Interval {
            lower: below.and_then(|below| at(p - below)),
            upper: above.filter(|_| !is_last).and_then(|above| at(p + above)),
        };
        Some(VisibleAfter { ms: Some(t_us.as_ms()), interval_ms })
    }

    /// The lower end of the distribution-free interval of order statistics; nothing of writes that
    /// depend on each other.
    fn visible_at_least(&self, p: f64, pairs: u64) -> Option<VisibleAfter> {
        if self.is_dependent() {
            return Some(VisibleAfter { ms: None, interval_ms: Interval::OPEN });
        }
        let rank = quantile_ranks(pairs as usize, p).0;
        let share = rank.map_or(0.0, |rank| rank as f64 / pairs as f64);
        let lower = Some(self.visible_us(share)?.as_ms());
        Some(VisibleAfter { ms: None, interval_ms: Interval { lower, upper: None } })
    }

    /// The figures; none without data.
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

/// Reads from R of N followers that take no time, of writes whose delays are independent and
/// uniform, and whose acknowledgements take no time.
///
/// The write is there when the first of the R has it. That is the j-th follower of all with
/// chance C(N - j, R - 1) / C(N, R), and it has it at the j-th smallest delay: at the
/// acknowledgement if j is W at most, else after the difference of two uniform order
/// statistics, which is distributed as the (j - W)-th smallest of N (David and Nagaraja, "Order
/// Statistics", 3rd edition (2003), section 2.5). At the acknowledgement this comes to a
/// hypergeometric chance of a stale read, C(N - W, R) / C(N, R).
#[derive(Debug, Clone, PartialEq)]
pub(super) struct ClosedForm {
    /// By j from 1: the chance that it decides, and when it has the write as a share of the way
    /// from the first moment to the last; none: at once.
    followers: Vec<(f64, Option<Beta>)>,
    from_ms: f64,
    width_ms: f64,
}

impl ClosedForm {
    /// `None` where R is not one of 1 to N, W more than N, or every follower has a write at the
    /// same moment after an acknowledgement that waited for none.
    pub(super) fn new((low_ms, high_ms): (f64, f64), followers: u32, quorum: u32, replicas: u32) -> Option<Self> {
        let width_ms = high_ms - low_ms;
        let is_one_moment = quorum == 0 && width_ms == 0.0 && low_ms > 0.0;
        if !(1..=followers).contains(&replicas) || quorum > followers || is_one_moment {
            return None;
        }
        // Nobody waits at W = 0: the acknowledgement is at the start, not at an arrival.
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
    fn seen(&self, t_us: TimeSpan) -> Option<Chance> {
        let share = ((t_us.as_ms() - self.from_ms) / self.width_ms).clamp(0.0, 1.0);
        let arrived = |(weight, arrival): &(f64, Option<Beta>)| {
            weight * arrival.as_ref().map_or(1.0, |arrival| arrival.cdf(share))
        };
        Some(Chance::exact(self.followers.iter().map(arrived).sum::<f64>().clamp(0.0, 1.0)))
    }

    fn last_us(&self) -> TimeSpan {
        TimeSpan::new(((self.from_ms + self.width_ms) * 1000.0).ceil() as u64)
    }
}

/// n over k.
pub(super) fn binomial(n: impl Into<u64>, k: impl Into<u64>) -> f64 {
    let (n, k) = (n.into(), k.into());
    if k > n { 0.0 } else { (0..k).map(|i| (n - i) as f64 / (k - i) as f64).product() }
}
