//! A report on a user's node names only the causes that predict its data.

use labctl_core::config::{Experiment, Pacing};
use labctl_core::data::{BackendFacts, IntegrationTest, OneKey, RunData, TestOutcome, TestResult, WriteOutcome};
use labctl_core::model::{LinkOrder, NodeId, Quorum, ReplicationOrder, TimeSpan, uniform_ms};

use crate::markdown::{section, table};
use crate::{edge, sample};

/// Runs of a student's node that injects delays, has no trace, and applies writes in the given order.
pub(crate) fn own_node(order: ReplicationOrder) -> Vec<RunData> {
    own_node_with(edge::with_quorums(&[1, 3, 5]), order)
}

fn own_node_with(mut experiment: Experiment, order: ReplicationOrder) -> Vec<RunData> {
    experiment.network.order = order;
    let mut runs: Vec<RunData> = sample::runs("mine", &experiment).into_iter().map(sample::without_trace).collect();
    for manifest in runs.iter_mut().map(|run| &mut run.manifest) {
        manifest.system.as_mut().unwrap().capabilities.own_delays = true;
        manifest.config.network.order = ReplicationOrder::Arrival;
    }
    runs
}

pub(crate) fn render(runs: &[RunData], one_key: Option<OneKey>) -> String {
    crate::altered::with_one_key(runs, one_key).markdown
}

/// Makes the followers beyond the first `kept(W)` end with the first write to each key.
pub(crate) fn leave_behind(runs: &mut [RunData], kept: fn(u32) -> u32) {
    for run in runs {
        for follower in (kept(run.manifest.quorum.get())..5).map(NodeId::Follower) {
            for (key, value) in &mut run.settled.get_mut(&follower).unwrap().store {
                *value = key.replace('k', "v").into();
            }
        }
    }
}

#[track_caller]
pub(crate) fn assert_states(text: &str, present: &[&str], absent: &[&str]) {
    for statement in present {
        assert!(text.contains(statement), "`{statement}` is not in {text}");
    }
    for statement in absent {
        assert!(!text.contains(statement), "`{statement}` is in {text}");
    }
}

const ABOUT_THE_RACE: [&str; 5] =
    ["overtaking.png", "This race condition", "The race depends", "would remove this cause", "removes the race"];

#[test]
fn the_counts_decide_whatever_the_one_key_test_found() {
    for one_key in [None, Some(OneKey::Diverged), Some(OneKey::Converged)] {
        let mut runs = own_node(ReplicationOrder::Arrival);
        runs.iter_mut().for_each(|run| run.manifest.backend = BackendFacts::named("process"));
        let text = render(&runs, one_key);
        assert_states(&text, &ABOUT_THE_RACE, &["simulated", "departs", "did not determine the cause"]);
        assert_states(&text, &["Followers probably diverged because writes to a key arrived out of order"], &[]);

        let text = render(&own_node(ReplicationOrder::Version), one_key);
        assert_states(section(&text, "Summary"), &[", although out-of-order arrival predicts"], &["by chance"]);
        assert_eq!(text.contains("The usual reasons are version checks"), one_key != Some(OneKey::Diverged), "{text}");

        let mut discarding = own_node(ReplicationOrder::Version);
        leave_behind(&mut discarding, |_| 0);
        let text = render(&discarding, one_key);
        assert_states(&text, &["by cause: unknown (150)", "--concurrency 1"], &ABOUT_THE_RACE);
    }
}

#[test]
fn a_match_of_writes_that_are_far_apart_shows_no_mechanism() {
    let mut experiment = edge::with_quorums(&[3, 5]);
    experiment.workload.concurrency = 2.try_into().unwrap();
    let text = render(&own_node_with(experiment, ReplicationOrder::Version), None);
    let expected =
        "matched, as expected even without version checks or locks: the last writes to each key were far apart";
    assert_states(&text, &[expected], &["usual reasons", "matched because"]);
}

