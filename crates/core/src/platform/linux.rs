//! The Linux implementation.

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{CWD, FallocateFlags, RenameFlags, fallocate, renameat_with};
use rustix::io::Errno;
use rustix::process::{getpid, set_child_subreaper};
use rustix::time::{ClockId, clock_gettime};

/// Whether this executable can run inside a Linux container.
pub const RUNS_IN_CONTAINERS: bool = true;

/// Whether [`adopt_orphans`] has any effect.
pub const ADOPTS_ORPHANS: bool = true;

/// The highest soft limit on open files that labctl requests. No run needs more, and some programs start slowly with more.
pub const MAX_OPEN_FILES: u64 = 65_536;

/// The mount point of procfs.
pub fn proc_dir() -> io::Result<&'static Path> {
    Ok(Path::new("/proc"))
}

/// A table of the System V shared memory segments, with a header that names the columns.
pub fn shared_memory_table() -> io::Result<String> {
    std::fs::read_to_string("/proc/sysvipc/shm")
}

/// A directory whose files are kept in memory.
pub fn memory_dir() -> io::Result<&'static Path> {
    Ok(Path::new("/dev/shm"))
}

/// A loopback address other than 127.0.0.1, for a proxy that must listen on the same port as its node.
pub fn second_loopback() -> io::Result<Ipv4Addr> {
    Ok(Ipv4Addr::new(127, 0, 0, 2))
}

/// A path to the running executable that stays valid if a rebuild replaces the file.
pub fn own_executable() -> PathBuf {
    "/proc/self/exe".into()
}

/// Makes this process the parent of every descendant whose own parent exits.
pub fn adopt_orphans() -> io::Result<()> {
    Ok(set_child_subreaper(Some(getpid()))?)
}

/// The total time for which the machine has been suspended. Only the difference between two calls is meaningful.
pub fn suspended_time() -> Duration {
    loop {
        let awake = read_clock(ClockId::Monotonic);
        let total = read_clock(ClockId::Boottime);
        // A preemption between the two readings would look like a suspension.
        if read_clock(ClockId::Monotonic) - awake < Duration::from_millis(10) {
            return total.saturating_sub(awake);
        }
    }
}

fn read_clock(clock: ClockId) -> Duration {
    Duration::try_from(clock_gettime(clock)).unwrap_or_default()
}

/// Allocates disk space for a file without changing its length.
pub fn preallocate(file: &File, bytes: u64) -> io::Result<()> {
    Ok(fallocate(file, FallocateFlags::KEEP_SIZE, 0, bytes)?)
}

/// Swaps two paths atomically. Returns false if the file system does not support it.
pub fn exchange(a: &Path, b: &Path) -> io::Result<bool> {
    match renameat_with(CWD, a, CWD, b, RenameFlags::EXCHANGE) {
        Ok(()) => Ok(true),
        Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => Ok(false),
        // Docker Desktop's shared folders ignore the flag (docker/for-mac#7687), so they refuse to replace a directory.
        Err(Errno::NOTEMPTY | Errno::EXIST) => Ok(false),
        Err(error) => Err(error.into()),
    }
}
