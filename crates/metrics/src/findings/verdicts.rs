//! The answers to the lab's three questions. Each enumeration is exhaustive, so every experiment has all three answers.

use serde::Serialize;

use super::{Convergence, ConvergenceState, FitVerdict, LatencyFit, LatencyTrend};
use crate::consistency::Mechanism;
use crate::latency::change::Direction;

/// The summary, the conclusions and the table of hypotheses all render these verdicts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[doc(hidden)]
pub struct Verdicts {
    pub latency: LatencyVerdict,
    pub consistency: ConsistencyVerdict,
    pub full_quorum: FullQuorumVerdict,
}

/// How did latency change with W, and why?
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[doc(hidden)]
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
    /// The runs do not show the rise that the theory predicts.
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
            Some(change) if change.predicted_rise_ms.is_some_and(|rise_ms| rise_ms.abs() < 1e-6) => Self::EqualDelays,
            Some(_) => Self::NoRiseShown,
        }
    }

    /// A sentence on the cause that can follow a statement of the trend. It is empty if the trend says everything.
    pub const fn statement(self) -> &'static str {
        match self {
            Self::Follows => "The wait for the W-th fastest follower explains the means.",
            Self::Limited => "The wait for the W-th fastest follower and a limit on throughput explain the means.",
            Self::Departs => "The wait for the W-th fastest follower does not explain the means.",
            Self::EqualDelays => "With these delays, the wait for a quorum does not depend on W.",
            Self::Rises | Self::Asynchronous | Self::NoRiseShown | Self::TooFewData => "",
        }
    }
}

/// Did the followers match the leader at every W and, if not, why?
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[doc(hidden)]
pub enum ConsistencyVerdict {
    /// No value diverged at any W that could be compared.
    Matched,
    NotCompared,
    /// An overwrite by an older write was recorded for every divergent value.
    Reordering,
    /// The race predicts the number of divergent values.
    ProbablyReordering,
    /// Only the W fastest followers store each write.
    Cancellation,
    /// Only W followers store each write, but not necessarily the fastest.
    QuorumOnly,
    /// Followers also missed writes to different keys in an integration test, which no race explains.
    MissedWrites,
    MostlyReordering,
    MostlyTimeouts,
    MostlyFailures,
    MostlyRestarts,
    Unknown,
}

impl ConsistencyVerdict {
    /// A sentence on the outcome, or on the cause if followers diverged.
    pub const fn statement(self) -> &'static str {
        match self {
            Self::Matched => "No follower value was found to diverge.",
            Self::NotCompared => "The followers' final values could not be compared with the leader's.",
            Self::Reordering => {
                "The cause was out-of-order arrival, which version checks or ordered replication prevent."
            }
            Self::ProbablyReordering => {
                "The likely cause was out-of-order arrival, which version checks or ordered replication prevent."
            }
            Self::Cancellation => "The likely cause was that the leader cancels replication at the quorum.",
            Self::QuorumOnly => "The likely cause was that only W followers store each write.",
            Self::MissedWrites => {
                "The likely cause was that followers miss writes, which version checks do not prevent."
            }
            Self::MostlyReordering => {
                "The largest share is attributed to out-of-order arrival, which version checks or ordered replication \
                 prevent."
            }
            Self::MostlyTimeouts => {
                "The most frequent cause was a replication timeout, which version checks do not prevent."
            }
            Self::MostlyFailures => {
                "The most frequent cause was a failed replication request, which version checks do not prevent."
            }
            Self::MostlyRestarts => {
                "The most frequent cause was a follower restart, which version checks do not prevent."
            }
            Self::Unknown => "The runs do not show the cause of every divergent value.",
        }
    }
}

/// Does W = N guarantee consistency in this configuration?
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "verdict", content = "mechanism", rename_all = "snake_case")]
#[doc(hidden)]
pub enum FullQuorumVerdict {
    Diverged,
    /// The followers matched, but a trace, a simulation or the race at another W shows that they need not.
    Luck,
    Guaranteed(Mechanism),
    /// The followers matched, and the configuration implies a guarantee, but there is no trace that confirms it.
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

    /// Whether W = N guarantees consistency. `None` if the runs prove neither answer.
    pub const fn is_sufficient(self) -> Option<bool> {
        match self {
            Self::Diverged | Self::Luck => Some(false),
            Self::Guaranteed(_) => Some(true),
            Self::Presumed(_) | Self::NotShown | Self::NotCompared | Self::NotRun => None,
        }
    }
}
