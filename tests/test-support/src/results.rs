//! Reads the files that a run saved.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::lab::Lab;

/// Parses a JSON file in the lab's directory.
pub fn json(lab: &Lab, name: &str) -> Value {
    serde_json::from_str(&lab.read(name)).unwrap()
}

/// One column of a CSV file. Quoted fields are not supported.
pub fn column(csv: &str, name: &str) -> Vec<String> {
    let mut lines = csv.lines();
    let index = lines.next().unwrap().split(',').position(|column| column == name).unwrap();
    lines.map(|line| line.split(',').nth(index).unwrap().to_owned()).collect()
}

/// The keys and values on a node after replication finished.
pub fn final_values(lab: &Lab, quorum: u32, node: &str) -> BTreeMap<String, String> {
    serde_json::from_value(json(lab, &format!("data/W{quorum}/{node}.json"))["store"].clone()).unwrap()
}

/// Renders the report of runs that were made with `--no-report`, and returns the Markdown of both pages.
pub fn render_report(lab: &Lab) -> String {
    lab.ok(&["report"]);
    lab.both_pages()
}

impl Lab {
    /// The Markdown of the report, followed by that of its details.
    pub fn both_pages(&self) -> String {
        self.read("report/report.md") + &self.read("report/details.md")
    }
}
