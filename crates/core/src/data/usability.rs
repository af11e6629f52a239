//! The decision on how far the latencies at one W can be used. `labctl-metrics` makes it, and `before.json` saves it.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usability {
    pub exclusion: Option<Exclusion>,
    pub correlation: Option<Correlation>,
}

/// Why the latency at one quorum is excluded from comparisons. With several reasons, the first is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Exclusion {
    /// A fault interrupted writes. Slow writes are more likely to be in flight, so the others are a biased sample.
    Interrupted,
    /// More than half of the writes failed. The survivors are typically the fastest writes.
    MostFailed,
    TooFewWrites,
}

/// Why the writes at one quorum are not independent samples. With several reasons, the first is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Correlation {
    BusyMachine,
    Queueing,
    Consecutive,
    /// Several rounds drew the same delays.
    RepeatedSeed,
}

impl Usability {
    /// The usability of a difference, which inherits the problems of both sides.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            exclusion: self.exclusion.into_iter().chain(other.exclusion).min(),
            correlation: self.correlation.into_iter().chain(other.correlation).min(),
        }
    }

    /// Why the writes give no confidence interval for a difference, in a clause that can follow "because".
    pub fn obstacle(self) -> Option<&'static str> {
        self.exclusion.map(Exclusion::reason).or(self.correlation.map(Correlation::reason))
    }
}

impl Exclusion {
    /// Describes the reason in a clause that can follow "because".
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Interrupted => "a fault interrupted writes",
            Self::MostFailed => "most writes failed",
            Self::TooFewWrites => "too few writes were acknowledged",
        }
    }
}

impl Correlation {
    /// Describes the reason in a clause that can follow "because".
    pub const fn reason(self) -> &'static str {
        match self {
            Self::BusyMachine => "the machine's CPUs were saturated",
            Self::Queueing => "under this load, latencies are correlated",
            Self::Consecutive => "the latencies of consecutive writes are correlated",
            Self::RepeatedSeed => "several rounds used the same seed",
        }
    }
}
