use tokio_util::sync::CancellationToken;

use super::LatencyCause::*;
use super::*;
use crate::consistency::RunConsistency;
use crate::figures::ExperimentFigures;
use crate::fixture::{Drawn, LeaderAnswer, RunBuilder, right_leader, without_trace};
use crate::rounds::AllRounds;
use labctl_core::config::Experiment;
use labctl_core::data::{LoadCost, RunData, WriteOutcome};
use labctl_core::model::{NodeId, ReplicationOrder, TimeSpan};
use labctl_run::sim::simulate;

const ALL: [u32; 5] = [1, 2, 3, 4, 5];

type Leader = fn(&Drawn<'_>) -> LeaderAnswer;

fn as_users_node(run: RunData) -> RunData {
    let mut run = without_trace(run);
    run.manifest.system.as_mut().unwrap().capabilities.own_delays = true;
    run
}

/// Runs of a user's node, which draws new delays at each W.
fn runs_with(quorums: &[u32], configure: impl Fn(&mut Experiment), leader: Leader) -> Vec<RunData> {
    let builders = quorums.iter().map(|w| RunBuilder::new(*w).configure(|config| config.seed = (*w).into()));
    builders.map(|builder| as_users_node(builder.configure(&configure).load(leader).build())).collect()
}

fn runs(leader: Leader) -> Vec<RunData> {
    runs_with(&ALL, |_| {}, leader)
}

fn latency(runs: &[RunData]) -> LatencyFit {
    let runs = runs.iter().map(|run| crate::RunAnalysis::of(run, crate::Depth::Report, None)).collect();
    AllRounds::new(&ExperimentFigures::from_runs(runs).unwrap(), &[]).latency_fit().unwrap()
}

fn last_writes(runs: &[RunData]) -> Vec<LastWrites> {
    runs.iter().map(|run| LastWrites::of(run, &RunConsistency::of(run).settled)).collect()
}

fn divergence(runs: &[RunData]) -> Option<DivergenceFit> {
    DivergenceFit::of(&last_writes(runs))
}

fn overhead(drawn: &Drawn<'_>) -> LeaderAnswer {
    LeaderAnswer::after(drawn.sorted_us[drawn.quorum - 1] + 200_000)
}

fn first_followers(drawn: &Drawn<'_>) -> LeaderAnswer {
    let latency_us = *drawn.delays_us[..drawn.quorum].iter().max().unwrap();
    LeaderAnswer { latency_us, cancelled: (drawn.quorum..5).collect() }
}

#[test]
fn the_theory_fits_with_any_constant_overhead() {
    for leader in [right_leader, overhead] {
        let fit = latency(&runs(leader));
        assert_eq!((fit.verdict, fit.has_predicted_tail, fit.causes), (FitVerdict::Follows, true, Vec::new()));
    }
}

#[test]
fn a_departure_lists_the_causes_that_fit_its_shape() {
    let cases: [(Leader, &[LatencyCause]); 7] = [
        (|drawn| LeaderAnswer::after(drawn.delays_us[0]), &[SharedDelay, FixedQuorum]),
        (|drawn| LeaderAnswer::after(drawn.sorted_us[1]), &[FixedQuorum]),
        (
            |drawn| LeaderAnswer::after(drawn.delays_us[..drawn.quorum].iter().sum()),
            &[Queueing, Sequential, OtherDelays],
        ),
        (first_followers, &[Queueing, ParticularFollowers]),
        (|drawn| LeaderAnswer::after(1_000_000 + drawn.delays_us[0]), &[Queueing]),
        (|drawn| LeaderAnswer::after(drawn.sorted_us[drawn.quorum - 1] / 2), &[OtherDelays]),
        (|drawn| LeaderAnswer::after(drawn.quorum.checked_sub(2).map_or(0, |rank| drawn.sorted_us[rank])), &[OffByOne]),
    ];
    for (leader, causes) in cases {
        let fit = latency(&runs(leader));
        assert_eq!((fit.verdict, fit.causes.as_slice()), (FitVerdict::Departs, causes));
        assert!(fit.limit.is_none_or(|limit| !limit.is_distinct), "{causes:?}");
    }
}

#[test]
fn another_design_fits_despite_the_nodes_own_work() {
    let slow: Leader = |drawn| LeaderAnswer::after(drawn.sorted_us[4] + 220_000);
    assert_eq!(latency(&runs(slow)).causes, [Queueing, FixedQuorum]);
    let too_slow: Leader = |drawn| LeaderAnswer::after(drawn.sorted_us[4] + 400_000);
    assert_eq!(latency(&runs(too_slow)).causes, [Queueing]);
}

#[test]
fn own_work_beyond_short_delays_is_a_departure_only_for_labnode() {
    let short = |config: &mut Experiment| config.network.delay = labctl_core::model::uniform_ms(0, 10).unwrap();
    assert_eq!(latency(&runs_with(&ALL, short, overhead)).verdict, FitVerdict::Follows);
    let traced = ALL.map(|w| RunBuilder::new(w).configure(short).load(overhead).build());
    assert_eq!(latency(&traced).verdict, FitVerdict::Departs);
    let too_slow: Leader = |drawn| LeaderAnswer::after(drawn.sorted_us[drawn.quorum - 1] + 300_000);
    assert_eq!(latency(&runs_with(&ALL, short, too_slow)).verdict, FitVerdict::Departs);
}

#[test]
fn a_floor_under_the_theory_is_a_limit_on_throughput() {
    let pool: Leader = |drawn| {
        let queued_us = 480_000_u64.saturating_sub(166_667 * drawn.quorum as u64);
        LeaderAnswer::after(drawn.sorted_us[drawn.quorum - 1] + queued_us)
    };
    let limit = latency(&runs(pool)).limit.unwrap();
    assert!(limit.is_distinct && limit.quorums[0] == 1 && (limit.floor_ms - 480.0).abs() < 50.0, "{limit:?}");
    assert_eq!(
        latency(&runs_with(&ALL, |config| config.workload.concurrency = 1.try_into().unwrap(), pool)).limit,
        None
    );
}

#[test]
fn a_clear_rise_confirms_the_theory_with_short_delays() {
    let short = |config: &mut Experiment| config.network.delay = labctl_core::model::uniform_ms(0, 10).unwrap();
    assert_eq!(latency(&runs_with(&ALL, short, right_leader)).verdict, FitVerdict::Follows);
    let fixed_quorum: Leader = |drawn| LeaderAnswer::after(drawn.sorted_us[2]);
    assert_eq!(latency(&runs_with(&ALL, short, fixed_quorum)).verdict, FitVerdict::Untested);
}

#[test]
fn writes_that_fail_after_one_duration_reveal_a_timeout() {
    let mut runs = runs(|drawn| LeaderAnswer::after(drawn.sorted_us[drawn.quorum - 1].min(800_000)));
    for write in runs.iter_mut().flat_map(|run| &mut run.writes) {
        if write.latency_us == TimeSpan::new(800_000) {
            write.outcome = WriteOutcome::Failed;
        }
    }
    let fit = latency(&runs);
    assert_eq!((fit.verdict, fit.ceiling_ms, fit.causes), (FitVerdict::Departs, Some(800.0), vec![Timeout]));
}

#[test]
fn a_busy_machine_is_a_cause_only_if_it_was_busy() {
    let mut runs = runs(right_leader);
    runs[0].writes.iter_mut().for_each(|write| write.latency_us += TimeSpan::new(400_000));
    assert!(!latency(&runs).causes.contains(&BusyMachine));
    runs[0].manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::new(1), machine_busy: Some(1.0) });
    assert!(latency(&runs).causes.contains(&BusyMachine));
}

