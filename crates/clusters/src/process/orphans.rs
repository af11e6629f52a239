//! Removes the processes and directories of labctl processes that no longer exist.
//!
//! labnode, proxies and supervisors normally exit when their stdin closes. There are two exceptions: a paused node that
//! the kernel does not resume (see `Direct::pause`), and a node whose supervisor was killed.

use std::fs;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, getpid, kill_process};

use super::protocol::COMMAND;
use crate::compose::remove_recorded_images;
use crate::folder::{orphaned, remove_orphaned};
use crate::{Owner, OwnerStatus};
use labctl_core::platform;

/// The environment variable that identifies the owning labctl process.
pub(super) const OWNER: &str = "LABCTL_OWNER";
/// The environment variable with the name of the node or proxy.
pub(super) const NODE: &str = "LABCTL_NODE";
/// The environment variable with a supervised node's private directory.
pub(super) const FOLDER: &str = "LABCTL_NODE_FOLDER";

/// The time allowed for orphaned supervisors to stop their nodes.
const SUPERVISOR_LIMIT: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(5);

/// The result of cleaning up after a killed labctl process.
#[derive(Debug, Default)]
pub struct Orphans {
    /// The names of the nodes and proxies that were killed.
    pub processes: Vec<String>,
    /// Folders that were removed.
    pub folders: Vec<PathBuf>,
    /// Folders that cannot be removed, each with the reason.
    pub left: Vec<String>,
}

/// Kills every node and proxy whose owner is known to have exited, and removes the owner's temporary directories.
/// Processes in containers are skipped, because their owners cannot be checked. Without `/proc`, no processes are
/// found.
#[must_use]
pub fn end_orphans() -> Orphans {
    let deadline = Instant::now() + SUPERVISOR_LIMIT;
    // Let the supervisors finish first, because only they know all descendants of their nodes.
    while processes().iter().any(|entry| entry.is_supervisor && entry.is_orphan()) && Instant::now() < deadline {
        thread::sleep(POLL);
    }
    let folders = orphaned();
    let lost: Vec<Process> = processes()
        .into_iter()
        .filter(|entry| entry.is_orphan() || folders.iter().any(|folder| entry.belongs_to(folder)))
        .collect();
    let mut orphans = Orphans::default();
    for process in lost {
        if kill_process(process.pid, Signal::KILL).is_ok() {
            let named = process.node.unwrap_or_else(|| format!("process {}", process.pid.as_raw_nonzero()));
            orphans.processes.push(named);
        }
    }
    for folder in folders {
        if !remove_recorded_images(&folder) {
            continue;
        }
        match remove_orphaned(&folder) {
            Ok(()) => orphans.folders.push(folder),
            Err(error) => orphans.left.push(format!("{}: {error}", folder.display())),
        }
    }
    orphans
}

/// Kills every process of the node with this folder, after its supervisor was killed.
pub(super) fn kill_node(folder: &Path) {
    for process in processes().iter().filter(|entry| entry.belongs_to(folder) && entry.pid != getpid()) {
        // The process may have exited since the scan.
        let _ = kill_process(process.pid, Signal::KILL);
    }
}

/// Information about a process from `/proc`.
#[derive(Debug)]
struct Process {
    pid: Pid,
    owner: Option<Owner>,
    node: Option<String>,
    /// The node directory named in the process's environment.
    folder: Option<PathBuf>,
    /// The working directory, used if the environment is unreadable. Databases overwrite their environment when they
    /// set the process title.
    works_in: Option<PathBuf>,
    is_supervisor: bool,
}

impl Process {
    fn read(pid: Pid) -> Option<Self> {
        let process = platform::proc_dir().ok()?.join(pid.as_raw_nonzero().to_string());
        // Other users' processes are unreadable, and do not belong to this labctl.
        let environment = fs::read(process.join("environ")).ok()?;
        let variable = |name: &str| {
            let mut variables = environment.split(|byte| *byte == 0).filter_map(|entry| str::from_utf8(entry).ok());
            variables.find_map(|variable| variable.strip_prefix(name)?.strip_prefix('=').map(str::to_owned))
        };
        let command = fs::read(process.join("cmdline")).unwrap_or_default();
        Some(Self {
            pid,
            owner: variable(OWNER).map(|owner| Owner::from(owner.as_str())),
            node: variable(NODE),
            folder: variable(FOLDER).map(PathBuf::from),
            works_in: fs::read_link(process.join("cwd")).ok().filter(|_| variable("PATH").is_none()),
            is_supervisor: command.split(|byte| *byte == 0).nth(1) == Some(COMMAND.as_bytes()),
        })
    }

    fn is_orphan(&self) -> bool {
        self.owner.as_ref().is_some_and(|owner| owner.fate() == OwnerStatus::Gone)
    }

    fn belongs_to(&self, folder: &Path) -> bool {
        [&self.folder, &self.works_in].into_iter().flatten().any(|own| own.starts_with(folder))
    }
}

/// All processes that the current user can inspect.
fn processes() -> Vec<Process> {
    let entries = platform::proc_dir().and_then(fs::read_dir).into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok().and_then(Pid::from_raw));
    pids.filter_map(Process::read).collect()
}
