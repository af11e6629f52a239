//! Nodes that lose data or cannot return it fail the checks and integration tests of that fault, and no others.

use std::collections::BTreeSet;
use std::thread;

use labctl_test_support::lab::Lab;
use serde_json::Value;

use crate::conformance::{IN_PLACE, conformance, failed_checks, json, submit};

pub(crate) const CONFIG: &str = r#"
default = "kv"
[experiment.kv]
system = "kv"
followers = 1
backend = "process"
network.max_delay_ms = 20
workload = { writes = 4, concurrency = 1, keys = 2 }
[system.kv]
kind = "http"
delays = "own"
start.command = ["python3", "node.py", "{port}"]
environment = { ROLE = "{role}", FOLLOWERS = "{followers}", WRITE_QUORUM = "{quorum}", MAX_DELAY_MS = "{max_delay_ms}" }
write = { request = "PUT /kv/{key}", json = { value = "{value}" } }
"#;
pub(crate) const READ: &str = "read = { request = 'GET /kv/{key}', value = '.value' }\n";
pub(crate) const DUMP: &str = "dump.request = 'GET /all'\n";

/// The failed checks and integration tests of a node, and the output of both commands.
fn failures(mode: &str, requests: &[&str]) -> ([String; 2], [String; 2]) {
    let lab = Lab::new(&format!("{CONFIG}{}", requests.concat()));
    submit(&lab, "", &format!("dumps,{mode}"));
    let graded = conformance(&lab, "--only read-after-write,replication --write json=out").stdout;
    let (saved, tested) = run_all(&lab);
    let results = saved["tests"].as_array().unwrap().iter().filter(|result| result["outcome"] != "passed");
    let tests: Vec<&str> = results.map(|result| result["test"].as_str().unwrap()).collect();
    ([failed_checks(&json(&lab, "out")[0]), tests.join(", ")], [graded, tested])
}

/// The saved integration tests of a node with two followers, and the output of `run all`.
fn integration_tests(mode: &str) -> (Value, String) {
    let lab = Lab::new(&format!("{CONFIG}{READ}{DUMP}").replace("followers = 1", "followers = 2\nquorums = [1]"));
    submit(&lab, "", &format!("dumps,{mode}"));
    run_all(&lab)
}

/// Returns the saved integration tests and the output, and asserts that the exit code agrees with the tests.
fn run_all(lab: &Lab) -> (Value, String) {
    let ended = lab.run(&["run", "all", "--no-report"]);
    let saved = json(lab, "data/integration-tests.json");
    assert_eq!(ended.code, Some(i32::from(outcomes(&saved).contains(&"failed"))), "{ended:?}");
    (saved, ended.stdout)
}

fn outcomes(saved: &Value) -> Vec<&str> {
    saved["tests"].as_array().unwrap().iter().map(|result| result["outcome"].as_str().unwrap()).collect()
}

#[test]
#[ignore = "needs python"]
fn a_leader_that_keeps_only_its_newest_key_fails_once() {
    let (failed, outputs) = failures("forgets", &[READ, DUMP]);
    assert_eq!(failed, ["read-after-write", "followers_match"], "{outputs:?}");
    let [graded, tested] = outputs.map(|output| output.split_whitespace().collect::<Vec<_>>().join(" "));
    assert!(graded.contains("lacks 11 of the 12 values") && graded.contains("replaces its whole store"), "{graded}");
    assert!(tested.contains("lacks 11 of the 12 values"), "{tested}");
}

