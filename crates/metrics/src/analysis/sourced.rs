//! A result together with its source.

use serde::Serialize;

/// A result and its source, in order of precedence: a measurement always wins.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Sourced_{T}"))]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "source", content = "value", rename_all = "snake_case")]
pub enum Sourced<T> {
    /// Observed in this experiment.
    Measured(T),
    /// Computed from a trace or a model, for an event that did not occur.
    Estimated(T),
    /// Implied by the system's design or documentation, and not contradicted by the data.
    Documented(T),
    /// Not available, for the given reason.
    Unavailable(String),
}

impl<T> Sourced<T> {
    /// Returns the value, whatever its source.
    pub const fn value(&self) -> Option<&T> {
        match self {
            Self::Measured(value) | Self::Estimated(value) | Self::Documented(value) => Some(value),
            Self::Unavailable(_) => None,
        }
    }

    /// Returns the value only if it was measured.
    pub const fn measured(&self) -> Option<&T> {
        if let Self::Measured(value) = self { Some(value) } else { None }
    }

    /// Returns the reason why the value is unavailable.
    pub fn reason(&self) -> Option<&str> {
        if let Self::Unavailable(reason) = self { Some(reason) } else { None }
    }

    /// Returns the name of the source, as it appears in `answer.csv`.
    pub const fn source(&self) -> &'static str {
        match self {
            Self::Measured(_) => "measured",
            Self::Estimated(_) => "estimated",
            Self::Documented(_) => "documented",
            Self::Unavailable(_) => "unavailable",
        }
    }
}
