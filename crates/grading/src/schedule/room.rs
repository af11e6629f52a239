//! Decides whether the machine has room for another cluster.

use std::num::NonZero;
use std::thread::available_parallelism;
use std::time::Duration;

use labctl_run::machine::{CpuTicks, available_memory_mib};
use tokio::time::sleep;

/// Long enough to measure the CPU utilization. The load average would stay high for a minute after each start of a cluster.
pub(super) const TICK: Duration = Duration::from_millis(500);
/// Each cluster of containers takes a Docker network, and the default address pools allow about 30.
const MAX_JOBS: usize = 8;
/// Enough for an image build, or for six nodes on a JVM.
const MIN_MEMORY_MIB: u64 = 2_048;

/// The idle CPU time that another cluster needs, in CPUs.
const MIN_IDLE_CPUS: f64 = 0.75;

/// Watches the machine for one [`TICK`].
pub(crate) async fn has_room(running: usize) -> bool {
    let mut meter = RoomMeter::new();
    sleep(TICK).await;
    meter.fits_another(running)
}

/// Measures the CPU utilization from one call to the next.
pub(super) struct RoomMeter(Option<CpuTicks>);

impl RoomMeter {
    pub(super) fn new() -> Self {
        Self(CpuTicks::read())
    }

    /// Always false on a system without `/proc`, and directly after the previous call.
    pub(super) fn fits_another(&mut self, running: usize) -> bool {
        self.measure().is_some_and(|room| room.fits_another(running))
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
    fn fits_another(self, running: usize) -> bool {
        let idle_cpus = (1.0 - self.busy) * self.cpus as f64;
        running < (2 * self.cpus).min(MAX_JOBS) && idle_cpus >= MIN_IDLE_CPUS && self.memory_mib >= MIN_MEMORY_MIB
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_cluster_needs_an_idle_cpu_and_free_memory() {
        let idle = Room { cpus: 2, busy: 0.25, memory_mib: 8_000 };
        assert!(idle.fits_another(3));
        assert!(!idle.fits_another(4));
        assert!(!Room { busy: 0.8, ..idle }.fits_another(1));
        assert!(!Room { memory_mib: 1_000, ..idle }.fits_another(1));
        assert!(!Room { cpus: 64, ..idle }.fits_another(MAX_JOBS));
    }
}
