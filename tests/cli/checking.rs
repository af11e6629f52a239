//! `check-consistency`, and the handling of damaged or missing data.

use std::fs;

use labctl_test_support::results::column;

use crate::lab::{Lab, SMALL, files};

#[test]
fn missing_data_suggests_the_run_command() {
    let lab = Lab::new(SMALL);
    for command in ["check-consistency", "report"] {
        let ended = lab.run(&[command]);
        assert_eq!(ended.code, Some(4), "{ended:?}");
        assert_eq!(ended.stderr, "labctl: data: there are no runs here; `labctl run all` creates them\n");
        let ended = lab.run(&[command, "-e", "versioned"]);
        assert_eq!(ended.code, Some(4), "{ended:?}");
        assert!(ended.stderr.contains("`labctl run all -e versioned` creates them"), "{}", ended.stderr);
        let ended = lab.run(&[command, "-e", "all", "--data", "mine", "--config", "other.toml"]);
        let expected = "labctl: mine: there are no runs here; `labctl run all -e all --config other.toml --data mine` creates them\n";
        assert_eq!(ended.stderr, expected);
    }
}

#[test]
fn missing_quorum_is_reported_after_the_others_are_checked() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--no-report"]);
    let ended = lab.run(&["check-consistency"]);
    assert_eq!(ended.code, Some(4), "{ended:?}");
    assert!(ended.stdout.contains("W=1  "), "{}", ended.stdout);
    assert!(
        ended.stderr.contains("lacks a run at W = 3") && ended.stderr.ends_with("`labctl run all --resume`\n"),
        "{}",
        ended.stderr
    );
}

#[test]
fn the_verdict_comes_first_and_covers_every_round() {
    let lab = Lab::new("default = 'lab'\n[experiment.lab]\nquorums = [5]\n");
    lab.ok(&["run", "all", "--backend", "sim", "--rounds", "3", "--no-report"]);
    let printed = lab.ok(&["check-consistency"]);
    let expected = "experiment lab (data): divergent at W = 5\nW=5  divergent: 1 of 150 follower values (3 rounds);";
    assert!(printed.starts_with(expected) && printed.contains("\n  round "), "{printed}");
}

#[test]
fn the_expectation_of_the_file_replaces_the_saved_one() {
    const LAB: &str = "default = 'lab'\n[experiment.lab]\nbackend = 'sim'\nquorums = [1, 5]\n";
    let lab = Lab::new(&format!("{LAB}expect.consistent_at = [1]"));
    assert_eq!(lab.run(&["run", "all", "--no-report"]).code, Some(1));
    for (file, code) in [
        (format!("{LAB}expect.consistent_at = [5]"), 0),
        (format!("{LAB}expect.consistent_at = [1, 5]"), 1),
        (format!("{}expect.consistent_at = [2]", LAB.replace("1, 5", "1, 2, 5")), 4),
        // Without a valid definition, the saved expectation applies.
        (format!("{LAB}expect.consistent_at = [5"), 1),
        (LAB.replace("lab", "other"), 1),
    ] {
        fs::write(lab.path("experiments.toml"), &file).unwrap();
        assert_eq!(lab.run(&["check-consistency"]).code, Some(code), "{file}");
    }
}

#[test]
fn divergent_keys_have_the_values_of_the_dumps_and_fit_100_columns() {
    let lab = Lab::new(
        "default = 'lab'\n[experiment.lab]\nbackend = 'sim'\nfollowers = 40\nquorums = [1]\nworkload.keys = 12",
    );
    lab.ok(&["run", "1", "--no-report"]);
    let printed = lab.ok(&["check-consistency"]);
    assert!(printed.lines().all(|line| line.len() <= 100) && printed.ends_with("  and 2 more keys\n"), "{printed}");

    let run = labctl_core::data::RunData::load(&lab.path("data/W1")).unwrap();
    let values: Vec<_> = run.settled.iter().map(|(node, dump)| (node, &dump.store["k2"])).collect();
    let leader = values[0].1;
    let others = values.iter().filter(|(_, value)| *value != leader).map(|(node, value)| format!("{node} {value}"));
    let row = format!("k2 leader {leader} {} k3 ", others.collect::<Vec<_>>().join(", "));
    assert!(printed.split_whitespace().collect::<Vec<_>>().join(" ").contains(&row), "{row}\n{printed}");
}

