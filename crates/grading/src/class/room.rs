//! Decides whether the machine has room for another submission.

use std::num::NonZero;
use std::thread::available_parallelism;
use std::time::Duration;

use labctl_core::platform::read_proc;
use labctl_run::machine::available_memory_mib;

/// Each submission in containers takes a Docker network, and the default address pools allow about 30.
const MAX_JOBS: usize = 8;
/// Enough for an image build, or for six nodes on a JVM.
const MIN_MEMORY_MIB: u64 = 2_048;
/// The load average and the free memory need this long to reflect a new submission.
const START_INTERVAL: Duration = Duration::from_secs(5);

/// The resources of this machine at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Room {
    cpus: usize,
    load: f64,
    memory_mib: u64,
}

impl Room {
    /// Returns `None` on a system without `/proc`.
    pub(super) fn measure() -> Option<Self> {
        Some(Self {
            cpus: available_parallelism().map_or(1, NonZero::get),
            load: read_proc("loadavg").ok()?.split_whitespace().next()?.parse().ok()?,
            memory_mib: available_memory_mib()?,
        })
    }

    /// A submission spends most of its time waiting for delays and timeouts, so one more than the number of CPUs can run.
    pub(super) fn fits_another(self, running: usize, since_last_start: Duration) -> bool {
        running < (self.cpus + 1).min(MAX_JOBS)
            && since_last_start >= START_INTERVAL
            && self.load < self.cpus as f64
            && self.memory_mib >= MIN_MEMORY_MIB
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_submission_needs_an_idle_cpu_and_free_memory() {
        let idle = Room { cpus: 2, load: 0.5, memory_mib: 8_000 };
        assert!(idle.fits_another(2, START_INTERVAL));
        assert!(!idle.fits_another(3, START_INTERVAL));
        assert!(!idle.fits_another(1, Duration::ZERO));
        assert!(!Room { load: 2.5, ..idle }.fits_another(1, START_INTERVAL));
        assert!(!Room { memory_mib: 1_000, ..idle }.fits_another(1, START_INTERVAL));
        assert!(!Room { cpus: 64, ..idle }.fits_another(MAX_JOBS, START_INTERVAL));
    }
}
