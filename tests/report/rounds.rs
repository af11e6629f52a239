//! The findings of `summary.json` cover all rounds, while captions and tables describe the first.

use labctl_core::data::RunData;
use labctl_core::model::TimeSpan;
use serde_json::Value;

use crate::causes::assert_states;
use crate::edge::with_quorums;
use crate::{altered, sample};

/// Two rounds at W = 5 that are equal until `change` alters the second. Returns the findings and the appendices.
fn with_second_round(change: impl Fn(&mut RunData)) -> (Value, String) {
    let mut runs = sample::runs("quorum", &with_quorums(&[5]));
    runs.push(runs[0].clone());
    runs[1].round = 2;
    change(&mut runs[1]);
    let rendered = altered::render(&runs, &[]).unwrap();
    let summary: Value = serde_json::from_str(&rendered.json).unwrap();
    (summary["findings"].clone(), rendered.details_markdown)
}

#[test]
fn a_slow_second_round_changes_the_findings_but_not_the_captions() {
    let (findings, details) = with_second_round(|run| {
        run.writes.iter_mut().for_each(|row| row.latency_us += TimeSpan::new(200_000));
    });
    assert_eq!(findings["latency"], "At W = 5 a write took 917.3 ms on average");
    assert_states(&details, &["Over all rounds: At W = 5 a write took 917.3 ms", "| 5 | 100 | 817.3 ("], &[]);
    for topic in ["distribution", "course", "timelines", "overhead"] {
        assert_states(&details, &[], &[findings[topic].as_str().unwrap()]);
    }
}

#[test]
fn a_loss_in_the_second_round_is_a_finding() {
    assert_eq!(with_second_round(|_| {}).0["survival"], Value::Null);
    let (findings, _) = with_second_round(|run| {
        for dump in run.settled.values_mut() {
            dump.store.clear();
            dump.versions.clear();
        }
    });
    assert_eq!(findings["survival"], "Acknowledged writes that no node held at the end: 100 of 200 at W = 5");
}
