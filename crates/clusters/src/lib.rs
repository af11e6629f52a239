//! Starts and stops the nodes of a system under test, and injects faults into them.
//!
//! Start with [`Cluster`], which represents one leader and its followers. [`choose`] selects and prepares a
//! [`Backend`], which creates a cluster from a [`ClusterSpec`]. The backends are local processes ([`ProcessCluster`]),
//! Docker Compose ([`ComposeCluster`]) and Docker Swarm. The simulation backend is only a placeholder here, because it
//! starts no nodes. [`network`] controls the proxies that delay or cut links.
//!
//! Every process, container and temporary directory is marked with its [`Owner`], so that a later labctl process can
//! clean up after one that was killed.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod backend;
mod checksum;
mod compose;
mod docker;
mod error;
mod folder;
mod host;
mod image_limit;
mod list;
pub mod network;
mod owner;
mod process;
mod setup;
mod sim;
mod swarm;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{PipeReader, PipeWriter};

pub use backend::{
    Backend, BackendKind, BackendRequest, CleanupReport, DoctorLine, Isolation, Omissions, REPLACE_ADVICE, Refusal,
    UpCluster,
};
pub use compose::{
    BuiltImage, ComposeCluster, Deployment, ExistingProject, OwnContainer, OwnImage, ProjectInputs, ProjectReader,
    Service, TemporaryImages, check_builder, default_compose_file, images_built_from, is_invalid_project,
    missing_variables, network_error, projects_left, remove_images,
};
pub use docker::{Docker, DockerFacts, Programs, Unavailable, probe};
pub use error::ClusterError;
pub use folder::OwnedFolder;
pub use image_limit::ImageLimit;
pub use list::{BACKENDS, choose, predict_backend};
pub use owner::{Owner, OwnerStatus};
pub use process::{Orphans, ProcessCluster, Supervision, end_orphans, supervise, supervise_session};
use tokio_util::sync::CancellationToken;

use self::network::{ProxiedLink, link_between, proxied_links};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::model::{BackendFacts, Dialer, Endpoints, NodeAction, NodeId, NodeSpec, Quorum, Zones};

/// The number of start attempts if another program takes one of the chosen ports.
const PORT_TRIES: u32 = 5;

/// The leader's default port for `labctl up`. The followers use the next ports.
pub(crate) const FIRST_UP_PORT: u16 = 8080;

/// The leader's port for `labctl up`: the value of `LABCTL_UP_PORT`, or `FIRST_UP_PORT` if that is not set.
///
/// # Errors
/// If the variable is not a port number.
pub fn up_port() -> Result<u16, InvalidUpPort> {
    let Some(value) = std::env::var_os("LABCTL_UP_PORT") else { return Ok(FIRST_UP_PORT) };
    // The upper bound leaves room for the followers' ports.
    let port = value.to_str().and_then(|text| text.parse().ok()).filter(|port| (1..=65_000).contains(port));
    port.ok_or(InvalidUpPort(value))
}

/// `LABCTL_UP_PORT` is not a usable port number.
#[derive(Debug, thiserror::Error)]
#[error("LABCTL_UP_PORT must be a port number from 1 to 65000, not {0:?}")]
pub struct InvalidUpPort(std::ffi::OsString);

/// A node's port if ports are assigned consecutively, starting with the leader at `first`.
fn port_after(first: u16, node: NodeId) -> u16 {
    let place = node.follower_index().map_or(0, |index| index + 1);
    first.saturating_add(u16::try_from(place).unwrap_or(u16::MAX))
}

/// A callback for progress messages.
pub type Notify<'a> = &'a dyn Fn(&str);

/// A cluster to start.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterSpec {
    /// Used in project names and messages.
    pub experiment: ExperimentName,
    /// Used in project names and messages.
    pub quorum: Quorum,
    /// The nodes in the order in which they start.
    pub nodes: Vec<NodeSpec>,
    /// The links that pass through a proxy.
    pub links: Vec<ProxiedLink>,
    pub zones: Zones,
    /// The nodes that a fault will kill with SIGKILL.
    pub killed: BTreeSet<NodeId>,
    /// Further container ports on which the nodes of a user's Compose file may serve HTTP.
    pub other_ports: BTreeMap<NodeId, Vec<u16>>,
}

impl ClusterSpec {
    /// Describes the cluster for one run. `dialer` is the side that opens replication connections, and `own_delays` is
    /// true if the nodes inject network delays themselves.
    pub fn new(
        name: &ExperimentName,
        experiment: &Experiment,
        quorum: Quorum,
        nodes: Vec<NodeSpec>,
        dialer: Dialer,
        own_delays: bool,
    ) -> Self {
        let links = proxied_links(experiment, dialer, own_delays);
        Self {
            experiment: name.clone(),
            quorum,
            nodes,
            links,
            zones: experiment.network.zones.clone(),
            killed: experiment.killed().collect_btree(),
            other_ports: BTreeMap::new(),
        }
    }

    /// The followers, in order.
    pub fn followers(&self) -> impl Iterator<Item = NodeId> {
        let nodes = self.nodes.iter().map(|spec| spec.node);
        nodes.filter(|node| !node.is_leader()).collect_btree::<BTreeSet<_>>().into_iter()
    }

    /// Whether a node has a separate port for replication traffic.
    pub fn has_peer_port(&self, node: NodeId) -> bool {
        self.nodes.iter().any(|spec| spec.node == node && spec.has_peer_port())
    }

