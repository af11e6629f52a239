//! Raises and checks the limit on open files.

use labctl_core::config::Experiment;
use labctl_core::platform;
use labctl_systems::System;
use rustix::process::{Resource, getrlimit, setrlimit};

use super::error::LimitError;

/// File descriptors for standard streams, the runtime, locks and listening sockets, with a margin.
const BASE: u64 = 64;
/// File descriptors per child process: its log, two pipes, and a socket that reserves its port while it is down.
const PER_CHILD: u64 = 4;

/// Raises the soft limit on open files as far as possible. Child processes inherit the limit. `check_open_files`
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
pub(crate) fn check_open_files(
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
}
