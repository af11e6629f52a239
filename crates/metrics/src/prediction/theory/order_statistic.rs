//! The distribution of the n-th fastest of several delays.

use statrs::distribution::{Beta, ContinuousCDF};
use statrs::function::beta::ln_beta;

use labctl_core::model::Distribution;

/// The `rank`-th smallest of `count` independent delays with distribution F, conditional on not exceeding a limit.
///
/// For any F, this equals F's quantile function applied to a Beta(rank, count + 1 - rank) variable (David and Nagaraja,
/// "Order Statistics", 3rd edition (2003), section 2.1). The limit truncates that variable.
#[derive(Debug, Clone, PartialEq)]
pub struct OrderStatistic {
    delay: Distribution,
    rank: u32,
    count: u32,
    beta: Beta,
    /// The probability that a single delay is within the limit. `beyond` is its complement.
    within: f64,
    beyond: f64,
    /// The probability that the order statistic is within the limit.
    reach: f64,
}

/// A probability and its complement, stored separately to preserve precision near 0 and 1.
#[derive(Clone, Copy)]
struct Tails {
    below: f64,
    above: f64,
}

impl OrderStatistic {
    /// Returns `None` if `rank` is not in `1..=count` or the statistic always exceeds `limit_ms`.
    pub(super) fn new(delay: Distribution, rank: u32, count: u32, limit_ms: f64) -> Option<Self> {
        let above = count.checked_sub(rank)?;
        let beta = Beta::new(f64::from(rank), f64::from(above) + 1.0).ok()?;
        let (within, beyond) = (delay.cdf(limit_ms), delay.survival(limit_ms));
        let reach = if within < 1.0 { beta.cdf(within) } else { 1.0 };
        (reach > 0.0).then_some(Self { delay, rank, count, beta, within, beyond, reach })
    }

    pub(super) fn is_bounded(&self) -> bool {
        self.delay.upper_bound_ms().is_some()
    }

    /// The mean in milliseconds. It is a + (b - a) rank / (count + 1) for an untruncated U(a, b), and is otherwise
    /// integrated numerically.
    pub(super) fn mean_ms(&self) -> f64 {
        if self.within >= 1.0 && self.delay.as_uniform_ms().is_some() {
            return self.delay.quantile_ms(f64::from(self.rank) / (f64::from(self.count) + 1.0));
        }
        self.pieces().array_windows().map(|&[start, end]| self.integral(start, end)).sum::<f64>() / self.reach
    }

    /// The points that divide the quantile function into smooth pieces, from 0 to the limit.
    fn pieces(&self) -> Vec<Tails> {
        let mut corners_ms = self.delay.corners_ms();
        corners_ms.sort_by(f64::total_cmp);
        corners_ms.dedup();
        let at = |x_ms: f64| Tails { below: self.delay.cdf(x_ms), above: self.delay.survival(x_ms) };
        let inner = corners_ms.into_iter().flat_map(|x_ms| [at(x_ms - x_ms * 1e-12), at(x_ms)]);
        let mut pieces = vec![Tails { below: 0.0, above: 1.0 }];
        pieces.extend(inner.filter(|share| share.below < self.within));
        pieces.push(Tails { below: self.within, above: self.beyond });
        pieces
    }

    /// The integral of the quantile function over the density of the Beta variable.
    fn integral(&self, from: Tails, to: Tails) -> f64 {
        let width = to.below - from.below;
        if width <= 0.0 {
            return 0.0;
        }
        let (rank, above) = (f64::from(self.rank), f64::from(self.count - self.rank));
        let ln_norm = ln_beta(rank, above + 1.0);
        let integrand = |low: f64, high: f64| {
            let (u, s) = (from.below + width * low, to.above + width * high);
            let density = ((rank - 1.0) * u.ln() + above * s.ln() - ln_norm).exp();
            let delay_ms = if u < s { self.delay.quantile_ms(u) } else { self.delay.upper_quantile_ms(s) };
            delay_ms * density
        };
        mean_over_unit(integrand) * width
    }

    /// The `p` quantile in milliseconds. `p` is clamped to 0..=1.
    pub(super) fn quantile_ms(&self, p: f64) -> f64 {
        let share = match p {
            p if p <= 0.0 => 0.0,
            p if p >= 1.0 => self.within,
            p => self.beta.inverse_cdf(p * self.reach),
        };
        self.delay.quantile_ms(share)
    }

    #[cfg(test)]
    pub(super) fn cdf(&self, x_ms: f64) -> f64 {
        (self.beta.cdf(self.delay.cdf(x_ms)) / self.reach).min(1.0)
    }
}

/// Integrates `f` over (0, 1). `f` receives both x and 1 - x to preserve precision, and may have poles at the
/// endpoints.
///
/// Double exponential quadrature: Takahasi and Mori, "Double exponential formulas for numerical
/// integration", Publications of RIMS 9 (1974), with x = (1 + tanh(pi / 2 sinh t)) / 2.
fn mean_over_unit(f: impl Fn(f64, f64) -> f64) -> f64 {
    /// Steps per unit of t. This is enough for functions that are smooth except at the endpoints.
    const STEPS: i32 = 32;
    /// For larger t, the weights are below 10^-270.
    const LIMIT: i32 = 6;
    let term = |step: i32| {
        let t = f64::from(step) / f64::from(STEPS);
        let half = std::f64::consts::FRAC_PI_2 * t.sinh();
        let (low, high) = (1.0 / (1.0 + (-2.0 * half).exp()), 1.0 / (1.0 + (2.0 * half).exp()));
        let weight = std::f64::consts::PI * t.cosh() * low * high;
        if weight > 0.0 { weight * f(low, high) } else { 0.0 }
    };
    (-LIMIT * STEPS..=LIMIT * STEPS).map(term).sum::<f64>() / f64::from(STEPS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_integrals() {
        for (name, integral, exact) in [
            ("x^2", mean_over_unit(|x, _| x * x), 1.0 / 3.0),
            ("ln x", mean_over_unit(|x, _| x.ln()), -1.0),
            ("1 / sqrt(1 - x)", mean_over_unit(|_, rest| rest.powf(-0.5)), 2.0),
            ("(1 - x)^-0.9", mean_over_unit(|_, rest| rest.powf(-0.9)), 10.0),
        ] {
            assert!((integral - exact).abs() < 1e-9, "{name}: {integral}");
        }
    }
}
