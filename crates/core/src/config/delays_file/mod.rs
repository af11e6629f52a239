//! A file of measured delays: one column of numbers, with or without a header that may name their unit.

use std::fmt;

use super::saved_text::refuse_pointer;
use crate::input::{Row, Table, TableError, excerpt};
use crate::model::Millis;

/// The contents of a delay file.
#[derive(Debug, PartialEq)]
pub(super) struct MeasuredDelays {
    /// The delays in file order.
    pub(super) delays: Vec<Millis>,
    /// The unit that the header names. The default is milliseconds.
    pub(super) unit: Option<Unit>,
}

impl fmt::Display for MeasuredDelays {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.delays.len();
        match self.unit {
            Some(unit) => write!(f, "{count} delays, read as {unit}, the unit in the header"),
            None => write!(f, "{count} delays, read as milliseconds: no header names a unit, such as latency_us"),
        }
    }
}

/// A unit of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    Nanoseconds,
    Microseconds,
    Milliseconds,
    Seconds,
}

impl fmt::Display for Unit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Nanoseconds => "nanoseconds",
            Self::Microseconds => "microseconds",
            Self::Milliseconds => "milliseconds",
            Self::Seconds => "seconds",
        })
    }
}

impl Unit {
    /// Parses a unit from a lowercase word.
    pub fn named(word: &str) -> Option<Self> {
        let singular = word.strip_suffix('s').filter(|word| word.len() > 2).unwrap_or(word);
        Some(match singular {
            "ns" | "nsec" | "nano" | "nanosec" | "nanosecond" => Self::Nanoseconds,
            // The micro sign and the Greek letter mu.
            "us" | "\u{b5}s" | "\u{3bc}s" | "usec" | "micro" | "microsec" | "microsecond" => Self::Microseconds,
            "ms" | "msec" | "milli" | "millisec" | "millisecond" => Self::Milliseconds,
            "s" | "sec" | "second" => Self::Seconds,
            _ => return None,
        })
    }

    pub fn to_ms(self, value: f64) -> f64 {
        match self {
            Self::Nanoseconds => value / 1e6,
            Self::Microseconds => value / 1e3,
            Self::Milliseconds => value,
            // Rounding to nanoseconds makes 0.0123 s exactly 12.3 ms rather than 12.299999999999999.
            Self::Seconds => (value * 1e9).round() / 1e6,
        }
    }
}

/// A line number and an error message.
type LineError = (usize, String);

/// Parses a delay file.
///
/// # Errors
/// Returns the first line that cannot be read.
pub(super) fn read(content: &[u8]) -> Result<MeasuredDelays, LineError> {
    if let Some(refusal) = refuse_pointer(content) {
        return Err((1, refusal.to_owned()));
    }
    let line_error = |error| match error {
        TableError::Malformed { line, message } => (line, message.to_owned()),
        TableError::Io(error) => (1, error.to_string()),
    };
    let mut rows = Table::from_reader(content, u64::MAX).map_err(line_error)?.rows();
    let (mut layout, mut delays) = (Layout::default(), Vec::new());
    while let Some(row) = rows.next_row().map_err(line_error)? {
        if !(delays.is_empty() && layout.read_header(row).map_err(|message| (row.line, message))?) {
            delays.push(layout.delay(row).map_err(|message| (row.line, message))?);
        }
    }
    Ok(MeasuredDelays { delays, unit: layout.unit })
}

#[derive(Default)]
struct Layout {
    unit: Option<Unit>,
    /// The number of columns in the header, or 0 if there is none.
    columns: usize,
    /// pandas and R save the row index as a first column with no name.
    has_index: bool,
}

impl Layout {
    /// Returns whether the row is a title or the header. Text after a header with a unit is a bad value, not another title.
    fn read_header(&mut self, row: &Row) -> Result<bool, String> {
        let cells = row.filled_cells();
        if self.has_index || !is_header(&cells) {
            return Ok(false);
        }
        let unit = unit_of(&cells.join(","))?;
        if self.unit.is_some() && unit.is_none() {
            return Ok(false);
        }
        *self = Self { unit, columns: cells.len(), has_index: matches!(cells[..], ["", _]) };
        Ok(true)
    }

