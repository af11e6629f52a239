//! Diagnoses a service that does not start, or a running node that does not respond.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::ComposeCluster;
use super::health::FailingCheck;
use super::project::Container;
use crate::process::listener::listener;
use crate::{ClusterError, NodeFailure};
use labctl_core::model::NodeId;

/// The time within which the engine closes a connection to a port that has no listener, even on a busy machine.
const CLOSED_WITHIN: Duration = Duration::from_secs(5);
const HTTP_REQUEST: &[u8] = b"GET / HTTP/1.0\r\n\r\n";
/// The engine's DNS server listens on this address in every container.
const ENGINE_DNS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 11);

impl ComposeCluster {
    /// Adds details to a failed `up`. If a dependency is unhealthy, Compose reports neither the service nor the check's
    /// output.
    pub(super) fn failed_start(&self, error: ClusterError) -> ClusterError {
        let may_be_health = match &error {
            ClusterError::Failed { stderr, .. } => stderr.contains("unhealthy"),
            ClusterError::Deadline { .. } | ClusterError::Interrupted => true,
            _ => false,
        };
        if let ClusterError::Failed { .. } = error
            && let Some((node, container)) = self.exited_node()
        {
            return self.not_running(node.to_string(), &container);
        }
        if !may_be_health {
            return error;
        }
        let mut services = self.awaited.clone();
        services.extend(self.names().iter().map(|name| self.deployment.containers.service_of(name)));
        let failing = FailingCheck::find(&self.project, &services);
        failing.iter().min_by_key(|check| !check.lacks_program()).map_or(error, FailingCheck::error)
    }

    pub(super) fn evident_failure(&self) -> Option<NodeFailure> {
        if self.exited_node().is_some() {
            return Some(if self.restarts.were_cut_short() { NodeFailure::KeepsExiting } else { NodeFailure::Exited });
        }
        if FailingCheck::find(&self.project, &self.awaited).iter().any(FailingCheck::lacks_program) {
            return Some(NodeFailure::BrokenHealthCheck);
        }
        let mut nodes = std::iter::once(NodeId::Leader).chain(self.spec.followers());
        let closed = nodes.find(|node| self.containers.contains_key(&node.to_string()) && !self.is_reachable(*node))?;
        self.closed_port(closed).0
    }

    /// The nodes that have a container, in any state.
    pub(super) fn node_containers(&self, cancel: &CancellationToken) -> Result<Vec<(NodeId, Container)>, ClusterError> {
        let mut nodes = Vec::new();
        for container in self.project.containers(cancel)? {
            let mut all = self.spec.nodes.iter().map(|spec| spec.node);
            let node = all.find(|node| self.deployment.containers.service_of(&node.to_string()) == container.service);
            nodes.extend(node.map(|node| (node, container)));
        }
        Ok(nodes)
    }

    /// A node whose container has started and exited.
    fn exited_node(&self) -> Option<(NodeId, Container)> {
        let nodes = self.node_containers(&CancellationToken::new()).ok()?;
        nodes.into_iter().find(|(_, container)| container.state == "exited")
    }

    pub(super) fn not_running(&self, node: String, container: &Container) -> ClusterError {
        let state = self.exit_description(container).unwrap_or_else(|| container.state.clone());
        let mut reason = format!("its container is not running ({state})");
        if node.parse().is_ok_and(|node| self.restarts.has_restarted(node)) {
            reason += ", although it was restarted under its restart policy";
        }
        ClusterError::Node { node, reason, log: self.project.log_tail(&container.id) }
    }

    /// For example, `exited with status 137, out of memory`. `None` if the container has not exited or the query fails.
    fn exit_description(&self, container: &Container) -> Option<String> {
        if container.state != "exited" {
            return None;
        }
        let query = ["inspect", "--format", "[{{.State.ExitCode}}, {{.State.OOMKilled}}]", &container.id];
        let output = self.project.docker.query().args(query).read(&CancellationToken::new()).ok()?;
        let (status, is_out_of_memory): (i32, bool) = serde_json::from_str(&output).ok()?;
        let cause = if is_out_of_memory { ", out of memory" } else { "" };
        Some(format!("exited with status {status}{cause}"))
    }

    /// Whether a node's last known address leads to a listener.
    pub(super) fn is_reachable(&self, node: NodeId) -> bool {
        self.addresses.get(&node.to_string()).and_then(|address| address.parse().ok()).is_some_and(has_listener)
    }

