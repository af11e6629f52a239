use super::*;
use crate::copies::ReplicationHistory;
use crate::faults::undisturbed;
use crate::fixture::{Drawn, LeaderAnswer, RunBuilder, right_leader};
use crate::latency::distribution::Latency;
use crate::statistics::bounds::Bounds;
use labctl_core::config::Pacing;
use labctl_core::data::{LoadCost, RunData};
use labctl_core::model::{Micros, TimeSpan, uniform_ms};

/// Builds a run at every W with the given leader behaviour.
fn runs(configure: impl Fn(&mut Experiment), leader: impl Fn(&Drawn<'_>) -> LeaderAnswer) -> Vec<RunData> {
    (1..=5).map(|w| RunBuilder::new(w).configure(&configure).load(&leader).build()).collect()
}

fn evidence(runs: &[RunData]) -> Vec<LeaderEvidence> {
    runs.iter().map(|run| LeaderEvidence::of(&ReplicationHistory::of(run), &Latency::of(run))).collect()
}

fn found(runs: &[RunData]) -> Vec<Diagnosis> {
    diagnose(&runs[0].manifest.config, &evidence(runs))
}

fn faults(runs: &[RunData]) -> Vec<LeaderDefect> {
    found(runs).iter().map(|diagnosis| diagnosis.fault).collect()
}

#[test]
fn a_correct_leader_has_no_defects() {
    for seed in 0..10 {
        assert_eq!(found(&runs(|config| config.seed = seed, right_leader)), []);
        let batch = |config: &mut Experiment| (config.seed, config.workload.pacing) = (seed, Pacing::Batch);
        assert_eq!(found(&runs(batch, right_leader)), []);
    }
}

#[test]
fn overhead_on_a_fast_network_is_not_a_defect() {
    let fast = |config: &mut Experiment| config.network.delay = uniform_ms(0, 20).unwrap();
    let right = |drawn: &Drawn<'_>| LeaderAnswer::after(drawn.sorted_us[drawn.quorum - 1] + 1_500);
    assert_eq!(found(&runs(fast, right)), []);
}

#[test]
fn detects_waiting_for_all_followers() {
    let runs = runs(|_| {}, |drawn| LeaderAnswer::after(drawn.sorted_us[4] + 1_500));
    let found = found(&runs);
    assert_eq!(faults(&runs), [LeaderDefect::WaitsForAll]);
    assert!(
        found[0].sentence.ends_with("when it is acknowledged: the leader waits for every follower."),
        "{}",
        found[0].sentence
    );
    assert_eq!(found[0].readings.len(), 5);
}

#[test]
fn detects_waiting_for_no_followers() {
    assert_eq!(faults(&runs(|_| {}, |_| LeaderAnswer::after(1_800))), [LeaderDefect::WaitsForNone]);
}

#[test]
fn detects_a_leader_that_counts_itself() {
    let one_less =
        |drawn: &Drawn<'_>| LeaderAnswer::after(drawn.quorum.checked_sub(2).map_or(0, |i| drawn.sorted_us[i]) + 1_500);
    let runs = runs(|_| {}, one_less);
    assert_eq!(faults(&runs), [LeaderDefect::FewerThanW]);
    let sentence = &found(&runs)[0].sentence;
    assert!(sentence.contains("the leader responds with fewer than W"), "{sentence}");
}

#[test]
fn detects_a_quorum_capped_at_two() {
    let capped = |drawn: &Drawn<'_>| LeaderAnswer::after(drawn.sorted_us[drawn.quorum.min(2) - 1] + 1_500);
    let runs = runs(|_| {}, capped);
    assert_eq!(faults(&runs), [LeaderDefect::FewerThanW]);
    let diagnosis = &found(&runs)[0];
    let conclusion = "): the leader responds with fewer than W acknowledgements.";
    assert!(diagnosis.sentence.ends_with(conclusion), "{}", diagnosis.sentence);
    assert!(diagnosis.readings.iter().all(|reading| reading.quorum > 2));
}

#[test]
fn a_slow_leader_is_not_a_false_positive() {
    // Responses are delayed after the quorum is reached. Latency is therefore independent of W, and every follower has
    // each write by the time it is acknowledged.
    for flat_ms in [1_000, 1_200, 2_000] {
        assert_eq!(found(&runs(|_| {}, |_| LeaderAnswer::after(flat_ms * 1_000))), [], "{flat_ms} ms");
    }
    // The leader is saturated only at low W, where writes are fast.
    let saturated = |drawn: &Drawn<'_>| {
        let missing_us = 500_000 - 1_000_000 * drawn.quorum.min(3) as u64 / 6;
        LeaderAnswer::after(drawn.sorted_us[drawn.quorum - 1] + missing_us)
    };
    assert_eq!(found(&runs(|_| {}, saturated)), []);
}

#[test]
fn cpu_saturation_is_not_a_false_positive() {
    let mut runs = runs(|_| {}, |drawn| LeaderAnswer::after(drawn.sorted_us[4] + 1_500));
    assert_eq!(faults(&runs), [LeaderDefect::WaitsForAll]);
    runs[2].manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::new(1), machine_busy: Some(0.84) });
    assert_eq!(found(&runs), []);
    // CPU load cannot explain a write that completes before its acknowledgements arrive.
    let mut runs = self::runs(|_| {}, |_| LeaderAnswer::after(1_800));
    runs[2].manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::new(1), machine_busy: Some(1.0) });
    assert_eq!(faults(&runs), [LeaderDefect::WaitsForNone]);
}

