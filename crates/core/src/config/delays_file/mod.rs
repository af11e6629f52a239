//! A file of measured delays: one column of numbers, with or without a header that may name their unit.

use std::fmt;

use super::saved_text::{decode, filled_cells, refuse_pointer};
use crate::model::Millis;

/// What a file of measured delays holds.
#[derive(Debug, PartialEq)]
pub(super) struct MeasuredDelays {
    /// In the order of the file.
    pub(super) delays: Vec<Millis>,
    /// The unit that the header names. `None`: they are milliseconds.
    pub(super) unit: Option<Unit>,
}

impl fmt::Display for MeasuredDelays {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.delays.len();
        match self.unit {
            Some(unit) => write!(f, "{count} delays, read as {unit}, as the header says"),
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
    /// The unit that a word names, in lower case.
    pub fn named(word: &str) -> Option<Self> {
        let singular = word.strip_suffix('s').filter(|word| word.len() > 2).unwrap_or(word);
        Some(match singular {
            "ns" | "nsec" | "nano" | "nanosec" | "nanosecond" => Self::Nanoseconds,
            // Both signs that look like a Greek mu.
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
            // Whole nanoseconds: 0.0123 s are 12.3 ms, and not 12.299999999999999.
            Self::Seconds => (value * 1e9).round() / 1e6,
        }
    }
}

/// Reads the delays of a file.
///
/// # Errors
/// What is wrong with the first line that cannot be read, and its number.
pub(super) fn read(content: &[u8]) -> Result<MeasuredDelays, (usize, String)> {
    if let Some(refusal) = refuse_pointer(content) {
        return Err((1, refusal.to_owned()));
    }
    let text = decode(content).map_err(|(line, message)| (line, message.to_owned()))?;
    let lines = text.lines().enumerate().map(|(index, line)| (index + 1, line, filled_cells(line, &[',', ';', '\t'])));
    let mut rows: Vec<_> = lines.filter(|(_, _, cells)| !cells.is_empty()).collect();
    // Programs that save a table with its index leave the header of that column empty.
    let has_index = rows.len() > 1
        && rows.iter().all(|(_, _, cells)| cells.len() == 2)
        && rows.iter().position(|(_, _, cells)| !cells[0].is_empty()) == Some(1);
    let (mut unit, mut columns) = (None, 1);
    if let Some((number, line, cells)) = rows.first()
        && (has_index || is_header(cells))
    {
        unit = unit_of(if has_index { cells[1] } else { line }).map_err(|message| (*number, message))?;
        columns = cells.len();
        rows.remove(0);
    }
    let delay = |(number, line, cells): &(usize, &str, Vec<&str>)| {
        let cell = match cells.as_slice() {
            [cell] => cell,
            [_, cell] if has_index => cell,
            [_, _] if columns == 1 && cells.iter().all(|cell| is_whole(cell)) => {
                return Err((
                    *number,
                    format!("a number must have a decimal point, not a comma as in `{}`", shown(line)),
                ));
            }
            _ => {
                let message = "the file must have one column, that of the delays, and this line has";
                return Err((*number, format!("{message} {}: `{}`", cells.len(), shown(line))));
            }
        };
        let Ok(value) = cell.parse::<f64>() else {
            let unit = unit.unwrap_or(Unit::Milliseconds);
            return Err((*number, format!("each line must be one number of {unit}, not `{}`", shown(cell))));
        };
        Millis::try_from(unit.map_or(value, |unit| unit.to_ms(value))).map_err(|message| (*number, message))
    };
    Ok(MeasuredDelays { delays: rows.iter().map(delay).collect::<Result<_, _>>()?, unit })
}

/// Whether the first line names the column. What begins as a number does is a delay that somebody's program has changed,
/// such as `1,5` and `01. May`; `5g_latency` is a name.
fn is_header(cells: &[&str]) -> bool {
    let first = cells.first().copied().unwrap_or_default();
    let name = first.trim_start_matches(|c: char| c.is_ascii_digit());
    let begins_as_number = first.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c));
    let is_name = name.starts_with(char::is_alphabetic) && Unit::named(&name.to_lowercase()).is_none();
    first.parse::<f64>().is_err() && (!begins_as_number || is_name)
}

fn is_whole(cell: &str) -> bool {
    !cell.is_empty() && cell.bytes().all(|byte| byte.is_ascii_digit())
}

/// The unit that a header names: `latency_us`, `rtt (s)`, `[ns]`, `durationMs`, `time in seconds`.
///
/// # Errors
/// If it names two.
pub fn unit_of(header: &str) -> Result<Option<Unit>, String> {
    let mut words: Vec<(String, bool)> = Vec::new();
    let (mut is_new, mut is_bracketed, mut before) = (true, false, ' ');
    for c in header.chars() {
        // An apostrophe is part of its word: the s of "client's" is no second.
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
        // `us_east` is a place. What may be another word is a unit only where units stand: at the end, or in brackets.
        let may_be_a_word = matches!(word.to_lowercase().as_str(), "us" | "s" | "second" | "nano" | "micro" | "milli");
        let is_last = words.get(index + 1).is_none_or(|(_, is_next_bracketed)| *is_next_bracketed);
        let unit = Unit::named(&word.to_lowercase()).filter(|_| !may_be_a_word || *is_bracketed || is_last);
        found.extend(unit.filter(|unit| !found.contains(unit)));
    }
    match found.as_slice() {
        [] => Ok(None),
        [unit] => Ok(Some(*unit)),
        [first, second, ..] => {
            Err(format!("the header must name one unit, and `{}` names {first} and {second}", shown(header)))
        }
    }
}

/// The beginning of a text, without control characters.
fn shown(text: &str) -> String {
    text.trim().chars().take(40).flat_map(char::escape_debug).collect()
}

#[cfg(test)]
mod tests;