#[test]
fn timed_out_messages_explain_a_missed_expectation() {
    let lab = Lab::new(
        "default = 'lab'\n[experiment.lab]\nquorums = [1]\nexpect.consistent_at = [1]\n\
         network = { order = 'version', replication_timeout_s = 0.5 }\n",
    );
    lab.run(&["run", "all", "--backend", "sim", "--no-report"]);
    let ended = lab.run(&["check-consistency"]);
    assert!(ended.stderr.contains("replication messages timed out, which explains "), "{ended:?}");
}

#[test]
fn expectations_decide_the_exit_code() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "-e", "versioned", "--no-report"]);
    assert!(lab.ok(&["check-consistency", "-e", "versioned"]).contains("consistent: all 6 follower values match"));
    lab.edit("experiments.toml", |text| text.replacen("order = \"version\"", "order = \"arrival\"", 1));
    let run = lab.run(&["run", "all", "-e", "versioned", "--backend", "sim", "--no-report"]);
    assert_eq!(run.code, Some(1), "{run:?}");
    let ended = lab.run(&["check-consistency", "-e", "versioned"]);
    assert_eq!(ended.code, Some(1), "{ended:?}");
    assert!(
        ended.stdout.contains("  divergent: ") && ended.stdout.contains(" of 6 follower values;"),
        "{}",
        ended.stdout
    );
    assert!(
        ended.stderr.contains("expects the followers to match the leader at W = 1, but they did not"),
        "{}",
        ended.stderr
    );
}

#[test]
fn unsettled_run_has_an_unknown_verdict() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "-e", "versioned", "--no-report"]);
    lab.forge("data/versioned/W1/manifest.json", |text| text.replace("\"settled\": true", "\"settled\": false"));
    let ended = lab.run(&["check-consistency", "-e", "versioned"]);
    assert_eq!(ended.code, Some(1), "{ended:?}");
    assert!(ended.stdout.contains("unknown: replication had not finished"), "{}", ended.stdout);
}

#[test]
fn json_has_counts_for_both_snapshots() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--no-report"]);
    let runs: serde_json::Value = serde_json::from_str(&lab.ok(&["check-consistency", "--format", "json"])).unwrap();
    assert_eq!(runs.as_array().unwrap().len(), 2);
    for run in runs.as_array().unwrap() {
        for moment in ["at_last_ack", "settled"] {
            let total = &run[moment]["total"];
            let sum: u64 = ["match", "stale", "missing", "foreign"].iter().map(|s| total[s].as_u64().unwrap()).sum();
            assert_eq!(sum, 12, "{run}");
            assert_eq!(run[moment]["followers"].as_array().unwrap().len(), 3);
        }
    }
}

#[test]
fn damaged_file_is_reported_with_its_line() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--no-report"]);
    lab.edit("data/W1/writes.csv", |text| text.replacen("\n3,", "\nthree,", 1));
    for command in ["check-consistency", "report"] {
        let ended = lab.run(&[command]);
        assert_eq!(ended.code, Some(2), "{ended:?}");
        assert_eq!(ended.stderr.lines().count(), 1, "{}", ended.stderr);
        assert!(ended.stderr.starts_with("labctl: data/W1/writes.csv:5: "), "{}", ended.stderr);
    }
}

#[test]
fn a_run_in_the_wrong_place_is_refused() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--no-report"]);
    fs::rename(lab.path("data/W1"), lab.path("data/W2")).unwrap();
    let ended = lab.run(&["check-consistency"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(
        ended
            .stderr
            .contains("this is the run at W = 1 of experiment small, but this folder must contain the run at W = 2"),
        "{}",
        ended.stderr
    );
}

#[test]
fn closed_pipe_is_not_an_error() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--no-report"]);
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let output = lab.command(&["report"]).stdout(writer).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(4), "only W = 3 is missing: {stderr}");
    assert!(!stderr.contains("panicked"), "{stderr}");
}

/// The simulated runs of `small`, at W = 1 and 3.
fn simulated() -> Lab {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    lab
}

