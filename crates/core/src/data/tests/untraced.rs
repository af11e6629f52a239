//! Tests for runs of systems without traces or versions.

use super::*;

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
