//! Lays out the summary for a terminal.

use labctl_text::wrap;

use super::table::SummaryTable;

const MAX_WIDTH: usize = 100;
const GAP: usize = 3;

#[derive(Debug)]
pub(crate) struct TerminalSummary {
    pub(crate) headline: String,
    /// The formatted table of reads.
    pub(crate) reads: String,
    pub(crate) table: SummaryTable,
    pub(crate) findings: Vec<String>,
}

impl TerminalSummary {
    /// Lays out the parts within `columns`, or within [`MAX_WIDTH`] if that is less.
    pub(crate) fn text(&self, columns: usize) -> String {
        let width = columns.min(MAX_WIDTH);
        let parts = [
            paragraph(&self.headline, width),
            self.reads.clone(),
            grid(&self.table, width),
            paragraphs(&self.table.notes, width),
            paragraphs(&self.findings, width),
        ];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n\n")
    }
}

/// Aligns the columns. Columns that do not fit continue in a second table, which repeats W.
fn grid(table: &SummaryTable, width: usize) -> String {
    let quorums = column(table, 0, 1);
    let (mut finished, mut lines) = (String::new(), quorums.clone());
    for index in 1..table.headings.len() {
        let cells = column(table, index, GAP);
        if lines[0].len() + cells[0].len() > width {
            finished += &(lines.join("\n") + "\n\n");
            lines.clone_from(&quorums);
        }
        lines.iter_mut().zip(&cells).for_each(|(line, cell)| line.push_str(cell));
        if index == SummaryTable::STATISTICS.len() {
            let indent = quorums[0].len() + GAP;
            let span = lines[0].len() - indent;
            lines[0] = format!("{:indent$}{:^span$}", "", SummaryTable::LATENCY_HEADING);
        }
    }
    finished + &lines.join("\n")
}

/// Returns the two heading lines and the cells of a column, right-aligned to one width.
fn column(table: &SummaryTable, index: usize, gap: usize) -> Vec<String> {
    let heading = table.headings[index];
    let (upper, lower) = heading.split_once('\n').unwrap_or(("", heading));
    let cells = [upper, lower].into_iter().chain(table.rows.iter().map(|row| row[index].as_str()));
    let width = gap + cells.clone().map(str::len).max().unwrap_or(0);
    cells.map(|cell| format!("{cell:>width$}")).collect()
}

fn paragraphs(texts: &[String], width: usize) -> String {
    texts.iter().map(|text| paragraph(text, width)).collect::<Vec<_>>().join("\n")
}

/// A sentence that does not fit on the current line starts a new one.
fn paragraph(text: &str, width: usize) -> String {
    let mut lines: Vec<String> = Vec::new();
    for sentence in text.split_inclusive(". ").map(str::trim_end) {
        match lines.last_mut() {
            Some(line) if line.len() + 1 + sentence.len() <= width => *line += &format!(" {sentence}"),
            _ => lines.extend(wrap(sentence, width).into_iter().map(str::to_owned)),
        }
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_tables_and_long_sentences_fit_without_losing_text() {
        let mut headings = vec!["W"];
        headings.extend(SummaryTable::STATISTICS.into_iter().chain(["Lost\nwrites"; 6]));
        let table = SummaryTable { headings, rows: vec![vec!["1,000,000".to_owned(); 11]], notes: Vec::new() };
        let headline = "lost at W = 12, ".repeat(30);
        let summary = TerminalSummary { headline, reads: String::new(), table, findings: Vec::new() };
        for columns in [80, 200] {
            let text = summary.text(columns);
            assert!(text.lines().all(|line| line.len() <= columns.min(MAX_WIDTH)), "{text}");
            assert_eq!((text.matches("W = 12").count(), text.matches("Lost").count()), (30, 6), "{text}");
        }
    }
}
