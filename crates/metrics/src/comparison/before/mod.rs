//! Compares a lab with an earlier one, and decides which changes are beyond chance.
//!
//! Each W has a test of its mean latency, and all W share one test of divergence. The significance level is divided among
//! these tests (Bonferroni), so that at most 5% of the edits that change nothing appear to change something.
//!
//! The earlier lab's runs may be gone when the report is rendered again, so its sample also saves the decision on whether
//! its latencies are usable. A W whose latencies are unusable in either lab has no test. The test of divergence needs no
//! latencies, so it also applies on a busy machine. If writes are correlated, the means of the rounds are the samples.

use std::collections::{BTreeMap, BTreeSet};

use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{
    Conditions, Correlation, Exclusion, KeyGroup, LabSample, Manifest, Marks, QuorumSample, RunData, RunSample,
    SavedGrade, Usability, WriteOutcome,
};
use labctl_core::model::{Micros, Quorum, SystemName, TimeSpan};
use statrs::distribution::{ContinuousCDF as _, Normal};

use super::data_sets::{Shift, mean_shift};
use crate::consistency::{RunConsistency, pairs};
use crate::latency::distribution::cut_off_us;
use crate::latency::usability::{failed_writes, has_repeated_delays, usability};
use crate::run::RunAnalysis;
use crate::statistics::descriptive::{CONFIDENCE, Interval, Mean, Sample};
use crate::{DivergentValues, LEAST_ROUNDS};

#[cfg(test)]
mod tests;

/// The runs of one round share their delays, so their divergence is correlated between any two W. In simulations of the
/// default lab with three and five followers, the coefficient is about 1/3.
const CORRELATION_BETWEEN_QUORUMS: f64 = 0.4;

