//! The workload that is assumed if the user has no experiment.

use labctl_core::config::{Arrivals, Pacing, Rate, Workload};

/// The rate of the probes that the manual recommends.
pub(crate) const RATE_PER_S: u32 = 5;

/// Evenly spaced writes. A closed loop would send many writes while a link is fast and few while it is slow, and would
/// therefore understate the latency.
pub(crate) fn steady() -> Workload {
    Workload {
        pacing: Pacing::Open,
        rate_per_s: Some(Rate::constant(RATE_PER_S)),
        arrivals: Some(Arrivals::Constant),
        ..Workload::with_pacing(Some(Pacing::Open))
    }
}
