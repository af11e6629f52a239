//! The results of a single run.

use serde::Serialize;

use super::details::RunDetails;
use super::excerpts::{ConsistencyReport, DistributionCurves, PlottedWrite, WriteSeries, downsample};
use super::guarantee::guaranteed_from;
use labctl_core::data::OneKey;
use labctl_core::data::{Contradiction, FaultEvent, Manifest, RunData};
use labctl_metrics::{
    ArrivalFigures, Distortion, Durability, Expected, FailoverFigures, FaultFigures, FaultPeriod, Lag, Latency,
    LatencySamples, LeaderEvidence, Load, LossEvidence, Need, NothingWritten, OpenLoop, Overhead, Overtaking,
    PollingResults, ReplicationHistory, RunFigures, Sample, Staleness, Summary, Survival, Withheld, WriteTimeline,
    keeps_order, ok_latencies, write_lives, write_overheads,
};

/// Maximum number of simulations for an experiment that appears only in comparisons.
const TRIALS_OF_OTHERS: u32 = 400;

/// The results of one run.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Serialize)]
pub struct RunReport {
    /// W.
    pub quorum: u32,
    /// The round number, starting at 1.
    #[serde(skip)]
    pub round: u32,
    /// The line of `summary.csv`.
    pub summary: Summary,
    /// Latency of acknowledged writes.
    pub latency: Latency,
    pub distribution: DistributionCurves,
    /// Latency in excess of the injected delays.
    pub overhead: OverheadReport,
    /// Throughput and writes in flight. `None` if the run took no time.
    pub load: Option<Load>,
    #[serde(skip)]
    pub(crate) distortion: Option<Distortion>,
    /// The comparison of the followers with the leader.
    pub consistency: ConsistencyReport,
    /// The injected faults and their effects.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub faults: Option<FaultReport>,
    /// The result of the failover.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failover: Option<FailoverFigures>,
    /// Planned faults and recoveries that were skipped because the workload finished first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults_left_out: Vec<String>,
    /// Lag, staleness and durability, computed from the trace or else from polling. `None` if neither is available.
    #[serde(flatten)]
    pub arrivals: Option<ArrivalFigures>,
    /// The results of polling the followers, if they were polled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outside: Option<PollingResults>,
    /// Acknowledged writes that are missing from the final dumps.
    pub survival: Survival,
    /// Timelines of the median and the slowest write. Empty without a trace.
    pub lives: Vec<WriteTimeline>,
    /// The model's predictions. Absent if the workload is too large to simulate.
    pub expected: Option<Expected>,
    /// The configuration and environment of the run.
    pub manifest: Manifest,
    /// The writes to plot.
    #[serde(skip)]
    pub course: WriteSeries,
    /// The input to the leader checks.
    #[serde(skip)]
    pub evidence: LeaderEvidence,
    /// The evidence that the system cannot provide.
    #[serde(skip)]
    pub withheld: Vec<Withheld>,
    /// Whether the run has a replication trace.
    #[serde(skip)]
    pub has_trace: bool,
    /// Whether lag, staleness and durability come from polling instead of a trace.
    #[serde(skip)]
    pub is_outside: bool,
    /// Whether arrival times were recorded, by a trace or by polling.
    #[serde(skip)]
    pub has_arrivals: bool,
    /// Whether the run has any final node dump.
    #[serde(skip)]
    pub has_stores: bool,
    /// An example of divergence caused by reordering, if the trace contains one.
    #[serde(skip)]
    pub overtaking: Option<Overtaking>,
    /// Whether the links deliver every write, in order.
    #[serde(skip)]
    pub keeps_order: bool,
    /// Whether promoting the most up-to-date follower is guaranteed to lose nothing, and the data agree.
    #[serde(skip)]
    pub loses_nothing: bool,
    /// The first error, if every write failed unexpectedly.
    #[serde(skip)]
    pub nothing_written: Option<NothingWritten>,
    /// Inconsistencies between the run's files. Results that depend on those files are omitted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub contradictions: Vec<Contradiction>,
}

/// Overhead statistics and samples.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct OverheadReport {
    #[serde(flatten)]
    pub figures: Overhead,
    /// Overheads in milliseconds, in ascending order. A long run is sampled evenly.
    pub values_ms: Vec<f64>,
}

/// The effects of the faults in one run.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FaultReport {
    #[serde(flatten)]
    pub figures: FaultFigures,
    /// The writes in order. A long run is sampled evenly.
    pub writes: Vec<PlottedWrite>,
}

