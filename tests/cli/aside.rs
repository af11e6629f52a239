//! Archiving of earlier results, and `labctl aside`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use crate::lab::{Ended, Lab, SMALL, files};
use crate::program;

/// Runs `small` with two seeds and asserts that the first results are archived unchanged.
fn run_twice() -> Lab {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim"]);
    let before = [files(&lab.path("data")), files(&lab.path("report"))];
    lab.ok(&["run", "all", "--backend", "sim", "--seed", "8"]);
    for (folder, mut before) in ["data/aside.1", "report/aside.1"].into_iter().zip(before) {
        let mut kept = files(&lab.path(folder));
        for files in [&mut kept, &mut before] {
            files.retain(|(name, _)| !matches!(name.to_str(), Some("aside.json" | ".checksums" | ".gitignore")));
        }
        assert!(kept == before, "{folder} is the earlier one, byte for byte");
    }
    lab
}

#[test]
#[ignore = "slow"]
fn the_manual_restores_an_archived_lab() {
    let page = include_str!("../../docs/troubleshooting.md").split_once("### Restoring an archived lab").unwrap().1;
    let original =
        "default = 'lab'\n[experiment.lab]\nbackend = 'sim'\nfollowers = 2\nworkload = { writes = 20, keys = 4 }";
    let lab = Lab::new(original);
    lab.ok(&["run", "all", "--rounds", "2"]);
    let (data, report) = (files(&lab.path("data")), lab.read("report/report.md"));
    lab.edit("experiments.toml", |text| text.replace("keys = 4", "keys = 5"));
    lab.ok(&["run", "2"]);

    let in_place = page.split('`').find(|code| code.starts_with("labctl report --data")).unwrap();
    assert_eq!(lab.shell(in_place).code, Some(0));
    assert!(lab.read("earlier/report.md").contains("Integration tests"));

    let commands = page.split("```").nth(1).unwrap().strip_prefix("sh").unwrap();
    let restored = lab.shell(&format!("set -e{commands}labctl report"));
    assert!(restored.stderr.contains("the runs have workload.keys = 4 instead of 5"), "{restored:?}");
    assert!(files(&lab.path("data")) == data && lab.read("report/recipe.toml").contains("keys = 4"));
    lab.edit("experiments.toml", |_| original.to_owned());
    assert_eq!(lab.run(&["report"]).stderr, "");
    assert_eq!(lab.read("report/report.md"), report);
}

#[test]
#[ignore = "slow"]
fn changed_settings_archive_the_runs_and_the_report() {
    let lab = run_twice();
    // An archive is an ordinary data directory, and is excluded from the current results.
    lab.ok(&["report", "--data", "data/aside.1", "--report", "again"]);
    assert_eq!(lab.read("again/summary.json"), lab.read("report/aside.1/summary.json"));
    assert_eq!(lab.ok(&["check-consistency", "-e", "all"]).matches("experiment ").count(), 1);
    // Repeating the same settings replaces the results without archiving them.
    lab.ok(&["run", "all", "--backend", "sim", "--seed", "8"]);
    lab.ok(&["report"]);
    assert!(!lab.path("data/aside.2").exists() && !lab.path("report/aside.2").exists());
}

