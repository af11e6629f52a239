//! Misbehaving HTTP nodes as Compose services. Unlike local processes, their exit status, logs and cleanup go through
//! the Docker engine.

use std::fs;

use labctl_test_support::docker::{assert_nothing_left, folder_label};
use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::results::column;

use crate::python_node::{BASE, build_base_image};

/// One follower, no delays, and each key written once.
const CONFIG: &str = r#"
schema = 1
default = "mine"
[experiment.mine]
system = "mine"
quorums = [1]
followers = 1
backend = "compose"
[experiment.mine.network]
delay = { kind = "constant", ms = 0 }
[experiment.mine.workload]
writes = 40
concurrency = 4
keys = 40
[system.mine]
kind = "http"
preset = "lab"
settle_quiet_s = 0.2
[system.mine.start.compose]
followers = "f{index}"
port = 8000
[system.mine.environment]
HOST = "0.0.0.0"
"#;

fn run_misbehaving(mode: &str) -> (Lab, Ended) {
    with_misbehaving(mode, &["run", "1", "--no-report"])
}

/// Runs labctl on nodes that misbehave as `mode` selects, and asserts that no container remains.
fn with_misbehaving(mode: &str, arguments: &[&str]) -> (Lab, Ended) {
    let lab = Lab::new(&format!("{CONFIG}BAD = \"{mode}\"\n"));
    fs::write(lab.path("node.py"), include_str!("node.py")).unwrap();
    if mode == "hang" {
        lab.edit("experiments.toml", |text| text.replace("ms = 0 }", "ms = 0 }\nglobal_request_timeout_s = 0.5"));
    }
    let service =
        format!("{{image: {BASE}, command: [python3, /node.py, '8000'], volumes: ['./node.py:/node.py:ro']}}");
    fs::write(lab.path("docker-compose.yml"), format!("services:\n  leader: {service}\n  f1: {service}\n")).unwrap();
    let ended = lab.run(arguments);
    assert_nothing_left(&folder_label(&lab.path("")));
    (lab, ended)
}

#[test]
#[ignore = "needs docker and python"]
fn unruly_service_is_measured_and_cleaned_up() {
    build_base_image();
    for mode in ["slow", "noisy", "stubborn", "forks"] {
        let (lab, ended) = run_misbehaving(mode);
        assert_eq!(ended.code, Some(0), "{mode}: {}", ended.stderr);
        assert_eq!(column(&lab.read("data/W1/writes.csv"), "outcome"), vec!["ok"; 40], "{mode}");
    }
}

#[test]
#[ignore = "needs docker and python"]
fn crashed_hung_or_garbled_service_is_reported() {
    build_base_image();
    for (mode, expected) in [
        ("crash", "leader: its container is not running (exited with status 7)"),
        ("hang", "leader: the node is running, but none of the last 20 writes received a response"),
        ("html", "GET /debug/store: status 200: entries = `.store | to_entries[]`: cannot index"),
    ] {
        let (_, ended) = run_misbehaving(mode);
        assert_eq!(ended.code, Some(3), "{mode}: {}", ended.stderr);
        assert!(ended.stderr.contains(expected), "{mode}: {}", ended.stderr);
    }
}

#[test]
#[ignore = "needs docker and python"]
fn a_failed_check_names_the_crash() {
    build_base_image();
    let (_, ended) = with_misbehaving("crash", &["conformance", "--seed", "1", "--only", "replication"]);
    assert_eq!(ended.code, Some(1), "{ended:?}");
    assert!(ended.stdout.contains("leader: its container is not running (exited with status 7)"), "{ended:?}");
}
