//! The integration tests of `labctl run all`, and the report's description of the nodes.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::lab::{Lab, SMALL, files};
use crate::program;

/// The saved outcome of each test.
fn outcomes(lab: &Lab) -> Vec<String> {
    let saved: Value = serde_json::from_str(&lab.read("data/integration-tests.json")).unwrap();
    let results = saved["tests"].as_array().into_iter().flatten();
    results.map(|result| result["outcome"].as_str().unwrap().to_owned()).collect()
}

/// labnode as a user's HTTP node with two followers. `setup` is a shell command that alters its environment.
pub(crate) fn users_node(setup: &str) -> Lab {
    let lab = Lab::new(&format!(
        "default = 'mine'
         [experiment.mine]
         system = 'mine'
         backend = 'process'
         followers = 2
         quorums = [1]
         network.max_delay_ms = 20
         workload.writes = 10
         [system.mine]
         kind = 'http'
         preset = 'lab'
         environment = {{ 'a|`b' = '1', API_TOKEN = 'hunter2hunter2' }}
         start.command = ['sh', 'node.sh', {}]",
        program::labctl_in_toml()
    ));
    fs::write(lab.path("node.sh"), format!("{setup}\nexec \"$1\" node\n")).unwrap();
    lab
}

#[test]
fn run_all_tests_the_nodes_and_the_report_shows_the_results() {
    for backend in ["sim", "process"] {
        let lab = Lab::new(SMALL);
        let printed = lab.ok(&["run", "--backend", backend, "--no-report"]);
        assert!(printed.ends_with("\nintegration tests: 5 of 5 passed\n"), "{printed}");
        assert_eq!(outcomes(&lab), ["passed"; 5]);
        let resumed = lab.run(&["run", "all", "--backend", backend, "--resume"]);
        assert!(!resumed.stderr.contains("running the integration tests"), "{resumed:?}");
        let report = lab.read("report/report.md");
        for expected in [
            "| A write fails if the quorum is impossible | No write succeeds at W = N + 1. | 4 | 0 to 50 | passed |",
            "| `WRITE_QUORUM` | 1 or 3 |",
            "| `MAX_DELAY_MS` | `20` |",
            "| `REPLICATION_TIMEOUT_S` | `30` |",
            "| `GLOBAL_REQUEST_TIMEOUT_S` | `60` |",
        ] {
            assert!(report.contains(expected), "{expected}: {report}");
        }
    }
}

#[test]
fn a_list_of_quorums_runs_no_tests_and_the_report_says_so() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1,3", "--backend", "sim"]);
    let report = lab.read("report/report.md");
    assert!(
        report.contains("The data have no results of the integration tests.") && !report.contains("no defect"),
        "{report}"
    );

    let sources = report.split('`').skip(1).step_by(2).filter(|code| code.contains("/src/") || code.contains("ocker"));
    let sources: Vec<&str> = sources.collect();
    assert!(sources.contains(&"docker-compose.yml") && sources.contains(&"node/src/leader.rs"), "{sources:?}");
    for file in sources {
        assert!(Path::new(env!("CARGO_MANIFEST_DIR")).join(file).exists(), "{file}");
    }

    lab.ok(&["run", "all", "--backend", "sim", "--resume", "--no-report"]);
    assert_eq!(outcomes(&lab), ["passed"; 5]);
}

#[test]
#[ignore = "slow"]
fn the_results_survive_a_repeated_run_until_the_settings_change() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim"]);
    let report = lab.read("report/report.md");
    lab.ok(&["run", "3", "--backend", "sim"]);
    assert_eq!(lab.read("report/report.md"), report);

    // labctl 0.2 saved the results only in the last run's manifest.
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    let saved: Value = serde_json::from_str(&lab.read("data/integration-tests.json")).unwrap();
    lab.edit("data/W3/manifest.json", |text| {
        text.replacen('{', &format!("{{\"integration_tests\": {},", saved["tests"]), 1)
    });
    fs::remove_file(lab.path("data/integration-tests.json")).unwrap();
    lab.ok(&["run", "3", "--backend", "sim"]);
    assert_eq!(lab.read("report/report.md"), report);

    lab.ok(&["run", "3", "--backend", "sim", "--seed", "99"]);
    assert!(lab.read("report/report.md").contains("The data have no results of the integration tests."));
    // The first archive has the run whose manifest was edited.
    assert!(lab.path("data/aside.2/integration-tests.json").exists());
}

