//! The numerical results behind a report.

use serde::Serialize;

use labctl_core::config::{ExperimentName, Pacing};
use labctl_core::data::OneKey;
use labctl_core::data::RunData;
use labctl_core::model::{LinkOrder, ReplicationOrder, as_uniform_ms};
use labctl_metrics::{
    AllRounds, CauseCounts, Claim, Convergence, CostPerAck, Diagnosis, DivergenceFit, Expected, ExperimentFigures,
    JudgedQuorums, LastAckTotals, LatencyTrend, Mechanism, Need, Paired, PooledLatency, RunFigures, SideBySide,
    SteadyLoad, Verdict,
};

mod causes;
mod details;
mod excerpts;
mod guarantee;
mod listings;
pub(crate) mod metrics;
mod ordering;
mod origin;
mod race;
mod run;
mod traced_write;
mod verdicts;

pub(crate) use causes::Causes;
pub(crate) use details::{FinalValues, RunDetails};
pub use excerpts::{ConsistencyReport, DistributionCurves, DistributionPoint, MomentReport, PlottedWrite, WriteSeries};
pub use guarantee::guaranteed_from;
pub(crate) use ordering::FollowerOrder;
pub use origin::Origin;
pub(crate) use race::{Race, RacingWrite};
pub use run::{AnalysedRun, FaultReport, OverheadReport, RunReport};
pub(crate) use traced_write::TracedWrite;
pub(crate) use verdicts::{Outlook, tail_narrows};

/// The input runs of a report.
#[derive(Debug, Default)]
pub struct ReportedRuns {
    pub runs: Vec<AnalysedRun>,
    /// The runs of the second and later rounds.
    pub rounds: Vec<AnalysedRun>,
    /// The first round of every other experiment that has saved data.
    pub others: Vec<ExperimentFigures>,
    pub rounds_of_others: Vec<RunFigures>,
}

impl ReportedRuns {
    /// Analyses the runs of one experiment and of the experiments to compare it with.
    #[must_use]
    pub fn new(runs: &[RunData], others: &[(ExperimentName, Vec<RunData>)]) -> Self {
        let runs: Vec<AnalysedRun> = runs.iter().map(AnalysedRun::of).collect();
        let mut compared = Vec::new();
        if let Some(own) = runs.first() {
            for (_, theirs) in others {
                compared.extend(ExperimentFigures::from_runs(theirs.iter().map(|run| own.beside(run)).collect()));
            }
        }
        Self { runs, others: compared, ..Self::default() }
    }
}

/// The numerical results of an experiment.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// The experiment reported on.
    pub experiment: ExperimentName,
    /// The runs of the first round, in order of W.
    pub runs: Vec<RunReport>,
    /// The runs of later rounds.
    #[serde(skip)]
    pub rounds: Vec<RunReport>,
    /// Paired comparisons of the same writes at consecutive quorums.
    pub paired: Vec<Paired>,
    /// The latency added per acknowledgement, or `None` if no two runs can be compared.
    pub cost_per_ack: Option<CostPerAck>,
    /// The lab's hypotheses and their verdicts, over all rounds.
    pub claims: Vec<Claim>,
    /// Defects detected in the leader.
    pub diagnoses: Vec<Diagnosis>,
    /// This experiment, followed by the others that have data. Empty if there are no others.
    pub experiments: Vec<ComparedExperiment>,
    /// A comparison with other systems measured under the same conditions, if any.
    #[serde(flatten)]
    pub side_by_side: SideBySide,
    #[serde(skip)]
    pub(crate) last_ack_totals: LastAckTotals,
    /// The smallest W at which the system guarantees that promoting the most up-to-date follower loses no acknowledged
    /// write. `None` if no guarantee is known.
    #[serde(skip)]
    pub none_lost_from: Option<u32>,
    /// The result of checking each W against the currently configured limits.
    #[serde(skip)]
    pub limits: JudgedQuorums,
    /// The simulated divergence at a constant write rate. `None` unless the model applies and divergence from
    /// out-of-order arrival fell as W increased.
    #[serde(skip)]
    pub steady: Option<SteadyLoad>,
    /// The latency over all rounds, at each W that has one.
    #[serde(skip)]
    pub(crate) latencies: Vec<PooledLatency>,
    /// The finding on latency. `None` unless two quorums can be compared.
    #[serde(skip)]
    pub(crate) latency_trend: Option<LatencyTrend>,
    /// The finding on convergence over all rounds, with one entry for each of `runs`.
    #[serde(skip)]
    pub(crate) convergence: Vec<Convergence>,
    /// The simulated mean number of divergent values at each W if the followers compared versions.
    #[serde(skip)]
    pub(crate) with_version_checks: Vec<(u32, f64)>,
    /// Whether a user's node converged after concurrent writes to one key. `None` for a log, even if a result was saved.
    #[serde(skip)]
    pub(crate) one_key: Option<OneKey>,
    #[serde(skip)]
    pub(crate) causes: Causes,
    /// An example of the race, from the earliest round and the lowest W that has the best evidence. `None` unless the
    /// race is a cause of the divergence.
    #[serde(skip)]
    pub(crate) race: Option<Race>,
    /// The simulated experiments, among this one and the others that have data.
    #[serde(skip)]
    pub(crate) simulations: Vec<ExperimentName>,
}

