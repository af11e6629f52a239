//! The nodes of one run on a swarm.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::machines::{Machine, Machines};
use super::stack::{CHANGE_LIMIT, Stack, SwarmTask, wait};
use super::stack_file::{NETWORK, StackFile, StackPlan};
use crate::compose::control_port;
use crate::network::ProxiedLink;
use crate::{Cluster, ClusterError, ClusterSpec, ComposeCluster, Deployment, RemoteDriver};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{BackendFacts, Endpoints, NodeAction, NodeId, sha256};

/// The name of this backend in files and messages.
pub(crate) const NAME: &str = "swarm";
/// The timeout for pulling the images and starting all containers.
const UP_LIMIT: Duration = Duration::from_mins(5);

/// A swarm to which the experiment's images have been distributed.
#[derive(Debug, Clone)]
pub(super) struct Swarm {
    pub(super) deployment: Deployment,
    pub(super) machines: Machines,
    /// Maps image IDs to the references that services use.
    pub(super) images: BTreeMap<String, String>,
    /// The id of the image of labctl.
    pub(super) own_image: String,
}

#[derive(Debug)]
pub(super) struct SwarmCluster {
    swarm: Swarm,
    spec: ClusterSpec,
    /// Only used to generate the Compose file from which the stack is derived.
    compose: ComposeCluster,
    stack: Stack,
    placed: BTreeMap<NodeId, Machine>,
    /// The names of the nodes that a fault has stopped.
    ended: BTreeSet<String>,
    is_deployed: bool,
}

impl SwarmCluster {
    pub(super) fn new(swarm: &Swarm, spec: ClusterSpec) -> Result<Self, ClusterError> {
        let nodes = std::iter::once(NodeId::Leader).chain(spec.followers());
        let placed = swarm.machines.place(nodes, &spec.zones).map_err(ClusterError::Setup)?;
        let compose = ComposeCluster::new(&swarm.deployment, spec.clone());
        // The combined stack and service name is limited to 63 characters.
        let name = format!("labctl-w{}-{:.8}", spec.quorum, sha256(compose.project().as_bytes()));
        let stack = Stack { docker: swarm.deployment.docker.clone(), name };
        Ok(Self { swarm: swarm.clone(), spec, compose, stack, placed, ended: BTreeSet::new(), is_deployed: false })
    }

    fn service(&self, name: impl ToString) -> String {
        self.swarm.deployment.containers.service_of(&name.to_string())
    }

    /// The name and machine of each node and proxy. A proxy runs on the same machine as its link's node.
    fn members(&self) -> impl Iterator<Item = (String, &Machine)> {
        let proxies = self.spec.links.iter().filter_map(|link| Some((link.name(), self.placed.get(&link.node())?)));
        self.placed.iter().map(|(node, machine)| (node.to_string(), machine)).chain(proxies)
    }

    /// The nodes' addresses on the stack's network.
    fn endpoints(&self) -> Endpoints {
        let port = |node| self.swarm.deployment.containers.port_of(node);
        let address = |node| format!("{}:{}", self.service(self.spec.name_for_clients(node)), port(node));
        Endpoints { leader: address(NodeId::Leader), followers: self.spec.followers().map(address).collect() }
    }

    fn stack_file(&mut self, cancel: &CancellationToken) -> Result<StackFile, ClusterError> {
        let compose = fs::read(self.compose.write_file(cancel)?).and_then(|text| Ok(serde_json::from_slice(&text)?));
        let plan = StackPlan {
            images: &self.swarm.images,
            machines: self.members().map(|(name, machine)| (self.service(name), machine.id.as_str())).collect_btree(),
            default_machine: self.placed.get(&NodeId::Leader).map_or("", |machine| &machine.id),
            stop_with_sigkill: self.spec.killed.iter().map(|node| self.service(node)).collect_btree(),
        };
        StackFile::from_compose(&compose.map_err(ClusterError::temporary)?, &plan).map_err(ClusterError::Setup)
    }

    /// Waits until the services are running or complete, starting each one when its dependencies are up.
    fn await_started(
        &self,
        mut needs: BTreeMap<String, Vec<String>>,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        wait(UP_LIMIT, || {
            let tasks = self.stack.tasks(cancel)?;
            let state = |service: &str| tasks.get(service).map_or("waiting", |task| &task.state);
            let is_up = |service: &String| matches!(state(service), "running" | "complete");
            for (service, others) in &mut needs {
                if let Some(task) = tasks.get(service).filter(|task| task.has_ended() && !is_up(service)) {
                    return Err(self.not_running(service, Some(task)));
                }
                if !others.is_empty() && others.iter().all(is_up) {
                    self.stack.scale(service, 1)?;
                    others.clear();
                }
            }
            Ok(needs
                .keys()
                .find(|service| !is_up(service))
                .map(|service| format!("{service} is still {}", state(service))))
        })
    }

