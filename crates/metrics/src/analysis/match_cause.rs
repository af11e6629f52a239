//! Why the followers matched the leader at one quorum.

use labctl_core::data::OneKey;
use labctl_core::model::LinkOrder;
use serde::Serialize;

use crate::{Convergence, ExperimentAnalysis, FollowerOrder, FullQuorumVerdict, Mechanism, RunAnalysis, Spacing};

/// Why no value diverged. Whether the cause is also a guarantee depends on the state of the finding.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MatchCause {
    /// Followers ignore a write that is older than the stored one.
    Versions,
    /// Followers receive writes in the leader's order.
    OrderedLinks,
    /// No key was written twice.
    WrittenOnce,
    /// A write to a key started only after the previous one had reached every follower.
    NoOverlap,
    /// The leader resends missed writes.
    CaughtUp,
    /// A user's node kept the newest write in the `one-key` test.
    KeepsNewest,
    /// The trace shows that no message was overtaken.
    InOrder,
    /// Messages were overtaken, but no stale value remained at the end.
    Chance,
    /// The nodes ended without data. Only labctl 0.5 and earlier call that a match.
    Empty,
    /// The order of arrival was not recorded.
    Untraced,
}

impl MatchCause {
    /// Returns `None` unless the followers matched.
    pub(super) fn of(
        analysis: &ExperimentAnalysis,
        run: &RunAnalysis,
        finding: &Convergence,
        spacing: Spacing,
    ) -> Option<Self> {
        if !finding.has_matched() {
            return None;
        }
        if let Some(mechanism) = finding.guarantee() {
            return Some(mechanism.into());
        }
        let is_traced = spacing.messages > 0;
        let is_spaced = analysis.verdicts().full_quorum == FullQuorumVerdict::Presumed(Mechanism::NoOverlap);
        if is_spaced && !is_traced && run.quorum == run.followers() {
            return Some(Self::NoOverlap);
        }
        let has_ordered_links = run.manifest.config.link_order() == LinkOrder::Ordered;
        let cause = if analysis.ordering() == FollowerOrder::Log {
            Self::OrderedLinks
        } else if spacing.rewrites == 0 && !run.is_append_log() {
            Self::WrittenOnce
        } else if finding.overwritten > Some(0) {
            Self::Chance
        } else if analysis.ordering() == FollowerOrder::Version {
            Self::Versions
        } else if (is_traced && has_ordered_links && spacing.overtaken == 0) || analysis.declares_ordered_links() {
            Self::OrderedLinks
        } else if analysis.one_key == Some(OneKey::Converged) && analysis.ordering() != FollowerOrder::Arrival {
            Self::KeepsNewest
        } else if !is_traced {
            Self::Untraced
        } else if spacing.overtaken == 0 {
            Self::InOrder
        } else {
            Self::Chance
        };
        Some(cause)
    }
}

impl From<Mechanism> for MatchCause {
    fn from(mechanism: Mechanism) -> Self {
        match mechanism {
            Mechanism::Versions => Self::Versions,
            Mechanism::OrderedLinks => Self::OrderedLinks,
            Mechanism::WrittenOnce => Self::WrittenOnce,
            Mechanism::NoOverlap => Self::NoOverlap,
            Mechanism::CaughtUp => Self::CaughtUp,
        }
    }
}