/// An experiment in the comparison table.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ComparedExperiment {
    pub name: ExperimentName,
    /// How its writes were paced.
    pub pacing: Pacing,
    /// How followers handle out-of-order writes. Absent if that is unknown or the system replicates an ordered log.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(all(test, feature = "schema"), schemars(schema_with = "labctl_core::model::schema::order"))]
    pub order: Option<ReplicationOrder>,
    /// Whether the links preserve message order.
    #[serde(skip)]
    pub link: LinkOrder,
    /// A description of the injected delays.
    pub delays: String,
    /// The maximum delay in milliseconds, if delays are uniform.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_delay_ms: Option<u32>,
    /// The number of writes per run.
    pub writes: u32,
    /// Its runs, by W.
    pub runs: Vec<ComparedRun>,
}

/// A run in the comparison table.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct ComparedRun {
    /// W.
    pub quorum: u32,
    /// Acknowledged writes.
    pub n: u64,
    /// The mean latency of acknowledged writes.
    pub mean_ms: Option<f64>,
    /// Whether the followers converged.
    pub verdict: Verdict,
    /// The number of follower-key pairs compared.
    pub pairs: u64,
    /// The number of divergent values, if known.
    pub diverged: Option<u64>,
    /// The simulated mean number of divergent values. `None` if the workload is too large to simulate.
    pub expected_diverged: Option<f64>,
    /// The simulated probability of at least one divergent value.
    #[cfg_attr(all(test, feature = "schema"), schemars(range(min = 0.0, max = 1.0)))]
    pub chance_of_any: Option<f64>,
    /// The mechanism that guarantees convergence, unless the run contradicts it.
    #[serde(skip)]
    pub mechanism: Option<Mechanism>,
}

impl Report {
    /// Combines the runs into a report. Returns `None` if there are no runs.
    #[must_use]
    pub fn of(all: ReportedRuns) -> Option<Self> {
        Self::with_details(all).map(|(report, _)| report)
    }

