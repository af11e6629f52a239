//! Formats lists of quorums and of their results.

use crate::number::listed;
use crate::summary::SummaryRow;

/// Lists the quorums that satisfy a condition: `1, 2 and 4`.
pub(super) fn quorums(rows: &[SummaryRow], condition: impl Fn(&SummaryRow) -> bool) -> String {
    listed(rows.iter().filter(|row| condition(row)).map(|row| row.quorum))
}

/// Formats each available value with its quorum: `3 of 50 at W = 1`.
pub(super) fn per_quorum(rows: &[SummaryRow], value: impl Fn(&SummaryRow) -> Option<String>) -> Vec<String> {
    rows.iter().filter_map(|row| Some(format!("{} at W = {}", value(row)?, row.quorum))).collect()
}

/// Joins the first and the last item.
pub(super) fn extremes(items: &[String], separator: &str) -> String {
    match items {
        [first, .., last] => format!("{first} {separator} {last}"),
        _ => items.concat(),
    }
}
