//! Reads a history from a CSV table or from Jepsen's EDN.

use std::io::{self, Read};
use std::path::Path;

use labctl_history::{Columns, History, HistoryBuilder, InputError, jepsen};

use super::decoder::Decoder;
use super::file::{MIB, open};
use super::table::{Row, Table, TableError};

const MAX_BYTES: u64 = 2_048 * MIB;
/// The format is detected from this many leading bytes.
const PREVIEW_BYTES: u64 = 16_384;

/// The reason that a history file cannot be checked. The caller adds the file name.
#[derive(Debug, thiserror::Error)]
pub enum HistoryFileError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Table(#[from] TableError),
    #[error(transparent)]
    Invalid(#[from] InputError),
    #[error("line 1: expected the CSV header {}, or a Jepsen history in EDN", Columns::NAMES.join(","))]
    UnknownFormat,
    #[error("the history contains no operations")]
    Empty,
}

/// Reads a history, detecting the format from the file's contents.
///
/// # Errors
/// If the file is unreadable, too large, empty or not a valid history.
pub fn read_history(path: &Path) -> Result<History, HistoryFileError> {
    let (mut file, mut preview) = (open(path, MAX_BYTES)?, Vec::new());
    file.by_ref().take(PREVIEW_BYTES).read_to_end(&mut preview)?;
    let source = preview.as_slice().chain(file);
    let history = if is_edn(&preview) {
        jepsen::parse(&io::read_to_string(Decoder::new(source, MAX_BYTES))?)?
    } else {
        read_table(Table::from_reader(source, MAX_BYTES)?)?
    };
    if history.operations().len() == 0 { Err(HistoryFileError::Empty) } else { Ok(history) }
}

/// Whether the first line after any comments opens a collection or a tagged map. Only ASCII characters are examined, so
/// that the test works in every supported encoding.
fn is_edn(preview: &[u8]) -> bool {
    let text: String = preview.iter().filter(|byte| (1..128).contains(*byte)).map(|byte| char::from(*byte)).collect();
    let first = text.split(['\n', '\r']).map(str::trim).find(|line| !line.is_empty() && !line.starts_with(';'));
    first.is_some_and(|line| line.starts_with(['{', '[', '(']) || line.starts_with('#') && line.contains("{:"))
}

fn read_table(mut table: Table<'_>) -> Result<History, HistoryFileError> {
    let header =
        table.find_header(|cells| Columns::is_header(cells).then_some(())).ok_or(HistoryFileError::UnknownFormat)?;
    let columns = Columns::from_header(header.line, &header.names)?;
    let (mut rows, mut builder) = (table.rows(), HistoryBuilder::default());
    while let Some(row) = rows.next_row()? {
        check_width(row, header.names.len())?;
        builder.push(columns.parse(row.line, |column| row.cell(column))?)?;
    }
    Ok(builder.finish()?)
}

fn check_width(row: &Row, expected: usize) -> Result<(), InputError> {
    let hint = if row.width() < expected {
        "the file may be truncated"
    } else if (expected..row.width()).any(|column| !row.cell(column).is_empty()) {
        "quote values that contain the separator"
    } else {
        return Ok(());
    };
    Err(InputError { line: row.line, message: format!("expected {expected} cells but found {}; {hint}", row.width()) })
}