/// Returns whether the followers' traces were collected. If every follower ended empty, an empty trace is complete.
fn has_follower_traces(run: &RunData) -> bool {
    let mut dumps = run.settled.iter().filter(|(node, _)| !node.is_leader()).peekable();
    !run.arrivals.is_empty() || (dumps.peek().is_some() && dumps.all(|(_, dump)| dump.store.is_empty()))
}

fn has_unprotected_writes(durability: &Durability) -> bool {
    durability.breach.is_some() || durability.loss.most_advanced.mean_writes.lower > 0.0
}

impl RunReport {
    fn from_run(run: &RunData, account: &ReplicationHistory<'_>, figures: &RunFigures) -> Self {
        let withheld = figures.withheld.clone();
        let keeps_trace = withheld.iter().all(|missing| missing.need() != Need::Trace);
        let keeps_arrivals = withheld.iter().all(|missing| missing.need() != Need::Arrivals);
        let mut polling = PollingResults::of(run);
        let arrivals = if keeps_trace {
            Some(ArrivalFigures::by_account(account).with_model(run))
        } else if keeps_arrivals {
            // Move these metrics out of the polling results, so that they are not serialized twice.
            polling.as_mut().and_then(|seen| seen.figures.take())
        } else {
            None
        };
        let has_trace = !run.replication.is_empty() || run.writes.is_empty();
        let latency = &figures.latency;
        // A fault interrupts mostly slow writes, which would bias the distribution.
        let latencies = if latency.cut_off == 0 { downsample(&ok_latencies(run)) } else { Vec::new() };
        let overheads: Sample = write_overheads(run).iter().map(|write| write.overhead_us).collect();
        let values_ms = downsample(&overheads).into_iter().map(|point| point.ms).collect();
        let course = WriteSeries::from_run(run);
        let faults = figures.faults.clone();
        Self {
            quorum: figures.quorum(),
            round: run.round,
            summary: figures.summary.clone(),
            latency: latency.clone(),
            distribution: DistributionCurves::from_latency(latency, latencies),
            overhead: OverheadReport { figures: figures.overhead.clone(), values_ms },
            load: figures.load,
            distortion: Distortion::of(run, &figures.overhead),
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
            is_outside: !keeps_trace && keeps_arrivals && polling.is_some(),
            // The followers' traces record arrivals even if the leader's trace was lost.
            has_arrivals: if keeps_trace { has_trace || has_follower_traces(run) } else { polling.is_some() },
            outside: polling,
            has_stores: !run.settled.is_empty(),
            overtaking: Overtaking::of(run, figures.consistency.settled.differing()),
            keeps_order: keeps_order(&run.manifest.config),
            loses_nothing: false,
            nothing_written: NothingWritten::of(run),
            contradictions: run.contradictions.clone(),
        }
    }

    /// Analyses a run for its limits, which need no prediction of divergence. See [`guaranteed_from`] for `documented`.
    #[doc(hidden)]
    #[must_use]
    pub fn for_limits(run: &RunData, documented: Option<u32>) -> Self {
        let account = ReplicationHistory::of(run);
        let mut report = Self::from_run(run, &account, &RunFigures::by(&account, None));
        report.apply_guarantee(documented);
        report
    }

    pub(crate) fn none_lost_from(&self, documented: Option<u32>) -> Option<u32> {
        guaranteed_from(self.manifest.system_name(), &self.manifest.config, documented)
    }

    /// Returns whether the system is documented to lose no acknowledged write at this W, whatever was measured.
    pub(crate) fn has_durability_guarantee(&self, documented: Option<u32>) -> bool {
        self.none_lost_from(documented).is_some_and(|minimum| self.quorum >= minimum)
            || self.failover.as_ref().is_some_and(FailoverFigures::promises_none_lost)
    }

    /// The guarantee applies only to a fault-free run that does not contradict it.
    pub(super) fn apply_guarantee(&mut self, documented: Option<u32>) {
        let is_guaranteed = self.none_lost_from(documented).is_some_and(|minimum| self.quorum >= minimum);
        self.loses_nothing =
            is_guaranteed && self.faults.is_none() && self.latency.n > 0 && !self.has_evidence_of_loss();
    }

    /// Returns the replication lag, if known.
    #[must_use]
    pub fn lag(&self) -> Option<&Lag> {
        self.arrivals.as_ref().map(|arrivals| &arrivals.lag)
    }

    /// Returns the staleness of follower reads, if known.
    #[must_use]
    pub fn staleness(&self) -> Option<&Staleness> {
        self.arrivals.as_ref().map(|arrivals| &arrivals.staleness)
    }

    /// Returns the estimated loss from a leader failure, if known.
    #[must_use]
    pub fn durability(&self) -> Option<&Durability> {
        self.arrivals.as_ref()?.durability.as_ref()
    }

