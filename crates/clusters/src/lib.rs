//! Where the nodes run: containers, child processes, or virtual time.

mod backend;
mod compose;
mod docker;
mod error;
mod folder;
mod list;
pub mod network;
mod owner;
mod process;
mod setup;
mod sim;
mod swarm;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{PipeReader, PipeWriter};

pub use backend::{Backend, BackendKind, BackendRequest, Cleared, DoctorLine, PlayCluster, REPLACE_ADVICE, Refusal};
pub use compose::{
    BuiltImage, ComposeCluster, Deployment, Inside, OwnImage, ProjectLeft, built_images, images_built_from,
    projects_left, remove_images,
};
pub use docker::{Docker, DockerFacts, Programs, Unavailable, probe};
pub use error::ClusterError;
pub use list::{BACKENDS, choose, predict_backend};
pub use owner::{Fate, Owner};
pub use process::{Orphans, ProcessCluster, Supervision, end_orphans, supervise, supervise_session};
use tokio_util::sync::CancellationToken;

use self::network::{ProxiedLink, link_between, proxied_links};
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::model::{Act, BackendFacts, Dialer, Endpoints, NodeId, NodeSpec, Quorum, Zones};

/// The leader's port in the cluster of `labctl up`; the followers' follow it.
pub const FIRST_PLAY_PORT: u16 = 8080;

/// The leader's port for `labctl up`: the value of `LABCTL_UP_PORT`, or [`FIRST_PLAY_PORT`] if that is not set.
fn up_port() -> Result<u16, String> {
    let Some(value) = std::env::var_os("LABCTL_UP_PORT") else { return Ok(FIRST_PLAY_PORT) };
    // The upper bound leaves room for the followers' ports.
    let port = value.to_str().and_then(|text| text.parse().ok()).filter(|port| (1..=65_000).contains(port));
    port.ok_or_else(|| format!("LABCTL_UP_PORT must be a port number from 1 to 65000, not {value:?}"))
}

/// The port of a node where the leader has `first`, and the followers those after it.
fn port_after(first: u16, node: NodeId) -> u16 {
    let place = node.follower_index().map_or(0, |index| index + 1);
    first.saturating_add(u16::try_from(place).unwrap_or(u16::MAX))
}

/// Gets what a user should know while something takes its time.
pub type Tell<'a> = &'a dyn Fn(&str);

/// A cluster to start.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterSpec {
    /// The experiment's name, for projects and messages.
    pub experiment: ExperimentName,
    /// W, for projects and messages.
    pub quorum: Quorum,
    /// The nodes in the order in which they start.
    pub nodes: Vec<NodeSpec>,
    /// Links that lead through a proxy.
    pub links: Vec<ProxiedLink>,
    pub zones: Zones,
    /// The nodes that faults end with SIGKILL.
    pub killed: BTreeSet<NodeId>,
}

impl ClusterSpec {
    /// The cluster of one run of an experiment, made of these nodes. `dialer` opens the connections
    /// over which they replicate; `own_delays` says whether they inject the delays themselves.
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
            killed: experiment.killed().collect(),
        }
    }

    /// The followers, in order.
    pub fn followers(&self) -> impl Iterator<Item = NodeId> {
        let nodes = self.nodes.iter().map(|spec| spec.node);
        nodes.filter(|node| !node.is_leader()).collect::<BTreeSet<_>>().into_iter()
    }

    /// Whether a node listens for other nodes on another port than for clients.
    pub fn has_peer_port(&self, node: NodeId) -> bool {
        self.nodes.iter().any(|spec| spec.node == node && spec.has_peer_port())
    }

    /// To what clients connect to reach a node: its name, or that of the proxy in front of it.
    pub fn name_for_clients(&self, node: NodeId) -> String {
        link_between(&self.links, None, node).map_or_else(|| node.to_string(), ProxiedLink::name)
    }

    /// The link through whose proxy a node reaches another one. `None` if it reaches it directly.
    pub fn proxied_link(&self, from: NodeId, to: NodeId) -> Option<&ProxiedLink> {
        link_between(&self.links, Some(from), to)
    }
}

/// A `labctl drive` that runs on the network of the nodes.
#[derive(Debug)]
pub struct RemoteDriver {
    pub input: PipeWriter,
    pub output: PipeReader,
    /// Where it reaches each proxy for orders, `HOST:PORT`, by the node of the link.
    pub controls: BTreeMap<NodeId, String>,
}

/// One leader and its followers, started fresh for one run.
///
/// Every method blocks (call it through `spawn_blocking`) and has a deadline of its own.
/// Dropping a cluster takes it down, so an error or a panic leaves nothing behind.
pub trait Cluster: Send {
    /// Starts every node and says where they listen. They may not answer yet.
    ///
    /// # Errors
    /// [`ClusterError`]; `Interrupted` once `cancel` is cancelled. What had been started
    /// is removed by [`Self::down`].
    fn up(&mut self, cancel: &CancellationToken) -> Result<Endpoints, ClusterError>;

    /// Does these to a node, in this order, and says where the nodes listen then: one that was started again may have
    /// moved. A node that was started again may not answer yet.
    ///
    /// # Errors
    /// [`ClusterError`] where it could not be done; `Interrupted` once `cancel` is cancelled.
    fn inject(&mut self, node: NodeId, acts: &[Act], cancel: &CancellationToken) -> Result<Endpoints, ClusterError>;

    /// Starts a driver of the load beside the nodes. `None` if this labctl reaches them itself.
    fn remote_driver(&mut self) -> Result<Option<RemoteDriver>, ClusterError> {
        Ok(None)
    }

    /// Has the delays of the proxies begin now: the draws of their first slots hold from now on.
    fn start_epoch(&mut self) -> Result<(), ClusterError>;

    /// Whether every node still runs that was not stopped on purpose.
    ///
    /// # Errors
    /// [`ClusterError::Node`] for one that does not, with what became of it and the last lines
    /// of its log.
    fn check(&mut self, cancel: &CancellationToken) -> Result<(), ClusterError>;

    /// Why clients do not reach a node that runs. `None` if they do, or if that cannot be told.
    fn unreachable(&mut self, _node: NodeId) -> Option<String> {
        None
    }

    /// What every node has printed so far, by node name. A node without a log is absent.
    fn logs(&mut self) -> BTreeMap<String, Vec<u8>>;

    /// Stops and removes all that `up` started. Calling it again does nothing.
    ///
    /// # Errors
    /// [`ClusterError`] naming what is left.
    fn down(&mut self) -> Result<(), ClusterError>;

    /// Lets the nodes run on when this value is dropped, where they can: see [`PlayCluster::outlives_labctl`].
    fn detach(&mut self) {}

    /// Where the nodes run, with versions, for the manifest.
    fn facts(&self) -> BackendFacts;
}
