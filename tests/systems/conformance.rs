//! `labctl conformance` on real processes. `tests/known_bad` runs every check against many faulty leaders in virtual time.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use labctl_core::config::Marking;
use labctl_grading::CHECKS;
use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::{program, require};
use serde_json::Value;

use crate::discovery::repository;
use crate::python_node::build_base_image;

pub(crate) const ROOT: &str = env!("CARGO_MANIFEST_DIR");
pub(crate) const CONFIG: &str = r#"
schema = 1
default = "kv"
[experiment.kv]
system = "kv"
followers = 3
quorums = [1, 2, 3]
backend = "process"
network = { max_delay_ms = 200, replication_timeout_s = 1, global_request_timeout_s = 1 }
[system.kv]
kind = "http"
preset = "lab"
start.command = ["python3", "node.py", "{port}"]
"#;

/// A line for the end of [`CONFIG`], with which the nodes share their files with each other and with the test.
pub(crate) const IN_PLACE: &str = "start.in_place = true\n";

/// A table of points in which only these checks keep their default weights, so that they give a total with `--only`.
pub(crate) fn points_for(only: &str) -> String {
    let mut table = "\n[conformance.points]\n".to_owned();
    for check in CHECKS {
        let is_selected = only.split(',').any(|name| name == check.name.to_string());
        let points = if is_selected { Marking::default().points(check.name, check.is_required) } else { 0 };
        table += &format!("{} = {points}\n", check.name);
    }
    table
}

/// Creates a submission with the faults that `mode` selects in `wrong_node.py`.
pub(crate) fn submit(lab: &Lab, folder: &str, mode: &str) {
    require::python();
    let folder = lab.path(folder);
    fs::create_dir_all(&folder).unwrap();
    for file in ["tests/systems/wrong_node.py", "examples/cheats/honest.py", "examples/shapes/lab.py"] {
        fs::copy(format!("{ROOT}/{file}"), folder.join(file.rsplit('/').next().unwrap())).unwrap();
    }
    fs::write(folder.join("node.py"), format!("import os\nos.environ['MODE'] = '{mode}'\nimport wrong_node\n"))
        .unwrap();
}

pub(crate) fn conformance(lab: &Lab, arguments: &str) -> Ended {
    lab.run_cleanly(&["conformance", "--seed", "1"].into_iter().chain(arguments.split(' ')).collect::<Vec<_>>())
}

pub(crate) fn json(lab: &Lab, file: &str) -> Value {
    serde_json::from_str(&lab.read(file)).unwrap()
}

pub(crate) fn failed_checks(report: &Value) -> String {
    let checks = report["checks"].as_array().unwrap().iter();
    let failed = checks.filter(|check| check["verdict"] == "fails" && check["is_required"] == true);
    failed.map(|check| check["check"].as_str().unwrap()).collect::<Vec<_>>().join(", ")
}

#[track_caller]
pub(crate) fn assert_grades(lab: &Lab, row_starts: &[&str]) {
    let grades = lab.read("grades.csv").replace('"', "");
    assert_eq!(grades.lines().count(), row_starts.len() + 1, "{grades}");
    assert!(grades.lines().skip(1).zip(row_starts).all(|(row, start)| row.starts_with(start)), "{grades}");
}

/// Runs a script with labctl and the lab's `bin` directory on the `PATH`.
pub(crate) fn shell(lab: &Lab, script: &str) -> Ended {
    let (labctl, inherited) = (Path::new(program::labctl()), std::env::var("PATH").unwrap());
    let path = format!("{}:{}:{inherited}", lab.path("bin").display(), labctl.parent().unwrap().display());
    let mut bash = Command::new("bash");
    bash.args(["-ec", script]).current_dir(lab.path("")).env("PATH", path).env("ROOT", ROOT);
    bash.env("GITHUB_STEP_SUMMARY", lab.path("summary.md")).output().unwrap().into()
}

