//! Commands that read the runs of a system without a replication trace.

use labctl_core::data::{DataFolder, FaultEvent, FaultRow, RunData, without_trace};
use labctl_core::model::NodeId;
use serde_json::Value;

use crate::lab::{Lab, SMALL};

/// Creates traced runs in `data` and copies without the trace in `store`.
fn lab() -> Lab {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    change(&lab, "store", without_trace);
    lab
}

/// Saves a modified copy of each run of `data` in another folder.
fn change(lab: &Lab, to: &str, change: impl Fn(RunData) -> RunData) {
    let to = DataFolder::at(lab.path(to));
    for (quorum, path) in DataFolder::at(lab.path("data")).runs().unwrap() {
        change(RunData::load(&path).unwrap()).save(&to.run(quorum)).unwrap();
    }
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

#[test]
fn verdicts_do_not_depend_on_the_trace() {
    let lab = lab();
    let (traced, untraced) = (lab.ok(&["check-consistency"]), lab.ok(&["check-consistency", "--data", "store"]));
    assert_eq!(untraced.replace("(store)", "(data)"), traced);
    let untraced = json(&lab.ok(&["check-consistency", "--data", "store", "--format", "json"]));
    assert_eq!(untraced[0]["survival"]["lost"]["upper"], 0);
}

#[test]
fn staleness_explains_why_it_is_unavailable() {
    let lab = lab();
    let why = "`store` provides no replication trace and its followers were not polled";
    let text = lab.ok(&["staleness", "--data", "store"]);
    assert_eq!(text, format!("experiment small (store)\nunavailable: {why}\n"));
    let runs = json(&lab.ok(&["staleness", "--data", "store", "--format", "json"]));
    assert_eq!(runs[1], serde_json::json!({"experiment": "small", "quorum": 3, "withheld": why}));
}

#[test]
fn a_report_is_written_and_two_systems_are_compared() {
    let lab = lab();
    lab.ok(&["report", "--data", "store", "--report", "of-store"]);
    let page = std::fs::read_to_string(lab.path("of-store/details.md")).unwrap();
    assert!(page.contains("System under test: `store` 7.2.4."), "{page}");
    let text = lab.ok(&["compare", "data", "store"]);
    assert!(text.contains("system.name") && text.contains("No confidence intervals at W = 1, 3"), "{text}");
    let ended = lab.run(&["compare", "store", "--sim"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    let expected = "labctl: store: these runs measured `store`, and only `labnode` can be simulated; to compare with other \
                    runs, pass their folder as the second argument\n";
    assert_eq!(ended.stderr, expected);
}

#[test]
fn lost_writes_are_reported_despite_a_consistent_verdict() {
    let lab = lab();
    change(&lab, "emptied", |run| {
        let mut run = without_trace(run);
        let at_us = run.manifest.last_ack_us();
        let (kind, node) = (FaultEvent::Restart, NodeId::Leader);
        run.faults = vec![FaultRow { begun_us: at_us, ended_us: at_us, node, kind, detail: None }];
        run.settled.values_mut().for_each(|dump| dump.store.clear());
        run
    });
    let text = lab.ok(&["check-consistency", "--data", "emptied"]);
    assert!(text.contains("acknowledged writes were lost"), "{text}");
    let text = lab.ok(&["compare", "data", "emptied"]);
    assert!(text.contains("Acknowledged writes lost on every readable node"), "{text}");
}

#[test]
fn unexpected_trace_is_rejected() {
    let lab = lab();
    std::fs::copy(lab.path("data/W1/arrivals.csv"), lab.path("store/W1/arrivals.csv")).unwrap();
    let ended = lab.run(&["check-consistency", "--data", "store"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    let expected = "labctl: store/W1/arrivals.csv:1: unexpected trace: according to manifest.json, the system `store` keeps no trace";
    assert!(ended.stderr.starts_with(expected), "{}", ended.stderr);
}

#[test]
#[ignore = "slow"]
fn the_count_at_the_last_acknowledgement_has_its_own_total() {
    // Two of the three followers lack all four keys at the last acknowledgement.
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nbackend = 'sim'\nfollowers = 3\nquorums = [1]\n\
         workload = { writes = 4, keys = 4 }\nnetwork.delay = { kind = 'constant', ms = 500 }\n\
         network.follower.f1.delay = { kind = 'constant', ms = 5 }",
    );
    lab.ok(&["run", "all", "--no-report"]);
    for (final_keys, behind) in [(4, "8"), (3, "8"), (1, "8 of 12")] {
        // A leader that restarts empty removes keys from every node.
        change(&lab, "store", |mut run| {
            for dump in run.settled.values_mut() {
                dump.store = dump.store.clone().into_iter().take(final_keys).collect();
            }
            without_trace(run)
        });
        let compared = lab.ok(&["compare", "data", "store", "--side-by-side", "--format", "markdown"]);
        assert_eq!(compared.matches("8 of 12").count(), 2, "{compared}");
        let checked = lab.ok(&["check-consistency", "--data", "store"]);
        let clause = format!("{behind} differed at the last acknowledgement");
        assert!(checked.split(';').any(|printed| printed.trim() == clause), "{checked}");

        lab.ok(&["report", "--data", "store"]);
        let [report, details] = ["report/report.md", "report/details.md"].map(|name| lab.read(name));
        assert!(report.contains(&format!("| {} | {behind} |", 3 * final_keys)), "{report}");
        assert!(details.contains(&format!("| 1 | {} | 0 | {behind} |", 3 * final_keys)), "{details}");
        let metrics = lab.read("report/metrics.csv");
        let row = metrics.lines().find(|row| row.contains("behind_at_last_ack")).unwrap();
        assert!(row.ends_with(",12,"), "{row}");
    }
}
