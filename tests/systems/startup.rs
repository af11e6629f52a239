//! Projects whose nodes do not work as soon as their ports are open. Each is started with plain Compose and with labctl,
//! and must have the same outcome.

use std::fs;
use std::process::Command;

use labctl_test_support::docker::{assert_nothing_left, folder_label};
use labctl_test_support::lab::{Ended, Lab};
use serde_json::{Value, json};

use crate::drawn_referee::WRITE;
use crate::python_node::{BASE, build_base_image};

const FOLLOWERS: [&str; 2] = ["follower1", "follower2"];
const READS_DUMP: &str =
    "import urllib.request as r; r.build_opener(r.ProxyHandler({})).open('http://127.0.0.1:8000/dump')";

/// A correct cluster at W = N. `leader` and `follower` are merged into the services.
pub(crate) fn project(leader: &Value, follower: &Value) -> Value {
    let mut services = json!({ "leader": node(leader) });
    for (name, value) in [("ROLE", "leader"), ("WRITE_QUORUM", "2"), ("MIN_DELAY_MS", "0"), ("MAX_DELAY_MS", "50")] {
        services["leader"]["environment"][name] = json!(value);
    }
    if follower["environment"]["REGISTERS"].is_null() {
        services["leader"]["environment"]["FOLLOWERS"] = json!("http://follower1:8000,http://follower2:8000");
    }
    for name in FOLLOWERS {
        services[name] = node(follower);
    }
    json!({ "services": services })
}

fn node(settings: &Value) -> Value {
    let mut node = json!({
        "image": BASE, "command": ["python3", "/node.py"], "volumes": ["./node.py:/node.py:ro"], "expose": [8000],
    });
    node.as_object_mut().unwrap().extend(settings.as_object().unwrap().clone());
    node
}

fn healthy_followers() -> Value {
    FOLLOWERS.into_iter().map(|name| (name, json!({ "condition": "service_healthy" }))).collect()
}

fn write_succeeds_with_compose(lab: &Lab) -> bool {
    let name = lab.path("").file_name().unwrap().to_string_lossy().to_lowercase().replace('.', "labctl-test-");
    let compose = |arguments: &[&str]| {
        let mut command = Command::new("docker");
        command.args(["compose", "-p", &name]).args(arguments).current_dir(lab.path(""));
        command.output().unwrap().status.success()
    };
    let has_succeeded = compose(&["up", "--detach"]) && compose(&["exec", "-T", "leader", "python3", "-c", WRITE]);
    assert!(compose(&["down", "--volumes", "--timeout", "0"]));
    has_succeeded
}

pub(crate) fn submission(project: &Value) -> Lab {
    build_base_image();
    let lab = Lab::new("");
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    fs::write(lab.path("compose.yml"), project.to_string()).unwrap();
    fs::write(lab.path("node.py"), include_str!("drawn_node.py")).unwrap();
    lab
}

/// Runs labctl with `arguments`, and checks that it succeeds if and only if Compose does, as `works` predicts.
fn compare(project: &Value, arguments: &[&str], works: bool) -> (Lab, Ended) {
    let lab = submission(project);
    assert_eq!(write_succeeds_with_compose(&lab), works);
    let ended = lab.run(arguments);
    assert_eq!(ended.code == Some(0), works, "{ended:?}");
    assert_nothing_left(&folder_label(&lab.path("")));
    (lab, ended)
}

#[test]
#[ignore = "needs docker and python"]
fn health_tests_and_a_one_shot_service_work_as_with_compose() {
    let mut leader = json!({ "environment": { "NEEDS_FOLLOWERS": "1" }, "depends_on": healthy_followers() });
    leader["depends_on"]["metrics"] = json!({ "condition": "service_started", "required": false });
    let follower = json!({
        "environment": { "LOADS_FOR_S": "3" },
        "healthcheck": { "test": ["CMD", "python3", "-c", READS_DUMP], "interval": "1s", "retries": 100 },
        "depends_on": { "init": { "condition": "service_completed_successfully" } },
    });
    let mut project = project(&leader, &follower);
    let runs_once = ["python3", "-c", "open('/data/created', 'x')"];
    project["services"]["init"] = json!({ "image": BASE, "command": runs_once, "volumes": ["data:/data"] });
    project["services"]["metrics"] = json!({ "image": BASE, "profiles": ["monitoring"] });
    project["volumes"] = json!({ "data": {} });
    compare(&project, &["conformance", "--only", "read-after-write"], true);
}

#[test]
#[ignore = "needs docker and python"]
fn a_run_waits_for_followers_that_register_late() {
    let project = project(&json!({}), &json!({ "environment": { "REGISTERS": "1", "REGISTER_AFTER_S": "3" } }));
    let (lab, _) = compare(&project, &["run", "1", "--writes", "10", "--max-delay-ms", "50", "--no-report"], true);
    assert_eq!(lab.read("data/W1/writes.csv").matches(",ok,").count(), 10);
    for node in ["leader", "f1", "f2"] {
        let dump: Value = serde_json::from_str(&lab.read(&format!("data/W1/{node}.json"))).unwrap();
        let keys = dump["store"].as_object().unwrap().keys();
        assert_eq!(Vec::from_iter(keys.map(|key| &key[..1])), ["k"; 10], "{node}");
    }
}

#[test]
#[ignore = "needs docker and python"]
fn followers_that_exit_until_the_leader_is_ready_are_restarted() {
    let follower = json!({ "environment": { "REGISTERS": "1" }, "restart": "on-failure" });
    let project = project(&json!({ "environment": { "LOADS_FOR_S": "3" } }), &follower);
    compare(&project, &["conformance", "--only", "no-quorum"], true);
}

#[test]
#[ignore = "needs docker and python"]
fn a_health_test_that_stops_compose_is_reported_with_its_output() {
    let check = json!({ "test": ["CMD", "curl", "http://localhost:8000"], "interval": "1s", "retries": 1 });
    let project = project(&json!({ "depends_on": healthy_followers() }), &json!({ "healthcheck": check }));
    let (_, ended) = compare(&project, &["conformance", "--only", "read-after-write"], false);
    for part in ["Compose cannot start", "`curl http://localhost:8000`", "executable file not found"] {
        assert!(ended.stderr.contains(part), "{ended:?}");
    }
}

#[test]
#[ignore = "needs docker and python"]
fn nodes_that_do_not_start_get_no_grade_if_they_lack_a_variable() {
    let exits = json!({ "command": ["python3", "-c", "exit(1)"], "environment": { "TOKEN": "${COURSE_TOKEN}" } });
    let lab = submission(&project(&json!({}), &exits));
    let grade = ["conformance", "--in", ".", "--only", "read-after-write"];
    let withheld = lab.run(&grade);
    assert!(withheld.code == Some(4) && withheld.stdout.contains("COURSE_TOKEN is not set"), "{withheld:?}");
    fs::write(lab.path(".env"), "COURSE_TOKEN=a").unwrap();
    lab.exits_with(1, &grade);
}
