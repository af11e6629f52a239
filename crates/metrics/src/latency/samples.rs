//! The samples from which the latencies of several rounds are pooled.

use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::TimeSpan;

/// The latencies of a run's writes. Percentiles cannot be combined across rounds, so these samples are
/// kept until the rounds are pooled, at 8 bytes per write.
#[derive(Debug, Clone, Default)]
pub(crate) struct LatencySamples {
    /// The writes acknowledged before the first fault, or all acknowledged writes if there was no fault.
    pub(super) before_fault: Vec<TimeSpan>,
    pub(super) after_fault: Vec<TimeSpan>,
    pub(super) failed: Vec<TimeSpan>,
}

impl LatencySamples {
    pub(crate) fn of(run: &RunData) -> Self {
        let first_fault = run.faults.iter().map(|fault| fault.begun_us).min();
        let mut samples = Self::default();
        for write in &run.writes {
            if write.outcome != WriteOutcome::Ok {
                samples.failed.push(write.latency_us);
            } else if first_fault.is_none_or(|fault| write.end() <= fault) {
                samples.before_fault.push(write.latency_us);
            } else {
                samples.after_fault.push(write.latency_us);
            }
        }
        samples
    }
}
