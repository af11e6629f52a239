//! Distribution parameters and their valid ranges, shared by all formats.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The description of a numeric parameter.
#[derive(Debug, Clone, Copy)]
pub struct Number {
    /// The TOML and JSON key. For a value in milliseconds, it is `ms` or ends in `_ms`.
    pub key: &'static str,
    /// The name used in error messages.
    label: &'static str,
    unit: &'static str,
    pub(super) min: f64,
    pub(super) max: f64,
}

impl Number {
    /// A delay in milliseconds, at most an hour.
    pub const fn delay(key: &'static str) -> Self {
        Self { key, label: "a delay in ms", unit: " of milliseconds", min: 0.0, max: Millis::MAX }
    }

    /// A scale parameter such as the mean, between 0.001 ms and one hour.
    pub const fn scale(key: &'static str) -> Self {
        Self { label: "a positive delay in ms", min: 0.001, ..Self::delay(key) }
    }

    /// A dimensionless parameter with inclusive bounds. Error messages refer to it as `label`.
    pub const fn plain(key: &'static str, label: &'static str, min: f64, max: f64) -> Self {
        Self { key, label, unit: "", min, max }
    }

    /// Describes the valid range, as a phrase that can follow "must be".
    pub fn accepted(&self) -> String {
        format!("a number{} from {} to {}", self.unit, self.min, self.max)
    }

    /// Validates `value` and returns it.
    ///
    /// # Errors
    /// Fails if the value is NaN or out of range. The message states the valid range.
    pub fn check(&self, value: f64) -> Result<f64, String> {
        // Comparisons with NaN are false, so this refuses NaN as well.
        if (self.min..=self.max).contains(&value) {
            // Adding zero turns -0 into 0.
            Ok(value + 0.0)
        } else {
            Err(format!("{} must be {} to {}, not {value}", self.label, self.min, self.max))
        }
    }
}

/// A delay in milliseconds, at most an hour.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd, Default, Serialize, Deserialize)]
#[serde(try_from = "f64", into = "f64")]
pub struct Millis(f64);

impl Millis {
    /// The smallest accepted value.
    pub const MIN: f64 = 0.0;
    /// The largest accepted value, an hour.
    pub const MAX: f64 = 3_600_000.0;
    /// No delay.
    pub const ZERO: Self = Self(0.0);

    /// Returns the delay in milliseconds.
    pub const fn get(self) -> f64 {
        self.0
    }

    /// Adds two delays, capping the sum at one hour.
    #[must_use]
    pub fn saturating_add(self, other: Self) -> Self {
        Self((self.0 + other.0).min(Self::MAX))
    }

    /// Returns the delay rounded to microseconds.
    pub fn micros(self) -> u32 {
        // The maximum of 3.6e9 fits in a `u32`.
        libm::round(self.0 * 1_000.0) as u32
    }

    /// Whether the delay is zero.
    pub fn is_zero(&self) -> bool {
        self.0 == 0.0
    }
}

impl TryFrom<f64> for Millis {
    type Error = String;

    fn try_from(value: f64) -> Result<Self, String> {
        Number::delay("ms").check(value).map(Self)
    }
}

impl From<Millis> for f64 {
    fn from(value: Millis) -> Self {
        value.0
    }
}

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}
