//! Runs of a user's node wait for their followers at the same time, but only if their clusters are isolated.

use std::net::TcpListener;

use labctl_test_support::lab::Lab;

use crate::conformance::{CONFIG, IN_PLACE, json, submit};

/// Measures W = 1 and W = 2 with a quiet period of 6 s, and returns whether the second began before the first had ended.
fn overlaps(mode: &str, settings: &str, flags: &[&str]) -> bool {
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let dump = "dump = { request = 'GET /all', entries = 'to_entries[]' }";
    let lab = Lab::new(&format!("{CONFIG}{settings}{dump}\nsettle_quiet_s = 6\nenvironment.METRICS_PORT = '{port}'\n"));
    // A link that leaves the project is the same in all copies.
    let outside = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(outside.path(), lab.path(".store")).unwrap();
    submit(&lab, "", &format!("dumps,{mode}"));
    lab.ok(&[&["run", "1,2", "--writes", "10", "--no-report"], flags].concat());
    let [first, second] = ["W1", "W2"].map(|run| json(&lab, &format!("data/{run}/manifest.json")));
    assert!(first["settled"] == true && first["quiet_us"] == 6_000_000, "{first}");
    let time = |text: &serde_json::Value| text.as_str().unwrap().parse::<jiff::Timestamp>().unwrap();
    time(&second["started"]) < time(&first["finished"])
}

#[test]
#[ignore = "needs python"]
fn the_next_run_starts_early_unless_the_nodes_run_in_place() {
    assert!(overlaps("records-values", "", &[]));
    assert!(!overlaps("sound", IN_PLACE, &[]));
}

#[test]
#[ignore = "needs python"]
fn one_job_overlaps_no_wait() {
    assert!(!overlaps("sound", "", &["--jobs", "1"]));
}

#[test]
#[ignore = "needs python"]
fn a_start_that_an_earlier_cluster_prevents_is_repeated_alone() {
    assert!(overlaps("one-port", "", &[]));
}

#[test]
#[ignore = "needs python"]
fn a_run_whose_store_the_next_cluster_empties_is_repeated_alone() {
    assert!(!overlaps("empties-store", "", &[]));
}
