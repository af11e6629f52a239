//! The argument that decided a claim. `templates/hypotheses.md` has a branch for each variant.

use serde::Serialize;

use crate::consistency::Mechanism;
use crate::latency::change::LatencyChange;
use labctl_core::config::ExperimentName;
use labctl_core::data::Correlation;

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Grounds {
    NothingWritten,
    /// The quorums that the claim is about were not run, or their latency is not usable.
    MissingQuorums,
    /// The change over the whole range, followed by one that contradicts the claim or leaves it open, if there is one.
    Changes {
        changes: Vec<LatencyChange>,
        smallest_step: Option<LatencyChange>,
        /// The quorums whose mean was shown to be between those of W = 1 and W = N.
        between: Vec<u32>,
    },
    ZeroMedian,
    Tails {
        obstacle: Option<TailObstacle>,
        correlation: Option<Correlation>,
    },
    Diverged {
        quorums: Vec<u32>,
    },
    /// No follower diverged. Consecutive quorums with the same outcome share an entry.
    NoneDiverged {
        outcomes: Vec<(Vec<u32>, QuorumOutcome)>,
    },
    /// The report's answer on W = N.
    FullQuorum,
    /// A mechanism makes this W enough. `experiment` is `None` for the experiment of the report.
    EnoughBelowN {
        experiment: Option<ExperimentName>,
        quorum: u32,
        mechanism: Mechanism,
    },
    NoneEnough {
        quorums: Vec<u32>,
    },
    NeitherShown,
    /// The quorums at which ordered links failed, guaranteed convergence, or could not be tested.
    Ordered {
        diverged: Vec<u32>,
        guaranteed: Vec<u32>,
        untested: Vec<u32>,
        costs: Vec<OrderingCost>,
        is_free: bool,
    },
}

/// Why two tails cannot be compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum TailObstacle {
    NoTail,
    Correlated,
    TooFewWrites,
    Overlap,
}

/// The outcome at a W at which no follower diverged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum QuorumOutcome {
    Unknown,
    Guaranteed { mechanism: Mechanism },
    Matched { is_partial: bool, doubt: MatchDoubt, overwritten: u64 },
}

/// The strongest reason why a match is no guarantee.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MatchDoubt {
    Overwritten,
    SimulationDiverged,
    RacePossible,
    NoMechanism,
}

/// The predicted mean latency over ordered and over independent links.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct OrderingCost {
    pub quorum: u32,
    pub ordered_ms: f64,
    pub independent_ms: f64,
}
