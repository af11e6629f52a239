use super::*;
use crate::consistency::Verdict;
use crate::faults::FaultFigures;
use crate::fixture::{Drawn, LeaderAnswer, RunBuilder, right_leader};
use crate::{Correlation, Direction, ExperimentFigures, Mechanism};
use labctl_core::config::{Experiment, Pacing};
use labctl_core::data::RunData;
use labctl_core::model::{LinkOrder, ReplicationOrder, uniform_ms};

const RISES: usize = 0;
const EXTREMES: usize = 1;
const TAILS: usize = 2;
const BELOW_N: usize = 3;
const AT_N: usize = 4;
const GUARANTEE: usize = 5;

fn lab(
    name: &str,
    quorums: impl IntoIterator<Item = u32>,
    configure: impl Fn(&mut Experiment),
    leader: impl Fn(&Drawn<'_>) -> LeaderAnswer,
) -> ExperimentFigures {
    let runs: Vec<RunData> =
        quorums.into_iter().map(|w| RunBuilder::new(w).configure(&configure).load(&leader).build()).collect();
    ExperimentFigures { name: name.parse().unwrap(), ..figures(&runs) }
}

/// Uses few trials, because these tests need only one significant digit from the model.
fn figures(runs: &[RunData]) -> ExperimentFigures {
    ExperimentFigures::with_trials(runs, |_| Some(100)).unwrap()
}

/// The default experiment, with a seed for which the followers diverge at W = 5.
fn quorum() -> ExperimentFigures {
    (0..20)
        .map(|seed| lab("quorum", 1..=5, |config| config.seed = seed, right_leader))
        .find(|lab| lab.at(5).is_some_and(|run| run.consistency.verdict == Verdict::Inconsistent))
        .unwrap()
}

fn barrier() -> ExperimentFigures {
    lab("barrier", 1..=5, |config| config.workload.pacing = Pacing::Batch, right_leader)
}

fn versioned() -> ExperimentFigures {
    lab("versioned", 1..=5, |config| config.network.order = ReplicationOrder::Version, right_leader)
}

fn findings(experiment: &ExperimentFigures, others: &[ExperimentFigures]) -> Vec<ClaimFinding> {
    claims(experiment, others).iter().map(|claim| claim.finding).collect()
}

#[test]
fn the_lab_confirms_the_latency_claims_and_refutes_the_consistency_guarantee() {
    use ClaimFinding::{Confirmed, Refuted};
    let found = findings(&quorum(), &[]);
    assert_eq!(found, [Confirmed, Confirmed, Confirmed, Confirmed, Refuted, Confirmed]);
}

#[test]
fn a_barrier_makes_w_n_consistent() {
    let claims = claims(&barrier(), &[]);
    assert_eq!(claims[AT_N].finding, ClaimFinding::Confirmed);
    assert_eq!(runs_of(&claims[AT_N])[0].mechanism, Some(Mechanism::NoOverlap));
    assert_eq!(claims[GUARANTEE].finding, ClaimFinding::Confirmed);
}

/// The two highest quorums under one seed.
fn with_seed(seed: u64, configure: impl Fn(&mut Experiment)) -> ExperimentFigures {
    lab(
        "quorum",
        [4, 5],
        |config| {
            config.seed = seed;
            configure(config);
        },
        right_leader,
    )
}

/// Tests 30 seeds, or `LABCTL_CLAIM_SEEDS` if it is set.
#[test]
fn no_verdict_on_consistency_depends_on_the_seed() {
    use ClaimFinding::{Confirmed, NotTestable, Refuted};
    let seeds: u64 = std::env::var("LABCTL_CLAIM_SEEDS").ok().map_or(30, |seeds| seeds.parse().unwrap());
    let found = |configure: fn(&mut Experiment)| -> Vec<(Vec<ClaimFinding>, Option<bool>)> {
        let evaluate = |seed| {
            let claims = claims(&with_seed(seed, configure), &[]);
            let ClaimEvidence::Divergence { runs } = &claims[AT_N].evidence else {
                panic!("{:?}", claims[AT_N].evidence)
            };
            (claims[BELOW_N..].iter().map(|claim| claim.finding).collect(), runs[0].held)
        };
        (0..seeds).map(evaluate).collect()
    };
    let window = found(|_| {});
    assert!(window.iter().all(|(found, _)| found[..] == [Confirmed, Refuted, NotTestable]), "{window:?}");
    // The outcome of an individual run does depend on the seed.
    eprintln!("{} of {seeds} held", window.iter().filter(|(_, held)| *held == Some(true)).count());
    assert!([true, false].into_iter().all(|is| window.iter().any(|(_, held)| *held == Some(is))), "{window:?}");
    let batch = found(|config| config.workload.pacing = Pacing::Batch);
    assert!(batch.iter().all(|(found, _)| found[..] == [Confirmed, Confirmed, NotTestable]), "{batch:?}");
    let versions = found(|config| config.network.order = ReplicationOrder::Version);
    assert!(versions.iter().all(|(found, _)| found[..] == [Refuted, Confirmed, Refuted]), "{versions:?}");
}

/// Removes every counterexample.
fn make_lucky(run: &mut crate::RunAnalysis) {
    let finding = &mut run.convergence;
    finding.state = crate::ConvergenceState::Matched;
    finding.overwritten = Some(0);
    finding.simulated_probability = None;
}

#[test]
fn a_single_consistent_run_of_an_unknown_design_is_inconclusive() {
    let mut matched = with_seed(0, |_| {});
    matched.runs.iter_mut().for_each(make_lucky);
    // labnode is known to allow the race, whereas the design of another system is unknown.
    let found = findings(&matched, &[]);
    assert_eq!(found[BELOW_N..=AT_N], [ClaimFinding::Confirmed, ClaimFinding::Refuted]);
    matched.runs.iter_mut().for_each(|run| run.convergence.allows_race = false);
    let found = claims(&matched, &[]);
    assert_eq!(found[BELOW_N..].iter().map(|claim| claim.finding).collect::<Vec<_>>(), [ClaimFinding::NotTestable; 3]);
    let unproven = QuorumOutcome::Matched { is_partial: false, doubt: MatchDoubt::NoMechanism, overwritten: 0 };
    assert_eq!(found[BELOW_N].grounds, Grounds::NoneDiverged { outcomes: vec![(vec![4], unproven)] });
    // Even a temporary overwrite by an older write refutes the claim.
    matched.runs[1].convergence.overwritten = Some(3);
    let found = claims(&matched, &[]);
    assert_eq!(found[AT_N].finding, ClaimFinding::Refuted);
    assert_eq!(runs_of(&found[AT_N])[0].replaced, Some(3));
}

#[test]
fn divergence_at_w_n_refutes_the_guarantee() {
    let lossy = lab(
        "quorum",
        1..=5,
        |config| config.workload.pacing = Pacing::Batch,
        |drawn| LeaderAnswer { cancelled: vec![4], ..right_leader(drawn) },
    );
    let claims = claims(&lossy, &[]);
    assert_eq!(claims[AT_N].finding, ClaimFinding::Refuted);
    assert_eq!((runs_of(&claims[AT_N])[0].diverged, runs_of(&claims[AT_N])[0].pairs), (10, 50));
}

#[test]
fn only_a_guarantee_below_n_refutes_that_w_n_is_necessary() {
    assert_eq!(claims(&barrier(), &[quorum()])[GUARANTEE].finding, ClaimFinding::Confirmed);
    let claim = &claims(&barrier(), &[quorum(), versioned()])[GUARANTEE];
    assert_eq!(claim.finding, ClaimFinding::Refuted);
    let ClaimEvidence::Counterexamples { examples } = &claim.evidence else { panic!("{:?}", claim.evidence) };
    let [Counterexample::DivergedAtN { .. }, Counterexample::ConsistentBelowN { quorums, .. }] = &examples[..] else {
        panic!("{examples:?}")
    };
    assert_eq!(quorums, &[1, 2, 3, 4]);
    let experiment = "versioned".parse().ok();
    assert_eq!(claim.grounds, Grounds::EnoughBelowN { experiment, quorum: 1, mechanism: Mechanism::Versions });
}

#[test]
fn one_counterexample_confirms_that_convergence_is_not_guaranteed() {
    let mut lab = quorum();
    lab.runs[1..].iter_mut().for_each(make_lucky);
    let claim = &claims(&lab, &[])[BELOW_N];
    assert_eq!((claim.finding, &claim.grounds), (ClaimFinding::Confirmed, &Grounds::Diverged { quorums: vec![1] }));
}

#[test]
fn accidental_consistency_is_reported_as_not_guaranteed() {
    let lucky = (0..20)
        .map(|seed| with_seed(seed, |_| {}))
        .find(|lab| lab.at(5).is_some_and(|run| run.consistency.verdict == Verdict::Consistent))
        .unwrap();
    let claim = &claims(&lucky, &[])[AT_N];
    assert!(claim.finding == ClaimFinding::Refuted && claim.was_observed() && runs_of(claim)[0].replaced > Some(0));
}

#[test]
fn version_order_refutes_that_a_small_w_must_diverge() {
    let claim = &claims(&versioned(), &[])[BELOW_N];
    assert_eq!(claim.finding, ClaimFinding::Refuted);
    let outcomes = vec![(vec![1, 2, 3, 4], QuorumOutcome::Guaranteed { mechanism: Mechanism::Versions })];
    assert_eq!(claim.grounds, Grounds::NoneDiverged { outcomes });
}

#[test]
fn a_leader_that_waits_for_everyone_refutes_that_latency_rises() {
    let flat = lab("quorum", 1..=5, |_| {}, |drawn| LeaderAnswer::after(drawn.sorted_us[4]));
    let claims = claims(&flat, &[]);
    assert_eq!((claims[RISES].finding, claims[EXTREMES].finding), (ClaimFinding::Refuted, ClaimFinding::Refuted));
    assert_eq!(whole_change(&claims[RISES]).direction, Direction::Equal);
}

#[test]
fn a_tie_between_two_quorums_refutes_no_latency_claim() {
    let tied = lab("quorum", 1..=5, |_| {}, |drawn| LeaderAnswer::after(drawn.sorted_us[drawn.quorum.max(2) - 1]));
    assert_eq!(findings(&tied, &[])[RISES..=EXTREMES], [ClaimFinding::Confirmed; 2]);
}

#[test]
fn falling_latency_refutes_all_latency_claims() {
    let upside_down = lab("quorum", 1..=5, |_| {}, |drawn| LeaderAnswer::after(drawn.sorted_us[5 - drawn.quorum]));
    let found = findings(&upside_down, &[]);
    assert_eq!(found[..3], [ClaimFinding::Refuted; 3]);
}

#[test]
fn constant_virtual_latencies_have_no_sampling_noise() {
    let constant = |config: &mut Experiment| config.network.delay = uniform_ms(0, 0).unwrap();
    let found = findings(&lab("throughput", 1..=5, constant, |_| LeaderAnswer::after(700)), &[]);
    assert_eq!(found[RISES..=TAILS], [ClaimFinding::Refuted, ClaimFinding::Refuted, ClaimFinding::NotTestable]);
    let ordered = |config: &mut Experiment| config.network.link = Some(LinkOrder::Ordered);
    let found = findings(&lab("steps", 1..=5, ordered, |drawn| LeaderAnswer::after(20_000 * drawn.quorum as u64)), &[]);
    assert_eq!(found[RISES..=EXTREMES], [ClaimFinding::Confirmed; 2]);
}

#[test]
fn claims_that_need_several_quorums_are_inconclusive_with_one() {
    use ClaimFinding::{Confirmed, NotTestable};
    let found = findings(&lab("quorum", [2], |_| {}, right_leader), &[]);
    assert_eq!(found, [NotTestable, NotTestable, NotTestable, Confirmed, NotTestable, NotTestable]);
}

#[test]
fn runs_without_acknowledged_writes_are_inconclusive() {
    let mut runs: Vec<RunData> = [1, 5].map(|w| RunBuilder::new(w).load(right_leader).build()).into();
    for run in &mut runs {
        for write in &mut run.writes {
            write.outcome = labctl_core::data::WriteOutcome::Failed;
        }
    }
    let found = findings(&figures(&runs), &[]);
    assert_eq!(found, [ClaimFinding::NotTestable; 6]);
}

#[test]
fn quorums_above_n_are_ignored() {
    let mut runs: Vec<RunData> = (1..=5).map(|w| RunBuilder::new(w).load(right_leader).build()).collect();
    runs.push(RunBuilder::new(6).load(|_| LeaderAnswer::after(0)).build());
    let with_six = findings(&figures(&runs), &[]);
    let without = findings(&figures(&runs[..5]), &[]);
    assert_eq!(with_six, without);
}

#[test]
fn a_quorum_at_which_most_writes_failed_is_excluded_from_the_trend() {
    let mut runs: Vec<RunData> = [1, 3, 5].map(|w| RunBuilder::new(w).load(right_leader).build()).into();
    runs[2].writes[1..].iter_mut().for_each(|write| write.outcome = labctl_core::data::WriteOutcome::Failed);
    let found = claims(&figures(&runs), &[]);
    let change = whole_change(&found[RISES]);
    assert_eq!((change.from, change.to, change.direction), (1, 3, Direction::Rise));
    assert_eq!(found[EXTREMES].finding, ClaimFinding::NotTestable);
}

#[test]
fn steps_use_paired_writes() {
    let lab = quorum();
    let claims = claims(&lab, &[]);
    let ClaimEvidence::Steps { steps } = &claims[RISES].evidence else { panic!("{claims:?}") };
    for (step, pair) in steps.iter().zip(lab.steps()) {
        let mean = pair.mean.unwrap();
        assert!(step.is_paired && !step.is_dependent);
        assert!((step.rise.value_ms - mean.value_ms).abs() < 1e-9 && step.rise.interval_ms == mean.interval_ms);
        let independent =
            lab.at(step.to).unwrap().latency.mean.unwrap().above(&lab.at(step.from).unwrap().latency.mean.unwrap());
        assert!(mean.interval_ms.lower > independent.interval_ms.lower);
    }
}

#[test]
fn correlated_latencies_are_inconclusive() {
    let mut lab = quorum();
    lab.runs.drain(..3);
    lab.runs[1].latency.dependence.is_dependent = true;
    let found = claims(&lab, &[]);
    assert_eq!((found[RISES].finding, found[TAILS].finding), (ClaimFinding::NotTestable, ClaimFinding::NotTestable));
    assert_eq!(whole_change(&found[RISES]).direction, Direction::Unknown);
}

#[test]
fn correlation_is_attributed_to_load_only_when_saturated() {
    let mut lab = quorum();
    lab.runs[4].latency.dependence.is_dependent = true;
    assert_correlation(&lab, Correlation::Consecutive);
    let figures =
        FaultFigures { quorum: 5, periods: Vec::new(), met: 40, missed: 0, returned: Vec::new(), leader_loss: None };
    lab.runs[4].faults = Some(crate::FaultReport { figures, writes: Vec::new() });
    assert_correlation(&lab, Correlation::Consecutive);
    lab.runs[4].load.as_mut().unwrap().is_saturated = Some(true);
    assert_correlation(&lab, Correlation::Queueing);
    let driver = lab.runs[4].load.as_mut().unwrap();
    driver.driver = Some(crate::DriverCost {
        cpu_us_per_write: 9.0,
        of_a_processor: 0.1,
        is_bound: false,
        machine_busy: Some(0.9),
        is_machine_saturated: Some(true),
    });
    assert_correlation(&lab, Correlation::Queueing);
    lab.runs[4].overhead.figures.share_of_latency = Some(0.2);
    assert_correlation(&lab, Correlation::BusyMachine);
}

#[track_caller]
fn assert_correlation(lab: &ExperimentFigures, expected: Correlation) {
    let found = claims(lab, &[]);
    assert_eq!(whole_change(&found[EXTREMES]).correlation, Some(expected));
    assert_eq!(
        found[TAILS].grounds,
        Grounds::Tails { obstacle: Some(TailObstacle::Correlated), correlation: Some(expected) }
    );
}

fn whole_change(claim: &Claim) -> crate::LatencyChange {
    let Grounds::Changes { changes, .. } = &claim.grounds else { panic!("{claim:?}") };
    changes[0]
}

fn runs_of(claim: &Claim) -> &[QuorumDivergence] {
    let ClaimEvidence::Divergence { runs } = &claim.evidence else { panic!("{claim:?}") };
    runs
}

#[test]
fn unbounded_intervals_are_reported_as_too_few_samples() {
    let few = |config: &mut Experiment| config.workload.writes = 40.try_into().unwrap();
    let grounds = &claims(&lab("quorum", 1..=5, few, right_leader), &[])[TAILS].grounds;
    assert_eq!(*grounds, Grounds::Tails { obstacle: Some(TailObstacle::TooFewWrites), correlation: None });
}

#[test]
fn the_ordering_claim_is_refuted_by_divergence_but_not_by_message_loss() {
    let ordered = |config: &mut Experiment| config.network.link = Some(LinkOrder::Ordered);
    // With a constant delay, writes arrive in order.
    let same = |config: &mut Experiment| {
        ordered(config);
        config.network.delay = uniform_ms(20, 20).unwrap();
    };
    let claim = |experiment: &ExperimentFigures| claims(experiment, &[]).into_iter().nth(GUARANTEE + 1);
    assert_eq!(claim(&versioned()), None);
    let kept = claim(&lab("ordered", 1..=5, same, right_leader)).unwrap();
    assert_eq!(kept.finding, ClaimFinding::Confirmed);
    std::assert_matches!(&kept.grounds, Grounds::Ordered { guaranteed, is_free: true, .. } if guaranteed.len() == 5);
    // The fixture delays each message independently, which violates the configured link order.
    let broken = claim(&lab("ordered", 1..=5, ordered, right_leader)).unwrap();
    assert_eq!(broken.finding, ClaimFinding::Refuted);
    std::assert_matches!(&broken.grounds, Grounds::Ordered { diverged, is_free: false, .. } if !diverged.is_empty());
    let mut run = RunBuilder::new(1).configure(same).load(right_leader).build();
    run.replication.edit()[7].outcome = labctl_core::data::ReplicationOutcome::Timeout;
    let lost = claim(&figures(&[run])).unwrap();
    assert_eq!(lost.finding, ClaimFinding::NotTestable);
}

#[test]
fn the_model_of_labnode_is_not_evidence_about_another_system() {
    let mut run = RunBuilder::new(5).configure(|config| config.network.order = ReplicationOrder::Version);
    run = run.load(right_leader);
    let mut run = crate::fixture::without_trace(run.build());
    // The followers compare versions, but the configuration does not declare it.
    run.manifest.config.network.order = ReplicationOrder::Arrival;
    run.manifest.system.as_mut().unwrap().capabilities.own_delays = true;
    let mine = figures(&[run]);
    assert_eq!(mine.runs[0].expected, None);
    assert_eq!(findings(&mine, &[quorum()])[BELOW_N..], [ClaimFinding::NotTestable; 3]);
}

/// The claims on one round. The verdict on W = N follows from its finding alone.
pub(crate) fn claims(experiment: &ExperimentFigures, others: &[ExperimentFigures]) -> Vec<Claim> {
    let others: Vec<_> = others.iter().map(|other| AllRounds::without_samples(other, &[])).collect();
    let rounds = AllRounds::without_samples(experiment, &[]);
    let at_n = rounds.convergence().into_iter().find(|finding| finding.quorum == experiment.followers());
    rounds.claims(&others, FullQuorumVerdict::of(at_n.as_ref()))
}
