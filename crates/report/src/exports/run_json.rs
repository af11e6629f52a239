//! One item of `runs` in `summary.json`. A field of `RunAnalysis` becomes part of the format only if it is listed here.

use labctl_core::data::{Contradiction, Manifest};
use labctl_metrics::{
    ArrivalFigures, ConsistencyReport, DistributionCurves, Expected, FailoverFigures, FaultReport, Latency, Load,
    OverheadReport, PollingResults, RunAnalysis, Summary, Survival, WriteTimeline,
};
use serde::Serialize;

/// The results of one run.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Serialize)]
pub(super) struct RunReport<'a> {
    /// W.
    quorum: u32,
    /// The round number, starting at 1.
    round: u32,
    /// The line of `summary.csv`.
    summary: &'a Summary,
    /// Latency of acknowledged writes.
    latency: &'a Latency,
    distribution: &'a DistributionCurves,
    /// Latency in excess of the injected delays.
    overhead: &'a OverheadReport,
    /// Throughput and writes in flight. `None` if the run took no time.
    load: Option<&'a Load>,
    /// The comparison of the followers with the leader.
    consistency: &'a ConsistencyReport,
    /// The injected faults and their effects.
    #[serde(skip_serializing_if = "Option::is_none")]
    faults: Option<&'a FaultReport>,
    /// The result of the failover.
    #[serde(skip_serializing_if = "Option::is_none")]
    failover: Option<&'a FailoverFigures>,
    /// Planned faults and recoveries that were skipped because the workload finished first.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    faults_left_out: &'a [String],
    /// Lag, staleness and durability, computed from the trace or else from polling. `None` if neither is available.
    #[serde(flatten)]
    arrivals: Option<&'a ArrivalFigures>,
    /// The results of polling the followers, if they were polled.
    #[serde(skip_serializing_if = "Option::is_none")]
    outside: Option<&'a PollingResults>,
    /// Acknowledged writes that are missing from the final dumps.
    survival: &'a Survival,
    /// Timelines of the median and the slowest write. Empty without a trace.
    lives: &'a [WriteTimeline],
    /// The model's predictions. Absent after the first round, and if the workload is too large to simulate.
    expected: Option<&'a Expected>,
    /// The configuration and environment of the run.
    manifest: &'a Manifest,
    /// The files that have changed since the run was saved. Results that depend on those files are omitted.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    contradictions: &'a [Contradiction],
}

impl<'a> RunReport<'a> {
    pub(super) fn new(run: &'a RunAnalysis) -> Self {
        Self {
            quorum: run.quorum,
            round: run.round,
            summary: &run.summary,
            latency: &run.latency,
            distribution: &run.distribution,
            overhead: &run.overhead,
            load: run.load.as_ref(),
            consistency: &run.consistency,
            faults: run.faults.as_ref(),
            failover: run.failover.as_ref(),
            faults_left_out: &run.faults_left_out,
            arrivals: run.arrivals.as_ref(),
            outside: run.polling.as_ref(),
            survival: &run.survival,
            lives: &run.timelines,
            expected: run.expected.as_ref(),
            manifest: &run.manifest,
            contradictions: &run.contradictions,
        }
    }
}
