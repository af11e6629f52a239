//! Parses the rows of `pg_stat_replication` from CSV, or from psql's aligned or expanded output.

use labctl_core::config::delays_file::Unit;
use labctl_core::input::excerpt;

use crate::round_trips::host::{RoundTripsProblem, plausible, refuse};
use crate::round_trips::text::{TextTable, numbered};

const FIRST_RECORD: &str = "-[ RECORD 1 ]";

/// One row of the view.
#[derive(Default)]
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

    /// The flush lag, or else the write lag. It is NULL while the server is idle, which is not a lost probe.
    pub(super) fn lag_ms(&self) -> Result<Option<f64>, RoundTripsProblem> {
        let lag = self.get("flush_lag").or_else(|| self.get("write_lag")).filter(|lag| !lag.is_empty());
        lag.map(|lag| interval_ms(lag, self.line)).transpose()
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
    if text.contains(FIRST_RECORD) && (text.contains("flush_lag") || text.contains("write_lag")) {
        read_expanded(text, visit)?;
        return Ok(Some(Layout { first_line: 1, results: Some(text.matches(FIRST_RECORD).count()) }));
    }
    let Some(table) = TextTable::find(text, recognize_header) else { return Ok(None) };
    let (names, first_line) = (table.columns.clone(), table.header_line);
    let header = text.lines().nth(first_line - 1);
    let header_lines: Vec<usize> =
        numbered(text).filter(|(_, line)| Some(*line) == header).map(|(number, _)| number).collect();
    let mut previous_result = 0;
    for row in table.rows() {
        let row = row?;
        let result = header_lines.partition_point(|line| *line < row.line);
        let fields = names.iter().map(String::as_str).zip(row.cells()).collect();
        visit(&Record { line: row.line, starts_result: result > previous_result, fields })?;
        previous_result = result;
    }
    let headers = header_lines.len();
    let footers = text.lines().filter(|line| line.ends_with(" row)") || line.ends_with(" rows)")).count();
    Ok(Some(Layout { first_line, results: (headers > 1 || footers > 0).then_some(headers.max(footers)) }))
}

fn recognize_header(cells: &[&str]) -> Option<Vec<String>> {
    let names: Vec<String> = cells.iter().map(|cell| cell.to_lowercase()).collect();
    let has_lag = names.iter().any(|name| name == "flush_lag" || name == "write_lag");
    // The query may be pasted above its result, and it contains the same names.
    let is_query = names.iter().any(|name| name.contains("select ") || name.contains("from "));
    (has_lag && !is_query).then_some(names)
}

fn read_expanded(text: &str, visit: Visitor<'_>) -> Result<(), RoundTripsProblem> {
    let mut record: Option<Record<'_>> = None;
    for (line, text) in numbered(text) {
        if text.starts_with("-[ RECORD ") {
            let starts_result = text.starts_with(FIRST_RECORD);
            record.replace(Record { line, starts_result, ..Record::default() }).iter().try_for_each(&mut *visit)?;
        } else if let Some((record, (name, value))) = record.as_mut().zip(text.split_once('|')) {
            record.fields.push((name.trim(), value.trim()));
        }
    }
    record.iter().try_for_each(visit)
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
