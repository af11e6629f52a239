//! Template variables that explain why followers matched the leader.

use labctl_metrics::Spacing;
use serde::Serialize;

use crate::layout::number::{compact_ms, grouped, listed};
use crate::prose::several_runs::group_quorums;
use crate::summary::{MatchCause, SummaryRow};

/// The quorums at which the followers matched for one reason.
#[derive(Serialize)]
pub(super) struct Match {
    quorums: String,
    cause: MatchCause,
    is_guaranteed: bool,
    /// Whether some follower could not be read, so that only the others are known to match.
    is_partial: bool,
    /// The mean time between writes to one key. `None` if no key was written twice.
    gap_ms: Option<String>,
    /// The largest difference between two delays on one link.
    spread_ms: String,
    /// The messages that arrived after a newer write to their key, and all messages.
    overtaken: String,
    messages: String,
}

pub(super) fn matches(rows: &[SummaryRow]) -> Vec<Match> {
    let reasons = rows.iter().filter_map(|row| {
        Some((row.quorum, (row.match_cause?, row.convergence.is_some(), !row.consistency.absent.is_empty())))
    });
    let mut matches = Vec::new();
    for ((cause, is_guaranteed, is_partial), quorums) in group_quorums(reasons) {
        let spacing = Spacing::total(rows.iter().filter(|row| quorums.contains(&row.quorum)).map(|row| row.spacing));
        matches.push(Match {
            quorums: listed(quorums),
            cause,
            is_guaranteed,
            is_partial,
            gap_ms: spacing.mean_gap_ms().map(compact_ms),
            spread_ms: compact_ms(spacing.delay_spread_us.as_ms()),
            overtaken: grouped(spacing.overtaken),
            messages: grouped(spacing.messages),
        });
    }
    matches
}
