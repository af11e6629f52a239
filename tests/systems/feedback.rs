//! What a student is told about a node that fails, and that a correct node is not blamed for its habits.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::require;
use rustix::process::{Pid, Signal, kill_process};

use crate::conformance::{CONFIG, submit};
use crate::discovery::repository;
use crate::http::NODE;
use crate::python_node::build_base_image;

/// Runs checks on `node.py`, whose misbehavior `bad` selects.
fn conformance(bad: &str, checks: &str, mapping: &str) -> Ended {
    require::python();
    let lab = Lab::new(&format!(
        r#"default = "mine"
[experiment.mine]
system = "mine"
followers = 2
backend = "process"
network = {{ max_delay_ms = 20, replication_timeout_s = 30, global_request_timeout_s = 60 }}
[system.mine]
kind = "http"
preset = "lab"
start.command = ["python3", "node.py", "{{port}}"]
start.start_limit_s = 120
environment = {{ BAD = "{bad}", API_TOKEN = "example-token" }}
{mapping}"#
    ));
    fs::write(lab.path("node.py"), NODE).unwrap();
    lab.run(&["conformance", "--only", checks])
}

#[test]
#[ignore = "needs python"]
fn a_server_error_or_a_broken_connection_shows_the_nodes_log() {
    for (bad, got) in [("raises", "status 500"), ("raises-unhandled", "connection closed")] {
        let Ended { code, stdout, .. } = conformance(bad, "read-after-write", "");
        assert!(code == Some(1) && stdout.contains(got) && stdout.contains("leader: its log ends with"), "{stdout}");
        assert!(stdout.contains("TypeError: *** xxx"), "{stdout}");
        assert!(stdout.lines().all(|line| line.len() < 350), "{stdout}");
    }
}

#[test]
#[ignore = "needs python"]
fn a_failure_is_named_at_once_and_explained_once_after_an_interruption_that_saves_nothing() {
    let lab = Lab::new(CONFIG);
    submit(&lab, "", "any-role");
    lab.ok(&["conformance", "--only", "unknown-key", "--write", "json=out"]);
    let saved = lab.read("out");
    let mut command = lab.command(&["conformance", "--write", "json=out"]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let hint = "hint:   the write handler does not check the node's role";
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(progress.any(|line| line.unwrap().ends_with("one-leader: fails")));
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    let Ended { code, stdout, .. } = child.wait_with_output().unwrap().into();
    assert!(code == Some(130) && stdout.contains(hint) && stdout.contains("grading was interrupted"), "{stdout}");
    assert!(!progress.any(|line| line.unwrap().contains(hint)));
    assert_eq!(lab.read("out"), saved);
}

#[test]
#[ignore = "needs python"]
fn a_node_that_closes_its_connections_passes() {
    let ended = conformance("closes", "read-after-write,replication", "");
    assert_eq!(ended.code, Some(0), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn unreadable_followers_are_named_once_instead_of_lost_writes() {
    let Ended { code, stdout, .. } = conformance("unread", "replication,own-copies", "");
    assert_eq!(code, Some(1), "{stdout}");
    assert_eq!(stdout.matches("the followers acknowledge writes, but cannot be read").count(), 1, "{stdout}");
    assert!(stdout.contains("GET /debug/store returns 404") && stdout.contains("applies to: own-copies"), "{stdout}");
}

#[test]
#[ignore = "needs python"]
fn a_value_in_the_url_is_short_enough_for_a_server() {
    let ended = conformance("short-urls", "values", "write.request = 'PUT /kv/{key}?value={value}'");
    assert!(ended.code == Some(0) && !ended.stdout.contains("failed"), "{ended:?}");
}

#[test]
#[ignore = "needs docker and python"]
fn a_dump_at_a_read_path_is_discovered_and_unreadable_followers_get_no_grade() {
    build_base_image();
    let ended = repository("leader-dump").run(&["conformance", "--only", "replication"]);
    assert!(ended.stderr.contains("dump      GET /api/get -> to_entries[]"), "{ended:?}");
    assert!(ended.code == Some(4) && ended.stdout.contains("but cannot be read"), "{ended:?}");
}

#[test]
#[ignore = "needs docker and python"]
fn discovery_shows_the_log_of_a_leader_that_cannot_write() {
    build_base_image();
    let ended = repository("raises").run(&["init"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("KeyError: 'name'"), "{ended:?}");
}
