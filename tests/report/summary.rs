//! The headline and the summary table.

use std::assert_matches;

use labctl_core::config::{Experiment, Network};
use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::{LinkOrder, TimeSpan};
use labctl_metrics::Sourced;
use labctl_report::Rendered;

use crate::networks::rendered;
use crate::{edge, sample};

/// Returns the summary table of the terminal output, without its headings.
fn terminal_rows(rendered: &Rendered) -> Vec<Vec<&str>> {
    let table = rendered.terminal.split("\n\n").nth(1).unwrap();
    table.lines().skip(2).map(|line| line.split_whitespace().collect()).collect()
}

#[test]
fn the_terminal_and_both_reports_show_the_same_table() {
    let rendered = rendered("quorum");
    let answer = &rendered.answer;
    assert!(answer.sentence.starts_with("Mean write latency rose from "), "{}", answer.sentence);
    assert!(rendered.markdown.contains(&answer.sentence));
    assert_eq!(answer.columns[..7], ["W", "mean", "median", "p95", "p99", "Failed\nwrites", "Divergent\nvalues"]);
    assert_eq!(answer.rows.iter().map(|row| &row[7]).collect::<Vec<_>>(), ["4", "3", "2", "1", "0"]);
    assert_eq!(terminal_rows(&rendered), answer.rows);
    for row in &answer.rows {
        assert!(rendered.markdown.contains(&format!("| {} |", row.join(" | "))), "{row:?}");
        assert!(rendered.html.contains(&row[1..].join("</td><td class=\"n\">")), "{row:?}");
    }
    assert!(rendered.summary.iter().all(|row| matches!(row.lost_writes, Sourced::Estimated(_))));
}

#[test]
fn the_headline_names_the_finding_of_the_experiment() {
    for (experiment, finding) in [
        ("partition", "Injected faults: partition f2"),
        ("versioned", "With version checks, every follower matched"),
        ("lab-ordered-failover", "One acknowledgement was enough: no acknowledged write was lost at W = 1, 3 and 5."),
    ] {
        let headline = rendered(experiment).answer.sentence;
        assert!(headline.contains(finding), "{headline}");
    }
}

#[test]
fn the_summary_pools_the_writes_of_all_rounds() {
    let mut run = sample::runs("quorum", &edge::with_quorums(&[1])).remove(0);
    run.writes[0].outcome = WriteOutcome::Failed;
    let mut round = |number, ms: u64| {
        run.round = number;
        run.writes.iter_mut().for_each(|write| write.latency_us = TimeSpan::new(ms * 1000));
        run.clone()
    };
    let rendered = crate::altered::render(&[round(1, 1000), round(2, 2000), round(3, 6000)], &[]).unwrap();
    assert_eq!(rendered.answer.rows[0][1..6], ["3000", "2000", "6000", "6000", "3"]);
    assert!(rendered.answer.rows[0][6].ends_with("/150"));
    assert!(rendered.html.contains("mean: 3000 ms"), "the plot must agree with the table");
    assert!(rendered.markdown.contains(" --rounds 3 "));
}

#[test]
fn ordered_links_lose_writes_only_with_a_random_successor() {
    let summary = rendered("lab-ordered").summary;
    assert!(summary.iter().all(|row| matches!(row.lost_writes, Sourced::Documented(lost) if lost.writes.upper == 0.0)));
    assert_matches!(summary[0].lost_with_random_successor, Sourced::Estimated(lost) if lost.writes.lower > 1.0);
    assert_matches!(summary[4].lost_with_random_successor, Sourced::Documented(_));
}

#[test]
fn a_trace_that_contradicts_the_guarantee_overrides_it() {
    // The sample runs deliver messages out of order, whatever the configuration says.
    let network = Network { link: Some(LinkOrder::Ordered), ..Network::default() };
    let rendered = edge::render(&sample::runs("quorum", &Experiment { network, ..edge::with_quorums(&[1]) }));
    assert_matches!(rendered.summary[0].lost_writes, Sourced::Estimated(lost) if lost.writes.lower > 1.0);
    assert_eq!(rendered.summary[0].convergence, None);
}

fn untraced() -> Vec<RunData> {
    sample::runs("store", &edge::with_quorums(&[1, 2])).into_iter().map(sample::without_trace).collect()
}

#[test]
fn a_loss_without_a_leader_failure_is_the_headline() {
    let mut runs = untraced();
    runs[0].settled.values_mut().for_each(|dump| dump.store.clear());
    let headline = crate::altered::with_guarantee(&runs).answer.sentence;
    let expected = "Acknowledged writes were lost: 100 of 100 at W = 1. This contradicts the documented guarantee at \
                    W = 1. No acknowledged write was lost at W = 2.";
    assert!(headline.starts_with(expected), "{headline}");
}

#[test]
fn a_best_effort_store_is_not_described_as_guaranteeing_durability() {
    for (kind, is_best_effort) in [("redis", true), ("postgres", false)] {
        let mut runs = untraced();
        runs.iter_mut().for_each(|run| run.manifest.config.system.kind = kind.to_owned().try_into().unwrap());
        let text = crate::altered::with_guarantee(&runs).markdown;
        assert_eq!(text.contains("a failover or restart can still lose writes"), is_best_effort, "{kind}");
        assert_eq!(text.contains("a leader failure loses no acknowledged write"), !is_best_effort, "{kind}");
    }
}

#[test]
fn an_unavailable_value_has_a_reason() {
    let rendered = edge::render(&untraced());
    let reason = rendered.summary[0].lost_writes.reason().unwrap();
    assert!(reason.starts_with("`store` provides no replication trace") && rendered.details_markdown.contains(reason));
    assert!(rendered.details_markdown.contains("before the client received the response. | not checked |"));
}

#[test]
fn a_difference_within_sampling_noise_is_not_called_a_rise() {
    let mut runs = sample::runs("quorum", &edge::with_quorums(&[1, 5]));
    let latencies: Vec<_> = runs[0].writes.iter().rev().map(|write| write.latency_us + TimeSpan::new(1000)).collect();
    runs[1].writes.iter_mut().zip(latencies).for_each(|(write, latency)| write.latency_us = latency);
    let headline = crate::altered::render(&runs, &[]).unwrap().answer.sentence;
    assert!(headline.contains("Mean write latency was "), "{headline}");
}
