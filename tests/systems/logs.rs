//! The checks and integration tests of a log, whose followers may hide a message behind a gap.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::{fs, thread};

use labctl_test_support::lab::Lab;
use labctl_test_support::require;

use crate::conformance::{IN_PLACE, ROOT, conformance, json};

const CONFIG: &str = r#"
default = "log"
[experiment.log]
system = "log"
followers = 2
quorums = [1]
backend = "process"
network.max_delay_ms = 20
workload.writes = 4
[system.log]
kind = "http"
state = "log"
quorum = "per_write"
delays = "own"
start.command = ["python3", "log_node.py", "{port}", "MODE"]
environment = { ROLE = "{role}", FOLLOWERS = "{followers}", MAX_DELAY_MS = "{max_delay_ms}" }
write = { request = "POST /", json = { message = "{value}", w = "{quorum_number}" } }
dump = { request = "GET /", entries = ".[]" }
"#;

fn log(mode: &str) -> Lab {
    require::python();
    let lab = Lab::new(&CONFIG.replace("MODE", mode));
    fs::copy(format!("{ROOT}/tests/systems/log_node.py"), lab.path("log_node.py")).unwrap();
    fs::copy(format!("{ROOT}/examples/shapes/lab.py"), lab.path("lab.py")).unwrap();
    lab
}

