use super::*;
use crate::consistency::{RunConsistency, Verdict};
use crate::figures::ExperimentFigures;
use crate::fixture::{Drawn, LeaderAnswer, RunBuilder, right_leader};
use crate::rounds::AllRounds;
use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::{NodeId, ReplicationOrder, TimeSpan};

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

fn convergence(run: &RunData) -> Convergence {
    Convergence::of_run(run, &RunConsistency::of(run))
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
fn the_other_followers_are_compared_if_one_is_down() {
    let mut run = versioned();
    run.settled.remove(&NodeId::Follower(2));
    let found = convergence(&run);
    assert_eq!((found.state, found.compared, found.verdict()), (ConvergenceState::Matched, 40, Verdict::Unknown));
    run.settled.retain(|node, _| node.is_leader());
    assert_eq!(convergence(&run).missing, Some(MissingEvidence::Followers));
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
