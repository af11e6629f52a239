//! Discovery from a Compose file, and the tests with which `labctl probe` confirms a mapping.

use std::fs;

use labctl_test_support::docker::{assert_nothing_left, folder_label};
use labctl_test_support::fake_docker::REAL_CLIENT;
use labctl_test_support::lab::{Ended, Lab, files};
use labctl_test_support::require;
use serde_json::Value;

use crate::python_node::{BASE, build_base_image};

/// A directory with only a node and its Compose file, which mounts the directory and a missing subdirectory.
pub(crate) fn repository(fault: &str) -> Lab {
    let lab = Lab::new("");
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    fs::write(lab.path("node.py"), include_str!("discovered_node.py")).unwrap();
    let settings = format!("HOST=0.0.0.0\nWRITE_QUORUM=1\nMIN_DELAY=0.1\nMAX_DELAY=0.5\nFAULT={fault}\n");
    fs::write(lab.path("settings.env"), settings).unwrap();
    let compose = format!(
        "x-node: &node
  image: {BASE}
  init: true
  command: [python3, node.py]
  working_dir: /app
  volumes: ['.:/app', './state:/state']
  env_file: settings.env
services:
  kv-leader: {{<<: *node, environment: [PORT=7000, 'FOLLOWERS=http://kv-follower-1:7001,http://kv-follower-2:7002']}}
  kv-follower-1: {{<<: *node, environment: {{PORT: 7001}}}}
  kv-follower-2: {{<<: *node, environment: {{PORT: 7002}}}}
"
    );
    fs::write(lab.path("compose.yaml"), compose).unwrap();
    lab
}

#[test]
fn a_students_directory_never_falls_back_to_the_built_in_node() {
    let lab = repository("");
    for command in [&["run", "all"][..], &["conformance"], &["probe"], &["probe", "-e", "mine"]] {
        let ended = lab.run(&[command, &["--backend", "process"]].concat());
        assert_eq!(ended.code, Some(2), "{}", ended.stderr);
        assert!(ended.stderr.contains("the nodes of compose.yaml run with Docker Compose"), "{}", ended.stderr);
    }
    assert!(lab.ok(&["run", "all", "--dry-run"]).contains("would start the nodes of compose.yaml"));
    for flags in [["--backend", "sim"], ["-e", "quorum"]] {
        assert!(lab.ok(&[&["run", "all", "--dry-run"][..], &flags].concat()).contains("quorum"));
    }
    fs::write(lab.path("compose.yaml"), "services: {web: {build: .}, db-primary: {}, db-replica: {}}").unwrap();
    let unrelated = lab.run(&["run", "all", "--dry-run"]);
    assert!(unrelated.code == Some(2) && unrelated.stderr.contains("`labctl init --lab`"), "{unrelated:?}");
}

#[test]
fn a_lab_in_a_subdirectory_is_used_unless_there_are_several() {
    let lab = repository("");
    lab.shell("mkdir lab4 && mv node.py settings.env lab4 && mv compose.yaml lab4/docker-compose.cluster.yml");
    let expected = "would start the nodes of lab4/docker-compose.cluster.yml";
    assert!(lab.ok(&["run", "all", "--dry-run"]).contains(expected));

    lab.shell("cp -r lab4 old");
    let candidates = ["lab4/docker-compose.cluster.yml", "old/docker-compose.cluster.yml"];
    let checked = lab.run(&["conformance"]);
    assert!(checked.code == Some(2) && checked.stderr.contains(&candidates.join(", ")), "{checked:?}");
    let planned = lab.run(&["run", "all", "--dry-run"]);
    let expected = format!("`labctl init --compose {}`", candidates[1]);
    assert!(planned.code == Some(2) && planned.stderr.contains(&expected), "{planned:?}");
}

#[test]
fn a_project_that_is_not_recognized_is_named_instead_of_graded() {
    let lab = repository("");
    for services in ["master: {image: a}, secondary1: {image: a}", "web: {build: .}"] {
        fs::write(lab.path("compose.yaml"), format!("services: {{{services}}}")).unwrap();
        let refused = lab.run(&["conformance", "--only", "read-after-write", "--backend", "process"]);
        let is_named = ["not recognized as a lab", "compose.yaml"].iter().all(|text| refused.stderr.contains(text));
        assert!(refused.code == Some(2) && is_named, "{refused:?}");
    }
    assert!(!lab.run(&["conformance"]).stderr.contains("--compose"));
    fs::write(lab.path("compose.yaml"), "services: {server: {build: .}, client: {build: .}}").unwrap();
    let command = "`labctl init --compose compose.yaml --leader-service SERVICE --follower-services SERVICE,SERVICE`";
    assert!(lab.run(&["conformance"]).stderr.contains(command));
}

