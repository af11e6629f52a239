//! Template variables that explain why followers matched the leader.

use labctl_metrics::Spacing;
use serde::Serialize;

use crate::layout::number::{compact_ms, count, grouped, listed};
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
    /// For example, `51 lost messages`: those that later writes replaced. Empty if there were none.
    replaced: String,
}

pub(super) fn matches(rows: &[SummaryRow]) -> Vec<Match> {
    let reasons = rows.iter().filter_map(|row| {
        Some((row.quorum, (row.match_cause?, row.convergence.is_some(), !row.consistency.absent.is_empty())))
    });
    let mut matches = Vec::new();
    for ((cause, is_guaranteed, is_partial), quorums) in group_quorums(reasons) {
        let own = rows.iter().filter(|row| quorums.contains(&row.quorum));
        let spacing = Spacing::total(own.clone().map(|row| row.spacing));
        let replaced: u64 = own.map(|row| row.replaced_messages).sum();
        matches.push(Match {
            quorums: listed(quorums),
            cause,
            is_guaranteed,
            is_partial,
            gap_ms: spacing.mean_gap_ms().map(compact_ms),
            spread_ms: compact_ms(spacing.delay_spread_us.as_ms()),
            overtaken: grouped(spacing.overtaken),
            messages: grouped(spacing.messages),
            replaced: if replaced > 0 { count(replaced, "lost message") } else { String::new() },
        });
    }
    matches
}
