//! Template variables that describe failed writes.

use std::cmp::Reverse;

use labctl_metrics::{FailureCause, RunAnalysis, SummaryRow, WriteFailures};
use labctl_text::{count, grouped, listed};
use serde::Serialize;

use super::lists::{at_each_quorum, extremes, per_quorum, quorums, total_share};
use super::user_text::code_in_paragraph;

#[derive(Serialize)]
pub(super) struct Availability {
    /// For example, `37 of 100 at W = 5`. Quorums at which every write failed are not included.
    failed: String,
    /// For example, `37 of 500`: the failed writes at all quorums. Empty if there were none.
    failed_in_total: String,
    all_failed_at: String,
    none_failed_at: String,
    /// For example, `request timeouts (164 writes)`, most frequent first. Empty if no write failed.
    causes: String,
    /// The name of each cause that occurred, such as `request_timeout`.
    cause_names: Vec<FailureCause>,
    /// For example, `10 failed writes`: those whose value was on some node at the end. Empty if there were none.
    still_stored: String,
    /// The first error that has no more specific cause.
    first_error: Option<String>,
    /// The results at every W at which a write failed.
    table: Vec<FailureRow>,
    /// The follower failures tolerated at the lowest and the highest W.
    tolerated: String,
    /// For example, `833 of 2,500`: the replication messages that timed out. Empty if there were none.
    timed_out: String,
    replication_timeout_s: String,
    request_timeout_s: String,
}

#[derive(Serialize)]
struct FailureRow {
    quorum: u32,
    failed: String,
    causes: String,
}

impl Availability {
    pub(super) fn new(run: &RunAnalysis, rows: &[SummaryRow]) -> Self {
        let network = &run.manifest.config.network;
        let all = WriteFailures::total(rows.iter().map(|row| &row.failures));
        let mut table = Vec::new();
        for row in rows.iter().filter(|row| row.failed_writes > 0) {
            table.push(FailureRow { quorum: row.quorum, failed: share(row), causes: describe_causes(&row.failures) });
        }
        Self {
            failed: at_each_quorum(rows, partial_share),
            failed_in_total: total_share(rows, |row| (row.failed_writes, row.writes)),
            all_failed_at: quorums(rows, |row| row.failed_writes == row.writes),
            none_failed_at: quorums(rows, |row| row.failed_writes == 0),
            causes: describe_causes(&all),
            cause_names: all.causes.keys().copied().collect(),
            still_stored: if all.still_stored > 0 { count(all.still_stored, "failed write") } else { String::new() },
            first_error: all.first_error.as_deref().map(code_in_paragraph),
            table,
            tolerated: extremes(&per_quorum(rows, |row| row.failures_tolerated.value().map(u32::to_string)), "and"),
            timed_out: total_share(rows, |row| (row.timed_out_messages, row.messages)),
            replication_timeout_s: network.replication_timeout_s.secs().to_string(),
            request_timeout_s: network.global_request_timeout_s.secs().to_string(),
        }
    }
}

fn share(row: &SummaryRow) -> String {
    format!("{} of {}", grouped(row.failed_writes), grouped(row.writes))
}

fn partial_share(row: &SummaryRow) -> Option<String> {
    if (1..row.writes).contains(&row.failed_writes) { Some(share(row)) } else { None }
}

fn describe_causes(failures: &WriteFailures) -> String {
    let mut causes: Vec<_> = failures.causes.iter().collect();
    causes.sort_by_key(|(_, count)| Reverse(**count));
    listed(causes.into_iter().map(|(cause, writes)| format!("{} ({})", cause.name(), count(*writes, "write"))))
}
