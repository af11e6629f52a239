//! A report on a user's node names only the causes that predict its data.

use labctl::config::Experiment;
use labctl::data::{IntegrationTest, IntegrationTests, OneKey, RunData, TestOutcome, TestResult};
use labctl::model::{NodeId, Quorum, ReplicationOrder, TimeSpan};
use labctl::report::{self, Extras, ReportedRuns};

use crate::referee::text::section;
use crate::{edge, sample};

/// Runs of a student's node that injects delays, has no trace, and applies writes in the given order.
fn own_node(order: ReplicationOrder) -> Vec<RunData> {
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

fn render(runs: &[RunData], one_key: Option<OneKey>) -> String {
    let mut all = ReportedRuns::new(runs, &[]);
    all.runs[0].set_one_key(one_key);
    report::render_analysed(all, Extras::default()).unwrap().markdown
}

/// Makes the followers beyond the first `kept(W)` end with the first write to each key.
fn leave_behind(runs: &mut [RunData], kept: fn(u32) -> u32) {
    for run in runs {
        for follower in (kept(run.manifest.quorum.get())..5).map(NodeId::Follower) {
            for (key, value) in &mut run.settled.get_mut(&follower).unwrap().store {
                *value = key.replace('k', "v");
            }
        }
    }
}

#[track_caller]
fn assert_states(text: &str, present: &[&str], absent: &[&str]) {
    for statement in present {
        assert!(text.contains(statement), "`{statement}` is not in {text}");
    }
    for statement in absent {
        assert!(!text.contains(statement), "`{statement}` is in {text}");
    }
}

const ABOUT_THE_RACE: [&str; 5] =
    ["overtaking.png", "This race condition", "The race depends", "version checks", "removes the race"];

#[test]
fn the_counts_decide_whatever_the_one_key_test_found() {
    for one_key in [None, Some(OneKey::Diverged), Some(OneKey::Converged)] {
        let text = render(&own_node(ReplicationOrder::Arrival), one_key);
        assert_states(&text, &ABOUT_THE_RACE, &["simulated", "departs", "do not show the cause"]);
        assert_states(&text, &["Followers probably diverged because writes to a key arrived out of order"], &[]);

        let text = render(&own_node(ReplicationOrder::Version), one_key);
        assert_states(&text, &["something prevents or repairs reordering."], &["by chance", "keep the newest write"]);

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
    assert_states(&text, &["because the last writes to each key were far apart"], &["something prevents"]);
}

#[test]
fn cancellation_also_needs_the_latency_of_the_fastest_followers() {
    let mut runs = own_node(ReplicationOrder::Version);
    leave_behind(&mut runs, |quorum| quorum);
    let text = render(&runs, Some(OneKey::Diverged));
    assert_states(&text, &["probably diverged because the leader cancels", "| 3 | 0.40 | 0.40 |"], &ABOUT_THE_RACE);

    runs[0].writes.iter_mut().for_each(|write| write.latency_us += TimeSpan::new(333_000));
    assert_states(&render(&runs, None), &["because only W of them store each write"], &["leader cancels"]);
}

#[test]
fn a_departure_replaces_the_theory_and_the_hint_of_a_failed_test() {
    let mut runs = own_node(ReplicationOrder::Arrival);
    runs[0].manifest.integration_tests = Some(IntegrationTests(vec![TestResult {
        test: IntegrationTest::NotLate,
        quorum: Quorum::constant(4),
        outcome: TestOutcome::Failed,
        detail: None,
        likely_cause: Some("the leader waits for everyone".to_owned()),
    }]));
    assert_states(&render(&runs, None), &["waits for everyone", "happen to be slow together"], &["departs"]);

    for run in &mut runs {
        let queued = TimeSpan::new(1_500_000 - 166_667 * u64::from(run.manifest.quorum.get()));
        run.writes.iter_mut().for_each(|write| write.latency_us += queued);
    }
    let text = render(&runs, None);
    for title in ["Summary", "Write latency", "Conclusions"] {
        assert_states(section(&text, title), &["departs from the theory", "for other writes"], &[]);
    }
    let absent = ["waits for everyone", "happen to be slow together", "a straight line", "fixed number of followers"];
    assert_states(&text, &["A correct node can do this", "--concurrency 1"], &absent);
}
