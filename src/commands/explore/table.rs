//! The results of `labctl explore` on the terminal: one table of N and W per combination of the other settings.

use labctl_explore::{PointConditions, PointRow};

use crate::terminal::output::{say, table_of_figures, wrapped};

/// A column's heading, and the function that formats its cells.
type Column = (&'static str, fn(&PointRow) -> String);

const COLUMNS: [Column; 11] = [
    ("N", |row| row.conditions.followers.to_string()),
    ("W", |row| row.conditions.quorum.to_string()),
    ("mean\n(ms)", |row| ms(row.figures.mean_ms)),
    ("predicted\nmean (ms)", |row| ms(row.figures.predicted_mean_ms)),
    ("p99\n(ms)", |row| ms(row.figures.p99_ms)),
    ("divergent\nvalues", |row| format!("{:.2}", row.figures.diverged)),
    ("divergent\nruns", |row| percent(Some(row.figures.diverged_runs as f64 / row.conditions.seeds as f64))),
    ("stale\nreads", |row| percent(row.figures.stale_at_ack)),
    ("t99\n(ms)", |row| ms(row.figures.t99_ms)),
    ("loss\nrisk", |row| percent(Some(row.figures.crash_loses_chance))),
    ("failover\nloss", |row| format!("{:.2}", row.figures.failover_loses)),
];

const LEGEND: &str = "\
N, W              number of followers, write quorum
divergent values  follower values that differ from the leader's at the end, per run
divergent runs    runs with at least one divergent value
stale reads       probability that a random follower lacks a write when it is acknowledged
t99               time after the acknowledgement until 99% of reads see the write
loss risk         probability that a leader crash at a random time loses an acknowledged write
failover loss     mean number of acknowledged writes lost if a random follower is promoted
";

pub(super) fn print(rows: &[PointRow]) {
    for group in rows.chunk_by(|a, b| heading(&a.conditions) == heading(&b.conditions)) {
        let cells = group.iter().map(|row| COLUMNS.iter().map(|(_, cell)| cell(row)));
        say!("{}", wrapped(&heading(&group[0].conditions)));
        say!("{}\n", table_of_figures(COLUMNS.map(|(name, _)| name), cells));
    }
    say!("{LEGEND}");
}

fn heading(conditions: &PointConditions) -> String {
    let PointConditions { order, link, writes, keys, concurrency, pacing, .. } = conditions;
    format!(
        "{}, {order} order, {link} links; {writes} writes, {keys} keys, concurrency {concurrency}, {pacing} pacing",
        conditions.delays_in_words()
    )
}

fn ms(value: Option<f64>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.1}"))
}

fn percent(share: Option<f64>) -> String {
    share.map_or_else(|| "-".to_owned(), |share| format!("{:.1}%", share * 100.0))
}