#[test]
fn changed_dump_gives_no_verdict() {
    let lab = simulated();
    fs::copy(lab.path("data/W1/leader.json"), lab.path("data/W1/f2.json")).unwrap();
    let expected = "labctl: data/W1/f2.json changed after labctl saved it";
    for args in [
        &["check-consistency"][..],
        &["staleness"],
        &["report"],
        &["compare", "data", "data"],
        &["compare", "data", "--sim"],
    ] {
        let ended = lab.run(args);
        assert_eq!(ended.code, Some(2), "{args:?}: {ended:?}");
        assert!(!ended.stdout.is_empty(), "{args:?}: what can be said is said");
        assert!(ended.stderr.lines().last().unwrap().starts_with(expected), "{args:?}: {}", ended.stderr);
    }
    let ended = lab.run(&["check-consistency"]);
    assert!(ended.stdout.contains("W=1  unknown: the files of this run were changed"), "{}", ended.stdout);
    assert!(ended.stdout.contains("W=3  divergent") || ended.stdout.contains("W=3  consistent"));
    let json = lab.run(&["check-consistency", "--format", "json"]).stdout;
    let runs: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!((&runs[0]["verdict"], &runs[0]["contradictions"][0]["file"]), (&"unknown".into(), &"f2.json".into()));
    assert_eq!(runs[1]["contradictions"].as_array().unwrap().len(), 0);
    let csv = lab.read("report/summary.csv");
    for count in ["behind_at_last_ack", "diverged"] {
        assert_eq!(column(&csv, count)[0], "", "{csv}");
    }
    let report = lab.read("report/report.md");
    assert!(report.contains("these files are omitted: `W1/f2.json`."), "{report}");
    assert!(!report.contains("did not respond at the end"), "{report}");
    assert!(lab.run(&["run", "all", "--backend", "sim", "--resume"]).stderr.contains("data/W1/f2.json changed"));
    // A report on another experiment reads these runs for its comparison.
    let ended = lab.run(&["run", "1", "-e", "versioned", "--backend", "sim"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("data/W1/f2.json changed"), "{ended:?}");
}

#[test]
fn run_with_changed_writes_is_excluded() {
    let lab = simulated();
    let one_ack_less = |text: String| text.replacen(",ok,200,1,3,", ",ok,200,1,2,", 1);
    lab.edit("data/W3/writes.csv", one_ack_less);
    let ended = lab.run(&["report"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(ended.stderr.contains("data/W3/writes.csv changed"), "{}", ended.stderr);
    assert!(lab.read("report/report.md").contains("these files are omitted: `W3/writes.csv`."));
    assert_eq!(lab.read("report/summary.csv").lines().count(), 2, "W = 1 alone");
    // Without a valid run there is no report.
    fs::remove_dir_all(lab.path("data/W1")).unwrap();
    assert_eq!(lab.run(&["report"]).code, Some(2));
    assert_eq!(lab.run(&["compare", "data", "--sim"]).code, Some(2));
    assert!(lab.run(&["check-consistency"]).stdout.contains("W=3  unknown"));
}

#[test]
fn early_acknowledgements_are_reported() {
    let lab = simulated();
    lab.forge("data/W3/writes.csv", |text| {
        let headings: Vec<&str> = text.lines().next().unwrap().split(',').collect();
        let [write, latency] =
            ["write", "latency_us"].map(|name| headings.iter().position(|each| *each == name).unwrap());
        let line = |line: &str| {
            let mut fields: Vec<String> = line.split(',').map(str::to_owned).collect();
            if fields[write] == "4" {
                fields[latency] = "1".to_owned();
            }
            fields.join(",")
        };
        text.lines().map(line).collect::<Vec<_>>().join("\n") + "\n"
    });
    lab.ok(&["report"]);
    let report = lab.both_pages();
    let expected = "1 of the 20 acknowledged writes that could be checked were stored on fewer than W = 3 followers when acknowledged";
    assert!(report.matches(expected).count() >= 2, "{report}");
    assert!(report.contains("or writes.csv and the replication trace come from different runs"), "{report}");
}

#[test]
fn runs_with_different_settings_are_never_combined() {
    let lab = simulated();
    let ended = lab.run(&["run", "3", "--backend", "sim", "--seed", "8"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    let expected = "labctl: the earlier results (seed 42 instead of 8) were archived in data/aside.1\n";
    assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    assert!(lab.path("data/aside.1/W1").is_dir() && lab.path("data/aside.1/W3").is_dir());
    assert_eq!(lab.read("report/summary.csv").lines().count(), 2, "W = 3 alone");
    // If the user mixes the runs, every command excludes one and names it.
    fs::rename(lab.path("data/aside.1/W1"), lab.path("data/W1")).unwrap();
    for args in [&["check-consistency"][..], &["staleness"], &["report"], &["compare", "data", "--sim"]] {
        let ended = lab.run(args);
        assert!(ended.stderr.contains("In data W = "), "{args:?}: {}", ended.stderr);
        assert!(ended.stderr.contains("is excluded: the conditions differ from those of W = "), "{}", ended.stderr);
    }
    assert_eq!(lab.read("report/summary.csv").lines().count(), 2);
    assert!(lab.read("report/report.md").contains("is excluded: the conditions differ"));
}

#[test]
fn newest_of_mixed_runs_is_used() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--seed", "50", "--no-report"]);
    lab.ok(&["run", "3", "--seed", "8", "--data", "b", "--no-report"]);
    fs::rename(lab.path("b/W3"), lab.path("data/W3")).unwrap();
    let ended = lab.run(&["check-consistency"]);
    let expected = "In data W = 1 is excluded: the conditions differ from those of W = 3 (seed 50 instead of 8)";
    assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    assert!(!ended.stdout.contains("W=1"), "{}", ended.stdout);
}

#[test]
fn impossible_quorum_is_excluded_from_later_reports() {
    let lab = simulated();
    let ended = lab.run(&["run", "4", "--backend", "sim"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert!(ended.stderr.contains("W = 4: every write failed, since 3 followers"), "{}", ended.stderr);
    assert_eq!(column(&lab.read("report/summary.csv"), "quorum"), ["1", "3"]);
    assert!(lab.read("report/report.md").contains("W = 4 is excluded from the report: 3 followers cannot provide"));
    assert!(lab.ok(&["check-consistency"]).contains("W=4  "), "its databases are there to be compared");
}

#[test]
fn user_files_at_the_run_path_are_preserved() {
    let lab = Lab::new(SMALL);
    fs::create_dir(lab.path("data")).unwrap();
    fs::write(lab.path("data/W1"), "mine").unwrap();
    let ended = lab.run(&["run", "1", "--backend", "sim", "--no-report"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(
        ended.stderr.contains("data/W1: cannot save a run here because the path is not a folder"),
        "{}",
        ended.stderr
    );
    assert_eq!((lab.read("data/W1").as_str(), ended.stdout.as_str()), ("mine", ""));
    fs::remove_file(lab.path("data/W1")).unwrap();
    lab.ok(&["run", "1", "--backend", "sim", "--no-report"]);
    fs::write(lab.path("data/W1/note.txt"), "mine").unwrap();
    let ended = lab.run(&["run", "1", "--backend", "sim", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    let expected =
        "data/W1 contains note.txt, which labctl did not write; it will be archived when the new run finishes";
    assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    assert!(ended.stderr.contains("moved the previous data/W1 to data/aside.1/W1"), "{}", ended.stderr);
    assert_eq!(lab.read("data/aside.1/W1/note.txt"), "mine");
    assert!(!lab.path("data/W1/note.txt").exists());
}

#[test]
fn report_lock_names_its_holder() {
    let lab = simulated();
    lab.ok(&["report"]);
    let before = files(&lab.path("report"));
    let _held = labctl_core::data::Lock::take(&lab.path("report"), ".report.lock").unwrap();
    for args in [&["run", "1", "--backend", "sim", "--data", "b"][..], &["report"]] {
        let ended = lab.run(args);
        assert_eq!(ended.code, Some(2), "{ended:?}");
        let expected = format!("report: another labctl is running in this folder: process {}", std::process::id());
        assert!(ended.stderr.contains(&expected), "{}", ended.stderr);
    }
    assert_eq!(files(&lab.path("report")), before);
    assert!(!lab.path("b/W1").exists());
    // Using one directory for data and report does not cause a lock conflict.
    lab.ok(&["run", "1", "--backend", "sim", "--data", "both", "--report", "both"]);
}

#[test]
fn recipe_reproduces_a_custom_experiment() {
    let lab = Lab::new(&SMALL.replace("small", "mine"));
    lab.ok(&["run", "all", "--backend", "sim"]);
    let report = lab.both_pages();
    let block = |language: &str| {
        let after = report.split(&format!("```{language}\n")).last().unwrap();
        after.split("\n```").next().unwrap().to_owned()
    };
    let (command, recipe) = (block("sh"), block("toml"));
    assert_eq!(lab.read("report/recipe.toml").trim_end(), recipe);
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    lab.ok(&command.strip_prefix("labctl ").unwrap().split(' ').collect::<Vec<_>>());
    assert_eq!(files(&lab.path("rerun/data/W3")), files(&lab.path("data/W3")));
}
