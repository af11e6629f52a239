//! The macOS implementation. `linux.rs` documents the purpose of each item.

use std::fs::File;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{env, io};

pub const RUNS_IN_CONTAINERS: bool = false;

pub const ADOPTS_ORPHANS: bool = false;

/// `OPEN_MAX`. `setrlimit` may reject a higher value even if the hard limit is unlimited.
pub const MAX_OPEN_FILES: u64 = 10_240;

pub fn proc_dir() -> io::Result<&'static Path> {
    Err(unsupported("/proc is not available on macOS"))
}

pub fn shared_memory_table() -> io::Result<String> {
    let output = Command::new("ipcs").args(["-m", "-o", "-p"]).output()?;
    Ok(String::from_utf8_lossy_owned(output.stdout))
}

pub fn memory_dir() -> io::Result<&'static Path> {
    Err(unsupported("in-memory storage is not supported on macOS; use disk storage"))
}

/// Fails unless the user has added the address, because macOS configures only 127.0.0.1.
pub fn second_loopback() -> io::Result<Ipv4Addr> {
    let address = Ipv4Addr::new(127, 0, 0, 2);
    let advice = "this system needs the loopback address 127.0.0.2; add it with `sudo ifconfig lo0 alias 127.0.0.2`";
    TcpListener::bind((address, 0)).map(|_| address).map_err(|_| unsupported(advice))
}

pub fn own_executable() -> PathBuf {
    env::current_exe().unwrap_or_else(|_| "labctl".into())
}

/// Does nothing, because launchd inherits all orphans. Callers signal the process group instead.
pub fn adopt_orphans() -> io::Result<()> {
    Ok(())
}

/// Always zero. On macOS, `CLOCK_MONOTONIC` advances during sleep, so a run records a suspension as a stall.
pub fn suspended_time() -> Duration {
    Duration::ZERO
}

pub fn preallocate(_: &File, _: u64) -> io::Result<()> {
    Err(unsupported("preallocation is not supported on macOS"))
}

/// Always returns false, so the caller falls back to two renames.
pub fn exchange(_: &Path, _: &Path) -> io::Result<bool> {
    Ok(false)
}

fn unsupported(message: &str) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, message)
}