#[test]
fn a_described_api_takes_its_services_and_port_from_the_compose_file() {
    let lab = repository("");
    lab.ok(&["init", "--compose", "compose.yaml", "--interface", "lab", "--followers", "2"]);
    let written = lab.read("experiments.toml");
    assert!(written.contains(r#"leader = "kv-leader", followers = "kv-follower-{index}", port = 7000"#), "{written}");
    let described = "init --force --compose compose.yaml --interface lab --followers 2 --follower-services b,a";
    lab.ok(&Vec::from_iter(described.split(' ')));
    assert!(lab.read("experiments.toml").contains(r#"followers = ["b", "a"]"#));
}

#[test]
#[ignore = "needs docker and python"]
fn an_unusual_api_is_discovered_without_changing_the_repository() {
    build_base_image();
    let lab = repository("");
    let before = files(&lab.path(""));
    let ended = lab.run(&["init"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    let found = r#"found in compose.yaml:
  nodes     kv-leader:7000; kv-follower-1:7001, kv-follower-2:7002
  settings  WRITE_QUORUM; MIN_DELAY and MAX_DELAY in seconds
  write     POST /api/set {"key":"{key}","value":"{value}"} -> status 200 and .result.status == "stored"
  read      GET /api/get?key={key} -> .data.value | if . == "" then null else . end
  dump      GET /api/all -> .items[] | {key: .id, value: .text}
"#;
    assert!(ended.stderr.contains(found), "{}", ended.stderr);
    let mut after = files(&lab.path(""));
    after.retain(|(path, _)| !path.ends_with("experiments.toml"));
    assert!(after == before && !lab.path("state").exists());
    lab.ok(&["validate"]);
    let written = lab.read("experiments.toml");
    for setting in ["min_delay_ms = 100\n", "max_delay_ms = 500\n", "concurrency = 10 "] {
        assert!(written.contains(setting), "{written}");
    }
    assert!(!lab.run(&["run", "--dry-run", "--max-delay-ms", "300"]).stderr.contains("overrides"));
    lab.edit("settings.env", |settings| settings.replace("0.5", "0.2"));
    let notice = "experiments.toml overrides the Compose file: the nodes get MAX_DELAY = 0.5 instead of 0.2";
    assert_eq!(lab.run(&["run", "--dry-run", "--rounds", "2"]).stderr.matches(notice).count(), 1);
    assert_nothing_left(&folder_label(&lab.path("")));
}

#[test]
#[ignore = "needs docker and python"]
fn a_response_in_prose_is_shown_with_the_flag_that_interprets_it() {
    build_base_image();
    let lab = repository("prose");
    let ended = lab.run(&["run", "all"]);
    assert_eq!(ended.code, Some(2), "{}", ended.stderr);
    for expected in ["GET /api/get?key={key} -> 200 \"The value is value-", "labctl init --value FILTER"] {
        assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    }
    assert!(!lab.path("data").exists());
    assert_nothing_left(&folder_label(&lab.path("")));
}

#[test]
#[ignore = "needs docker and python"]
fn the_other_delay_unit_needs_evidence() {
    build_base_image();
    let delays = r#"float(SETTINGS.get("MIN_DELAY", "0")), float(SETTINGS.get("MAX_DELAY", "0"))"#;
    let whole_milliseconds = r#"int(SETTINGS["MIN_DELAY"]) / 1000, int(SETTINGS["MAX_DELAY"]) / 1000"#;
    let crashes_first = format!("{delays}\nassert DELAYS[1] > 10");
    for (code, exit, expected) in [
        (whole_milliseconds, 0, "MAX_DELAY in milliseconds"),
        // This node reads seconds, so it completes no write in the second attempt.
        (&crashes_first, 3, "AssertionError"),
    ] {
        let lab = repository("");
        lab.edit("node.py", |text| text.replace(delays, code));
        let ended = lab.run(&["init"]);
        assert!(ended.code == Some(exit) && ended.stderr.contains(expected), "{ended:?}");
        assert_nothing_left(&folder_label(&lab.path("")));
    }
}

/// Runs a command that must succeed, and returns the W of each cluster that it started.
fn started_quorums(lab: &Lab, arguments: &[&str]) -> Vec<u32> {
    let tools = Lab::new("");
    let script = format!("#!/bin/sh\necho \"$*\" >>\"${{0%/*}}/calls\"\n{REAL_CLIENT}\n");
    fs::write(tools.path("script"), script).unwrap();
    tools.shell("install script docker");
    let path = format!("{}:{}", tools.path("").display(), std::env::var("PATH").unwrap());
    let ended = Ended::from(lab.command(arguments).env("PATH", path).output().unwrap());
    assert_eq!(ended.code, Some(0), "{}{}", ended.stdout, ended.stderr);
    assert_nothing_left(&folder_label(&lab.path("")));
    let calls = tools.read("calls");
    let starts = calls.lines().filter(|call| call.contains(" up --detach "));
    starts.map(|call| call.split("-p labctl-mine-w").nth(1).unwrap()[..1].parse().unwrap()).collect()
}

#[test]
#[ignore = "needs docker and python"]
fn the_cluster_of_discovery_serves_the_checks_that_need_only_the_requests() {
    build_base_image();
    let only = ["conformance", "--only", "read-after-write"];
    assert_eq!(started_quorums(&repository(""), &only), [1]);
    // No follower returns a value, which may be due to a wrong guess, so the full discovery follows. It replaces the cluster
    // on which it has tried the paths in the code.
    assert_eq!(started_quorums(&repository("leader-dump"), &only), [1, 1, 1, 2, 1]);
}

#[test]
#[ignore = "needs docker and python"]
fn the_cluster_of_the_first_run_serves_the_integration_tests() {
    build_base_image();
    let lab = repository("");
    // The tests have the assignment's delays, and can reuse only nodes that have those too.
    lab.edit("settings.env", |text| text.replace("MIN_DELAY=0.1\nMAX_DELAY=0.5", "MIN_DELAY=0\nMAX_DELAY=1.0"));
    let mut started = started_quorums(&lab, &["run", "all", "--writes", "10", "--no-report"]);
    // Discovery and the runs are followed by the two tests that need other settings.
    started[4..].sort_unstable();
    assert_eq!(started, [1, 2, 1, 2, 1, 3]);
}

/// Probes four followers as local processes. `ok` is an additional line for the write's table.
fn probe(fault: &str, ok: &str) -> (Ended, Value) {
    require::python();
    let lab = Lab::new(&format!(
        r#"default = "mine"
[experiment.mine]
system = "mine"
followers = 4
network = {{ min_delay_ms = 0, max_delay_ms = 10 }}
[system.mine]
kind = "http"
delays = "own"
start.command = ["python3", "node.py"]
read = {{ request = "GET /api/get?key={{key}}", value = ".data.value" }}
[system.mine.environment]
FAULT = "{fault}"
HOST = "{{host}}"
PORT = "{{port}}"
FOLLOWERS = "{{followers}}"
ROLE = "{{role}}"
WRITE_QUORUM = "{{quorum}}"
MIN_DELAY = "{{min_delay_s}}"
MAX_DELAY = "{{max_delay_s}}"
[system.mine.write]
request = "POST /api/set"
json = {{ key = "{{key}}", value = "{{value}}" }}
{ok}
"#
    ));
    fs::write(lab.path("node.py"), include_str!("discovered_node.py")).unwrap();
    let ended = lab.run(&["probe", "--format", "json"]);
    let document = serde_json::from_str(&ended.stdout).unwrap_or_default();
    (ended, document)
}

#[test]
#[ignore = "needs python"]
fn probe_rejects_mappings_that_would_cost_a_node_points() {
    let ok = r#"ok = '.result.status == "stored"'"#;
    for (fault, ok, expected) in [
        ("", "", &["missed quorum: a write at W = 4 with 0 of 4 followers running counts as a success"][..]),
        ("own-names", ok, &["quorum: a write failed at W = 2 with 2 of 4 followers", "delay: replication took"]),
        ("counts-itself", ok, &["no follower has the write at W = 1, but", "quorum: a write succeeded at W = 4"]),
    ] {
        let (ended, document) = probe(fault, ok);
        assert_eq!(ended.code, Some(2), "{fault}: {}{}", ended.stdout, ended.stderr);
        let problems = document["problems"].as_array().unwrap();
        for start in expected {
            assert!(problems.iter().any(|problem| problem.as_str().unwrap().starts_with(start)), "{problems:?}");
        }
    }
}

/// A log with two followers, whose modes are those of `log_node.py`.
fn log(mode: &str) -> Lab {
    let lab = repository("");
    fs::write(lab.path("node.py"), include_str!("log_node.py")).unwrap();
    fs::write(lab.path("lab.py"), include_str!("../../examples/shapes/lab.py").replace("127.0.0.1", "0.0.0.0"))
        .unwrap();
    let compose = format!(
        "x-node: &node {{image: {BASE}, init: true, command: [python3, node.py, '80', '{mode}'], expose: [80],
  working_dir: /app, volumes: ['.:/app']}}
services:
  master: {{<<: *node, image: log-master, build: ., environment: ['FOLLOWERS=http://secondary1:80,http://secondary2:80']}}
  secondary1: {{<<: *node, environment: [ROLE=follower]}}
  secondary2: {{<<: *node, environment: [ROLE=follower]}}"
    );
    fs::write(lab.path("compose.yaml"), compose).unwrap();
    fs::write(lab.path("Dockerfile"), format!("FROM {BASE}\n")).unwrap();
    lab
}

#[test]
#[ignore = "needs docker and python"]
fn a_log_is_graded_only_if_its_w_is_seen_to_take_effect() {
    build_base_image();
    std::thread::scope(|scope| {
        for (mode, code, expected) in [
            ("counts-itself,verbose", 0, "W in each write, counting the leader;"),
            ("sound", 0, "W in each write;"),
            ("ignores-w", 2, "cannot find a field of the write that sets how many followers"),
        ] {
            scope.spawn(move || {
                let ended = log(mode).run(&["conformance", "--only", "read-after-write"]);
                assert!(ended.code == Some(code) && ended.stderr.contains(expected), "{mode}: {ended:?}");
            });
        }
    });
}

fn edited(lab: Lab, file: &str, from: &str, to: &str) -> Lab {
    lab.edit(file, |text| text.replace(from, to));
    lab
}

/// A sound log whose followers have no marking name or role. `more` is a further setting of theirs.
fn log_without_roles(more: &str) -> Lab {
    let lab = edited(log("sound"), "compose.yaml", "secondary", "sub");
    edited(lab, "compose.yaml", "ROLE=follower]", &format!("ROLE=other], image: log-master{more}"))
}

/// Each project, the exit code of a check, and a part of the messages.
fn unconventional_projects() -> [(Lab, i32, &'static str); 5] {
    let gateway = "  web: {<<: *node, image: log-master, command: [python3, node.py, '80', gateway]}\n  sub2:";
    [
        (log("own-paths"), 0, "GET /journal/lines on the leader, GET /copies on the followers"),
        (log_without_roles(", expose: [81, 80]"), 0, "nodes     master:80; sub1:80, sub2:80"),
        (
            edited(log_without_roles(""), "compose.yaml", "  sub2:", gateway),
            2,
            "`labctl init --follower-services sub1,sub2`",
        ),
        (edited(log("sound"), "compose.yaml", "['FOLLOWERS", "[WRITE_CONCERN=2, 'FOLLOWERS"), 0, "W in each write;"),
        (edited(repository(""), "node.py", "/api/", "/shelf/"), 0, "GET /shelf/get?key={key}"),
    ]
}

#[test]
#[ignore = "needs docker and python"]
fn paths_ports_followers_and_logs_that_no_convention_names_are_confirmed_by_observation() {
    build_base_image();
    std::thread::scope(|scope| {
        for (lab, code, expected) in unconventional_projects() {
            scope.spawn(move || {
                let ended = lab.run(&["conformance", "--only", "read-after-write"]);
                assert!(ended.code == Some(code) && ended.stderr.contains(expected), "{expected}: {ended:?}");
                assert_nothing_left(&folder_label(&lab.path("")));
            });
        }
    });
}
