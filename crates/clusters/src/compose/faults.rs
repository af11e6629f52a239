//! Injects faults into containers.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::ComposeCluster;
use super::user_file::JoinedNetwork;
use crate::ClusterError;
use crate::docker::Call;
use crate::network::ProxyError;
use labctl_core::model::{NodeAction, NodeId, ProxyOrder};

const ACTION_LIMIT: Duration = Duration::from_secs(30);

impl ComposeCluster {
    /// Applies one action to a node's container or links.
    pub(super) fn apply(
        &mut self,
        node: NodeId,
        act: NodeAction,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        let name = &*node.to_string();
        match act {
            NodeAction::Kill => {
                self.proxies.hold(node).map_err(|error| self.proxy_error(error))?;
                self.container(&["kill"], name, cancel)?;
                self.proxies.drop_held(node).map_err(|error| self.proxy_error(error))?;
            }
            NodeAction::Stop => {
                let spec = self.spec.nodes.iter().find(|spec| spec.node == node);
                let limit_s = spec.map_or(0, |spec| spec.lifecycle.stop.limit.as_secs()).to_string();
                self.container(&["stop", "-t", &limit_s], name, cancel)?;
                self.order(node, ProxyOrder::Drop)?;
            }
            NodeAction::Start => self.container(&["start"], name, cancel)?,
            NodeAction::Freeze => self.container(&["pause"], name, cancel)?,
            NodeAction::Thaw => self.container(&["unpause"], name, cancel)?,
            NodeAction::Cut => self.order(node, ProxyOrder::Cut)?,
            NodeAction::Mute => self.order(node, ProxyOrder::Mute)?,
            NodeAction::Slow { added_ms } => self.order(node, ProxyOrder::Slow { added_ms })?,
            NodeAction::Pass => self.order(node, ProxyOrder::Pass)?,
            // Clients reach the leader through a proxy, so cutting its links already makes it unreachable for them.
            NodeAction::Hide | NodeAction::Show if node.is_leader() => {}
            NodeAction::Hide => self.network("disconnect", name, cancel)?,
            NodeAction::Show => self.network("connect", name, cancel)?,
        }
        match act.leaves_reachable() {
            Some(true) => drop(self.faulty.remove(name)),
            Some(false) => drop(self.faulty.insert(name.to_owned())),
            None => {}
        }
        Ok(())
    }

    /// Runs a Docker command on a service's container.
    fn container(&self, command: &[&str], service: &str, cancel: &CancellationToken) -> Result<(), ClusterError> {
        self.engine().args(command.iter().copied()).args([self.id(service)?]).read(cancel).map(drop)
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

    /// Sends a command to the proxies on a node's links.
    fn order(&mut self, node: NodeId, order: ProxyOrder) -> Result<(), ClusterError> {
        let done = self.proxies.order(node, order);
        done.map_err(|error| self.proxy_error(error))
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
