//! The consistency guarantees that can be checked from the clients' side.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A consistency guarantee. Each is checked per key.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Guarantee {
    /// Every operation appears to take effect at one instant between its start and its end.
    Linearizable,
    /// A read never returns a value older than a write that was acknowledged before the read started.
    NoStaleReads,
    /// A session never reads a value older than its own acknowledged write.
    ReadYourWrites,
    /// A session never reads a value older than one that it has already read.
    MonotonicReads,
}

impl Guarantee {
    pub const ALL: [Self; 4] = [Self::Linearizable, Self::NoStaleReads, Self::ReadYourWrites, Self::MonotonicReads];

    /// The name used in sentences, as in "a violation of linearizability".
    pub const fn noun(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizability",
            Self::NoStaleReads => "freshness",
            Self::ReadYourWrites => "read-your-writes",
            Self::MonotonicReads => "monotonic reads",
        }
    }

    /// The name used on the command line, in configuration files and in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::NoStaleReads => "no-stale-reads",
            Self::ReadYourWrites => "read-your-writes",
            Self::MonotonicReads => "monotonic-reads",
        }
    }
}

impl fmt::Display for Guarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Guarantee {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|guarantee| guarantee.name() == text.trim());
        found.ok_or_else(|| format!("expected one of {}", Self::ALL.map(Self::name).join(", ")))
    }
}
