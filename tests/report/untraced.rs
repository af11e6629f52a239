//! Reports on systems without traces, versions or built-in delays. Available results must be unchanged, and each
//! missing result must have an explanation.

use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::{FaultEvent, FaultRow, RunData};
use labctl_core::model::{NodeId, TimeSpan};
use labctl_report::Rendered;
use serde_json::Value;

use crate::edge::markdown;
use crate::schema::Schema;
use crate::{edge, sample};

/// The sections that require a trace.
const TRACE_TOPICS: [&str; 5] = ["timelines", "lag", "durability", "guarantee", "staleness"];

fn untraced(config: &Experiment) -> Vec<RunData> {
    sample::runs("store", config).into_iter().map(sample::without_trace).collect()
}

fn json(rendered: &Rendered) -> Value {
    let summary: Value = serde_json::from_str(&rendered.json).unwrap();
    assert_eq!(Schema::committed().problems(&summary), Vec::<String>::new());
    summary
}

/// The text of one part of the details in Markdown, by its heading.
fn section(rendered: &Rendered, heading: &str) -> String {
    let summary = format!(" {heading}\n");
    let (_, text) = rendered.details_markdown.split_once(&summary).unwrap_or_else(|| panic!("no section {heading}"));
    let end = ["\n## ", "\n### "].iter().filter_map(|next| text.find(next)).min();
    text[..end.unwrap_or(text.len())].to_owned()
}

#[test]
fn each_missing_result_is_explained() {
    for (name, config) in sample::unusual() {
        let rendered = edge::render(&untraced(&config));
        let summary = json(&rendered);
        for id in TRACE_TOPICS {
            let finding = summary["findings"][id].as_str().unwrap();
            // Polling could provide all of these except the timelines.
            let unpolled = if id == "timelines" { "" } else { " and its followers were not polled" };
            let reason = "Not available: `store` provides no replication trace";
            assert_eq!(finding, format!("{reason}{unpolled}"), "{id}, {name}");
        }
        assert_eq!(
            section(&rendered, "Replication lag").trim(),
            "Not available: `store` provides no replication trace and its followers were not polled."
        );
        for (file, field) in [("lag.png", "lag"), ("staleness.png", "staleness"), ("durability.png", "durability")] {
            assert!(!markdown(&rendered).contains(file), "{field}, {name}");
            assert_eq!(summary["runs"][0][field], Value::Null, "{name}");
        }
        // Empty columns are dropped.
        let text = markdown(&rendered);
        let mut headings = text.lines().filter(|line| line.starts_with("| "));
        assert_eq!(headings.find(|line| line.contains("predicted")), None, "{name}");
        let head = section(&rendered, "Method");
        assert!(
            head.contains(
                "System under test: `store` 7.2.4. W is sent with each write. The system does not report replication \
                 times"
            ),
            "{head}"
        );
    }
}

#[test]
fn results_that_need_no_trace_are_unchanged() {
    let config = Experiment::default();
    let (whole, own) = (sample::runs("store", &config), untraced(&config));
    let (whole, own) =
        (json(&crate::altered::render(&whole, &[]).unwrap()), json(&crate::altered::render(&own, &[]).unwrap()));
    let numbers = [
        "quorum",
        "n",
        "failed",
        "unknown",
        "mean_ms",
        "median_ms",
        "p95_ms",
        "p99_ms",
        "behind_at_last_ack",
        "diverged",
        "wall_s",
    ];
    for (whole, own) in whole["runs"].as_array().unwrap().iter().zip(own["runs"].as_array().unwrap()) {
        for name in numbers {
            assert_ne!(own["summary"][name], Value::Null, "{name}");
            assert_eq!(own["summary"][name], whole["summary"][name], "{name}");
        }
        assert_eq!(own["survival"]["acknowledged"], whole["survival"]["acknowledged"]);
        assert_eq!(own["distribution"]["measured"], whole["distribution"]["measured"]);
        for moment in ["at_last_ack", "settled"] {
            let (own, whole) = (&own["consistency"][moment], &whole["consistency"][moment]);
            assert_eq!((&own["total"], &own["followers"]), (&whole["total"], &whole["followers"]));
        }
        assert_eq!(own["consistency"]["verdict"], whole["consistency"]["verdict"]);
        // Results that need the delays are absent.
        for name in ["overhead_p50_ms", "predicted_mean_ms"] {
            assert_eq!(own["summary"][name], Value::Null, "{name}");
        }
        assert_eq!((&own["expected"], &own["load"]["is_saturated"]), (&Value::Null, &Value::Null));
    }
    assert_eq!((&own["paired"], &own["diagnoses"]), (&Value::Array(Vec::new()), &Value::Array(Vec::new())));
    assert_eq!(own["cost_per_ack"], Value::Null);
}