    /// The name that clients connect to: that of the node or of its proxy.
    pub(crate) fn name_for_clients(&self, node: NodeId) -> String {
        link_between(&self.links, None, node).map_or_else(|| node.to_string(), ProxiedLink::name)
    }

    /// The proxied link between two nodes, or `None` if they connect directly.
    pub(crate) fn proxied_link(&self, from: NodeId, to: NodeId) -> Option<&ProxiedLink> {
        link_between(&self.links, Some(from), to)
    }
}

/// A `labctl drive` process that generates the workload from inside the nodes' network.
#[derive(Debug)]
pub struct RemoteDriver {
    pub input: PipeWriter,
    pub output: PipeReader,
    /// The control address, `HOST:PORT`, of the proxy on each node's link.
    pub controls: BTreeMap<NodeId, String>,
}

/// Why a node did not start. It is added to the error as context, so that callers need not interpret the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NodeFailure {
    #[error("a node exited")]
    Exited,
    /// A service that the node needs may not have been ready yet.
    #[error("a node exited after each restart")]
    KeepsExiting,
    #[error("a health check runs a program that its image lacks")]
    BrokenHealthCheck,
    #[error("a node listens on no port")]
    NotListening,
    #[error("a node listens on the wrong address")]
    WrongPort,
    /// The port that labctl expects may be a wrong guess, or the node may open it later.
    #[error("a node listens on another port")]
    OtherPort,
    #[error("Docker did not forward a node's port (try again, or restart Docker)")]
    NotForwarded,
    /// The container offers no way to list its sockets.
    #[error(
        "a node listens on 127.0.0.1, on another port or not at all, or Docker did not forward its port (try again)"
    )]
    Unreachable,
}

/// One leader and its followers, started fresh for one run.
///
/// Every method blocks and has its own timeout, so call it through `spawn_blocking`. Dropping a cluster stops it, so an
/// error or panic leaves nothing behind.
pub trait Cluster: Send {
    /// Starts all nodes and returns their addresses. The nodes may not be ready for requests yet.
    ///
    /// # Errors
    /// If a node fails to start, or `cancel` is cancelled. [`Self::down`] removes the nodes that did start.
    fn up(&mut self, cancel: &CancellationToken) -> Result<Endpoints, ClusterError>;

    /// Applies actions to a node in order, and returns the current addresses. A restarted node may have a new address,
    /// and may not be ready for requests yet.
    ///
    /// # Errors
    /// If an action fails, or `cancel` is cancelled.
    fn inject(
        &mut self,
        node: NodeId,
        acts: &[NodeAction],
        cancel: &CancellationToken,
    ) -> Result<Endpoints, ClusterError>;

    /// Kills, pauses or resumes several nodes. These actions do not change their addresses.
    ///
    /// # Errors
    /// As for [`Self::inject`].
    fn inject_all(
        &mut self,
        nodes: &[NodeId],
        act: NodeAction,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        nodes.iter().try_for_each(|node| self.inject(*node, &[act], cancel).map(drop))
    }

    /// The first node that does not respond to HTTP on its port, but on one of its [`ClusterSpec::other_ports`].
    fn node_on_other_port(&mut self, _cancel: &CancellationToken) -> Option<NodeId> {
        None
    }

    /// Starts a load generator in the nodes' network. Returns `None` if this process can reach the nodes directly.
    fn remote_driver(&mut self) -> Result<Option<RemoteDriver>, ClusterError> {
        Ok(None)
    }

    /// Restarts every proxy's sequence of delays from the beginning.
    fn start_epoch(&mut self) -> Result<(), ClusterError>;

    /// Checks that no node has exited unexpectedly.
    ///
    /// # Errors
    /// [`ClusterError::Node`], with the node's exit status and the end of its log.
    fn check(&mut self, cancel: &CancellationToken) -> Result<(), ClusterError>;

    /// Like [`Self::check`], for a cluster that is still starting: a node with a restart policy is started again, for a
    /// limited time. Returns the new addresses if a node was restarted.
    fn restart_exited(&mut self, cancel: &CancellationToken) -> Result<Option<Endpoints>, ClusterError> {
        self.check(cancel).map(|()| None)
    }

    /// The kind of failure that is evident after a failed start, if any.
    fn failure(&mut self) -> Option<NodeFailure> {
        None
    }

    /// Whether a node's processes have exited, even if [`Self::check`] does not report that yet. `false` if it is unknown.
    fn has_exited(&mut self, _node: NodeId) -> bool {
        false
    }

    /// Explains why a running node is unreachable. Returns `None` if it is reachable or the cause is unknown.
    fn unreachable(&mut self, _node: NodeId) -> Option<String> {
        None
    }

    /// The output so far of each node that has a log, by node name.
    fn logs(&mut self) -> BTreeMap<String, Vec<u8>>;

    /// Stops and removes everything that `up` created. This is idempotent.
    ///
    /// # Errors
    /// If some resources cannot be removed.
    fn down(&mut self) -> Result<(), ClusterError>;

    /// The nodes' addresses on the host, if they differ from those that labctl uses inside its own container.
    fn host_endpoints(&self) -> Option<Endpoints> {
        None
    }

    /// Keeps the nodes running after drop, if the backend supports it. See [`UpCluster::outlives_labctl`].
    fn detach(&mut self) {}

    /// The backend's name and versions, which are recorded in the run's `manifest.json`.
    fn facts(&self) -> BackendFacts;
}