pub(crate) fn fake_program(lab: &Lab, name: &str, script: &str) {
    let path = lab.path("bin").join(name);
    fs::create_dir_all(lab.path("bin")).unwrap();
    fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
fn a_node_that_does_not_start_fails_even_if_only_advisory_checks_are_selected() {
    let ended = conformance(&Lab::new(&CONFIG.replace("python3", "./missing")), "--only values");
    assert!(ended.code == Some(1) && ended.stdout.contains("kv: fails, 0 of 1 checks passed"), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn hidden_reasons_are_on_neither_stream() {
    for (hidden, is_shown) in [("no-quorum", true), ("replication", false)] {
        let lab = Lab::new(&format!("{CONFIG}[conformance]\nhide_reasons = ['{hidden}']\n"));
        submit(&lab, "anna", "unreadable");
        let ended = conformance(&lab, "--in anna --only replication --write csv=teacher.csv");
        assert_eq!([ended.stdout.contains("rule: "), !ended.stdout.contains("has hidden")], [is_shown; 2], "{ended:?}");
        assert!(!ended.stderr.contains("rule: "), "{ended:?}");
        assert!(lab.read("teacher.csv").contains("rule: "));
    }
}

#[test]
#[ignore = "needs python"]
fn faults_of_the_submission_fail_instead_of_going_unjudged() {
    let lab = Lab::new(&format!("{CONFIG}{}", points_for("replication,one-leader")));
    for mode in ["cancels", "deadlocks", "hangs", "rejects-all", "unreadable"] {
        submit(&lab, &format!("class/{mode}"), mode);
    }
    fs::create_dir(lab.path("class/empty")).unwrap();
    let ended = conformance(&lab, "--class class --only replication,one-leader --write gradebook=grades.csv");
    assert_eq!(ended.code, Some(1), "{}", ended.stderr);
    assert_grades(
        &lab,
        &[
            "cancels,fails,3,23,",
            "deadlocks,fails,0,23,0,every check: no response",
            "empty,fails,0,23,0,does not start",
            "hangs,fails,0,",
            "rejects-all,fails,0,",
            "unreadable,fails,3,",
        ],
    );
}

#[test]
#[ignore = "needs python"]
fn writes_that_fail_at_several_quorums_are_reported_once_at_the_lowest() {
    let lab = Lab::new(CONFIG);
    submit(&lab, "", "only-w1");
    let stdout = conformance(&lab, "--only not-late,slow-follower").stdout;
    assert!(stdout.contains("not-late: failed") && stdout.contains("at W = 2\n"), "{stdout}");
    assert_eq!(stdout.matches("repeat:").count(), 1, "{stdout}");
}

#[test]
#[ignore = "needs python"]
fn parallel_clusters_give_the_same_marks_and_confirm_timeouts_alone() {
    let lab = Lab::new(CONFIG);
    submit(&lab, "", "only-w1");
    let ended = conformance(&lab, "--only unknown-key,not-late,impossible-quorum --jobs 4 --write json=out");
    assert_eq!(failed_checks(&json(&lab, "out")[0]), "not-late", "{ended:?}");
    assert!(ended.stdout.contains("not-late: failed 2 of 2 times") && ended.stdout.contains("at W = 2\n"), "{ended:?}");
    let (parallel, alone) = ended.stderr.split_once("one cluster at a time").unwrap();
    assert!(parallel.contains("checking W = 4") && !parallel.contains("attempt 2"), "{parallel}");
    assert!(alone.contains("not-late: attempt 2 at W = 2") && alone.contains("kv: not-late: fails"), "{alone}");
}

#[test]
#[ignore = "needs python"]
fn the_example_cheats_are_caught() {
    require::python();
    let lab = Lab::new("");
    let config = format!("{ROOT}/examples/cheats/experiments.toml");
    for (cheat, checks) in [
        ("all", "not-late, slow-follower"),
        ("errors", "not-early, no-quorum"),
        ("known-keys", "replication, not-early, no-quorum, impossible-quorum"),
        ("proxy", "own-copies"),
        ("soon", "not-early, no-quorum, impossible-quorum"),
    ] {
        let (folder, only) =
            (format!("{ROOT}/examples/cheats/{cheat}"), format!("read-after-write,{}", checks.replace(' ', "")));
        let ended =
            lab.run(&["conformance", "--config", &config, "--in", &folder, "--only", &only, "--write", "json=out"]);
        assert_eq!((ended.code, failed_checks(&json(&lab, "out")[0]).as_str()), (Some(1), checks), "{ended:?}");
    }
}

#[test]
#[ignore = "needs python"]
fn cancelled_replication_is_found_although_acknowledgements_are_slow() {
    let lab = Lab::new(&CONFIG.replace("network =", "# network ="));
    submit(&lab, "", "cancels,slow-acks");
    let ended = conformance(&lab, "-e kv --only replication");
    assert!(ended.code == Some(1) && ended.stdout.contains("the leader cancels or skips"), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn the_report_attributes_divergence_to_cancelled_replication() {
    // Long delays leave the leader time to cancel, even on a busy machine.
    let config = CONFIG.replace("200", "1000").replace("_s = 1", "_s = 5");
    let lab = Lab::new(&format!("{config}dump.by = 'reads'"));
    submit(&lab, "", "cancels");
    let summary = lab.exits_with(1, &["run", "all", "--writes", "40"]);
    assert!(summary.contains("probably diverged because"), "{summary}");
    assert!(lab.read("report/report.md").contains("The likely cause is that only W followers store each write"));
}

#[test]
#[ignore = "needs python"]
fn feedback_quotes_a_response_that_should_have_been_an_error() {
    let lab = Lab::new(CONFIG);
    submit(&lab, "", "ignores-errors");
    let stdout = conformance(&lab, "--only impossible-quorum").stdout;
    assert!(
        stdout.contains(r#"success (status 200: {"status": "partial"})"#) && stdout.contains("write.ok"),
        "{stdout}"
    );
}

#[test]
#[ignore = "slow"]
fn a_class_needs_no_configuration_and_a_limitation_is_never_a_zero() {
    let lab = Lab::new("");
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    let compose = "services: {leader: {build: ., environment: {WRITE_QUORUM: 1}}, follower1: {build: .}}";
    for folder in ["class/no-docker/labs/4", "class/two/a", "class/two/b", "class/empty"] {
        fs::create_dir_all(lab.path(folder)).unwrap();
        fs::write(lab.path(folder).join("compose.yml"), if folder.ends_with("empty") { "" } else { compose }).unwrap();
    }
    fake_program(&lab, "docker", "exit 1");
    let ended = shell(&lab, "labctl conformance --class class --write gradebook=grades.csv");
    assert!(ended.code == Some(4) && ended.stdout.matches("not graded").count() == 3, "{ended:?}");
    assert_grades(
        &lab,
        &[
            "empty,not judged,,100,,cannot find a Compose file",
            "no-docker,not judged,,",
            "two,not judged,,100,,cannot tell which",
        ],
    );
}

#[test]
#[ignore = "needs docker and python"]
fn a_submission_in_a_subdirectory_is_discovered_and_graded() {
    build_base_image();
    let points = points_for("unknown-key").replace("unknown-key = 2", "unknown-key = 7");
    let (lab, submission) = (Lab::new(&format!("default = 'lab'\n[experiment.lab]{points}")), repository(""));
    fs::create_dir_all(lab.path("class/anna/lab4")).unwrap();
    for file in ["node.py", "settings.env", "compose.yaml"] {
        fs::copy(submission.path(file), lab.path("class/anna/lab4").join(file)).unwrap();
    }
    lab.ok(&["conformance", "--class", "class", "--only", "unknown-key", "--write", "gradebook=grades.csv"]);
    assert_grades(&lab, &["anna,passes,7,7,100,the number of followers is 2 instead of 5"]);
}

#[test]
fn grade_files_contain_no_credentials() {
    let logs_token = r#"["sh", "-c", "echo using $API_TOKEN; exit 1"]"#;
    let config = CONFIG.replace(r#"["python3", "node.py", "{port}"]"#, logs_token);
    let lab = Lab::new(&format!("{config}environment.API_TOKEN = '{{env:COURSE_TOKEN}}'\n"));
    fs::create_dir_all(lab.path("class/anna")).unwrap();
    fs::create_dir_all(lab.path("class/eve")).unwrap();
    let mapping = format!("[system.own]\nkind = 'http'\npreset = 'lab'\nstart.command = {logs_token}\n");
    let mapping = mapping.replace("API_TOKEN", "COPY") + "environment.COPY = '{env:COURSE_TOKEN}'";
    fs::write(lab.path("class/eve/own.toml"), mapping).unwrap();
    shell(&lab, "COURSE_TOKEN=k7f3a9d2c1 labctl conformance --class class --mapping own.toml --write json=class.json");
    let grades = json(&lab, "class.json");
    assert!(!grades.to_string().contains("k7f3a9d2c1"), "{grades}");
    assert!(grades[0]["checks"][0]["got"].as_str().unwrap().contains("using "), "{grades}");
    assert!(grades[1]["checks"][0]["got"].as_str().unwrap().contains("COURSE_TOKEN"), "{grades}");
}

#[test]
fn a_class_does_not_remove_the_images_of_other_runs() {
    let compose = "start.compose = { file = 'compose.yml', leader = 'leader', followers = 'f{index}', port = 8000 }\nstart.command";
    let lab = Lab::new(&CONFIG.replace("\"process\"", "\"compose\"").replace("start.command", compose));
    let file = lab.path("class/anna/compose.yml");
    let own = format!("labctl-{}-leader", &labctl_core::model::sha256(file.as_os_str().as_encoded_bytes())[..8]);
    // Two images appear after the first listing, but only one belongs to the submission.
    let docker = format!(
        "case $2 in ls) [ -e listed ] && printf '{own}\\nlabctl-0a1b2c3d-leader\\n'; touch listed;; rm) echo $3 >>removed;; *) exit 1;; esac"
    );
    fake_program(&lab, "docker", &docker);
    let ended = shell(&lab, "mkdir -p class/anna; touch removed; labctl conformance --class class");
    assert_eq!(lab.read("removed").trim(), own, "{ended:?}");
}

#[test]
fn invalid_arguments_are_rejected_before_any_node_starts() {
    let lab = Lab::new(CONFIG);
    fs::write(lab.path("grades.csv"), "student,folder\nAnna,anna\n").unwrap();
    for (arguments, expected) in [
        ("--only speed", "invalid value 'speed' for '--only <CHECK,...>'"),
        ("--write junit", "--write junit: must be FORMAT=FILE, with FORMAT one of json, csv, "),
        ("--deadline 5", "must be a time such as 8m or 90s, not 5"),
        ("--class grades.csv --write gradebook=./grades.csv", "would overwrite the input grades.csv"),
        ("--write json=grades.csv/a.json", "grades.csv/a.json: cannot write"),
        ("--write json=a --write csv=./a", "json and csv have the same file"),
        ("--in nowhere", "--in nowhere: no such directory"),
    ] {
        let ended = conformance(&lab, arguments);
        assert!(ended.code == Some(2) && ended.stderr.contains(expected), "{ended:?}");
    }
}

#[test]
#[ignore = "needs python"]
fn a_leader_may_listen_before_it_has_its_routes() {
    let lab = Lab::new(CONFIG);
    submit(&lab, "", "late-routes");
    let ended = conformance(&lab, "--only read-after-write");
    assert!(ended.code == Some(0) && !ended.stderr.contains("attempt 2"), "{ended:?}");
}