#[test]
fn a_race_at_another_quorum_does_not_prove_that_a_match_was_chance() {
    let mut runs = own_node(ReplicationOrder::Arrival);
    assert_eq!(claim_at_n(&runs), "refuted");
    repair(&mut runs[2]);
    assert_eq!(claim_at_n(&runs), "not_testable");
    let expected = "At W = 5, the followers matched, which chance can explain: ";
    assert_states(&render(&runs, None), &[expected], &["by chance"]);
}

fn claim_at_n(runs: &[RunData]) -> serde_json::Value {
    let summary: serde_json::Value = serde_json::from_str(&crate::altered::with_one_key(runs, None).json).unwrap();
    summary["claims"][4]["finding"].clone()
}

#[test]
fn cancellation_also_needs_the_latency_of_the_fastest_followers() {
    let mut runs = own_node(ReplicationOrder::Version);
    leave_behind(&mut runs, |quorum| quorum);
    let text = render(&runs, Some(OneKey::Diverged));
    assert_states(&text, &["probably diverged because the leader cancels", "| 3 | 0.40 | 0.40 |"], &ABOUT_THE_RACE);

    runs[0].writes.iter_mut().for_each(|write| write.latency_us += TimeSpan::new(333_000));
    assert_states(&render(&runs, None), &["because only W followers store each write"], &["leader cancels"]);
}

#[test]
fn cancellation_does_not_explain_a_value_that_fewer_than_w_followers_hold() {
    let mut runs = own_node(ReplicationOrder::Version);
    leave_behind(&mut runs, |quorum| quorum);
    let second_fault = ["a second cause was", "They are still needed", "a second fault", "out-of-order arrival ("];
    assert_states(&render(&runs, None), &["only W followers (20) |"], &second_fault);

    // At W = 3 and at W = N, one follower that acknowledged the last write to a key keeps the one before it.
    for run in &mut runs[1..] {
        run.settled.get_mut(&NodeId::Follower(0)).unwrap().store.insert("k4".into(), "v84".into());
    }
    let text = render(&runs, None);
    assert_states(&text, &second_fault, &["did not determine"]);
    let causes: Vec<&str> = table(section(&text, "Consistency")).iter().map(|row| row[row.len() - 1]).collect();
    let at_three = "probably stored by only W followers (18) and probably out-of-order arrival (3)";
    assert_eq!(causes, ["probably stored by only W followers (40)", at_three, "probably out-of-order arrival (1)"]);
    assert_states(&text, &["because the leader cancels", "For example, at W = 5"], &[]);

    runs[2].settled.get_mut(&NodeId::Follower(0)).unwrap().store.remove("k4");
    assert_states(&render(&runs, None), &["| unknown (1) |", "For 1 of the divergent values, labctl did not"], &[]);
}

pub(crate) fn add_test(runs: &mut [RunData], test: IntegrationTest, outcome: TestOutcome) {
    let likely_cause = Some("the leader waits for everyone".to_owned());
    let result = TestResult { test, quorum: Quorum::constant(4), outcome, detail: None, likely_cause };
    runs[0].manifest.integration_tests.get_or_insert_default().results.push(result);
}

/// Delays every write so that the predicted mean at each W becomes `mean_ms(W)`, if that is longer.
pub(crate) fn slow_down(runs: &mut [RunData], mean_ms: fn(u64) -> u64) {
    for run in runs {
        let quorum = u64::from(run.manifest.quorum.get());
        let queued = TimeSpan::new((1_000 * mean_ms(quorum)).saturating_sub(166_667 * quorum));
        run.writes.iter_mut().for_each(|write| write.latency_us += queued);
    }
}