#[test]
#[ignore = "needs python"]
fn a_leader_that_keeps_its_data_fails_only_the_tests_of_its_read() {
    thread::scope(|scope| {
        for (mode, requests, expected) in [
            ("stores-after-quorum,slow-reads", &[READ][..], ["", ""]),
            ("sound", &[DUMP], ["", ""]),
            ("leader-unreadable", &[READ, DUMP], ["read-after-write", "accepts_write"]),
            ("stores-after-response", &[READ, DUMP], ["read-after-write", "accepts_write"]),
        ] {
            scope.spawn(move || {
                let (failed, outputs) = failures(mode, requests);
                assert_eq!(failed, expected, "{mode}: {outputs:?}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn a_broken_read_leaves_the_other_tests_and_one_key_their_verdicts() {
    let (saved, _) = integration_tests("leader-unreadable");
    assert_eq!(outcomes(&saved), ["passed", "failed", "passed", "passed", "passed", "passed"], "{saved}");
    assert_eq!(saved["one_key"], "converged");
}

#[test]
#[ignore = "needs python"]
fn an_overwrite_must_reach_the_leader_and_half_of_the_followers() {
    thread::scope(|scope| {
        for (mode, outcome, expected) in [
            ("keeps-first", "failed", "overwrite 1 of that key; got success, but the value never appeared on f1, f2"),
            ("text-versions", "failed", "overwrite 9 of that key"),
            ("leader-keeps-first", "failed", "never appeared on leader"),
            ("loses-one-copy", "passed", "6 of 6 passed"),
        ] {
            scope.spawn(move || {
                let (saved, printed) = integration_tests(mode);
                assert_eq!(outcomes(&saved), ["passed", "passed", "passed", "passed", outcome, "passed"], "{saved}");
                assert!(format!("{saved}{printed}").contains(expected), "{mode}: {saved}{printed}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn nodes_that_share_a_store_fail_own_copies_and_are_not_consistent() {
    let lab = Lab::new(&format!("{CONFIG}{IN_PLACE}{READ}dump.by = 'reads'"));
    // With a long delay, even the reads of a busy machine would show a lag.
    lab.edit("experiments.toml", |text| text.replace("max_delay_ms = 20", "max_delay_ms = 1000"));
    submit(&lab, "", "one-store");
    let ended = conformance(&lab, "--only own-copies");
    assert!(ended.code == Some(1) && ended.stdout.contains("the same database file"), "{ended:?}");
    lab.edit("experiments.toml", |text| text.replace("system = \"kv\"", "system = \"kv\"\nexpect.consistent_at = [1]"));
    let ended = lab.run(&["run", "all"]);
    assert!(ended.code == Some(1) && ended.stdout.contains("own copy"), "{ended:?}");
    assert!(ended.stderr.contains("at W = 1, but the integration tests found that nodes share"), "{ended:?}");
    assert_eq!(json(&lab, "report/summary.json")["runs"][0]["consistency"]["verdict"], "unknown");
    assert!(lab.read("report/report.md").contains("nodes share one store"));
}

#[test]
#[ignore = "needs python"]
fn read_after_write_checks_only_the_acknowledged_values() {
    for (mode, code, expected) in
        [("fills-up", 0, "passes, 1 of 1 checks passed"), ("fills-up,forgets", 1, "lacks 2 of the 2 values")]
    {
        let lab = Lab::new(&format!("{CONFIG}{READ}"));
        submit(&lab, "", mode);
        let ended = conformance(&lab, "--only read-after-write");
        assert!(ended.code == Some(code) && ended.stdout.contains(expected), "{mode}: {ended:?}");
    }
}

#[test]
#[ignore = "needs python"]
fn a_filter_that_labctl_cannot_run_fails_no_node() {
    let lab = Lab::new(&format!("{CONFIG}{}", READ.replace("'.value'", "'def f: 1 + f; f'")));
    submit(&lab, "", "sound");
    let ended = conformance(&lab, "--only read-after-write");
    assert!(ended.code == Some(4) && ended.stdout.contains("labctl cannot read the responses"), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn hang_up_fails_only_for_the_effects_of_a_disconnect() {
    thread::scope(|scope| {
        for (mode, expected) in [
            ("sound", ""),
            ("leader-unreadable", "read-after-write"),
            ("disconnect-breaks-reads", "hang-up"),
            ("leader-unreadable,disconnect-breaks-writes", "read-after-write, hang-up"),
        ] {
            scope.spawn(move || {
                let lab = Lab::new(&format!("{CONFIG}{READ}"));
                submit(&lab, "", mode);
                let ended = conformance(&lab, "--only read-after-write,hang-up --write json=out");
                assert_eq!(failed_checks(&json(&lab, "out")[0]), expected, "{mode}: {ended:?}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn replication_runs_first_and_passes_on_no_damaged_nodes() {
    let lab = Lab::new(&format!("{CONFIG}{IN_PLACE}{READ}"));
    submit(&lab, "", "jams");
    let ended = conformance(&lab, "--only read-after-write,replication");
    assert!(ended.code == Some(0) && !ended.stderr.contains("attempt 2"), "{ended:?}");

    submit(&lab, "", "records-values");
    assert_eq!(conformance(&lab, "--only one-key,replication").code, Some(0));
    // Only `one-key` writes a key twice, and its writes are the last.
    let writes = lab.read("values");
    let keys: Vec<&str> = writes.lines().map(|line| line.split(' ').next().unwrap()).collect();
    assert!(keys.ends_with(&[keys[keys.len() - 1]; 6]), "{writes}");
    // New nodes may find the data of earlier ones on disk, also in a later grading with the same seed.
    conformance(&lab, "--only unknown-key");
    let values = lab.read("values");
    assert_eq!(
        BTreeSet::from_iter(values.lines().map(|line| line.rsplit(' ').next())).len(),
        values.lines().count(),
        "{values}"
    );
}
