use super::*;
use crate::consistency::{RunConsistency, Verdict};
use crate::figures::ExperimentFigures;
use crate::fixture::{Drawn, LeaderAnswer, RunBuilder, right_leader, without_trace};
use crate::rounds::AllRounds;
use labctl_core::data::{LoadCost, RunData, WriteOutcome};
use labctl_core::model::{NodeId, ReplicationOrder, TimeSpan, uniform_ms};

fn trend(quorums: &[u32], leader: fn(&Drawn<'_>) -> LeaderAnswer) -> LatencyTrend {
    let runs: Vec<RunData> = quorums.iter().map(|quorum| RunBuilder::new(*quorum).load(leader).build()).collect();
    let figures = ExperimentFigures::with_trials(&runs, |_| None).unwrap();
    AllRounds::without_samples(&figures, &[]).latency_trend().unwrap()
}

fn one_far_follower(drawn: &Drawn<'_>) -> LeaderAnswer {
    LeaderAnswer::after(drawn.sorted_us[0] + if drawn.quorum == 5 { 900_000 } else { 0 })
}

#[test]
fn a_slope_needs_similar_steps() {
    assert!((150.0..185.0).contains(&trend(&[1, 2, 3, 4, 5], right_leader).slope_ms().unwrap()));
    for quorums in [&[1, 2, 3, 4, 5][..], &[1, 3, 5], &[1, 5]] {
        let uneven = trend(quorums, one_far_follower);
        assert_eq!((uneven.rises(), uneven.slope_ms()), (true, None), "{quorums:?}");
    }
}

/// Runs with delays of up to `max_ms`, `overhead_ms` at W = 1, 3 and 5, and this CPU utilization.
fn loaded(max_ms: u32, overhead_ms: [u64; 3], machine_busy: Option<f64>) -> Vec<RunData> {
    let mut runs = Vec::new();
    for (quorum, overhead_ms) in [1, 3, 5].into_iter().zip(overhead_ms) {
        let builder = RunBuilder::new(quorum).configure(|config| config.network.delay = uniform_ms(0, max_ms).unwrap());
        let mut run =
            builder.load(|drawn| LeaderAnswer::after(drawn.sorted_us[drawn.quorum - 1] + 1_000 * overhead_ms)).build();
        "process".clone_into(&mut run.manifest.backend.name);
        run.manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::ZERO, machine_busy });
        runs.push(run);
    }
    runs
}

fn whole_change(runs: &[RunData]) -> crate::LatencyChange {
    let figures = ExperimentFigures::with_trials(runs, |_| None).unwrap();
    AllRounds::without_samples(&figures, &[]).latency_change().unwrap()
}

fn as_users_node(runs: Vec<RunData>) -> Vec<RunData> {
    let mut runs: Vec<RunData> = runs.into_iter().map(without_trace).collect();
    runs.iter_mut().for_each(|run| run.manifest.system.as_mut().unwrap().capabilities.own_delays = true);
    runs
}

#[test]
fn a_busy_machine_removes_the_interval_only_if_its_overhead_is_large() {
    for (overhead_ms, has_interval) in [(5, true), (200, false)] {
        let runs = loaded(1_000, [overhead_ms; 3], Some(1.0));
        for change in [whole_change(&runs), whole_change(&as_users_node(runs))] {
            assert_eq!(change.direction, crate::Direction::Rise);
            assert_eq!(change.rise.interval_ms.lower.is_some(), has_interval, "{change:?}");
        }
    }
}

#[test]
fn a_rise_that_is_mostly_overhead_needs_a_quiet_machine() {
    for (machine_busy, rises) in [(Some(1.0), false), (None, false), (Some(0.2), true)] {
        let change = whole_change(&loaded(1, [3, 5, 8], machine_busy));
        assert_eq!(change.direction == crate::Direction::Rise, rises, "{change:?}");
        assert_eq!(change.explained_ms.is_some_and(|ms| (0.6..0.75).contains(&ms)), !rises, "{change:?}");
    }
    let sequential = as_users_node(loaded(1_000, [333, 1_000, 1_667], Some(1.0)));
    assert_eq!(whole_change(&sequential).direction, crate::Direction::Rise);
    let irregular = as_users_node(loaded(1, [3, 12, 8], Some(1.0)));
    assert_eq!(whole_change(&irregular).direction, crate::Direction::Unclear);
}