#[test]
fn a_departure_replaces_the_theory_and_the_hint_of_a_failed_test() {
    let mut runs = own_node(ReplicationOrder::Arrival);
    add_test(&mut runs, IntegrationTest::NotLate, TestOutcome::Failed);
    let rendered = crate::altered::with_one_key(&runs, None);
    let absent = ["waits for everyone", "departs", "happen to be slow together"];
    assert_states(&rendered.markdown, &["a straight line"], &absent);
    assert_states(&rendered.details_markdown, &["waits for everyone"], &[]);

    slow_down(&mut runs, |_| 1_500);
    let rendered = crate::altered::with_one_key(&runs, None);
    assert_states(&rendered.details_markdown, &[], &["waits for everyone"]);
    let text = rendered.markdown;
    for title in ["Summary", "Write latency"] {
        assert_states(section(&text, title), &["departs from the theory", "for other writes"], &[]);
    }
    assert_states(section(&text, "Conclusions"), &["does not explain the means", "for other writes"], &[]);
    let absent = ["waits for everyone", "happen to be slow together", "a straight line", "fixed number of followers"];
    assert_states(&text, &["A correct node can do this", "--concurrency 1"], &absent);
}

#[test]
fn a_cause_that_a_failed_test_confirms_replaces_the_others() {
    type Latency = fn(u64) -> u64;
    let cases: [(Latency, &str); 2] =
        [(|_| 833, "The leader waits for every follower."), (|w| 500 * w, "consistent with sequential sending.")];
    for (mean_ms, cause) in cases {
        let mut runs = own_node(ReplicationOrder::Arrival);
        add_test(&mut runs, IntegrationTest::NotLate, TestOutcome::Failed);
        slow_down(&mut runs, mean_ms);
        let text = render(&runs, None);
        assert_states(section(&text, "Conclusions"), &[cause], &[]);
        assert_states(&text, &[], &["a fixed W", "for other writes", "limit on throughput"]);
    }
}

#[test]
fn a_limit_on_throughput_keeps_the_ordinary_explanation() {
    let bent: fn(u64) -> u64 = |_| 450;
    for (mean_ms, quorums) in [(bent, "W = 1, writes queued"), (|_| 1_500, "W = 1, 3 and 5, writes queued")] {
        let mut runs = own_node(ReplicationOrder::Version);
        add_test(&mut runs, IntegrationTest::NotLate, TestOutcome::Passed);
        slow_down(&mut runs, mean_ms);
        let text = render(&runs, None);
        assert_states(&text, &[quorums, "an order statistic", "Little's law"], &["departs", "--concurrency 1"]);
        assert_states(&text, &["approximately, allowing for overhead"], &["cannot fall below", "fits every"]);
    }
}

#[test]
fn the_race_is_not_named_if_the_integration_test_lost_writes() {
    let mut runs = own_node(ReplicationOrder::Arrival);
    add_test(&mut runs, IntegrationTest::FollowersMatch, TestOutcome::Failed);
    let absent = ["overtaking.png", "This race condition", "removes the race", "do not match the prediction"];
    let text = render(&runs, None);
    assert_states(&text, &["probably diverged because nodes miss writes"], &absent);
    // The test also overwrites a key, so faulty version checks may be the cause.
    assert_states(&text, &["writes to a key do not overlap"], &["Version checks do not remove", "each key once"]);
}

#[test]
fn the_terminal_says_how_to_declare_a_mechanism_and_the_report_then_names_it() {
    type Declare = fn(&mut Experiment);
    let declarations: [(Declare, &str); 2] = [
        (|config| config.network.order = ReplicationOrder::Version, "version checks"),
        (|config| config.network.link = Some(LinkOrder::Ordered), "ordered replication"),
    ];
    let runs = own_node(ReplicationOrder::Version);
    let hints = ["`order = \"version\"`", "`link = \"ordered\"`"];
    assert_states(&crate::altered::render(&runs, &[]).unwrap().terminal, &hints, &[]);
    for (declare, mechanism) in declarations {
        let mut runs = runs.clone();
        runs.iter_mut().for_each(|run| declare(&mut run.manifest.config));
        let rendered = crate::altered::render(&runs, &[]).unwrap();
        assert_states(&rendered.markdown, &[&format!("Here, {mechanism} should give convergence at every W")], &[]);
        assert_states(&rendered.terminal, &[], &hints);
    }
}

