//! `labctl report --before`, on the path from an edit to the hand-in.

use std::fs;

use crate::integration::users_node;
use crate::lab::{Lab, SMALL, files};

fn section(lab: &Lab) -> Option<String> {
    let report = lab.read("report/report.md");
    let (_, rest) = report.split_once(" Before and after\n")?;
    Some(rest.split("\n## ").next()?.to_owned())
}

fn edit_and_run(lab: &Lab) -> String {
    lab.edit("node.sh", |script| format!("# edited\n{script}"));
    let ended = lab.run(&["run", "1"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    ended.stderr
}

#[test]
fn the_suggested_comparison_stays_with_its_data() {
    let lab = users_node("");
    lab.ok(&["run", "1"]);
    assert_eq!(edit_and_run(&lab).matches("`labctl report --before data/aside.1`").count(), 1);
    assert_eq!(section(&lab), None);
    lab.ok(&["report", "--before", "data/aside.1"]);
    let text = section(&lab).unwrap();
    assert!(text.contains("another version of `node.sh`") && !text.contains("conditions differ"), "{text}");
    assert!(!lab.read("data/before.json").contains("hunter2"));

    let report = files(&lab.path("report"));
    lab.ok(&["aside", "--remove", "all"]);
    fs::remove_dir_all(lab.path("report")).unwrap();
    lab.ok(&["report"]);
    assert!(files(&lab.path("report")).iter().all(|file| report.contains(file)) && section(&lab).is_some());
    assert!(!lab.run(&["run", "1"]).stderr.contains("--before") && section(&lab).is_some());

    edit_and_run(&lab);
    assert!(lab.path("data/aside.2/before.json").is_file() && section(&lab).is_none());
    lab.ok(&["report", "--before", "data/aside.1"]);
    lab.edit("data/before.json", |text| format!("<<<<<<< HEAD\n{text}"));
    assert!(lab.run(&["report"]).stderr.contains("`--no-before`"));
    lab.ok(&["report", "--no-before"]);
    assert!(section(&lab).is_none() && !lab.path("report/before-after.png").exists());
}

#[test]
fn other_settings_are_named_and_nothing_is_attributed_to_the_code() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--seed", "1"]);
    assert!(!lab.run(&["run", "all", "--backend", "sim", "--seed", "2"]).stderr.contains("--before"));
    lab.ok(&["report", "--before", "data/aside.1"]);
    let text = section(&lab).unwrap();
    assert!(text.contains("seed 1 instead of 2") && text.contains("cannot be attributed to the code"), "{text}");

    lab.ok(&["run", "all", "--backend", "sim", "--seed", "2", "--writes", "17", "--keys", "7", "--concurrency", "7"]);
    lab.ok(&["report", "--before", "data/aside.1"]);
    let text = section(&lab).unwrap();
    assert!(
        text.contains("had:\n\n- seed 1 instead of 2\n- workload.") && text.contains("\n- workload.writes"),
        "{text}"
    );
}

#[test]
fn failed_writes_a_busy_machine_and_an_older_sample_are_named() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--writes", "20"]);
    lab.ok(&["run", "all", "--backend", "sim", "--writes", "20", "--data", "earlier", "--no-report"]);
    let printed = lab.ok(&["report", "--before", "earlier"]);
    assert!(printed.starts_with("Compared with the earlier lab, ") && !printed.contains("p95"), "{printed}");
    let text = section(&lab).unwrap();
    assert!(text.contains("did not change beyond chance") && !text.contains("`--rounds`"), "{text}");
    assert!(lab.read("report/details.md").contains("in both labs with `--rounds`"));
    assert!(text.contains("| Integration tests passed | 5 of 5 | 5 of 5 |"), "{text}");
    assert!(!text.contains("busy") && !text.contains("failed writes") && !text.contains("has no confidence"), "{text}");

    let mut sample: serde_json::Value = serde_json::from_str(&lab.read("data/before.json")).unwrap();
    sample["quorums"][0]["was_busy"] = true.into();
    lab.edit("data/before.json", |_| sample.to_string());
    let ended = lab.run(&["report"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("data/before.json changed"), "{ended:?}");
    assert!(section(&lab).is_none() && lab.read("report/report.md").contains("omitted: `before.json`"));
    sample.as_object_mut().unwrap().remove("checksum");
    sample["quorums"][0]["failed_writes"] = 12.into();
    sample["quorums"][0]["usability"]["exclusion"] = "most_failed".into();
    lab.edit("data/before.json", |_| sample.to_string());
    lab.ok(&["report"]);
    let text = section(&lab).unwrap();
    for expected in ["busy during the earlier lab", "because most writes failed", "12 before and 0 after", "| 12 | 0 |"]
    {
        assert!(text.contains(expected), "{text}");
    }

    sample.as_object_mut().unwrap().remove("quorums");
    sample.as_object_mut().unwrap().remove("marks");
    sample["runs"][0]["is_dependent"] = false.into();
    lab.edit("data/before.json", |_| sample.to_string());
    lab.ok(&["report"]);
    let text = section(&lab).unwrap();
    assert!(text.contains("an older labctl saved the earlier lab") && !text.contains("did not change"), "{text}");
}

#[test]
fn an_unsuitable_directory_is_refused_and_changes_nothing() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim"]);
    lab.ok(&["run", "2", "--backend", "sim", "--data", "other", "--no-report"]);
    for (directory, reason) in [
        ("./data/", "the present runs"),
        ("other", "no write quorum in common"),
        ("report", "no runs"),
        ("other/W2", "instead: `other`"),
    ] {
        let ended = lab.run(&["report", "--before", directory]);
        assert!(ended.code != Some(0) && ended.stderr.contains(reason), "{ended:?}");
        assert!(!lab.path("data/before.json").exists());
    }
}
