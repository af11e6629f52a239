//! One run, and all that a report tells of it alone.

use serde::Serialize;

use super::details::RunDetails;
use super::excerpts::{ConsistencyReport, Course, DistributionCurves, PlottedWrite, thinned};
use labctl_core::data::{Contradiction, Manifest, RunData};
use labctl_metrics::{
    Account, ArrivalFigures, Durability, Expected, FailoverFigures, FaultFigures, Lag, Latency, LeaderEvidence, Load,
    Need, NothingWritten, Outside, Overhead, Overtaking, RunFigures, Sample, Staleness, Summary, Survival, Withheld,
    WriteLife, keeps_order, ok_latencies, write_lives, write_overheads,
};

/// Most simulated runs of an experiment that is only compared with.
const TRIALS_OF_OTHERS: u32 = 400;

/// What one run came to.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Serialize)]
pub struct RunReport {
    /// W.
    pub quorum: u32,
    /// Which round of its experiment it is, from 1.
    #[serde(skip)]
    pub round: u32,
    /// The line of `summary.csv`.
    pub summary: Summary,
    /// Latency of acknowledged writes.
    pub latency: Latency,
    pub distribution: DistributionCurves,
    /// What the software added to the injected delays.
    pub overhead: OverheadReport,
    /// Writes in flight and a second; `None` of a run that took no time.
    pub load: Option<Load>,
    /// Followers against their leader.
    pub consistency: ConsistencyReport,
    /// What was broken on purpose and what came of it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub faults: Option<FaultReport>,
    /// What the leader's death cost once a follower had taken its place.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failover: Option<FailoverFigures>,
    /// Planned faults, or ends of faults, before which the load was over.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults_left_out: Vec<String>,
    /// What follows from when each copy arrived. `None` if the system keeps no trace and its followers were not asked; if
    /// it keeps none and they were, seen from outside.
    #[serde(flatten)]
    pub arrivals: Option<ArrivalFigures>,
    /// What readers saw of the followers; absent if these were not asked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outside: Option<Outside>,
    /// Acknowledged writes that are gone in the end, by what the nodes hold.
    pub survival: Survival,
    /// The lives of a median and a worst write; empty without a trace.
    pub lives: Vec<WriteLife>,
    /// What the model expects of a run; absent for a load too large to simulate.
    pub expected: Option<Expected>,
    /// Under which conditions it came about.
    pub manifest: Manifest,
    /// Its writes, to be drawn.
    #[serde(skip)]
    pub course: Course,
    /// What the checks on the leader look at.
    #[serde(skip)]
    pub evidence: LeaderEvidence,
    /// What its system does not let be known.
    #[serde(skip)]
    pub withheld: Vec<Withheld>,
    /// Whether it recorded when copies were sent and arrived.
    #[serde(skip)]
    pub has_trace: bool,
    /// Whether lag, staleness and durability are what readers saw, for want of a trace.
    #[serde(skip)]
    pub is_outside: bool,
    /// Whether it recorded when copies arrived, in traces or in reads.
    #[serde(skip)]
    pub has_arrivals: bool,
    /// Whether it recorded what the nodes held in the end.
    #[serde(skip)]
    pub has_stores: bool,
    /// A wrong copy whose older write came last. `None` if no trace tells of one.
    #[serde(skip)]
    pub overtaking: Option<Overtaking>,
    /// Whether its links keep the order of writes and lose none.
    #[serde(skip)]
    pub keeps_order: bool,
    /// Whether nothing that it acknowledged can be lost with the leader, if the follower with the newest write takes over.
    #[serde(skip)]
    pub loses_nothing: bool,
    /// Why no write succeeded, if none did and nothing explains it.
    #[serde(skip)]
    pub nothing_written: Option<NothingWritten>,
    /// What its files say that cannot all be true; what rests on that is withheld.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub contradictions: Vec<Contradiction>,
}

/// Overhead and the values behind it.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct OverheadReport {
    #[serde(flatten)]
    pub figures: Overhead,
    /// Every write's overhead in milliseconds, ascending, or evenly spaced ones among many.
    pub values_ms: Vec<f64>,
}

/// What the faults of one run did.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FaultReport {
    #[serde(flatten)]
    pub figures: FaultFigures,
    /// Every write by its number, or evenly spaced ones among many.
    pub writes: Vec<PlottedWrite>,
}

