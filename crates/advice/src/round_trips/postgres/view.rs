//! Parses the rows of `pg_stat_replication` from CSV, or from psql's aligned or expanded output.

use std::ops::Range;

use labctl_core::config::delays_file::Unit;
use labctl_core::input::excerpt;

use crate::round_trips::host::{RoundTripsProblem, plausible, refuse};
use crate::round_trips::text::{TextTable, numbered};

const RECORD: &str = "-[ RECORD ";

/// One row of the view.
pub(super) struct Record<'a> {
    pub(super) line: usize,
    /// Whether a header precedes the row, so that it is the first of a snapshot.
    pub(super) starts_result: bool,
    fields: Vec<(&'a str, &'a str)>,
}

impl<'a> Record<'a> {
    /// The value of a column, or `None` if the column was not selected. NULL is an empty string.
    pub(super) fn get(&self, column: &str) -> Option<&'a str> {
        let (_, value) = self.fields.iter().find(|(name, _)| name.eq_ignore_ascii_case(column))?;
        Some(if matches!(*value, "NULL" | "[NULL]" | "(null)" | "\\N") { "" } else { value })
    }

    fn lag(&self) -> Option<&'a str> {
        self.get("flush_lag").or_else(|| self.get("write_lag"))
    }

    /// The flush lag, or else the write lag. It is NULL while the server is idle, which is not a lost probe.
    pub(super) fn lag_ms(&self) -> Result<Option<f64>, RoundTripsProblem> {
        self.lag().filter(|lag| !lag.is_empty()).map(|lag| interval_ms(lag, self.line)).transpose()
    }
}

/// Facts about the file as a whole.
pub(super) struct Layout {
    pub(super) first_line: usize,
    /// The number of times the query ran, if the file marks where each result starts or ends.
    pub(super) results: Option<usize>,
}

type Visitor<'v> = &'v mut dyn FnMut(&Record<'_>) -> Result<(), RoundTripsProblem>;

/// Calls `visit` for each row. Returns `None` if the text does not contain the view.
pub(super) fn read(text: &str, visit: Visitor<'_>) -> Result<Option<Layout>, RoundTripsProblem> {
    if let results @ 1.. = read_expanded(text, visit)? {
        return Ok(Some(Layout { first_line: 1, results: Some(results) }));
    }
    let Some(table) = TextTable::find(text, recognize_header) else { return Ok(None) };
    let (names, first_line) = (table.columns.clone(), table.header_line);
    let results = result_lines(text, first_line);
    let mut previous_result = 0;
    for row in table.rows() {
        let line = row.as_ref().map_or_else(|problem| problem.line, |row| row.line);
        let result = results.partition_point(|lines| lines.start < line);
        if results[..result].last().is_some_and(|lines| lines.end <= line) {
            continue;
        }
        let row = row?;
        let fields = names.iter().map(String::as_str).zip(row.cells()).collect();
        visit(&Record { line, starts_result: result > previous_result, fields })?;
        previous_result = result;
    }
    let is_delimited = results.iter().any(|lines| lines.end < usize::MAX) || results.len() > 1;
    Ok(Some(Layout { first_line, results: is_delimited.then_some(results.len()) }))
}

/// The lines of each result of the view, from its header to psql's footer or next prompt. Other lines belong to other
/// queries. psql aligns each header with its own rows.
fn result_lines(text: &str, header_line: usize) -> Vec<Range<usize>> {
    let header = text.lines().nth(header_line - 1).unwrap_or_default();
    let mut results: Vec<Range<usize>> = Vec::new();
    for (number, line) in numbered(text) {
        let is_footer = line.strip_circumfix('(', ')').is_some_and(|count| count.starts_with(char::is_numeric));
        if line.split_whitespace().eq(header.split_whitespace()) {
            results.push(number..usize::MAX);
        } else if let Some(lines) = results.last_mut()
            && (is_footer || is_prompt(line))
        {
            lines.end = lines.end.min(number);
        }
    }
    results
}

fn is_prompt(line: &str) -> bool {
    line.split(' ').next().is_some_and(|word| word.ends_with("=#") || word.ends_with("=>"))
}

fn recognize_header(cells: &[&str]) -> Option<Vec<String>> {
    let names: Vec<String> = cells.iter().map(|cell| cell.to_lowercase()).collect();
    let has_lag = names.iter().any(|name| name == "flush_lag" || name == "write_lag");
    // The query may be pasted above its result, and it contains the same names.
    let is_query = names.iter().any(|name| name.contains("select ") || name.contains("from "));
    (has_lag && !is_query).then_some(names)
}

/// Returns the number of results of the view. A record without a lag belongs to another query.
fn read_expanded(text: &str, visit: Visitor<'_>) -> Result<usize, RoundTripsProblem> {
    let mut results = 0;
    let mut lines = numbered(text).peekable();
    while let Some((line, heading)) = lines.find(|(_, text)| text.starts_with(RECORD)) {
        let mut record = Record { line, starts_result: heading.starts_with("-[ RECORD 1 ]"), fields: Vec::new() };
        while let Some((_, text)) = lines.next_if(|(_, text)| !text.starts_with(RECORD) && !is_prompt(text)) {
            record.fields.extend(text.split_once('|').map(|(name, value)| (name.trim(), value.trim())));
        }
        if record.lag().is_some() {
            results += usize::from(record.starts_result || results == 0);
            visit(&record)?;
        }
    }
    Ok(results)
}

/// Parses an interval such as `00:00:00.00291`.
fn interval_ms(text: &str, line: usize) -> Result<f64, RoundTripsProblem> {
    let (sign, digits) = text.strip_prefix('-').map_or((1.0, text), |digits| (-1.0, digits));
    let parts: Option<Vec<f64>> = digits.split(':').map(|part| part.replace(',', ".").parse().ok()).collect();
    let Some([hours, minutes, seconds]) = parts.as_deref() else {
        let remedy = if text.parse::<f64>().is_ok() || text.ends_with("bytes") || text.ends_with('B') {
            "select the view's own `flush_lag`, which is a time and not a number of bytes"
        } else {
            "run `SET intervalstyle = postgres` before the query"
        };
        return refuse(line, format!("a lag must look like 00:00:00.00291, not `{}`; {remedy}", excerpt(text)));
    };
    plausible(Unit::Seconds.to_ms(sign * (hours * 3600.0 + minutes * 60.0 + seconds)), line)
}
