//! Metrics that combine the runs of one experiment.

use std::cmp::Reverse;

use serde::Serialize;

use crate::comparison::paired::{Pairable, Paired, paired, same_writes};
use crate::run::RunAnalysis;
use crate::statistics::descriptive::Interval;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::model::{SystemFacts, SystemName};

/// The runs of one experiment, by quorum.
#[derive(Debug, Clone)]
pub struct ExperimentFigures {
    pub name: ExperimentName,
    /// The configuration of the first run that has the largest follower count.
    pub config: Experiment,
    /// The system under test. `None` in schema 1, where it is always labnode.
    pub system: Option<SystemFacts>,
    /// The metrics of each run, sorted by quorum.
    pub runs: Vec<RunAnalysis>,
    /// The paired comparison of every two runs, sorted by the lower and then the higher quorum.
    pub paired: Vec<Paired>,
    /// The latency added per acknowledgement, if it can be estimated.
    pub cost_per_ack: Option<CostPerAck>,
}

/// The latency added per acknowledgement between the lowest and the highest quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct CostPerAck {
    /// The lowest measured W between 1 and N.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub from: u32,
    /// The highest measured W between 1 and N.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub to: u32,
    /// The number of writes acknowledged with identical delays at all of these quorums. Every statistic uses these
    /// writes, so the mean is between `least_ms` and `most_ms`.
    pub n: u64,
    /// The mean increase per acknowledgement, in milliseconds.
    pub mean_ms: f64,
    /// The 95% confidence interval of the mean.
    pub interval_ms: Interval,
    /// The smallest increase per acknowledgement between adjacent quorums, in milliseconds.
    pub least_ms: f64,
    /// The largest increase per acknowledgement between adjacent quorums, in milliseconds.
    pub most_ms: f64,
    /// The predicted mean increase, in milliseconds.
    pub predicted_ms: Option<f64>,
}

impl CostPerAck {
    /// `runs` must be sorted by quorum. Returns `None` if no write had the same delays in all runs, or if latencies at
    /// the lowest or highest W are correlated.
    fn estimate(runs: &[&Pairable], figures: &[RunAnalysis]) -> Option<Self> {
        let (first, last) = (runs.first()?, runs.last().filter(|_| runs.len() > 1)?);
        let (from, to) = (first.quorum, last.quorum);
        let at = |quorum: u32| figures.iter().find(|run| run.quorum == quorum);
        if [from, to].into_iter().filter_map(at).any(|run| run.latency.dependence.is_dependent) {
            return None;
        }
        let writes = same_writes(runs);
        let cost = |from: &Pairable, to: &Pairable| {
            let mean = Paired::between_filtered(from, to, |write| writes.contains(&write)).mean?;
            Some((mean, f64::from(to.quorum - from.quorum)))
        };
        let steps = runs.array_windows().filter_map(|&[lower, higher]| cost(lower, higher));
        let costs: Vec<f64> = steps.map(|(mean, acks)| mean.value_ms / acks).collect();
        let (mean, acks) = cost(first, last)?;
        let predicted_ms = |quorum| Some(at(quorum)?.latency.predicted?.mean_ms);
        Some(Self {
            from,
            to,
            n: mean.n,
            mean_ms: mean.value_ms / acks,
            interval_ms: Interval {
                lower: mean.interval_ms.lower.map(|end_ms| end_ms / acks),
                upper: mean.interval_ms.upper.map(|end_ms| end_ms / acks),
            },
            least_ms: costs.iter().copied().reduce(f64::min)?,
            most_ms: costs.into_iter().reduce(f64::max)?,
            predicted_ms: predicted_ms(from).zip(predicted_ms(to)).map(|(from, to)| (to - from) / acks),
        })
    }
}

/// Takes the writes of every round at the W of `first`. A round that repeats a seed repeats its delays, so it is omitted.
fn take_pairable(first: &mut RunAnalysis, later: &mut [RunAnalysis]) -> Option<Pairable> {
    let mut all = first.pairable.take()?;
    let mut seeds = vec![first.manifest.seed];
    for run in later.iter_mut().filter(|run| run.quorum == first.quorum) {
        let round = run.pairable.take()?;
        if !seeds.contains(&run.manifest.seed) {
            seeds.push(run.manifest.seed);
            all.append(&round, u64::from(run.round - 1) * u64::from(run.manifest.config.workload.writes.get()));
        }
    }
    Some(all)
}

impl ExperimentFigures {
    /// Combines the analyzed runs of one round.
    pub fn from_runs(runs: Vec<RunAnalysis>) -> Option<Self> {
        Self::from_rounds(runs, &mut [])
    }

