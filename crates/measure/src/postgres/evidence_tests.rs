//! Missing evidence limits the table and the recommendation.

use labctl_metrics::{LimitVerdict, QuorumChoice, decisive};

use super::description::{Override, Source};
use super::tests::{assess, commands, measurement, outcome, p99, survive_one};
use crate::{Assessment, Measurement};

const ALL: &str = "ANY 3 (a, b, c)";
const LOWERED: &str = "fails: 'ANY 1 (a, b, c)'";

fn with_level(names: &str, level: &str) -> Measurement {
    measurement(names, |settings| settings.commit.value = level.to_owned())
}

fn undescribed(mut measurement: Measurement) -> Measurement {
    measurement.cluster.configuration = None;
    Measurement { afterwards: None, ..measurement }
}

fn verdicts(assessment: &Assessment<'_>) -> Vec<&'static str> {
    let verdicts = assessment.advice.rows.iter().map(|row| match decisive(&row.limits).map(|limit| &limit.verdict) {
        Some(LimitVerdict::Fails(_)) => "fails",
        Some(LimitVerdict::NotJudged(_)) => "inconclusive",
        Some(LimitVerdict::Passes) | None => "passes",
    });
    verdicts.collect()
}

#[track_caller]
fn assert_inconclusive(assessment: &Assessment<'_>) {
    let text = assessment.to_text();
    assert_eq!(verdicts(assessment), ["inconclusive", "inconclusive", "fails"], "{text}");
    assert_eq!(assessment.advice.choice(), Some(QuorumChoice::NotJudged));
    assert!(assessment.advice.quorum.is_none() && assessment.advice.instructions.is_none(), "{text}");
    assert!(!assessment.rules_out_every_quorum());
}

#[test]
fn no_quorum_passes_a_latency_limit_if_replay_was_not_timed() {
    let role = Override { role: Some("app".to_owned()), database: None, level: "remote_apply".to_owned() };
    let overridden = measurement(ALL, |settings| settings.overrides.push(role));
    for measurement in [
        with_level(ALL, "remote_apply"),
        with_level("ANY 1 (a, b, c)", "remote_apply"),
        with_level("", "remote_apply"),
        undescribed(with_level(ALL, "remote_apply")),
        measurement(ALL, |settings| settings.commit.source = Source::Connection),
        overridden.clone(),
    ] {
        let assessment = assess(&measurement, &p99(20.0));
        assert_inconclusive(&assessment);
        assert!(!assessment.summary().contains("Best achievable"));
        assert!(assess(&measurement, &p99(0.5)).rules_out_every_quorum());

        let durability = assess(&measurement, &survive_one());
        assert_eq!(verdicts(&durability), ["passes", "passes", "fails"]);
        assert_eq!(durability.advice.quorum, Some(1));
    }
    let excluded = Assessment::new(&overridden, &p99(20.0), &[], &["role=app".to_owned()]).unwrap();
    assert_eq!(outcome(&excluded), LOWERED);
}

#[test]
fn no_quorum_passes_after_an_interruption_or_a_change() {
    let complete = with_level(ALL, "on");
    let stopped = Measurement { stopped_early: Some("interrupted".to_owned()), afterwards: None, ..complete.clone() };
    let changed = Measurement { afterwards: with_level(ALL, "remote_apply").afterwards, ..complete };
    for limits in [p99(20.0), survive_one()] {
        assert_inconclusive(&assess(&stopped, &limits));
        assert_inconclusive(&assess(&changed, &limits));
    }
    assert!(assess(&stopped, &p99(0.5)).rules_out_every_quorum());

    let blocked = Measurement { down: vec!["c".to_owned()], ..stopped };
    let assessment = assess(&blocked, &survive_one());
    assert_eq!(outcome(&assessment), "fails: none");
    assert_eq!(commands(&assessment), ["", ""]);
}

#[test]
fn a_complete_measurement_of_any_version_gets_advice() {
    for measurement in [with_level(ALL, "on"), with_level(ALL, "remote_write"), undescribed(with_level(ALL, "on"))] {
        let assessment = assess(&measurement, &p99(20.0));
        assert_eq!(verdicts(&assessment), ["passes", "passes", "fails"]);
        assert_eq!(outcome(&assessment), LOWERED);
    }
}

#[test]
fn every_printed_setting_comes_with_its_limit_on_updates_of_one_row() {
    // The standbys acknowledge after 2, 10 and 30 ms.
    for (measurement, expected) in [
        (with_level("ANY 2 (a, b, c)", "on"), &["100"][..]),
        (with_level("", "on"), &["500"]),
        (with_level(ALL, "on"), &["33", "500"]),
        (undescribed(with_level(ALL, "on")), &["33", "500"]),
    ] {
        let summary = assess(&measurement, &survive_one()).summary();
        let rests = summary.split("one row accepts at most about ").skip(1);
        assert_eq!(Vec::from_iter(rests.filter_map(|rest| rest.split(' ').next())), expected, "{summary}");
    }
}
