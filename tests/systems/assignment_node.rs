//! A node that has only the assignment's routes, so that its followers can be read only through their dumps.

use std::fs;
use std::thread;

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::column;

use crate::conformance::{CONFIG, conformance, failed_checks, json};
use crate::discovery::repository;
use crate::python_node::build_base_image;

const NODE: &str = include_str!("correct_nodes/assignment.py");
const READING_CHECKS: &str = "--only read-after-write,unknown-key,replication,hang-up,own-copies --write json=out";
const LEADER_READ: &str = r#"200, {"value": store[unquote(key)]}"#;

fn with_preset(node: &str, status: u16) -> Lab {
    require::python();
    let lab = Lab::new(&format!("{CONFIG}environment.OTHER_ROLE_STATUS = '{status}'"));
    fs::write(lab.path("node.py"), node).unwrap();
    lab
}

#[test]
#[ignore = "needs python"]
fn followers_need_no_read_but_must_have_the_writes_and_the_leader_needs_its_read() {
    thread::scope(|scope| {
        for (node, status, failed, expected) in [
            (NODE.to_owned(), 404, "", "passes, 5 of 5 checks passed"),
            (NODE.to_owned(), 405, "", "passes, 5 of 5 checks passed"),
            (
                NODE.replace("follower in FOLLOWERS", "follower in FOLLOWERS[:-1]")
                    .replace("_ in FOLLOWERS", "_ in FOLLOWERS[1:]"),
                404,
                "replication",
                "12 on f3",
            ),
            (NODE.replace(LEADER_READ, "404, {}"), 403, "read-after-write", "several worker processes"),
            (NODE.replace(LEADER_READ, "500, {}"), 404, "read-after-write", "status 500"),
        ] {
            scope.spawn(move || {
                let lab = with_preset(&node, status);
                let ended = conformance(&lab, READING_CHECKS);
                assert_eq!(failed_checks(&json(&lab, "out")[0]), failed, "{ended:?}");
                assert!(ended.stdout.contains(expected) && !ended.stdout.contains("its log"), "{ended:?}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn the_lab_polls_the_dumps_and_passes_the_integration_tests() {
    let lab = with_preset(NODE, 403);
    lab.ok(&["run", "all", "--writes", "20"]);
    let outcomes = column(&lab.read("data/W1/reads.csv"), "outcome");
    assert!(outcomes.contains(&"found".to_owned()) && !outcomes.contains(&"failed".to_owned()), "{outcomes:?}");
    let report = lab.read("report/report.md");
    assert!(
        report.contains("| `GET /kv/{key}` | leader |") && report.contains("| `GET /debug/store` | all |"),
        "{report}"
    );
    let saved = json(&lab, "data/integration-tests.json");
    let tests = saved["tests"].as_array().unwrap();
    assert!(tests.len() == 6 && tests.iter().all(|test| test["outcome"] == "passed"), "{tests:?}");
}

#[test]
#[ignore = "needs docker and python"]
fn discovery_keeps_the_leaders_read_even_if_it_is_broken() {
    build_base_image();
    for (node, failed) in [(NODE.to_owned(), ""), (NODE.replace(LEADER_READ, "500, {}"), "read-after-write")] {
        let lab = repository("");
        fs::write(lab.path("node.py"), node).unwrap();
        lab.edit("settings.env", |_| {
            "HOST=0.0.0.0\nROLE=follower\nWRITE_QUORUM=1\nMIN_DELAY_MS=0\nMAX_DELAY_MS=100\n".into()
        });
        lab.edit("compose.yaml", |file| file.replace("[PORT=7000,", "[ROLE=leader, PORT=7000,"));
        let ended = lab.run(&["conformance", "--only", "read-after-write,unknown-key", "--write", "json=out"]);
        assert!(ended.stderr.contains("read      GET /kv/{key} -> .value"), "{ended:?}");
        assert!(
            ended.stderr.contains("`labctl init` saves") && ended.stdout.contains("of 2 checks passed"),
            "{ended:?}"
        );
        assert_eq!(failed_checks(&json(&lab, "out")[0]), failed, "{ended:?}");
    }
}
