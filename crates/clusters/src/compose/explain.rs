//! Diagnoses a service that does not start, or a running node that does not respond.

use std::io::{ErrorKind, Read};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::ComposeCluster;
use super::project::Container;
use crate::ClusterError;
use labctl_core::model::{ContainerSpec, NodeId};

/// The time within which the engine closes a connection to a port that has no listener.
const CLOSED_WITHIN: Duration = Duration::from_secs(1);

impl ComposeCluster {
    /// Adds details to a failed `up`. If a dependency is unhealthy, Compose reports neither the service nor the check's
    /// output.
    pub(super) fn failed_start(&self, error: ClusterError) -> ClusterError {
        let may_be_health = match &error {
            ClusterError::Failed { stderr, .. } => stderr.contains("unhealthy"),
            ClusterError::Deadline { .. } => true,
            _ => false,
        };
        if let ClusterError::Failed { .. } = error
            && let Some((node, container)) = self.exited_node()
        {
            return self.not_running(node.to_string(), &container);
        }
        if may_be_health { self.failed_check().unwrap_or(error) } else { error }
    }

    /// A node whose container has started and exited.
    pub(super) fn exited_node(&self) -> Option<(NodeId, Container)> {
        let containers = self.project.containers(&CancellationToken::new()).ok()?;
        for container in containers.into_iter().filter(|container| container.state == "exited") {
            for spec in &self.spec.nodes {
                if self.deployment.containers.service_of(&spec.node.to_string()) == container.service {
                    return Some((spec.node, container));
                }
            }
        }
        None
    }

    pub(super) fn not_running(&self, node: String, container: &Container) -> ClusterError {
        let reason = format!("its container is not running ({})", container.state);
        ClusterError::Node { node, reason, log: self.project.log_tail(&container.id) }
    }

    /// Finds a service with a failing health check. Returns `None` if there is none or the engine cannot be queried.
    fn failed_check(&self) -> Option<ClusterError> {
        let never = CancellationToken::new();
        let containers = self.project.containers(&never).ok()?;
        containers.into_iter().find_map(|container| {
            let query = "[{{json .State.Health}}, {{json .Config.Healthcheck}}]";
            let call = self.project.docker.query();
            let inspected = call.args(["inspect", "--format", query, &container.id]).read(&never).ok()?;
            failed(&container.service, &serde_json::from_str(&inspected).ok()?)
        })
    }

    /// Returns an explanation if nothing listens on the port of a running container.
    pub(super) fn closed_port(&self, node: NodeId) -> Option<String> {
        let address = self.addresses.get(&self.spec.name_for_clients(node))?;
        let address: SocketAddr = address.parse().ok()?;
        if !is_closed(address) {
            return None;
        }
        let other = match &self.deployment.containers {
            ContainerSpec::Project(project) => {
                let limit_s = self.spec.nodes.first()?.start_limit.as_secs_f64();
                format!(
                    "; also check that the program listens on the port set in {}, and that it starts within \
                     {limit_s} s (start_limit_s), which a busy machine can prevent",
                    project.setting
                )
            }
            ContainerSpec::Image(_) => String::new(),
        };
        Some(format!(
            "nothing is reachable on port {} of its container; the usual cause is that the program listens on \
             127.0.0.1 instead of 0.0.0.0{other}",
            self.deployment.containers.port_of(node)
        ))
    }
}

/// Builds an error from the state and definition of a health check, unless the check passes.
fn failed(service: &str, inspected: &Value) -> Option<ClusterError> {
    let (health, check) = (&inspected[0], &inspected[1]["Test"]);
    if !["starting", "unhealthy"].contains(&health["Status"].as_str()?) {
        return None;
    }
    // `CMD` or `CMD-SHELL` comes first.
    let words: Vec<&str> = check.as_array()?.iter().skip(1).filter_map(Value::as_str).collect();
    let last = health["Log"].as_array().and_then(|log| log.last());
    let ended = last.map_or("still running".to_owned(), |last| format!("exit code {}", last["ExitCode"]));
    let reason = format!(
        "its health check is failing, and other services are waiting for it to pass: `{}` ({ended})",
        words.join(" ")
    );
    let output = last.and_then(|last| last["Output"].as_str()).unwrap_or_default();
    Some(ClusterError::of_node(service, reason, output.as_bytes()))
}

/// Whether a published port has no listener behind it. The engine then accepts the connection and closes it
/// immediately.
fn is_closed(address: SocketAddr) -> bool {
    let probe = TcpStream::connect_timeout(&address, CLOSED_WITHIN).and_then(|mut stream| {
        stream.set_read_timeout(Some(CLOSED_WITHIN))?;
        stream.read(&mut [0])
    });
    match probe {
        Ok(read) => read == 0,
        Err(error) => [ErrorKind::ConnectionRefused, ErrorKind::ConnectionReset].contains(&error.kind()),
    }
}
