//! Interprets the rows of `history.csv`. The caller decodes the file and splits it into cells.

use crate::error::{InputError, quoted};
use crate::history::HistoryBuilder;
use crate::operation::{Function, Operation, Outcome};

/// The positions of the columns. Other columns are ignored.
#[derive(Debug, Clone, Copy)]
pub struct Columns {
    required: [usize; 7],
    /// The value that a compare-and-set expects. `None` if the column is missing or repeated.
    expected: Option<usize>,
}

impl Columns {
    pub const NAMES: [&str; 7] = ["session", "op", "key", "value", "start_us", "end_us", "outcome"];

    /// Whether a row resembles the header, even if some columns are missing.
    pub fn is_header(cells: &[&str]) -> bool {
        Self::NAMES.iter().filter(|name| cells.iter().any(|cell| is_named(cell, name))).count() >= 3
    }

    /// Locates the columns in the header on `line`.
    ///
    /// # Errors
    /// If a required column is missing or repeated.
    pub fn from_header(line: usize, cells: &[String]) -> Result<Self, InputError> {
        let mut positions = [0; 7];
        for (position, name) in positions.iter_mut().zip(Self::NAMES) {
            let error = |problem| {
                InputError::new(
                    line,
                    format!("column `{name}` {problem}; expected the header {}", Self::NAMES.join(",")),
                )
            };
            let mut matches = (0..cells.len()).filter(|index| is_named(&cells[*index], name));
            *position = matches.next().ok_or_else(|| error("is missing"))?;
            if matches.next().is_some() {
                return Err(error("appears twice"));
            }
        }
        let mut expected = (0..cells.len()).filter(|index| is_named(&cells[*index], "expected"));
        Ok(Self { required: positions, expected: expected.next().filter(|_| expected.next().is_none()) })
    }

    /// Adds the row on `line` to a history. `cell` returns the text at a position. Surrounding spaces are significant in
    /// keys and values.
    ///
    /// # Errors
    /// If the row is invalid.
    pub fn add_row<'a>(
        &self,
        history: &mut HistoryBuilder,
        line: usize,
        cell: impl Fn(usize) -> &'a str,
    ) -> Result<(), InputError> {
        match (parse_cells(line, self.required.map(&cell))?, self.expected) {
            ((Function::Cas, operation), Some(expected)) => history.push_cas(operation, Some(cell(expected))),
            ((Function::Cas, _), None) => {
                Err(InputError::new(line, "a compare-and-set needs one column named `expected`"))
            }
            ((_, operation), _) => history.push(operation),
        }
    }
}

fn is_named(cell: &str, name: &str) -> bool {
    cell.replace([' ', '-'], "_").eq_ignore_ascii_case(name)
}

fn parse_cells(line: usize, cells: [&str; 7]) -> Result<(Function, Operation<&str>), InputError> {
    let [session, op, key, value, start, end, outcome] = cells;
    let (session, end) = (session.trim_ascii(), end.trim_ascii());
    let (function, outcome) = (parse_function(line, op.trim_ascii())?, parse_outcome(line, outcome.trim_ascii())?);
    if let Some((column, _)) = [("session", session), ("key", key)].iter().find(|(_, text)| text.is_empty()) {
        return Err(InputError::new(line, format!("column `{column}` is empty")));
    }
    if function == Function::Write && value.is_empty() {
        return Err(InputError::new(line, "this write has no value; to remove a key, use the operation `delete`"));
    }
    let value = (function != Function::Delete && !value.is_empty()).then_some(value);
    let start = parse_time(line, "start_us", start.trim_ascii())?;
    let end = (outcome != Outcome::Unknown && !end.is_empty()).then(|| parse_time(line, "end_us", end)).transpose()?;
    Ok((function, Operation { line, session, op: function.kind(), key, value, start, end, outcome }))
}

fn parse_function(line: usize, text: &str) -> Result<Function, InputError> {
    Function::parse(text).ok_or_else(|| {
        InputError::new(line, format!("the operation must be `read`, `write`, `cas` or `delete`, not {}", quoted(text)))
    })
}

fn parse_outcome(line: usize, text: &str) -> Result<Outcome, InputError> {
    const CHOICES: &str = "`ok`, `fail` (certainly no effect) or `unknown` (may have taken effect)";
    match text {
        _ if text.eq_ignore_ascii_case("ok") => Ok(Outcome::Ok),
        _ if text.eq_ignore_ascii_case("fail") => Ok(Outcome::Fail),
        _ if text.eq_ignore_ascii_case("unknown") => Ok(Outcome::Unknown),
        _ => Err(InputError::new(line, format!("column `outcome` must be {CHOICES}, not {}", quoted(text)))),
    }
}

/// Accepts `10`, `10.0` and `10,00`. Rejects `1.7E+15`, which has lost digits, and `10.000`, which is ambiguous.
fn parse_time(line: usize, column: &str, text: &str) -> Result<i64, InputError> {
    const FORMAT: &str = "an integer number of microseconds in plain digits";
    let integer = [".0", ".00", ",0", ",00"].iter().find_map(|zeros| text.strip_suffix(zeros)).unwrap_or(text);
    let time = integer.parse();
    time.map_err(|_| InputError::new(line, format!("column `{column}` must be {FORMAT}, not {}", quoted(text))))
}
