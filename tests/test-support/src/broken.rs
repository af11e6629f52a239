//! An experiment with injected faults, and readers for the CSV files of its runs.

use std::collections::BTreeMap;

/// A CSV row, indexed by column name.
pub type Row = BTreeMap<String, String>;

/// Returns an `experiments.toml` with one experiment, `broken`, that has three followers and delays of up to 100 ms.
/// `faults` contains its `[[experiment.broken.fault]]` tables.
pub fn config(backend: &str, quorums: &str, writes: u32, request_timeout_s: f64, faults: &str) -> String {
    format!(
        r#"
schema = 1
default = "broken"
[experiment.broken]
quorums = {quorums}
followers = 3
backend = "{backend}"
[experiment.broken.network]
max_delay_ms = 100
replication_timeout_s = 0.5
global_request_timeout_s = {request_timeout_s:?}
[experiment.broken.workload]
writes = {writes}
concurrency = 5
keys = 4
{faults}"#
    )
}

/// Parses a CSV file. Quoted fields are not supported.
pub fn rows(text: &str) -> Vec<Row> {
    let mut lines = text.lines().map(|line| line.split(',').map(str::to_owned).collect::<Vec<_>>());
    let header = lines.next().unwrap();
    lines.map(|line| header.iter().cloned().zip(line).collect()).collect()
}

/// Formats each row of `faults.csv` as `kind node`.
pub fn fault_events(rows: &[Row]) -> Vec<String> {
    rows.iter().map(|row| format!("{} {}", row["kind"], row["node"])).collect()
}
