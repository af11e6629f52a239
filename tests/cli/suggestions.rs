//! Runs the commands that labctl suggests in a shell, with paths that need quoting, and checks their effect.

use std::fs;

use labctl_test_support::require;

use crate::lab::{Ended, Lab, SMALL, copy, files};
use crate::program;

const PATHS: &str = r#"--config "my lab's.toml" --data 'my data' --report 'my $report'"#;

fn lab(config: &str) -> Lab {
    let lab = Lab::with_prefix("lab 4 (copy) ", config);
    fs::rename(lab.path("experiments.toml"), lab.path("my lab's.toml")).unwrap();
    lab
}

fn expect_exit(lab: &Lab, script: &str, code: i32) -> Ended {
    let ended = lab.shell(script);
    assert_eq!(ended.code, Some(code), "{script}: {ended:?}");
    ended
}

/// The first command in backquotes that starts with `start`.
fn suggested<'a>(text: &'a str, start: &str) -> &'a str {
    text.split('`').find(|part| part.starts_with(start)).ok_or(text).unwrap()
}

#[test]
fn the_command_for_missing_runs_completes_every_round() {
    let lab = lab(SMALL);
    let options = "--backend sim --seed 7 --rounds 2 --writes 10 --max-delay-ms 5";
    expect_exit(&lab, &format!("labctl run 1 {options} --no-report {PATHS}"), 0);
    let saved = files(&lab.path("my data/rounds/2/W1"));
    let incomplete = expect_exit(&lab, &format!("labctl check-consistency {PATHS}"), 4);
    expect_exit(&lab, &format!("{} --no-report", suggested(&incomplete.stderr, "labctl run")), 0);
    expect_exit(&lab, &format!("labctl check-consistency {PATHS}"), 0);
    assert_eq!(files(&lab.path("my data/rounds/2/W1")), saved);
    assert!(lab.path("my data/rounds/2/W3").is_dir() && !lab.path("my data/aside.1").exists());
}

#[test]
fn the_command_for_a_missing_file_repeats_only_that_run() {
    let lab = lab(SMALL);
    expect_exit(&lab, &format!("labctl run all -e versioned --backend sim --writes 10 --no-report {PATHS}"), 0);
    expect_exit(&lab, &format!("labctl run 2 -e versioned --backend sim --writes 10 --no-report {PATHS}"), 0);
    // Only the manifest of `run all` has a copy of the tests.
    expect_exit(&lab, &format!("labctl run 1 -e versioned --backend sim --writes 10 --no-report {PATHS}"), 0);
    let complete = files(&lab.path("my data"));
    for (file, check) in [
        ("W2/f1.json", format!("labctl check-consistency -e versioned {PATHS}")),
        (
            "W1/at-last-ack/f2.json",
            r#"labctl staleness --config "my lab's.toml" --data 'my data/versioned'"#.to_owned(),
        ),
    ] {
        fs::remove_file(lab.path("my data/versioned").join(file)).unwrap();
        let damaged = expect_exit(&lab, &check, 4);
        expect_exit(&lab, &format!("{} --no-report", suggested(&damaged.stderr, "labctl run")), 0);
        assert!(files(&lab.path("my data")) == complete, "{}", damaged.stderr);
    }
}

#[test]
fn a_changed_configuration_is_mentioned_with_the_command() {
    let lab = lab(SMALL);
    expect_exit(&lab, &format!("labctl run 1 --backend sim --no-report {PATHS}"), 0);
    lab.edit("my lab's.toml", |text| text.replacen("keys = 4", "keys = 4\npacing = \"batch\"", 1));
    let incomplete = expect_exit(&lab, &format!("labctl check-consistency {PATHS}"), 4);
    let expected = r#"its runs have workload.pacing = "window" instead of "batch"; to archive them"#;
    assert!(incomplete.stderr.contains(expected), "{}", incomplete.stderr);
}

#[test]
#[ignore = "needs docker"]
fn the_command_for_a_discovered_project_has_every_flag_of_its_runs() {
    require::docker();
    let lab = Lab::new("");
    let checkout = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    copy(&checkout.join("examples/python-node"), &lab.path(""));
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    copy(&checkout.join("tests/golden/saved/python-node/W1"), &lab.path("data/W1"));
    lab.edit("data/W1/manifest.json", |text| {
        let mut manifest: serde_json::Value = serde_json::from_str(&text).unwrap();
        manifest["experiment"] = "mine".into();
        manifest["config"]["network"]["order"] = "version".into();
        manifest["config"]["network"]["replication_timeout_s"] = 4.into();
        manifest.to_string()
    });
    let incomplete = expect_exit(&lab, "labctl check-consistency", 4);
    let command = suggested(&incomplete.stderr, "labctl run");
    assert!(command.contains(" --order version") && command.contains(" --replication-timeout-s 4"), "{command}");
}

