//! Runs the nodes as child processes on free loopback ports.
//!
//! Each child exits when a pipe from labctl closes, so even `kill -9` of labctl leaves no child behind.

mod backend;
mod child;
mod family;
mod folders;
pub(crate) mod listener;
mod log;
mod orphans;
mod ports;
mod project_copy;
mod protocol;
mod running;
mod session;
mod shared_memory;
mod supervised;
mod supervisor;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

pub(super) use backend::ProcessKind;
pub use orphans::{Orphans, end_orphans};
pub use protocol::Supervision;
pub use session::supervise_session;
pub use supervisor::supervise;
use tokio_util::sync::CancellationToken;

use self::child::{Program, Supervisor, inherited_variables};
use self::folders::{NodeFolder, NodeFolders, find_user};
use self::running::Running;
use super::folder::write_node_file;
use super::network::{self, ProxiedLink, Proxies, ProxyError};
use super::setup::{StepWriter, shell_arguments};
use super::{Cluster, ClusterError, ClusterSpec, NodeFailure, PORT_TRIES, port_after};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{
    BackendFacts, Endpoints, NodeAction, NodeId, NodeProgram, NodeSpec, Place, ProxyOrder, Readiness, Text,
};
use labctl_core::platform;
use labctl_core::programs::find_program;

/// The name of this backend in files and messages.
pub(crate) const NAME: &str = "process";

/// The time between SIGTERM and SIGKILL for a proxy.
const STOP_LIMIT: Duration = Duration::from_secs(2);

/// A cluster of local processes.
#[derive(Debug)]
pub struct ProcessCluster {
    spec: ClusterSpec,
    /// The path of the labctl executable.
    labctl: PathBuf,
    /// Nodes and proxies, by name.
    running: BTreeMap<String, Running>,
    proxies: Proxies,
    folders: NodeFolders,
    facts: BackendFacts,
    /// The leader's port; the followers use the next ports. If `None`, free ports are chosen.
    first_port: Option<u16>,
}

impl ProcessCluster {
    /// Creates a cluster without starting it. `labctl` is the executable for labnode, proxies and supervisors.
    pub fn new(spec: ClusterSpec, labctl: &Path, reason: Option<String>) -> Self {
        let facts = BackendFacts { reason, ..BackendFacts::named(NAME) };
        let labctl = labctl.to_owned();
        Self {
            spec,
            labctl,
            running: BTreeMap::new(),
            proxies: Proxies::default(),
            folders: NodeFolders::default(),
            facts,
            first_port: None,
        }
    }

    /// Uses consecutive fixed ports, starting with the leader's.
    #[must_use]
    pub fn on_ports(mut self, leader: u16) -> Self {
        self.first_port = Some(leader);
        self
    }

    /// The listening address of a node or proxy, once it is known.
    fn address(&self, name: &str) -> Option<SocketAddr> {
        self.running.get(name)?.address
    }

    /// A node's address for replication traffic, bypassing any proxy.
    fn peer_address(&self, node: NodeId) -> Option<SocketAddr> {
        let running = self.running.get(&node.to_string())?;
        running.peer_address.or(running.address)
    }

    /// The address that `from` must use to reach `to`.
    fn address_seen_from(&self, from: NodeId, to: NodeId) -> Option<SocketAddr> {
        match self.spec.proxied_link(from, to) {
            Some(link) => self.address(&link.name()),
            None => self.peer_address(to),
        }
    }

    /// Expands the placeholders in one of a node's settings.
    fn fill(&self, spec: &NodeSpec, text: &Text, folder: &NodeFolder) -> String {
        let own = self.running.get(&spec.node.to_string());
        let port = |address: Option<SocketAddr>| address.map_or(0, |address| address.port()).to_string();
        text.fill(|place| match place {
            Place::Host | Place::DirectHostOf(_) => "127.0.0.1".to_owned(),
            Place::HostOf(node) => {
                let address = self.address_seen_from(spec.node, node);
                address.map_or_else(|| "127.0.0.1".to_owned(), |address| address.ip().to_string())
            }
            Place::Port => port(own.and_then(|own| own.address)),
            Place::PeerPort => port(own.and_then(|own| own.peer_address)),
            Place::Folder => folder.own.display().to_string(),
            Place::Storage => folder.storage.display().to_string(),
            Place::PortOf(node) => port(self.address_seen_from(spec.node, node)),
            Place::DirectPortOf(node) => port(self.address(&node.to_string())),
        })
    }

