//! Template variables that explain why followers matched the leader.

use labctl_metrics::Spacing;
use serde::Serialize;

use crate::layout::number::{compact_ms, count, fixed, grouped, listed};
use crate::model::Report;
use crate::prose::several_runs::group_quorums;
use crate::summary::{MatchCause, SummaryRow};

/// A race that predicts this many divergent values leaves none in fewer than 1% of experiments.
const MANY_VALUES: f64 = 5.0;

/// What the number of divergent values that the race predicts says about a match.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Outlook {
    /// Fewer than one value is predicted.
    FarApart,
    /// A few values are predicted, so chance may explain the match.
    Few,
    Prevented,
}

/// The quorums at which the followers matched for one reason.
#[derive(Serialize)]
pub(super) struct Match {
    quorums: String,
    cause: MatchCause,
    is_guaranteed: bool,
    /// Whether some follower could not be read, so that only the others are known to match.
    is_partial: bool,
    /// `far_apart`, `few` or `prevented`, and the divergent values that the race predicts at these quorums. `None` if
    /// the cause is known from a trace or the configuration, or if the delays are not known.
    outlook: Option<Outlook>,
    predicted: Option<String>,
    /// The mean time between the last two writes to a key. `None` if no key was written twice.
    gap_ms: Option<String>,
    /// The largest difference between two delays on one link.
    spread_ms: String,
    /// The messages that arrived after a newer write to their key, and all messages.
    overtaken: String,
    messages: String,
    /// For example, `51 lost messages`: those that later writes replaced. Empty if there were none.
    replaced: String,
}

pub(super) fn matches(report: &Report, rows: &[SummaryRow]) -> Vec<Match> {
    let reasons = rows.iter().filter_map(|row| {
        let is_partial = !row.consistency.absent.is_empty();
        Some((row.quorum, (row.match_cause?, outlook(report, rows, row), row.convergence.is_some(), is_partial)))
    });
    let mut matches = Vec::new();
    for ((cause, outlook, is_guaranteed, is_partial), quorums) in group_quorums(reasons) {
        let own = rows.iter().filter(|row| quorums.contains(&row.quorum));
        let spacing = Spacing::total(own.clone().map(|row| row.spacing));
        let replaced: u64 = own.map(|row| row.replaced_messages).sum();
        let last = report.causes.last_writes(|quorum| quorums.contains(&quorum));
        matches.push(Match {
            quorums: listed(quorums),
            cause,
            is_guaranteed,
            is_partial,
            outlook,
            predicted: outlook.and(last.predicted).map(|values| fixed(values, 1)),
            gap_ms: last.mean_gap_ms().map(compact_ms),
            spread_ms: compact_ms(spacing.delay_spread_us.as_ms()),
            overtaken: grouped(spacing.overtaken),
            messages: grouped(spacing.messages),
            replaced: if replaced > 0 { count(replaced, "lost message") } else { String::new() },
        });
    }
    matches
}

/// The matches at all quorums are judged together, because a mechanism that prevents the race does so at every W.
fn outlook(report: &Report, rows: &[SummaryRow], row: &SummaryRow) -> Option<Outlook> {
    if !matches!(row.match_cause, Some(MatchCause::KeepsNewest | MatchCause::Untraced)) {
        return None;
    }
    let matched = rows.iter().filter(|row| row.consistency.has_matched()).map(|row| row.quorum).collect::<Vec<_>>();
    let total = report.causes.last_writes(|quorum| matched.contains(&quorum)).predicted?;
    let own = report.causes.last_writes(|quorum| quorum == row.quorum).predicted?;
    if total >= MANY_VALUES && !report.has_race() {
        Some(Outlook::Prevented)
    } else if own < 1.0 {
        Some(Outlook::FarApart)
    } else {
        Some(Outlook::Few)
    }
}
