//! Faults in real containers: their effect on the saved data, and cleanup, including after labctl is killed.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use labctl_test_support::broken::{self, Row};
use labctl_test_support::docker::{assert_nothing_left, folder_label, left};
use labctl_test_support::program;
use tempfile::TempDir;

use super::engine::deployment;

/// A working folder with an experiment on containers.
struct Lab(TempDir);

impl Lab {
    /// An experiment with three followers and delays of up to 100 ms. At W=3, it completes about 25 writes per second.
    fn new(quorums: &str, writes: u32, fault: &str) -> Self {
        deployment();
        let folder = tempfile::tempdir().unwrap();
        let config =
            broken::config("compose", quorums, writes, 2.0, fault).replace("concurrency = 5", "concurrency = 2");
        fs::write(folder.path().join("experiments.toml"), config).unwrap();
        Self(folder)
    }

    /// Raises the timeouts so that a busy machine cannot trigger them.
    fn with_long_timeouts(self) -> Self {
        let config = fs::read_to_string(self.path("experiments.toml")).unwrap();
        let config = config.replace("timeout_s = 0.5", "timeout_s = 5").replace("timeout_s = 2.0", "timeout_s = 10");
        fs::write(self.path("experiments.toml"), config).unwrap();
        self
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(program::labctl());
        command.args(args).current_dir(self.0.path());
        command
    }

    /// Runs labctl and asserts success.
    fn run(&self, args: &[&str]) {
        let Output { status, stderr, .. } = self.command(args).output().unwrap();
        assert!(status.success(), "{args:?}: {}", String::from_utf8_lossy(&stderr));
    }

    fn rows(&self, file: &str) -> Vec<Row> {
        broken::rows(&fs::read_to_string(self.path(file)).unwrap())
    }

    /// The recorded fault events, formatted as `kind node`.
    fn fault_events(&self) -> Vec<String> {
        let rows = self.rows("data/W3/faults.csv");
        let us = |row: &Row, column: &str| row[column].parse::<i64>().unwrap();
        assert!(rows.iter().all(|row| us(row, "begun_us") <= us(row, "ended_us")), "{rows:?}");
        broken::fault_events(&rows)
    }

    /// The writes' latencies by outcome, in milliseconds.
    fn latencies(&self) -> BTreeMap<String, Vec<u64>> {
        let mut latencies: BTreeMap<String, Vec<u64>> = BTreeMap::new();
        for row in self.rows("data/W3/writes.csv") {
            latencies.entry(row["outcome"].clone()).or_default().push(row["latency_us"].parse::<u64>().unwrap() / 1000);
        }
        latencies
    }

    /// The number of replication messages to `follower` with this outcome.
    fn count_messages(&self, follower: &str, outcome: &str) -> usize {
        let rows = self.rows("data/W3/replication.csv");
        rows.iter().filter(|row| row["follower"] == follower && row["outcome"] == outcome).count()
    }

    /// The Docker label of this lab's resources.
    fn label(&self) -> String {
        folder_label(self.0.path())
    }
}

#[test]
#[ignore = "needs docker"]
fn follower_is_killed_and_restarted() {
    let fault = "[[experiment.broken.fault]]\nat = 0\nnode = \"f3\"\nkind = \"kill\"\nuntil = 20";
    // The remaining writes outlast the restart, even if the engine is busy.
    let lab = Lab::new("[3]", 600, fault).with_long_timeouts();
    lab.run(&["run", "3", "--no-report"]);
    assert_eq!(lab.fault_events(), ["kill f3", "restart f3"]);
    let latencies = lab.latencies();
    assert!(latencies["failed"].len() >= 10 && latencies["ok"].len() >= 20, "{latencies:?}");
    assert!(!latencies.contains_key("unknown"), "{latencies:?}");
    assert!(lab.count_messages("f3", "failed") + lab.count_messages("f3", "timeout") >= 10);
    assert_eq!((lab.count_messages("f1", "acked"), lab.count_messages("f2", "acked")), (600, 600));
    assert_nothing_left(&lab.label());
}