    /// Creates a node's directories and files, and returns its command.
    fn node(&mut self, spec: &NodeSpec) -> Result<Program, ClusterError> {
        let lifecycle = &spec.lifecycle;
        let user = lifecycle.user.as_ref().map_or(Ok(None), find_user)?;
        let folder = self.folders.make(spec, user)?;
        for (name, text) in &spec.files {
            write_node_file(&folder.own.join(name), &self.fill(spec, text, &folder))
                .map_err(ClusterError::temporary)?;
        }
        let mut variables = inherited_variables(&spec.program);
        variables.extend(folder.variables.clone());
        for (name, text) in lifecycle.image.variables.iter().chain(&spec.environment) {
            variables.insert(name.into(), self.fill(spec, text, &folder).into());
        }
        let mut path = match &spec.program {
            NodeProgram::Labctl => self.labctl.clone(),
            NodeProgram::Executable(program) => find_program(program, folder.start_in.as_deref())?,
        };
        let mut arguments: Vec<String> = spec.arguments.iter().map(|text| self.fill(spec, text, &folder)).collect();
        if !lifecycle.setup.is_empty() {
            arguments.insert(0, path.display().to_string());
            arguments = self.with_setup(spec, &folder, arguments);
            path = find_program(Path::new("sh"), None)?;
        }
        let supervisor = (spec.program != NodeProgram::Labctl).then(|| Supervisor {
            labctl: self.labctl.clone(),
            start_in: folder.start_in.unwrap_or_else(|| folder.own.clone()),
            folder: folder.own,
            supervision: Supervision { user, stop_signal: lifecycle.stop.signal },
        });
        let (readiness, start_limit) = (spec.readiness.clone(), spec.start_limit);
        Ok(Program { path, arguments, variables, readiness, start_limit, supervisor })
    }

    /// Shell arguments that run the node's setup steps and then exec `program`.
    fn with_setup(&self, spec: &NodeSpec, folder: &NodeFolder, program: Vec<String>) -> Vec<String> {
        let writer = StepWriter {
            program: &|path| path.display().to_string(),
            fill: &|text| self.fill(spec, text, folder),
            folder: &folder.own.display().to_string(),
            storage: &folder.storage.display().to_string(),
        };
        shell_arguments(&spec.lifecycle.setup, &writer, program)
    }

    /// The command for a proxy that forwards to `target`.
    fn proxy(&self, link: &ProxiedLink, target: SocketAddr) -> Result<Program, ClusterError> {
        let anywhere = "127.0.0.1:0";
        let listen = if link.has_port_of_node() {
            let host = platform::second_loopback().map_err(|error| ClusterError::Setup(error.to_string()))?;
            format!("{host}:{}", target.port())
        } else {
            anywhere.to_owned()
        };
        let mut variables = link.environment(&target.to_string(), &listen, anywhere);
        let address = |node| self.peer_address(node).map(|address| address.to_string()).unwrap_or_default();
        variables.extend(network::mesh_environment(&self.spec.links, address));
        Ok(Program {
            path: self.labctl.clone(),
            arguments: vec![network::PROXY_COMMAND.to_owned()],
            variables: variables.into_iter().map(|(name, value)| (name.into(), value.into())).collect_btree(),
            readiness: Readiness::Announces(network::LISTENING.to_owned()),
            start_limit: network::PROXY_START_LIMIT,
            supervisor: None,
        })
    }

