//! The results of an experiment, from which every output of a report is formatted. `combine` computes them.
//!
//! Two outputs that each draw their own conclusion will one day disagree, so every conclusion is drawn once, over all rounds,
//! and returned as a value. The conclusions form three layers, each of which only reads the one before it:
//!
//! 1. The *findings* say what happened at each W: its latency, its failed writes and its [`Convergence`].
//! 2. The *causes* are the explanations that predict the findings. `attribution` divides the divergent values among them.
//! 3. The *verdicts* and the claims answer the lab's questions.
//!
//! Nothing changes an [`ExperimentAnalysis`] after [`ExperimentAnalysis::new`] has returned it.

mod attribution;
mod causes;
mod combine;
mod compared;
mod limits;
mod loss;
mod match_cause;
mod ordering;
mod origin;
mod row;
mod sourced;
mod summary;
mod verdicts;

use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::{LeftOut, OneKey, SavedGrade};

pub use self::attribution::Attribution;
pub use self::causes::Causes;
pub use self::combine::AnalyzedRuns;
pub use self::compared::{ComparedExperiment, ComparedRun};
pub use self::limits::MeasuredFacts;
pub use self::match_cause::MatchCause;
pub use self::ordering::FollowerOrder;
pub use self::origin::Origin;
pub use self::row::{LatencySummary, SummaryRow};
pub use self::sourced::Sourced;
pub use self::verdicts::Outlook;
use crate::{
    BeforeAfter, CauseCounts, Claim, Convergence, CostPerAck, Diagnosis, DivergenceFit, JudgedQuorums, LatencyTrend,
    Need, Paired, PooledLatency, Race, RunAnalysis, SideBySide, SteadyLoad,
};

/// The numerical results of an experiment.
#[derive(Debug, Clone)]
pub struct ExperimentAnalysis {
    /// The experiment reported on.
    pub experiment: ExperimentName,
    /// The runs of the first round, in order of W.
    pub runs: Vec<RunAnalysis>,
    /// The runs of later rounds.
    pub rounds: Vec<RunAnalysis>,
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
    pub side_by_side: SideBySide,
    /// The smallest W at which the system guarantees that promoting the most up-to-date follower loses no acknowledged
    /// write. `None` if no guarantee is known.
    pub none_lost_from: Option<u32>,
    /// The result of checking each W against the currently configured limits.
    pub limits: JudgedQuorums,
    /// The simulated divergence at a constant write rate. `None` unless the model applies and divergence from
    /// out-of-order arrival fell as W increased.
    pub steady: Option<SteadyLoad>,
    /// The latency over all rounds, at each W that has one.
    pub latencies: Vec<PooledLatency>,
    /// The finding on latency. `None` unless two quorums can be compared.
    pub latency_trend: Option<LatencyTrend>,
    /// The finding on convergence over all rounds, with one entry for each of `runs`.
    pub convergence: Vec<Convergence>,
    /// The simulated mean number of divergent values at each W if the followers compared versions.
    pub with_version_checks: Vec<(u32, f64)>,
    /// Whether a user's node converged after concurrent writes to one key. `None` for a log, even if a result was saved.
    pub one_key: Option<OneKey>,
    pub causes: Causes,
    /// An example of the race, from the earliest round and the lowest W that has the best evidence. `None` unless the
    /// race is a cause of the divergence.
    pub race: Option<Race>,
    /// The simulated experiments, among this one and the others that have data.
    pub simulations: Vec<ExperimentName>,
    /// The results of each W, over all rounds.
    pub rows: Vec<SummaryRow>,
    pub left_out: Vec<LeftOut>,
    /// The grade of the measured code, if one was saved.
    pub grade: Option<SavedGrade>,
    /// The comparison with an earlier lab, if one was saved.
    pub before: Option<BeforeAfter>,
    /// The experiment as it is configured now, which supplies the limits. `None` if it is no longer configured.
    pub configured: Option<Experiment>,
}

