//! The [`Distribution`] type and the trait that each distribution family implements.

use std::fmt;
use std::sync::Arc;

use super::parameter::{Millis, Number};

/// The distribution of a delay in milliseconds.
///
/// All methods use only basic arithmetic and the `libm` crate, so results are bit-identical across machines. Samples
/// are capped at one hour.
#[derive(Debug, Clone)]
pub struct Distribution {
    family: &'static Family,
    member: Arc<dyn Member>,
    extra: Millis,
}

/// A family of distributions. Parsing, formatting and validation are all derived from this description.
#[derive(Debug)]
pub struct Family {
    /// The name used in the text, TOML and JSON formats.
    pub name: &'static str,
    /// The family's parameters and constructor.
    pub parameters: Parameters,
}

/// The parameters of a family, with a constructor that builds a distribution from their values.
#[derive(Debug)]
pub enum Parameters {
    /// A fixed list of numbers.
    Numbers {
        /// A description for error messages, such as `two parameters, the bounds in ms`.
        in_words: &'static str,
        /// The parameters, in the order used by the text format.
        numbers: &'static [Number],
        /// The constructor. It expects one validated value per entry of `numbers`.
        new: fn(&[f64]) -> Result<Distribution, String>,
    },
    /// A table of delays, called `quantiles_ms` in TOML and JSON.
    Quantiles(fn(Vec<Millis>) -> Result<Distribution, String>),
    /// Other distributions, called `parts` in TOML and JSON.
    Parts(fn(Vec<Part>) -> Result<Distribution, String>),
}

