//! Parses the JSON and CSV files of a run, also after an editor or a spreadsheet has saved them again, and writes the
//! JSON files next to the runs.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::DataError;
use crate::config::refuse_pointer;
use crate::input::{Decoder, MIB, NotText, decode};
use crate::model::{Columns, Keys, sha256};

/// The separators that spreadsheets use. No column name contains one.
const SEPARATORS: [u8; 3] = *b",;\t";

/// The number of bytes needed to recognize a pointer file, such as those of Git LFS.
const POINTER_BYTES: u64 = 64;

/// The limits on a JSON file and on one row of a CSV file. labctl writes far less, so a larger file is damaged.
const MAX_JSON_BYTES: u64 = 2048 * MIB;
const MAX_ROW_BYTES: u64 = 16 * MIB;

/// Error messages are truncated to this length because they may quote the file.
const MAX_MESSAGE_CHARS: usize = 300;

/// Creates a single-line error. Control characters are escaped because the message may quote the file.
pub(super) fn invalid(path: &Path, line: u64, message: &str) -> DataError {
    let start: String = message.chars().take(MAX_MESSAGE_CHARS).collect();
    DataError::Invalid { path: path.to_owned(), line, message: labctl_text::escaped_name(start.as_bytes()) }
}

fn open(path: &Path) -> Result<File, DataError> {
    let io = DataError::io(path, "read");
    let mut file = File::open(path).map_err(|source| match source.kind() {
        io::ErrorKind::NotFound => DataError::Missing { path: path.to_owned(), what: why_missing(path) },
        _ => io(source),
    })?;
    let mut beginning = Vec::new();
    file.by_ref().take(POINTER_BYTES).read_to_end(&mut beginning).map_err(io)?;
    file.rewind().map_err(io)?;
    refuse_pointer(&beginning).map_or(Ok(file), |refusal| Err(invalid(path, 1, refusal)))
}

/// Explains a missing file. It may have been unpacked one level too deep, into a directory such as `W1/W1`.
fn why_missing(path: &Path) -> String {
    let folder = path.parent().unwrap_or(path);
    if let (Some(run), Some(name)) = (folder.file_name(), path.file_name())
        && folder.join(run).join(name).exists()
    {
        return format!(
            "missing; the file is one level too deep, in {}: move that folder up one level",
            folder.join(run).display()
        );
    }
    DataError::MISSING_FROM_RUN.to_owned()
}

pub(super) fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, DataError> {
    let (mut file, mut bytes) = (open(path)?, Vec::new());
    if file.metadata().is_ok_and(|file| file.len() > MAX_JSON_BYTES) {
        return Err(invalid(path, 1, "the file is larger than the limit of 2 GiB"));
    }
    file.read_to_end(&mut bytes).map_err(DataError::io(path, "read"))?;
    let text = decode(&bytes).map_err(|error| invalid(path, error.line as u64, NotText::MESSAGE))?;
    serde_json::from_str(&text).map_err(|error| invalid(path, error.line().max(1) as u64, &error.to_string()))
}

/// Stops the CSV reader before it buffers an endless row. The caller resets `remaining` after each row.
struct RowLimit {
    file: Decoder<'static>,
    remaining: u64,
}

impl io::Read for RowLimit {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read(buffer)?;
        let remaining = self.remaining.checked_sub(length as u64);
        self.remaining = remaining.ok_or_else(|| io::Error::other("the row is longer than the limit of 16 MiB"))?;
        Ok(length)
    }
}

/// Reads a CSV file and validates each row with `problem`. Also returns the line on which the last row starts, since
/// quoted fields may span lines.
pub(super) fn read_csv<T: DeserializeOwned + Columns, Rows: Default + Extend<T>>(
    path: &Path,
    mut problem: impl FnMut(&T) -> Option<String>,
) -> Result<(Rows, u64), DataError> {
    let error_at = |line: u64, message: String| invalid(path, line, &message);
    let mut file = BufReader::new(RowLimit { file: Decoder::new(open(path)?, u64::MAX), remaining: MAX_ROW_BYTES });
    let beginning = file.fill_buf().map_err(|error| error_at(1, error.to_string()))?;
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
    while csv.read_record(&mut record).map_err(|error| {
        error_at(error.position().map_or(line + 1, csv::Position::line), describe(&error, Some(&headers)))
    })? {
        csv.get_mut().get_mut().remaining = MAX_ROW_BYTES;
        if record.as_slice().is_empty() {
            continue;
        }
        line = record.position().map_or(1, csv::Position::line);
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
        _ => error.to_string(),
    }
}

/// Creates or replaces a JSON file atomically. It contains its own checksum, so the two are never separated.
pub(super) fn replace_json(path: &Path, value: &impl Serialize) -> Result<(), DataError> {
    #[derive(Serialize)]
    struct WithChecksum<T> {
        #[serde(flatten)]
        value: T,
        checksum: String,
    }
    let write = || -> io::Result<()> {
        let checksum = checksum_of(serde_json::from_slice(&serde_json::to_vec(value)?)?);
        let text = serde_json::to_string_pretty(&WithChecksum { value, checksum })? + "\n";
        Ok(crate::output::write(path, text.as_bytes())?)
    };
    write().map_err(DataError::io(path, "write"))
}

/// Whether a file of [`replace_json`] matches its checksum. `None` if it has none, as in labctl 0.6 and earlier.
pub(super) fn has_saved_values(path: &Path) -> Result<Option<bool>, DataError> {
    let mut content: Value = read_json(path)?;
    let recorded = content.as_object_mut().and_then(|fields| fields.remove("checksum"));
    Ok(recorded.map(|recorded| recorded == checksum_of(content)))
}

fn checksum_of(mut content: Value) -> String {
    content.sort_all_objects();
    drop_zero_fractions(&mut content);
    sha256(content.to_string().as_bytes())
}

/// Some formatters write `1.0` as `1`.
fn drop_zero_fractions(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(drop_zero_fractions),
        Value::Object(fields) => fields.values_mut().for_each(drop_zero_fractions),
        Value::Number(number) => {
            if let Some(whole) = number.to_string().strip_suffix(".0").and_then(|whole| whole.parse().ok()) {
                *number = whole;
            }
        }
        _ => {}
    }
}