    /// Whether delays were injected.
    #[must_use]
    pub fn has_delays(&self) -> bool {
        self.manifest.config.network.has_delays(self.followers())
    }

    /// Returns the reason if the system cannot provide one of these kinds of evidence.
    #[must_use]
    pub fn withheld(&self, needs: &[Need]) -> Option<&Withheld> {
        self.withheld.iter().find(|missing| needs.contains(&missing.need()))
    }

    /// Returns whether the system's state is a list of messages, so that no result may assume keys.
    pub(crate) fn is_append_log(&self) -> bool {
        self.manifest.capabilities().append_log
    }

    /// Returns whether CPU utilization was too high for reliable timing.
    pub(crate) fn was_machine_busy(&self) -> bool {
        self.load.and_then(|load| load.driver?.is_machine_saturated) == Some(true)
    }

    /// Returns whether the machine was busy or stalled.
    pub(crate) fn was_disturbed(&self) -> bool {
        self.was_machine_busy() || !self.manifest.gaps.is_empty()
    }

    /// Returns the statistics of an open-loop workload that fell behind its schedule.
    pub(crate) fn late_writes(&self) -> Option<OpenLoop> {
        self.load?.open_loop.filter(|stats| stats.is_late)
    }

    /// Returns whether the leader was killed behind proxies, in which case `late_writes` allows for the kill's duration.
    pub(crate) fn was_killed_behind_proxies(&self) -> bool {
        !self.manifest.capabilities().own_delays
            && self.fault_periods().any(|period| period.node.is_leader() && period.kind == FaultEvent::Kill)
    }

    pub(crate) fn fault_periods(&self) -> impl Iterator<Item = &FaultPeriod> {
        self.faults.iter().flat_map(|faults| &faults.figures.spells)
    }

    pub(crate) fn loss(&self) -> LossEvidence<'_> {
        let faults = self.faults.as_ref().map(|faults| &faults.figures);
        LossEvidence { survival: &self.survival, failover: self.failover.as_ref(), faults }
    }

    pub(crate) fn leader_failed(&self) -> bool {
        self.loss().leader_failed()
    }

    pub(crate) fn lost_acknowledged_writes(&self) -> bool {
        self.loss().dumps_prove_loss()
    }

    /// Returns whether the data show that writes were lost or unprotected, in which case no guarantee may be quoted.
    pub(crate) fn has_evidence_of_loss(&self) -> bool {
        self.lost_acknowledged_writes() || self.durability().is_some_and(has_unprotected_writes)
    }

    /// Returns N, the number of followers.
    #[must_use]
    pub fn followers(&self) -> u32 {
        self.manifest.config.followers.get()
    }
}

/// A run reduced to its results. The raw rows and dumps, which take most of the memory, are not retained.
#[derive(Debug)]
pub struct AnalysedRun {
    pub figures: RunFigures,
    pub(super) report: RunReport,
    pub(super) details: RunDetails,
    pub(super) latencies: LatencySamples,
}

impl AnalysedRun {
    /// Analyses a run. The model is simulated only for the first round, because its predictions apply to every round.
    #[must_use]
    pub fn of(run: &RunData) -> Self {
        let account = ReplicationHistory::of(run);
        let trials = if run.round == 1 { Expected::affordable_trials(&run.manifest.config) } else { None };
        let figures = RunFigures::by(&account, trials);
        let report = RunReport::from_run(run, &account, &figures);
        // Free the index of the trace first, so that the details do not add to peak memory.
        drop(account);
        let details = RunDetails::new(run, &figures);
        Self {
            figures: RunFigures { arrivals: report.arrivals.clone(), ..figures },
            report,
            details,
            latencies: LatencySamples::of(run),
        }
    }

    /// Adds the result of the experiment's `one-key` test, which is not stored with the run.
    #[doc(hidden)]
    pub const fn set_one_key(&mut self, result: Option<OneKey>) {
        self.details.one_key = result;
    }

    /// Analyses another experiment's run in just enough detail to compare it with this run.
    #[must_use]
    pub fn beside(&self, other: &RunData) -> RunFigures {
        if other.round != 1 {
            return RunFigures::of(other, None);
        }
        let own = &self.figures.manifest;
        let theirs = &other.manifest;
        let trials = Expected::affordable_trials(&theirs.config).map(|trials| trials.min(TRIALS_OF_OTHERS));
        let is_other_system =
            own.system_name() != theirs.system_name() && own.config.workload == theirs.config.workload;
        if is_other_system { RunFigures::with_arrivals(other, trials) } else { RunFigures::of(other, trials) }
    }
}