    /// Starts a node, and waits until it listens.
    fn start_node(&mut self, spec: &NodeSpec, cancel: &CancellationToken) -> Result<(), ClusterError> {
        let program = self.node(spec)?;
        self.find(&spec.node.to_string())?.start(&program, cancel)
    }

    /// Starts the remaining proxies whose target address is known.
    fn start_proxies(&mut self, cancel: &CancellationToken) -> Result<(), ClusterError> {
        for link in self.spec.links.clone() {
            let name = link.name();
            let target =
                if link.is_for_clients() { self.address(&link.to().to_string()) } else { self.peer_address(link.to()) };
            let Some(target) = target.filter(|_| !self.running.contains_key(&name)) else { continue };
            let program = self.proxy(&link, target)?;
            // Register the proxy first, so that its log is available if it fails to start.
            self.running.insert(name.clone(), Running::new(name.clone(), None)?);
            let proxy = self.find(&name)?;
            proxy.start(&program, cancel)?;
            let control = proxy.control()?;
            self.proxies.register(&link, control);
        }
        Ok(())
    }

    /// Starts all nodes and proxies. Ports are assigned first, because the nodes' settings refer to each other.
    fn start_all(&mut self, cancel: &CancellationToken) -> Result<(), ClusterError> {
        let nodes = self.spec.nodes.clone();
        for spec in &nodes {
            let name = spec.node.to_string();
            let fixed = self.first_port.map(|first| ([127, 0, 0, 1], port_after(first, spec.node)).into());
            let mut node = Running::new(name.clone(), fixed)?;
            if fixed.is_none() && (spec.readiness == Readiness::Accepts || spec.program == NodeProgram::Labctl) {
                node.address = Some(node.reserve_port()?);
            }
            if spec.has_peer_port() {
                node.peer_address = Some(node.reserve_port()?);
            }
            self.running.insert(name, node);
        }
        self.start_proxies(cancel)?;
        if nodes.iter().all(|spec| spec.lifecycle.starts_beside_others) {
            return self.start_together(&nodes, cancel);
        }
        for spec in &nodes {
            self.start_node(spec, cancel)?;
            self.start_proxies(cancel)?;
        }
        Ok(())
    }

    /// Spawns all nodes before waiting for any of them.
    fn start_together(&mut self, nodes: &[NodeSpec], cancel: &CancellationToken) -> Result<(), ClusterError> {
        let mut programs = Vec::new();
        for spec in nodes {
            let program = self.node(spec)?;
            self.find(&spec.node.to_string())?.spawn(&program)?;
            programs.push(program);
        }
        nodes
            .iter()
            .zip(&programs)
            .try_for_each(|(spec, program)| self.find(&spec.node.to_string())?.await_listening(program, cancel))
    }

    /// The addresses for clients.
    fn endpoints(&self) -> Endpoints {
        let address = |node: NodeId| {
            let address = self.address(&self.spec.name_for_clients(node));
            address.map(|address| address.to_string()).unwrap_or_default()
        };
        Endpoints { leader: address(NodeId::Leader), followers: self.spec.followers().map(address).collect() }
    }

    fn find(&mut self, name: &str) -> Result<&mut Running, ClusterError> {
        self.running.get_mut(name).ok_or_else(|| ClusterError::Setup(format!("there is no process {name}")))
    }

    fn spec_of(&self, node: NodeId) -> Result<&NodeSpec, ClusterError> {
        let spec = self.spec.nodes.iter().find(|spec| spec.node == node);
        spec.ok_or_else(|| ClusterError::Setup(format!("there is no node {node}")))
    }

