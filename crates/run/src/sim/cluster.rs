//! An in-process cluster that runs in virtual time.

use std::collections::BTreeMap;
use std::sync::Arc;

use labctl_network::clock::Clock;
use labnode::config::NodeConfig;
use labnode::follower::Follower;
use labnode::leader::Leader;
use labnode::node::Node;
use labnode::program::AlterLeader;
use labnode::transport::{DirectTransport, Transport};
use labnode::wire::Role;

use super::error::SimError;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::model::{NodeId, Quorum};
use labctl_systems::labnode::{DirectClient, environment};
use labctl_systems::system_of;

/// Whether the system of an experiment can run in virtual time.
pub fn can_simulate(experiment: &Experiment) -> bool {
    system_of(experiment).is_ok_and(|system| system.can_simulate())
}

/// A run to simulate.
#[derive(Debug, Clone)]
pub struct SimSpec {
    pub(super) name: ExperimentName,
    pub(super) experiment: Experiment,
    pub(super) quorum: Quorum,
    /// A hook with which tests modify the leader's behaviour.
    pub alter: AlterLeader,
}

impl SimSpec {
    /// A run with an unmodified leader.
    pub fn new(name: &ExperimentName, experiment: &Experiment, quorum: Quorum) -> Self {
        Self { name: name.clone(), experiment: experiment.clone(), quorum, alter: |_, _, transport| transport }
    }

    /// Rejects systems that cannot be simulated.
    pub(super) fn check_system(&self) -> Result<(), SimError> {
        let is_supported = can_simulate(&self.experiment);
        is_supported.then_some(()).ok_or_else(|| SimError::System(self.experiment.system.name.clone()))
    }

    pub(super) fn followers(&self) -> impl Iterator<Item = NodeId> {
        NodeId::followers(self.experiment.followers)
    }
}

/// One leader and its followers on one clock.
#[derive(Debug)]
pub(super) struct SimCluster {
    pub(super) leader: Arc<Leader>,
    /// The followers in index order.
    pub(super) followers: Vec<Arc<Follower>>,
}

impl SimCluster {
    /// Creates a cluster with the transport that `connect` returns. If `arrivals` is given, it sets the followers'
    /// trace capacity and disables the leader's trace.
    pub(super) fn new(
        spec: &SimSpec,
        clock: Clock,
        arrivals: Option<usize>,
        connect: impl FnOnce(&[Arc<Follower>]) -> Arc<dyn Transport>,
    ) -> Result<Self, SimError> {
        let followers =
            spec.followers().map(|node| new_follower(spec, node, clock, arrivals)).collect::<Result<Vec<_>, _>>()?;
        let leader = new_leader(spec, clock, arrivals.map(|_| 0), connect(&followers))?;
        Ok(Self { leader, followers })
    }

    pub(super) fn client(&self, spec: &SimSpec, clock: Clock) -> DirectClient {
        let followers = (0..).zip(&self.followers);
        let mut nodes: BTreeMap<NodeId, Node> = followers
            .map(|(index, follower)| (NodeId::Follower(index), Node::Follower(Arc::clone(follower))))
            .collect_btree();
        nodes.insert(NodeId::Leader, Node::Leader(Arc::clone(&self.leader)));
        DirectClient::new(nodes, clock, spec.experiment.network.global_request_timeout_s.duration())
    }
}

/// A transport that calls the followers directly, without HTTP.
pub(super) fn direct(followers: &[Arc<Follower>]) -> Arc<dyn Transport> {
    Arc::new(DirectTransport::new(followers.to_vec()))
}

/// Creates an empty follower.
pub(super) fn new_follower(
    spec: &SimSpec,
    node: NodeId,
    clock: Clock,
    trace_capacity: Option<usize>,
) -> Result<Arc<Follower>, SimError> {
    let config = node_config(spec, node, Role::Follower, String::new(), trace_capacity)?;
    Ok(Arc::new(Follower::new(config, clock)))
}

/// Creates an empty leader.
pub(super) fn new_leader(
    spec: &SimSpec,
    clock: Clock,
    trace_capacity: Option<usize>,
    transport: Arc<dyn Transport>,
) -> Result<Arc<Leader>, SimError> {
    let urls: Vec<String> = spec.followers().map(|follower| format!("http://{follower}:8000")).collect();
    let mut config = node_config(spec, NodeId::Leader, Role::Leader, urls.join(","), trace_capacity)?;
    let transport = (spec.alter)(&mut config, clock, transport);
    Ok(Arc::new(Leader::new(config, clock, transport)))
}

/// Builds a node's configuration from the environment variables that a real node would receive.
fn node_config(
    spec: &SimSpec,
    node: NodeId,
    role: Role,
    followers: String,
    trace_capacity: Option<usize>,
) -> Result<NodeConfig, SimError> {
    let mut variables = environment(&spec.experiment, spec.quorum);
    variables.insert("ROLE".to_owned(), role.to_string());
    variables.insert("NODE_NAME".to_owned(), node.to_string());
    variables.insert("FOLLOWERS".to_owned(), followers);
    let mut config = NodeConfig::from_vars(|variable| variables.get(variable).cloned())
        .map_err(|error| SimError::Node { node, reason: error.to_string() })?;
    config.trace_capacity = trace_capacity.unwrap_or(config.trace_capacity);
    Ok(config)
}
