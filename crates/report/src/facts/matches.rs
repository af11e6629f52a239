//! Template variables that explain why followers matched the leader.

use labctl_metrics::{ExperimentAnalysis, MatchCause, Mechanism, Outlook, RunAnalysis, Spacing, SummaryRow};
use labctl_text::{count, grouped, listed};
use serde::Serialize;

use crate::layout::number::{compact_ms, fixed};
use crate::prose::several_runs::group_quorums;

/// The quorums at which the followers matched for one reason.
#[derive(Serialize)]
pub(super) struct Match {
    quorums: String,
    includes_n: bool,
    cause: MatchCause,
    /// Whether the cause is `versions`, but the trace shows that the version checks had no message to ignore.
    has_idle_versions: bool,
    is_guaranteed: bool,
    /// The mechanism of a guaranteed match, as a clause that can follow "because".
    guarantee: Option<&'static str>,
    /// Whether some follower could not be read, so that only the others are known to match.
    is_partial: bool,
    /// `far_apart`, `few`, `prevented`, `unexplained` or `improbable`, and the divergent values that the race predicts at
    /// these quorums. `None` if the cause is known from a trace or the configuration, or if the delays are not known.
    outlook: Option<Outlook>,
    predicted: Option<String>,
    /// The runs at these quorums, over which `predicted` is summed, and the values that they compared.
    runs: usize,
    compared: String,
    /// The mean time between the last two writes to a key. `None` if no key was written twice.
    gap_ms: Option<String>,
    /// The largest difference between two delays on one link.
    spread_ms: String,
    /// The messages that arrived after a newer write to their key, and all messages.
    overtaken: String,
    messages: String,
    /// For example, `51 lost messages`: those that later writes replaced. It starts with `at least` if a node lost its
    /// trace, and is empty if there were none.
    replaced: String,
    /// Whether the leader's catch-up resent writes, which `overtaken` and `messages` omit.
    has_resent_writes: bool,
}

/// Unless `separates_idle` is set, `has_idle_versions` is always false.
pub(super) fn matches(analysis: &ExperimentAnalysis, rows: &[SummaryRow], separates_idle: bool) -> Vec<Match> {
    let reasons = rows.iter().filter_map(|row| {
        let is_partial = !row.consistency.absent.is_empty();
        let is_idle = separates_idle && row.has_idle_versions && row.match_cause == Some(MatchCause::Versions);
        Some((row.quorum, (row.match_cause?, is_idle, outlook(analysis, row), row.convergence, is_partial)))
    });
    let mut matches = Vec::new();
    for ((cause, has_idle_versions, outlook, mechanism, is_partial), quorums) in group_quorums(reasons) {
        let own = rows.iter().filter(|row| quorums.contains(&row.quorum));
        let spacing = Spacing::total(own.clone().map(|row| row.spacing));
        let has_resent_writes = own.clone().any(|row| row.has_resent_writes);
        let replaced: u64 = own.map(|row| row.replaced_messages).sum();
        let mut faults =
            quorums.iter().flat_map(|quorum| analysis.rounds_at(*quorum)).flat_map(RunAnalysis::fault_periods);
        let bound = if faults.any(|fault| fault.kind.ends_the_node()) { "at least " } else { "" };
        let last = analysis.causes.last_writes(|quorum| quorums.contains(&quorum));
        let predicted: Option<f64> = quorums.iter().map(|quorum| analysis.predicted_values(*quorum)).sum();
        matches.push(Match {
            runs: quorums.iter().flat_map(|quorum| analysis.rounds_at(*quorum)).count(),
            compared: grouped(last.compared),
            includes_n: analysis.runs.iter().any(|run| quorums.contains(&run.followers())),
            quorums: listed(quorums),
            cause,
            has_idle_versions,
            is_guaranteed: mechanism.is_some(),
            guarantee: mechanism.map(Mechanism::reason),
            is_partial,
            outlook,
            predicted: outlook.and(predicted).map(|values| fixed(values, 1)),
            gap_ms: last.mean_gap_ms().map(compact_ms),
            spread_ms: compact_ms(spacing.delay_spread_us.as_ms()),
            overtaken: grouped(spacing.overtaken),
            messages: grouped(spacing.messages),
            replaced: if replaced > 0 { format!("{bound}{}", count(replaced, "lost message")) } else { String::new() },
            has_resent_writes,
        });
    }
    matches
}

/// `None` if a mechanism explains the match, or a trace shows that it was luck.
pub(super) fn outlook(analysis: &ExperimentAnalysis, row: &SummaryRow) -> Option<Outlook> {
    match row.match_cause? {
        MatchCause::KeepsNewest | MatchCause::Untraced => analysis.outlook(row.quorum),
        // The simulated divergence would include the effect of timeouts.
        MatchCause::InOrder if row.timed_out_messages == 0 => analysis.outlook(row.quorum),
        _ => None,
    }
}
