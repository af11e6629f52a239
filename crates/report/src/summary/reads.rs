//! The table of read results, with one row per run and read quorum.

use labctl_history::{Guarantee, GuaranteeResult};
use labctl_metrics::ClientReads;
use labctl_text::grouped;

use crate::layout::number::{maybe, ms};

const LEGEND: &str = "Counts are violating reads / reads that could have shown a violation.\n\
    * marks a documented guarantee. Finding no violation does not prove that a guarantee holds.";

/// The column heading for each of [`Guarantee::ALL`]. A column of counts is named after the violation that it counts.
pub(crate) const GUARANTEE_HEADINGS: [&str; 4] =
    ["Linearizable", "Stale reads", "Missed own writes", "Non-monotonic reads"];

/// Builds a header and rows that start with W, R and, if there are several, the round.
pub(crate) fn read_table(
    all: &[&ClientReads],
    headings: &[&str],
    cells: impl Fn(&ClientReads) -> Vec<String>,
) -> (Vec<String>, Vec<Vec<String>>) {
    let labels = if all.iter().any(|reads| reads.round > 1) { 3 } else { 2 };
    let header = ["W", "R", "Round"][..labels].iter().chain(headings).map(ToString::to_string).collect();
    let mut rows = Vec::new();
    for reads in all {
        let numbers = [reads.quorum, reads.read_quorum, reads.round];
        rows.push(numbers[..labels].iter().map(u32::to_string).chain(cells(reads)).collect());
    }
    (header, rows)
}

pub(crate) fn observation(result: &GuaranteeResult) -> String {
    match (result.guarantee, result.violations, result.eligible_reads) {
        (_, _, 0) => "not tested".to_owned(),
        (Guarantee::Linearizable, 0, _) => "no violation".to_owned(),
        (Guarantee::Linearizable, ..) => "violated".to_owned(),
        (_, violations, eligible) => format!("{}/{}", grouped(violations as u64), grouped(eligible as u64)),
    }
}

/// The table for the terminal. It is empty if the workload has no reads.
pub(crate) fn terminal_reads(all: &[&ClientReads]) -> String {
    if all.is_empty() {
        return String::new();
    }
    let (header, rows) = read_table(all, &[&["median", "p99"][..], &GUARANTEE_HEADINGS].concat(), terminal_cells);
    let table: Vec<_> = [header].into_iter().chain(rows).collect();
    let mut lines = vec![String::new(); table.len()];
    for column in 0..table[0].len() {
        let gap = if column == 0 { 1 } else { 3 };
        let width = gap + table.iter().map(|row| row[column].len()).max().unwrap_or(0);
        for (line, row) in lines.iter_mut().zip(&table) {
            *line += &format!("{:>width$}", row[column]);
        }
    }
    let grid: Vec<&str> = lines.iter().map(|line| line.trim_end()).collect();
    format!("Read latency (ms) and violations of each guarantee:\n\n{}\n\n{LEGEND}", grid.join("\n"))
}

fn terminal_cells(reads: &ClientReads) -> Vec<String> {
    let mut cells = vec![maybe(reads.median_ms, ms), maybe(reads.p99_ms, ms)];
    for result in &reads.observed {
        let mark = if reads.is_documented(result.guarantee) { " *" } else { "  " };
        cells.push(observation(result) + mark);
    }
    cells
}