#[test]
fn the_option_for_misplaced_runs_finds_them() {
    let lab = lab(SMALL);
    expect_exit(&lab, &format!("labctl run all --backend sim --no-report {PATHS}"), 0);
    for wrong in [".", "'my data/W1'"] {
        let ended = expect_exit(&lab, &format!("labctl check-consistency --data {wrong}"), 4);
        expect_exit(&lab, &format!("labctl check-consistency {}", suggested(&ended.stderr, "--data")), 0);
    }
}

#[test]
fn the_commands_for_archives_list_and_remove_them() {
    let lab = lab(SMALL);
    let run = format!("labctl run 1 --backend sim --no-report {PATHS}");
    expect_exit(&lab, &format!("{run} && {run} --seed 1 && {run} --seed 2"), 0);
    fs::write(lab.path("my data/aside.2/notes.txt"), "mine").unwrap();
    let listed = expect_exit(&lab, &format!("labctl aside {PATHS}"), 0);
    let kept = expect_exit(&lab, suggested(&listed.stdout, "labctl aside"), 0);
    assert!(!lab.path("my data/aside.1").exists() && lab.path("my data/aside.2").exists());
    expect_exit(&lab, suggested(&kept.stderr, "labctl aside"), 0);
    assert!(!lab.path("my data/aside.2").exists());
}

#[test]
fn the_command_after_a_shard_merges_it() {
    let lab = lab(SMALL);
    let shard =
        expect_exit(&lab, &format!("labctl explore --quorums 1 --seeds 2 --shard 1/1 --out 'my grid' {PATHS}"), 0);
    expect_exit(&lab, suggested(&shard.stderr, "labctl explore"), 0);
    let page = lab.read("my grid/report.md");
    let repeat = page.lines().find(|line| line.starts_with("labctl explore")).unwrap();
    expect_exit(&lab, &format!("{repeat} --out again"), 0);
    assert_eq!(lab.read("again/points.csv"), lab.read("my grid/points.csv"));
}

/// The command with which a report can be reproduced.
fn reproduction(lab: &Lab) -> String {
    let page = lab.read("my $report/report.md");
    page.lines().find(|line| line.starts_with("labctl run") && line.contains("recipe.toml")).unwrap().to_owned()
}

#[test]
fn the_recipe_keeps_the_limits() {
    let lab =
        lab("default = 'e'\n[experiment.e]\nbackend = 'sim'\nquorums = [1]\nworkload.writes = 30\nexpect.p99_ms = 1");
    expect_exit(&lab, &format!("labctl run all {PATHS}"), 1);
    expect_exit(&lab, &reproduction(&lab), 1);
}

#[test]
fn the_recipe_finds_the_node_and_takes_its_credential_from_the_configuration_or_the_environment() {
    let lab = lab(&format!(
        r#"default = "mine"
[experiment.mine]
system = "mine"
followers = 1
backend = "process"
network.max_delay_ms = 5
workload.writes = 4
[system.mine]
kind = "http"
preset = "lab"
settle_quiet_s = 0.1
start.command = ["sh", "node.sh", {}]
environment.API_TOKEN = "example-token"
"#,
        program::labctl_in_toml()
    ));
    let script = r#"echo $API_TOKEN; test $API_TOKEN = example-token && exec "$1" node"#;
    fs::write(lab.path("node.sh"), script).unwrap();
    expect_exit(&lab, &format!("labctl run 1 {PATHS}"), 0);
    assert!(lab.read("my data/W1/logs/leader.log").starts_with("***\n"));
    let command = format!("{} --no-report", reproduction(&lab).replace("run all", "run 1"));
    assert!(expect_exit(&lab, &command, 0).stdout.contains("4 ok"));
    fs::remove_file(lab.path("my lab's.toml")).unwrap();
    assert!(expect_exit(&lab, &command, 2).stderr.contains("API_TOKEN is not set"));
    assert!(expect_exit(&lab, &format!("export API_TOKEN=example-token; {command}"), 0).stdout.contains("4 ok"));
}

#[test]
fn the_commands_after_failed_writes_probe_the_same_nodes() {
    let lab = lab(&format!(
        r#"default = "mine"
[experiment.mine]
system = "mine"
followers = 1
backend = "process"
workload.writes = 2
[system.mine]
kind = "http"
preset = "lab"
settle_quiet_s = 0.1
start.command = [{}, "node"]
write.request = "PUT /nowhere/{{key}}"
"#,
        program::labctl_in_toml()
    ));
    let failed = lab.shell(&format!("labctl run 1 {PATHS}"));
    for text in [failed.stderr, lab.read("my $report/details.md")] {
        let probed = lab.shell(suggested(&text, "labctl probe"));
        assert!(probed.stdout.contains("/nowhere/"), "{probed:?}");
    }
}
