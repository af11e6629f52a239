//! A disk that is full, nodes that die, and runs that do not belong together.

use std::fs;
use std::process::Command;

use crate::lab::{Ended, Lab, SMALL, files};
use crate::program;

/// Runs `labctl` with a limit on the size of files, in blocks. As on a full disk, the write that
/// does not fit fails.
fn with_files_of(lab: &Lab, blocks: u32, args: &str) -> Ended {
    let script = format!("trap '' XFSZ; ulimit -f {blocks}; exec {} {args}", program::labctl());
    Command::new("sh").args(["-c", &script]).current_dir(lab.path(".")).output().unwrap().into()
}

#[test]
fn a_full_disk_leaves_the_earlier_run_whole() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim"]);
    let (data, report) = (files(&lab.path("data/W1")), files(&lab.path("report")));

    let ended = with_files_of(&lab, 1, "run 1 --backend sim --seed 7");
    assert_eq!(ended.code, Some(5), "{}", ended.stderr);
    assert!(ended.stderr.lines().last().unwrap().contains("cannot write: File too large"), "{}", ended.stderr);
    assert_eq!(files(&lab.path("data/W1")), data);
    assert!(!fs::read_dir(lab.path("data")).unwrap().any(|entry| entry.unwrap().path().ends_with(".W1-")));

    // Some files of a report of both quorums would fit, and none of it is put in place.
    lab.ok(&["run", "3", "--backend", "sim", "--report", "elsewhere"]);
    let ended = with_files_of(&lab, 40, "report");
    assert_eq!(ended.code, Some(5), "{}", ended.stderr);
    assert!(ended.stderr.contains("File too large"), "{}", ended.stderr);
    assert_eq!(files(&lab.path("report")), report);
}

#[test]
fn resume_refuses_runs_of_another_configuration_binary_or_backend() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--no-report"]);
    let before = files(&lab.path("data/W1"));
    let refused = |args: &[&str], what: &str| {
        let ended = lab.run(args);
        assert_eq!(ended.code, Some(2), "{}", ended.stderr);
        assert!(ended.stderr.contains(what), "{what}: {}", ended.stderr);
        assert!(ended.stderr.contains("run without --resume"), "{}", ended.stderr);
        assert!(!lab.path("data/W3").exists());
    };
    refused(&["run", "all", "--resume", "--backend", "sim", "--no-report"], "another backend");
    lab.edit("experiments.toml", |text| text.replacen("writes = 20", "writes = 30", 1));
    refused(&["run", "all", "--resume", "--no-report"], "made with another configuration");
    lab.edit("experiments.toml", |text| text.replacen("writes = 30", "writes = 20", 1));
    assert_eq!(files(&lab.path("data/W1")), before);
    lab.edit("data/W1/manifest.json", |text| {
        let manifest: serde_json::Value = serde_json::from_str(&text).unwrap();
        text.replace(manifest["node_sha256"].as_str().unwrap(), &"0".repeat(64))
    });
    refused(&["run", "all", "--resume", "--no-report"], "made with another node binary");
}

/// `labctl` under a limit of open files, `-S` for the soft one or `-SH` for both.
fn with_open_files(lab: &Lab, limit: &str, args: &str) -> Ended {
    let script = format!("ulimit {limit}; exec {} {args}", program::labctl());
    Command::new("bash").args(["-c", &script]).current_dir(lab.path(".")).output().unwrap().into()
}

#[test]
fn too_few_descriptors_are_told_before_anything_runs_and_a_soft_limit_is_raised() {
    let lab = Lab::new(&SMALL.replace("writes = 20\nconcurrency = 5", "writes = 400\nconcurrency = 64"));
    let ended = with_open_files(&lab, "-SHn 128", "run 1");
    assert_eq!(ended.code, Some(5), "{}", ended.stderr);
    assert!(ended.stderr.contains("the leader may need 232 open files, and the hard limit is 128"), "{}", ended.stderr);
    assert_eq!(ended.stderr.lines().count(), 1, "{}", ended.stderr);
    assert!(!lab.path("data/W1").exists());
    let ended = with_open_files(&lab, "-Sn 64", "run 1 --no-report");
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(!lab.read("data/W1/replication.csv").contains(",failed"));
}
