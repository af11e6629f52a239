//! Combines the analyzed runs of an experiment into an [`ExperimentAnalysis`].

use std::iter;

use labctl_core::config::{Experiment, Pacing};
use labctl_core::data::{LeftOut, OneKey, SavedGrade};
use labctl_core::model::ReplicationOrder;

use super::limits::check_limits;
use super::summary::summarize;
use super::{Causes, ComparedExperiment, ExperimentAnalysis, decline, origin};
use crate::{
    AllRounds, BeforeAfter, Expected, ExperimentFigures, JudgedQuorums, LatencySamples, RunAnalysis, SideBySide,
    SteadyLoad,
};

/// The input of an [`ExperimentAnalysis`].
#[derive(Debug, Default)]
pub struct AnalyzedRuns {
    /// The runs of every round, from [`RunAnalysis::for_report`].
    pub runs: Vec<RunAnalysis>,
    /// The runs of each other experiment, from [`RunAnalysis::for_comparison`].
    pub others: Vec<Vec<RunAnalysis>>,
    pub left_out: Vec<LeftOut>,
    pub one_key: Option<OneKey>,
    pub grade: Option<SavedGrade>,
    pub before: Option<BeforeAfter>,
    /// The smallest W at which a system other than labnode is documented to lose no acknowledged write.
    pub none_lost_from: Option<u32>,
    /// The experiment as it is configured now, so that changing a limit needs no new run.
    pub configured: Option<Experiment>,
}

/// The runs of one experiment, by round.
struct Rounds {
    first: ExperimentFigures,
    later: Vec<RunAnalysis>,
    /// The runs of the first round whose W exceeds the number of followers.
    unreachable: Vec<LeftOut>,
}

impl ExperimentAnalysis {
    /// Returns `None` if the first round has no run.
    pub fn new(input: AnalyzedRuns) -> Option<Self> {
        let own = Rounds::new(input.runs)?;
        let others: Vec<Rounds> = input.others.into_iter().filter_map(Rounds::new).collect();
        let mut analysis = Self::combine(&own, &others, input.one_key);
        for run in analysis.runs.iter_mut().chain(&mut analysis.rounds) {
            run.apply_guarantee(input.none_lost_from);
        }
        analysis.none_lost_from = input.none_lost_from;
        analysis.left_out = [input.left_out, own.unreachable].concat();
        analysis.rows = summarize(&analysis);
        if let Some(configured) = &input.configured {
            analysis.limits = check_limits(&analysis, configured);
        }
        for run in analysis.runs.iter_mut().chain(&mut analysis.rounds) {
            run.samples = LatencySamples::default();
        }
        analysis.grade = input.grade;
        analysis.before = input.before;
        analysis.configured = input.configured;
        Some(analysis)
    }

