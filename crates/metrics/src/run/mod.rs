//! A run reduced to its results. The raw rows and dumps, which take most of the memory, are not retained.
//!
//! An experiment can have hundreds of runs of millions of rows each, so they are read one at a time. Whatever a later step
//! needs from the rows is computed at that moment, and kept in a [`RunAnalysis`]. This is working state: `summary.json` has
//! structs of its own in `labctl-report`.

mod analyze;
pub(crate) mod excerpts;
mod final_values;
mod guarantee;
mod listings;
mod loss;
mod messages;
mod race;
mod summary;
mod traced_write;

use labctl_core::data::{Contradiction, FaultEvent, Manifest};
use serde::Serialize;

pub use self::analyze::Depth;
use self::excerpts::{ConsistencyReport, DistributionCurves, PlottedWrite, WriteSeries};
pub use self::final_values::{FinalValue, FinalValues};
pub use self::guarantee::guaranteed_from;
pub use self::listings::Listings;
pub use self::loss::{LossScope, LostWrites};
pub use self::messages::Messages;
pub use self::race::{Race, RacingWrite};
pub use self::summary::Summary;
pub use self::traced_write::TracedWrite;
use crate::{
    ArrivalFigures, ClientReads, Convergence, Distortion, Durability, Expected, FailoverFigures, FaultFigures,
    FaultPeriod, Lag, LastWrites, Latency, LatencySamples, LeaderEvidence, Load, Need, NothingWritten, OpenLoop,
    Overhead, Pairable, PollingResults, Spacing, Staleness, Survival, Withheld, WriteFailures, WriteTimeline,
};

/// The results of one run.
#[derive(Debug, Clone)]
pub struct RunAnalysis {
    /// W.
    pub quorum: u32,
    /// The round number, starting at 1.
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
    pub distortion: Option<Distortion>,
    /// The comparison of the followers with the leader.
    pub consistency: ConsistencyReport,
    /// The injected faults and their effects.
    pub faults: Option<FaultReport>,
    /// The result of the failover.
    pub failover: Option<FailoverFigures>,
    /// Planned faults and recoveries that were skipped because the workload finished first.
    pub faults_left_out: Vec<String>,
    /// Lag, staleness and durability, computed from the trace or else from polling. `None` if neither is available.
    pub arrivals: Option<ArrivalFigures>,
    /// The results of polling the followers, if they were polled.
    pub polling: Option<PollingResults>,
    /// Acknowledged writes that are missing from the final dumps.
    pub survival: Survival,
    /// Timelines of the median and the slowest write. Empty without a trace.
    pub timelines: Vec<WriteTimeline>,
    /// The model's predictions. Absent if the workload is too large to simulate.
    pub expected: Option<Expected>,
    /// The configuration and environment of the run.
    pub manifest: Manifest,
    /// The writes to plot.
    pub series: WriteSeries,
    /// The input to the leader checks, at [`Depth::Report`].
    pub evidence: Option<LeaderEvidence>,
    /// The evidence that the system cannot provide.
    pub withheld: Vec<Withheld>,
    /// Whether the run has a replication trace.
    pub has_trace: bool,
    /// Whether lag, staleness and durability come from polling instead of a trace.
    pub is_polled: bool,
    /// Whether arrival times were recorded, by a trace or by polling.
    pub has_arrivals: bool,
    /// Whether the run has any final node dump.
    pub has_stores: bool,
    /// Whether promoting the most up-to-date follower is guaranteed to lose nothing, and the data agree.
    pub loses_nothing: bool,
    /// The first error, if every write failed unexpectedly.
    pub nothing_written: Option<NothingWritten>,
    /// The files that have changed since the run was saved. Results that depend on those files are omitted.
    pub contradictions: Vec<Contradiction>,
    /// The decision on convergence in this round.
    pub convergence: Convergence,
    pub values: FinalValues,
    pub first_writes: Vec<TracedWrite>,
    pub listings: Listings,
    pub reads: Vec<ClientReads>,
    pub(crate) race: Option<Race>,
    pub(crate) failures: WriteFailures,
    pub(crate) spacing: Spacing,
    pub(crate) last_writes: LastWrites,
    pub messages: Messages,
    /// These two grow with the number of writes, so they are released once the runs have been combined.
    pub(crate) pairable: Option<Pairable>,
    pub(crate) samples: LatencySamples,
}

/// Overhead statistics and samples.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct OverheadReport {
    #[serde(flatten)]
    pub figures: Overhead,
    /// Overheads in milliseconds, in ascending order. A long run is sampled evenly.
    pub values_ms: Vec<f64>,
}

/// The effects of the faults in one run.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FaultReport {
    #[serde(flatten)]
    pub figures: FaultFigures,
    /// The writes in order. A long run is sampled evenly.
    pub writes: Vec<PlottedWrite>,
}

fn has_unprotected_writes(durability: &Durability) -> bool {
    durability.breach.is_some() || durability.loss.most_advanced.mean_writes.lower > 0.0
}

impl RunAnalysis {
    pub fn none_lost_from(&self, documented: Option<u32>) -> Option<u32> {
        guaranteed_from(self.manifest.system_name(), &self.manifest.config, documented)
    }

    /// Returns whether the system is documented to lose no acknowledged write at this W, whatever was measured.
    pub fn has_durability_guarantee(&self, documented: Option<u32>) -> bool {
        self.none_lost_from(documented).is_some_and(|minimum| self.quorum >= minimum)
            || self.failover.as_ref().is_some_and(FailoverFigures::promises_none_lost)
    }

    /// The guarantee applies only to a fault-free run that does not contradict it.
    pub fn apply_guarantee(&mut self, documented: Option<u32>) {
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
    pub fn is_append_log(&self) -> bool {
        self.manifest.capabilities().append_log
    }

    /// Returns whether CPU utilization was too high for reliable timing.
    pub fn was_machine_busy(&self) -> bool {
        self.load.and_then(|load| load.driver?.is_machine_saturated) == Some(true)
    }

    /// Returns whether the machine was busy or stalled.
    pub fn was_disturbed(&self) -> bool {
        self.was_machine_busy() || !self.manifest.gaps.is_empty()
    }

    /// Returns the statistics of an open-loop workload that fell behind its schedule.
    pub fn late_writes(&self) -> Option<OpenLoop> {
        self.load?.open_loop.filter(|stats| stats.is_late)
    }

    /// Returns whether the leader was killed behind proxies, in which case `late_writes` allows for the kill's duration.
    pub fn was_killed_behind_proxies(&self) -> bool {
        !self.manifest.capabilities().own_delays
            && self.fault_periods().any(|period| period.node.is_leader() && period.kind == FaultEvent::Kill)
    }

    pub fn fault_periods(&self) -> impl Iterator<Item = &FaultPeriod> {
        self.faults.iter().flat_map(|faults| &faults.figures.periods)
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
