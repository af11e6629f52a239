//! Describes the host and the Git checkout for each run's `manifest.json`, and checks resource limits before a run.

mod cpu;
mod error;
mod footprint;
mod git;
mod memory;
mod open_files;
mod processes;

use std::path::Path;
use std::thread;

use labctl_core::data::{BuildProfile, HostFacts};

pub use self::cpu::CpuTicks;
pub(crate) use self::cpu::is_busy;
pub use self::error::{LimitError, MemoryError};
pub use self::footprint::Task;
pub(crate) use self::git::tracked_files;
pub use self::git::{commit_of, git};
use self::memory::memory_mib;
pub use self::memory::{available_memory_mib, check_file_memory, check_memory, check_workload, usable_memory_mib};
pub(crate) use self::open_files::check_open_files;
pub use self::open_files::raise_open_files;
pub(crate) use self::processes::process_limit_warning;

/// The host properties that affect latency.
pub fn facts() -> HostFacts {
    let uname = rustix::system::uname();
    HostFacts {
        os: format!("{} {}", std::env::consts::OS, std::env::consts::ARCH),
        kernel: uname.release().to_str().ok().map(str::to_owned),
        cpus: thread::available_parallelism().ok().and_then(|count| count.get().try_into().ok()).unwrap_or(1),
        memory_mib: memory_mib("MemTotal:"),
    }
}

/// How this executable was compiled.
pub fn build_profile() -> BuildProfile {
    if env!("LABCTL_OPTIMIZED") == "true" { BuildProfile::Release } else { BuildProfile::Quick }
}

/// The free space on the file system that contains `folder`, in MiB, if available.
pub fn free_disk_mib(folder: &Path) -> Option<u64> {
    let stat = rustix::fs::statvfs(folder).ok()?;
    Some(stat.f_bavail.saturating_mul(stat.f_frsize) / (1024 * 1024))
}