    /// The other ports get no request while the node's own port responds, because they may expect another protocol.
    pub(super) fn responds_only_on_other_port(&self, node: NodeId, cancel: &CancellationToken) -> bool {
        let Some(container) = self.running(cancel).ok().and_then(|mut all| all.remove(&node.to_string())) else {
            return false;
        };
        let mut others = self.spec.other_ports.get(&node).into_iter().flatten();
        !serves_http(&container, self.deployment.containers.port_of(node))
            && others.any(|port| serves_http(&container, *port))
    }

    /// Explains why the port of a running container is unreachable.
    pub(super) fn closed_port(&self, node: NodeId) -> (Option<NodeFailure>, String) {
        diagnose_port(self.deployment.containers.port_of(node), self.listeners(node).as_deref())
    }

    /// The addresses on which a node listens in its container. `None` if its image has no `cat`.
    fn listeners(&self, node: NodeId) -> Option<Vec<SocketAddr>> {
        let id = self.containers.get(&node.to_string())?;
        let read = |table| self.project.docker.query().args(["exec", id, "cat", table]).read(&CancellationToken::new());
        let rows = format!("{}\n{}", read("/proc/net/tcp").ok()?, read("/proc/net/tcp6").unwrap_or_default());
        let addresses = rows.lines().filter_map(listener).map(|(address, _)| address);
        Some(addresses.filter(|address| address.ip() != ENGINE_DNS).collect())
    }
}

fn diagnose_port(port: u16, listeners: Option<&[SocketAddr]>) -> (Option<NodeFailure>, String) {
    let closed = format!("nothing is reachable on port {port} of its container");
    let Some(listeners) = listeners else { return (Some(NodeFailure::Unreachable), closed) };
    let is_local = |address: &SocketAddr| address.ip().to_canonical().is_loopback();
    let Some(closest) = listeners.iter().min_by_key(|address| (address.port() != port, is_local(address))) else {
        return (Some(NodeFailure::NotListening), format!("{closed}, because the program does not listen on any port"));
    };
    if closest.port() != port {
        (Some(NodeFailure::OtherPort), format!("{closed}; the program listens on {closest}"))
    } else if is_local(closest) {
        (
            Some(NodeFailure::WrongPort),
            format!("{closed}, because the program listens on {closest} instead of 0.0.0.0:{port}"),
        )
    } else {
        (Some(NodeFailure::NotForwarded), format!("{closed}, although the program listens on {closest}"))
    }
}

/// Whether a container's published port leads to a listener.
pub(super) fn is_listening(container: &Container) -> bool {
    container.addresses.values().copied().any(has_listener)
}

/// An HTTP server responds at once. Another kind of server may reject the request, but keeps an idle connection.
fn has_listener(address: SocketAddr) -> bool {
    is_open(address, HTTP_REQUEST) || is_open(address, b"")
}

fn serves_http(container: &Container, port: u16) -> bool {
    let response = container.addresses.get(&port).and_then(|address| first_bytes(*address, HTTP_REQUEST).ok());
    response.is_some_and(|response| response.starts_with(b"HTTP/"))
}

/// Whether a connection receives a response to `request`, or stays open. If a published port has no listener behind it, the
/// engine accepts the connection and closes it immediately.
fn is_open(address: SocketAddr, request: &[u8]) -> bool {
    first_bytes(address, request).map_or_else(|error| error.kind() == ErrorKind::WouldBlock, |bytes| !bytes.is_empty())
}

fn first_bytes(address: SocketAddr, request: &[u8]) -> io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect_timeout(&address, CLOSED_WITHIN)?;
    stream.set_read_timeout(Some(CLOSED_WITHIN))?;
    stream.write_all(request)?;
    let mut bytes = vec![0; 4_096];
    let length = stream.read(&mut bytes)?;
    bytes.truncate(length);
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sockets_of_a_container_show_why_its_port_is_closed() {
        for (listeners, expected) in [
            ("", Some(NodeFailure::NotListening)),
            ("127.0.0.1:80", Some(NodeFailure::WrongPort)),
            ("0.0.0.0:81 [::ffff:127.0.0.1]:80", Some(NodeFailure::WrongPort)),
            ("0.0.0.0:81", Some(NodeFailure::OtherPort)),
            ("127.0.0.1:80 [::]:80", Some(NodeFailure::NotForwarded)),
        ] {
            let addresses: Vec<SocketAddr> = listeners.split_whitespace().map(|one| one.parse().unwrap()).collect();
            assert_eq!(diagnose_port(80, Some(&addresses)).0, expected, "{listeners}");
        }
        assert_eq!(diagnose_port(80, None).0, Some(NodeFailure::Unreachable));
    }
}
