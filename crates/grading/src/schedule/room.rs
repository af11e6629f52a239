//! Decides whether the machine has room for another cluster.

use std::num::NonZero;
use std::thread::available_parallelism;

use labctl_core::platform::read_proc;
use labctl_run::machine::available_memory_mib;

/// Each cluster of containers takes a Docker network, and the default address pools allow about 30.
const MAX_JOBS: usize = 8;
/// Enough for an image build, or for six nodes on a JVM.
const MIN_MEMORY_MIB: u64 = 2_048;

/// Always false on a system without `/proc`.
pub(crate) fn has_room(running: usize) -> bool {
    Room::measure().is_some_and(|room| room.fits_another(running))
}

/// The resources of this machine at one moment.
#[derive(Debug, Clone, Copy)]
struct Room {
    cpus: usize,
    load: f64,
    memory_mib: u64,
}

impl Room {
    fn measure() -> Option<Self> {
        Some(Self {
            cpus: available_parallelism().map_or(1, NonZero::get),
            load: read_proc("loadavg").ok()?.split_whitespace().next()?.parse().ok()?,
            memory_mib: available_memory_mib()?,
        })
    }

    /// A cluster spends most of its time waiting for delays and timeouts, so one more than the number of CPUs can run.
    fn fits_another(self, running: usize) -> bool {
        running < (self.cpus + 1).min(MAX_JOBS) && self.load < self.cpus as f64 && self.memory_mib >= MIN_MEMORY_MIB
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_cluster_needs_an_idle_cpu_and_free_memory() {
        let idle = Room { cpus: 2, load: 0.5, memory_mib: 8_000 };
        assert!(idle.fits_another(2));
        assert!(!idle.fits_another(3));
        assert!(!Room { load: 2.5, ..idle }.fits_another(1));
        assert!(!Room { memory_mib: 1_000, ..idle }.fits_another(1));
        assert!(!Room { cpus: 64, ..idle }.fits_another(MAX_JOBS));
    }
}
