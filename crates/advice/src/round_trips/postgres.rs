//! The view `pg_stat_replication`, as CSV or as psql shows it. Its lags begin when the leader has flushed and end when
//! it hears from the standby, so they are whole round trips. `flush_lag` has the standby's disk in it.

use super::host::{MeasuredHost, MeasuredHosts, RoundTrips, RoundTripsProblem, plausible, refuse};
use super::text::{Row, TextTable, places};
use labctl_core::config::delays_file::Unit;

/// Reads one or more looks at the view. `None` if the text has no such table.
pub(super) fn read(text: &str) -> Result<Option<RoundTrips>, RoundTripsProblem> {
    let Some(table) = TextTable::find(text, Columns::choose) else { return Ok(None) };
    let columns = &table.columns;
    if columns.names.is_empty() {
        return refuse(table.header_line, "one column must name the standby; select `application_name`, too");
    }
    let mut hosts = MeasuredHosts::default();
    for row in table.rows() {
        let row = row?;
        let cell = row.cell(columns.lag);
        // A lag is empty while nothing is written, which is no lost probe.
        let times = if cell.is_empty() { Vec::new() } else { vec![interval_ms(cell, row.line)?] };
        let host = MeasuredHost { has_disk: columns.has_disk, ..MeasuredHost::with_each(columns.name(&row), times, 0) };
        hosts.add(host, row.line)?;
    }
    let note =
        if columns.has_disk { "`flush_lag` has the standby's disk in it" } else { "`write_lag` has no disk in it" };
    let found = hosts.into_round_trips("pg_stat_replication", vec![note.to_owned()]);
    let is_empty = "the view is empty: no standby is connected to this server";
    found.map(Some).ok_or_else(|| RoundTripsProblem::new(table.header_line, is_empty))
}

/// The columns of use.
struct Columns {
    /// Those that may name the standby, the best first.
    names: Vec<usize>,
    lag: usize,
    has_disk: bool,
}

impl Columns {
    fn choose(header: &[&str]) -> Option<Self> {
        // The query may stand above its result, and has the same names in it.
        let is_name = |cell: &&str| cell.chars().all(|c| c.is_alphanumeric() || c == '_');
        header.iter().all(is_name).then_some(())?;
        let place = |name| places(header, [name]).map(|[place]| place);
        let flush_lag = place("flush_lag");
        let names =
            ["application_name", "client_hostname", "client_addr", "pid"].into_iter().filter_map(place).collect();
        Some(Self { names, lag: flush_lag.or_else(|| place("write_lag"))?, has_disk: flush_lag.is_some() })
    }

    /// Standbys without a name are all called `walreceiver`.
    fn name<'a>(&self, row: &Row<'a>) -> &'a str {
        let cells = || self.names.iter().map(|column| row.cell(*column)).filter(|name| !name.is_empty());
        cells().find(|name| *name != "walreceiver").or_else(|| cells().next()).unwrap_or("walreceiver")
    }
}

/// `00:00:00.00291`.
fn interval_ms(text: &str, line: usize) -> Result<f64, RoundTripsProblem> {
    let (sign, digits) = text.strip_prefix('-').map_or((1.0, text), |digits| (-1.0, digits));
    let parts: Option<Vec<f64>> = digits.split(':').map(|part| part.parse().ok()).collect();
    let Some([hours, minutes, seconds]) = parts.as_deref() else {
        let message =
            format!("a lag must look like 00:00:00.00291, not `{text}`; it does after `SET intervalstyle = postgres`");
        return refuse(line, message);
    };
    let ms = Unit::Seconds.to_ms(sign * (hours * 3600.0 + minutes * 60.0 + seconds));
    plausible(ms, line)
}
