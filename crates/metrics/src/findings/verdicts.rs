//! The answers to the lab's three questions. Each enumeration is exhaustive, so every experiment has all three answers.

use serde::Serialize;

use super::{Convergence, ConvergenceState, FitVerdict, LatencyFit, LatencyTrend};
use crate::consistency::Mechanism;
use crate::latency::change::Direction;

/// The summary, the conclusions and the table of hypotheses all render these verdicts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Verdicts {
    pub latency: LatencyVerdict,
    pub consistency: ConsistencyVerdict,
    pub full_quorum: FullQuorumVerdict,
}

/// How did latency change with W, and why?
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LatencyVerdict {
    /// It rises, and the wait for the W-th fastest follower predicts the means.
    Follows,
    /// That wait predicts the means, except where a limit on throughput makes writes queue for longer.
    Limited,
    Departs,
    /// It rises, but the theory could not be tested.
    Rises,
    /// It does not rise, and the delays predict no rise.
    EqualDelays,
    /// The leader waits for no follower at any W.
    Asynchronous,
    /// No confidence interval confirms the rise that the theory predicts.
    NoRiseShown,
    TooFewData,
}

impl LatencyVerdict {
    /// The verdict for a leader that should wait for its quorum.
    pub fn of(trend: Option<&LatencyTrend>, fit: Option<&LatencyFit>) -> Self {
        let verdict = fit.map(|fit| fit.verdict);
        match trend.map(|trend| trend.whole) {
            _ if fit.is_some_and(|fit| fit.limit.is_some()) => Self::Limited,
            _ if verdict == Some(FitVerdict::Departs) => Self::Departs,
            None => Self::TooFewData,
            Some(change) if change.direction == Direction::Rise && verdict == Some(FitVerdict::Follows) => {
                Self::Follows
            }
            Some(change) if change.direction == Direction::Rise => Self::Rises,
            Some(change) if change.has_equal_delays() => Self::EqualDelays,
            Some(_) => Self::NoRiseShown,
        }
    }
}

/// Did the followers match the leader at every W and, if not, why?
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ConsistencyVerdict {
    /// No value diverged at any W that could be compared.
    Matched,
    /// No W could be compared, or no write succeeded.
    NotCompared,
    /// An overwrite by an older write was recorded for every divergent value.
    Reordering,
    /// The race predicts the number of divergent values.
    ProbablyReordering,
    /// Only the W fastest followers store each write.
    Cancellation,
    /// Only W followers store each write, but not necessarily the fastest.
    QuorumOnly,
    /// A follower or the leader also missed writes in an integration test whose writes to a key do not overlap.
    MissedWrites,
    MostlyReordering,
    MostlyTimeouts,
    MostlyFailures,
    MostlyRestarts,
    Unknown,
}

/// Does W = N by itself guarantee consistency? It never does: a guarantee always needs a mechanism as well.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "verdict", content = "mechanism", rename_all = "snake_case")]
pub enum FullQuorumVerdict {
    Diverged,
    /// The followers matched, but their design, a trace, a simulation or the race at another W shows that they need not.
    Luck,
    Guaranteed(Mechanism),
    /// The followers matched, and the configuration has a mechanism, but no trace shows that every message arrived.
    Presumed(Mechanism),
    /// The followers matched, and there is neither a mechanism nor a counterexample.
    NotShown,
    NotCompared,
    NotRun,
}

impl FullQuorumVerdict {
    /// The verdict from the finding at W = N alone.
    pub fn of(at_n: Option<&Convergence>) -> Self {
        let Some(finding) = at_n else { return Self::NotRun };
        match finding.state {
            ConvergenceState::Diverged => Self::Diverged,
            ConvergenceState::Unknown => Self::NotCompared,
            _ if finding.can_diverge() => Self::Luck,
            _ => finding.guarantee().map_or(Self::NotShown, Self::Guaranteed),
        }
    }

    /// Whether the followers had to converge at W = N, for whatever reason. `None` if the runs prove neither answer.
    pub const fn is_guaranteed(self) -> Option<bool> {
        match self {
            Self::Diverged | Self::Luck => Some(false),
            Self::Guaranteed(_) => Some(true),
            Self::Presumed(_) | Self::NotShown | Self::NotCompared | Self::NotRun => None,
        }
    }
}
