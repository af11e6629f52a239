//! Saved data from unknown systems and from older versions of labctl.

use std::path::Path;

use crate::lab::{Lab, SMALL, copy};

/// A lab with the schema 1 fixtures: `small` at W=1 and W=3, and `broken` (f3 is killed) at W=1.
fn older_data() -> Lab {
    let lab = Lab::new(SMALL);
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/schema-1");
    copy(&golden, &lab.path("data"));
    lab
}

#[test]
fn run_of_an_unknown_system_is_checked_and_reported() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    for run in ["W1", "W3"] {
        lab.forge(&format!("data/{run}/manifest.json"), |text| {
            let mut manifest: serde_json::Value = serde_json::from_str(&text).unwrap();
            manifest["system"]["name"] = "mine".into();
            manifest["config"]["system"] =
                serde_json::json!({ "name": "mine", "kind": "hydra", "settings": { "heads": 9 } });
            manifest.to_string()
        });
    }
    lab.ok(&["check-consistency"]);
    lab.ok(&["report"]);
    let report = lab.both_pages();
    assert!(report.contains("[system.mine]\nkind = \"hydra\"\nheads = 9\n"), "{report}");
    let ended = lab.run(&["compare", "data", "--sim"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(ended.stderr.contains("these runs measured `mine`, and only `labnode` can be simulated"));
}

#[test]
fn a_run_of_schema_1_is_read_checked_and_reported() {
    let lab = older_data();
    let checked = lab.ok(&["check-consistency"]);
    assert!(checked.contains("divergent: 2 of 12 follower values"), "{checked}");
    assert!(checked.contains("consistent: all 12 follower values match"), "{checked}");
    let broken = lab.ok(&["check-consistency", "-e", "broken"]);
    assert!(broken.contains("f3"), "{broken}");
    lab.ok(&["report", "-e", "all"]);
    let lacks = "W = 1, 3: saved by an older labctl (schema 1), which did not record the system's version.";
    let report = lab.read("report/report.md");
    assert!(report.contains(lacks), "{report}");
    assert!(lab.read("report/broken/report.md").contains("W = 1: saved by an older labctl (schema 1)"));
}
