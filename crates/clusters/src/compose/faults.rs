//! Injects faults into containers.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::ComposeCluster;
use super::user::file::JoinedNetwork;
use crate::ClusterError;
use crate::docker::Call;
use crate::network::ProxyError;
use labctl_core::model::{NodeAction, NodeId, ProxyOrder};

const ACTION_LIMIT: Duration = Duration::from_secs(30);

impl ComposeCluster {
    /// Applies one action to the nodes' containers or links.
    pub(super) fn apply(
        &mut self,
        nodes: &[NodeId],
        act: NodeAction,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        match act {
            NodeAction::Kill => {
                for node in nodes {
                    self.proxies.hold(*node).map_err(|error| self.proxy_error(error))?;
                }
                self.on_containers(&["kill"], nodes, cancel)?;
                for node in nodes {
                    self.proxies.drop_held(*node).map_err(|error| self.proxy_error(error))?;
                }
            }
            NodeAction::Stop => {
                let specs = self.spec.nodes.iter().filter(|spec| nodes.contains(&spec.node));
                let limit_s = specs.map(|spec| spec.lifecycle.stop.limit.as_secs()).max().unwrap_or(0);
                self.on_containers(&["stop", "-t", &limit_s.to_string()], nodes, cancel)?;
                self.order(nodes, ProxyOrder::Drop)?;
            }
            NodeAction::Start => self.on_containers(&["start"], nodes, cancel)?,
            NodeAction::Freeze => self.on_containers(&["pause"], nodes, cancel)?,
            NodeAction::Thaw => self.on_containers(&["unpause"], nodes, cancel)?,
            NodeAction::Cut => self.order(nodes, ProxyOrder::Cut)?,
            NodeAction::Mute => self.order(nodes, ProxyOrder::Mute)?,
            NodeAction::Slow { added_ms } => self.order(nodes, ProxyOrder::Slow { added_ms })?,
            NodeAction::Pass => self.order(nodes, ProxyOrder::Pass)?,
            NodeAction::Hide | NodeAction::Show => {
                let verb = if act == NodeAction::Hide { "disconnect" } else { "connect" };
                // Clients reach the leader through a proxy, so cutting its links already makes it unreachable for them.
                for follower in nodes.iter().filter(|node| !node.is_leader()) {
                    self.network(verb, &follower.to_string(), cancel)?;
                }
            }
        }
        for name in nodes.iter().map(ToString::to_string) {
            match act.leaves_reachable() {
                Some(true) => drop(self.absent.remove(&name)),
                Some(false) => drop(self.absent.insert(name)),
                None => {}
            }
        }
        Ok(())
    }

    /// Runs one Docker command on the containers of all `nodes`.
    fn on_containers(
        &self,
        command: &[&str],
        nodes: &[NodeId],
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        if nodes.is_empty() {
            return Ok(());
        }
        let ids = nodes.iter().map(|node| self.id(&node.to_string())).collect::<Result<Vec<_>, _>>()?;
        self.engine().args(command.iter().copied()).args(ids).read(cancel).map(drop)
    }

    /// Disconnects a node from its networks, or reconnects it with its original aliases.
    fn network(&self, verb: &str, node: &str, cancel: &CancellationToken) -> Result<(), ClusterError> {
        for network in self.networks_of(node) {
            let mut call = self.engine().args(["network", verb]);
            if verb == "connect" {
                call = network.aliases.iter().fold(call, |call, alias| call.args(["--alias", alias]));
                call = network.address.iter().fold(call, |call, address| call.args(["--ip", address]));
            }
            call.args([network.name.as_str(), self.id(node)?]).read(cancel)?;
        }
        Ok(())
    }

    fn networks_of(&self, node: &str) -> Vec<JoinedNetwork> {
        let own = node.parse().ok().and_then(|node: NodeId| self.networks.get(&node));
        own.cloned().unwrap_or_else(|| {
            let name = format!("{}_default", self.project());
            vec![JoinedNetwork { name, aliases: vec![node.to_owned()], address: None }]
        })
    }

    /// Sends a command to the proxies on the nodes' links.
    fn order(&mut self, nodes: &[NodeId], order: ProxyOrder) -> Result<(), ClusterError> {
        for node in nodes {
            self.proxies.order(*node, order).map_err(|error| self.proxy_error(error))?;
        }
        Ok(())
    }

    /// Adds the proxy's log to its error.
    pub(super) fn proxy_error(&self, error: ProxyError) -> ClusterError {
        let log = self.containers.get(&error.proxy).map(|id| self.project.log_tail(id)).unwrap_or_default();
        ClusterError::Node { reason: error.to_string(), node: error.proxy, log }
    }

    fn engine(&self) -> Call {
        self.project.docker.client(ACTION_LIMIT)
    }

    fn id(&self, service: &str) -> Result<&str, ClusterError> {
        let id = self.containers.get(service).map(String::as_str);
        id.ok_or_else(|| ClusterError::Setup(format!("no container found for {service}")))
    }
}