    /// Draws the conclusions that depend on the runs alone.
    fn combine(own: &Rounds, others: &[Rounds], one_key: Option<OneKey>) -> Self {
        let Rounds { first, later, .. } = own;
        let all_rounds = AllRounds::new(first, later);
        let experiments: Vec<&ExperimentFigures> = iter::once(own).chain(others).map(|rounds| &rounds.first).collect();
        let mut systems = vec![first];
        systems.extend(others.iter().map(|other| &other.first).filter(|other| first.is_comparable(other)));
        if systems.len() == 1 {
            systems.clear();
        }
        let mut all_runs: Vec<&RunAnalysis> = experiments.iter().flat_map(|experiment| &experiment.runs).collect();
        all_runs.extend(iter::once(own).chain(others).flat_map(|rounds| &rounds.later));
        let mut compared = Vec::new();
        if !others.is_empty() {
            compared.extend(
                iter::once(own).chain(others).map(|rounds| ComparedExperiment::new(&rounds.first, &rounds.later)),
            );
        }
        let convergence = all_rounds.convergence();
        let has_reordering = first.runs.len() > 1 && convergence.iter().any(|finding| finding.causes.reordered > 0);
        let mut causes = Causes::new(&all_rounds);
        let mut analysis = Self {
            experiment: first.name.clone(),
            runs: first.runs.iter().map(without_pairs).collect(),
            rounds: later.iter().map(without_pairs).collect(),
            paired: first.steps().cloned().collect(),
            cost_per_ack: first.cost_per_ack,
            diagnoses: causes.diagnose(&all_rounds.runs().collect::<Vec<_>>(), &convergence),
            experiments: compared,
            side_by_side: SideBySide::of(&systems, &all_runs),
            latencies: all_rounds.latencies().to_vec(),
            latency_trend: all_rounds.latency_trend(),
            with_version_checks: if has_reordering { with_version_checks(&first.runs) } else { Vec::new() },
            one_key: if first.runs.iter().any(RunAnalysis::is_append_log) { None } else { one_key },
            simulations: origin::simulations(experiments.iter().copied()),
            convergence,
            causes,
            claims: Vec::new(),
            steady: None,
            race: None,
            none_lost_from: None,
            limits: JudgedQuorums::default(),
            rows: Vec::new(),
            left_out: Vec::new(),
            grade: None,
            before: None,
            configured: None,
        };
        let others: Vec<_> =
            others.iter().map(|other| AllRounds::without_samples(&other.first, &other.later)).collect();
        analysis.claims = all_rounds.claims(&others, analysis.verdicts().full_quorum);
        analysis.steady = analysis.steady_load(&first.config);
        if analysis.has_race() && !analysis.is_nothing_written() {
            // Below W = N, an older value may also be due to a write that was never sent.
            let is_ambiguous = analysis.raced_within_quorum() > 0;
            let races = analysis.all_rounds().filter_map(|run| run.race.as_ref());
            let races = races.filter(|race| !is_ambiguous || race.was_overwritten || race.quorum == first.followers());
            analysis.race = races.min_by_key(|race| !race.was_overwritten).cloned();
        }
        analysis
    }

    /// Simulates a constant write rate, if the falling rate may explain why divergence fell as W increased.
    fn steady_load(&self, config: &Experiment) -> Option<SteadyLoad> {
        let only_reordering = self.convergence.iter().all(|finding| finding.causes.reordered == finding.causes.total());
        // Batches are bursts, so evenly spaced writes at the same mean rate would be another workload.
        if config.workload.pacing != Pacing::Window || !only_reordering || decline(&self.convergence).is_none() {
            return None;
        }
        let first = self.runs.first().filter(|first| first.expected.is_some())?;
        SteadyLoad::of(config, self.completion_rate(first.quorum)?)
    }
}

impl Rounds {
    /// Leaves out the runs whose W exceeds the follower count, unless no other run remains. Returns `None` if the first round
    /// has no run.
    fn new(runs: Vec<RunAnalysis>) -> Option<Self> {
        let (first, mut later): (Vec<_>, Vec<_>) = runs.into_iter().partition(|run| run.round == 1);
        later.sort_by_key(|run| (run.round, run.quorum));
        let has_reachable = first.iter().any(|run| run.quorum <= run.followers());
        let (first, unreachable): (Vec<_>, Vec<_>) =
            first.into_iter().partition(|run| !has_reachable || run.quorum <= run.followers());
        let unreachable = unreachable.iter().map(|run| LeftOut::Unreachable {
            quorum: run.manifest.quorum,
            followers: run.followers(),
            acknowledged: run.latency.n,
        });
        Some(Self {
            first: ExperimentFigures::from_rounds(first, &mut later)?,
            later,
            unreachable: unreachable.collect(),
        })
    }
}

fn without_pairs(run: &RunAnalysis) -> RunAnalysis {
    RunAnalysis { pairable: None, ..run.clone() }
}

/// Simulates labnode with version checks at each W that the model applies to.
fn with_version_checks(runs: &[RunAnalysis]) -> Vec<(u32, f64)> {
    let mut means = Vec::new();
    for run in runs {
        let Some(expected) = &run.expected else { continue };
        let mut config = run.manifest.config.clone();
        config.network.order = ReplicationOrder::Version;
        // A mean needs fewer trials than the probability that `expected` estimates.
        let simulated = Expected::simulate(&config, run.manifest.quorum, expected.trials / 10);
        means.push((run.quorum, simulated.diverged.mean));
    }
    means
}
