//! `compare`.

use serde_json::Value;

use crate::lab::{Lab, SMALL};

#[test]
fn two_data_directories_are_compared() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    lab.ok(&["run", "all", "--backend", "sim", "--data", "b", "--seed", "9", "--no-report"]);
    let same = lab.ok(&["compare", "data", "data"]);
    assert!(same.contains("The conditions of A and B are the same."), "{same}");
    assert!(same.contains("+0.0 to +0.0"), "{same}");
    let other = lab.ok(&["compare", "data", "b"]);
    assert!(other.contains("config.seed"), "{other}");
    assert!(lab.ok(&["compare", "data", "b", "--format", "markdown"]).contains("|---"));
    let json: serde_json::Value = serde_json::from_str(&lab.ok(&["compare", "data", "b", "--format", "json"])).unwrap();
    assert_eq!(json["runs"].as_array().unwrap().len(), 2);
}

#[test]
fn runs_are_compared_with_their_simulation() {
    let compared = |lab: &Lab| -> serde_json::Value {
        serde_json::from_str(&lab.ok(&["compare", "data", "--sim", "--format", "json"])).unwrap()
    };
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    for run in compared(&lab)["runs"].as_array().unwrap() {
        assert_eq!(run["mean"]["difference_ms"], 0.0, "{run}");
        assert_eq!(run["pairs"]["agreeing"], run["pairs"]["judged"], "{run}");
    }
    // The simulation applies the same fault: writes in flight when f2 is killed, and all later writes, fail.
    let fault = "[[experiment.small.fault]]\nat = 5\nnode = \"f2\"\nkind = \"kill\"\n";
    let lab = Lab::new(&format!("{SMALL}\n{fault}").replace("max_delay_ms = 20", "max_delay_ms = 500"));
    lab.ok(&["run", "3", "--no-report"]);
    let json = compared(&lab);
    let acknowledged = ["left_n", "right_n"].map(|side| json["runs"][0][side].as_u64().unwrap());
    // The real kill takes an unpredictable time, so only the simulated count has a tight bound.
    assert!(acknowledged[0] < 20 && acknowledged[1] <= 5, "{json}");
}

#[test]
fn folders_without_a_common_quorum_and_without_runs_are_refused() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim", "--no-report"]);
    lab.ok(&["run", "3", "--backend", "sim", "--data", "b", "--no-report"]);
    let ended = lab.run(&["compare", "data", "b"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(ended.stderr.contains("Only A has a run at W = 1. Only B has a run at W = 3."), "{}", ended.stderr);
    assert_eq!(lab.run(&["compare", "data", "nothing"]).code, Some(4));
    assert_eq!(lab.run(&["compare", "data"]).code, Some(2));
}

#[test]
fn three_directories_are_compared_as_systems() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    lab.ok(&["run", "all", "--backend", "sim", "--data", "b", "--seed", "9", "--no-report"]);
    lab.ok(&["run", "1", "-e", "versioned", "--backend", "sim", "--no-report"]);
    let text = lab.ok(&["compare", "data", "b", "data/versioned", "--figure", "figures/three.png"]);
    assert!(text.contains(concat!("B labnode = b (", env!("CARGO_PKG_VERSION"), ", experiment small)")), "{text}");
    assert!(text.contains("The seed differs from that of A labnode for B labnode."), "{text}");
    assert!(text.contains("The network differs from that of A labnode for C labnode."), "{text}");
    assert!(text.contains("[*] not comparable with A labnode"), "{text}");
    assert!(text.contains("measuring throughput requires a run of this system at this W with no injected delay and at least 1000 writes."), "{text}");
    assert!(lab.path("figures/three.png").is_file());
    let markdown = lab.ok(&["compare", "data", "b", "data/versioned", "--format", "markdown"]);
    assert!(markdown.contains("## Latency") && markdown.contains("|---"), "{markdown}");
    let two = lab.ok(&["compare", "data", "b", "--side-by-side", "--format", "json"]);
    let json: serde_json::Value = serde_json::from_str(&two).unwrap();
    assert_eq!(json["folders"], serde_json::json!(["data", "b"]));
    assert_eq!(json["conditions"][0]["concern"], "seed");
    assert_eq!(json["systems"][1]["runs"].as_array().unwrap().len(), 2);
    assert_eq!(lab.run(&["compare", "data", "b", "nothing"]).code, Some(4));
    assert_eq!(lab.run(&["compare", "data", "--sim", "--figure", "x.png"]).code, Some(2));
}

#[test]
fn experiments_alternate_within_each_round() {
    let lab = Lab::new(SMALL);
    let rounds = ["run", "1", "-e", "small,versioned", "--backend", "sim", "--rounds", "2"];
    let ended = lab.run(&rounds);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    let progress: Vec<&str> = ended.stderr.lines().filter(|line| line.contains("experiment ")).collect();
    let expected = [("small", 1), ("versioned", 1), ("small", 2), ("versioned", 2)];
    assert_eq!(progress.len(), expected.len(), "{progress:?}");
    for (line, (name, round)) in progress.iter().zip(expected) {
        assert!(line.contains(&format!("experiment {name}, round {round} of 2")), "{progress:?}");
    }
    for folder in ["data/W1", "data/rounds/2/W1", "data/versioned/W1", "data/versioned/rounds/2/W1"] {
        assert!(lab.path(folder).join("manifest.json").is_file(), "{folder}");
    }
    // Each round has its own seed, so that the delays differ.
    let seed = |folder: &str| {
        let manifest: Value = serde_json::from_str(&lab.read(&format!("{folder}/manifest.json"))).unwrap();
        manifest["seed"].as_u64()
    };
    assert_eq!([seed("data/W1"), seed("data/rounds/2/W1")], [Some(42), Some(43)]);
    assert!(lab.path("report/versioned/report.md").is_file());
    // Rounds do not count as separate experiments.
    assert_eq!(lab.run(&["check-consistency", "-e", "all"]).stdout.matches("experiment ").count(), 2);
    let dry = lab.ok(&["run", "1", "--backend", "sim", "--rounds", "2", "--dry-run"]);
    assert!(dry.contains("W=1 -> data/rounds/2/W1"), "{dry}");
    let ended = lab.run(&["run", "1", "-e", "small,none", "--backend", "sim"]);
    assert!(
        ended.stderr.contains("unknown experiment `none`; your file defines small, and `labctl run --list` shows"),
        "{ended:?}"
    );
}

#[test]
fn a_missing_file_in_a_later_round_of_another_experiment_is_reported() {
    let lab = Lab::new("default = 'a'\n[experiment.a]\n[experiment.b]\nseed = 5");
    lab.ok(&["run", "1", "-e", "a,b", "--backend", "sim", "--writes", "10", "--rounds", "2", "--no-report"]);
    std::fs::remove_file(lab.path("data/b/rounds/2/W1/writes.csv")).unwrap();
    let ended = lab.run(&["report"]);
    assert!(ended.code == Some(4) && ended.stderr.contains("data/b/rounds/2/W1/writes.csv: missing"), "{ended:?}");
}
