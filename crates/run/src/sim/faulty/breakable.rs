//! A cluster in virtual time whose nodes can be killed, frozen, cut off and slowed.

use std::sync::{Arc, Mutex, MutexGuard, RwLock};

use labnode::clock::Clock;

use super::link_state::{LinkMode, NodeLink, NodeState};
use super::transport::BreakableTransport;
use crate::sim::cluster::{SimCluster, SimSpec, direct, new_follower, new_leader};
use crate::sim::error::SimError;
use crate::systems::labnode::DirectClient;
use labctl_core::model::{Act, NodeId, ignore_poison};

/// A [`SimCluster`] that faults work on as they do on local processes.
pub(super) struct BreakableCluster {
    spec: SimSpec,
    clock: Clock,
    /// How each follower is, and the leader's link to it.
    pub(super) links: Vec<NodeLink>,
    /// How the leader is, and its clients' link to it.
    pub(super) leader_link: NodeLink,
    now: Mutex<Now>,
}

/// What a restart replaces.
struct Now {
    nodes: SimCluster,
    /// Leads from this leader to these followers.
    transport: BreakableTransport,
}

impl BreakableCluster {
    /// A whole cluster.
    pub(super) fn new(spec: &SimSpec, clock: Clock) -> Result<Self, SimError> {
        let links: Vec<NodeLink> = spec.followers().map(|_| NodeLink::default()).collect();
        let followers = Arc::new(RwLock::new(direct(&[])));
        let transport = BreakableTransport { leader: NodeLink::default(), links: links.clone(), followers, clock };
        let nodes = SimCluster::new(spec, clock, None, |followers| {
            *ignore_poison(transport.followers.write()) = direct(followers);
            Arc::new(transport.clone())
        })?;
        let now = Mutex::new(Now { nodes, transport });
        Ok(Self { spec: spec.clone(), clock, links, leader_link: NodeLink::default(), now })
    }

    /// A client of the nodes that there are now, whatever their condition.
    pub(super) fn client(&self) -> DirectClient {
        self.now().nodes.client(&self.spec, self.clock)
    }

    /// Does one thing to a node or to its links.
    ///
    /// # Errors
    /// When there is no such node, or one that is started again refuses its settings.
    pub(super) fn carry_out(&self, node: NodeId, act: Act) -> Result<(), SimError> {
        match act {
            Act::Kill | Act::Stop => self.change(node, NodeState::die),
            Act::Start => self.restart(node),
            Act::Freeze => self.change(node, |now| now.frozen = true),
            Act::Thaw => self.change(node, |now| now.frozen = false),
            Act::Cut => self.change_links(node, LinkMode::Cut),
            Act::Mute => self.change_links(node, LinkMode::Mute),
            Act::Slow { added_ms } => self.change_links(node, LinkMode::Slow { added_ms }),
            Act::Pass => self.change_links(node, LinkMode::Pass),
            Act::Hide => self.change_link(node, |now| now.hidden = true),
            Act::Show => self.change_link(node, |now| now.hidden = false),
        }
    }

    fn now(&self) -> MutexGuard<'_, Now> {
        ignore_poison(self.now.lock())
    }

    /// The link to a node: the clients' to the leader, or the leader's to a follower.
    fn link(&self, node: NodeId) -> Result<&NodeLink, SimError> {
        let found = match node {
            NodeId::Leader => Some(&self.leader_link),
            NodeId::Follower(index) => self.links.get(index as usize),
        };
        found.ok_or(SimError::UnknownNode(node))
    }

    /// Changes how a node looks to those that take the link to it.
    fn change_link(&self, node: NodeId, change: impl Fn(&mut NodeState)) -> Result<(), SimError> {
        self.link(node)?.change(&change);
        Ok(())
    }

    /// Changes all links between a node and others: the leader's own to its followers as well.
    fn change_links(&self, node: NodeId, mode: LinkMode) -> Result<(), SimError> {
        let change = |now: &mut NodeState| now.mode = mode;
        if node.is_leader() {
            self.links.iter().for_each(|link| link.change(change));
        }
        self.change_link(node, change)
    }

    /// Changes a node.
    fn change(&self, node: NodeId, change: impl Fn(&mut NodeState)) -> Result<(), SimError> {
        if node.is_leader() {
            self.now().transport.leader.change(&change);
        }
        self.change_link(node, change)
    }

    /// Puts an empty node in the place of one that is down.
    fn restart(&self, node: NodeId) -> Result<(), SimError> {
        let mut now = self.now();
        if let Some(index) = node.follower_index() {
            let follower = new_follower(&self.spec, node, self.clock, None)?;
            now.nodes.followers.splice(index..=index, [follower]);
            *ignore_poison(now.transport.followers.write()) = direct(&now.nodes.followers);
        } else {
            now.transport.leader = NodeLink::default();
            now.nodes.leader = new_leader(&self.spec, self.clock, None, Arc::new(now.transport.clone()))?;
        }
        drop(now);
        self.change_link(node, |now| (now.down, now.frozen) = (false, false))
    }
}