impl RunReport {
    fn from_run(run: &RunData, account: &Account<'_>, figures: &RunFigures) -> Self {
        let withheld = figures.withheld.clone();
        let keeps_trace = withheld.iter().all(|of| of.need() != Need::Trace);
        let keeps_arrivals = withheld.iter().all(|of| of.need() != Need::Arrivals);
        let mut outside = Outside::of(run);
        let arrivals = if keeps_trace {
            Some(ArrivalFigures::by_account(account).with_model(run))
        } else {
            // Listed once: `outside` keeps its own only beside those of a trace.
            outside.as_mut().filter(|_| keeps_arrivals).and_then(|seen| seen.figures.take())
        };
        let has_trace = !run.replication.is_empty() || run.writes.is_empty();
        let latency = &figures.latency;
        // Without the slow writes that a fault cut off it would be that of the fast ones.
        let latencies = if latency.cut_off == 0 { thinned(&ok_latencies(run)) } else { Vec::new() };
        let overheads: Sample = write_overheads(run).iter().map(|write| write.overhead_us).collect();
        let values_ms = thinned(&overheads).into_iter().map(|point| point.ms).collect();
        let course = Course::from_run(run);
        let faults = figures.faults.clone();
        Self {
            quorum: figures.quorum(),
            round: run.round,
            summary: figures.summary.clone(),
            latency: latency.clone(),
            distribution: DistributionCurves::from_latency(latency, latencies),
            overhead: OverheadReport { figures: figures.overhead.clone(), values_ms },
            load: figures.load,
            consistency: ConsistencyReport::from_run(&figures.consistency),
            faults: faults.map(|figures| FaultReport { figures, writes: course.plotted.clone() }),
            failover: figures.failover.clone(),
            faults_left_out: figures.faults_left_out.clone(),
            arrivals,
            survival: figures.survival.clone(),
            lives: if keeps_trace { write_lives(account) } else { Vec::new() },
            expected: figures.expected.clone(),
            manifest: run.manifest.clone(),
            course,
            evidence: LeaderEvidence::by(account, latency, &figures.consistency),
            withheld,
            has_trace,
            is_outside: !keeps_trace && keeps_arrivals && outside.is_some(),
            // Followers tell what came also where the leader's trace died with it.
            has_arrivals: if keeps_trace { has_trace || !run.arrivals.is_empty() } else { outside.is_some() },
            outside,
            has_stores: !run.settled.is_empty(),
            overtaking: Overtaking::of(run, figures.consistency.settled.differing()),
            keeps_order: keeps_order(&run.manifest.config),
            loses_nothing: false,
            nothing_written: NothingWritten::of(run),
            contradictions: run.contradictions.clone(),
        }
    }

    /// How long followers lagged, if that is known.
    #[must_use]
    pub fn lag(&self) -> Option<&Lag> {
        self.arrivals.as_ref().map(|arrivals| &arrivals.lag)
    }

    /// How stale reads from followers are, if that is known.
    #[must_use]
    pub fn staleness(&self) -> Option<&Staleness> {
        self.arrivals.as_ref().map(|arrivals| &arrivals.staleness)
    }

    /// What the leader's death would have cost, if that is known.
    #[must_use]
    pub fn durability(&self) -> Option<&Durability> {
        self.arrivals.as_ref()?.durability.as_ref()
    }

    /// Whether delays were injected.
    #[must_use]
    pub fn has_delays(&self) -> bool {
        self.manifest.config.network.has_delays(self.followers())
    }

    /// Why its system leaves it without what these needs stand for; `None` if it does not.
    #[must_use]
    pub fn withheld(&self, needs: &[Need]) -> Option<&Withheld> {
        self.withheld.iter().find(|of| needs.contains(&of.need()))
    }

    /// Whether the processors were too busy to measure on.
    pub(crate) fn was_machine_busy(&self) -> bool {
        self.load.and_then(|load| load.driver?.is_machine_saturated) == Some(true)
    }

    /// Returns whether the leader was killed or stopped.
    pub(crate) fn leader_failed(&self) -> bool {
        let mut spells = self.faults.iter().flat_map(|faults| &faults.figures.spells);
        self.failover.is_some() || spells.any(|spell| spell.node.is_leader() && spell.kind.ends_the_node())
    }

    /// Returns whether the final dumps prove a loss. They cannot if the leader was alive but could not be read.
    pub(crate) fn lost_acknowledged_writes(&self) -> bool {
        let is_conclusive = self.leader_failed() || self.survival.nodes.iter().any(|node| node.node.is_leader());
        is_conclusive && self.survival.lost.is_some_and(|lost| lost.lower > 0)
    }

    /// Returns whether the data show that writes were lost or unprotected, in which case no guarantee may be quoted.
    pub(crate) fn has_evidence_of_loss(&self) -> bool {
        let is_exposed = |durability: &Durability| {
            durability.breach.is_some() || durability.loss.most_advanced.mean_writes.lower > 0.0
        };
        self.lost_acknowledged_writes() || self.durability().is_some_and(is_exposed)
    }

    /// Returns N, the number of followers.
    #[must_use]
    pub fn followers(&self) -> u32 {
        self.manifest.config.followers.get()
    }
}

/// What is kept of a run for its report. Its rows and dumps, nearly all of the memory that a run takes, are not.
#[derive(Debug)]
pub struct AnalysedRun {
    pub figures: RunFigures,
    pub(super) report: RunReport,
    pub(super) details: RunDetails,
}

impl AnalysedRun {
    /// Analyses a run. The model says the same of a further round as of the first, and is not asked again.
    #[must_use]
    pub fn of(run: &RunData) -> Self {
        let (account, trials) = (Account::of(run), Expected::affordable_trials(&run.manifest.config));
        let figures = RunFigures::by(&account, trials.filter(|_| run.round == 1));
        let report = RunReport::from_run(run, &account, &figures);
        // Free the index of the trace first, so that the details do not add to peak memory.
        drop(account);
        let details = RunDetails::new(run, &figures);
        Self { figures: RunFigures { arrivals: report.arrivals.clone(), ..figures }, report, details }
    }

    /// What a report on this run needs of a run of another experiment.
    #[must_use]
    pub fn beside(&self, other: &RunData) -> RunFigures {
        let (own, theirs, is_first) = (&self.figures.manifest, &other.manifest, other.round == 1);
        let trials = Expected::affordable_trials(&theirs.config).min(is_first.then_some(TRIALS_OF_OTHERS));
        let is_other_system =
            own.system_name() != theirs.system_name() && own.config.workload == theirs.config.workload;
        if is_first && is_other_system {
            RunFigures::with_arrivals(other, trials)
        } else {
            RunFigures::of(other, trials)
        }
    }
}