    /// Builds the report, and returns the details of each run in the order of [`Self::all_rounds`].
    pub(crate) fn with_details(mut all: ReportedRuns) -> Option<(Self, Vec<RunDetails>)> {
        all.runs.sort_by_key(|run| run.figures.quorum());
        let first_round = all.runs.len();
        let (mut figures, mut runs, mut details, mut samples) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for run in all.runs.into_iter().chain(all.rounds) {
            figures.push(run.figures);
            runs.push(run.report);
            details.push(run.details);
            samples.push(run.latencies);
        }
        let (later_figures, rounds) = (figures.split_off(first_round), runs.split_off(first_round));
        let (figures, other_figures) = (ExperimentFigures::from_runs(figures)?, all.others);
        let all_rounds = AllRounds::new(&figures, &later_figures, &samples);
        let others: Vec<_> =
            other_figures.iter().map(|other| AllRounds::without_samples(other, &all.rounds_of_others)).collect();
        let comparable: Vec<_> = other_figures.iter().filter(|other| figures.is_comparable(other)).collect();
        let systems =
            if comparable.is_empty() { Vec::new() } else { std::iter::once(&figures).chain(comparable).collect() };
        let side_by_side = {
            let first = figures.runs.iter().chain(other_figures.iter().flat_map(|other| &other.runs));
            let later = later_figures.iter().chain(&all.rounds_of_others);
            SideBySide::of(&systems, &first.chain(later).collect::<Vec<_>>())
        };
        let beside = if other_figures.is_empty() { None } else { Some(&figures) };
        let convergence = all_rounds.convergence();
        let has_reordering = runs.len() > 1 && convergence.iter().any(|finding| finding.causes.reordered > 0);
        let only_reordering = convergence.iter().all(|finding| finding.causes.reordered == finding.causes.total());
        // Batches are bursts, so evenly spaced writes at the same mean rate would be another workload.
        let has_window = figures.config.workload.pacing == Pacing::Window;
        let is_due_to_rate = has_window && only_reordering && decline(&convergence).is_some();
        let mut causes = Causes::new(&all_rounds, &runs.iter().chain(&rounds).collect::<Vec<_>>(), &details);
        let is_log = runs.iter().any(RunReport::is_append_log);
        let mut report = Self {
            paired: figures.steps().cloned().collect(),
            diagnoses: causes.diagnose(&runs, &convergence),
            experiments: beside.into_iter().chain(&other_figures).map(ComparedExperiment::from_figures).collect(),
            steady: None,
            with_version_checks: if has_reordering { with_version_checks(&runs) } else { Vec::new() },
            one_key: if is_log { None } else { details.iter().find_map(|run| run.one_key) },
            causes,
            race: None,
            simulations: origin::simulations(std::iter::once(&figures).chain(&other_figures)),
            convergence,
            latencies: all_rounds.latencies().to_vec(),
            latency_trend: all_rounds.latency_trend(),
            claims: Vec::new(),
            experiment: figures.name.clone(),
            rounds,
            runs,
            cost_per_ack: figures.cost_per_ack,
            side_by_side,
            last_ack_totals: LastAckTotals::of(&systems),
            none_lost_from: None,
            limits: JudgedQuorums::default(),
        };
        report.claims = all_rounds.claims_with(&others, Some(report.verdicts().full_quorum));
        if is_due_to_rate && let Some(first) = report.runs.first().filter(|first| first.expected.is_some()) {
            report.steady = report.completion_rate(first.quorum).and_then(|rate| SteadyLoad::of(&figures.config, rate));
        }
        if report.has_race() && !report.is_nothing_written() {
            let races = details.iter().filter_map(|run| run.race.as_ref());
            report.race = races.min_by_key(|race| !race.was_overwritten).cloned();
        }
        Some((report.with_guarantee(None), details))
    }

    pub(crate) fn origin(&self) -> Origin {
        Origin::of(self.all_rounds().map(|run| run.manifest.backend.is_virtual_time()))
    }

    /// Returns whether the race explains divergent values: a trace shows it, polling shows it for every value, or it
    /// predicts their number.
    pub(crate) fn has_race(&self) -> bool {
        let counts = self.cause_counts();
        let is_traced = self.runs.iter().all(|run| run.withheld(&[Need::Trace]).is_none());
        self.causes.divergence == Some(DivergenceFit::Race)
            || (counts.reordered > 0 && (is_traced || counts.unknown == 0))
    }

    /// Returns the recorded causes of the divergent values at every W that could be compared.
    pub(crate) fn cause_counts(&self) -> CauseCounts {
        self.convergence.iter().filter(|finding| finding.missing.is_none()).map(|finding| finding.causes).sum()
    }

    /// Returns the number of divergent values that have neither a recorded cause nor one that predicts them.
    pub(crate) fn unexplained_values(&self, is_selected: impl Fn(u32) -> bool) -> u64 {
        let findings =
            self.convergence.iter().filter(|finding| finding.missing.is_none() && is_selected(finding.quorum));
        let counts: CauseCounts = findings.map(|finding| finding.causes).sum();
        match self.causes.divergence {
            None => counts.unknown,
            Some(DivergenceFit::Race) => counts.total().saturating_sub(self.causes.last_writes(is_selected).older),
            Some(_) => 0,
        }
    }

    /// Returns whether followers are known to let an older write overwrite a newer one. The `one-key` test counts only
    /// if the runs have no divergent values, because those may show that it failed for another reason.
    pub(crate) fn has_observed_reordering(&self) -> bool {
        self.has_race() || (self.one_key == Some(OneKey::Diverged) && self.cause_counts().total() == 0)
    }

    /// Returns the order in which the followers apply writes.
    pub(crate) fn ordering(&self) -> FollowerOrder {
        let Some(run) = self.runs.first() else { return FollowerOrder::Unknown };
        FollowerOrder::of(&run.manifest, self.has_observed_reordering())
    }

