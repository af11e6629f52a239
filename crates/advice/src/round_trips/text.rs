//! Helpers for text that was pasted from a terminal or saved by a spreadsheet.

use super::host::{RoundTripsProblem, refuse};
use labctl_core::input::{Header, Row, Table, TableError, excerpt};

/// The lines of a text, counted from 1.
pub(super) fn numbered(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.lines().enumerate().map(|(index, line)| (index + 1, line))
}

/// Removes ANSI escape sequences, and replaces wide and non-breaking spaces with ordinary ones.
pub(super) fn plain(text: &str) -> String {
    labctl_text::without_colours(&text.replace(['\u{a0}', '\u{202f}', '\u{3000}'], " "))
}

/// Splits off the number at the start of `text`. The decimal separator may be a point or a comma.
pub(super) fn leading_number(text: &str) -> Option<(f64, &str)> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let digits = unsigned.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, '.' | ',')).len();
    let (number, rest) = text.split_at(text.len() - digits);
    let number = number.trim_end_matches(['.', ',']);
    number.ends_with(|c: char| c.is_ascii_digit()).then_some(())?;
    Some((number.replace(',', ".").parse().ok()?, rest))
}

/// The file name without directory and extension. It labels a host that the content does not name.
pub(super) fn stem(name: &str) -> &str {
    let file = name.rsplit(['/', '\\']).next().unwrap_or(name);
    file.split_once('.').map_or(file, |(stem, _)| stem)
}

/// A table within a terminal transcript. `C` describes the columns that its reader uses.
pub(super) struct TextTable<'a, C> {
    pub(super) columns: C,
    pub(super) header_line: usize,
    names: Vec<String>,
    table: Table<'a>,
}

impl<'a, C> TextTable<'a, C> {
    /// Finds the first table whose header `recognize` accepts.
    pub(super) fn find(text: &'a str, recognize: impl Fn(&[&str]) -> Option<C>) -> Option<Self> {
        let mut table = Table::from_reader(text.as_bytes(), u64::MAX).ok()?;
        let Header { columns, names, line } = table.find_header(recognize)?;
        Some(Self { columns, header_line: line, names, table })
    }

    /// The data rows. A row that does not have the header's number of columns is an error.
    pub(super) fn rows(self) -> impl Iterator<Item = Result<Row, RoundTripsProblem>> {
        let Self { names, table, header_line, .. } = self;
        table.rows().filter_map(move |row| match row {
            Ok(row) if is_spreadsheet_error(row.cell(0)) => Some(refuse(
                row.line,
                format!("`{}` is a spreadsheet error; correct the cell or remove the row", excerpt(row.cell(0))),
            )),
            Ok(row) if is_decoration(&row, &names) => None,
            Ok(row) if row.width() < names.len() || row.filled_cells().len() > names.len() => Some(refuse(
                row.line,
                format!("the header has {} columns, but this row has {}", names.len(), row.width()),
            )),
            Ok(row) => Some(Ok(row)),
            Err(TableError::Malformed { line, message }) => Some(refuse(line, message)),
            Err(error) => Some(refuse(header_line, error.to_string())),
        })
    }
}

/// Matches `#N/A`, `#REF!`, `#NAME?` and their translations, which would otherwise pass for comments.
fn is_spreadsheet_error(cell: &str) -> bool {
    let is_code = cell.starts_with('#') && !cell.contains(|c: char| c.is_lowercase() || c == ' ');
    is_code && (cell.ends_with(['!', '?']) || matches!(cell, "#N/A" | "#NV" | "#N/D"))
}

/// Whether a row is a shell command, a remark, a horizontal rule or a repeated header.
fn is_decoration(row: &Row, header: &[String]) -> bool {
    row.cell(0).starts_with(['$', '#', '>', '`'])
        || (row.width() == 1 && header.len() > 1 && row.cell(0).contains(' '))
        || row.cells().all(|cell| cell.trim_matches(['-', '+', ':']).is_empty())
        || row.cells().take(header.len()).eq(header)
}

/// The index of each name in a header, or `None` if a name is missing.
pub(super) fn column_indexes<const N: usize>(header: &[&str], names: [&str; N]) -> Option<[usize; N]> {
    let indexes = names.map(|name| header.iter().position(|cell| cell.eq_ignore_ascii_case(name)));
    indexes.iter().all(Option::is_some).then(|| indexes.map(Option::unwrap_or_default))
}