#[test]
#[ignore = "needs docker"]
fn follower_is_paused_and_resumed() {
    let fault = "[[experiment.broken.fault]]\nat = 0\nnode = \"f1\"\nkind = \"pause\"\nuntil = 10";
    let lab = Lab::new("[3]", 50, fault);
    lab.run(&["run", "3", "--no-report"]);
    assert_eq!(lab.fault_events(), ["pause f1", "resume f1"]);
    // A paused follower does not refuse connections, so writes that need it wait for the replication timeout.
    let latencies = lab.latencies();
    assert!(latencies["failed"].iter().all(|ms| *ms >= 400), "{latencies:?}");
    assert!(lab.count_messages("f1", "timeout") > 0 && lab.count_messages("f1", "failed") == 0);
    assert_nothing_left(&lab.label());
}

#[test]
#[ignore = "needs docker"]
fn follower_is_isolated_and_healed() {
    let fault = "[[experiment.broken.fault]]\nat = 0\nnode = \"f2\"\nkind = \"partition\"\nfrom = \"all\"\nuntil = 10";
    let lab = Lab::new("[3]", 150, fault);
    lab.run(&["run", "3", "--no-report"]);
    assert_eq!(lab.fault_events(), ["partition f2", "heal f2"]);
    assert!(lab.count_messages("f2", "timeout") > 0 && lab.count_messages("f2", "acked") >= 15);
    // After healing, the follower was dumped through its new port.
    assert!(lab.path("data/W3/f2.json").exists());
    assert_nothing_left(&lab.label());
}

#[test]
#[ignore = "needs docker"]
fn follower_is_muted_and_healed() {
    let fault = "[[experiment.broken.fault]]\nat = 20\nnode = \"f2\"\nkind = \"mute\"\nuntil = \"6s\"";
    let lab = Lab::new("[3]", 150, fault);
    lab.run(&["run", "3", "--no-report"]);
    assert_eq!(lab.fault_events(), ["mute f2", "heal f2"]);
    assert!(lab.count_messages("f2", "timeout") > 0 && lab.count_messages("f2", "acked") >= 15);
    let arrivals = lab.rows("data/W3/arrivals.csv");
    assert_eq!(arrivals.iter().filter(|row| row["follower"] == "f2").count(), 150);
    assert_nothing_left(&lab.label());
}

#[test]
#[ignore = "needs docker"]
fn killed_leader_leaves_unknown_outcomes() {
    let fault = "[[experiment.broken.fault]]\nat = 30\nnode = \"leader\"\nkind = \"kill\"";
    // The workload outlasts the kill, even if the engine is busy. The remaining writes then fail immediately.
    let lab = Lab::new("[3]", 600, fault).with_long_timeouts();
    lab.run(&["run", "3", "--no-report"]);
    assert_eq!(lab.fault_events(), ["kill leader"]);
    let latencies = lab.latencies();
    assert!(latencies["unknown"].len() >= 10 && !latencies.contains_key("failed"), "{latencies:?}");
    assert_eq!(lab.rows("data/W3/writes.csv")[599]["outcome"], "unknown");
    assert!(lab.path("data/W3/f1.json").exists() && !lab.path("data/W3/leader.json").exists());
    assert_nothing_left(&lab.label());
}

#[test]
#[ignore = "needs docker"]
fn resume_cleans_up_after_a_kill_and_keeps_finished_runs() {
    let lab = Lab::new("[1, 3]", 150, "");
    lab.run(&["run", "1", "--no-report"]);
    let before = fs::read(lab.path("data/W1/writes.csv")).unwrap();
    let mut child =
        lab.command(&["run", "3", "--no-report"]).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let started = Instant::now();
    while left(&lab.label()).len() < 5 {
        assert!(started.elapsed() < Duration::from_secs(120), "the nodes do not start");
        assert!(child.try_wait().unwrap().is_none(), "labctl ended before it could be killed");
        thread::sleep(Duration::from_millis(10));
    }
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(!lab.path("data/W3").exists());
    lab.run(&["run", "1,3", "--resume", "--no-report"]);
    assert_nothing_left(&lab.label());
    assert_eq!(fs::read(lab.path("data/W1/writes.csv")).unwrap(), before, "W1 was run again");
    assert!(lab.path("data/W3/manifest.json").exists());
    assert!(unfinished(&lab.path("data")).is_empty());
}

/// The staging directories of unfinished runs.
fn unfinished(data: &Path) -> Vec<String> {
    let names = fs::read_dir(data).unwrap().map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned());
    names.filter(|name| name.starts_with(".W")).collect()
}
