//! Reports on unusual, incomplete and faulty runs.

use std::assert_matches;

use labctl::report;
use labctl_core::config::{Experiment, Network, Workload};
use labctl_core::data::{FaultEvent, FaultRow, ReplicationOutcome, RunData, WriteOutcome};
use labctl_core::model::{LinkOrder, Micros, NodeId, Quorum, ReplicationOrder, TimeSpan, uniform_ms};
use labctl_report::Rendered;
use serde_json::Value;

use crate::sample;

fn quorum(w: i64) -> Quorum {
    Quorum::try_from(w).unwrap()
}

pub(crate) fn with_quorums(quorums: &[i64]) -> Experiment {
    Experiment { quorums: quorums.iter().map(|w| quorum(*w)).collect(), ..Experiment::default() }
}

/// Renders a report and checks the invariants that every report must satisfy.
pub(crate) fn render(runs: &[RunData]) -> Rendered {
    check(runs, crate::altered::render(runs, &[]).unwrap())
}

fn check(runs: &[RunData], rendered: Rendered) -> Rendered {
    for text in [&html(&rendered), &markdown(&rendered), &rendered.csv, &rendered.json] {
        for bad in [
            "NaN",
            "inf,",
            "-inf",
            " inf ",
            " inf.",
            " inf)",
            " inf<",
            " inf%",
            " inf\n",
            "None",
            "Some(",
            "n/a ms",
            "{{",
            "{%",
            " 1 writes",
            " 1 pairs",
        ] {
            assert!(!text.contains(bad), "`{bad}` in {}", around(text, bad));
        }
    }
    let json: Value = serde_json::from_str(&rendered.json).unwrap();
    let reachable = runs.iter().filter(|run| run.manifest.quorum.get() <= run.manifest.config.followers.get()).count();
    let shown = if reachable == 0 { runs.len() } else { reachable };
    assert_eq!(json["runs"].as_array().unwrap().len(), shown);
    assert_eq!(rendered.csv.lines().count(), shown + 1);
    assert!(rendered.csv.lines().all(|line| line.split(',').count() == 18));
    assert!(html(&rendered).len() < 2_000_000, "{} bytes", html(&rendered).len());
    rendered
}

/// The HTML of the report, followed by that of its details.
pub(crate) fn html(rendered: &Rendered) -> String {
    rendered.html.clone() + &rendered.details_html
}

/// The Markdown of the report, followed by that of its details.
pub(crate) fn markdown(rendered: &Rendered) -> String {
    rendered.markdown.clone() + &rendered.details_markdown
}

fn around(text: &str, bad: &str) -> String {
    let at = text.find(bad).unwrap_or(0);
    let from = (0..=at.saturating_sub(100)).rev().find(|i| text.is_char_boundary(*i)).unwrap_or(0);
    text[from..].chars().take(200).collect()
}

fn answer(rendered: &Rendered) -> String {
    let json: Value = serde_json::from_str(&rendered.json).unwrap();
    json["answer"].as_str().unwrap().to_owned()
}

pub(crate) fn warnings(rendered: &Rendered) -> Vec<String> {
    let json: Value = serde_json::from_str(&rendered.json).unwrap();
    json["warnings"].as_array().unwrap().iter().map(|text| text.as_str().unwrap().to_owned()).collect()
}

#[test]
fn renders_the_default_lab() {
    let rendered = render(&sample::runs("quorum", &Experiment::default()));
    let answer = answer(&rendered);
    assert!(answer.starts_with("Mean write latency was 164.9 ms at W = 1 and 817.3 ms at W = 5."), "{answer}");
    assert_eq!(warnings(&rendered), Vec::<String>::new());
    assert!(markdown(&rendered).contains("quorum_vs_latency_full.png"));
}

#[test]
fn without_runs_there_is_no_report() {
    assert_matches!(crate::altered::render(&[], &[]), Err(report::ReportError::NoRuns));
}

