//! `run` and `report`.

use std::collections::BTreeSet;
use std::fs;

use labctl_test_support::results::column;

use crate::lab::{Lab, SMALL, files};

/// The `delay_us` column by write and follower.
fn delays(lab: &Lab, run: &str) -> Vec<String> {
    column(&lab.read(&format!("{run}/replication.csv")), "delay_us")
}

/// The cell of the terminal's table that is right-aligned with the last line of a heading.
fn cell<'a>(printed: &'a str, quorum: u32, heading: &str) -> &'a str {
    let mut lines = printed.lines().skip_while(|line| !line.starts_with(" W "));
    let end = lines.next().unwrap().find(heading).unwrap() + heading.len();
    let row = lines.find(|line| line.starts_with(&format!(" {quorum} "))).unwrap();
    row[..end].rsplit(' ').next().unwrap()
}

#[test]
fn run_all_saves_every_dump_and_a_report() {
    let lab = Lab::new(SMALL);
    let printed = lab.ok(&["run", "all"]);
    for quorum in [1, 3] {
        assert!(printed.contains(&format!("W={quorum}  20 ok  mean ")), "{printed}");
        for node in ["leader", "f1", "f2", "f3"] {
            for moment in ["", "at-last-ack/"] {
                assert!(lab.path(&format!("data/W{quorum}/{moment}{node}.json")).is_file());
            }
            assert!(lab.path(&format!("data/W{quorum}/logs/{node}.log")).is_file());
        }
        assert_eq!(lab.read(&format!("data/W{quorum}/writes.csv")).lines().count(), 21);
        assert_eq!(lab.read(&format!("data/W{quorum}/replication.csv")).lines().count(), 61);
        assert_eq!(lab.read(&format!("data/W{quorum}/arrivals.csv")).lines().count(), 61);
    }
    assert!(printed.contains("\nReport:  report/report.html\n"), "{printed}");
    assert_eq!([cell(&printed, 1, "tolerated"), cell(&printed, 3, "tolerated")], ["2", "0"], "{printed}");
    assert_eq!(cell(&printed, 3, "writes"), "0", "{printed}");
    for file in [
        "report.md",
        "report.html",
        "details.md",
        "details.html",
        "answer.csv",
        "recipe.toml",
        "metrics.csv",
        "summary.csv",
        "summary.json",
        "quorum_vs_latency_full.png",
    ] {
        assert!(lab.path("report").join(file).is_file(), "{file}");
    }
    let delays = [delays(&lab, "data/W1"), delays(&lab, "data/W3")];
    assert_eq!(delays[0], delays[1], "W does not enter the draw");
    assert!(delays[0].iter().collect::<BTreeSet<_>>().len() > 50, "delays are drawn one by one");
}

#[test]
#[ignore = "slow"]
fn the_same_data_give_the_same_report() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all"]);
    let first = files(&lab.path("report"));
    std::fs::remove_dir_all(lab.path("report")).unwrap();
    lab.ok(&["report"]);
    assert_eq!(first, files(&lab.path("report")));
}

#[test]
fn seed_determines_the_delays() {
    let lab = Lab::new(SMALL);
    for (seed, folder) in [("7", "a"), ("7", "b"), ("8", "c")] {
        lab.ok(&["run", "1", "--seed", seed, "--data", folder, "--no-report"]);
    }
    assert_eq!(delays(&lab, "a/W1"), delays(&lab, "b/W1"));
    assert_ne!(delays(&lab, "a/W1"), delays(&lab, "c/W1"));
}

#[test]
fn each_experiment_has_its_own_directories() {
    let lab = Lab::new(SMALL);
    let printed = lab.ok(&["run", "all", "-e", "versioned"]);
    assert!(printed.contains("  0 of ") && printed.contains("values divergent"), "{printed}");
    assert!(lab.path("data/versioned/W1/writes.csv").is_file());
    assert!(lab.path("report/versioned/report.md").is_file());
    assert!(!lab.path("data/W1").exists());
}

