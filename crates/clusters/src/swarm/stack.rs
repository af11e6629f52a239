//! Deploys, inspects and removes a swarm stack.

use std::collections::BTreeMap;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use crate::{CleanupReport, ClusterError, Docker, Owner, OwnerStatus};
use labctl_core::collections::CollectBTree as _;

/// Identifies a stack's owner. The label is on the network, which is created first and removed last.
pub(super) const OWNER_LABEL: &str = "labctl.swarm.owner";
const STACK_LABEL: &str = "com.docker.stack.namespace";
/// The timeout for deploying a stack, stopping a task or removing a network.
pub(super) const CHANGE_LIMIT: Duration = Duration::from_secs(90);
const POLL: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(super) struct Stack {
    pub(super) docker: Docker,
    pub(super) name: String,
}

/// The state of a service's container, as reported by the manager.
#[derive(Debug)]
pub(super) struct SwarmTask {
    /// The task's state, such as `pending`, `running` or `failed`.
    pub(super) state: String,
    pub(super) error: String,
}

impl SwarmTask {
    pub(super) fn has_ended(&self) -> bool {
        ["complete", "failed", "orphaned", "rejected", "shutdown"].contains(&self.state.as_str())
    }
}

/// Polls `missing` until it returns `None`. Its last message is used in the timeout error.
pub(super) fn wait(
    limit: Duration,
    mut missing: impl FnMut() -> Result<Option<String>, ClusterError>,
) -> Result<(), ClusterError> {
    let start = Instant::now();
    while let Some(what) = missing()? {
        if start.elapsed() > limit {
            let advice = "run `docker node ls` to check that all machines are ready";
            return Err(ClusterError::Setup(format!("{what} after {} s; {advice}", limit.as_secs())));
        }
        thread::sleep(POLL);
    }
    Ok(())
}

impl Stack {
    /// Prefixes a service or network name with the stack's name.
    pub(super) fn scoped(&self, name: &str) -> String {
        format!("{}_{name}", self.name)
    }

    /// Runs a command that cannot be cancelled. An interrupted command could create resources after the stack is
    /// removed.
    fn change(&self, arguments: &[&str]) -> Result<String, ClusterError> {
        self.docker.client(CHANGE_LIMIT).args(arguments).read(&CancellationToken::new())
    }

    pub(super) fn deploy(&self, file: &Path) -> Result<(), ClusterError> {
        let file = file.to_string_lossy();
        self.change(&["stack", "deploy", "--resolve-image=never", "--with-registry-auth", "-c", &file, &self.name])
            .map(drop)
    }

    pub(super) fn scale(&self, service: &str, replicas: u32) -> Result<(), ClusterError> {
        self.change(&["service", "scale", "--detach", &format!("{}={replicas}", self.scoped(service))]).map(drop)
    }

    /// The task of each service that has one.
    pub(super) fn tasks(&self, cancel: &CancellationToken) -> Result<BTreeMap<String, SwarmTask>, ClusterError> {
        let format = "{{.Name}}|{{.CurrentState}}|{{.Error}}";
        let output = match self
            .docker
            .query()
            .args(["stack", "ps", "--no-trunc", "--format", format, &self.name])
            .read(cancel)
        {
            Err(ClusterError::Failed { stderr, .. }) if stderr.contains("nothing found") => String::new(),
            output => output?,
        };
        let task = |line: &str| {
            let [name, state, error] = line.splitn(3, '|').collect::<Vec<_>>()[..] else { return None };
            let service = name.rsplit(&self.scoped("")).next()?.rsplit_once('.')?.0;
            let task =
                SwarmTask { state: state.split(' ').next()?.to_lowercase(), error: error.trim_matches('"').to_owned() };
            Some((service.to_owned(), task))
        };
        // The newest task of a service is listed first.
        Ok(output.lines().rev().filter_map(task).collect_btree())
    }

    pub(super) fn log(&self, service: &str) -> Vec<u8> {
        let call = self.docker.query().args(["service", "logs", "--raw", &self.scoped(service)]).merged();
        call.printed(&CancellationToken::new())
            .unwrap_or_else(|error| format!("labctl: the log is unavailable: {error}\n").into())
    }

    /// The IDs of the stack's services, local containers, configs or networks.
    fn list(&self, kind: &str) -> Result<String, ClusterError> {
        self.change(&[kind, "ls", "--quiet", "--filter", &format!("label={}", self.label())])
    }

    pub(super) fn label(&self) -> String {
        format!("{STACK_LABEL}={}", self.name)
    }

    /// Removes the stack and waits. `docker stack rm` would return while containers are still running.
    pub(super) fn remove(&self) -> Result<(), ClusterError> {
        let remove_all = |kind: &str, options: &[&str]| {
            wait(CHANGE_LIMIT, || {
                let ids = self.list(kind)?;
                if ids.is_empty() {
                    return Ok(None);
                }
                let refusal = self.change(&[&[kind, "rm"], options, &Vec::from_iter(ids.lines())].concat()).err();
                Ok(refusal.map(|error| format!("{error}\nthe stack {} still exists", self.name)))
            })
        };
        remove_all("service", &[])?;
        wait(CHANGE_LIMIT, || {
            let is_running = self.tasks(&CancellationToken::new())?.values().any(|task| !task.has_ended());
            Ok(is_running.then(|| format!("containers of the stack {} are still running", self.name)))
        })?;
        remove_all("container", &["--force"])?;
        remove_all("config", &[])?;
        remove_all("network", &[])
    }
}

/// Removes the stacks whose owner is known to have exited.
pub(super) fn remove_orphans(docker: &Docker, cancel: &CancellationToken) -> Result<CleanupReport, ClusterError> {
    let format = [STACK_LABEL, OWNER_LABEL].map(|label| format!("{{{{.Label \"{label}\"}}}}")).join(" ");
    let filter = format!("label={OWNER_LABEL}");
    let output = docker.query().args(["network", "ls", "--filter", &filter, "--format", &format]).read(cancel)?;
    let mut cleared = CleanupReport::default();
    for (name, owner) in output.lines().filter_map(|line| line.split_once(' ')) {
        match Owner::from(owner).fate() {
            OwnerStatus::Running => {}
            OwnerStatus::Gone => {
                Stack { docker: docker.clone(), name: name.to_owned() }.remove()?;
                cleared.removed.push(name.to_owned());
            }
            OwnerStatus::Unknown => cleared.left_alone.push(format!(
                "{name}: it was started on another machine or in another container; to remove it, run `docker stack \
                 rm {name}`"
            )),
        }
    }
    Ok(cleared)
}