#[test]
fn renders_a_single_quorum() {
    let rendered = render(&sample::runs("quorum", &with_quorums(&[3])));
    let answer = answer(&rendered);
    assert!(answer.starts_with("At W = 3 a write took 517.8 ms on average."), "{answer}");
    assert!(rendered.details_markdown.contains(") | 500.0 | "), "{}", rendered.details_markdown);
    assert!(!markdown(&rendered).contains("Increase in each write's latency"));
    assert!(markdown(&rendered).contains("labctl run all -e quorum"));
}

#[test]
fn renders_asynchronous_and_impossible_quorums() {
    let rendered = render(&sample::runs("quorum", &with_quorums(&[0, 6])));
    let answer = answer(&rendered);
    assert!(answer.starts_with("At W = 0 a write took 0.3 ms on average"), "{answer}");
    assert_eq!(
        warnings(&rendered),
        ["W = 6 is excluded from the report: 5 followers cannot provide 6 acknowledgements."]
    );
}

#[test]
fn renders_a_run_without_acknowledged_writes() {
    let rendered = render(&sample::runs("quorum", &with_quorums(&[6])));
    assert!(answer(&rendered).starts_with("No write was acknowledged, so"));
    assert!(html(&rendered).contains("there is no latency to show"));
    assert!(rendered.csv.lines().nth(1).unwrap().starts_with("6,0,100,0,,,,,,,,,,,"), "{}", rendered.csv);
}

#[test]
fn failed_and_unanswered_writes_are_reported() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1, 5]));
    for (i, outcome) in [(0, WriteOutcome::Failed), (1, WriteOutcome::Failed), (2, WriteOutcome::Unknown)] {
        let row = &mut runs[0].writes[i];
        (row.outcome, row.http_status, row.acks) = (outcome, None, None);
        row.error = Some("quorum_unreachable: a \"reason\" | with <marks>".to_owned());
    }
    let rendered = render(&runs);
    let details = &rendered.details_markdown;
    assert!(details.contains("| 1 | 97 | 2 | 1 | 0 |\n| 5 | 100 | 0 | 0 | 0 |"), "{details}");
    assert!(rendered.csv.lines().nth(1).unwrap().starts_with("1,97,2,1,"));
}

#[test]
fn a_lost_replication_message_is_explained() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1]));
    let run = &mut runs[0];
    let (last, key) = (run.writes[99].version.unwrap(), run.writes[99].key);
    run.arrivals.edit().retain(|row| row.version != last || row.follower != NodeId::Follower(1));
    for row in
        run.replication.edit().iter_mut().filter(|row| row.version == last && row.follower == NodeId::Follower(1))
    {
        (row.acked_us, row.outcome) = (None, ReplicationOutcome::Timeout);
    }
    for snapshot in [&mut run.settled, &mut run.at_last_ack] {
        let dump = snapshot.get_mut(&NodeId::Follower(1)).unwrap();
        dump.store.insert(key.as_str().into(), "v89".into());
        dump.versions.insert(key.as_str().into(), 90);
    }
    let rendered = render(&runs);
    assert!(html(&rendered).contains("the replication of v99 timed out"));
    assert!(html(&rendered).contains("lost: replication of the leader"));
}

#[test]
fn an_unsettled_run_has_no_consistency_verdict() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1]));
    runs[0].manifest.settled = false;
    runs[0].manifest.trace_dropped = 1;
    let rendered = render(&runs);
    assert!(answer(&rendered).contains("It is unknown whether the followers converged."));
    assert_eq!(warnings(&rendered).len(), 2);
    assert!(warnings(&rendered)[1].contains("1 trace record because"));
}

#[test]
fn causes_are_unknown_without_a_trace() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1]));
    runs[0].replication.clear();
    runs[0].arrivals.clear();
    let rendered = render(&runs);
    assert!(html(&rendered).contains("labctl did not determine the cause"));
    assert!(html(&rendered).contains("has all its delays in the trace"));
    assert!(!markdown(&rendered).contains("timelines.png"));
}

