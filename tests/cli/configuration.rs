//! Validation of the configuration file and the command line.

use crate::lab::{Lab, SMALL};

#[test]
fn the_committed_experiments_are_sound() {
    let lab = Lab::new(include_str!("../released/catalog.toml"));
    insta::assert_snapshot!(lab.ok(&["validate"]));
}

#[test]
fn all_problems_are_reported_together() {
    let lab = Lab::new(&SMALL.replace("max_delay_ms = 20", "max_delay = 20").replace("writes = 20", "writes = 0"));
    for command in [&["validate"][..], &["run", "all"], &["run", "all", "--dry-run"]] {
        let ended = lab.run(command);
        assert_eq!(ended.code, Some(2), "{ended:?}");
        insta::assert_snapshot!("problems", ended.stderr);
    }
}

#[test]
fn ineffective_settings_cause_warnings() {
    let fault = "[[experiment.small.fault]]\nat = \"60s\"\nnode = \"f1\"\nkind = \"kill\"\n";
    let far = "[experiment.versioned.network.follower.f3]\nextra_ms = 30500\n";
    let lab = Lab::new(&format!("{SMALL}{fault}{far}"));
    let ended = lab.run(&["validate"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(ended.stdout.starts_with("experiments.toml: 2 experiments, 2 warnings\n"), "{}", ended.stdout);
    insta::assert_snapshot!("warnings", ended.stderr);
    // A run warns only about its own experiment.
    let ended = lab.run(&["run", "1", "-e", "versioned", "--backend", "sim", "--no-report"]);
    assert!(ended.stderr.contains("every message to f3 times out"), "{}", ended.stderr);
    assert!(!ended.stderr.contains("kill f1"), "{}", ended.stderr);
}

#[test]
fn named_system_is_validated_run_and_recorded() {
    let table = "[system.mine]\nkind = \"labnode\"\n";
    let small = SMALL.replace("[experiment.small]\n", "[experiment.small]\nsystem = \"mine\"\n");
    let lab = Lab::new(&format!("{small}{table}"));
    let validated = lab.ok(&["validate"]);
    assert_eq!(validated.matches("\n    system mine (labnode)\n").count(), 1, "{validated}");
    assert!(lab.ok(&["doctor"]).contains("system    mine (labnode): version"));
    lab.ok(&["run", "1", "--backend", "sim"]);
    let manifest: serde_json::Value = serde_json::from_str(&lab.read("data/W1/manifest.json")).unwrap();
    assert_eq!(manifest["config"]["system"], serde_json::json!({ "name": "mine", "kind": "labnode" }));
    assert_eq!(manifest["system"]["version"], env!("CARGO_PKG_VERSION"));
    let report = lab.both_pages();
    assert!(report.contains("system = \"mine\"") && report.contains("[system.mine]\nkind = \"labnode\"\n"));

    lab.edit("experiments.toml", |text| text.replace("\"labnode\"", "\"redos\""));
    let ended = lab.run(&["validate"]);
    assert_eq!(ended.code, Some(2));
    assert!(ended.stderr.contains("system.mine.kind must be "), "{}", ended.stderr);
}

#[test]
#[ignore = "slow"]
fn delay_file_is_relative_to_the_config_and_saved_with_the_run() {
    let measured = "delay = { kind = \"empirical\", file = \"measured/delays.csv\" }";
    let lab = Lab::new("");
    std::fs::create_dir_all(lab.path("lab/measured")).unwrap();
    std::fs::write(lab.path("lab/experiments.toml"), SMALL.replace("max_delay_ms = 20", measured)).unwrap();
    std::fs::write(lab.path("lab/measured/delays.csv"), "ms\n1\n2.5\nx\n").unwrap();
    let run = ["run", "1", "--backend", "sim", "--config", "lab/experiments.toml"];
    let ended = lab.run(&run);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(
        ended.stderr.contains("measured/delays.csv:4: each line must be one number of milliseconds"),
        "{}",
        ended.stderr
    );

    lab.edit("lab/measured/delays.csv", |text| text.replace('x', "4"));
    lab.ok(&run);
    let validate = || lab.ok(&["validate", "--config", "lab/experiments.toml"]);
    let expected = "\n    measured/delays.csv: 3 delays, read as milliseconds, the unit in the header\n";
    assert!(validate().contains(expected), "{}", validate());
    lab.edit("lab/measured/delays.csv", |text| text.replace("ms", "rtt"));
    assert!(validate().contains("3 delays, read as milliseconds: no header names a unit"), "{}", validate());
    std::fs::remove_file(lab.path("lab/measured/delays.csv")).unwrap();
    assert!(lab.read("data/W1/manifest.json").contains("quantiles_ms"));
    // The configuration printed in the report reproduces the run.
    let report = lab.both_pages();
    let (_, rest) = report.split_once("```toml\n").unwrap();
    let (config, _) = rest.split_once("```").unwrap();
    std::fs::write(lab.path("experiments.toml"), config).unwrap();
    lab.ok(&["run", "1", "--backend", "sim", "--data", "again", "--no-report"]);
    assert_eq!(lab.read("data/W1/writes.csv"), lab.read("again/W1/writes.csv"));
}

#[test]
fn a_missing_file_and_a_missing_experiment_are_named() {
    let lab = Lab::new(SMALL);
    let ended = lab.run(&["validate", "--config", "no.toml"]);
    assert_eq!((ended.code, ended.stdout.as_str()), (Some(2), ""));
    assert!(ended.stderr.contains("no.toml: no such file"), "{}", ended.stderr);
    let ended = lab.run(&["run", "all", "-e", "smal"]);
    assert_eq!(ended.code, Some(2));
    assert!(ended.stderr.contains("unknown experiment `smal`; did you mean `small`?"));
}

#[test]
fn usage_errors_exit_with_two() {
    let lab = Lab::new(SMALL);
    for args in [&[][..], &["run", "1,1"], &["run", "x"], &["run", "all", "--backend", "cloud"], &["fly"]] {
        let ended = lab.run(args);
        assert_eq!(ended.code, Some(2), "{args:?}");
        assert!(!ended.stderr.contains("panicked"), "{}", ended.stderr);
    }
}

#[test]
fn completions_include_the_subcommands() {
    let lab = Lab::new(SMALL);
    for shell in ["bash", "zsh", "fish"] {
        assert!(lab.ok(&["completions", shell]).contains("check-consistency"), "{shell}");
    }
}

#[test]
fn doctor_explains_the_choice_of_backend() {
    let lab = Lab::new(&SMALL.replace("backend = \"process\"", "backend = \"auto\""));
    let output = lab.command(&["doctor"]).env("DOCKER_HOST", "tcp://127.0.0.1:1").output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(0));
    assert!(printed.ends_with("\n`labctl run all` will use local processes\n"), "{printed}");
    lab.edit("experiments.toml", |text| text.replace("schema = 1", "schema = 0"));
    let unread = String::from_utf8(lab.command(&["doctor"]).output().unwrap().stdout).unwrap();
    assert!(unread.contains("missing  config") && !unread.contains("will use"), "{unread}");
    for part in ["machine", "docker", "ports", "disk", "config", "system    labnode: version"] {
        assert!(printed.contains(part), "{printed}");
    }
}

#[test]
fn auto_falls_back_to_processes_and_records_the_reason() {
    let lab = Lab::new(&SMALL.replace("backend = \"process\"", "backend = \"auto\""));
    let output = lab.command(&["run", "1", "--no-report"]).env("DOCKER_HOST", "tcp://127.0.0.1:1").output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(0), "{stderr}");
    let manifest: serde_json::Value = serde_json::from_str(&lab.read("data/W1/manifest.json")).unwrap();
    assert_eq!(manifest["backend"]["name"], "process");
    // On macOS `auto` chooses processes without trying Docker.
    if cfg!(target_os = "linux") {
        assert!(
            stderr.contains("backend process: cannot reach a Docker engine") || stderr.contains("there is no `docker`")
        );
        assert!(manifest["backend"]["reason"].as_str().is_some_and(|reason| reason.to_lowercase().contains("docker")));
    }
}
