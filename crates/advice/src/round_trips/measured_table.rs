//! A table of anybody's measurements: one column has the host, another the round trip in the unit that its name tells,
//! as in `host,rtt_ms`.

use super::host::{MeasuredHosts, RoundTrips, RoundTripsProblem, plausible, refuse};
use super::text::TextTable;
use labctl_core::config::delays_file::{Unit, unit_of};

/// Reads the table. `None` if no header in the text names a delay.
pub(super) fn read(text: &str) -> Result<Option<RoundTrips>, RoundTripsProblem> {
    let Some(table) = TextTable::find(text, |header| Columns::choose(header)?.ok()) else {
        // A command above the table may look like a header, so a problem counts only if there is no better line.
        let problem = TextTable::find(text, |header| Columns::choose(header)?.err());
        return problem.map_or(Ok(None), |table| refuse(table.header_line, table.columns));
    };
    let columns = &table.columns;
    let mut hosts = MeasuredHosts::default();
    for row in table.rows() {
        let row = row?;
        let (name, cell) = (row.cell(columns.host), row.cell(columns.delay));
        if name.is_empty() {
            return refuse(row.line, "the row must name a host");
        }
        if matches!(cell, "" | "-" | "*") {
            hosts.add_probe(name, None, row.line)?;
            continue;
        }
        let Some(value) = row.number(columns.delay) else {
            let unit = columns.unit;
            let message = format!(
                "the round trip must be a number of {unit} such as 1.84, or empty if no answer came, not `{cell}`"
            );
            return refuse(row.line, message);
        };
        let ms = columns.unit.to_ms(if columns.is_one_way { 2.0 * value } else { value });
        hosts.add_probe(name, Some(plausible(ms, row.line)?), row.line)?;
    }
    let is_empty = "rows with a host and a round trip must follow the header";
    let found = hosts.into_round_trips("table", vec![columns.note()]);
    found.map(Some).ok_or_else(|| RoundTripsProblem::new(table.header_line, is_empty))
}

/// The columns of use.
struct Columns {
    host: usize,
    delay: usize,
    name: String,
    unit: Unit,
    is_one_way: bool,
}

impl Columns {
    /// The columns of a header, or what it lacks. `None` if the line is no header of delays.
    fn choose(header: &[&str]) -> Option<Result<Self, String>> {
        const LONGEST_NAME: usize = 40;
        const DELAYS: [&str; 7] = ["rtt", "round trip", "roundtrip", "latency", "delay", "ping", "owd"];
        if header.iter().any(|name| name.len() > LONGEST_NAME) {
            return None;
        }
        let is_delay = |name: &&str| is_one_way(name) || DELAYS.iter().any(|words| has_words(name, words));
        let has_unit = |name: &&str| !matches!(unit_of(name), Ok(None));
        let mut delays: Vec<&str> = header.iter().copied().filter(is_delay).collect();
        if delays.is_empty() {
            delays = header.iter().copied().filter(has_unit).collect();
        }
        let name = *delays.first()?;
        Some(Self::checked(header, &delays, name))
    }

    fn checked(header: &[&str], delays: &[&str], name: &str) -> Result<Self, String> {
        if let [_, other, ..] = delays {
            return Err(format!("`{name}` and `{other}` may both be the round trip; keep one of these columns"));
        }
        let unit = unit_of(name)?.ok_or_else(|| format!("`{name}` must name its unit, as in `{EXAMPLE}`"))?;
        let host =
            host_column(header, name).ok_or_else(|| format!("one column must name the host, as in `{EXAMPLE}`"))?;
        let delay = header.iter().position(|other| *other == name).unwrap_or_default();
        Ok(Self { host, delay, name: name.to_owned(), unit, is_one_way: is_one_way(name) })
    }

    fn note(&self) -> String {
        let Self { name, unit, .. } = self;
        let way = if self.is_one_way { "one way, so they are doubled" } else { "there and back" };
        format!("`{name}` is read as {unit}, {way}")
    }
}

const EXAMPLE: &str = "host,rtt_ms";

fn is_one_way(name: &str) -> bool {
    ["one way", "oneway", "owd", "half"].iter().any(|words| has_words(name, words))
}

/// The column that names the other end: that with the first of these words.
fn host_column(header: &[&str], delay: &str) -> Option<usize> {
    const WORDS: &str = "host hostname target destination dst to follower replica standby peer node server region instance \
                         address addr ip name";
    let column = |word| header.iter().position(|name| *name != delay && has_words(name, word));
    WORDS.split(' ').find_map(column)
}

/// Whether a column's name has these words in it: `one way` is in `one_way_ms`, `One-way (ms)` and `oneWayMs`.
fn has_words(name: &str, words: &str) -> bool {
    let mut spaced = String::from(" ");
    let mut before = ' ';
    for c in name.chars() {
        if before.is_lowercase() && c.is_uppercase() {
            spaced.push(' ');
        }
        spaced.extend(if c.is_alphanumeric() { c } else { ' ' }.to_lowercase());
        before = c;
    }
    spaced.push(' ');
    spaced.contains(&format!(" {words} "))
}
