//! Redis startup failures. Each must give a one-line error and exit code 3, and leave nothing behind.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::require;

use crate::redis::CONFIG;

/// Runs with a shell script in place of `redis-server`.
fn run_with(script: &str) -> Ended {
    run_with_script(CONFIG, "redis", script)
}

/// Runs with a shell script in place of the server of `system`.
pub(crate) fn run_with_script(config: &str, system: &str, script: &str) -> Ended {
    lab_with_script(config, system, script).run_cleanly(&["run", "1"])
}

/// Creates a test directory whose server program is a shell script.
pub(crate) fn lab_with_script(config: &str, system: &str, script: &str) -> Lab {
    let lab = Lab::new(config);
    let program = lab.path("server");
    lab.edit("experiments.toml", |text| format!("{text}[system.{system}]\nprogram = {program:?}\n"));
    fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    lab
}

/// Asserts exit code 3, and returns the error line and the log that follows it.
pub(crate) fn error_and_log(ended: &Ended) -> (String, String) {
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    // labctl may also report that it cleaned up after a concurrent test that killed another labctl.
    let is_relevant =
        |line: &&str| !["backend process", "left behind", "starting them again"].iter().any(|text| line.contains(text));
    let lines: Vec<&str> = ended.stderr.lines().filter(is_relevant).collect();
    let (first, log) = lines.split_first().unwrap();
    assert!(log.iter().all(|line| line.starts_with("    ")), "{}", ended.stderr);
    ((*first).to_owned(), log.join("\n"))
}

#[test]
fn missing_or_old_server_is_reported_before_startup() {
    let lab = Lab::new(&format!("{CONFIG}[system.redis]\nprogram = \"no-such-server\"\n"));
    let advice = ": install redis-server or valkey-server, or set program in [system.redis] to its path";
    for args in [["run", "1"], ["up", "1"]] {
        let (line, log) = error_and_log(&lab.run_cleanly(&args));
        assert!(line.contains("no-such-server cannot be started: No such file") && line.ends_with(advice), "{line}");
        assert_eq!(log, "");
    }
    let (line, log) = error_and_log(&run_with("echo 'Redis server v=4.0.9 sha=0'"));
    assert!(line.contains(" is version 4.0.9, but labctl requires 5 or later") && line.ends_with(advice), "{line}");
    assert_eq!(log, "");
    let (line, log) = error_and_log(&run_with("echo hello"));
    assert!(line.contains("is not a Redis server: --version printed \"hello\"") && line.ends_with(advice), "{line}");
    assert_eq!(log, "");
}

#[test]
#[ignore = "needs redis"]
fn startup_failure_shows_the_log() {
    require::redis();
    let (line, log) = error_and_log(&run_with("exec redis-server \"$@\" --no-such-setting 1"));
    assert!(line.ends_with("W = 1: leader: the process exited before listening (exit status 1)"), "{line}");
    assert!(log.contains("no-such-setting"), "{log}");
}

#[test]
#[ignore = "needs redis"]
fn replica_startup_failure_is_reported() {
    require::redis();
    let replica = "case \"$*\" in *--replicaof*) echo I am no replica; exit 4;; esac\nexec redis-server \"$@\"";
    let (line, log) = error_and_log(&run_with(replica));
    assert!(line.ends_with("W = 1: f1: the process exited before listening (exit status 4)"), "{line}");
    assert_eq!(log, "    I am no replica");
}

#[test]
#[ignore = "needs redis"]
fn replica_that_never_connects_is_reported() {
    require::redis();
    let elsewhere = "case \"$*\" in *--replicaof*) exec redis-server \"$@\" --replicaof 127.0.0.1 1;; esac\nexec redis-server \"$@\"";
    let (line, log) = error_and_log(&run_with(elsewhere));
    assert!(line.contains("W = 1: the nodes did not become ready"), "{line}");
    assert!(line.contains(": f1: INFO replication: the replica has not finished"), "{line}");
    assert!(log.contains("Connection refused"), "{log}");
}

#[test]
#[ignore = "needs redis"]
fn password_requirement_is_reported() {
    require::redis();
    let (line, _) = error_and_log(&run_with("exec redis-server \"$@\" --requirepass x"));
    // After the readiness timeout, the error would say that the nodes did not become ready.
    assert!(line.contains("W = 1: leader: PING: the server requires a password"), "{line}");
    assert!(line.ends_with("use an image or program that does not require a password"), "{line}");
}

#[test]
#[ignore = "slow: waits for a timeout"]
fn version_check_times_out() {
    let (line, _) = error_and_log(&run_with("sleep 600"));
    assert!(line.contains(" --version did not exit within 10 s: install redis-server"), "{line}");
}

#[test]
#[ignore = "needs redis"]
fn port_in_use_is_reported() {
    require::redis();
    let (line, _) = error_and_log(&Lab::new(CONFIG).up_on_taken_port().0);
    assert!(line.contains("a port is in use; stop an earlier cluster with `labctl down`"), "{line}");
}
