//! Formats lists of quorums and of their results.

use labctl_metrics::SummaryRow;
use labctl_text::{grouped, listed};

/// Lists the quorums that satisfy a condition: `1, 2 and 4`.
pub(super) fn quorums(rows: &[SummaryRow], condition: impl Fn(&SummaryRow) -> bool) -> String {
    listed(rows.iter().filter(|row| condition(row)).map(|row| row.quorum))
}

/// Formats each available value with its quorum: `3 of 50 at W = 1`.
pub(super) fn per_quorum(rows: &[SummaryRow], value: impl Fn(&SummaryRow) -> Option<String>) -> Vec<String> {
    rows.iter().filter_map(|row| Some(format!("{} at W = {}", value(row)?, row.quorum))).collect()
}

/// Lists each available value with its quorum, or states once a value that all quorums share: `3 of 50 at every W`.
pub(super) fn at_each_quorum(rows: &[SummaryRow], value: impl Fn(&SummaryRow) -> Option<String>) -> String {
    if let [first, _, ..] = rows
        && let Some(shared) = value(first)
        && rows.iter().all(|row| value(row).as_ref() == Some(&shared))
    {
        return format!("{shared} at every W");
    }
    listed(per_quorum(rows, value))
}

/// Joins the first and the last item.
pub(super) fn extremes(items: &[String], separator: &str) -> String {
    match items {
        [first, .., last] => format!("{first} {separator} {last}"),
        _ => items.concat(),
    }
}

/// Sums a part and its whole over all rows, as `3 of 50`. Returns an empty string if the part is zero.
pub(super) fn total_share(rows: &[SummaryRow], counts: fn(&SummaryRow) -> (u64, u64)) -> String {
    let part: u64 = rows.iter().map(|row| counts(row).0).sum();
    let whole: u64 = rows.iter().map(|row| counts(row).1).sum();
    if part == 0 { String::new() } else { format!("{} of {}", grouped(part), grouped(whole)) }
}
