//! The interface common to leaders and followers.

use std::sync::Arc;

use crate::config::{BaseUrl, NodeConfig};
use crate::follower::Follower;
use crate::leader::Leader;
use crate::store::Store;
use crate::transport::Transport;
use crate::wire::{Health, Role};
use labctl_network::clock::Clock;
use labctl_network::limits;

/// A leader or a follower, depending on the configured role.
#[derive(Debug)]
pub enum Node {
    /// Accepts writes.
    Leader(Arc<Leader>),
    /// Accepts replication.
    Follower(Arc<Follower>),
}

impl Node {
    /// Creates a node with an empty store. Only a leader uses `transport`.
    pub fn new(config: NodeConfig, clock: Clock, transport: Arc<dyn Transport>) -> Self {
        match config.role {
            Role::Leader => Self::Leader(Arc::new(Leader::new(config, clock, transport))),
            Role::Follower => Self::Follower(Arc::new(Follower::new(config, clock))),
        }
    }

    /// The startup configuration.
    pub fn config(&self) -> &NodeConfig {
        match self {
            Self::Leader(leader) => &leader.config,
            Self::Follower(follower) => &follower.config,
        }
    }

    /// The node's clock.
    pub fn clock(&self) -> &Clock {
        match self {
            Self::Leader(leader) => &leader.clock,
            Self::Follower(follower) => &follower.clock,
        }
    }

    /// The node's data.
    pub fn store(&self) -> &Store {
        match self {
            Self::Leader(leader) => &leader.store,
            Self::Follower(follower) => &follower.store,
        }
    }

    /// Builds the response to `GET /health`.
    pub fn health(&self) -> Health {
        let config = self.config();
        let (in_flight, unreachable, started_us) = match self {
            Self::Leader(leader) => (leader.in_flight(), leader.unreachable(), leader.started_us),
            Self::Follower(follower) => (0, Vec::new(), follower.started_us),
        };
        Health {
            ok: true,
            role: config.role,
            node: config.name.clone(),
            write_quorum: config.write_quorum,
            followers: config.followers.iter().map(BaseUrl::to_string).collect(),
            in_flight,
            unreachable,
            exhausted: limits::met().map(str::to_owned),
            started_us,
            now_us: self.clock().now_us(),
        }
    }
}