#[test]
fn batches_explain_a_match_at_w_n_without_a_trace() {
    let mut experiment = edge::with_quorums(&[1, 5]);
    experiment.workload.pacing = Pacing::Batch;
    let text = render(&own_node_with(experiment, ReplicationOrder::Arrival), Some(OneKey::Diverged));
    assert_states(&text, &["W = 5 should give convergence only together with batches"], &["by chance"]);
}

#[test]
fn only_labnode_is_known_to_have_the_request_timeout() {
    const SENTENCE: &str = "longer than the request timeout of 5 s";
    let mut runs = sample::runs("mine", &edge::with_quorums(&[1]));
    for (write, status) in runs[0].writes.iter_mut().zip([None, Some(500), Some(504)]) {
        write.outcome = if status.is_some() { WriteOutcome::Failed } else { WriteOutcome::Unknown };
        (write.http_status, write.latency_us) = (status, TimeSpan::new(7_000_000));
    }
    assert_states(&render(&runs, None), &["by cause: request timeouts (3 writes).", SENTENCE], &[]);

    let mut run = RunData { writes: runs[0].writes.clone(), ..sample::without_trace(runs.remove(0)) };
    run.manifest.config.system.kind = "http".to_owned().try_into().unwrap();
    assert_states(&render(&[run], None), &["request timeouts (2 writes) and error responses (1 write)"], &[SENTENCE]);
}

#[test]
fn a_prediction_has_the_replication_timeout_only_if_the_node_showed_it() {
    for (timeout_s, predicted) in [(2.0, "| 1667 |"), (4.0, "| 2500 |")] {
        let mut experiment = edge::with_quorums(&[5]);
        experiment.network.delay = uniform_ms(0, 3_000).unwrap();
        experiment.network.replication_timeout_s = timeout_s.try_into().unwrap();
        let mut runs = own_node_with(experiment, ReplicationOrder::Arrival);
        runs[0].manifest.config.network.replication_timeout_s = 2.0.try_into().unwrap();
        for write in runs[0].writes.iter_mut().filter(|write| write.outcome == WriteOutcome::Failed) {
            write.latency_us = TimeSpan::new(2_001_000);
        }
        assert_states(section(&render(&runs, None), "Write latency"), &[predicted], &[]);
    }
}

#[test]
fn the_report_says_that_runs_were_parallel() {
    let mut runs = own_node(ReplicationOrder::Version);
    runs.iter_mut().for_each(|run| run.manifest.jobs = 5.try_into().ok());
    assert_states(&render(&runs, None), &["Up to 3 values of W ran at the same time"], &["same sequence of delays"]);
}

/// Gives every follower the leader's final values.
fn repair(run: &mut RunData) {
    let values = run.settled[&NodeId::Leader].store.clone();
    run.settled.values_mut().for_each(|dump| dump.store.clone_from(&values));
}

#[test]
fn a_match_against_many_predicted_values_is_not_attributed_to_chance() {
    let explanations = [
        "which chance can explain",
        "a larger W slows the client",
        "which is why divergence fell",
        "The longer this gap",
    ];
    let mut runs = own_node_with(edge::with_quorums(&[1, 2, 3, 5]), ReplicationOrder::Arrival);
    // The race predicts 0.9 divergent values at W = 5, and 6.1 at W = 3.
    repair(&mut runs[3]);
    assert_states(&render(&runs, None), &explanations, &["The runs do not show why", "share one delay per write"]);

    repair(&mut runs[2]);
    let present = [
        "This race condition",
        "matched, although out-of-order arrival predicts",
        "The runs do not show why",
        "share one delay per write",
    ];
    assert_states(&render(&runs, None), &present, &explanations);
}