#[test]
#[ignore = "slow"]
fn reports_of_several_experiments_equal_those_rendered_again() {
    let lab = Lab::new("");
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    lab.ok(&["run", "all", "-e", "quorum,versioned", "--backend", "sim", "--writes", "10", "--followers", "2"]);
    let first = files(&lab.path("report"));
    lab.ok(&["report", "-e", "all"]);
    assert!(files(&lab.path("report")) == first, "the reports differ");
}

#[test]
fn settings_that_make_writes_fail_do_not_fail_the_tests() {
    let lab = Lab::new(SMALL);
    let ended = lab.run(&["run", "--backend", "sim", "--no-report", "--replication-timeout-s", "1ms"]);
    assert_eq!(outcomes(&lab), ["passed"; 5], "{ended:?}");
}

#[test]
#[ignore = "slow"]
fn a_failed_test_is_prominent_and_fails_the_run_after_its_report() {
    let lab = users_node("export WRITE_QUORUM=1");
    let printed = lab.exits_with(1, &["run", "all"]);
    assert_eq!(outcomes(&lab), ["passed", "passed", "passed", "failed", "passed", "passed"], "{printed}");
    assert!(lab.read("data/integration-tests.json").contains(r#""one_key": "diverged""#));
    let warning = "1 of 6 integration tests failed: \"A write fails if the quorum is impossible\".";
    assert!(printed.contains(warning), "{printed}");

    let report = lab.read("report/report.md");
    assert!(report.split("\n## ").next().unwrap().contains(warning), "{report}");
    for expected in [
        "| `GET /debug/store` | all |",
        "| `GET /health` | all |",
        "| `MAX_DELAY_MS` | `20` |",
        "| `a\\|'b` |",
        "`node.sh`",
    ] {
        assert!(report.contains(expected), "{expected}: {report}");
    }
    assert!(report.contains("\n> PUT /kv/k") && report.contains("\n< 200\n< {\"status\":\"ok\""), "{report}");
    for absent in ["no defect", "hunter2", "node/src", "/debug/trace", "`GET /`"] {
        assert!(!report.contains(absent), "{absent}: {report}");
    }
    lab.exits_with(1, &["run", "all", "--resume", "--no-report"]);
}

#[test]
#[ignore = "slow: waits four times for writes that never arrive"]
fn a_follower_that_receives_nothing_fails_the_tests_of_replication() {
    let lab = users_node("export FOLLOWERS=\"${FOLLOWERS#*,}\"");
    let printed = lab.exits_with(1, &["run", "all", "--no-report"]);
    assert_eq!(outcomes(&lab), ["passed", "passed", "failed", "passed", "failed", "passed"], "{printed}");
    assert!(lab.read("data/integration-tests.json").contains(r#""one_key": "inconclusive""#));
    assert!(printed.contains("the value never appeared on f1"), "{printed}");
}

#[test]
#[ignore = "slow"]
fn a_failed_start_is_the_result_only_of_the_first_test() {
    let [pass, fail, open] = ["passed", "failed", "inconclusive"];
    // The run has a delay of up to 300 ms, like most tests. The tests of the quorum have 200 ms.
    let once = "[ $MAX_DELAY_MS$WRITE_QUORUM$ROLE = 2001leader ] && [ $(echo >>starts; wc -l <starts) -le 1 ]";
    for (exits_if, expected) in [
        ("[ $MAX_DELAY_MS = 200 ]", [pass, pass, pass, open, pass, open]),
        ("[ $WRITE_QUORUM = 3 ]", [pass; 6]),
        (once, [pass; 6]),
        ("[ -e data/W1 ]", [fail, open, open, open, open, open]),
    ] {
        let lab = users_node(&format!("if {exits_if}; then exit 1; fi"));
        lab.edit("experiments.toml", |text| text + "\nstart.in_place = true");
        let printed = lab.exits_with(i32::from(expected.contains(&fail)), &["run", "all", "--max-delay-ms", "300"]);
        assert_eq!(outcomes(&lab), expected, "{exits_if}: {printed}");
        for quorum in [1, 3] {
            let detail = format!("the nodes did not start at W = {quorum} with a delay of 0 to 200 ms: ");
            assert_eq!(printed.contains(&detail), exits_if == "[ $MAX_DELAY_MS = 200 ]", "{printed}");
        }
        assert_eq!(printed.contains("integration tests failed"), expected[0] == fail, "{printed}");
    }
}
