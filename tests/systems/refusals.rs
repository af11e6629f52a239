//! Redis where its servers cannot be had or do not work together: one line, exit 3, nothing left.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::time::{Duration, Instant};

use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::require;

use crate::redis::CONFIG;

/// How a run ends whose servers are a script with these lines.
fn run_with(script: &str) -> Ended {
    run_of(CONFIG, "redis", script)
}

/// The same of a system with this configuration.
pub(crate) fn run_of(config: &str, system: &str, script: &str) -> Ended {
    of_script(config, system, script).run_cleanly(&["run", "1"])
}

/// A folder with this configuration, in which the servers of a system are a script with these lines.
pub(crate) fn of_script(config: &str, system: &str, script: &str) -> Lab {
    let lab = Lab::new(config);
    let program = lab.path("server");
    lab.edit("experiments.toml", |text| format!("{text}[system.{system}]\nprogram = {program:?}\n"));
    fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    lab
}

/// The line that tells an error, and the log below it.
pub(crate) fn told(ended: &Ended) -> (String, String) {
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    // A test beside this one may have killed a labctl, whose leftovers every later one removes.
    let is_meant = |line: &&str| !line.ends_with("backend process") && !line.ends_with("had left behind");
    let lines: Vec<&str> = ended.stderr.lines().filter(is_meant).collect();
    let (first, log) = lines.split_first().unwrap();
    assert!(log.iter().all(|line| line.starts_with("    ")), "{}", ended.stderr);
    ((*first).to_owned(), log.join("\n"))
}

#[test]
fn a_server_that_is_not_there_or_too_old_is_told_before_anything_starts() {
    let lab = Lab::new(&format!("{CONFIG}[system.redis]\nprogram = \"no-such-server\"\n"));
    let advice = ": install redis-server or valkey-server, or set program in [system.redis] to its path";
    for args in [["run", "1"], ["up", "1"]] {
        let (line, log) = told(&lab.run_cleanly(&args));
        assert!(line.contains("no-such-server cannot be started: No such file") && line.ends_with(advice), "{line}");
        assert_eq!(log, "");
    }
    let (line, log) = told(&run_with("echo 'Redis server v=4.0.9 sha=0'"));
    assert!(line.contains(" is version 4.0.9, but labctl requires 5 or later") && line.ends_with(advice), "{line}");
    assert_eq!(log, "");
    let (line, log) = told(&run_with("echo hello"));
    assert!(line.contains("is not a Redis server: --version printed \"hello\"") && line.ends_with(advice), "{line}");
    assert_eq!(log, "");
}

#[test]
#[ignore = "needs redis"]
fn a_server_that_dies_at_its_start_is_told_with_the_end_of_its_log() {
    require::redis();
    let (line, log) = told(&run_with("exec redis-server \"$@\" --no-such-setting 1"));
    assert!(line.ends_with("W = 1: leader: it ended before it listened (exit status 1)"), "{line}");
    assert!(log.contains("no-such-setting"), "{log}");
}

#[test]
#[ignore = "needs redis"]
fn a_replica_that_refuses_to_start_is_told() {
    require::redis();
    let replica = "case \"$*\" in *--replicaof*) echo I am no replica; exit 4;; esac\nexec redis-server \"$@\"";
    let (line, log) = told(&run_with(replica));
    assert!(line.ends_with("W = 1: f1: it ended before it listened (exit status 4)"), "{line}");
    assert_eq!(log, "    I am no replica");
}

#[test]
#[ignore = "needs redis"]
fn a_replica_that_never_comes_online_is_told() {
    require::redis();
    let elsewhere = "case \"$*\" in *--replicaof*) exec redis-server \"$@\" --replicaof 127.0.0.1 1;; esac\nexec redis-server \"$@\"";
    let (line, log) = told(&run_with(elsewhere));
    assert!(line.contains("W = 1: f1: INFO replication: the replica has not finished"), "{line}");
    assert!(log.contains("Connection refused"), "{log}");
}

#[test]
#[ignore = "needs redis"]
fn a_password_that_is_wanted_is_told() {
    require::redis();
    let begun = Instant::now();
    let (line, _) = told(&run_with("exec redis-server \"$@\" --requirepass x"));
    // Not after the time that a server has to get ready.
    assert!(begun.elapsed() < Duration::from_secs(25), "{:?}", begun.elapsed());
    assert!(line.contains("W = 1: leader: PING: the server requires a password"), "{line}");
    assert!(line.ends_with("use an image or program that sets none"), "{line}");
}

#[test]
#[ignore = "slow: waits for a timeout"]
fn a_program_that_never_says_its_version_is_ended_and_told() {
    let (line, _) = told(&run_with("sleep 600"));
    assert!(line.contains(" --version did not exit within 10 s: install redis-server"), "{line}");
}

#[test]
#[ignore = "needs redis"]
fn a_port_that_is_taken_is_told() {
    require::redis();
    let (line, _) = told(&Lab::new(CONFIG).up_on_taken_port().0);
    assert!(line.contains("a port is taken; `labctl down` stops an earlier cluster"), "{line}");
}