#[test]
fn an_impossible_quorum_is_run_with_a_warning_and_reported() {
    let lab = Lab::new(SMALL);
    let ended = lab.run(&["run", "4"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(ended.stderr.contains("W = 4 can never be reached by 3 followers"), "{}", ended.stderr);
    assert!(ended.stdout.contains("W=4  0 ok, 20 failed"), "{}", ended.stdout);
    assert!(!lab.both_pages().contains("NaN"));
}

#[test]
fn json_is_one_value_and_the_only_thing_on_stdout() {
    let lab = Lab::new(SMALL);
    let printed: serde_json::Value = serde_json::from_str(&lab.ok(&["run", "3", "--format", "json"])).unwrap();
    assert_eq!(printed[0]["experiment"], "small");
    assert_eq!(printed[0]["runs"][0]["quorum"], 3);
    assert_eq!(printed[0]["runs"][0]["n"], 20);
}

#[test]
fn resume_runs_only_missing_quorums() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--no-report"]);
    let before = lab.read("data/W1/manifest.json");
    let printed = lab.ok(&["run", "all", "--resume", "--no-report"]);
    assert!(printed.lines().next().unwrap().ends_with("(kept)"), "{printed}");
    assert_eq!(lab.read("data/W1/manifest.json"), before);
    assert!(lab.path("data/W3").is_dir());
    let ended = lab.run(&["run", "all", "--resume", "--seed", "1", "--no-report"]);
    assert_eq!(ended.code, Some(2));
    assert!(ended.stderr.contains("data/W1: this run was made with seed 42 instead of"), "{}", ended.stderr);
}

#[test]
fn an_omitted_link_equals_its_default() {
    let omitted = SMALL.replace("process", "sim");
    let explicit = omitted.replacen("max_delay_ms", "link = 'independent'\nmax_delay_ms", 1);
    for (first, second) in [(&omitted, &explicit), (&explicit, &omitted)] {
        for selection in ["all --resume", "3"] {
            let lab = Lab::new(first);
            lab.ok(&["run", "1", "--no-report"]);
            let before = lab.read("data/W1/manifest.json");
            lab.edit("experiments.toml", |_| second.clone());
            let ended = lab.shell(&format!("labctl run {selection} --no-report"));
            assert_eq!(ended.code, Some(0), "{ended:?}");
            assert_eq!(lab.read("data/W1/manifest.json"), before);
            assert!(lab.path("data/W3").is_dir());

            let refused = lab.run(&["run", "all", "--resume", "--link", "ordered"]);
            assert_eq!(refused.code, Some(2));
            assert!(refused.stderr.contains(r#"network.link = "independent" instead of "ordered""#), "{refused:?}");
        }
    }
}

/// The start and finish times in a run's manifest.
fn began_and_ended(lab: &Lab, run: &str) -> [jiff::Timestamp; 2] {
    let manifest: serde_json::Value = serde_json::from_str(&lab.read(&format!("{run}/manifest.json"))).unwrap();
    ["started", "finished"].map(|moment| manifest[moment].as_str().unwrap().parse().unwrap())
}

#[test]
fn parallel_quorums_overlap_and_draw_the_same_delays() {
    let lab = Lab::new(&SMALL.replace("max_delay_ms = 20", "max_delay_ms = 200"));
    let printed = lab.ok(&["run", "all", "--jobs", "2"]);
    let lines: Vec<&str> = printed.lines().take(2).map(|line| &line[..3]).collect();
    assert_eq!(lines, ["W=1", "W=3"], "{printed}");
    let [[_, first_ended], [second_began, _]] = ["data/W1", "data/W3"].map(|run| began_and_ended(&lab, run));
    assert!(second_began < first_ended);
    assert_eq!(delays(&lab, "data/W1"), delays(&lab, "data/W3"));
    assert!(lab.read("data/W3/manifest.json").contains("\"jobs\": 2"));
    assert!(lab.both_pages().contains("| parallel runs | 2 |"));
}

#[test]
fn later_rounds_do_not_repeat_a_notice() {
    let lab = Lab::new(&SMALL.replacen("max_delay_ms = 20", "min_delay_ms = 200\nmax_delay_ms = 200", 1));
    let ended = lab.run(&["run", "1,3", "--rounds", "2", "--writes", "5", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert_eq!(ended.stderr.matches("measuring 2 quorums in parallel").count(), 1, "{}", ended.stderr);

    // Kept runs are not announced.
    std::fs::remove_dir_all(lab.path("data/W3")).unwrap();
    let resumed = lab.run(&["run", "1,2,3", "--writes", "5", "--resume", "--no-report"]);
    assert!(resumed.code == Some(0) && resumed.stderr.contains("measuring 2 quorums in parallel"), "{resumed:?}");
    let resumed = lab.run(&["run", "1,3", "--writes", "5", "--resume", "--no-report"]);
    assert!(resumed.code == Some(0) && !resumed.stderr.contains("measuring"), "{resumed:?}");
}

#[test]
fn sequential_quorums_do_not_overlap() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--no-report"]);
    // `finished` is before the nodes stop.
    let [[_, first_ended], [second_began, _]] = ["data/W1", "data/W3"].map(|run| began_and_ended(&lab, run));
    assert!(second_began >= first_ended);
    assert!(!lab.read("data/W3/manifest.json").contains("\"jobs\""));
}

#[test]
fn dry_run_prints_the_plan_and_writes_nothing() {
    let lab = Lab::new(SMALL);
    let printed = lab.ok(&["run", "all", "--dry-run", "-e", "all"]);
    assert!(printed.contains("W=3 -> data/W3"), "{printed}");
    assert!(printed.contains("report -> report/versioned"), "{printed}");
    assert_eq!(fs::read_dir(lab.path(".")).unwrap().count(), 1);
}

#[test]
fn a_node_that_cannot_start_is_named_with_its_log() {
    let lab = Lab::new(&SMALL.replace("followers = 3", "followers = 3\nseed = 5"));
    let (ended, port) = lab.up_on_taken_port();
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    let expected = &format!("leader: another program listens on its port, 127.0.0.1:{port}");
    assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    assert!(ended.stderr.contains(&format!("labnode: cannot listen on 127.0.0.1:{port}")), "{}", ended.stderr);
}

#[test]
fn unusable_directories_are_reported_before_the_run() {
    let lab = Lab::new(SMALL);
    fs::write(lab.path("file"), "").unwrap();
    for (args, expected) in [
        (["run", "1", "--report", "file"], "file: cannot write the report here: "),
        (["run", "1", "--data", "file"], "file: cannot create the folder: "),
    ] {
        let ended = lab.run(&args);
        assert_eq!((ended.code, ended.stdout.as_str()), (Some(2), ""), "{}", ended.stderr);
        assert!(ended.stderr.contains(expected), "{}", ended.stderr);
        assert_eq!(ended.stderr.matches("os error").count(), 1, "{}", ended.stderr);
    }
}

#[test]
fn probe_is_advised_only_if_no_write_succeeded_on_real_nodes() {
    // Every message times out, so writes succeed only at W = 0.
    let config = "default = 'x'\n[experiment.x]\nfollowers = 2\nworkload.writes = 2\n\
                  network = { min_delay_ms = 200, max_delay_ms = 200, replication_timeout_s = 0.05 }";
    for (backend, quorums, is_advised) in [("process", "1,2", true), ("process", "0,1,2", false), ("sim", "1,2", false)]
    {
        let lab = Lab::new(config);
        let ended = lab.run(&["run", quorums, "--backend", backend]);
        assert_eq!(ended.code, Some(1), "{ended:?}");
        assert!(ended.stderr.contains("no write succeeded at W = 1 and 2"), "{ended:?}");
        for text in [ended.stderr, lab.read("report/details.md")] {
            assert_eq!(text.contains("labctl probe"), is_advised, "{text}");
        }
        assert!(!lab.read("report/report.md").contains("labctl probe"));
    }
}
