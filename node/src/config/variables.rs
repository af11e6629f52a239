//! Parsers for individual environment variables.

use std::fmt;
use std::net::SocketAddr;
use std::str::FromStr;
use std::time::Duration;

use axum::http::Uri;

use crate::clock::MAX_DURATION;
use crate::delay::Distribution;

/// A missing or invalid environment variable. The message is a single line.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct VariableError(pub(super) String);

impl VariableError {
    /// Reports that a required variable is not set.
    pub(crate) fn missing(name: &str, expected: &str) -> Self {
        Self(format!("{name} is not set: expected {expected}"))
    }

    /// Reports an invalid variable. `value` is the offending part of its value.
    pub(crate) fn unexpected(name: &str, value: &str, expected: &str) -> Self {
        Self(format!("{name}={value:?} is not accepted: expected {expected}"))
    }

    /// Reports an invalid delay setting, such as a malformed distribution.
    pub(super) fn delay(name: &str, value: &str, reason: &str) -> Self {
        // Truncate the value, because a quantile table can be very long.
        let value: String = value.chars().take(60).collect();
        Self(format!("{name}={value:?} is not accepted: {reason}"))
    }
}

/// Wraps a function that looks up environment variables. Blank values are treated as unset, because Compose substitutes
/// an empty string for an undefined variable.
pub(crate) struct Variables<'a>(pub(crate) &'a dyn Fn(&str) -> Option<String>);

impl Variables<'_> {
    /// Returns the trimmed value of a variable.
    pub(crate) fn text(&self, name: &str) -> Option<String> {
        let text = (self.0)(name)?;
        let text = text.trim();
        (!text.is_empty()).then(|| text.to_owned())
    }

    /// Parses a variable with `parse`. If that returns `None`, the error message includes `expected`.
    pub(crate) fn get<T>(
        &self,
        name: &str,
        expected: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, VariableError> {
        let Some(text) = self.text(name) else { return Ok(None) };
        parse(&text).map(Some).ok_or_else(|| VariableError::unexpected(name, &text, expected))
    }

    /// Like [`Self::get`], using the type's `FromStr` implementation.
    pub(crate) fn parsed<T: FromStr>(&self, name: &str, expected: &str) -> Result<Option<T>, VariableError> {
        self.get(name, expected, |text| text.parse().ok())
    }

    /// Parses a listen address.
    pub(super) fn address(&self, name: &str) -> Result<Option<SocketAddr>, VariableError> {
        self.parsed(name, "an IP address and a port, such as 0.0.0.0:8000")
    }

    /// Parses a timeout given in seconds.
    pub(super) fn timeout(&self, name: &str) -> Result<Option<Duration>, VariableError> {
        self.get(name, "a number of seconds above 0 and at most 3600", |text| {
            let seconds: f64 = text.parse().ok()?;
            // Comparisons with NaN are false, so this refuses NaN as well.
            let in_range = seconds > 0.0 && seconds <= MAX_DURATION.as_secs_f64();
            in_range.then(|| Duration::from_secs_f64(seconds).max(Duration::from_micros(1)))
        })
    }

    pub(crate) fn delay_seed(&self) -> Result<Option<u64>, VariableError> {
        self.parsed("DELAY_SEED", "an integer from 0 to 18446744073709551615")
    }

    /// Parses the coherence time, during which the delay of an ordered link stays constant.
    pub(crate) fn coherence(&self) -> Result<Option<Duration>, VariableError> {
        self.get("REPLICATION_COHERENCE_MS", "a number of milliseconds from 0.001 to 3600000", |text| {
            delay_us(text).filter(|us| *us > 0).map(|us| Duration::from_micros(us.into()))
        })
    }

    pub(crate) fn distribution(&self, name: &str) -> Result<Option<Distribution>, VariableError> {
        let parse = |text: String| text.parse().map_err(|reason: String| VariableError::delay(name, &text, &reason));
        self.text(name).map(parse).transpose()
    }
}

/// Parses a delay of at most one hour, given in milliseconds, and returns it in microseconds.
pub(super) fn delay_us(text: &str) -> Option<u32> {
    let millis: f64 = text.parse().ok()?;
    let longest = MAX_DURATION.as_secs_f64() * 1_000.0;
    let in_range = millis >= 0.0 && millis <= longest;
    // The maximum of 3.6e9 microseconds fits in a `u32`.
    in_range.then(|| (millis * 1_000.0).round() as u32)
}

/// A URL of the form `http://host:port`, without a path, query or user name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct BaseUrl(String);

impl BaseUrl {
    /// Parses a base URL, ignoring one trailing slash.
    pub fn parse(text: &str) -> Option<Self> {
        // `Uri` would silently drop a fragment.
        if text.contains(['#', '?', '@']) {
            return None;
        }
        let uri: Uri = text.parse().ok()?;
        let authority = uri.authority()?;
        let host = authority.host();
        let valid = uri.scheme_str() == Some("http")
            && matches!(uri.path(), "" | "/")
            && !host.is_empty()
            && (authority.port_u16().is_some_and(|port| port > 0) || authority.as_str() == host);
        valid.then(|| Self(format!("http://{authority}")))
    }

    /// Returns the `host:port` to connect to. The port defaults to 80.
    pub fn address(&self) -> String {
        let authority = self.host();
        let has_port = authority.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        if has_port { authority.to_owned() } else { format!("{authority}:80") }
    }

    /// Returns the host and optional port as written in the URL.
    pub fn host(&self) -> &str {
        self.0.trim_start_matches("http://")
    }
}

impl fmt::Display for BaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
