//! Interprets the rows of `history.csv`. The caller decodes the file and splits it into cells.

use crate::error::{InputError, quoted};
use crate::operation::{Kind, Operation, Outcome};

/// The positions of the required columns. Other columns are ignored.
#[derive(Debug, Clone, Copy)]
pub struct Columns([usize; 7]);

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
        Ok(Self(positions))
    }

    /// Parses the row on `line`. `cell` returns the text at a position.
    ///
    /// # Errors
    /// If a cell is invalid.
    pub fn parse<'a>(&self, line: usize, cell: impl Fn(usize) -> &'a str) -> Result<Operation<&'a str>, InputError> {
        parse_cells(line, self.0.map(cell)).map_err(|message| InputError::new(line, message))
    }
}

fn is_named(cell: &str, name: &str) -> bool {
    cell.replace([' ', '-'], "_").eq_ignore_ascii_case(name)
}

fn parse_cells(line: usize, cells: [&str; 7]) -> Result<Operation<&str>, String> {
    let [session, op, key, value, start, end, outcome] = cells;
    let (op, outcome) = (parse_kind(op)?, parse_outcome(outcome)?);
    if let Some((column, _)) = [("session", session), ("key", key)].iter().find(|(_, text)| text.is_empty()) {
        return Err(format!("column `{column}` is empty"));
    }
    let start = parse_time("start_us", start)?;
    let end = (outcome != Outcome::Unknown && !end.is_empty()).then(|| parse_time("end_us", end)).transpose()?;
    Ok(Operation { line, session, op, key, value: (!value.is_empty()).then_some(value), start, end, outcome })
}

pub(crate) fn parse_kind(text: &str) -> Result<Kind, String> {
    match text {
        _ if text.eq_ignore_ascii_case("read") => Ok(Kind::Read),
        _ if text.eq_ignore_ascii_case("write") => Ok(Kind::Write),
        _ if text.eq_ignore_ascii_case("cas") => Err("compare-and-set is not supported, because this checker models \
            only reads and unconditional writes; use Knossos or Porcupine for this history"
            .into()),
        _ => Err(format!("the operation must be `read` or `write`, not {}", quoted(text))),
    }
}

fn parse_outcome(text: &str) -> Result<Outcome, String> {
    match text {
        _ if text.eq_ignore_ascii_case("ok") => Ok(Outcome::Ok),
        _ if text.eq_ignore_ascii_case("fail") => Ok(Outcome::Fail),
        _ if text.eq_ignore_ascii_case("unknown") => Ok(Outcome::Unknown),
        _ => Err(format!(
            "column `outcome` must be `ok`, `fail` (certainly no effect) or `unknown` (may have taken effect), not {}",
            quoted(text)
        )),
    }
}

/// Accepts `10`, `10.0` and `10,00`. Rejects `1.7E+15`, which has lost digits, and `10.000`, which is ambiguous.
fn parse_time(column: &str, text: &str) -> Result<i64, String> {
    let integer = [".0", ".00", ",0", ",00"].iter().find_map(|zeros| text.strip_suffix(zeros)).unwrap_or(text);
    integer.parse().map_err(|_| {
        format!("column `{column}` must be an integer number of microseconds in plain digits, not {}", quoted(text))
    })
}
