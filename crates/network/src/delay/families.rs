//! The registry of distribution families, and the families that have a closed form.

use labctl_text::{list_of_choices, truncated};

use super::distribution::{Distribution, Family, Member, Parameters, Values, short};
use super::parameter::Number;
use super::{empirical, mixture, normal, uniform};

/// All families, in the order in which error messages list them.
pub static FAMILIES: &[&Family] =
    &[&CONSTANT, &uniform::FAMILY, &EXPONENTIAL, &LOGNORMAL, &PARETO, &WEIBULL, &empirical::FAMILY, &mixture::FAMILY];

impl Family {
    /// Looks up a family by name.
    ///
    /// # Errors
    /// Fails if the name is unknown. The message lists the valid names.
    pub fn named(name: &str) -> Result<&'static Self, String> {
        FAMILIES.iter().copied().find(|family| family.name == name).ok_or_else(|| {
            let names = list_of_choices(FAMILIES.iter().map(|family| family.name));
            format!("a distribution must be {names}, not `{}`", truncated(name, MAX_QUOTED_CHARS))
        })
    }
}

/// The most input that an error message quotes.
pub(super) const MAX_QUOTED_CHARS: usize = 60;

static CONSTANT: Family = Family {
    name: "constant",
    parameters: Parameters::Numbers {
        in_words: "one parameter, the delay in ms",
        numbers: &[Number::delay("ms")],
        new: |values| Ok(Distribution::new(&CONSTANT, Constant { ms: values[0] })),
    },
};

#[derive(Debug)]
struct Constant {
    ms: f64,
}

impl Member for Constant {
    fn values(&self) -> Values<'_> {
        Values::Numbers(vec![self.ms])
    }

    fn in_words(&self) -> String {
        format!("always {} ms", self.ms)
    }

    fn cdf(&self, x_ms: f64) -> f64 {
        f64::from(u8::from(x_ms >= self.ms))
    }

    fn quantile_ms(&self, _p: f64) -> f64 {
        self.ms
    }

    fn upper_bound_ms(&self) -> Option<f64> {
        Some(self.ms)
    }

    fn has_point_masses(&self) -> bool {
        true
    }

    fn corners_ms(&self) -> Vec<f64> {
        vec![self.ms]
    }
}

/// Models queueing delays and other memoryless waits.
static EXPONENTIAL: Family = Family {
    name: "exponential",
    parameters: Parameters::Numbers {
        in_words: "one parameter, the mean in ms",
        numbers: &[Number::scale("mean_ms")],
        new: |values| Ok(Distribution::new(&EXPONENTIAL, Exponential { mean_ms: values[0] })),
    },
};

#[derive(Debug)]
struct Exponential {
    mean_ms: f64,
}

impl Member for Exponential {
    fn values(&self) -> Values<'_> {
        Values::Numbers(vec![self.mean_ms])
    }

    fn in_words(&self) -> String {
        format!("exponential (mean {} ms)", short(self.mean_ms))
    }

    fn cdf(&self, x_ms: f64) -> f64 {
        -libm::expm1(-x_ms.max(0.0) / self.mean_ms)
    }

    fn survival(&self, x_ms: f64) -> f64 {
        libm::exp(-x_ms.max(0.0) / self.mean_ms)
    }

    fn quantile_ms(&self, p: f64) -> f64 {
        -self.mean_ms * libm::log1p(-p)
    }

    fn upper_quantile_ms(&self, s: f64) -> f64 {
        -self.mean_ms * libm::log(s)
    }

    fn corners_ms(&self) -> Vec<f64> {
        vec![0.0]
    }
}

/// Fits the round-trip times of most networks.
static LOGNORMAL: Family = Family {
    name: "lognormal",
    parameters: Parameters::Numbers {
        in_words: "two parameters, the median in ms and sigma",
        numbers: &[Number::scale("median_ms"), Number::plain("sigma", "sigma", 0.001, 5.0)],
        new: |values| Ok(Distribution::new(&LOGNORMAL, Lognormal { median_ms: values[0], sigma: values[1] })),
    },
};

/// The logarithm of the delay is normally distributed.
#[derive(Debug)]
struct Lognormal {
    /// The median, e^mu.
    median_ms: f64,
    /// The standard deviation of the natural logarithm.
    sigma: f64,
}

impl Lognormal {
    /// Returns the z-score of `ln(x_ms)`. `x_ms` must be positive.
    fn standard_score(&self, x_ms: f64) -> f64 {
        libm::log(x_ms / self.median_ms) / self.sigma
    }

    /// The quantile of `p` divided by the median.
    fn factor(&self, p: f64) -> f64 {
        match p {
            p if p <= 0.0 => 0.0,
            p if p >= 1.0 => f64::INFINITY,
            p => libm::exp(self.sigma * normal::quantile(p)),
        }
    }
}