#[test]
fn shorter_than_configured_delays_are_not_a_false_positive() {
    let run =
        |quorum| (0..40).fold(RunBuilder::new(quorum), |run, write| run.write_with_delays(write, 2_000, &[900; 5]));
    let runs: Vec<RunData> = (1..=5).map(|quorum| run(quorum).build()).collect();
    assert_eq!(found(&runs), []);
}

/// A leader that cancels outstanding replication once it reaches the quorum.
fn cancelling(drawn: &Drawn<'_>) -> LeaderAnswer {
    let latency_us = drawn.sorted_us[drawn.quorum - 1];
    let late = (0..drawn.delays_us.len()).filter(|follower| drawn.delays_us[*follower] > latency_us);
    LeaderAnswer { latency_us: latency_us + 1_500, cancelled: late.collect() }
}

#[test]
fn detects_cancellation_at_the_quorum() {
    let runs = runs(|_| {}, cancelling);
    assert_eq!(faults(&runs), [LeaderDefect::CancelsAtQuorum]);
    let readings = &found(&runs)[0].readings;
    let shares: Vec<f64> = readings.iter().map(|reading| (reading.measured * 10.0).round() / 10.0).collect();
    assert_eq!(shares, [0.8, 0.6, 0.4, 0.2, 0.0]);
}

#[test]
fn losses_that_do_not_depend_on_w_are_not_cancellation() {
    let lossy = |drawn: &Drawn<'_>| LeaderAnswer { cancelled: vec![4], ..right_leader(drawn) };
    assert_eq!(faults(&runs(|_| {}, lossy)), []);
}

#[test]
fn reports_nothing_without_delays_or_acknowledged_writes() {
    let constant = |config: &mut Experiment| config.network.delay = uniform_ms(0, 0).unwrap();
    assert_eq!(faults(&runs(constant, |_| LeaderAnswer::after(700))), []);
    let mut failed = runs(|_| {}, right_leader);
    for write in failed.iter_mut().flat_map(|run| &mut run.writes) {
        write.outcome = labctl_core::data::WriteOutcome::Failed;
    }
    assert_eq!(faults(&failed), []);
    assert_eq!(diagnose(&Experiment::default(), &[]), []);
}

#[test]
fn some_defects_are_detected_from_a_single_quorum() {
    let run = RunBuilder::new(3).load(|_| LeaderAnswer::after(2_000)).build();
    assert_eq!(faults(&[run]), [LeaderDefect::WaitsForNone]);
    let run = RunBuilder::new(2).load(cancelling).build();
    assert_eq!(faults(&[run]), [LeaderDefect::CancelsAtQuorum]);
}

#[test]
fn ignores_writes_affected_by_a_fault() {
    use labctl_core::data::{FaultEvent, FaultRow};
    use labctl_core::model::NodeId;
    // At W = 1, every write affected by the fault takes two extra seconds. Other quorums are unaffected.
    let add_fault = |run: &mut RunData| {
        let (begun_us, ended_us) = (1_000_000, 2_000_000);
        run.faults = [(FaultEvent::Pause, begun_us), (FaultEvent::Resume, ended_us)]
            .map(|(kind, at)| FaultRow {
                begun_us: Micros::new(at),
                ended_us: Micros::new(at),
                node: NodeId::Follower(4),
                kind,
                detail: None,
            })
            .into();
        let slow: Vec<bool> = {
            let is_undisturbed = undisturbed(run);
            run.writes.iter().map(|row| run.manifest.quorum.get() == 1 && !is_undisturbed(row)).collect()
        };
        run.writes
            .iter_mut()
            .zip(slow)
            .filter(|(_, slow)| *slow)
            .for_each(|(row, _)| row.latency_us += TimeSpan::new(2_000_000));
    };
    let mut runs = runs(|_| {}, right_leader);
    let without = evidence(&runs);
    runs.iter_mut().for_each(add_fault);
    assert_eq!(found(&runs), []);
    assert!(runs[0].writes.iter().any(|row| row.latency_us > TimeSpan::new(2_000_000)));
    assert!(evidence(&runs)[0].mean.unwrap().n < without[0].mean.unwrap().n);
}

#[test]
fn a_failed_test_identifies_a_waiting_leader_without_precise_arrival_times() {
    let diagnose_with = |runs: &[RunData], failed_not_late| {
        let coarse = |run| LeaderEvidence { follows_last: false, failed_not_late, ..run };
        let found = diagnose(&runs[0].manifest.config, &evidence(runs).into_iter().map(coarse).collect::<Vec<_>>());
        found.iter().map(|diagnosis| diagnosis.fault).collect::<Vec<_>>()
    };
    let waiting = runs(|_| {}, |drawn| LeaderAnswer::after(drawn.sorted_us[4] + 1_500));
    assert_eq!(diagnose_with(&waiting, true), [LeaderDefect::WaitsForAll]);
    assert_eq!(diagnose_with(&waiting, false), []);
    assert_eq!(diagnose_with(&runs(|_| {}, right_leader), true), []);
}

#[test]
fn bounds_on_the_undelivered_share_do_not_prove_cancellation() {
    let runs = runs(|_| {}, cancelling);
    let mut evidence = evidence(&runs);
    for run in &mut evidence {
        run.undelivered = run.undelivered.map(|share| Bounds { lower: 0.0, ..share });
    }
    assert_eq!(diagnose(&runs[0].manifest.config, &evidence), []);
}