#[test]
fn a_busy_machine_makes_no_other_cause_fit() {
    for seed in 0..20 {
        let mut runs = runs_with(&ALL, |config| config.seed += 10 * seed, first_followers);
        let quiet = latency(&runs);
        for run in &mut runs {
            run.manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::new(1), machine_busy: Some(1.0) });
        }
        let mut busy = latency(&runs);
        busy.causes.retain(|cause| *cause != BusyMachine);
        assert_eq!((&busy.causes, &busy.limit), (&quiet.causes, &quiet.limit), "{seed}");
        assert!(
            busy.causes.contains(&ParticularFollowers) && busy.limit.is_none_or(|limit| !limit.is_distinct),
            "{seed}"
        );
    }
}

#[test]
fn a_few_slow_writes_are_not_attributed_to_the_delays() {
    let mut runs = runs(right_leader);
    runs[0].writes[..7].iter_mut().for_each(|write| write.latency_us += TimeSpan::new(1_000_000));
    let fit = latency(&runs);
    assert_eq!((fit.verdict, fit.has_predicted_tail), (FitVerdict::Follows, false));
}

#[test]
fn little_data_confirms_only_a_significant_rise_but_can_refute() {
    let few = |config: &mut Experiment| config.workload.writes = 12.try_into().unwrap();
    assert_eq!(latency(&runs_with(&[2], |_| {}, overhead)).verdict, FitVerdict::Untested);
    let no_rise: Leader = |drawn| LeaderAnswer::after(drawn.sorted_us[1]);
    assert_eq!(latency(&runs_with(&[2, 3], few, no_rise)).verdict, FitVerdict::Untested);
    assert_eq!(latency(&runs_with(&[1, 5], few, right_leader)).verdict, FitVerdict::Follows);
    for leader in [(|_| LeaderAnswer::after(2_000)) as Leader, |_| LeaderAnswer::after(1_500_000)] {
        assert_eq!(latency(&runs_with(&[2], few, leader)).verdict, FitVerdict::Departs);
    }
}