impl Member for Lognormal {
    fn values(&self) -> Values<'_> {
        Values::Numbers(vec![self.median_ms, self.sigma])
    }

    fn in_words(&self) -> String {
        format!("log-normal (median {} ms, sigma {})", short(self.median_ms), short(self.sigma))
    }

    fn cdf(&self, x_ms: f64) -> f64 {
        if x_ms <= 0.0 { 0.0 } else { normal::cdf(self.standard_score(x_ms)) }
    }

    fn survival(&self, x_ms: f64) -> f64 {
        if x_ms <= 0.0 { 1.0 } else { normal::cdf(-self.standard_score(x_ms)) }
    }

    fn quantile_ms(&self, p: f64) -> f64 {
        self.median_ms * self.factor(p)
    }

    fn upper_quantile_ms(&self, s: f64) -> f64 {
        self.median_ms / self.factor(s)
    }
}

/// Models delays with a power-law tail.
static PARETO: Family = Family {
    name: "pareto",
    parameters: Parameters::Numbers {
        in_words: "two parameters, the minimum in ms and the shape",
        // The shape must exceed 1 for the mean to be finite.
        numbers: &[
            Number::scale("min_ms"),
            Number::plain("shape", "the shape of a Pareto distribution", 1.01, 1_000.0),
        ],
        new: |values| Ok(Distribution::new(&PARETO, Pareto { min_ms: values[0], shape: values[1] })),
    },
};

#[derive(Debug)]
struct Pareto {
    /// The scale parameter, x_m.
    min_ms: f64,
    /// The exponent of the tail, alpha.
    shape: f64,
}

impl Member for Pareto {
    fn values(&self) -> Values<'_> {
        Values::Numbers(vec![self.min_ms, self.shape])
    }

    fn in_words(&self) -> String {
        format!("Pareto (from {} ms, shape {})", short(self.min_ms), short(self.shape))
    }

    fn cdf(&self, x_ms: f64) -> f64 {
        1.0 - self.survival(x_ms)
    }

    fn survival(&self, x_ms: f64) -> f64 {
        libm::pow(self.min_ms / x_ms.max(self.min_ms), self.shape)
    }

    fn quantile_ms(&self, p: f64) -> f64 {
        self.upper_quantile_ms(1.0 - p)
    }

    fn upper_quantile_ms(&self, s: f64) -> f64 {
        self.min_ms * libm::pow(s, -1.0 / self.shape)
    }

    fn corners_ms(&self) -> Vec<f64> {
        vec![self.min_ms]
    }
}

/// With a shape below 1, the tail is heavier than exponential but lighter than Pareto. With a shape above 1, delays
/// cluster around a typical value.
static WEIBULL: Family = Family {
    name: "weibull",
    parameters: Parameters::Numbers {
        in_words: "two parameters, the scale in ms and the shape",
        numbers: &[
            Number::scale("scale_ms"),
            Number::plain("shape", "the shape of a Weibull distribution", 0.1, 100.0),
        ],
        new: |values| Ok(Distribution::new(&WEIBULL, Weibull { scale_ms: values[0], shape: values[1] })),
    },
};

#[derive(Debug)]
struct Weibull {
    /// The delay that is exceeded with probability 1/e, whatever the shape.
    scale_ms: f64,
    /// The shape parameter, k. A shape of 1 gives the exponential distribution.
    shape: f64,
}

impl Weibull {
    /// The cumulative hazard, -ln P(X > `x_ms`).
    fn hazard(&self, x_ms: f64) -> f64 {
        libm::pow(x_ms.max(0.0) / self.scale_ms, self.shape)
    }

    /// The inverse of [`Weibull::hazard`].
    fn at_hazard(&self, hazard: f64) -> f64 {
        self.scale_ms * libm::pow(hazard, 1.0 / self.shape)
    }
}

impl Member for Weibull {
    fn values(&self) -> Values<'_> {
        Values::Numbers(vec![self.scale_ms, self.shape])
    }

    fn in_words(&self) -> String {
        format!("Weibull (scale {} ms, shape {})", short(self.scale_ms), short(self.shape))
    }

    fn cdf(&self, x_ms: f64) -> f64 {
        -libm::expm1(-self.hazard(x_ms))
    }

    fn survival(&self, x_ms: f64) -> f64 {
        libm::exp(-self.hazard(x_ms))
    }

    fn quantile_ms(&self, p: f64) -> f64 {
        self.at_hazard(-libm::log1p(-p))
    }

    fn upper_quantile_ms(&self, s: f64) -> f64 {
        self.at_hazard(-libm::log(s))
    }

    fn corners_ms(&self) -> Vec<f64> {
        vec![0.0]
    }
}
