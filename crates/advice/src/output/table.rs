//! The table of quorums and the table of followers.

use comfy_table::{CellAlignment, LineStyle, Table, TableStyle};
use labctl_metrics::in_three_digits;

use crate::evaluate::QuorumRow;
use crate::latency::Estimate;
use crate::recommend::{Advice, FollowerRow};

/// A heading and the function that formats its cells. A column without any cell is omitted.
type Column<'a, R> = (&'a str, &'a dyn Fn(&R) -> Option<String>);

impl Advice {
    /// The table with one row per W, for a terminal.
    pub fn quorum_table(&self) -> String {
        let durability = match self.store {
            Some(store) if store.best_effort => "Failures survived\n(best effort)",
            _ => "Node failures\nwithout loss",
        };
        let leaderless = self.store.filter(|store| !store.has_leader);
        let columns: [Column<'_, QuorumRow>; _] = [
            ("\nW", &|row| Some(row.quorum.to_string())),
            ("\nLevel", &|row| (leaderless?.term)(row.quorum, row.followers)),
            ("Median\n(ms)", &|row| Some(latency(&row.latency.median))),
            ("p99\n(ms)", &|row| Some(latency(&row.latency.p99))),
            ("Nearest down:\nmedian / p99", &|row| (!self.is_measured).then(|| nearest_down(row))),
            ("Lost\nwrites", &|row| Some(row.measured_loss.filter(|lost| lost.lower > 0)?.at_least(|n| n.to_string()))),
            (durability, &|row| row.failures_without_loss.map(|nodes| nodes.to_string())),
            ("Follower failures\ntolerated", &|row| Some(row.follower_failures_tolerated.to_string())),
            ("\nLimits", &|row| row.verdict().map(str::to_owned)),
        ];
        render(&columns, &self.rows)
    }

    /// The table with one row per follower, for a terminal.
    pub fn follower_table(&self) -> String {
        let median = if self.is_measured { "Median injected delay (ms)" } else { "Median (ms)" };
        let columns: [Column<'_, FollowerRow>; _] = [
            ("Follower", &|follower| Some(follower.label.clone())),
            ("Standby name", &|follower| follower.server_name.clone()),
            ("Zone", &|follower| follower.zone.clone()),
            ("Samples", &|follower| follower.samples.map(|samples| samples.to_string())),
            ("Lost", &loss),
            (median, &|follower| Some(latency(&follower.median))),
        ];
        render(&columns, &self.followers)
    }
}

fn render<R>(columns: &[Column<'_, R>], rows: &[R]) -> String {
    const STYLE: TableStyle = TableStyle::new().header_separator(LineStyle::none().fill('─').junction('─'));
    let columns: Vec<_> = columns.iter().filter(|(_, cell)| rows.iter().any(|row| cell(row).is_some())).collect();
    let mut table = Table::new();
    table.load_style(STYLE).set_header(columns.iter().map(|(heading, _)| *heading));
    for row in rows {
        table.add_row(columns.iter().map(|(_, cell)| cell(row).unwrap_or_else(|| "-".to_owned())));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table.trim_fmt()
}

fn latency(estimate: &Estimate) -> String {
    let number = |ms| in_three_digits(ms).trim_end_matches(" ms").to_owned();
    match (estimate.lower_ms, estimate.upper_ms) {
        (f64::INFINITY, _) => "lost".to_owned(),
        (0.0, f64::INFINITY) => "unknown".to_owned(),
        (0.0, upper) if upper > 0.0 => format!("<={}", number(upper)),
        (lower, f64::INFINITY) => format!(">={}", number(lower)),
        (lower, upper) if number(lower) != number(upper) => format!("{}-{}", number(lower), number(upper)),
        (exact, _) => number(exact),
    }
}

fn nearest_down(row: &QuorumRow) -> String {
    match &row.nearest_down {
        Some(degraded) => format!("{} / {}", latency(&degraded.median), latency(&degraded.p99)),
        None => "writes stop".to_owned(),
    }
}

fn loss(follower: &FollowerRow) -> Option<String> {
    Some(match follower.lost? {
        0 => "0".to_owned(),
        lost => format!("{lost} ({:.1}%)", 100.0 * lost as f64 / follower.samples? as f64),
    })
}
