//! Decides whether the machine has room for another cluster.

use std::num::NonZero;
use std::thread::available_parallelism;
use std::time::Duration;

use labctl_run::machine::{CpuTicks, available_memory_mib};

/// Long enough to measure the CPU utilization. The load average would stay high for a minute after each start of a cluster.
pub(super) const TICK: Duration = Duration::from_millis(500);
/// Each cluster of containers takes a Docker network, and the default address pools allow about 30.
const MAX_JOBS: usize = 8;
/// Enough for an image build, or for six nodes on a JVM.
const MIN_MEMORY_MIB: u64 = 2_048;

/// The room that another task needs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Demand {
    idle_cpus: f64,
    /// The period over which the CPU utilization is averaged. It must span a task's idle phases.
    pub(super) window: Duration,
}

impl Demand {
    /// Any image has been built already, so the cluster only has to start.
    pub(crate) const CLUSTER: Self = Self { idle_cpus: 0.75, window: Duration::from_secs(1) };
    /// A submission in containers uses about one CPU even with one cluster at a time. The window includes the start of a
    /// cluster. A shorter one would admit submissions while the others wait for a timeout, and the resulting load can hide
    /// cancelled replication.
    pub(crate) const SUBMISSION: Self = Self { idle_cpus: 1.25, window: Duration::from_secs(15) };
}

/// Measures the CPU utilization from one call to the next.
pub(super) struct RoomMeter(Option<CpuTicks>);

impl RoomMeter {
    pub(super) fn new() -> Self {
        Self(CpuTicks::read())
    }

    /// Always false on a system without `/proc`, and directly after the previous call.
    pub(super) fn fits_another(&mut self, running: usize, demand: Demand) -> bool {
        self.measure().is_some_and(|room| room.fits_another(running, demand))
    }

    fn measure(&mut self) -> Option<Room> {
        let now = CpuTicks::read()?;
        let busy = self.0.replace(now)?.busy_until(now)?;
        Some(Room { cpus: available_parallelism().map_or(1, NonZero::get), busy, memory_mib: available_memory_mib()? })
    }
}

/// The resources of this machine at one moment.
#[derive(Debug, Clone, Copy)]
struct Room {
    cpus: usize,
    /// The CPU utilization, from 0 to 1.
    busy: f64,
    memory_mib: u64,
}

impl Room {
    /// A cluster spends much of its time waiting for delays and timeouts, so two per CPU can run.
    fn fits_another(self, running: usize, demand: Demand) -> bool {
        let idle_cpus = (1.0 - self.busy) * self.cpus as f64;
        running < (2 * self.cpus).min(MAX_JOBS) && idle_cpus >= demand.idle_cpus && self.memory_mib >= MIN_MEMORY_MIB
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_cluster_needs_an_idle_cpu_and_free_memory() {
        let idle = Room { cpus: 2, busy: 0.25, memory_mib: 8_000 };
        assert!(idle.fits_another(3, Demand::CLUSTER));
        assert!(!idle.fits_another(4, Demand::CLUSTER));
        assert!(!Room { busy: 0.8, ..idle }.fits_another(1, Demand::CLUSTER));
        assert!(!Room { memory_mib: 1_000, ..idle }.fits_another(1, Demand::CLUSTER));
        assert!(!Room { cpus: 64, ..idle }.fits_another(MAX_JOBS, Demand::CLUSTER));
    }

    #[test]
    fn one_idle_cpu_suffices_for_a_cluster_but_not_for_a_submission() {
        let half_busy = Room { cpus: 2, busy: 0.5, memory_mib: 8_000 };
        assert!(half_busy.fits_another(1, Demand::CLUSTER));
        assert!(!half_busy.fits_another(1, Demand::SUBMISSION));
        assert!(Room { cpus: 4, ..half_busy }.fits_another(1, Demand::SUBMISSION));
    }
}
