use labctl_core::config::Experiment;
use labctl_core::model::{Fingerprint, LinkOrder, NodeVersion, Project, ReplicationOrder, uniform_ms};

use super::*;
use crate::fixture::{RunBuilder, right_leader};
use crate::{Correlation, Depth, Exclusion, compare};
use labctl_core::data::LoadCost;

fn runs(seed: u64, configure: impl Fn(&mut Experiment)) -> Vec<RunData> {
    let run = |w| RunBuilder::new(w).configure(|config| config.seed = seed).configure(&configure).load(right_leader);
    (1..=5).map(|w| run(w).build()).collect()
}

fn lab(runs: &[RunData]) -> LabSample {
    let analyzed: Vec<_> = runs.iter().map(|run| RunAnalysis::of(run, Depth::Totals, None)).collect();
    lab_sample(&analyzed, runs.iter().map(sample_of).collect(), None).unwrap()
}

fn changes(before: &[RunData], after: &[RunData]) -> BeforeAfter {
    BeforeAfter::new(&lab(before), &lab(after)).unwrap()
}

fn latency_changes(found: &BeforeAfter) -> Vec<Significance> {
    found.quorums.iter().map(|quorum| quorum.latency).collect()
}

#[test]
fn version_checks_change_only_the_divergence() {
    let (before, after) = (runs(1, |_| {}), runs(2, |config| config.network.order = ReplicationOrder::Version));
    let found = changes(&before, &after);
    let divergence = found.divergence.unwrap();
    assert_eq!(
        (divergence.change, divergence.after),
        (Significance::Fell, DivergentValues { divergent: 0, compared: 250 })
    );
    assert_eq!(changes(&after, &before).divergence.unwrap().change, Significance::Rose);
    assert_eq!(latency_changes(&found), [Significance::WithinChance; 5]);
    let compared = compare(&before, &after).unwrap();
    assert!(found.quorums.iter().zip(&compared.runs).all(|(ours, theirs)| ours.mean == theirs.mean));
}

#[test]
fn longer_delays_raise_the_latency() {
    let (before, after) = (runs(1, |_| {}), runs(2, |config| config.network.delay = uniform_ms(200, 1200).unwrap()));
    assert_eq!(latency_changes(&changes(&before, &after)), [Significance::Rose; 5]);
    assert_eq!(latency_changes(&changes(&after, &before)), [Significance::Fell; 5]);
}

#[test]
fn other_seeds_are_rarely_a_change() {
    let labs: Vec<LabSample> =
        (0..40).map(|seed| lab(&runs(seed, |config| config.workload.writes = 40.try_into().unwrap()))).collect();
    let mut alarms = 0;
    for pair in labs.chunks(2) {
        let found = BeforeAfter::new(&pair[0], &pair[1]).unwrap();
        let mut all = latency_changes(&found).into_iter().chain([found.divergence.unwrap().change]);
        alarms += usize::from(all.any(|change| matches!(change, Significance::Rose | Significance::Fell)));
    }
    assert!(alarms <= 2, "{alarms} of 20");
}

#[test]
fn a_few_values_or_one_key_are_within_chance() {
    let group = |keys, divergent| KeyGroup { keys, compared: 5, divergent };
    let change = |before: &[KeyGroup]| {
        DivergenceChange::new(&[[before.to_vec(), vec![group(50, 0)]]], 0.0, critical_value(6)).unwrap().change
    };
    assert_eq!(change(&[group(50, 0)]), Significance::WithinChance);
    assert_eq!(change(&[group(47, 0), group(3, 1)]), Significance::WithinChance);
    assert_eq!(change(&[group(48, 0), group(2, 5)]), Significance::WithinChance);
    assert_eq!(change(&[group(40, 0), group(10, 1)]), Significance::Fell);
}

#[test]
fn divergence_is_compared_within_each_quorum() {
    let keys = |keys, divergent| vec![KeyGroup { keys, compared: 3, divergent }];
    let change =
        |quorums: &[[Vec<KeyGroup>; 2]]| DivergenceChange::new(quorums, 0.0, critical_value(4)).unwrap().change;
    let none = || [keys(10, 0), keys(10, 0)];
    assert_eq!(change(&[[keys(10, 2), keys(10, 1)], [keys(10, 1), keys(10, 1)], none()]), Significance::Fell);
    assert_eq!(change(&[[keys(10, 2), keys(10, 2)], [keys(10, 0), keys(100, 0)]]), Significance::WithinChance);
}

#[test]
fn the_same_small_change_at_every_quorum_may_come_from_another_seed() {
    let group = |keys, divergent| KeyGroup { keys, compared: 5, divergent };
    let quorums = vec![[vec![group(6, 1), group(4, 0)], vec![group(3, 1), group(7, 0)]]; 5];
    let change = |correlation| DivergenceChange::new(&quorums, correlation, critical_value(6)).unwrap().change;
    assert_eq!([0.0, CORRELATION_BETWEEN_QUORUMS].map(change), [Significance::Fell, Significance::WithinChance]);
}

/// One W whose rounds have these mean latencies, with correlated writes.
fn correlated_lab(template: &LabSample, means_ms: &[u64]) -> LabSample {
    let mut lab = template.clone();
    let quorum = lab.quorums[0].quorum;
    let round = |ms: &u64| RunSample { quorum, latencies_us: vec![TimeSpan::new(ms * 1000); 20], keys: Vec::new() };
    lab.runs = means_ms.iter().map(round).collect();
    lab.quorums[0].usability.correlation = Some(Correlation::Consecutive);
    lab
}

