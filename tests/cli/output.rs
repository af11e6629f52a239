//! Behavior when standard output or standard error cannot be written.

use std::process::Stdio;

use crate::lab::{Ended, Lab, SMALL};

/// Every write to this device fails as on a full disk.
#[cfg(target_os = "linux")]
fn full() -> std::fs::File {
    std::fs::OpenOptions::new().write(true).open("/dev/full").unwrap()
}

/// A folder with finished runs.
fn finished() -> Lab {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    lab
}

/// Commands that print a result.
const COMMANDS: &[&[&str]] = &[
    &["--help"],
    &["--version"],
    &["run", "--help"],
    &["validate"],
    &["doctor"],
    &["completions", "bash"],
    &["check-consistency"],
    &["check-consistency", "--format", "json"],
    &["staleness"],
    &["staleness", "--format", "json"],
    &["report"],
    &["report", "--format", "json"],
    &["compare", "data", "data"],
    &["compare", "data", "data", "--format", "json"],
    &["run", "all", "--dry-run"],
    &["run", "1", "--backend", "sim"],
    &["run", "1", "--backend", "sim", "--format", "json"],
    &["explore", "--seeds", "2", "--quorums", "1"],
];

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow: runs every command"]
fn unwritable_stdout_is_reported_once_with_exit_code_5() {
    let lab = finished();
    for args in COMMANDS {
        let ended: Ended = lab.command(args).stdout(full()).output().unwrap().into();
        assert_eq!(ended.code, Some(5), "{args:?}: {}", ended.stderr);
        let errors = ended.stderr.lines().filter(|line| line.contains("cannot print: No space left on device"));
        assert_eq!(errors.count(), 1, "{args:?}: {}", ended.stderr);
        assert!(!ended.stderr.contains("panicked"), "{args:?}: {}", ended.stderr);
    }
    assert!(lab.path("data/W1/manifest.json").is_file(), "the run was saved all the same");
}

#[test]
#[ignore = "slow: runs every command"]
fn closed_pipe_is_not_an_error() {
    let lab = finished();
    for args in COMMANDS {
        let mut child = lab.command(args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        drop(child.stdout.take());
        let ended: Ended = child.wait_with_output().unwrap().into();
        assert_eq!(ended.code, Some(0), "{args:?}: {}", ended.stderr);
        assert!(!ended.stderr.contains("cannot print"), "{args:?}: {}", ended.stderr);
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow: runs every command"]
fn unwritable_stderr_does_not_change_exit_codes() {
    let lab = finished();
    let mut commands = COMMANDS.to_vec();
    // These commands write warnings or progress to stderr.
    commands.extend([&["run", "4", "--backend", "sim"][..], &["run", "1"], COMMANDS[COMMANDS.len() - 1]]);
    for args in commands {
        let output = lab.command(args).stderr(full()).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{args:?}");
    }
    // Error exit codes are also unchanged.
    for (args, code) in
        [(&["run", "x"][..], 2), (&["validate", "--config", "no.toml"], 2), (&["compare", "no", "no"], 4)]
    {
        let output = lab.command(args).stderr(full()).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{args:?}");
    }
}

#[test]
fn warnings_do_not_corrupt_json() {
    let lab = Lab::new(&SMALL.replacen("max_delay_ms = 20", "min_delay_ms = 30500\nmax_delay_ms = 30500", 1));
    let ended = lab.run(&["run", "1,4", "--backend", "sim", "--format", "json"]);
    assert!(ended.stderr.contains("warning: experiments.toml:"), "{}", ended.stderr);
    let printed: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!(printed[0]["runs"].as_array().unwrap().len(), 2);
}

#[test]
#[cfg(target_os = "linux")]
fn descriptor_exhaustion_exits_with_5() {
    let lab = finished();
    // The dynamic loader needs one free descriptor, and a report needs several.
    let ended = lab.shell("ulimit -n 4; labctl report");
    assert_eq!(ended.code, Some(5), "{}", ended.stderr);
    assert!(ended.stderr.contains("Too many open files"), "{}", ended.stderr);
}
