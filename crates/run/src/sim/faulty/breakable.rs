//! A simulated cluster whose nodes can be killed, paused, partitioned and slowed.

use std::sync::{Arc, Mutex, MutexGuard, RwLock};

use labctl_network::clock::Clock;

use super::link_state::{LinkMode, NodeLink, NodeState};
use super::transport::BreakableTransport;
use crate::sim::cluster::{SimCluster, SimSpec, direct, new_follower, new_leader};
use crate::sim::error::SimError;
use labctl_core::model::{NodeAction, NodeId, ignore_poison};
use labctl_systems::labnode::DirectClient;

/// A [`SimCluster`] on which faults have the same effects as on local processes.
pub(super) struct BreakableCluster {
    spec: SimSpec,
    clock: Clock,
    /// The state of each follower and of the leader's link to it.
    pub(super) links: Vec<NodeLink>,
    /// The state of the leader and of the clients' link to it.
    pub(super) leader_link: NodeLink,
    current: Mutex<Instances>,
}

/// The parts of the cluster that a restart replaces.
struct Instances {
    nodes: SimCluster,
    /// Connects the current leader to the current followers.
    transport: BreakableTransport,
}

impl BreakableCluster {
    pub(super) fn new(spec: &SimSpec, clock: Clock) -> Result<Self, SimError> {
        let links: Vec<NodeLink> = spec.followers().map(|_| NodeLink::default()).collect();
        let followers = Arc::new(RwLock::new(direct(&[])));
        let transport = BreakableTransport { leader: NodeLink::default(), links: links.clone(), followers, clock };
        let nodes = SimCluster::new(spec, clock, None, |followers| {
            *ignore_poison(transport.followers.write()) = direct(followers);
            Arc::new(transport.clone())
        })?;
        let current = Mutex::new(Instances { nodes, transport });
        Ok(Self { spec: spec.clone(), clock, links, leader_link: NodeLink::default(), current })
    }

    /// A client for the current nodes that bypasses all faults.
    pub(super) fn client(&self) -> DirectClient {
        self.current().nodes.client(&self.spec, self.clock)
    }

    /// Applies one action to a node or its links.
    ///
    /// # Errors
    /// Fails if the node does not exist, or rejects its configuration on restart.
    pub(super) fn apply(&self, node: NodeId, act: NodeAction) -> Result<(), SimError> {
        match act {
            NodeAction::Kill | NodeAction::Stop => self.update_process(node, NodeState::stop),
            NodeAction::Start => self.restart(node),
            NodeAction::Freeze => self.update_process(node, |state| state.paused = true),
            NodeAction::Thaw => self.update_process(node, |state| state.paused = false),
            NodeAction::Cut => self.set_link_mode(node, LinkMode::Cut),
            NodeAction::Mute => self.set_link_mode(node, LinkMode::Mute),
            NodeAction::Slow { added_ms } => self.set_link_mode(node, LinkMode::Slow { added_ms }),
            // Ends a `Cut`, `Mute` or `Slow` action.
            NodeAction::Pass => self.set_link_mode(node, LinkMode::Open),
            // `Hide` makes the node unreachable for clients, and `Show` makes it reachable again.
            NodeAction::Hide => self.update_inbound(node, |state| state.unreachable = true),
            NodeAction::Show => self.update_inbound(node, |state| state.unreachable = false),
        }
    }

    fn current(&self) -> MutexGuard<'_, Instances> {
        ignore_poison(self.current.lock())
    }

    /// The inbound link of a node: from the clients for the leader, and from the leader for a follower.
    fn link(&self, node: NodeId) -> Result<&NodeLink, SimError> {
        let found = match node {
            NodeId::Leader => Some(&self.leader_link),
            NodeId::Follower(index) => self.links.get(index as usize),
        };
        found.ok_or(SimError::UnknownNode(node))
    }

    /// Updates the state that governs requests to a node. Messages that the leader sends are not affected.
    fn update_inbound(&self, node: NodeId, update: impl Fn(&mut NodeState)) -> Result<(), SimError> {
        self.link(node)?.update(&update);
        Ok(())
    }

    /// Sets the mode of all of a node's links. For the leader, this includes its links to the followers.
    fn set_link_mode(&self, node: NodeId, mode: LinkMode) -> Result<(), SimError> {
        let update = |state: &mut NodeState| state.mode = mode;
        if node.is_leader() {
            self.links.iter().for_each(|link| link.update(update));
        }
        self.update_inbound(node, update)
    }

    /// Updates the state of a node's process. For the leader, this affects both the requests that it receives and the
    /// messages that it sends.
    fn update_process(&self, node: NodeId, update: impl Fn(&mut NodeState)) -> Result<(), SimError> {
        if node.is_leader() {
            self.current().transport.leader.update(&update);
        }
        self.update_inbound(node, update)
    }

    /// Replaces a stopped node with an empty one.
    fn restart(&self, node: NodeId) -> Result<(), SimError> {
        let mut current = self.current();
        if let Some(index) = node.follower_index() {
            let follower = new_follower(&self.spec, node, self.clock, None)?;
            current.nodes.followers.splice(index..=index, [follower]);
            *ignore_poison(current.transport.followers.write()) = direct(&current.nodes.followers);
        } else {
            current.transport.leader = NodeLink::default();
            current.nodes.leader = new_leader(&self.spec, self.clock, None, Arc::new(current.transport.clone()))?;
        }
        drop(current);
        self.update_inbound(node, |state| (state.down, state.paused) = (false, false))
    }
}
