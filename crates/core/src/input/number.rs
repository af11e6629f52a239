//! Parses numbers as spreadsheets format them, with decimal commas and thousands separators.

/// Thousands separators that cannot be mistaken for a decimal separator.
const SPACERS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '\u{2019}'];

/// Why a cell could not be read as a number. The message continues a sentence that starts with the cell.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NumberError {
    #[error("is not a number")]
    Invalid,
    #[error(
        "is ambiguous, because its separator could mark decimals or thousands; save the numbers with a decimal point \
         and no thousands separator"
    )]
    Ambiguous,
}

/// The decimal separators that a column is known to use.
///
/// `81,250` can mean 81.25 or 81250. Another cell of the column, such as `0,95` or `1,200.5`, usually settles the question.
/// Without such evidence, a point is a decimal point and a comma is ambiguous.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NumberFormat {
    decimal_point: bool,
    decimal_comma: bool,
}

impl NumberFormat {
    /// Records the decimal separator of `cell`, if only one reading is possible.
    pub fn observe(&mut self, cell: &str) {
        let (point, comma) = (parse_with(cell, '.', ',').is_some(), parse_with(cell, ',', '.').is_some());
        self.decimal_point |= point && !comma;
        self.decimal_comma |= comma && !point;
    }

    /// Parses a finite number.
    ///
    /// # Errors
    /// If the cell is not a number, or has two readings and the observed cells do not decide between them.
    pub fn parse(self, cell: &str) -> Result<f64, NumberError> {
        match (parse_with(cell, '.', ','), parse_with(cell, ',', '.')) {
            (None, None) => Err(NumberError::Invalid),
            (Some(value), None) | (None, Some(value)) => Ok(value),
            (Some(point), Some(comma)) => match (self.decimal_point, self.decimal_comma) {
                (true, false) => Ok(point),
                (false, true) => Ok(comma),
                _ if !cell.contains(',') => Ok(point),
                _ => Err(NumberError::Ambiguous),
            },
        }
    }
}

fn parse_with(cell: &str, decimal: char, thousands: char) -> Option<f64> {
    let is_separator = |c: char| c == thousands || SPACERS.contains(&c);
    let (whole, fraction) = cell.split_once(decimal).unwrap_or((cell, ""));
    if fraction.contains(is_separator) {
        return None;
    }
    if let Some((first, rest)) = whole.trim_start_matches(['-', '+']).split_once(is_separator) {
        let is_group = |group: &str| group.len() == 3 && group.bytes().all(|byte| byte.is_ascii_digit());
        if !(1..=3).contains(&first.len()) || first.starts_with('0') || !rest.split(is_separator).all(is_group) {
            return None;
        }
    }
    let plain: String =
        cell.chars().filter(|c| !is_separator(*c)).map(|c| if c == decimal { '.' } else { c }).collect();
    plain.parse().ok().filter(|value: &f64| value.is_finite())
}