fn convergence(run: &RunData) -> Convergence {
    RunConsistency::of(run).finding
}

fn versioned() -> RunData {
    RunBuilder::new(1).configure(|config| config.network.order = ReplicationOrder::Version).load(right_leader).build()
}

#[test]
fn one_divergent_round_decides_and_a_match_needs_every_round() {
    let guaranteed = convergence(&versioned());
    let diverged = convergence(&RunBuilder::new(1).load(right_leader).build());
    let mut unfinished = versioned();
    unfinished.manifest.settled = false;
    let unknown = convergence(&unfinished);
    assert_eq!(guaranteed.state, ConvergenceState::Guaranteed);

    let all = Convergence::of_rounds(&[guaranteed.clone(), unknown.clone(), diverged.clone()]).unwrap();
    assert_eq!((all.state, all.divergent, all.compared), (ConvergenceState::Diverged, diverged.divergent, 100));
    let some = Convergence::of_rounds(&[guaranteed, unknown]).unwrap();
    assert_eq!((some.state, some.missing), (ConvergenceState::Unknown, Some(MissingEvidence::EndOfReplication)));
}

#[test]
fn an_empty_comparison_is_not_a_match() {
    let mut run = versioned();
    run.settled.values_mut().for_each(|dump| dump.store.clear());
    assert_eq!(convergence(&run).missing, Some(MissingEvidence::Values));
    assert_eq!(RunConsistency::of(&run).verdict, Verdict::Unknown);
}

#[test]
fn the_other_followers_are_compared_if_one_is_down() {
    let mut run = versioned();
    run.settled.remove(&NodeId::Follower(2));
    let found = convergence(&run);
    assert_eq!((found.state, found.compared, found.verdict()), (ConvergenceState::Matched, 40, Verdict::Unknown));
    run.settled.retain(|node, _| node.is_leader());
    assert_eq!(convergence(&run).missing, Some(MissingEvidence::Followers));
}

#[test]
fn nodes_that_share_a_store_are_not_consistent() {
    use labctl_core::data::{IntegrationTest, IntegrationTests, TestOutcome, TestResult};
    let mut run = versioned();
    let result = TestResult {
        test: IntegrationTest::OwnCopies,
        quorum: run.manifest.quorum,
        outcome: TestOutcome::Failed,
        detail: None,
        likely_cause: None,
    };
    run.manifest.integration_tests = Some(IntegrationTests { results: vec![result], one_key: None });
    assert_eq!(convergence(&run).missing, Some(MissingEvidence::SeparateStores));
    assert_eq!(RunConsistency::of(&run).verdict, Verdict::Unknown);
}

#[test]
fn each_failed_write_has_one_cause() {
    let mut run = versioned();
    assert_eq!(WriteFailures::of(&run), WriteFailures::default());
    for (index, outcome) in [(0, WriteOutcome::Unknown), (1, WriteOutcome::Failed), (99, WriteOutcome::Failed)] {
        run.writes[index].outcome = outcome;
    }
    run.writes[0].http_status = None;
    run.writes[0].error = Some("connection reset".to_owned());
    run.writes[1].latency_us = TimeSpan::new(5_000_000);
    let failures = WriteFailures::of(&run);
    let causes = [FailureCause::RequestTimeout, FailureCause::ErrorResponse, FailureCause::ConnectionError];
    assert_eq!(failures.causes, causes.map(|cause| (cause, 1)).into());
    assert_eq!((failures.still_stored, failures.first_error.as_deref()), (1, Some("connection reset")));
}
