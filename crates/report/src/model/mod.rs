//! Everything the report says, as numbers.

use serde::Serialize;

use labctl_core::config::{ExperimentName, Pacing};
use labctl_core::data::RunData;
use labctl_core::model::{LinkOrder, ReplicationOrder, SystemName, as_uniform_ms};
use labctl_metrics::{
    Claim, CostPerAck, Diagnosis, ExperimentFigures, JudgedQuorums, Mechanism, Need, Paired, RunFigures, SideBySide,
    SteadyLoad, Verdict, claims, diagnose,
};

mod details;
mod excerpts;
mod run;

pub(crate) use details::{FinalValues, RunDetails};
pub use excerpts::{ConsistencyReport, Course, DistributionCurves, DistributionPoint, MomentReport, PlottedWrite};
pub use run::{AnalysedRun, FaultReport, OverheadReport, RunReport};

/// The runs that a report tells of.
#[derive(Debug, Default)]
pub struct ReportedRuns {
    pub runs: Vec<AnalysedRun>,
    /// Further rounds of the same experiment.
    pub rounds: Vec<AnalysedRun>,
    /// The other experiments that have data, and their further rounds.
    pub others: Vec<ExperimentFigures>,
    pub rounds_of_others: Vec<RunFigures>,
}

impl ReportedRuns {
    /// Analyses the runs of one experiment, beside those of others.
    #[must_use]
    pub fn new(runs: &[RunData], others: &[(ExperimentName, Vec<RunData>)]) -> Self {
        let runs: Vec<AnalysedRun> = runs.iter().map(AnalysedRun::of).collect();
        let figures = |(_, theirs): &(_, Vec<RunData>)| {
            let own = runs.first()?;
            ExperimentFigures::from_runs(theirs.iter().map(|run| own.beside(run)).collect())
        };
        Self { others: others.iter().filter_map(figures).collect(), runs, ..Self::default() }
    }
}

/// Everything the report says, as numbers.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// The experiment reported on.
    pub experiment: ExperimentName,
    /// Each quorum's run, by W.
    pub runs: Vec<RunReport>,
    /// The runs of further rounds.
    #[serde(skip)]
    pub rounds: Vec<RunReport>,
    /// The same writes at one quorum and the next.
    pub paired: Vec<Paired>,
    /// What one more acknowledgement cost; `None` where no two runs can be compared.
    pub cost_per_ack: Option<CostPerAck>,
    /// The original lab's statements, tested.
    pub claims: Vec<Claim>,
    /// Signs of a broken leader.
    pub diagnoses: Vec<Diagnosis>,
    /// This experiment, then the others that have data; empty where no other has.
    pub experiments: Vec<ComparedExperiment>,
    /// This experiment, then the others that measured another system under the same conditions; no systems if
    /// there are none.
    #[serde(flatten)]
    pub side_by_side: SideBySide,
    /// From which W on the system promises that the leader's death loses nothing acknowledged, if the most advanced follower
    /// takes its place. `None` if it promises nothing, or that is not known.
    #[serde(skip)]
    pub none_lost_from: Option<u32>,
    /// Each W against the limits that the experiment has today.
    #[serde(skip)]
    pub limits: JudgedQuorums,
    /// What the same writes would come to at a constant rate. `None` if no copy was overtaken, or the model is not of this system.
    #[serde(skip)]
    pub steady: Option<SteadyLoad>,
}

/// One experiment among several.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ComparedExperiment {
    pub name: ExperimentName,
    /// How its writes were paced.
    pub pacing: Pacing,
    /// What its followers did with older writes. Absent of a system that replicates one log, which brings them none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(schema_with = "labctl_core::model::schema::order"))]
    pub order: Option<ReplicationOrder>,
    /// Whether its links kept copies in order.
    #[serde(skip)]
    pub link: LinkOrder,
    /// The injected delays, in words.
    pub delays: String,
    /// The longest of them, in milliseconds, where they are uniform.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_delay_ms: Option<u32>,
    /// Writes a run.
    pub writes: u32,
    /// Its runs, by W.
    pub runs: Vec<ComparedRun>,
}

/// One run among several.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct ComparedRun {
    /// W.
    pub quorum: u32,
    /// Acknowledged writes.
    pub n: u64,
    /// Their mean latency.
    pub mean_ms: Option<f64>,
    /// What can be said of its replicas.
    pub verdict: Verdict,
    /// Pairs of follower and key.
    pub pairs: u64,
    /// Those that differed once nothing was in flight; `None` where that is not known.
    pub diverged: Option<u64>,
    /// How many do by the model, on average; `None` of a load too large to simulate.
    pub expected_diverged: Option<f64>,
    /// The chance of any by the model.
    #[cfg_attr(test, schemars(range(min = 0.0, max = 1.0)))]
    pub chance_of_any: Option<f64>,
    /// Why it could not end but consistent.
    #[serde(skip)]
    pub mechanism: Option<Mechanism>,
}

