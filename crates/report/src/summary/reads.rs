//! The table of read results, with one row per run and read quorum.

use labctl_history::{Guarantee, GuaranteeResult};
use labctl_metrics::ClientReads;
use labctl_text::grouped;

use crate::layout::document::{Table, TableBuilder};
use crate::layout::number::{maybe, ms};

const LEGEND: &str = "Counts are violating reads / reads that could have shown a violation.\n\
    * marks a documented guarantee. Finding no violation does not prove that a guarantee holds.";

/// The column heading for each of [`Guarantee::ALL`]. A column of counts is named after the violation that it counts.
pub(crate) const GUARANTEE_HEADINGS: [&str; 4] =
    ["Linearizable", "Stale reads", "Missed own writes", "Non-monotonic reads"];

/// Starts a table with one row per run and read quorum. It has a column for the round only if there are several.
pub(crate) fn read_table<'a>(caption: &str, all: &[&'a ClientReads]) -> TableBuilder<&'a ClientReads> {
    let table = Table::of(caption, all.iter().copied()).number("W", |it| it.quorum).number("R", |it| it.read_quorum);
    if all.iter().any(|reads| reads.round > 1) { table.number("Round", |reads| reads.round) } else { table }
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
    let mut table = read_table("", all)
        .number("median", |reads| maybe(reads.median_ms, ms))
        .number("p99", |reads| maybe(reads.p99_ms, ms));
    for (heading, guarantee) in GUARANTEE_HEADINGS.into_iter().zip(Guarantee::ALL) {
        table = table.number(heading, |reads| terminal_cell(reads, guarantee));
    }
    let Table { columns, rows, .. } = table.build();
    let header = columns.into_iter().map(|column| column.name).collect();
    let table: Vec<Vec<String>> = [header].into_iter().chain(rows).collect();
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

fn terminal_cell(reads: &ClientReads, guarantee: Guarantee) -> String {
    observation(reads.result(guarantee)) + if reads.is_documented(guarantee) { " *" } else { "  " }
}