    /// Returns whether the experiment configures several kinds of read, or reads at specific times.
    pub(crate) fn studies_staleness(&self) -> bool {
        let mut staleness = self.runs.iter().filter_map(|run| run.staleness());
        staleness.any(|staleness| staleness.reads.len() > 1 || staleness.reads.iter().any(|read| !read.at.is_empty()))
    }

    /// Returns whether a fault took effect in any run.
    pub(crate) fn has_faults(&self) -> bool {
        self.all_rounds().any(|run| run.fault_periods().next().is_some())
    }

    /// Returns the runs of the first round, followed by those of later rounds.
    pub(crate) fn all_rounds(&self) -> impl Iterator<Item = &RunReport> {
        self.runs.iter().chain(&self.rounds)
    }

    pub(crate) fn rounds_at(&self, quorum: u32) -> impl Iterator<Item = &RunReport> {
        self.all_rounds().filter(move |run| run.quorum == quorum)
    }

    /// Returns the completed writes per second at one W, including the failed ones, averaged over the rounds.
    pub(crate) fn completion_rate(&self, quorum: u32) -> Option<f64> {
        let mut total = 0.0;
        for run in self.rounds_at(quorum) {
            let (acknowledged, rate) = (run.latency.n as f64, run.load?.rate_per_s);
            let duration_s = if rate > 0.0 { acknowledged / rate } else { run.manifest.load_us.as_secs() };
            total += run.course.writes as f64 / duration_s;
        }
        Some(total / self.rounds_at(quorum).count() as f64)
    }

    /// Returns the latency at one W over all rounds.
    pub(crate) fn latency_at(&self, quorum: u32) -> Option<&PooledLatency> {
        self.latencies.iter().find(|latency| latency.quorum == quorum)
    }

    /// Returns the largest number of rounds at any W.
    pub(crate) fn round_count(&self) -> usize {
        self.runs.iter().map(|first| self.rounds_at(first.quorum).count()).max().unwrap_or(0)
    }

    /// Records the system's durability guarantee, and applies it to each run.
    pub(crate) fn with_guarantee(mut self, none_lost_from: Option<u32>) -> Self {
        self.none_lost_from = none_lost_from;
        for run in self.runs.iter_mut().chain(&mut self.rounds) {
            run.apply_guarantee(none_lost_from);
        }
        self
    }
}

/// Returns the findings at the lowest and the highest W if divergence fell: the lowest W has the largest share of
/// divergent values, and the highest has a smaller one.
pub(crate) fn decline(findings: &[Convergence]) -> Option<[&Convergence; 2]> {
    let known: Vec<&Convergence> = findings.iter().filter(|finding| finding.missing.is_none()).collect();
    let [first, .., last] = known[..] else { return None };
    let is_highest = known.iter().all(|other| other.divergent * first.compared <= first.divergent * other.compared);
    let is_above_last = last.divergent * first.compared < first.divergent * last.compared;
    if is_highest && is_above_last { Some([first, last]) } else { None }
}

/// Simulates labnode with version checks at each W that the model applies to.
fn with_version_checks(runs: &[RunReport]) -> Vec<(u32, f64)> {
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

impl ComparedExperiment {
    fn from_figures(figures: &ExperimentFigures) -> Self {
        let config = &figures.config;
        let has_log = figures.system.as_ref().is_some_and(|system| system.capabilities.ordered_log);
        Self {
            name: figures.name.clone(),
            pacing: config.workload.pacing,
            order: if has_log { None } else { ordering::declared_order(figures.system_name(), config) },
            link: config.link_order(),
            delays: config.network.delays_in_words(config.followers),
            max_delay_ms: as_uniform_ms(&config.network.delay).map(|(_, max)| max),
            writes: config.workload.writes.get(),
            runs: figures.runs.iter().map(ComparedRun::from_figures).collect(),
        }
    }
}

impl ComparedRun {
    fn from_figures(figures: &RunFigures) -> Self {
        let expected = figures.expected.as_ref();
        Self {
            quorum: figures.quorum(),
            n: figures.latency.n,
            mean_ms: figures.summary.mean_ms,
            verdict: figures.consistency.verdict,
            pairs: figures.consistency.settled.total.pairs(),
            diverged: figures.summary.diverged,
            expected_diverged: expected.map(|expected| expected.diverged.mean),
            chance_of_any: expected.map(|expected| expected.chance_of_any),
            mechanism: if figures.consistency.verdict == Verdict::Inconsistent { None } else { figures.mechanism },
        }
    }
}