    fn not_running(&self, name: &str, task: Option<&SwarmTask>) -> ClusterError {
        let state = task.map_or_else(|| "removed".to_owned(), |task| format!("{}: {}", task.state, task.error));
        let reason = format!("its container is not running ({})", state.trim_end_matches(": "));
        ClusterError::of_node(name, reason, &self.stack.log(&self.service(name)))
    }
}

impl Cluster for SwarmCluster {
    fn up(&mut self, cancel: &CancellationToken) -> Result<Endpoints, ClusterError> {
        let (file, path) = (self.stack_file(cancel)?, self.stack.docker.file(&self.stack.name));
        fs::write(&path, file.content().to_string()).map_err(ClusterError::temporary)?;
        self.is_deployed = true;
        self.stack.deploy(&path)?;
        self.await_started(file.needs, cancel)?;
        Ok(self.endpoints())
    }

    fn remote_driver(&mut self) -> Result<Option<RemoteDriver>, ClusterError> {
        let call = self.stack.docker.client(Duration::MAX).args(["run", "--rm", "--interactive", "--log-driver=none"]);
        let call = call.args(["--network", &self.stack.scoped(NETWORK), "--label", &self.stack.label()]);
        let (input, output) = call.args([&self.swarm.own_image, "drive"]).spawn_piped()?;
        let control = |link: &ProxiedLink| {
            let port = control_port(self.swarm.deployment.containers.port_of(link.to()));
            (link.node(), format!("{}:{port}", link.name()))
        };
        Ok(Some(RemoteDriver { input, output, controls: self.spec.links.iter().map(control).collect_btree() }))
    }

    /// Stops and starts containers. Link faults are applied by `labctl drive`, the load generator inside the stack's
    /// network, because only that process can reach the proxies.
    fn inject(
        &mut self,
        node: NodeId,
        acts: &[NodeAction],
        cancel: &CancellationToken,
    ) -> Result<Endpoints, ClusterError> {
        let service = self.service(node);
        let has_data = self.spec.nodes.iter().any(|spec| spec.node == node && spec.lifecycle.storage.is_some());
        for act in acts {
            match act {
                NodeAction::Kill | NodeAction::Stop => {
                    self.ended.insert(node.to_string());
                    self.stack.scale(&service, 0)?;
                    wait(CHANGE_LIMIT, || {
                        let is_running = self.stack.tasks(cancel)?.get(&service).is_some_and(|task| !task.has_ended());
                        Ok(is_running.then(|| format!("{node} is still running")))
                    })?;
                }
                NodeAction::Start if !has_data => {
                    // The swarm does not create a new task while the old one is still listed.
                    wait(CHANGE_LIMIT, || {
                        Ok(self.stack.tasks(cancel)?.get(&service).map(|_| format!("{node} is still being removed")))
                    })?;
                    self.stack.scale(&service, 1)?;
                    self.await_started([(service.clone(), Vec::new())].into(), cancel)?;
                    self.ended.remove(&node.to_string());
                }
                _ => {
                    return Err(ClusterError::Setup(format!(
                        "the `swarm` backend cannot inject this fault into {node}; it can only stop a node, or \
                         restart a node that has no persistent data"
                    )));
                }
            }
        }
        Ok(self.endpoints())
    }

    fn start_epoch(&mut self) -> Result<(), ClusterError> {
        Ok(())
    }

    fn check(&mut self, cancel: &CancellationToken) -> Result<(), ClusterError> {
        let tasks = self.stack.tasks(cancel)?;
        for (name, _) in self.members().filter(|(name, _)| !self.ended.contains(name)) {
            let task = tasks.get(&self.service(&name));
            if task.is_none_or(SwarmTask::has_ended) {
                return Err(self.not_running(&name, task));
            }
        }
        Ok(())
    }

    fn logs(&mut self) -> BTreeMap<String, Vec<u8>> {
        let members = self.members().filter(|(name, _)| self.is_deployed && !self.ended.contains(name));
        members.map(|(name, _)| (name.clone(), self.stack.log(&self.service(name)))).collect_btree()
    }

    fn down(&mut self) -> Result<(), ClusterError> {
        if std::mem::take(&mut self.is_deployed) { self.stack.remove() } else { Ok(()) }
    }

    fn facts(&self) -> BackendFacts {
        let machines = self.placed.iter().map(|(node, machine)| (*node, machine.name.clone())).collect_btree();
        BackendFacts { name: NAME.to_owned(), compose: None, machines, ..self.compose.facts() }
    }
}

impl Drop for SwarmCluster {
    fn drop(&mut self) {
        if let Err(error) = self.down() {
            tracing::error!("cannot remove the stack {}: {error}", self.stack.name);
        }
    }
}
