//! The samples from which the latencies of several rounds are pooled.

use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::TimeSpan;

use crate::faults::fault_spans;
use crate::statistics::descriptive::Sample;

/// The latencies of a run's writes. Percentiles cannot be combined across rounds, so these samples are
/// kept until the rounds are pooled, at 8 bytes per write.
#[derive(Debug, Clone, Default)]
pub(crate) struct LatencySamples {
    /// The writes acknowledged before the first fault, or all acknowledged writes if there was no fault.
    pub(super) before_fault: Vec<TimeSpan>,
    pub(super) after_fault: Vec<TimeSpan>,
    pub(super) failed: Vec<TimeSpan>,
    /// The number of failed writes outside the leader's faults, during which no quorum could help.
    pub(crate) failed_with_healthy_leader: usize,
    /// Whether a write failed that was in flight when a fault of the leader began.
    pub(crate) is_cut_off_by_leader: bool,
}

impl LatencySamples {
    pub(crate) fn of(run: &RunData) -> Self {
        let first_fault = run.faults.iter().map(|fault| fault.begun_us).min();
        let mut leader_faults = fault_spans(run);
        leader_faults.retain(|span| span.row.node.is_leader());
        let mut samples = Self::default();
        for write in &run.writes {
            if write.outcome != WriteOutcome::Ok {
                samples.failed.push(write.latency_us);
                match leader_faults.iter().find(|span| span.affects(write)) {
                    Some(span) => samples.is_cut_off_by_leader |= write.start_us < span.row.begun_us,
                    None => samples.failed_with_healthy_leader += 1,
                }
            } else if first_fault.is_none_or(|fault| write.end() <= fault) {
                samples.before_fault.push(write.latency_us);
            } else {
                samples.after_fault.push(write.latency_us);
            }
        }
        samples
    }

    pub(crate) fn acknowledged(&self) -> Sample {
        self.before_fault.iter().chain(&self.after_fault).copied().collect()
    }
}
