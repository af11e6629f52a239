//! A general table with one row per probe, such as `host,rtt_ms`. The name of the delay column gives its unit.

mod columns;

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use labctl_core::config::delays_file::Unit;
use labctl_core::input::{NumberError, NumberFormat, Row, excerpt};

use self::columns::Columns;
use super::host::{RoundTripsProblem, plausible, refuse};
use super::hosts::{MeasuredHosts, Reading, canonical};
use super::text::TextTable;
use crate::gap::Gap;
use crate::replica::Probe;

/// The labels of rows in which a spreadsheet aggregates other rows.
const TOTALS: &str =
    "total totals subtotal sum average avg mean median min max minimum maximum count overall summe gesamt";

/// Reads the table. Returns `None` if no header names a delay column.
pub(super) fn read(text: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let find = || TextTable::find(text, |header| Columns::recognize(header)?.ok());
    let Some(table) = find() else {
        // A title or command can resemble a header, so a faulty header is reported only if no line is a valid header.
        let faulty = TextTable::find(text, |header| Columns::recognize(header)?.err());
        return faulty.map_or(Ok(None), |table| refuse(table.header_line, table.columns));
    };
    let (line, columns) = (table.header_line, table.columns.clone());
    let mut reader = Reader {
        columns,
        numbers: NumberFormat::default(),
        may_group_with_points: false,
        hosts: MeasuredHosts::default(),
        identities: HashMap::new(),
    };

    // The first pass finds the decimal separator.
    let mut has_integers = false;
    for row in table.rows() {
        let row = row?;
        let cell = row.cell(reader.columns.delay);
        reader.numbers.observe(cell);
        has_integers |= cell.parse::<u32>().is_ok_and(|value| value > 0);
    }
    // Spreadsheets that write 1840 as `1.840` do not separate columns with commas. A point can then be a thousands
    // separator if the column also contains a plain integer such as `950`, or if its unit is µs or ns.
    reader.may_group_with_points = text.lines().nth(line - 1).is_some_and(|header| header.contains(['\t', ';', '|']))
        && (has_integers || matches!(reader.columns.unit, Unit::Microseconds | Unit::Nanoseconds));
    for row in find().into_iter().flat_map(TextTable::rows) {
        reader.add(&row?)?;
    }
    let reading = reader.hosts.finish("table", vec![reader.columns.description()]);
    reading
        .map(Some)
        .ok_or_else(|| RoundTripsProblem::new(line, "rows with a host and a round trip must follow the header"))
}

struct Reader {
    columns: Columns,
    numbers: NumberFormat,
    /// Whether the point in a number such as `1.840` could be a thousands separator.
    may_group_with_points: bool,
    hosts: MeasuredHosts,
    /// The first value of each identifying column, per host.
    identities: HashMap<(String, usize), String>,
}

impl Reader {
    fn add(&mut self, row: &Row) -> Result<(), RoundTripsProblem> {
        let name = row.cell(self.columns.host);
        if let Some(label) = [name, row.cell(0)].into_iter().find(|label| is_total(label)) {
            self.hosts.note(format!("the summary row `{}` is not counted as a follower", excerpt(label)));
            return Ok(());
        }
        if name.is_empty() {
            return refuse(row.line, "the row must name a host");
        }
        if self.columns.source.is_some_and(|source| canonical(row.cell(source)) == canonical(name)) {
            self.hosts.note(format!("probes from {} to itself are ignored", excerpt(name)));
            return Ok(());
        }
        let ms = if self.succeeded(row)? { self.round_trip(row)? } else { None };
        if ms.is_some() {
            self.check_identity(name, row)?;
        }
        let tag =
            self.columns.round.map(|column| BuildHasherDefault::<DefaultHasher>::new().hash_one(row.cell(column)));
        if ms == Some(0.0) && self.columns.statuses.is_empty() {
            self.hosts.host(name, row.line)?.add_gap(Gap::Zeros);
            return self.hosts.add_probe(name, Probe::unknown(ms), tag, row.line);
        }
        self.hosts.add_probe(name, Probe::new(ms), tag, row.line)
    }

    fn succeeded(&mut self, row: &Row) -> Result<bool, RoundTripsProblem> {
        for (column, status) in &self.columns.statuses {
            let name = &self.columns.names[*column];
            let Some(is_success) = status.is_success(row.cell(*column)) else {
                return refuse(
                    row.line,
                    format!(
                        "0 or 1 in `{name}` could mean success or failure; rename the column to `success` or `error`"
                    ),
                );
            };
            if !is_success {
                self.hosts.note(format!("probes count as lost if `{name}` does not report success"));
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn round_trip(&self, row: &Row) -> Result<Option<f64>, RoundTripsProblem> {
        let Columns { delay, unit, is_one_way, .. } = self.columns;
        let cell = row.cell(delay);
        if ["", "-", "*", "timeout", "timed out", "lost"].iter().any(|lost| cell.eq_ignore_ascii_case(lost)) {
            return Ok(None);
        }
        // Test the cell with a comma in place of its point. The parser then reports an ambiguity unless another cell
        // shows the decimal separator.
        if self.may_group_with_points
            && cell.contains('.')
            && self.numbers.parse(&cell.replace('.', ",")) == Err(NumberError::Ambiguous)
        {
            return refuse(
                row.line,
                format!(
                    "`{}` is ambiguous, because its point could mark decimals or thousands; save the table with commas \
                     between the columns and no thousands separator",
                    excerpt(cell)
                ),
            );
        }
        match self.numbers.parse(cell) {
            Ok(value) => plausible(unit.to_ms(if is_one_way { 2.0 * value } else { value }), row.line).map(Some),
            Err(error @ NumberError::Ambiguous) => refuse(row.line, format!("`{}` {error}", excerpt(cell))),
            Err(NumberError::Invalid) => refuse(
                row.line,
                format!(
                    "the round trip must be a number of {unit} such as 1.84, or empty for a lost probe, not `{}`",
                    excerpt(cell)
                ),
            ),
        }
    }

    /// Rejects a table in which the rows of one host describe several network paths.
    fn check_identity(&mut self, name: &str, row: &Row) -> Result<(), RoundTripsProblem> {
        for column in self.columns.identities.iter().copied().filter(|column| !row.cell(*column).is_empty()) {
            let value = canonical(row.cell(column));
            let first = self.identities.entry((canonical(name), column)).or_insert_with(|| value.clone());
            if *first != value {
                let [name, column, first, value] = [name, &self.columns.names[column], first, &value].map(excerpt);
                return refuse(
                    row.line,
                    format!(
                        "the rows for `{name}` differ in `{column}` (`{first}` and `{value}`); keep only the probes from the \
                     leader, and only the column that names the follower"
                    ),
                );
            }
        }
        Ok(())
    }
}

/// Matches `Total`, `Grand total:` and `db2 Average`, but not a host such as `max-1`.
fn is_total(label: &str) -> bool {
    label.split([' ', ':']).any(|word| TOTALS.split(' ').any(|total| word.eq_ignore_ascii_case(total)))
}
