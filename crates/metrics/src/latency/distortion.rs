//! Decides whether the machine may have distorted a run.

use super::overhead::{Load, Overhead};
use crate::evidence::Need;
use crate::latency::distribution::ok_latencies;
use labctl_core::data::RunData;
use labctl_core::model::SystemName;

/// The share of the latency from which overhead can change a result.
const MIN_SHARE: f64 = 0.05;

/// More than twice the overhead that labnode has on an idle machine, even in the quick build.
const MIN_CONTENDED_MS: f64 = 5.0;

/// The evidence that the machine may have distorted a run.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Distortion {
    /// The trace shows this mean overhead per write.
    Overhead { mean_ms: f64 },
    /// The CPUs were saturated, and no trace shows the overhead.
    Saturation { utilization: f64 },
}

impl Distortion {
    pub fn of(run: &RunData, overhead: &Overhead) -> Option<Self> {
        let load = Load::of(run, overhead)?;
        let saturated = load.driver.filter(|driver| driver.is_machine_saturated == Some(true));
        if overhead.n == 0 || !Need::Delays.is_met(run) || !Need::IndependentWrites.is_met(run) {
            return Some(Self::Saturation { utilization: saturated?.machine_busy? });
        }
        let share = overhead.share_of_latency?;
        let mean_ms = share * ok_latencies(run).mean_ms()?;
        let is_contended = saturated.is_some() || (mean_ms >= MIN_CONTENDED_MS && only_waits_for_delays(run, load));
        if share >= MIN_SHARE && is_contended { Some(Self::Overhead { mean_ms }) } else { None }
    }
}

/// Whether only the machine can add overhead. Otherwise it may be the subject of the experiment: a node's own work, a
/// queue at the limit of throughput, or the wait for a place in an open loop.
fn only_waits_for_delays(run: &RunData, load: Load) -> bool {
    let manifest = &run.manifest;
    manifest.system_name() == SystemName::LABNODE
        && !manifest.backend.is_virtual_time()
        && manifest.config.network.has_delays(manifest.config.followers.get())
        && load.open_loop.is_none_or(|schedule| schedule.held_up == 0)
}
