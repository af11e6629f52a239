//! The table that compares an experiment with the others that have data.

use labctl_core::config::{ExperimentName, Pacing};
use labctl_core::model::{LinkOrder, ReplicationOrder, as_uniform_ms};
use serde::Serialize;

use super::ordering;
use crate::{Convergence, ExperimentFigures, Mechanism, RunAnalysis, Verdict};

/// An experiment in the comparison table.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ComparedExperiment {
    pub name: ExperimentName,
    /// How its writes were paced.
    pub pacing: Pacing,
    /// How followers handle out-of-order writes. Absent if that is unknown or the system replicates an ordered log.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(schema_with = "labctl_core::model::schema::order"))]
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

/// The runs at one W in the comparison table, over all rounds.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
    /// The simulated probability of at least one divergent value in a run.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub chance_of_any: Option<f64>,
    /// The mechanism that guarantees convergence, unless the run contradicts it.
    #[serde(skip)]
    pub mechanism: Option<Mechanism>,
}

impl ComparedExperiment {
    pub(super) fn new(figures: &ExperimentFigures, later: &[RunAnalysis]) -> Self {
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
            runs: figures.runs.iter().filter_map(|first| ComparedRun::new(first, later)).collect(),
        }
    }
}

impl ComparedRun {
    fn new(first: &RunAnalysis, later: &[RunAnalysis]) -> Option<Self> {
        let rounds = [first].into_iter().chain(later.iter().filter(|run| run.quorum == first.quorum));
        let finding = Convergence::of_rounds(&rounds.clone().map(|run| run.convergence.clone()).collect::<Vec<_>>())?;
        let n: u64 = rounds.clone().map(|run| run.latency.n).sum();
        let timed = rounds.clone().filter(|run| run.latency.n > 0 || n == 0);
        let expected = first.expected.as_ref();
        Some(Self {
            quorum: first.quorum,
            n,
            mean_ms: timed.map(|run| Some(run.summary.mean_ms? * (run.latency.n as f64 / n as f64))).sum(),
            verdict: finding.verdict(),
            pairs: finding.compared,
            diverged: if finding.missing.is_none() { Some(finding.divergent) } else { None },
            expected_diverged: expected.map(|expected| expected.diverged.mean * rounds.count() as f64),
            chance_of_any: expected.map(|expected| expected.chance_of_any),
            mechanism: if finding.verdict() == Verdict::Inconsistent { None } else { finding.mechanism },
        })
    }
}