#[test]
fn a_quorum_violation_precedes_the_summary() {
    let mut runs = sample::runs("quorum", &with_quorums(&[3]));
    runs[0].writes[4].latency_us = TimeSpan::new(5);
    let rendered = render(&runs);
    let warnings = warnings(&rendered);
    assert!(
        warnings[0].starts_with(
            "1 of the 100 acknowledged writes that could be checked were stored on fewer than W = 3 followers"
        ),
        "{warnings:?}"
    );
    assert!(rendered.html.find("fewer than").unwrap() < rendered.html.find("id=\"summary\"").unwrap());
}

#[test]
fn identical_warnings_are_merged() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1, 2, 3]));
    runs[0].manifest.settled = false;
    runs[2].manifest.settled = false;
    let warnings = warnings(&render(&runs));
    assert_eq!(warnings.len(), 1);
    assert!(warnings[0].starts_with("At W = 1 and 3, replication messages were still in flight"), "{warnings:?}");
}

/// Records that f5 was killed at 300 ms and restarted empty at 900 ms.
pub(crate) fn with_faults(runs: &mut [RunData]) {
    for run in runs {
        let config = &mut run.manifest.config;
        config.faults = vec![serde_json::from_str(r#"{"at": 30, "node": "f5", "kind": "kill", "until": 70}"#).unwrap()];
        let row = |begun_us, kind, detail: &str| FaultRow {
            begun_us,
            ended_us: begun_us + TimeSpan::new(1_000),
            node: NodeId::Follower(4),
            kind,
            detail: Some(detail.to_owned()),
        };
        run.faults = vec![
            row(Micros::new(300_000), FaultEvent::Kill, "SIGKILL"),
            row(Micros::new(900_000), FaultEvent::Restart, "empty"),
        ];
    }
}

#[test]
fn faults_and_their_effects_are_reported() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1, 5]));
    with_faults(&mut runs);
    for row in runs[1].writes.iter_mut().filter(|row| (300_000..900_000).contains(&row.start_us.get())) {
        (row.outcome, row.http_status) = (WriteOutcome::Failed, Some(503));
    }
    runs[0].settled.get_mut(&NodeId::Follower(4)).unwrap().store.clear();
    runs[0].arrivals.edit().retain(|row| row.follower != NodeId::Follower(4));
    for copy in runs[0].replication.edit().iter_mut().filter(|row| row.follower == NodeId::Follower(4)) {
        (copy.outcome, copy.acked_us) = (ReplicationOutcome::Timeout, None);
    }
    let rendered = render(&runs);
    assert!(markdown(&rendered).contains("Planned faults: kill f5 at write 30 until write 70."));
    assert!(html(&rendered).contains("Injected faults</h2>"));
    let text = &rendered.markdown;
    assert!(text.contains("Failed writes among those that overlapped a fault: 0 of "), "{text}");
    assert!(
        text.contains(
            "At W = 5, nothing was sent again, but the newest write to every key reached the recovered \
             followers. At W = 1, a recovered follower did not catch up on the writes that it had missed."
        ),
        "{text}"
    );
    assert!(!text.contains("alone predict"), "{text}");
}

#[test]
fn a_planned_leader_failure_causes_no_warning() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1]));
    with_faults(&mut runs);
    let run = &mut runs[0];
    run.faults.truncate(1);
    run.faults[0].node = NodeId::Leader;
    let fault = &mut run.manifest.config.faults[0];
    (fault.node, fault.until) = (NodeId::Leader, None);
    run.settled.remove(&NodeId::Leader);
    run.manifest.absent_nodes = vec![NodeId::Leader];
    run.manifest.settled = false;
    let rendered = render(&runs);
    assert_eq!(warnings(&rendered), Vec::<String>::new());
    let text = &rendered.markdown;
    assert!(text.contains("Acknowledged writes lost in the leader failure: at W = 1, "), "{text}");
    assert!(text.contains(" on average with a random survivor, and 0 with all survivors' data combined."), "{text}");
}

#[test]
fn mixed_conditions_cause_a_warning() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1, 2]));
    runs[1].manifest.jobs = 2.try_into().ok();
    assert_eq!(
        warnings(&render(&runs)),
        ["The runs were not made with the same number of parallel runs, so their results may not be comparable."]
    );
}

