//! Describes the host and the Git checkout for each run's `manifest.json`, and checks resource limits before a run.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use rustix::process::{Resource, getrlimit, setrlimit};

use labctl_core::config::Experiment;
use labctl_core::data::{BuildProfile, GitFacts, HostFacts};
use labctl_core::input::MIB;
use labctl_core::model::NodeSpec;
use labctl_core::platform;
use labctl_systems::System;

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

/// The memory that new programs can use without swapping, if the system reports it.
pub fn available_memory_mib() -> Option<u64> {
    memory_mib("MemAvailable:")
}

/// How this executable was compiled.
pub fn build_profile() -> BuildProfile {
    if env!("LABCTL_OPTIMIZED") == "true" { BuildProfile::Release } else { BuildProfile::Quick }
}

/// A field of `/proc/meminfo` in MiB, if available.
fn memory_mib(name: &str) -> Option<u64> {
    proc_mib("meminfo", name)
}

fn proc_mib(file: &str, name: &str) -> Option<u64> {
    let text = platform::read_proc(file).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok().map(|kib| kib / 1024)
}

/// The free space on the file system that contains `folder`, in MiB, if available.
pub fn free_disk_mib(folder: &Path) -> Option<u64> {
    let stat = rustix::fs::statvfs(folder).ok()?;
    Some(stat.f_bavail.saturating_mul(stat.f_frsize) / (1024 * 1024))
}

/// The timeout for git, which can hang on a network file system.
const GIT_LIMIT: Duration = Duration::from_secs(10);

/// The commit checked out here. `None` outside a repository, without git, or if git hangs.
pub fn git() -> Option<GitFacts> {
    let (sender, found) = mpsc::channel();
    // If git hangs, the thread is abandoned.
    thread::spawn(move || sender.send(query_git()));
    found.recv_timeout(GIT_LIMIT).ok().flatten()
}

fn query_git() -> Option<GitFacts> {
    let git = |args: &[&str]| {
        let mut command = Command::new("git");
        // `GIT_*` variables, such as those set in a hook, may refer to a different repository.
        let foreign =
            std::env::vars_os().map(|(name, _)| name).filter(|name| name.to_string_lossy().starts_with("GIT_"));
        for name in foreign {
            command.env_remove(name);
        }
        let output = command.args(args).output().ok()?;
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    let commit = git(&["rev-parse", "HEAD"])?;
    // A run overwrites the reports that are committed to the repository, so changes to them do not count as changes to
    // the source.
    let status = git(&["status", "--porcelain", "--untracked-files=no", "--", ":/", ":(top,exclude)report"])?;
    Some(GitFacts { commit, dirty: !status.is_empty() })
}

/// File descriptors for standard streams, the runtime, locks and listening sockets, with a margin.
const BASE: u64 = 64;
/// File descriptors per child process: its log, two pipes, and a socket that reserves its port while it is down.
const PER_CHILD: u64 = 4;

/// The memory that a run keeps for each write, and for each of its replication messages. Together they match the growth
/// of a simulated run with five followers, which is 350 bytes per write.
const BYTES_PER_WRITE: u64 = 150;
const BYTES_PER_MESSAGE: u64 = 40;

/// A resource limit that a run would exceed or has hit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LimitError {
    #[error(
        "{who} may need {needed} open files, and the hard limit is {allowed}; raise the limit (`ulimit -Hn {needed}`, \
         as root) or lower the experiment's `concurrency` or `followers`"
    )]
    TooFew { who: &'static str, needed: u64, allowed: u64 },
    #[error(
        "{nodes} nodes need about {needed_mib} MiB of memory, but only {free_mib} MiB are free: close other programs, or lower the \
         experiment's `followers`"
    )]
    TooLittleMemory { nodes: usize, needed_mib: u64, free_mib: u64 },
    #[error(
        "{who}: {what}: the run is not saved, because reaching this resource limit invalidates the measurement; raise \
         the limit or reduce the workload"
    )]
    Met { who: String, what: String },
}

/// Work that is refused because it cannot fit in memory.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MemoryError {
    #[error(
        "{writes} writes need about {needed_mib} MiB of memory, but only {free_mib} MiB are available; reduce `writes` \
         or `followers`"
    )]
    TooManyWrites { writes: u32, needed_mib: u64, free_mib: u64 },
    #[error(
        "this file needs about {needed_mib} MiB of memory, but only {free_mib} MiB are available; split it by key, or \
         use a larger machine"
    )]
    FileTooLarge { needed_mib: u64, free_mib: u64 },
}

/// Raises the soft limit on open files as far as possible. Child processes inherit the limit. [`check_open_files`]
/// reports a limit that is still too low.
pub fn raise_open_files() {
    let mut limit = getrlimit(Resource::Nofile);
    let raised = limit.maximum.unwrap_or(platform::MAX_OPEN_FILES).min(platform::MAX_OPEN_FILES);
    limit.current = limit.current.map(|current| current.max(raised));
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        tracing::warn!("cannot raise the limit of open files: {error}");
    }
}