    fn delay(&self, row: &Row) -> Result<Millis, String> {
        let cells = row.filled_cells();
        let quoted = || excerpt(&cells.join(","));
        let cell = match cells[..] {
            [cell] if !self.has_index => cell,
            [_] => "",
            [index, cell] if self.has_index && !index.is_empty() => cell,
            [whole, fraction] if self.columns < 2 && is_integer(whole) && is_integer(fraction) => {
                return Err(format!("a number must have a decimal point, not a comma as in `{}`", quoted()));
            }
            _ => {
                return Err(format!(
                    "the file must have one column, but this line has {}: `{}`",
                    cells.len(),
                    quoted()
                ));
            }
        };
        let unit = self.unit.unwrap_or(Unit::Milliseconds);
        let value =
            cell.parse().map_err(|_| format!("each line must be one number of {unit}, not `{}`", excerpt(cell)))?;
        Millis::try_from(unit.to_ms(value))
    }
}

/// Whether the cells are column names. Text that starts like a number, such as `1,5` or `01. May`, is a delay that a
/// spreadsheet has reformatted. `5g_latency` is still a name.
fn is_header(cells: &[&str]) -> bool {
    let first = cells.first().copied().unwrap_or_default();
    let name = first.trim_start_matches(|c: char| c.is_ascii_digit());
    let begins_as_number = first.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c));
    let is_name = name.starts_with(char::is_alphabetic) && Unit::named(&name.to_lowercase()).is_none();
    first.parse::<f64>().is_err() && (!begins_as_number || is_name)
}

fn is_integer(cell: &str) -> bool {
    !cell.is_empty() && cell.bytes().all(|byte| byte.is_ascii_digit())
}

/// The unit that a header names: `latency_us`, `rtt (s)`, `[ns]`, `durationMs`, `time in seconds`.
///
/// # Errors
/// If the header names two different units.
pub fn unit_of(header: &str) -> Result<Option<Unit>, String> {
    let mut words: Vec<(String, bool)> = Vec::new();
    let (mut is_new, mut is_bracketed, mut before) = (true, false, ' ');
    for c in header.chars() {
        // An apostrophe is part of its word: the s of "client's" does not mean seconds.
        if c.is_alphanumeric() || matches!(c, '\'' | '\u{2019}') {
            if is_new || (before.is_lowercase() && c.is_uppercase()) {
                words.push((String::new(), is_bracketed));
            }
            words.last_mut().into_iter().for_each(|(word, _)| word.push(c));
            is_new = false;
        } else {
            is_new = true;
            is_bracketed = matches!(c, '(' | '[' | '{') || (is_bracketed && !matches!(c, ')' | ']' | '}'));
        }
        before = c;
    }
    let mut found: Vec<Unit> = Vec::new();
    for (index, (word, is_bracketed)) in words.iter().enumerate() {
        // `us_east` is a place. An ambiguous word counts as a unit only at the end or in brackets.
        let is_ambiguous = matches!(word.to_lowercase().as_str(), "us" | "s" | "second" | "nano" | "micro" | "milli");
        let is_last = words.get(index + 1).is_none_or(|(_, is_next_bracketed)| *is_next_bracketed);
        let unit = Unit::named(&word.to_lowercase()).filter(|_| !is_ambiguous || *is_bracketed || is_last);
        found.extend(unit.filter(|unit| !found.contains(unit)));
    }
    match found.as_slice() {
        [] => Ok(None),
        [unit] => Ok(Some(*unit)),
        [first, second, ..] => {
            Err(format!("the header must name one unit, but `{}` names {first} and {second}", excerpt(header)))
        }
    }
}

#[cfg(test)]
mod tests;
