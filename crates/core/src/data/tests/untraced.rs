//! Tests for runs of systems without traces or versions.

use super::*;
use crate::model::{TimeSpan, Version};

fn untraced() -> RunData {
    without_trace(run())
}

#[test]
fn an_untraced_run_round_trips_without_trace_files() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("W3");
    untraced().save(&path).unwrap();
    let names = names_in(&path);
    for absent in ["replication.csv", "arrivals.csv", "forecast.csv"] {
        assert!(!names.iter().any(|name| name == absent), "{absent}");
    }
    let read = RunData::load(&path).unwrap();
    assert_eq!(read, RunData { logs: BTreeMap::new(), ..untraced() });
    // Trace checks are skipped for a system without tracing.
    assert_eq!(read.cross_check().iter().filter(|found| found.file != RunFile::Writes).count(), 0);
    assert!(read.settled.values().all(|dump| dump.versions.is_empty()));
    edit(&path.join("f1.json"), |text| {
        assert!(text.contains("\"versions\": {}"), "{text}");
        text.replace(",\n  \"versions\": {}", "")
    });
    assert_eq!(RunData::load(&path).unwrap(), read);
}

#[test]
fn trace_files_must_match_the_manifest() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("W3");
    untraced().save(&path).unwrap();
    fs::write(path.join("arrivals.csv"), "follower,version,key,applied,at_us,catch_up\n").unwrap();
    let message = load_error(&path);
    let expected = "arrivals.csv:1: unexpected trace: according to manifest.json, the system `store` keeps no trace; \
     remove this file if it belongs to another run";
    assert!(message.ends_with(expected), "{message}");
    let (_folder, path) = saved();
    fs::remove_file(path.join("replication.csv")).unwrap();
    assert!(load_error(&path).ends_with("replication.csv: missing; repeat the run at this W"));
}

#[test]
fn versions_from_an_unversioned_system_are_a_contradiction() {
    let contradictions = |run: RunData| -> Vec<String> { run.cross_check().iter().map(ToString::to_string).collect() };
    let mut corrupt = untraced();
    corrupt.manifest.load_us = TimeSpan::new(1_000_000);
    assert_eq!(contradictions(corrupt.clone()), Vec::<String>::new());
    corrupt.writes[4].version = Some(Version::new(5));
    corrupt.settled.get_mut(&NodeId::Follower(1)).unwrap().versions.insert("k0".into(), 100);
    assert_eq!(
        contradictions(corrupt),
        [
            "writes.csv:7: k4: write 4 has a version, but according to manifest.json `store` reports no versions",
            "f2.json: f2, key k0: the dump has a version, but according to manifest.json `store` reports no versions",
        ]
    );
}