/// The parameter values of one distribution. The variants mirror [`Parameters`].
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Values<'a> {
    /// Values in the order in which the family declares its parameters.
    Numbers(Vec<f64>),
    /// Quantiles in ascending order.
    Quantiles(&'a [Millis]),
    /// Mixture components in input order.
    Parts(&'a [Part]),
}

/// A weighted component of a mixture.
#[derive(Debug, Clone, PartialEq)]
pub struct Part {
    /// The weight relative to the other components.
    pub(super) weight: f64,
    pub(super) distribution: Distribution,
}

impl Part {
    const MIN_WEIGHT: f64 = 0.000_001;

    /// The valid range of a weight.
    pub const WEIGHT: Number = Number::plain("weight", "a weight", Self::MIN_WEIGHT, 1_000_000.0);

    /// Creates a component. Its weight is relative to the other components.
    ///
    /// # Errors
    /// Fails if the weight is out of range.
    pub fn new(weight: f64, distribution: Distribution) -> Result<Self, String> {
        Ok(Self { weight: Self::WEIGHT.check(weight)?, distribution })
    }

    /// The components that give `distribution` this weight: its own parts if it is a mixture, and otherwise itself.
    ///
    /// # Errors
    /// Fails if the weight is out of range.
    pub fn spread(weight: f64, distribution: Distribution) -> Result<Vec<Self>, String> {
        let Values::Parts(parts) = distribution.values() else {
            return Ok(vec![Self::new(weight, distribution)?]);
        };
        let total: f64 = parts.iter().map(|part| part.weight).sum();
        let mut spread = Vec::new();
        for part in parts {
            let share = (weight * part.weight / total).max(Self::MIN_WEIGHT);
            spread.push(Self::new(share, part.distribution.clone().plus(distribution.extra))?);
        }
        Ok(spread)
    }
}

/// One distribution of a family. Delays and quantiles are in milliseconds.
pub(super) trait Member: fmt::Debug + Send + Sync {
    /// The values of the family's parameters.
    fn values(&self) -> Values<'_>;

    /// A short description, such as `log-normal (median 5 ms, sigma 0.5)`.
    fn in_words(&self) -> String;

    /// Returns P(X <= `x_ms`).
    fn cdf(&self, x_ms: f64) -> f64;

    /// Returns P(X > `x_ms`). Override this if `1 - cdf` loses precision in the tail.
    fn survival(&self, x_ms: f64) -> f64 {
        1.0 - self.cdf(x_ms)
    }

    /// Returns the smallest delay whose CDF is at least `p`, for `p` between 0 and 1.
    fn quantile_ms(&self, p: f64) -> f64;

    /// Returns the delay exceeded with probability `s`. Override this if `1 - s` loses precision in the tail.
    fn upper_quantile_ms(&self, s: f64) -> f64 {
        self.quantile_ms(1.0 - s)
    }

    /// The maximum delay, or `None` if the distribution is unbounded.
    fn upper_bound_ms(&self) -> Option<f64> {
        None
    }

    /// Whether any single value has a nonzero probability.
    fn has_point_masses(&self) -> bool {
        false
    }

    /// The points at which the CDF is not differentiable.
    fn corners_ms(&self) -> Vec<f64> {
        Vec::new()
    }

    /// The bounds, if the distribution is uniform.
    fn as_uniform_ms(&self) -> Option<(f64, f64)> {
        None
    }

    /// Maps a uniform sample from (0, 1) to a delay. Override this if there is a faster method than the inverse CDF.
    fn draw_ms(&self, unit: f64) -> f64 {
        self.quantile_ms(unit)
    }

    /// Maps 64 random bits directly to microseconds. Returning `None` falls back to [`Member::draw_ms`].
    fn draw_us(&self, _bits: u64) -> Option<u32> {
        None
    }
}

/// One hour in microseconds.
const MAX_US: u32 = 3_600_000_000;

impl PartialEq for Distribution {
    fn eq(&self, other: &Self) -> bool {
        (self.extra, self.family.name) == (other.extra, other.family.name) && self.values() == other.values()
    }
}

impl Distribution {
    pub(super) fn new(family: &'static Family, member: impl Member + 'static) -> Self {
        Self { family, member: Arc::new(member), extra: Millis::ZERO }
    }

    /// The same distribution with `extra` added to each delay.
    #[must_use]
    pub fn plus(self, extra: Millis) -> Self {
        Self { extra: self.extra.saturating_add(extra), ..self }
    }

    /// The distribution's family.
    pub fn family(&self) -> &'static Family {
        self.family
    }

    /// The values of the family's parameters.
    pub(super) fn values(&self) -> Values<'_> {
        self.member.values()
    }

    /// The constant offset added to each delay.
    pub fn extra(&self) -> Millis {
        self.extra
    }

    /// A short description, such as `log-normal (median 5 ms, sigma 0.5) plus 2 ms`.
    pub fn in_words(&self) -> String {
        if self.as_constant_ms() == Some(0.0) {
            return "no delay".to_owned();
        }
        let words = self.member.in_words();
        if self.extra.is_zero() { words } else { format!("{words} plus {} ms", self.extra) }
    }

    /// The delay in milliseconds, if it is constant.
    pub fn as_constant_ms(&self) -> Option<f64> {
        let (min, max) = (self.quantile_ms(0.0), self.upper_bound_ms()?);
        (min == max).then_some(min)
    }

    /// The bounds in milliseconds of a uniform distribution.
    pub fn as_uniform_ms(&self) -> Option<(f64, f64)> {
        let (min, max) = self.member.as_uniform_ms()?;
        Some((min + self.extra.get(), max + self.extra.get()))
    }

    /// The maximum delay in milliseconds, or `None` if the distribution is unbounded.
    pub fn upper_bound_ms(&self) -> Option<f64> {
        Some(self.member.upper_bound_ms()? + self.extra.get())
    }

    /// Whether the distribution has no point masses.
    pub fn is_continuous(&self) -> bool {
        !self.member.has_point_masses()
    }

    /// The delays in milliseconds at which the CDF is not differentiable.
    pub fn corners_ms(&self) -> Vec<f64> {
        self.member.corners_ms().into_iter().map(|corner| corner + self.extra.get()).collect()
    }

    /// The probability of a delay of at most `x_ms`.
    pub fn cdf(&self, x_ms: f64) -> f64 {
        self.member.cdf(x_ms - self.extra.get())
    }

    /// The probability of a delay above `x_ms`: 1 - [`Self::cdf`], but exact in the tail.
    pub fn survival(&self, x_ms: f64) -> f64 {
        self.member.survival(x_ms - self.extra.get())
    }

    /// The smallest delay in milliseconds whose CDF is at least `p`, for `p` between 0 and 1.
    pub fn quantile_ms(&self, p: f64) -> f64 {
        self.with_offset(self.member.quantile_ms(p.clamp(0.0, 1.0)))
    }

    /// The delay in milliseconds that is exceeded with probability `s`. This is more precise in the tail than
    /// `quantile_ms(1.0 - s)`.
    pub fn upper_quantile_ms(&self, s: f64) -> f64 {
        self.with_offset(self.member.upper_quantile_ms(s.clamp(0.0, 1.0)))
    }

    /// Maps 64 uniform random bits to a delay in whole microseconds.
    pub fn pick_us(&self, bits: u64) -> u32 {
        if let Some(us) = self.member.draw_us(bits) {
            return self.extra.micros().saturating_add(us).min(MAX_US);
        }
        // The upper 53 bits select one of 2^53 equal subintervals of (0, 1). Use its midpoint.
        let unit = ((bits >> 11) as f64 + 0.5) / (1_u64 << 53) as f64;
        // The conversion saturates.
        (libm::round(self.draw_ms(unit) * 1_000.0) as u32).min(MAX_US)
    }

    /// Maps a uniform number from (0, 1) to a delay.
    pub(super) fn draw_ms(&self, unit: f64) -> f64 {
        self.with_offset(self.member.draw_ms(unit))
    }

    fn with_offset(&self, ms: f64) -> f64 {
        (ms + self.extra.get()).min(Millis::MAX)
    }
}

/// Formats a number with at most four decimal places, which is enough to distinguish network settings.
pub(super) fn short(value: f64) -> String {
    let text = format!("{value:.4}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}
