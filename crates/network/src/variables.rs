//! Parsers for individual environment variables.

use std::net::SocketAddr;
use std::str::FromStr;
use std::time::Duration;

use labctl_text::truncated;

use crate::clock::MAX_DURATION;
use crate::delay::Distribution;

/// A missing or invalid environment variable. The message is a single line.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct VariableError(pub String);

impl VariableError {
    /// Reports that a required variable is not set.
    pub fn missing(name: &str, expected: &str) -> Self {
        Self(format!("{name} is not set: expected {expected}"))
    }

    /// Reports an invalid variable. `value` is the offending part of its value.
    pub fn unexpected(name: &str, value: &str, expected: &str) -> Self {
        Self(format!("{name}={value:?} is not accepted: expected {expected}"))
    }

    /// Reports an invalid delay setting, such as a malformed distribution.
    pub fn delay(name: &str, value: &str, reason: &str) -> Self {
        // Truncate the value, because a quantile table can be very long.
        let value = truncated(value, 60);
        Self(format!("{name}={value:?} is not accepted: {reason}"))
    }
}

/// Wraps a function that looks up environment variables. Blank values are treated as unset, because Compose substitutes
/// an empty string for an undefined variable.
pub struct Variables<'a>(pub &'a dyn Fn(&str) -> Option<String>);

impl Variables<'_> {
    /// Returns the trimmed value of a variable.
    pub fn text(&self, name: &str) -> Option<String> {
        let text = (self.0)(name)?;
        let text = text.trim();
        (!text.is_empty()).then(|| text.to_owned())
    }

    /// Parses a variable with `parse`. If that returns `None`, the error message includes `expected`.
    pub fn get<T>(
        &self,
        name: &str,
        expected: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, VariableError> {
        let Some(text) = self.text(name) else { return Ok(None) };
        parse(&text).map(Some).ok_or_else(|| VariableError::unexpected(name, &text, expected))
    }

    /// Like [`Self::get`], using the type's `FromStr` implementation.
    pub fn parsed<T: FromStr>(&self, name: &str, expected: &str) -> Result<Option<T>, VariableError> {
        self.get(name, expected, |text| text.parse().ok())
    }

    /// Parses a listen address.
    pub fn address(&self, name: &str) -> Result<Option<SocketAddr>, VariableError> {
        self.parsed(name, "an IP address and a port, such as 0.0.0.0:8000")
    }

    /// Parses a timeout given in seconds.
    pub fn timeout(&self, name: &str) -> Result<Option<Duration>, VariableError> {
        self.get(name, "a number of seconds above 0 and at most 3600", |text| {
            let seconds: f64 = text.parse().ok()?;
            // Comparisons with NaN are false, so this refuses NaN as well.
            let in_range = seconds > 0.0 && seconds <= MAX_DURATION.as_secs_f64();
            in_range.then(|| Duration::from_secs_f64(seconds).max(Duration::from_micros(1)))
        })
    }

    /// Parses the seed of the injected delays.
    pub fn delay_seed(&self) -> Result<Option<u64>, VariableError> {
        self.parsed("DELAY_SEED", "an integer from 0 to 18446744073709551615")
    }

    /// Parses the coherence time, during which the delay of an ordered link stays constant.
    pub fn coherence(&self) -> Result<Option<Duration>, VariableError> {
        self.get("REPLICATION_COHERENCE_MS", "a number of milliseconds from 0.001 to 3600000", |text| {
            delay_us(text).filter(|us| *us > 0).map(|us| Duration::from_micros(us.into()))
        })
    }

    /// Parses a delay distribution, such as `uniform(0,1000)`.
    pub fn distribution(&self, name: &str) -> Result<Option<Distribution>, VariableError> {
        let parse = |text: String| text.parse().map_err(|reason: String| VariableError::delay(name, &text, &reason));
        self.text(name).map(parse).transpose()
    }
}

/// Parses a delay of at most one hour, given in milliseconds, and returns it in microseconds.
pub fn delay_us(text: &str) -> Option<u32> {
    let millis: f64 = text.parse().ok()?;
    let longest = MAX_DURATION.as_secs_f64() * 1_000.0;
    let in_range = millis >= 0.0 && millis <= longest;
    // The maximum of 3.6e9 microseconds fits in a `u32`.
    in_range.then(|| (millis * 1_000.0).round() as u32)
}