#[test]
#[ignore = "needs python"]
fn not_early_excuses_only_the_messages_that_a_gap_can_hide() {
    thread::scope(|scope| {
        for (mode, code) in [
            ("sound", 0),
            ("appends", 0),
            ("lists-late", 0),
            ("shares-count", 1),
            ("appends,shares-count", 1),
            ("queues", 1),
        ] {
            scope.spawn(move || {
                let ended = conformance(&log(mode), "--only not-early");
                assert_eq!(ended.code, Some(code), "{mode}: {ended:?}");
                assert_eq!(ended.stdout.contains("not yet stored"), code == 1, "{mode}: {ended:?}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn a_single_list_shows_a_miss_without_a_gap() {
    let lab = log("appends,shares-count");
    lab.edit("experiments.toml", |text| {
        text.replace("followers = 2", "followers = 1").replace("entries =", "of = 'followers', entries =")
    });
    let ended = conformance(&lab, "--only not-early");
    assert!(ended.code == Some(1) && ended.stdout.contains("not yet stored"), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn replication_also_runs_at_w_0_if_the_experiment_has_it() {
    thread::scope(|scope| {
        for (mode, quorums, is_repeated) in
            [("sound", "[0, 1]", false), ("lazy", "[1]", false), ("lazy", "[0, 1]", true)]
        {
            scope.spawn(move || {
                let lab = log(mode);
                lab.edit("experiments.toml", |text| text.replace("[1]", quorums));
                // The verdict on a loss would take another minute.
                let mut command = lab.command(&["conformance", "--only", "replication"]);
                let mut labctl = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
                let mut lines = BufReader::new(labctl.stderr.take().unwrap()).lines();
                assert_eq!(lines.any(|line| line.unwrap().contains("attempt 2 at W = 0")), is_repeated, "{mode}");
                if is_repeated {
                    lab.shell(&format!("kill -INT {}", labctl.id()));
                }
                lines.for_each(drop);
                assert_eq!(labctl.wait().unwrap().success(), !is_repeated, "{mode}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn an_impossible_quorum_is_tested_once_the_leader_accepts_writes() {
    thread::scope(|scope| {
        for (mode, code, outcome) in [("waking", 0, "passed"), ("waking,capped", 1, "failed")] {
            scope.spawn(move || {
                let lab = log(mode);
                let ended = conformance(&lab, "--only impossible-quorum");
                assert_eq!(ended.code, Some(code), "{mode}: {ended:?}");
                let printed = lab.exits_with(code, &["run", "all", "--no-report"]);
                let test = &json(&lab, "data/integration-tests.json")["tests"][3];
                assert_eq!([&test["test"], &test["outcome"]], ["impossible_quorum", outcome], "{mode}: {printed}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn the_write_before_an_impossible_quorum_leaves_no_acknowledgement_in_flight() {
    thread::scope(|scope| {
        for (mode, code) in [("resets-count", 0), ("resets-count,capped", 1)] {
            scope.spawn(move || {
                let lab = log(mode);
                lab.edit("experiments.toml", |text| {
                    text.replace("max_delay_ms = 20", "delay = { kind = 'constant', ms = 1500 }")
                });
                let ended = conformance(&lab, "--only impossible-quorum");
                assert_eq!(ended.code, Some(code), "{mode}: {ended:?}");
            });
        }
    });
}

#[test]
fn the_mapping_of_the_manual_is_valid() {
    let page = fs::read_to_string(format!("{ROOT}/docs/http.md")).unwrap();
    let (_, section) = page.split_once("\n## Append-only logs\n").unwrap();
    let lab = Lab::new(section.split("```").nth(1).unwrap().trim_start_matches("toml"));
    let services = "services: {master: {build: .}, secondary1: {build: .}, secondary2: {build: .}}";
    fs::write(lab.path("docker-compose.yml"), services).unwrap();
    lab.ok(&["validate"]);
    let plan = lab.ok(&["run", "all", "--dry-run"]);
    assert!(plan.contains("2 followers") && plan.contains("W=0 -> "), "{plan}");
}

#[test]
#[ignore = "needs python"]
fn a_log_is_not_tested_for_keys() {
    let lab = log("appends");
    conformance(&lab, "--only keys,one-key --write json=out");
    let graded = json(&lab, "out");
    let verdicts: Vec<_> = graded[0]["checks"].as_array().unwrap().iter().map(|check| &check["verdict"]).collect();
    assert_eq!(verdicts, ["does_not_apply"; 2], "{graded}");

    let printed = lab.ok(&["run", "all", "--no-report"]);
    assert!(printed.contains("6 of 6 passed"), "{printed}");
    assert!(json(&lab, "data/integration-tests.json")["one_key"].is_null());
    let printed = lab.ok(&["staleness"]);
    assert!(printed.contains("not readable") && !printed.contains("not received"), "{printed}");
    assert!(!printed.contains("overwritten"), "{printed}");
}

#[test]
#[ignore = "needs python"]
fn a_follower_may_fail_its_reads_while_it_has_a_gap() {
    let lab = log("gap-status");
    let config = lab.read("experiments.toml").replace("[1]", "[0, 1]").replace("= 20", "= 200");
    fs::write(lab.path("experiments.toml"), config).unwrap();
    let ended = conformance(&lab, "--only replication");
    assert!(ended.code == Some(0) && !ended.stderr.contains("attempt 2"), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn only_a_log_that_starts_empty_can_fail() {
    let lab = log("keeps-file,capped");
    lab.edit("experiments.toml", |text| text + IN_PLACE);
    assert_eq!(conformance(&lab, "--only read-after-write").code, Some(0));
    let ended = conformance(&lab, "--only impossible-quorum");
    assert!(ended.code == Some(4) && ended.stdout.contains("{folder}"), "{ended:?}");
    assert_eq!(conformance(&log("capped"), "--only impossible-quorum").code, Some(1));
}

#[test]
#[ignore = "needs python"]
fn every_node_must_list_concurrent_messages_once_and_in_one_order() {
    for (mode, got) in [("appends", "which differ from position"), ("duplicates", "more than once")] {
        let ended = conformance(&log(mode), "--only replication");
        assert!(ended.code == Some(1) && ended.stdout.contains(got), "{mode}: {ended:?}");
        assert!(!ended.stdout.contains("key"), "{ended:?}");
    }
}

#[test]
#[ignore = "needs python"]
fn a_follower_that_does_not_catch_up_fails_a_required_check_only_if_the_mapping_declares_restart() {
    thread::scope(|scope| {
        for (mode, restart, expected) in [
            ("resends", "resync", ["passes", "does_not_apply"]),
            ("resends", "empty", ["passes", "passes"]),
            ("sound", "empty", ["passes", "fails"]),
            ("sound", "resync", ["fails", "does_not_apply"]),
        ] {
            scope.spawn(move || {
                let lab = log(mode);
                lab.edit("experiments.toml", |text| {
                    text.replace("state =", &format!("restart = '{restart}'\nstate ="))
                });
                let ended = conformance(&lab, "--only no-quorum,catch-up --write json=out");
                let checks = &json(&lab, "out")[0]["checks"];
                assert_eq!([&checks[0]["verdict"], &checks[1]["verdict"]], expected, "{mode}, {restart}: {ended:?}");
                assert_eq!(ended.code, Some(i32::from(expected[0] == "fails")), "{mode}, {restart}: {ended:?}");
                assert_eq!(ended.stdout.contains("never reappeared"), expected.contains(&"fails"), "{ended:?}");
            });
        }
    });
}