#[test]
fn an_explicit_default_link_or_another_list_of_quorums_is_no_other_configuration() {
    let default = Some(LinkOrder::Independent);
    // The saved hash of an earlier release also covers credentials, which affect no result.
    for (link, quorums, differs) in [
        (default, [1, 2], false),
        (default, [2, 3], false),
        (None, [2, 3], false),
        (Some(LinkOrder::Ordered), [1, 2], true),
        (Some(LinkOrder::Ordered), [2, 3], true),
        (None, [1, 2], false),
    ] {
        let mut runs = sample::runs("quorum", &with_quorums(&[1, 2]));
        let manifest = &mut runs[1].manifest;
        manifest.config.network.link = link;
        manifest.config.quorums = quorums.map(quorum).into();
        manifest.config_sha256 = "another hash".to_owned();
        assert_eq!(warnings(&render(&runs)).concat().contains("same configuration"), differs, "{link:?} {quorums:?}");
    }
}

#[test]
fn renders_the_smallest_experiment() {
    let config = Experiment {
        quorums: vec![quorum(1)],
        followers: 1.try_into().unwrap(),
        workload: Workload {
            writes: 1.try_into().unwrap(),
            keys: 1.try_into().unwrap(),
            ..Experiment::default().workload
        },
        ..Experiment::default()
    };
    let rendered = render(&sample::runs("quorum", &config));
    assert!(answer(&rendered).starts_with("At W = 1 a write took "));
}

#[test]
#[ignore = "slow: renders 13 runs of 12 followers"]
fn renders_many_followers_keys_and_quorums() {
    let config = Experiment {
        quorums: (0..=12).map(quorum).collect(),
        followers: 12.try_into().unwrap(),
        workload: Workload {
            writes: 60.try_into().unwrap(),
            keys: 40.try_into().unwrap(),
            ..Experiment::default().workload
        },
        ..Experiment::default()
    };
    let rendered = render(&sample::runs("quorum", &config));
    assert!(html(&rendered).contains("The maps show only some of the keys on which a follower differs."));
}

#[test]
fn renders_constant_and_zero_delays() {
    for (low, high) in [(20, 20), (0, 0)] {
        let network = Network {
            delay: uniform_ms(low, high).unwrap(),
            order: ReplicationOrder::Version,
            ..Experiment::default().network
        };
        let rendered = render(&sample::runs("quorum", &Experiment { network, ..Experiment::default() }));
        assert_eq!(answer(&rendered).contains("No delay was injected"), high == 0);
    }
}

#[test]
#[ignore = "slow: simulates 40,000 writes"]
fn renders_twenty_thousand_writes() {
    let workload = Workload {
        writes: 20_000.try_into().unwrap(),
        concurrency: 64.try_into().unwrap(),
        ..Experiment::default().workload
    };
    let config = Experiment { workload, ..with_quorums(&[1, 5]) };
    let rendered = render(&sample::runs("throughput", &config));
    assert!(rendered.details_markdown.contains("| 5 | 20,000 | 0 | 0 | 0 |"));
    assert!(html(&rendered).len() < 1_000_000, "{} bytes", html(&rendered).len());
}

#[test]
fn report_text_reflects_changed_measurements() {
    let mut runs = sample::runs("quorum", &with_quorums(&[1, 5]));
    let before = answer(&render(&runs));
    runs[0].writes.iter_mut().for_each(|row| row.latency_us += TimeSpan::new(40_000));
    let after = answer(&render(&runs));
    assert_ne!(before, after);
}

#[test]
fn other_experiments_are_compared() {
    let quorum = sample::runs("quorum", &Experiment::default());
    let network = Network { order: ReplicationOrder::Version, ..Experiment::default().network };
    let versioned = sample::runs("versioned", &Experiment { network, ..Experiment::default() });
    let rendered = crate::altered::render(&quorum, &[("versioned".parse().unwrap(), versioned)]).unwrap();
    assert!(html(&rendered).contains("Comparison with other experiments</h2>"));
    assert!(markdown(&rendered).contains("| versioned |"));
    let alone = crate::altered::render(&quorum, &[]).unwrap();
    assert!(!html(&alone).contains("Comparison with other experiments"));
}
