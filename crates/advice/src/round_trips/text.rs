//! Texts as people paste and save them: their lines and numbers, and their tables with a header, as spreadsheets and databases write
//! them: CSV with any separator, and the tables of psql.

use super::host::{RoundTripsProblem, refuse};
use labctl_core::config::saved_text::{cells, filled_cells};

/// The lines of a text, counted from 1.
pub(super) fn numbered(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.lines().enumerate().map(|(index, line)| (index + 1, line))
}

/// The text without colours, which programs print for terminals, and with plain spaces for the wide and fixed ones.
pub(super) fn plain(text: &str) -> String {
    let text = text.replace(['\u{a0}', '\u{202f}', '\u{3000}'], " ");
    let mut parts = text.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let code = part.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, ';' | '?'));
        plain.push_str(code.get(1..).unwrap_or_default());
    }
    plain
}

/// The decimal number at the beginning of a text, written with a point or a comma, and what follows it.
pub(super) fn leading_number(text: &str) -> Option<(f64, &str)> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let digits = unsigned.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, '.' | ',')).len();
    let (number, rest) = text.split_at(text.len() - digits);
    let number = number.trim_end_matches(['.', ',']);
    number.ends_with(|c: char| c.is_ascii_digit()).then_some(())?;
    Some((number.replace(',', ".").parse().ok()?, rest))
}

/// The name of a file without its folders and its extension, for hosts that the file does not name.
pub(super) fn stem(name: &str) -> &str {
    let file = name.rsplit(['/', '\\']).next().unwrap_or(name);
    file.split_once('.').map_or(file, |(stem, _)| stem)
}

/// Lines that may stand above a header: a command, a title.
const MOST_LINES_ABOVE: usize = 50;

/// A table whose header has been found. `C` tells which columns are of use.
pub(super) struct TextTable<'a, C> {
    pub(super) columns: C,
    pub(super) header_line: usize,
    text: &'a str,
    header: Vec<&'a str>,
    separator: char,
}

/// A line below the header.
pub(super) struct Row<'a> {
    pub(super) line: usize,
    cells: Vec<&'a str>,
    separator: char,
}

impl<'a, C> TextTable<'a, C> {
    /// The first table with a header that `choose` knows.
    pub(super) fn find(text: &'a str, choose: impl Fn(&[&'a str]) -> Option<C>) -> Option<Self> {
        let lines = numbered(text).filter(|(_, line)| !line.trim().is_empty());
        lines.take(MOST_LINES_ABOVE).find_map(|(header_line, line)| {
            let separator = ['\t', ';', '|'].into_iter().find(|separator| line.contains(*separator)).unwrap_or(',');
            // Some programs mark the header as a comment.
            let header = filled_cells(line.trim_start_matches(['#', ' ']), &[separator]);
            Some(Self { columns: choose(&header)?, header_line, text, header, separator })
        })
    }

    /// The rows; a header that comes again, blank lines, ruled lines and commands are left out.
    ///
    /// # Errors
    /// Of a row that is cut off.
    pub(super) fn rows(&self) -> impl Iterator<Item = Result<Row<'a>, RoundTripsProblem>> {
        numbered(self.text).skip(self.header_line).filter_map(|(line, text)| {
            let cells = cells(text, &[self.separator]);
            let is_command = text.trim_start().starts_with(['$', '#', '>', '`']);
            let is_remark = cells.len() == 1 && self.header.len() > 1 && text.trim().contains(' ');
            let is_rule = text.trim().trim_matches(['-', '+', '|']).is_empty();
            if is_command || is_remark || is_rule || cells.iter().all(|cell| cell.is_empty()) {
                return None;
            }
            if cells.len() < self.header.len() {
                let (has, needs) = (cells.len(), self.header.len());
                let message = format!("the line must have {needs} columns as the header has, and not {has}");
                return Some(refuse(line, message));
            }
            (!cells.starts_with(&self.header)).then_some(Ok(Row { line, cells, separator: self.separator }))
        })
    }
}

impl<'a> Row<'a> {
    pub(super) fn cell(&self, column: usize) -> &'a str {
        self.cells.get(column).copied().unwrap_or_default()
    }

    /// The number in a cell. Its decimal sign may be a comma where commas do not separate the columns.
    pub(super) fn number(&self, column: usize) -> Option<f64> {
        let cell = self.cell(column);
        if self.separator == ',' { cell.parse().ok() } else { cell.replacen(',', ".", 1).parse().ok() }
    }
}

/// The place of each name in a header. `None` if one is missing.
pub(super) fn places<const N: usize>(header: &[&str], names: [&str; N]) -> Option<[usize; N]> {
    let places = names.map(|name| header.iter().position(|cell| cell.eq_ignore_ascii_case(name)));
    places.iter().all(Option::is_some).then(|| places.map(Option::unwrap_or_default))
}
