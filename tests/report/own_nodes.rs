//! A report on a user's node states the limits of what labctl set and observed.

use labctl_core::config::SystemSettings;
use labctl_core::data::{IntegrationTest, OneKey, RunData, TestOutcome};
use labctl_core::model::{NodeId, ReplicationOrder, Settling, TimeSpan};
use serde_json::json;

use crate::causes::{add_test, assert_states, leave_behind, own_node, render};
use crate::markdown::section;

/// Runs of a node that keeps the newest write, and whose replication ends after a quiet period.
fn quiet_node(kind: &str) -> Vec<RunData> {
    let mut runs = own_node(ReplicationOrder::Version);
    for manifest in runs.iter_mut().map(|run| &mut run.manifest) {
        manifest.config.system.kind = kind.to_owned().try_into().unwrap();
        manifest.system.as_mut().unwrap().capabilities.settles = Settling::Quiet;
        manifest.quiet_us = Some(TimeSpan::new(4_999_900));
    }
    runs
}

/// Empties the followers beyond the first `kept(W)`.
fn empty_followers(runs: &mut [RunData], kept: fn(u32) -> u32) {
    for run in runs {
        for follower in (kept(run.manifest.quorum.get())..5).map(NodeId::Follower) {
            run.settled.get_mut(&follower).unwrap().store.clear();
        }
    }
}

#[test]
fn the_table_of_tests_has_only_the_delay_that_labctl_sets() {
    for (delays, variable, introduction, cells) in [
        (
            "proxies",
            "",
            ", with their own range of random delays.",
            ["| 4 | 0 to 200 | passed", "| 1 | 0 to 200 | conv"],
        ),
        (
            "own",
            "{max_delay_s}",
            ", with their own maximum delay.",
            ["| 4 | up to 200 | passed", "| 1 | up to 200 | conv"],
        ),
        ("own", "", ".", ["| 4 | passed", "| 1 | conv"]),
    ] {
        let mut runs = quiet_node("http");
        let mapping = json!({ "delays": delays, "environment": { "DELAY": variable } });
        runs.iter_mut().for_each(|run| run.manifest.config.system.settings = SystemSettings::of(&mapping));
        add_test(&mut runs, IntegrationTest::NotLate, TestOutcome::Passed);
        let text = render(&runs, Some(OneKey::Converged));
        assert_states(section(&text, "Integration tests"), &[&format!("ran these tests{introduction}")], &[]);
        assert_states(section(&text, "Integration tests"), &cells, &[]);
    }
}

#[test]
fn the_wait_is_named_only_if_values_are_missing_for_an_unknown_cause() {
    const WAIT: &str = "had not changed for 5 s.";
    const CAUSES: &str = "The missing values were either lost or still on their way.";
    const REMEDY: &str = "If the nodes sleep or retry for longer than labctl waited, increase `settle_quiet_s`";
    let mut missing = quiet_node("http");
    empty_followers(&mut missing, |_| 0);
    let rendered = crate::altered::render(&missing, &[]).unwrap();
    for text in [&rendered.terminal, &rendered.markdown] {
        assert_states(text, &["by cause: unknown (150)", WAIT, CAUSES], &[]);
    }
    assert_states(&rendered.terminal, &[REMEDY], &[]);
    assert_states(&rendered.markdown, &[], &[REMEDY]);
    assert_states(&rendered.details_markdown, &["have not changed for 5 s.", REMEDY], &[]);

    // Cassandra has no such setting.
    let mut database = quiet_node("cassandra");
    empty_followers(&mut database, |_| 0);
    assert_states(&crate::altered::render(&database, &[]).unwrap().terminal, &[WAIT, CAUSES], &[REMEDY]);

    let mut cancelled = quiet_node("http");
    empty_followers(&mut cancelled, |quorum| quorum);
    let mut older = quiet_node("http");
    leave_behind(&mut older, |_| 0);
    for (runs, finding) in [(quiet_node("http"), "matched"), (cancelled, "leader cancels"), (older, "unknown (150)")] {
        let rendered = crate::altered::render(&runs, &[]).unwrap();
        assert_states(&(rendered.markdown + &rendered.terminal), &[finding], &["labctl waited", REMEDY]);
    }
}

#[test]
fn a_prediction_for_several_runs_is_called_a_total() {
    let runs = own_node(ReplicationOrder::Version);
    assert_states(&render(&runs, None), &["values in total, among the 150 values compared in these 3 runs."], &[]);
    assert_states(&render(&runs[..1], None), &["arrival predicts", " divergent values. The usual"], &["in total"]);
}

#[test]
fn version_checks_are_not_recommended_if_they_were_declared() {
    const ADVICE: &str = "either a node does not compare versions, or a message did not arrive in time";
    let recommendations = ["would remove this cause", "removes the race"];
    let mut runs = own_node(ReplicationOrder::Arrival);
    assert_states(&render(&runs, None), &recommendations, &[ADVICE]);

    runs.iter_mut().for_each(|run| run.manifest.config.network.order = ReplicationOrder::Version);
    let text = render(&runs, None);
    for title in ["Consistency", "Conclusions"] {
        assert_states(section(&text, title), &[ADVICE], &recommendations);
    }
}

#[test]
fn divergence_at_w_n_mentions_a_failed_check_of_the_quorum() {
    for (outcome, ending) in [(TestOutcome::Passed, "."), (TestOutcome::Failed, ", but a check of the quorum failed.")]
    {
        let mut runs = own_node(ReplicationOrder::Version);
        leave_behind(&mut runs, |_| 0);
        add_test(&mut runs, IntegrationTest::ImpossibleQuorum, outcome);
        let text = render(&runs, None);
        for title in ["Summary", "Conclusions"] {
            assert_states(section(&text, title), &[&format!("even at W = 5, 50 of 50 values diverged{ending}")], &[]);
        }
    }
}
