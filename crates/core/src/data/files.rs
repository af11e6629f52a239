//! Parses the JSON and CSV files of a run, also after an editor or a spreadsheet has saved them again.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _};
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;

use super::DataError;
use crate::config::refuse_pointer;
use crate::model::{Columns, Keys, Quorum};

/// The separators that spreadsheets use. No column name contains one.
const SEPARATORS: [u8; 3] = *b",;\t";

/// The number of bytes needed to recognize a pointer file, such as those of Git LFS.
const POINTER_BYTES: u64 = 64;

/// Error messages are truncated to this length because they may quote the file.
const MAX_MESSAGE_CHARS: usize = 300;

/// Creates a single-line error. Control characters are escaped because the message may quote the file.
pub(super) fn invalid(path: &Path, line: u64, message: &str) -> DataError {
    let escape = |c: char| if c.is_control() { c.escape_debug().to_string() } else { c.to_string() };
    let message = message.chars().take(MAX_MESSAGE_CHARS).map(escape).collect();
    DataError::Invalid { path: path.to_owned(), line, message }
}

fn open(path: &Path) -> Result<File, DataError> {
    let io = DataError::io(path, "read");
    let mut file = File::open(path).map_err(|source| match source.kind() {
        io::ErrorKind::NotFound => {
            if let Some(nested) = nested(path) {
                let what = format!(
                    "missing; the file is one level too deep, in {}: move that folder up one level",
                    nested.display()
                );
                return DataError::Missing { path: path.to_owned(), what };
            }
            let folder = path.parent().and_then(Path::file_name).and_then(OsStr::to_str);
            let quorum = folder.and_then(|name| name.strip_prefix('W')?.parse::<Quorum>().ok());
            let command = quorum.map_or_else(String::new, |quorum| format!(": `labctl run {quorum}`"));
            DataError::Missing { path: path.to_owned(), what: format!("missing; repeat the run at this W{command}") }
        }
        _ => io(source),
    })?;
    let mut beginning = Vec::new();
    file.by_ref().take(POINTER_BYTES).read_to_end(&mut beginning).map_err(io)?;
    file.rewind().map_err(io)?;
    if matches!(beginning[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) {
        return Err(invalid(path, 1, "the file is UTF-16; save it as UTF-8"));
    }
    refuse_pointer(&beginning).map_or(Ok(file), |refusal| Err(invalid(path, 1, refusal)))
}

/// Returns the nested directory, such as `W1/W1`, if the file was unpacked one level too deep.
fn nested(path: &Path) -> Option<PathBuf> {
    let folder = path.parent()?;
    let nested = folder.join(folder.file_name()?);
    nested.join(path.file_name()?).exists().then_some(nested)
}

pub(super) fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, DataError> {
    let mut bytes = Vec::new();
    open(path)?.read_to_end(&mut bytes).map_err(DataError::io(path, "read"))?;
    let text = str::from_utf8(&bytes).map_err(|error| {
        let line = bytes[..error.valid_up_to()].iter().filter(|byte| **byte == b'\n').count() + 1;
        invalid(path, line as u64, "not UTF-8")
    })?;
    serde_json::from_str(text.trim_start_matches('\u{feff}'))
        .map_err(|error| invalid(path, error.line().max(1) as u64, &error.to_string()))
}

/// Reads a CSV file and validates each row with `problem`. Also returns the line on which the last row starts, since
/// quoted fields may span lines.
pub(super) fn read_csv<T: DeserializeOwned + Columns, Rows: Default + Extend<T>>(
    path: &Path,
    mut problem: impl FnMut(&T) -> Option<String>,
) -> Result<(Rows, u64), DataError> {
    let error_at = |line: u64, message: String| invalid(path, line, &message);
    let mut file = BufReader::new(open(path)?);
    let beginning = file.fill_buf().map_err(DataError::io(path, "read"))?;
    if beginning.starts_with(b"sep=") {
        return Err(invalid(path, 1, "the first line must name the columns; remove the `sep=` line"));
    }
    let separator = beginning.iter().copied().find(|byte| SEPARATORS.contains(byte)).unwrap_or(b',');
    let mut csv = csv::ReaderBuilder::new().delimiter(separator).from_reader(file);
    let headers = csv.headers().map_err(|error| error_at(1, describe(&error, None)))?;
    let headers: csv::StringRecord = headers.iter().map(|name| name.trim().to_ascii_lowercase()).collect();
    for column in T::COLUMNS {
        if !T::OPTIONAL.contains(column) && !headers.iter().any(|header| header == *column) {
            let columns = T::COLUMNS.join(",");
            return Err(error_at(1, format!("column `{column}` is missing; the columns are {columns}")));
        }
    }
    let needed = T::COLUMNS.iter().filter(|column| !T::OPTIONAL.contains(column));
    let is_in_order = headers.iter().eq(T::COLUMNS.iter().copied()) || headers.iter().eq(needed.copied());
    let (mut rows, mut line) = (Rows::default(), 1);
    let (mut record, mut keys) = (csv::StringRecord::new(), Keys::default());
    let line_of = |position: Option<&csv::Position>| position.map_or(1, csv::Position::line);
    while csv
        .read_record(&mut record)
        .map_err(|error| error_at(line_of(error.position()), describe(&error, Some(&headers))))?
    {
        if record.as_slice().is_empty() {
            continue;
        }
        line = line_of(record.position());
        let plain = is_in_order.then(|| T::from_plain(&record, &mut keys)).flatten();
        let row = plain.map_or_else(|| record.deserialize(Some(&headers)), Ok).map_err(|error| {
            error_at(
                line,
                describe_number(&error, &record, &headers).unwrap_or_else(|| describe(&error, Some(&headers))),
            )
        })?;
        if let Some(message) = problem(&row) {
            return Err(error_at(line, message));
        }
        rows.extend([row]);
    }
    Ok((rows, line))
}

pub(super) fn read_rows<T: DeserializeOwned + Columns, Rows: Default + Extend<T>>(
    path: &Path,
    problem: impl FnMut(&T) -> Option<String>,
) -> Result<Rows, DataError> {
    Ok(read_csv(path, problem)?.0)
}

/// Describes a parse error caused by a negative number in an unsigned column, or by a reformatted number.
fn describe_number(error: &csv::Error, record: &csv::StringRecord, headers: &csv::StringRecord) -> Option<String> {
    let csv::ErrorKind::Deserialize { err, .. } = error.kind() else { return None };
    let field = usize::try_from(err.field()?).ok()?;
    let (column, cell) = (headers.get(field)?, record.get(field)?);
    if let Ok(number) = cell.parse::<i64>() {
        return (number < 0).then(|| format!("column `{column}`: {number} is negative; it must be at least 0"));
    }
    let is_integer_column = matches!(err.kind(), csv::DeserializeErrorKind::ParseInt(_));
    let is_reformatted =
        cell.starts_with(|c: char| c.is_ascii_digit()) && cell.contains(['.', ',', 'E', ' ', '\u{a0}']);
    (is_integer_column && is_reformatted).then(|| {
        format!(
            "column `{column}`: {cell} is not a plain whole number; save the column without decimals, exponents or \
             thousands separators"
        )
    })
}

/// Describes a CSV error using the column's name rather than its index. The caller adds the position.
fn describe(error: &csv::Error, headers: Option<&csv::StringRecord>) -> String {
    match error.kind() {
        csv::ErrorKind::Deserialize { err, .. } => {
            let field = err.field().and_then(|field| usize::try_from(field).ok());
            match field.and_then(|field| headers?.get(field)) {
                Some(column) => format!("column `{column}`: {}", err.kind()),
                None => err.kind().to_string(),
            }
        }
        csv::ErrorKind::UnequalLengths { expected_len, len, .. } => {
            format!("expected {expected_len} fields, found {len}: the line is truncated or has a stray comma")
        }
        csv::ErrorKind::Utf8 { .. } => "not UTF-8".to_owned(),
        _ => error.to_string(),
    }
}