#[test]
fn correlated_writes_are_compared_by_their_rounds() {
    let template = lab(&[RunBuilder::new(1).load(right_leader).build()]);
    let before = correlated_lab(&template, &[800, 820, 840]);
    let found = |after: &LabSample| {
        let changes = BeforeAfter::new(&before, after).unwrap();
        (changes.quorums[0].latency, changes.quorums[0].lacks_rounds, changes.needs_rounds())
    };
    let mut faster = correlated_lab(&template, &[150, 160, 170]);
    assert_eq!(found(&faster), (Significance::Fell, false, false));
    // The 95% interval excludes 0, but there are two tests.
    assert_eq!(found(&correlated_lab(&template, &[745, 765, 785])), (Significance::WithinChance, false, true));
    assert_eq!(found(&correlated_lab(&template, &[150, 160])), (Significance::Inconclusive, true, false));
    faster.quorums[0].was_busy = true;
    assert_eq!(found(&faster), (Significance::Inconclusive, false, false));
}

#[test]
fn rounds_with_one_seed_give_no_interval() {
    let ordered = |config: &mut Experiment| config.network.link = Some(LinkOrder::Ordered);
    let repeated = lab(&vec![RunBuilder::new(1).configure(ordered).load(right_leader).build(); 3]);
    assert_eq!(latency_changes(&BeforeAfter::new(&repeated, &repeated).unwrap()), [Significance::Inconclusive]);
}

#[test]
fn an_unknown_usability_and_unfinished_replication_give_no_verdict() {
    let before = runs(1, |_| {});
    let mut unsettled = before.clone();
    unsettled.iter_mut().for_each(|run| run.manifest.settled = false);
    let mut after = lab(&unsettled);
    after.quorums.clear();
    let found = BeforeAfter::new(&lab(&before), &after).unwrap();
    assert_eq!(
        (found.quorums[0].latency, found.quorums[0].after, found.divergence),
        (Significance::Inconclusive, None, None)
    );
    assert_eq!(BeforeAfter::new(&lab(&before[..2]), &lab(&before[2..])), None);
}

/// Whether `--before` and `compare` give an interval for the change at each W. They must agree, in both directions.
fn has_intervals(before: &[RunData], after: &[RunData]) -> Vec<bool> {
    let found: Vec<bool> =
        changes(before, after).quorums.iter().map(|row| row.mean.interval_ms.lower.is_some()).collect();
    assert!(
        changes(after, before).quorums.iter().map(|row| row.latency != Significance::Inconclusive).eq(found.clone())
    );
    assert!(
        compare(before, after).unwrap().runs.iter().map(|run| run.mean.interval_ms.lower.is_some()).eq(found.clone())
    );
    found
}

#[test]
fn failed_writes_are_no_gain_in_latency() {
    let (before, mut after) = (runs(1, |_| {}), runs(2, |_| {}));
    let slow = after[3].writes.iter_mut().filter(|write| write.latency_us > TimeSpan::new(600_000));
    let failed = slow.map(|write| write.outcome = WriteOutcome::Failed).count() as u64;
    assert_eq!(has_intervals(&before, &after), [true, true, true, false, true]);
    let row = changes(&before, &after).quorums[3];
    assert_eq!(row.usability.unwrap().exclusion, Some(Exclusion::MostFailed));
    assert_eq!(row.failed_writes, [Some(0), Some(failed)]);
}

#[test]
fn a_busy_machine_hides_a_change_in_latency_but_not_version_checks() {
    let (mut before, after) = (runs(1, |_| {}), runs(2, |config| config.network.order = ReplicationOrder::Version));
    for run in &mut before {
        run.manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::new(1), machine_busy: Some(1.0) });
    }
    before[1].writes.iter_mut().for_each(|write| write.latency_us += TimeSpan::new(200_000));
    assert_eq!(has_intervals(&before, &after), [true, false, true, true, true]);
    let found = changes(&before, &after);
    assert_eq!(found.quorums[1].usability.unwrap().correlation, Some(Correlation::BusyMachine));
    assert_eq!((found.was_busy, found.divergence.unwrap().change), ([true, false], Significance::Fell));
    assert!(!found.needs_rounds());
}

#[test]
fn labs_that_show_no_change_need_more_rounds() {
    let few = |config: &mut Experiment| config.workload.writes = 8.try_into().unwrap();
    assert_eq!(has_intervals(&runs(1, few), &runs(2, few)), [false; 5]);
    assert!(changes(&runs(1, few), &runs(2, few)).needs_rounds());
}

#[test]
fn a_declared_order_is_no_other_condition_for_a_users_node() {
    let with_code = |mut runs: Vec<RunData>, sum: &str| {
        let fingerprint = Some(Fingerprint::new([("node.py".to_owned(), sum.to_owned())].into()));
        let version = NodeVersion { fingerprint, revisions: None };
        runs[0].manifest.project = Some(Project { version, ..Project::default() });
        runs[0].manifest.config.system.kind = "http".to_owned().try_into().unwrap();
        runs
    };
    let (before, after) = (runs(1, |_| {}), runs(1, |config| config.network.order = ReplicationOrder::Version));
    assert!(changes(&before, &after).other_conditions[0].contains("network.order"));
    let found = changes(&with_code(before, "1"), &with_code(after, "2"));
    assert_eq!((found.changed_files, found.other_conditions), (Some(["node.py".to_owned()].into()), vec![]));
}

#[test]
fn another_binary_is_a_change_of_the_code() {
    let [before, after] = ["1", "2"].map(|sum| {
        let mut runs = runs(1, |_| {});
        runs[0].manifest.node_sha256 = Some(sum.to_owned());
        runs
    });
    let found = changes(&before, &after);
    assert_eq!((found.has_other_binary, found.other_conditions), (true, vec![]));
}
