//! Reads a history from a CSV table or from one of Jepsen's formats.

use std::io::{self, Read};
use std::path::Path;

use labctl_history::{Columns, History, HistoryBuilder, InputError, jepsen};

use super::decoder::{NotText, decode_lossy, is_invalid_byte};
use super::file::{MIB, open};
use super::lines::Lines;
use super::table::{Header, Row, Table, TableError};

/// The size limit of a history file.
pub const MAX_HISTORY_BYTES: u64 = 2_048 * MIB;
/// The header of a table must be within this many leading bytes.
const PREVIEW_BYTES: u64 = MIB / 8;
/// The first bytes of a compressed file, and the program that reads it.
const COMPRESSORS: [(&[u8], &str); 3] = [(b"\x1f\x8b", "gzip"), (b"\xfd7zXZ", "xz"), (b"\x28\xb5\x2f\xfd", "zstd")];

/// The reason that a history file cannot be checked. The caller adds the file name.
#[derive(Debug, thiserror::Error)]
pub enum HistoryFileError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Table(#[from] TableError),
    #[error(transparent)]
    Invalid(#[from] InputError),
    #[error(
        "line 1: expected the CSV header {}, or Jepsen's events as EDN, JSON, history.txt or a log",
        Columns::NAMES.join(",")
    )]
    UnknownFormat,
    #[error("the history contains no operations")]
    Empty,
}

/// Reads a history, detecting the format from the file's contents. The path `-` is standard input.
///
/// # Errors
/// If the file is unreadable, too large, empty or not a valid history. The error is [`io::ErrorKind::OutOfMemory`] as
/// soon as reading and checking the history would need more than `memory_bytes`.
pub fn read_history(path: &Path, memory_bytes: usize) -> Result<History, HistoryFileError> {
    let mut file: Box<dyn Read> =
        if path == Path::new("-") { Box::new(io::stdin()) } else { Box::new(open(path, MAX_HISTORY_BYTES)?) };
    let mut preview = Vec::new();
    file.by_ref().take(PREVIEW_BYTES).read_to_end(&mut preview)?;
    if let Some((_, program)) = COMPRESSORS.iter().find(|(magic, _)| preview.starts_with(magic)) {
        let message = format!("the file is compressed; use `{program} -dc FILE | labctl check-history -`");
        return Err(io::Error::new(io::ErrorKind::InvalidData, message).into());
    }
    let source = preview.as_slice().chain(file);
    // The preview may end within a character.
    let history =
        if find_header(&mut Table::from_reader(decode_lossy(&preview).as_bytes(), MAX_HISTORY_BYTES)?).is_some() {
            read_table(Table::from_reader(source, MAX_HISTORY_BYTES)?, memory_bytes)?
        } else {
            read_events(Lines::new(source, MAX_HISTORY_BYTES), memory_bytes)?
        };
    if history.operations().len() == 0 { Err(HistoryFileError::Empty) } else { Ok(history) }
}

fn read_events(source: Lines<'_>, memory_bytes: usize) -> Result<History, HistoryFileError> {
    // The buffer doubles as it grows.
    let mut source = source.take(memory_bytes as u64 / 2);
    let mut bytes = Vec::new();
    if let Err(error) = source.read_to_end(&mut bytes) {
        let error =
            if is_invalid_byte(&error) { NotText::after(&String::from_utf8_lossy(&bytes)).into() } else { error };
        return Err(error.into());
    }
    if source.limit() == 0 {
        return Err(out_of_memory(memory_bytes));
    }
    bytes.shrink_to_fit();
    let text = String::from_utf8(bytes).map_err(io::Error::other)?;
    if text.trim().is_empty() {
        return Err(HistoryFileError::Empty);
    }
    if !jepsen::is_history(&text) {
        return Err(HistoryFileError::UnknownFormat);
    }
    jepsen::parse(&text, memory_bytes - text.len())?.ok_or_else(|| out_of_memory(memory_bytes))
}

fn out_of_memory(memory_bytes: usize) -> HistoryFileError {
    let message = format!(
        "this history needs more than the {} MiB of memory that are available; split it by key, or use a larger machine",
        memory_bytes as u64 / MIB
    );
    io::Error::new(io::ErrorKind::OutOfMemory, message).into()
}

fn find_header(table: &mut Table<'_>) -> Option<Header<()>> {
    table.find_header(|cells| Columns::is_header(cells).then_some(()))
}

fn read_table(mut table: Table<'_>, memory_bytes: usize) -> Result<History, HistoryFileError> {
    let header = find_header(&mut table).ok_or(HistoryFileError::UnknownFormat)?;
    let columns = Columns::from_header(header.line, &header.names)?;
    let (mut rows, mut builder) = (table.rows(), HistoryBuilder::default());
    while let Some(row) = rows.next_row()? {
        check_width(row, header.names.len())?;
        columns.add_row(&mut builder, row.line, |column| row.exact_cell(column))?;
        if builder.memory_needed() > memory_bytes {
            return Err(out_of_memory(memory_bytes));
        }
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
