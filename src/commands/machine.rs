//! The machine and the checkout that a run happens in, and what the machine lets labctl and its nodes have open.

use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use rustix::process::{Resource, getrlimit, setrlimit};

use crate::config::Experiment;
use crate::data::{GitFacts, HostFacts};
use crate::model::NodeSpec;
use crate::systems::System;
use labctl_core::platform;

/// What bears on latencies here.
pub(super) fn facts() -> HostFacts {
    let uname = rustix::system::uname();
    HostFacts {
        os: format!("{} {}", std::env::consts::OS, std::env::consts::ARCH),
        kernel: uname.release().to_str().ok().map(str::to_owned),
        cpus: thread::available_parallelism().ok().and_then(|count| count.get().try_into().ok()).unwrap_or(1),
        memory_mib: memory_mib("MemTotal:"),
    }
}

/// A line of `/proc/meminfo` in MiB. `None` if it does not tell.
fn memory_mib(name: &str) -> Option<u64> {
    let meminfo = platform::read_proc("meminfo").ok()?;
    let line = meminfo.lines().find_map(|line| line.strip_prefix(name))?;
    line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok().map(|kib| kib / 1024)
}

/// Free disk space below a folder, in MiB. `None` if the system does not tell.
pub(super) fn free_disk_mib(folder: &Path) -> Option<u64> {
    let stat = rustix::fs::statvfs(folder).ok()?;
    Some(stat.f_bavail.saturating_mul(stat.f_frsize) / (1024 * 1024))
}

/// How long git may take: on a network file system it can hang.
const GIT_LIMIT: Duration = Duration::from_secs(10);

/// The commit checked out here. `None` outside a repository, without git, or if git hangs.
pub(super) fn git() -> Option<GitFacts> {
    let (sender, found) = mpsc::channel();
    // Left behind where git hangs: nothing depends on it.
    thread::spawn(move || sender.send(ask_git()));
    found.recv_timeout(GIT_LIMIT).ok().flatten()
}

fn ask_git() -> Option<GitFacts> {
    let git = |args: &[&str]| {
        let mut command = Command::new("git");
        // Inside a hook, say, they name another repository than the one of this folder.
        let foreign =
            std::env::vars_os().map(|(name, _)| name).filter(|name| name.to_string_lossy().starts_with("GIT_"));
        for name in foreign {
            command.env_remove(name);
        }
        let output = command.args(args).output().ok()?;
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    let commit = git(&["rev-parse", "HEAD"])?;
    // The runs of the reference rewrite it: that alone does not make the source another one.
    let status = git(&["status", "--porcelain", "--untracked-files=no", "--", ":/", ":(top,exclude)report"])?;
    Some(GitFacts { commit, dirty: !status.is_empty() })
}

/// Standard streams, the runtime, locks, listening sockets, and some to spare.
const BASE: u64 = 64;
/// For each child process: its log, two pipes, and the port that is kept for it while it is down.
const PER_CHILD: u64 = 4;

/// A limit of this machine that a run would meet or has met.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum LimitError {
    #[error(
        "{who} may need {needed} open files, and the hard limit is {allowed}: raise it (`ulimit -Hn {needed}`, as \
         root) or lower the experiment's `concurrency` or `followers`"
    )]
    TooFew { who: &'static str, needed: u64, allowed: u64 },
    #[error(
        "{nodes} nodes take about {needed_mib} MiB of memory, and {free_mib} MiB are free: end other programs, or lower the \
         experiment's `followers`"
    )]
    TooLittleMemory { nodes: usize, needed_mib: u64, free_mib: u64 },
    #[error(
        "{who}: {what}: what failed for that says nothing about the cluster, so the run is not saved; raise the limit \
         or lower the load"
    )]
    Met { who: String, what: String },
}

/// Raises labctl's own limit of open files as far as the system lets it; the nodes it starts
/// inherit that. Where it does not work, [`check_open_files`] tells.
pub(super) fn raise_open_files() {
    let mut limit = getrlimit(Resource::Nofile);
    let raised = limit.maximum.unwrap_or(platform::MAX_OPEN_FILES).min(platform::MAX_OPEN_FILES);
    limit.current = limit.current.map(|current| current.max(raised));
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        tracing::warn!("cannot raise the limit of open files: {error}");
    }
}

/// Refuses a run that may need more open files than a process can have. `with_nodes` where the
/// nodes are labctl's own processes, which have its limit.
pub(super) fn check_open_files(
    system: &dyn System,
    experiment: &Experiment,
    with_nodes: bool,
) -> Result<(), LimitError> {
    let limit = getrlimit(Resource::Nofile);
    match (needs(system, experiment, with_nodes).into_iter().max_by_key(|(_, needed)| *needed), limit.current) {
        (Some((who, needed)), Some(allowed)) if needed > allowed => Err(LimitError::TooFew { who, needed, allowed }),
        _ => Ok(()),
    }
}

/// Refuses nodes that take more memory than is free.
pub(super) fn check_memory(nodes: &[NodeSpec]) -> Result<(), LimitError> {
    let needed_mib: u64 = nodes.iter().map(|node| node.lifecycle.memory_mib).sum();
    match memory_mib("MemAvailable:") {
        Some(free_mib) if needed_mib > free_mib => {
            Err(LimitError::TooLittleMemory { nodes: nodes.len(), needed_mib, free_mib })
        }
        _ => Ok(()),
    }
}

/// What each kind of process may have open at most.
fn needs(system: &dyn System, experiment: &Experiment, with_nodes: bool) -> Vec<(&'static str, u64)> {
    let followers = u64::from(experiment.followers.get());
    let clients = u64::from(experiment.workload.concurrency.get());
    let writes = u64::from(experiment.workload.writes.get());
    let to_a_follower = system.connections_to_a_follower(writes);
    let control = followers + 2;
    if !with_nodes {
        return vec![("labctl", BASE + clients + control)];
    }
    // A proxy in front of each node at most.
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
    use crate::systems::system_of;

    #[test]
    fn a_leader_needs_a_connection_for_each_client_and_32_for_each_follower() {
        let mut experiment = Experiment::default();
        let system = system_of(&experiment).unwrap();
        experiment.workload.writes = 400.try_into().unwrap();
        experiment.workload.concurrency = 64.try_into().unwrap();
        let of = |experiment: &Experiment, who: &str| {
            needs(system.as_ref(), experiment, true).into_iter().find(|(name, _)| *name == who).unwrap().1
        };
        assert_eq!(of(&experiment, "the leader"), 64 + 64 + 7 + 5 * 33);
        assert_eq!(of(&experiment, "labctl"), 64 + 64 + 7 + 4 * 12);
        assert_eq!(of(&experiment, "a proxy"), 64 + 2 * 71);
        experiment.workload.writes = 8.try_into().unwrap();
        assert_eq!(of(&experiment, "the leader"), 64 + 64 + 7 + 5 * 9);
        assert_eq!(needs(system.as_ref(), &experiment, false), [("labctl", 64 + 64 + 7)]);
    }

    #[test]
    fn nodes_that_take_more_memory_than_there_is_are_refused_with_the_sum() {
        let experiment = Experiment::default();
        let mut nodes = system_of(&experiment).unwrap().nodes(&experiment, 1.try_into().unwrap());
        assert_eq!(check_memory(&nodes), Ok(()));
        nodes[0].lifecycle.memory_mib = 1 << 40;
        if memory_mib("MemAvailable:").is_some() {
            let refusal = check_memory(&nodes).unwrap_err().to_string();
            assert!(refusal.starts_with("6 nodes take about 1099511627776 MiB of memory, and "), "{refusal}");
        }
    }
}
