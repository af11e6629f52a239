//! Formats the summary as `answer.csv`.

use labctl_core::output::csv_text;
use labctl_metrics::metric::midpoint_if_narrow;
use labctl_metrics::{JudgedQuorums, LatencySummary, LostWrites, Sourced, SummaryRow};

use crate::layout::number::fixed;
use crate::prose::verdicts::verdict_at;

const MS_DECIMALS: usize = 5;

/// Returns the contents of `answer.csv`. An unavailable value is an empty field.
pub(crate) fn answer_csv(summary: &[SummaryRow], limits: &JudgedQuorums) -> String {
    let records: Vec<_> = summary.iter().map(|row| record(row, limits)).collect();
    let header = records.first().map(|record| record.each_ref().map(|(name, _)| (*name).to_owned()));
    let lines = records.into_iter().map(|record| record.map(|(_, field)| field.unwrap_or_default()));
    csv_text(header.into_iter().chain(lines))
}

/// The column names and their order are public interface. Add new columns at the end.
fn record(row: &SummaryRow, limits: &JudgedQuorums) -> [(&'static str, Option<String>); 18] {
    let latency = row.latency.value();
    let divergence = row.divergence.value();
    [
        ("quorum", Some(row.quorum.to_string())),
        ("median_ms", latency.map(|latency| fixed(latency.median_ms, MS_DECIMALS))),
        ("p99_ms", latency.map(|latency| fixed(latency.p99_ms, MS_DECIMALS))),
        // Despite its name, this column means that p99 is approximate, not that it is a lower bound.
        ("p99_is_least", Some(latency.is_some_and(LatencySummary::is_p99_approximate).to_string())),
        ("lost_if_leader_dies", loss(&row.lost_writes)),
        ("followers_that_may_be_down", row.failures_tolerated.value().map(u32::to_string)),
        ("lost_if_a_random_follower_takes_over", loss(&row.lost_with_random_successor)),
        ("limits", verdict_at(limits, row.quorum).map(str::to_owned)),
        ("mean_ms", latency.map(|latency| fixed(latency.mean_ms, MS_DECIMALS))),
        ("p95_ms", latency.map(|latency| fixed(latency.p95_ms, MS_DECIMALS))),
        ("latency_before_fault", latency.map(|latency| latency.is_before_fault.to_string())),
        ("rounds", Some(row.rounds.to_string())),
        ("writes", Some(row.writes.to_string())),
        ("failed_writes", Some(row.failed_writes.to_string())),
        ("divergent_values", divergence.map(|values| values.divergent.to_string())),
        ("compared_values", divergence.map(|values| values.compared.to_string())),
        ("lost_source", Some(row.lost_writes.source().to_owned())),
        ("lost_at_most", row.lost_writes.measured().map(|lost| fixed(lost.writes.upper, 0))),
    ]
}

fn loss(lost: &Sourced<LostWrites>) -> Option<String> {
    let writes = lost.value()?.writes;
    match lost {
        Sourced::Estimated(_) => midpoint_if_narrow(writes).map(|mean| fixed(mean, 1)),
        // A possible loss must not be reported as zero.
        _ if writes.lower > 0.0 || writes.upper == 0.0 => {
            Some(fixed(writes.lower, usize::from(writes.lower.fract() != 0.0)))
        }
        _ => None,
    }
}
