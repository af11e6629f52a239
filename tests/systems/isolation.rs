//! Projects that labctl must refuse, and failures that are not the submission's fault.

use std::fs;

use labctl_test_support::docker::{assert_nothing_left, folder_label};
use labctl_test_support::fake_docker::REAL_CLIENT;
use labctl_test_support::lab::Lab;
use labctl_test_support::require;

use crate::conformance::{fake_program, shell};
use crate::discovery::repository;
use crate::python_node::{BASE, build_base_image};

#[test]
#[ignore = "needs docker"]
fn a_leader_that_uses_published_ports_is_refused_before_anything_starts() {
    require::docker();
    let lab = repository("");
    lab.edit("compose.yaml", |text| {
        let text = text.replace("http://kv-follower-1:7001", "http://host.docker.internal:26001");
        text.replace("{PORT: 7001}", "{PORT: 7001}, ports: ['127.0.0.1:26001:7001']").replace(BASE, "no-such-image")
    });
    let ended = lab.run(&["conformance", "--in", "."]);
    let reason = "the service kv-leader connects to a published port (host.docker.internal:26001)";
    assert!(ended.code == Some(4) && ended.stdout.contains(reason), "{ended:?}");
}

#[test]
#[ignore = "needs docker"]
fn a_failed_build_counts_only_if_the_machine_can_build() {
    require::docker();
    let lab = repository("");
    lab.edit("compose.yaml", |text| text.replace(&format!("image: {BASE}"), "build: ."));
    fs::write(lab.path("Dockerfile"), "FROM scratch\nCOPY missing.py /\n").unwrap();
    let broken = lab.run(&["conformance", "--in", "."]);
    assert!(broken.code == Some(1) && broken.stdout.contains("the image does not build"), "{broken:?}");
    assert!(lab.ok(&["doctor"]).contains("ok       build"));

    let old_buildx = "case \" $* \" in *' build '*) echo 'compose build requires buildx 0.17' >&2; exit 1 ;; esac";
    fake_program(&lab, "docker", &format!("{old_buildx}\n{REAL_CLIENT}"));
    let reason = "cannot build even a trivial image on this machine: compose build requires buildx 0.17";
    let not_graded = shell(&lab, "labctl conformance --in .");
    assert!(not_graded.code == Some(4) && not_graded.stdout.contains(reason), "{not_graded:?}");
    assert!(shell(&lab, "labctl doctor").stdout.contains(reason));
}

#[test]
#[ignore = "needs docker and python"]
fn a_run_uses_copies_with_or_without_isolate() {
    build_base_image();
    let lab = repository("");
    lab.edit("compose.yaml", |text| format!("{text}  bench: {{image: {BASE}, command: [python3, -c, pass]}}\n"));
    let requests =
        ["--write", r#"POST /api/set {"key": "{key}", "value": "{value}"}"#, "--read", "GET /api/get?key={key}"];
    let flags = ["init", "--compose", "compose.yaml", "--value", ".data.value", "--followers", "2"];
    lab.ok(&[&flags[..], &requests].concat());
    lab.edit("experiments.toml", |text| text.replace("port = 7000", "leader_port = 7000, port = [7001, 7002]"));
    let isolated = run(&lab);
    assert!(isolated.contains("no node depends on them: bench") && !lab.path("node.log").exists(), "{isolated}");

    lab.edit("experiments.toml", |text| text.replace(", isolate = true", ""));
    let whole = run(&lab);
    assert!(whole.contains("(bench), add `isolate = true`") && !lab.path("node.log").exists(), "{whole}");
    assert_nothing_left(&folder_label(&lab.path("")));
}

fn run(lab: &Lab) -> String {
    let ended = lab.run(&["run", "1", "--writes", "2", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    ended.stderr
}