/// The comparison of the present lab with an earlier one, over all rounds of each.
#[derive(Debug, Clone, PartialEq)]
pub struct BeforeAfter {
    /// The files, masked values and images that differ. `None` if none is known to, and a lab did not record its code.
    pub changed_files: Option<BTreeSet<String>>,
    /// Whether the labs ran different builds of labnode.
    pub has_other_binary: bool,
    /// How the earlier lab's conditions differ. If they do, no change can be attributed to the code.
    pub other_conditions: Vec<String>,
    /// Whether the machine was busy in the earlier lab, and in the present one.
    pub was_busy: [bool; 2],
    /// The grade and the integration tests of the earlier lab, and of the present one.
    pub marks: [Marks; 2],
    /// The quorums of both labs, in ascending order.
    pub quorums: Vec<QuorumChange>,
    /// The change in divergence, at the quorums for which both labs have a count. `None` if there is none.
    pub divergence: Option<DivergenceChange>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct QuorumChange {
    pub quorum: u32,
    /// The mean latency before (left) and after (right).
    pub mean: Shift,
    pub latency: Significance,
    /// The usability of both labs' latencies. `None` if the earlier lab was saved without it.
    pub usability: Option<Usability>,
    /// Whether the latency is inconclusive only because correlated writes need more rounds.
    pub lacks_rounds: bool,
    /// The failed writes before and after.
    pub failed_writes: [Option<u64>; 2],
    /// `None` unless every round has a count.
    pub before: Option<DivergentValues>,
    pub after: Option<DivergentValues>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct DivergenceChange {
    pub before: DivergentValues,
    pub after: DivergentValues,
    pub change: Significance,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Significance {
    Rose,
    Fell,
    WithinChance,
    /// The latencies are not known to be usable.
    Inconclusive,
}

/// Reduces a run to the measurements that [`BeforeAfter`] needs.
pub fn sample_of(run: &RunData) -> RunSample {
    let mut by_key: BTreeMap<&str, (u16, u16)> = BTreeMap::new();
    if RunConsistency::without_matches(run).finding.missing.is_none() {
        for pair in pairs(&run.settled) {
            let (compared, divergent) = by_key.entry(pair.key).or_default();
            *compared += 1;
            *divergent += u16::from(!pair.matches);
        }
    }
    let mut groups: BTreeMap<(u16, u16), u32> = BTreeMap::new();
    for counts in by_key.into_values() {
        *groups.entry(counts).or_default() += 1;
    }
    RunSample {
        quorum: run.manifest.quorum,
        latencies_us: if cut_off_us(run).is_empty() { acknowledged_latencies(run) } else { Vec::new() },
        keys: groups.into_iter().map(|((compared, divergent), keys)| KeyGroup { keys, compared, divergent }).collect(),
    }
}

/// Joins the samples of a lab with the analysis of the same runs. Returns `None` if there are no runs.
pub fn lab_sample(runs: &[RunAnalysis], samples: Vec<RunSample>, grade: Option<&SavedGrade>) -> Option<LabSample> {
    let mut quorums = Vec::new();
    for quorum in quorums_of(&samples) {
        let rounds: Vec<&RunAnalysis> = runs.iter().filter(|run| run.manifest.quorum == quorum).collect();
        let was_busy = rounds.iter().any(|run| run.was_disturbed() || run.distortion.is_some());
        let mut usability = usability(&rounds);
        // The samples have no seeds, and this reason also rules out an interval from the means of the rounds.
        if has_repeated_delays(&rounds) && usability.correlation > Some(Correlation::BusyMachine) {
            usability.correlation = Some(Correlation::RepeatedSeed);
        }
        quorums.push(QuorumSample { quorum, failed_writes: failed_writes(&rounds), was_busy, usability });
    }
    let tests = Manifest::newest_tests(runs.iter().filter(|run| run.round == 1).map(|run| &run.manifest));
    let marks = Marks {
        score: grade.and_then(|grade| grade.score),
        tests: tests.iter().flat_map(|tests| &tests.results).map(|result| (result.test, result.outcome)).collect(),
    };
    Some(LabSample::new(&runs.first()?.manifest, samples, quorums, marks))
}

fn acknowledged_latencies(run: &RunData) -> Vec<TimeSpan> {
    run.writes.iter().filter(|write| write.outcome == WriteOutcome::Ok).map(|write| write.latency_us).collect()
}

impl BeforeAfter {
    /// Returns `None` if the labs have no W in common.
    pub fn new(before: &LabSample, after: &LabSample) -> Option<Self> {
        let (earlier, present) = (before.first_run(), after.first_run());
        let common: Vec<Quorum> = quorums_of(&before.runs).intersection(&quorums_of(&after.runs)).copied().collect();
        let tests = common.len() + 1;
        let mut quorums = Vec::new();
        let mut keys = Vec::new();
        for quorum in common {
            let [left, right] = [before, after].map(|lab| pooled(lab, quorum));
            let [left_us, right_us] = [&left, &right].map(latencies_us);
            let findings = [before, after].map(|lab| lab.quorums.iter().find(|found| found.quorum == quorum));
            let usability = findings[0].zip(findings[1]).map(|(old, new)| old.usability.and(new.usability));
            let lacks_interval = usability.is_none_or(|usability| usability.obstacle().is_some());
            let mut mean = mean_shift(&left_us, &right_us, lacks_interval, earlier.seed, quorum);
            let mut latency = latency_change(&mean, critical_value(tests));
            let compares_rounds = lacks_interval && findings.iter().all(|found| found.is_some_and(has_usable_rounds));
            if compares_rounds {
                (mean.interval_ms, latency) = change_between_rounds([before, after], quorum, &mean, tests)
                    .unwrap_or((Interval::OPEN, Significance::Inconclusive));
            }
            quorums.push(QuorumChange {
                quorum: quorum.get(),
                mean,
                latency,
                usability,
                lacks_rounds: compares_rounds && latency == Significance::Inconclusive,
                failed_writes: findings.map(|found| Some(found?.failed_writes)),
                before: DivergentValues::of(&left.keys),
                after: DivergentValues::of(&right.keys),
            });
            if !left.keys.is_empty() && !right.keys.is_empty() {
                keys.push([left.keys, right.keys]);
            }
        }
        if quorums.is_empty() {
            return None;
        }
        let changed = present.node_version().differences(earlier.node_version());
        let has_code = earlier.fingerprint().is_some() && present.fingerprint().is_some();
        // Another binary is a change of the code, or irrelevant.
        let [old, new] = [&earlier, &present].map(|run| Conditions::new(&run.config, &run.backend.name, None));
        let mut other_conditions = old.differences(&new);
        if earlier.host != present.host {
            other_conditions.push("another machine".to_owned());
        }
        // The chance in delays that both labs share is no part of their difference.
        let has_same_delays = earlier.seed == present.seed && before.runs.len() == after.runs.len();
        let correlation = if has_same_delays { 0.0 } else { CORRELATION_BETWEEN_QUORUMS };
        Some(Self {
            changed_files: if has_code || !changed.is_empty() { Some(changed) } else { None },
            has_other_binary: has_other_binary(&earlier, &present),
            other_conditions,
            was_busy: [before, after].map(|lab| lab.quorums.iter().any(|found| found.was_busy)),
            marks: [before, after].map(|lab| lab.marks.clone()),
            quorums,
            divergence: DivergenceChange::new(&keys, correlation, critical_value(tests)),
        })
    }

    /// Whether more writes could show a change that these labs do not.
    pub fn needs_rounds(&self) -> bool {
        if let Some(DivergenceChange { before, after, change: Significance::WithinChance }) = self.divergence
            && before.divergent * after.compared != after.divergent * before.compared
        {
            return true;
        }
        let latency = self.quorums.iter().map(|row| row.latency);
        let mut all = latency.chain(self.divergence.map(|divergence| divergence.change));
        !all.any(|change| matches!(change, Significance::Rose | Significance::Fell))
            && self.quorums.iter().any(QuorumChange::gains_from_writes)
    }
}

impl QuorumChange {
    fn gains_from_writes(&self) -> bool {
        self.latency == Significance::WithinChance
            || self.usability.is_some_and(|usability| usability.exclusion == Some(Exclusion::TooFewWrites))
    }
}

/// Whether the rounds are independent samples, even if the writes within them are not.
fn has_usable_rounds(found: &QuorumSample) -> bool {
    let Usability { exclusion, correlation } = found.usability;
    !found.was_busy
        && exclusion.is_none()
        && matches!(correlation, None | Some(Correlation::Queueing | Correlation::Consecutive))
}

/// Welch's 95% interval and test of the change, with one sample per round. `None` if a lab has too few rounds.
fn change_between_rounds(
    labs: [&LabSample; 2],
    quorum: Quorum,
    mean: &Shift,
    tests: usize,
) -> Option<(Interval, Significance)> {
    let before = mean_of_rounds(labs[0], quorum)?;
    let after = mean_of_rounds(labs[1], quorum)?;
    let difference_ms = mean.difference_ms?;
    let interval = Interval::around(difference_ms, after.welch_half_width_ms(&before, 1));
    Some((interval, Significance::of(difference_ms, after.welch_half_width_ms(&before, tests)?)))
}

fn mean_of_rounds(lab: &LabSample, quorum: Quorum) -> Option<Mean> {
    let mut means = Vec::new();
    for run in lab.runs.iter().filter(|run| run.quorum == quorum) {
        let mean_ms = run.latencies_us.iter().copied().collect::<Sample>().mean_ms()?;
        means.push(Micros::new((mean_ms * 1000.0).round() as i64));
    }
    if means.len() < LEAST_ROUNDS { None } else { Sample::from_iter(means).mean() }
}

fn quorums_of(runs: &[RunSample]) -> BTreeSet<Quorum> {
    runs.iter().map(|run| run.quorum).collect_btree()
}

fn latencies_us(run: &RunSample) -> Vec<Micros> {
    run.latencies_us.iter().map(|latency| Micros::from(*latency)).collect()
}

/// Joins the rounds of one W. A result that one round lacks is unknown for all of them.
fn pooled(lab: &LabSample, quorum: Quorum) -> RunSample {
    let rounds: Vec<&RunSample> = lab.runs.iter().filter(|run| run.quorum == quorum).collect();
    let mut pooled = RunSample { quorum, latencies_us: Vec::new(), keys: Vec::new() };
    if rounds.iter().all(|run| !run.latencies_us.is_empty()) {
        pooled.latencies_us.extend(rounds.iter().flat_map(|run| &run.latencies_us));
    }
    if rounds.iter().all(|run| !run.keys.is_empty()) {
        pooled.keys.extend(rounds.iter().flat_map(|run| &run.keys));
    }
    pooled
}

/// The number of standard errors that one of `tests` two-sided tests requires.
fn critical_value(tests: usize) -> f64 {
    Normal::standard().inverse_cdf(1.0 - (1.0 - CONFIDENCE) / 2.0 / tests as f64)
}

/// Widens the 95% confidence interval of the difference to `critical` standard errors.
fn latency_change(mean: &Shift, critical: f64) -> Significance {
    let (Some(difference), Some(lower), Some(upper)) =
        (mean.difference_ms, mean.interval_ms.lower, mean.interval_ms.upper)
    else {
        return Significance::Inconclusive;
    };
    let half_width = if difference > 0.0 { difference - lower } else { upper - difference };
    Significance::of(difference, half_width * critical / critical_value(1))
}

impl Significance {
    /// `margin` is the largest difference that chance explains.
    fn of(difference: f64, margin: f64) -> Self {
        if difference.abs() <= margin.max(0.0) {
            Self::WithinChance
        } else if difference > 0.0 {
            Self::Rose
        } else {
            Self::Fell
        }
    }
}

impl DivergentValues {
    fn of(groups: &[KeyGroup]) -> Option<Self> {
        let compared = groups.iter().map(|group| u64::from(group.keys) * u64::from(group.compared)).sum();
        let divergent = groups.iter().map(|group| u64::from(group.keys) * u64::from(group.divergent)).sum();
        if compared == 0 { None } else { Some(Self { divergent, compared }) }
    }
}

impl DivergenceChange {
    /// A permutation test of the share of divergent followers per key, in its normal approximation. The keys are the
    /// samples, because one race can affect every follower's value of a key. `quorums` has the keys of both labs at each W.
    ///
    /// Keys are permuted only within one W, because the effect of W is neither noise nor a change. See Mantel, "Chi-square
    /// tests with one degree of freedom", Journal of the American Statistical Association 58 (1963), 690-700.
    fn new(quorums: &[[Vec<KeyGroup>; 2]], correlation: f64, critical: f64) -> Option<Self> {
        let mut excess = 0.0;
        let mut errors = Vec::new();
        let mut smallest_step: f64 = 1.0;
        for [before, after] in quorums {
            let all = [&before[..], after].concat();
            let mean = mean_of(&all, |share| share);
            let weight = key_count(before) * key_count(after) / (key_count(&all) - 1.0);
            excess += key_count(after) * (mean_of(after, |share| share) - mean);
            errors.push((weight * mean_of(&all, |share| (share - mean).powi(2))).sqrt());
            smallest_step = smallest_step.min(key_count(&all) / DivergentValues::of(&all)?.compared as f64);
        }
        let [before, after] = [0, 1].map(|lab| Vec::from_iter(quorums.iter().flat_map(|keys| &keys[lab]).copied()));
        let squares: f64 = errors.iter().map(|error| error.powi(2)).sum();
        let variance = (1.0 - correlation) * squares + correlation * errors.iter().sum::<f64>().powi(2);
        // The continuity correction is half of the difference that one value makes.
        let change = Significance::of(excess, critical * variance.sqrt() + smallest_step / 2.0);
        Some(Self { before: DivergentValues::of(&before)?, after: DivergentValues::of(&after)?, change })
    }
}

fn key_count(groups: &[KeyGroup]) -> f64 {
    groups.iter().map(|group| f64::from(group.keys)).sum()
}

/// The mean over all keys of a function of the key's share of divergent values.
fn mean_of(groups: &[KeyGroup], function: impl Fn(f64) -> f64) -> f64 {
    let mut total = 0.0;
    for group in groups {
        total += f64::from(group.keys) * function(f64::from(group.divergent) / f64::from(group.compared));
    }
    total / key_count(groups)
}

/// The manifest of another system records labctl's own binary, which is not the measured code.
fn has_other_binary(earlier: &Manifest, present: &Manifest) -> bool {
    let are_recorded = earlier.node_sha256.is_some() && present.node_sha256.is_some();
    present.system_name() == SystemName::LABNODE && are_recorded && earlier.node_sha256 != present.node_sha256
}
