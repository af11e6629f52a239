//! Runs each node design in `examples/shapes` with its own experiments.toml.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use labctl_test_support::lab::Ended;
use labctl_test_support::results::column;
use labctl_test_support::{program, require};
use serde_json::Value;
use tempfile::TempDir;

const SHAPES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/shapes");
const WRITES: usize = 20;
const FOLLOWERS: [&str; 3] = ["f1", "f2", "f3"];

/// A temporary copy of one example.
pub(crate) struct Shape {
    folder: TempDir,
    name: &'static str,
}

impl Shape {
    fn new(name: &'static str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join(name)).unwrap();
        for file in ["lab.py", &format!("{name}/node.py"), &format!("{name}/experiments.toml")] {
            fs::copy(Path::new(SHAPES).join(file), folder.path().join(file)).unwrap();
        }
        Self { folder, name }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(self.name).join(name)
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn labctl(&self, args: &[&str]) -> Ended {
        Command::new(program::labctl()).args(args).current_dir(self.path("")).output().unwrap().into()
    }

    /// Runs the experiment at three values of W and asserts that all writes succeed and are reported.
    fn measure(&self) {
        let ended = self.labctl(&["run", "1,2,3", "--backend", "process"]);
        assert_eq!(ended.code, Some(0), "{}", ended.stderr);
        for quorum in 1..=3 {
            let writes = self.read(&format!("data/W{quorum}/writes.csv"));
            assert_eq!(column(&writes, "outcome"), ["ok"; WRITES], "W = {quorum}");
            let manifest: Value = serde_json::from_str(&self.read(&format!("data/W{quorum}/manifest.json"))).unwrap();
            assert_eq!(manifest["settled"], true, "W = {quorum}");
        }
        assert!(self.read("report/report.md").contains("## "));
    }

    /// Asserts that the four writes of each key have versions 1 to 4.
    fn assert_counts_each_key(&self) {
        for quorum in 1..=3 {
            let writes = self.read(&format!("data/W{quorum}/writes.csv"));
            let mut versions = column(&writes, "key").into_iter().zip(column(&writes, "version")).collect::<Vec<_>>();
            versions.sort();
            let expected = (0..5).flat_map(|key| (1..=4).map(move |version| (format!("k{key}"), version.to_string())));
            assert_eq!(versions, expected.collect::<Vec<_>>(), "W = {quorum}");
            let leader: Value = serde_json::from_str(&self.read(&format!("data/W{quorum}/leader.json"))).unwrap();
            assert!((0..5).all(|key| leader["versions"][format!("k{key}")] == 4), "{leader}");
        }
    }

    fn latencies_us(&self, quorum: u32) -> Vec<u64> {
        let writes = self.read(&format!("data/W{quorum}/writes.csv"));
        column(&writes, "latency_us").iter().map(|latency| latency.parse().unwrap()).collect()
    }

    /// The number of entries on a node after replication finished.
    fn entries(&self, quorum: u32, node: &str) -> usize {
        let dump: Value = serde_json::from_str(&self.read(&format!("data/W{quorum}/{node}.json"))).unwrap();
        dump["store"].as_object().unwrap().len()
    }
}

pub(crate) fn measured(name: &'static str) -> Shape {
    require::python();
    let shape = Shape::new(name);
    shape.measure();
    shape
}

#[test]
fn every_shape_has_a_test() {
    let source = include_str!("shapes.rs");
    let folders = fs::read_dir(SHAPES).unwrap().map(|entry| entry.unwrap());
    let names = folders.filter(|entry| entry.path().is_dir()).map(|entry| entry.file_name().into_string().unwrap());
    let names: Vec<String> = names.filter(|name| !name.starts_with("__")).collect();
    assert_eq!(names.len(), 12);
    names.iter().for_each(|name| assert!(source.contains(&format!("measured(\"{name}\")")), "{name}"));
}

#[test]
#[ignore = "needs python"]
fn capped_quorum() {
    let shape = measured("01-capped-quorum");
    FOLLOWERS.iter().for_each(|follower| assert_eq!(shape.entries(3, follower), 5, "{follower}"));
    let tested = shape.labctl(&["run", "all", "--resume", "--backend", "process", "--no-report"]);
    assert_eq!(tested.code, Some(1), "{tested:?}");
    assert!(tested.stdout.contains("FAILED: A write fails if the quorum is impossible"), "{tested:?}");
    // The node silently caps W=4 at its three followers. Only the command line accepts such a quorum.
    let capped = shape.labctl(&["run", "4", "--backend", "process"]);
    assert_eq!(capped.code, Some(0), "{}", capped.stderr);
    assert_eq!(column(&shape.read("data/W4/writes.csv"), "outcome"), ["ok"; WRITES]);
    let reported = "20 writes were acknowledged, though 3 followers cannot provide 4 acknowledgements";
    assert!(capped.stderr.contains(reported), "{}", capped.stderr);
    assert!(shape.read("report/report.md").contains("20 writes were acknowledged anyway"));
}

#[test]
#[ignore = "needs python"]
fn quorum_by_request_with_cancelled_replication() {
    let shape = measured("02-quorum-by-request");
    // At W=3 the leader waits for every follower, so it cancels no replication.
    FOLLOWERS.iter().for_each(|follower| assert_eq!(shape.entries(3, follower), 5, "{follower}"));
}

#[test]
#[ignore = "needs python"]
fn quorum_that_counts_the_leader() {
    let shape = measured("03-counts-the-leader");
    // At W=3 the node is configured with 4 and waits for all three followers.
    FOLLOWERS.iter().for_each(|follower| assert_eq!(shape.entries(3, follower), 5, "{follower}"));
}

#[test]
#[ignore = "needs python"]
fn per_key_versions_and_reset() {
    let shape = measured("04-versions-and-reset");
    shape.assert_counts_each_key();
}

#[test]
#[ignore = "needs python"]
fn status_200_for_every_write() {
    measured("05-always-200");
}

#[test]
#[ignore = "needs python"]
fn plain_text_responses() {
    let shape = measured("06-prose");
    assert_eq!(shape.entries(1, "leader"), 5);
}

#[test]
#[ignore = "needs python"]
fn delays_in_seconds_and_partial_success() {
    let shape = measured("07-partial-success");
    // The delay must be interpreted as 40 ms, not 40 s.
    assert!(shape.latencies_us(3).iter().all(|latency| *latency < 5_000_000));
}

#[test]
#[ignore = "needs python"]
fn delays_in_seconds_and_partial_failure() {
    let shape = measured("08-partial-failure");
    shape.assert_counts_each_key();
}

#[test]
#[ignore = "needs python"]
fn quorum_per_write() {
    measured("09-quorum-per-write");
}

#[test]
#[ignore = "needs python"]
fn fixed_delay_per_follower() {
    let shape = measured("10-fixed-delay");
    for (quorum, min_us) in [(1, 10_000), (2, 20_000), (3, 30_000)] {
        assert!(shape.latencies_us(quorum).iter().all(|latency| *latency >= min_us), "W = {quorum}");
    }
}

#[test]
#[ignore = "needs python"]
fn sequential_replication_without_a_dump() {
    let shape = measured("11-one-after-the-other");
    for quorum in 1..=3 {
        let min_us = 200_000 * u64::from(quorum);
        assert!(shape.latencies_us(quorum).iter().all(|latency| *latency >= min_us), "W = {quorum}");
        let counts = FOLLOWERS.map(|follower| shape.entries(quorum, follower));
        let expected = [1, 2, 3].map(|follower| if follower <= quorum { 5 } else { 0 });
        assert_eq!(counts, expected, "W = {quorum}: the others never get it");
    }
}

#[test]
#[ignore = "needs python"]
fn append_log() {
    let shape = measured("12-append-log");
    ["leader", "f1", "f2", "f3"].iter().for_each(|node| assert_eq!(shape.entries(3, node), WRITES, "{node}"));
}

#[test]
#[ignore = "needs python"]
fn probe_accepts_a_correct_mapping_and_locates_a_wrong_rule() {
    require::python();
    let shape = Shape::new("05-always-200");
    let correct = shape.labctl(&["probe", "always-200", "--backend", "process"]);
    assert_eq!(correct.code, Some(0), "{}{}", correct.stdout, correct.stderr);
    assert!(
        correct.stdout.contains("  matched  write.ok      .success -> true  (experiments.toml:39:6)"),
        "{}",
        correct.stdout
    );
    assert!(
        correct.stdout.ends_with("all responses match the system's configuration: labctl can measure this system\n")
    );
    let file = shape.path("experiments.toml");
    fs::write(&file, shape.read("experiments.toml").replace("\".success\"", "\".sucess\"")).unwrap();
    let wrong = shape.labctl(&["probe", "always-200", "--backend", "process", "--format", "json"]);
    assert_eq!(wrong.code, Some(2), "{}{}", wrong.stdout, wrong.stderr);
    let reported: Value = serde_json::from_str(&wrong.stdout).unwrap();
    let rule = &reported["steps"][0]["rules"][1];
    assert_eq!((&rule["key"], &rule["matched"]), (&"write.ok".into(), &false.into()), "{rule}");
    assert_eq!(rule["place"], "experiments.toml:39:6");
    assert!(rule["gave"].as_str().unwrap().contains("null"), "{rule}");
    assert_eq!(reported["problems"].as_array().unwrap().len(), 1, "{reported}");
}

#[test]
#[ignore = "needs python"]
fn probe_accepts_per_key_versions_and_rejects_constant_ones() {
    require::python();
    let shape = Shape::new("04-versions-and-reset");
    let probe = || shape.labctl(&["probe", "versions-and-reset", "--backend", "process"]);
    let correct = probe();
    assert_eq!(correct.code, Some(0), "{}{}", correct.stdout, correct.stderr);
    let file = shape.path("experiments.toml");
    let text = shape.read("experiments.toml").replacen("version = \".version\"", "version = \"7\"", 1);
    fs::write(&file, text).unwrap();
    let wrong = probe();
    assert_eq!(wrong.code, Some(2), "{}", wrong.stderr);
    let reported =
        "problem: write.version: for key labctlprobe-b, version 7 came after version 7, but the version must increase";
    assert!(wrong.stdout.contains(reported), "{}", wrong.stdout);
}