/// Records that the leader restarted empty after the last write and that its followers copied the empty state.
fn emptied(runs: &mut [RunData]) {
    for run in runs {
        let at_us = run.manifest.last_ack_us();
        let row = |kind, begun_us| FaultRow {
            begun_us,
            ended_us: begun_us + TimeSpan::new(9),
            node: NodeId::Leader,
            kind,
            detail: None,
        };
        run.faults = vec![row(FaultEvent::Kill, at_us), row(FaultEvent::Restart, at_us + TimeSpan::new(100_000))];
        run.settled.values_mut().for_each(|dump| dump.store.clear());
    }
}

#[test]
fn a_leader_that_wipes_its_followers_is_detected_although_replicas_match() {
    let mut runs = untraced(&Experiment::default());
    emptied(&mut runs[..1]);
    let rendered = edge::render(&runs);
    let summary = json(&rendered);
    assert_eq!(summary["runs"][0]["consistency"]["settled"]["total"]["stale"], 0);
    let lost = "Acknowledged writes that no node held at the end: 100 of 100 at W = 1";
    assert_eq!(summary["findings"]["survival"], lost);
    let answer = summary["answer"].as_str().unwrap();
    assert!(answer.contains(lost), "{answer}");
    let expected = format!("{lost}. At W = 1 the leader restarted empty, and its followers copied the empty state.");
    assert!(rendered.details_markdown.contains(&expected), "{}", rendered.details_markdown);
    let faults = section(&rendered, "Effects of the faults");
    let unknown = "The loss at the moment of the leader failure is unknown: `store` provides no";
    assert_eq!(rendered.markdown.matches(unknown).count(), 1, "{}", rendered.markdown);
    assert!(!markdown(&rendered).contains("messages refused") && !faults.contains("n/a |\n"), "{faults}");
    let section = section(&rendered, "Acknowledged writes that were lost");
    assert!(section.contains("| 1 | 100 | 100 | 100 | 100 | 100 | 100 | 100 | 100 |"), "{section}");
    assert!(section.contains("| 2 | 100 | 0 | 0 | "), "{section}");
}

#[test]
fn systems_in_one_network_are_compared() {
    let config = Experiment { quorums: (1..=2).map(|w| w.try_into().unwrap()).collect(), ..Experiment::default() };
    let (own, mut other) = (sample::runs("lab", &config), untraced(&config));
    other.iter_mut().flat_map(|run| &mut run.writes).for_each(|row| row.latency_us += TimeSpan::new(3_000));
    let name: ExperimentName = "store".parse().unwrap();
    let others = [(name, other.clone())];
    let rendered = crate::altered::render(&own, &others).unwrap();
    let summary = json(&rendered);
    let systems = summary["systems"].as_array().unwrap();
    assert_eq!(systems.iter().map(|entry| entry["system"].as_str().unwrap()).collect::<Vec<_>>(), ["labnode", "store"]);
    let mean = |index: usize| systems[index]["runs"][0]["mean_ms"].as_f64().unwrap();
    assert!((mean(1) - mean(0) - 3.0).abs() < 1e-6);
    assert_eq!(systems[0]["runs"][1]["diverged"], systems[1]["runs"][1]["diverged"]);
    let text = rendered.details_markdown.split("### Comparison of systems").nth(1).unwrap();
    assert!(
        text.contains(". Mean latency in the same network at W = 2: ")
            && text.contains("| 2 | store 7.2.4 | 345.7 | 755.5 | n/a "),
        "{text}"
    );
    // Neither a different network nor the same system is compared.
    other
        .iter_mut()
        .for_each(|run| run.manifest.config.network.delay = labctl_core::model::uniform_ms(0, 500).unwrap());
    for others in [vec![("store".parse().unwrap(), other)], vec![("lab-again".parse().unwrap(), own.clone())]] {
        let summary = json(&crate::altered::render(&own, &others).unwrap());
        assert_eq!(summary["systems"], Value::Array(Vec::new()));
        assert_eq!(summary["findings"]["systems"], Value::Null);
    }
}

/// A student's node: it injects per-message delays but does not report them.
#[test]
fn unreported_delays_allow_predictions_but_no_overhead() {
    let mut runs = untraced(&Experiment::default());
    let system = |run: &mut RunData| run.manifest.system.as_mut().unwrap().capabilities.own_delays = true;
    runs.iter_mut().for_each(system);
    let rendered = edge::render(&runs);
    for run in json(&rendered)["runs"].as_array().unwrap() {
        assert!(run["latency"]["predicted"].is_object() && run["expected"].is_null(), "{run}");
        assert_eq!(run["summary"]["overhead_p50_ms"], Value::Null);
    }
    let text = section(&rendered, "Overhead");
    assert!(text.contains("Not available: `store` does not report the delays of individual writes."), "{text}");
    let latency = section(&rendered, "Latency by quorum");
    assert!(latency.contains("cannot be compared across quorums: `store` does not report the delays"), "{latency}");
}
