//! No command ignores a later round silently.

use std::fs;

use serde_json::{Value, json};

use crate::lab::{Lab, SMALL};

/// Three rounds at W = 5, of which only the last diverges.
fn three_rounds() -> Lab {
    let lab = Lab::new("default = 'e'\n[experiment.e]\nbackend = 'sim'\nquorums = [5]\nexpect.consistent_at = [5]\n");
    assert_eq!(lab.run(&["run", "all", "--rounds", "3", "--no-report"]).code, Some(1));
    lab
}

#[test]
#[ignore = "slow"]
fn run_fails_for_a_saved_round_only_at_a_selected_quorum() {
    let lab = three_rounds();
    let resumed = lab.run(&["run", "all", "--resume"]);
    assert_eq!(resumed.code, Some(1), "{resumed:?}");
    assert!(resumed.stderr.contains("saved round 3: the followers were expected to match"), "{resumed:?}");
    lab.ok(&["run", "4"]);
}

#[test]
#[ignore = "slow"]
fn changed_files_in_a_later_round_are_an_error() {
    let lab = three_rounds();
    lab.edit("data/rounds/3/W5/writes.csv", |text| text.replacen(",ok,200,2,", ",ok,200,1,", 1));
    for command in [&["check-consistency"][..], &["report"], &["advise", "data"]] {
        let ended = lab.run(command);
        assert!(ended.code == Some(2) && ended.stderr.contains("data/rounds/3/W5"), "{ended:?}");
        assert!(!ended.stdout.contains("as expected"), "{ended:?}");
    }
    assert!(lab.both_pages().contains("omitted: `rounds/3/W5/writes.csv`"));

    fs::remove_dir_all(lab.path("data/rounds/3/W5")).unwrap();
    assert!(lab.ok(&["check-consistency"]).contains("(2 rounds)"), "an unfinished round is no damage");
}

#[test]
fn commands_that_read_only_the_first_round_say_so() {
    let lab = three_rounds();
    for command in [&["staleness"][..], &["compare", "data", "--sim"], &["compare", "data", "data", "--side-by-side"]] {
        assert!(lab.ok(command).contains("only the first of 3 rounds in data."), "{command:?}");
    }
    fs::remove_dir_all(lab.path("data/rounds")).unwrap();
    assert!(!lab.ok(&["staleness"]).contains("rounds"));
}

#[test]
fn summary_json_covers_every_round() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "-e", "lab-ordered", "--backend", "sim", "--writes", "10", "--no-report"]);
    lab.ok(&["run", "1,3", "--backend", "sim", "--writes", "30", "--rounds", "2"]);
    let summary: Value = serde_json::from_str(&lab.read("report/summary.json")).unwrap();
    let runs = summary["runs"].as_array().unwrap().iter().map(|run| json!([run["round"], run["quorum"]]));
    assert_eq!(runs.collect::<Value>(), json!([[1, 1], [1, 3], [2, 1], [2, 3]]));
    let [low, high] = [0, 1].map(|row| summary["rows"][row]["latency"]["value"]["mean_ms"].as_f64().unwrap());
    let compared = &summary["experiments"][0]["runs"][0];
    for (found, expected) in [
        (&summary["paired"][0]["same_delays"], 60.0),
        (&summary["paired"][0]["mean"]["value_ms"], high - low),
        (&summary["cost_per_ack"]["mean_ms"], (high - low) / 2.0),
        (&compared["n"], 60.0),
        (&compared["mean_ms"], low),
    ] {
        assert!((found.as_f64().unwrap() - expected).abs() < 1e-4, "{found} should be {expected}");
    }
    assert_eq!(compared["diverged"], summary["rows"][0]["consistency"]["divergent"]);
}

#[test]
fn check_consistency_counts_the_loss_of_every_round() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "0", "-e", "lab-ordered-failover", "--backend", "sim", "--rounds", "3", "--no-report"]);
    let text = lab.run(&["check-consistency", "-e", "lab-ordered-failover"]).stdout;
    assert!(text.contains("150 of 150 acknowledged writes were lost on every readable node"), "{text}");
}

#[test]
fn advise_judges_no_quorum_that_the_first_round_lacks() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--rounds", "2", "--no-report"]);
    fs::remove_dir_all(lab.path("data/W1")).unwrap();
    let ended = lab.run(&["advise", "data", "--median", "5s"]);
    assert!(ended.stdout.starts_with("Recommended: W=3."), "{ended:?}");
    assert!(ended.stderr.contains("W = 1 of round 2 is excluded"), "{ended:?}");
}
