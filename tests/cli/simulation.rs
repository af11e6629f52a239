//! Simulated runs are reproducible byte for byte.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use labctl_core::data::{RunData, WriteOutcome};

use crate::lab::{Lab, files};
use crate::program;

type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Runs an experiment in two directories and time zones, asserts identical output, and returns the data and report
/// files.
fn written_twice(experiment: &str) -> [Files; 2] {
    let folder = tempfile::tempdir().unwrap();
    let run = |place: &str, zone: &str| -> [Files; 2] {
        let place = folder.path().join(place);
        let mut command = Command::new(program::labctl());
        command
            .current_dir(folder.path())
            .env("TZ", zone)
            .args(["run", "all", "--backend", "sim", "--experiment", experiment])
            .arg("--data")
            .arg(place.join("data"))
            .arg("--report")
            .arg(place.join("report"));
        let ended = command.output().unwrap();
        assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
        ["data", "report"].map(|folder| files(&place.join(folder)).into_iter().collect())
    };
    let (here, there) = (run("here", "UTC"), run("over/there", "Asia/Tokyo"));
    assert!(here == there, "{experiment}: the two differ");
    here
}

#[test]
#[ignore = "slow"]
fn simulation_is_reproducible() {
    let [data, report] = written_twice("quorum");
    assert_eq!(data.len(), 5 * 24 + 2, "five runs, the integration tests and the flags");
    assert_eq!(data[Path::new(".flags")], b"--backend\n");
    assert!(report.contains_key(Path::new("report.html")));
    let manifest = String::from_utf8(data[Path::new("W3/manifest.json")].clone()).unwrap();
    assert!(manifest.contains("\"name\": \"sim\""), "{manifest}");
}

#[test]
#[ignore = "slow"]
fn simulation_with_faults_is_reproducible() {
    let [data, _] = written_twice("partition");
    let faults = String::from_utf8(data[Path::new("partition/W3/faults.csv")].clone()).unwrap();
    let rows = crate::broken::rows(&faults);
    let events: Vec<_> = rows.iter().map(|row| ["node", "kind", "detail"].map(|heading| &*row[heading])).collect();
    assert!(
        events.contains(&["f2", "partition", "from leader"]) && events.contains(&["f2", "heal", "from leader"]),
        "{faults}"
    );
}

#[test]
fn an_asynchronous_leader_that_is_killed_at_a_write_loses_every_acknowledged_write() {
    let lab = Lab::new(labctl_run::catalog::LAB);
    let ended = lab.run(&["run", "0", "--backend", "sim", "-e", "lab-ordered-failover", "--no-report"]);
    assert!(ended.code == Some(0) && !ended.stderr.contains("skipped"), "{ended:?}");
    let run = RunData::load(&lab.path("data/lab-ordered-failover/W0")).unwrap();
    let acknowledged = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok).count();
    assert!((41..=50).contains(&acknowledged), "{acknowledged} writes succeeded before write 50");
    assert!(run.failover.unwrap().held.unwrap().store.is_empty());
}

#[test]
fn an_experiment_with_limits_can_be_resumed() {
    let lab = Lab::new("default = 'a'\n[experiment.a]\nbackend = 'sim'\nexpect = { p99_ms = 1500, survive = 1 }\n");
    lab.ok(&["run", "1", "--no-report"]);
    assert_eq!(lab.ok(&["run", "1,2", "--resume", "--no-report"]).matches("(kept)").count(), 1);
}