#[test]
#[ignore = "slow"]
fn archives_are_listed_and_removed() {
    let lab = run_twice();
    let listed = lab.ok(&["aside"]);
    for expected in
        ["data/aside.1", "W1, W3: seed 42 instead of 8", "report/aside.1", "report on W1, W3: seed 42", " in total"]
    {
        assert!(listed.contains(expected), "{listed}");
    }
    let json: serde_json::Value = serde_json::from_str(&lab.ok(&["aside", "--format", "json"])).unwrap();
    assert_eq!(json[0]["path"], "data/aside.1");
    assert!(json[0]["bytes"].as_u64().unwrap() > 1_000 && json[0]["set_aside"].as_str().unwrap().ends_with('Z'));

    for name in ["data", "data/W1", "data/aside.9", "/"] {
        let ended = lab.run(&["aside", "--remove", name]);
        assert_eq!(ended.code, Some(2), "{ended:?}");
        assert!(ended.stderr.contains("no such archive"), "{}", ended.stderr);
    }
    assert!(lab.ok(&["aside", "--remove", "./report/aside.1/"]).starts_with("removed report/aside.1 ("));
    assert!(!lab.path("report/aside.1").exists() && lab.path("report/report.md").exists());

    // An archive that contains a user's file is removed only if it is named explicitly.
    fs::write(lab.path("data/aside.1/W1/note.txt"), "mine").unwrap();
    let ended = lab.run(&["aside", "--remove", "all"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert!(
        ended.stderr.contains("kept data/aside.1: it contains W1/note.txt, which labctl did not write"),
        "{ended:?}"
    );
    assert!(lab.path("data/aside.1/W1/note.txt").exists());
    lab.ok(&["aside", "--remove", "data/aside.1"]);
    assert!(!lab.path("data/aside.1").exists() && lab.path("data/W1").exists());
    for args in [&["aside"][..], &["aside", "--remove", "all"]] {
        assert_eq!(lab.ok(args), "no archives in data or report\n");
    }
}

#[test]
fn handwritten_report_is_archived() {
    let lab = Lab::new(SMALL);
    fs::create_dir(lab.path("report")).unwrap();
    fs::write(lab.path("report/report.md"), "my thesis").unwrap();
    let ended = lab.run(&["run", "1", "--backend", "sim"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert!(ended.stderr.contains("archived the previous report in report/aside.1"), "{}", ended.stderr);
    assert_eq!(lab.read("report/aside.1/report.md"), "my thesis");
    assert!(lab.run(&["aside", "--remove", "all"]).stderr.contains("kept report/aside.1: it contains report.md"));
    assert_eq!(lab.read("report/aside.1/report.md"), "my thesis");
}

#[test]
fn unrelated_files_in_the_data_directory_are_kept() {
    let lab = Lab::new(SMALL);
    fs::create_dir_all(lab.path("data/W1/logs")).unwrap();
    fs::write(lab.path("data/W1/logs/train.log"), "mine").unwrap();
    fs::write(lab.path("data/train.csv"), "mine").unwrap();
    for selection in [&["1"][..], &["all", "--resume"]] {
        let ended = lab.run(&[&["run", "--backend", "sim", "--no-report"], selection].concat());
        assert_eq!(ended.code, Some(2), "{ended:?}");
        assert!(
            ended.stderr.contains("data/W1: cannot save a run here because the folder contains unrelated files"),
            "{ended:?}"
        );
    }
    assert_eq!(lab.read("data/W1/logs/train.log"), "mine");
    // Unrelated files outside the run directories are allowed.
    fs::remove_dir_all(lab.path("data/W1")).unwrap();
    let ended = lab.run(&["run", "1", "--backend", "sim", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert!(
        ended.stderr.contains("data contains train.csv, which labctl did not write and will not change"),
        "{ended:?}"
    );
    assert_eq!(lab.read("data/train.csv"), "mine");
}

#[test]
fn misplaced_runs_are_reported_and_ignored() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--data", "data/data", "--no-report"]);
    let ended = lab.run(&["report"]);
    assert_eq!(ended.code, Some(4), "{ended:?}");
    assert!(ended.stderr.contains("`--data data/data` to read them"), "{ended:?}");
    fs::rename(lab.path("data/data/W1"), lab.path("data/w1")).unwrap();
    fs::remove_dir_all(lab.path("data/data")).unwrap();
    let ended = lab.run(&["check-consistency"]);
    assert_eq!(ended.code, Some(4), "{ended:?}");
    assert!(ended.stderr.contains("data/w1 is ignored: the run at W = 1 must be in the folder W1"), "{ended:?}");
    fs::rename(lab.path("data/w1"), lab.path("data/W01")).unwrap();
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    let ended = lab.run(&["report"]);
    assert!(ended.stderr.contains("data/W01 is ignored: the run at W = 1 is in the folder W1"), "{ended:?}");
    assert_eq!(lab.read("report/summary.csv").lines().count(), 3);
}

/// Runs labctl as a user to whom file permissions apply: the current user, or `nobody` instead of root.
fn run_unprivileged(lab: &Lab, args: &[&str]) -> Ended {
    const NOBODY: u32 = 65_534;
    if !rustix::process::geteuid().is_root() {
        return lab.run(args);
    }
    // `nobody` may have no access to the build directory. Copying in another process avoids ETXTBSY.
    let copy = lab.path("labctl");
    assert!(Command::new("install").arg(program::labctl()).arg(&copy).status().unwrap().success());
    Command::new(copy).args(args).uid(NOBODY).gid(NOBODY).current_dir(lab.path(".")).output().unwrap().into()
}

#[test]
fn missing_write_permission_is_reported_before_the_run() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim"]);
    let mode = |name: &str, mode| fs::set_permissions(lab.path(name), fs::Permissions::from_mode(mode)).unwrap();
    mode(".", 0o777);
    for name in ["data", "report", "data/W1"] {
        mode(name, 0o555);
    }
    for (name, expected) in [
        ("data", "data: cannot write in the folder: Permission denied"),
        ("report", "report: cannot write the report here: Permission denied"),
        ("data/W1", "data/W1: cannot replace this run: Permission denied"),
    ] {
        let ended = run_unprivileged(&lab, &["run", "1", "--backend", "sim"]);
        assert_eq!(ended.code, Some(5), "{ended:?}");
        assert!(ended.stderr.contains(expected), "{ended:?}");
        assert_eq!(ended.stdout, "");
        mode(name, 0o777);
    }
}