    /// Like [`Self::from_runs`], but the paired comparisons also take the writes of the `later` rounds.
    pub(crate) fn from_rounds(mut runs: Vec<RunAnalysis>, later: &mut [RunAnalysis]) -> Option<Self> {
        runs.sort_by_key(|run| run.quorum);
        let pairable: Option<Vec<Pairable>> = runs.iter_mut().map(|run| take_pairable(run, later)).collect();
        let pairable = pairable.unwrap_or_default();
        let first = &runs.first()?.manifest;
        let largest = runs.iter().map(|run| &run.manifest.config).min_by_key(|config| Reverse(config.followers))?;
        let within: Vec<&Pairable> =
            pairable.iter().filter(|run| (1..=largest.followers.get()).contains(&run.quorum)).collect();
        let predicted_ms = runs.iter().filter_map(|run| Some((run.quorum, run.latency.predicted?.mean_ms)));
        Some(Self {
            name: first.experiment.clone(),
            config: largest.clone(),
            system: first.system.clone(),
            paired: paired(&pairable, &predicted_ms.collect()),
            cost_per_ack: CostPerAck::estimate(&within, &runs),
            runs,
        })
    }

    /// The paired comparison of two quorums.
    pub fn pair(&self, from: u32, to: u32) -> Option<&Paired> {
        self.paired.iter().find(|pair| (pair.from, pair.to) == (from, to))
    }

    /// The paired comparisons of adjacent quorums.
    pub fn steps(&self) -> impl Iterator<Item = &Paired> {
        self.runs.array_windows().filter_map(|[lower, higher]| self.pair(lower.quorum, higher.quorum))
    }

    /// The name of the measured system.
    pub fn system_name(&self) -> &str {
        self.system.as_ref().map_or(SystemName::LABNODE, |system| &system.name)
    }

    /// N.
    pub fn followers(&self) -> u32 {
        self.config.followers.get()
    }
}

#[cfg(test)]
mod tests {
    use labctl_core::data::RunData;

    use super::*;
    use crate::fixture::RunBuilder;

    #[test]
    fn runs_are_sorted_by_quorum() {
        let runs: Vec<RunData> = [5, 1, 3].map(|w| RunBuilder::new(w).write_with_delays(0, 9, &[1; 5]).build()).into();
        let figures = ExperimentFigures::of(&runs).unwrap();
        assert_eq!(figures.runs.iter().map(|run| run.quorum).collect::<Vec<_>>(), [1, 3, 5]);
        assert_eq!(figures.at(3).map(|run| run.quorum), Some(3));
        assert_eq!((figures.at(2).is_none(), figures.followers()), (true, 5));
        assert_eq!(figures.runs[0].expected.as_ref().map(|expected| expected.trials), Some(2_000));
    }

    #[test]
    fn cost_per_acknowledgement_uses_paired_differences() {
        // The steps from W = 1 add 100, 250 and 10 ms. W = 0 is excluded because it waits for no acknowledgement.
        let latency_us = [1_000, 101_000, 201_000, 451_000, 461_000];
        let run = |w: u32| {
            let latency = |write: u64| latency_us[w as usize] + write % 2 * 20_000 * u64::from(w);
            (0..40).fold(RunBuilder::new(w), |run, i| run.write_with_delays(i, latency(i), &[1; 5])).build()
        };
        let runs: Vec<RunData> = [0, 1, 2, 3, 4].map(run).into();
        let cost = |runs: &[RunData]| ExperimentFigures::with_trials(runs, |_| None).unwrap().cost_per_ack;
        let single_quorum = cost(&runs[..2]);
        let cost = cost(&runs).unwrap();
        assert_eq!((cost.from, cost.to, cost.n), (1, 4, 40));
        assert_eq!((cost.mean_ms, cost.least_ms, cost.most_ms), (130.0, 20.0, 260.0));
        assert!(cost.interval_ms.lower.unwrap() < 130.0 && cost.predicted_ms.is_some());
        assert_eq!(single_quorum, None);
    }

    #[test]
    fn the_mean_cost_is_between_the_smallest_and_largest_step() {
        // Each step costs the even writes 100 ms and the odd ones 10 ms; no odd one is acknowledged at W = 3.
        let latency =
            |w: u32, write: u64| 1_000 + u64::from(w) * if write.is_multiple_of(2) { 100_000 } else { 10_000 };
        let run = |w: u32| {
            let mut run =
                (0..40).fold(RunBuilder::new(w), |run, i| run.write_with_delays(i, latency(w, i), &[1; 5])).build();
            let odd = run.writes.iter_mut().filter(|row| w == 3 && row.write.get() % 2 == 1);
            odd.for_each(|row| row.outcome = labctl_core::data::WriteOutcome::Failed);
            run
        };
        let runs: Vec<RunData> = [1, 2, 3].map(run).into();
        let cost = ExperimentFigures::with_trials(&runs, |_| None).unwrap().cost_per_ack.unwrap();
        assert_eq!((cost.n, cost.mean_ms, cost.least_ms, cost.most_ms), (20, 100.0, 100.0, 100.0));
    }

    #[test]
    fn without_a_run_there_is_no_experiment() {
        assert!(ExperimentFigures::of([]).is_none());
    }
}
