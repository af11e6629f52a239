//! Checks the summary and the conclusions against the summary table of the same report. This needs no raw files, so it applies to
//! any system.

use super::text::{self, Row, fields, integers};

const LIMITED: &str =
    "The cluster also completed at most about {} writes/s, so at W = {}, writes queued and took about {} ms";

pub(crate) fn check(report: &str) {
    let [summary, conclusions] = ["Summary", "Conclusions"].map(|title| text::section(report, title));
    let table = text::table(summary);
    for sentence in [summary, conclusions].into_iter().flat_map(text::sentences) {
        assert!(agrees(&table, sentence), "the summary table contradicts: {sentence}");
    }
}

fn agrees(table: &[Row<'_>], sentence: &str) -> bool {
    if let Some([_, _, high, low]) = fields(sentence, "A larger {} increased latency: {} at W = {} than at W = {}") {
        column(table, "mean", high) >= column(table, "mean", low)
    } else if sentence.contains("A small W responds quickly and tolerates more follower failures") {
        column(table, "Follower failures tolerated", "").is_sorted_by(|a, b| a >= b)
    } else if let Some([quorums]) = fields(sentence, "No acknowledged write was lost at W = {}") {
        column(table, "Lost writes", quorums).iter().all(|lost| *lost == 0.0)
    } else if sentence == "An acknowledgement did not guarantee durability" {
        column(table, "Lost writes", "").iter().any(|lost| *lost > 0.0)
    } else if let Some([_, quorums, floor]) = fields(sentence, LIMITED) {
        let means = column(table, "mean", quorums);
        (means.iter().sum::<f64>() / means.len() as f64 - integers(floor)[0] as f64).abs() <= 1.0
    } else if let Some([quorums]) = fields(sentence, "The followers did not converge at W = {}") {
        column(table, "Divergent values", quorums).iter().all(|divergent| *divergent > 0.0)
    } else if let Some([quorums]) = fields(sentence, "Convergence was guaranteed at W = {}")
        .or(fields(sentence, "The match at W = {} does not establish a guarantee"))
    {
        column(table, "Divergent values", quorums).iter().all(|divergent| *divergent == 0.0)
    } else {
        true
    }
}

/// The first number of each cell in a column, at the listed quorums or, if the list is empty, at all.
fn column(table: &[Row<'_>], heading: &str, quorums: &str) -> Vec<f64> {
    let quorums = integers(quorums);
    let rows = table.iter().filter(|row| quorums.is_empty() || quorums.contains(&integers(row.cell("W"))[0]));
    rows.filter_map(|row| row.cell(heading).replace(',', "").split(['/', ' ']).next()?.parse().ok()).collect()
}
