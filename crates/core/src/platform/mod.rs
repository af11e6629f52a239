//! The operating system interfaces that differ between Linux and macOS.
//!
//! `linux.rs` and `macos.rs` define the same items. Where macOS has no equivalent, a function returns
//! [`io::ErrorKind::Unsupported`] or documents its fallback.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod macos;
mod processes;

use std::{fs, io};

#[cfg(target_os = "linux")]
pub use linux::{
    ADOPTS_ORPHANS, MAX_OPEN_FILES, RUNS_IN_CONTAINERS, adopt_orphans, exchange, memory_dir, own_executable,
    preallocate, proc_dir, second_loopback, shared_memory_table, suspended_time,
};
#[cfg(not(target_os = "linux"))]
pub use macos::{
    ADOPTS_ORPHANS, MAX_OPEN_FILES, RUNS_IN_CONTAINERS, adopt_orphans, exchange, memory_dir, own_executable,
    preallocate, proc_dir, second_loopback, shared_memory_table, suspended_time,
};
pub use processes::{ProcessEntry, ProcessState, process_table};

/// Reads a file under `/proc`, such as `meminfo`. Unsupported on macOS.
pub fn read_proc(file: &str) -> io::Result<String> {
    fs::read_to_string(proc_dir()?.join(file))
}