impl ExperimentAnalysis {
    pub fn origin(&self) -> Origin {
        Origin::of(self.all_rounds().map(|run| run.manifest.backend.is_virtual_time()))
    }

    /// Returns whether the race explains divergent values: a trace shows it, polling shows it for every value, or it
    /// predicts their number.
    pub fn has_race(&self) -> bool {
        let counts = self.cause_counts();
        let is_traced = self.runs.iter().all(|run| run.withheld(&[Need::Trace]).is_none());
        self.causes.divergence == Some(DivergenceFit::Race)
            || self.raced_within_quorum() > 0
            || (counts.reordered > 0 && (is_traced || counts.unknown == 0))
    }

    /// Returns the recorded causes of the divergent values at every W that could be compared.
    pub fn cause_counts(&self) -> CauseCounts {
        self.convergence.iter().filter(|finding| finding.missing.is_none()).map(|finding| finding.causes).sum()
    }

    /// Returns whether followers are known to let an older write overwrite a newer one. The `one-key` test counts only
    /// if the runs have no divergent values, because those may show that it failed for another reason.
    pub fn has_observed_reordering(&self) -> bool {
        self.has_race() || (self.one_key == Some(OneKey::Diverged) && self.cause_counts().total() == 0)
    }

    /// Returns the order in which the followers apply writes.
    pub fn ordering(&self) -> FollowerOrder {
        let Some(run) = self.runs.first() else { return FollowerOrder::Unknown };
        FollowerOrder::of(&run.manifest, self.has_observed_reordering())
    }

    /// Returns whether the experiment configures several kinds of read, or reads at specific times.
    pub fn studies_staleness(&self) -> bool {
        let mut staleness = self.runs.iter().filter_map(|run| run.staleness());
        staleness.any(|staleness| staleness.reads.len() > 1 || staleness.reads.iter().any(|read| !read.at.is_empty()))
    }

    /// Returns whether a fault took effect in any run.
    pub fn has_faults(&self) -> bool {
        self.all_rounds().any(|run| run.fault_periods().next().is_some())
    }

    /// Returns the runs of the first round, followed by those of later rounds.
    pub fn all_rounds(&self) -> impl Iterator<Item = &RunAnalysis> {
        self.runs.iter().chain(&self.rounds)
    }

    pub fn rounds_at(&self, quorum: u32) -> impl Iterator<Item = &RunAnalysis> {
        self.all_rounds().filter(move |run| run.quorum == quorum)
    }

    /// Returns the completed writes per second at one W, including the failed ones, averaged over the rounds.
    pub fn completion_rate(&self, quorum: u32) -> Option<f64> {
        let mut total = 0.0;
        for run in self.rounds_at(quorum) {
            let (acknowledged, rate) = (run.latency.n as f64, run.load?.rate_per_s);
            let duration_s = if rate > 0.0 { acknowledged / rate } else { run.manifest.load_us.as_secs() };
            total += run.series.writes as f64 / duration_s;
        }
        Some(total / self.rounds_at(quorum).count() as f64)
    }

    /// Returns the latency at one W over all rounds.
    pub fn latency_at(&self, quorum: u32) -> Option<&PooledLatency> {
        self.latencies.iter().find(|latency| latency.quorum == quorum)
    }

    /// Returns the largest number of rounds at any W.
    pub fn round_count(&self) -> usize {
        self.runs.iter().map(|first| self.rounds_at(first.quorum).count()).max().unwrap_or(0)
    }
}

/// Returns the findings at the lowest and the highest W if divergence fell: the lowest W has the largest share of
/// divergent values, and the highest has a smaller one.
pub fn decline(findings: &[Convergence]) -> Option<[&Convergence; 2]> {
    let known: Vec<&Convergence> = findings.iter().filter(|finding| finding.missing.is_none()).collect();
    let [first, .., last] = known[..] else { return None };
    let is_highest = known.iter().all(|other| other.divergent * first.compared <= first.divergent * other.compared);
    let is_above_last = last.divergent * first.compared < first.divergent * last.compared;
    if is_highest && is_above_last { Some([first, last]) } else { None }
}