/// Rejects a run that may exceed the limit on open files. Set `with_nodes` if the nodes are child processes.
pub fn check_open_files(system: &dyn System, experiment: &Experiment, with_nodes: bool) -> Result<(), LimitError> {
    let limit = getrlimit(Resource::Nofile);
    match (needs(system, experiment, with_nodes).into_iter().max_by_key(|(_, needed)| *needed), limit.current) {
        (Some((who, needed)), Some(allowed)) if needed > allowed => Err(LimitError::TooFew { who, needed, allowed }),
        _ => Ok(()),
    }
}

/// Rejects nodes that need more memory than is available.
pub fn check_memory(nodes: &[NodeSpec]) -> Result<(), LimitError> {
    let needed_mib: u64 = nodes.iter().map(|node| node.lifecycle.memory_mib).sum();
    match available_memory_mib() {
        Some(free_mib) if needed_mib > free_mib => {
            Err(LimitError::TooLittleMemory { nodes: nodes.len(), needed_mib, free_mib })
        }
        _ => Ok(()),
    }
}

/// Rejects a workload whose records cannot fit in memory.
pub fn check_workload(experiment: &Experiment) -> Result<(), MemoryError> {
    let (writes, needed_mib) = (experiment.workload.writes.get(), workload_mib(experiment));
    match usable_memory_mib() {
        Some(free_mib) if needed_mib > free_mib => Err(MemoryError::TooManyWrites { writes, needed_mib, free_mib }),
        _ => Ok(()),
    }
}

/// Rejects a file whose contents would need more than the available memory.
pub fn check_file_memory(needed_bytes: u64) -> Result<(), MemoryError> {
    let needed_mib = needed_bytes / MIB;
    match usable_memory_mib() {
        Some(free_mib) if needed_mib > free_mib => Err(MemoryError::FileTooLarge { needed_mib, free_mib }),
        _ => Ok(()),
    }
}

fn workload_mib(experiment: &Experiment) -> u64 {
    let per_write = BYTES_PER_WRITE + BYTES_PER_MESSAGE * u64::from(experiment.followers.get());
    u64::from(experiment.workload.writes.get()) * per_write / MIB
}

/// The memory that this process can still take: the least that the machine, its own limits and its container leave.
#[doc(hidden)]
pub fn usable_memory_mib() -> Option<u64> {
    let container = fs::read_to_string("/sys/fs/cgroup/memory.max").ok().and_then(|limit| limit.trim().parse().ok());
    let limits = [
        (getrlimit(Resource::As).current, "VmSize:"),
        (getrlimit(Resource::Data).current, "VmData:"),
        (container, "VmRSS:"),
    ];
    let mut remaining = Vec::from_iter(available_memory_mib());
    for (limit, usage) in limits {
        if let Some(bytes) = limit {
            remaining.push((bytes / MIB).saturating_sub(proc_mib("self/status", usage).unwrap_or(0)));
        }
    }
    remaining.into_iter().min()
}

/// The maximum number of open files for each kind of process.
fn needs(system: &dyn System, experiment: &Experiment, with_nodes: bool) -> Vec<(&'static str, u64)> {
    let followers = u64::from(experiment.followers.get());
    let clients = u64::from(experiment.workload.concurrency.get());
    let writes = u64::from(experiment.workload.writes.get());
    let to_a_follower = system.connections_to_a_follower(writes);
    let control = followers + 2;
    if !with_nodes {
        return vec![("labctl", BASE + clients + control)];
    }
    // Each node has at most one proxy.
    let children = 2 * (followers + 1);
    vec![
        ("labctl", BASE + clients + control + PER_CHILD * children),
        ("the leader", BASE + clients + control + followers * to_a_follower),
        ("a proxy", BASE + 2 * (clients + control).max(to_a_follower)),
    ]
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;
    use labctl_systems::system_of;

    #[test]
    fn a_leader_needs_a_connection_for_each_client_and_32_for_each_follower() {
        let mut experiment = Experiment::default();
        let system = system_of(&experiment).unwrap();
        experiment.workload.writes = 400.try_into().unwrap();
        experiment.workload.concurrency = 64.try_into().unwrap();
        let open_files = |experiment: &Experiment, who: &str| {
            needs(system.as_ref(), experiment, true).into_iter().find(|(name, _)| *name == who).unwrap().1
        };
        assert_eq!(open_files(&experiment, "the leader"), 64 + 64 + 7 + 5 * 33);
        assert_eq!(open_files(&experiment, "labctl"), 64 + 64 + 7 + 4 * 12);
        assert_eq!(open_files(&experiment, "a proxy"), 64 + 2 * 71);
        experiment.workload.writes = 8.try_into().unwrap();
        assert_eq!(open_files(&experiment, "the leader"), 64 + 64 + 7 + 5 * 9);
        assert_eq!(needs(system.as_ref(), &experiment, false), [("labctl", 64 + 64 + 7)]);
    }

    #[test]
    fn insufficient_memory_is_reported_with_the_total() {
        let experiment = Experiment::default();
        let mut nodes = system_of(&experiment).unwrap().nodes(&experiment, 1.try_into().unwrap());
        assert_eq!(check_memory(&nodes), Ok(()));
        nodes[0].lifecycle.memory_mib = 1 << 40;
        if memory_mib("MemAvailable:").is_some() {
            let refusal = check_memory(&nodes).unwrap_err().to_string();
            assert!(refusal.starts_with("6 nodes need about 1099511627776 MiB of memory, but "), "{refusal}");
        }
    }
}