    /// Applies one action to a node or its links.
    fn apply(&mut self, node: NodeId, act: NodeAction, cancel: &CancellationToken) -> Result<(), ClusterError> {
        let name = &*node.to_string();
        match act {
            NodeAction::Kill => {
                self.proxies.hold(node).map_err(|error| self.proxy_error(error))?;
                self.find(name)?.kill()?;
                self.proxies.drop_held(node).map_err(|error| self.proxy_error(error))
            }
            NodeAction::Stop => {
                let limit = self.spec_of(node)?.lifecycle.stop.limit;
                self.find(name)?.stop(Instant::now() + limit)?;
                self.order(node, ProxyOrder::Drop)
            }
            // The node keeps its previous address.
            NodeAction::Start => {
                let spec = self.spec_of(node)?.clone();
                self.start_node(&spec, cancel)
            }
            NodeAction::Freeze => self.find(name)?.pause(),
            NodeAction::Thaw => self.find(name)?.resume(),
            NodeAction::Cut => self.order(node, ProxyOrder::Cut),
            NodeAction::Mute => self.order(node, ProxyOrder::Mute),
            NodeAction::Slow { added_ms } => self.order(node, ProxyOrder::Slow { added_ms }),
            NodeAction::Pass => self.order(node, ProxyOrder::Pass),
            // labctl is the only client, and it does not contact nodes that a fault has made unreachable.
            NodeAction::Hide | NodeAction::Show => Ok(()),
        }
    }

    /// Sends a command to the proxies on a node's links.
    fn order(&mut self, node: NodeId, order: ProxyOrder) -> Result<(), ClusterError> {
        let done = self.proxies.order(node, order);
        done.map_err(|error| self.proxy_error(error))
    }

    /// Adds the proxy's log to its error.
    fn proxy_error(&self, error: ProxyError) -> ClusterError {
        let log = self.running.get(&error.proxy).and_then(Running::log).unwrap_or_default();
        ClusterError::of_node(&error.proxy, error.to_string(), &log)
    }
}

impl Cluster for ProcessCluster {
    fn up(&mut self, cancel: &CancellationToken) -> Result<Endpoints, ClusterError> {
        let mut tries = 1;
        loop {
            match self.start_all(cancel) {
                // Restart all nodes, because those already running are configured with the port that another program
                // took.
                Err(ClusterError::PortTaken { .. }) if self.first_port.is_none() && tries < PORT_TRIES => {
                    self.down()?;
                    tries += 1;
                }
                started => return started.map(|()| self.endpoints()),
            }
        }
    }

    fn inject(
        &mut self,
        node: NodeId,
        acts: &[NodeAction],
        cancel: &CancellationToken,
    ) -> Result<Endpoints, ClusterError> {
        acts.iter().try_for_each(|act| self.apply(node, *act, cancel))?;
        Ok(self.endpoints())
    }

    fn start_epoch(&mut self) -> Result<(), ClusterError> {
        self.proxies.order_all(ProxyOrder::Epoch).map_err(|error| self.proxy_error(error))
    }

    fn check(&mut self, _: &CancellationToken) -> Result<(), ClusterError> {
        self.running.values_mut().try_for_each(Running::check)
    }

    fn failure(&mut self) -> Option<NodeFailure> {
        self.running.values_mut().find_map(Running::failure)
    }

    fn logs(&mut self) -> BTreeMap<String, Vec<u8>> {
        self.running.iter().filter_map(|(name, process)| Some((name.clone(), process.log()?))).collect_btree()
    }

    fn down(&mut self) -> Result<(), ClusterError> {
        self.running.values_mut().for_each(Running::request_shutdown);
        let limits = self.spec.nodes.iter().map(|spec| spec.lifecycle.stop.limit);
        let deadline = Instant::now() + limits.fold(STOP_LIMIT, Duration::max);
        let mut survivors = Vec::new();
        for mut process in std::mem::take(&mut self.running).into_values() {
            if let Err(error) = process.end(deadline) {
                survivors.push(error.to_string());
            }
        }
        self.proxies = Proxies::default();
        self.folders = NodeFolders::default();
        if survivors.is_empty() {
            Ok(())
        } else {
            Err(ClusterError::Setup(format!("cannot stop {}", survivors.join(", "))))
        }
    }

    fn facts(&self) -> BackendFacts {
        self.facts.clone()
    }
}

impl Drop for ProcessCluster {
    fn drop(&mut self) {
        if let Err(error) = self.down() {
            tracing::warn!("{error}");
        }
    }
}