#[test]
fn two_writes_race_with_the_probability_of_the_closed_form() {
    // For delays from U(0, d) and a gap g, the probability is (1 - g / d)^2 / 2.
    let mut run = (0..2).fold(RunBuilder::new(1), |run, i| run.write_with_delays(10 * i, 1, &[1; 5])).build();
    run.writes[1].start_us = 400_000_u64.into();
    let last = last_writes(&[as_users_node(run)])[0];
    assert!((last.predicted.unwrap() - 5.0 * 0.18).abs() < 0.001, "{last:?}");
    assert_eq!(last.mean_gap_ms(), Some(400.0));
}

#[test]
fn each_cause_of_divergence_must_predict_every_count() {
    let versions = |config: &mut Experiment| config.network.order = ReplicationOrder::Version;
    let timeout: Leader = |drawn| LeaderAnswer {
        cancelled: (0..5).filter(|follower| drawn.delays_us[*follower] > 700_000).collect(),
        ..right_leader(drawn)
    };
    assert_eq!(divergence(&runs(right_leader)), Some(DivergenceFit::Race));
    assert_eq!(divergence(&runs(first_followers)), Some(DivergenceFit::QuorumOnly));
    assert_eq!(divergence(&runs_with(&[1, 2], |_| {}, first_followers)), None, "only W = N can refute it");
    assert_eq!(divergence(&runs_with(&ALL, versions, timeout)), None);
    assert_eq!(divergence(&runs_with(&ALL, versions, right_leader)), None);
}

#[test]
fn few_values_are_attributed_to_the_closer_prediction() {
    let cancelling: Leader = |drawn| LeaderAnswer {
        cancelled: (0..3).filter(|follower| drawn.delays_us[*follower] > drawn.sorted_us[drawn.quorum - 1]).collect(),
        ..right_leader(drawn)
    };
    for seed in 0..10 {
        let small = |config: &mut Experiment| {
            config.seed += 10 * seed;
            config.followers = 3.try_into().unwrap();
            config.workload.writes = 40.try_into().unwrap();
        };
        assert_eq!(divergence(&runs_with(&[1, 2, 3], small, cancelling)), Some(DivergenceFit::QuorumOnly), "{seed}");
        assert_eq!(divergence(&runs_with(&[1, 2, 3], small, right_leader)), Some(DivergenceFit::Race), "{seed}");
    }
}

#[test]
fn a_follower_with_the_later_write_did_not_lose_a_race() {
    let mut runs = runs_with(&ALL, |config| config.network.order = ReplicationOrder::Version, right_leader);
    for key in 0..3 {
        runs[0]
            .settled
            .get_mut(&NodeId::Leader)
            .unwrap()
            .store
            .insert(format!("k{key}").into(), format!("v8{key}").into());
    }
    let last = LastWrites::total(&last_writes(&runs));
    assert_eq!((last.older, last.newer, divergence(&runs)), (0, 15, None));
}

#[test]
#[ignore = "slow: simulates FIT_SEEDS labs (default 10)"]
fn the_default_lab_is_rejected_in_at_most_one_percent_of_seeds() {
    let seeds: u64 = std::env::var("FIT_SEEDS").map_or(10, |seeds| seeds.parse().unwrap());
    let name = "quorum".parse().unwrap();
    let (mut latency_rejected, mut race_rejected) = (0, 0);
    for seed in 0..seeds {
        let mut runs = Vec::new();
        for quorum in Experiment::default().quorums {
            let config = Experiment { seed: 5 * seed + u64::from(quorum.get()), ..Experiment::default() };
            runs.push(as_users_node(simulate(&name, &config, quorum, &CancellationToken::new()).unwrap()));
        }
        let fit = latency(&runs);
        latency_rejected += u64::from(fit.verdict != FitVerdict::Follows || !fit.has_predicted_tail);
        race_rejected += u64::from(divergence(&runs) != Some(DivergenceFit::Race));
    }
    let counts = format!("of {seeds} seeds, {latency_rejected} rejected the theory and {race_rejected} the race");
    eprintln!("{counts}");
    assert!(100 * latency_rejected.max(race_rejected) <= seeds, "{counts}");
}