impl Report {
    /// What the runs say together; `None` if there are none.
    #[must_use]
    pub fn of(mut all: ReportedRuns) -> Option<Self> {
        all.runs.sort_by_key(|run| run.figures.quorum());
        let (figures, mut runs): (_, Vec<RunReport>) =
            all.runs.into_iter().map(|run| (run.figures, run.report)).unzip();
        let (mut figures, other_figures) = (ExperimentFigures::from_runs(figures)?, all.others);
        let claims = claims(&figures, &other_figures);
        if claims.iter().any(Claim::refutes_model) {
            figures.runs.iter_mut().for_each(|run| run.expected = None);
            runs.iter_mut().for_each(|run| run.expected = None);
        }
        let side_by_side = {
            let beside: Vec<_> = other_figures.iter().filter(|other| figures.is_comparable(other)).collect();
            let systems =
                if beside.is_empty() { Vec::new() } else { std::iter::once(&figures).chain(beside).collect() };
            let first = figures.runs.iter().chain(other_figures.iter().flat_map(|other| &other.runs));
            let further = all.rounds.iter().map(|run| &run.figures).chain(&all.rounds_of_others);
            SideBySide::of(&systems, &first.chain(further).collect::<Vec<_>>())
        };
        let beside = if other_figures.is_empty() { None } else { Some(&figures) };
        let report = Self {
            paired: figures.steps().cloned().collect(),
            diagnoses: diagnoses(&figures, &runs),
            experiments: beside.into_iter().chain(&other_figures).map(ComparedExperiment::from_figures).collect(),
            steady: steady(&figures, &runs),
            rounds: all.rounds.into_iter().map(|run| run.report).collect(),
            experiment: figures.name,
            runs,
            cost_per_ack: figures.cost_per_ack,
            claims,
            side_by_side,
            none_lost_from: None,
            limits: JudgedQuorums::default(),
        };
        Some(report.with_guarantee(None))
    }

    /// Builds the report, and returns the details of each run in the order of [`Self::all_rounds`].
    pub(crate) fn with_details(mut all: ReportedRuns) -> Option<(Self, Vec<RunDetails>)> {
        all.runs.sort_by_key(|run| run.figures.quorum());
        let details = all.runs.iter_mut().chain(&mut all.rounds).map(|run| std::mem::take(&mut run.details)).collect();
        Some((Self::of(all)?, details))
    }

    /// Returns the runs of the first round, followed by those of later rounds.
    pub(crate) fn all_rounds(&self) -> impl Iterator<Item = &RunReport> {
        self.runs.iter().chain(&self.rounds)
    }

    /// Returns the largest number of rounds at any W.
    pub(crate) fn round_count(&self) -> usize {
        let rounds = |first: &RunReport| self.all_rounds().filter(|run| run.quorum == first.quorum).count();
        self.runs.iter().map(rounds).max().unwrap_or(0)
    }

    /// From which W on the leader's death loses nothing acknowledged, if the follower with the newest write takes over: it has
    /// all writes before that one, too. `None` if nothing is guaranteed.
    pub(crate) fn none_lost_from(&self, run: &RunReport) -> Option<u32> {
        let is_lab = run.manifest.system_name() == SystemName::LABNODE;
        if is_lab { run.keeps_order.then_some(1) } else { self.none_lost_from }
    }

    /// The same of a system that promises this; see [`Self::none_lost_from`].
    pub(crate) fn with_guarantee(mut self, none_lost_from: Option<u32>) -> Self {
        self.none_lost_from = none_lost_from;
        let from: Vec<Option<u32>> = self.runs.iter().chain(&self.rounds).map(|run| self.none_lost_from(run)).collect();
        for (run, from) in self.runs.iter_mut().chain(&mut self.rounds).zip(from) {
            let is_promised = from.is_some_and(|least| run.quorum >= least);
            run.loses_nothing = is_promised && run.faults.is_none() && run.latency.n > 0 && !run.has_evidence_of_loss();
        }
        self
    }
}

/// Signs of a broken leader, where latencies can tell one.
fn diagnoses(figures: &ExperimentFigures, runs: &[RunReport]) -> Vec<Diagnosis> {
    if runs.iter().any(|run| run.withheld(&[Need::IndependentWrites]).is_some()) {
        return Vec::new();
    }
    diagnose(&figures.config, &runs.iter().map(|run| run.evidence).collect::<Vec<_>>())
}

/// The load at the rate of the least W, if copies of an older write overtook newer ones.
fn steady(figures: &ExperimentFigures, runs: &[RunReport]) -> Option<SteadyLoad> {
    let is_overtaken = runs.iter().any(|run| run.overtaking.is_some()) && runs.len() > 1;
    let has_own_delays = runs.iter().all(|run| run.withheld(&[Need::OwnDelays]).is_none());
    let first = runs.first().filter(|_| is_overtaken && has_own_delays)?;
    SteadyLoad::of(&figures.config, first.load?.rate_per_s)
}

impl ComparedExperiment {
    fn from_figures(figures: &ExperimentFigures) -> Self {
        let config = &figures.config;
        let has_log = figures.system.as_ref().is_some_and(|system| system.capabilities.ordered_log);
        Self {
            name: figures.name.clone(),
            pacing: config.workload.pacing,
            order: (!has_log).then_some(config.network.order),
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
            mechanism: figures.mechanism.filter(|_| figures.consistency.verdict != Verdict::Inconsistent),
        }
    }
}
