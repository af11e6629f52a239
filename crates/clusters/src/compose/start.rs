//! Starts the containers of a cluster with one `compose up`, and restarts the nodes whose policy asks for that.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use super::ComposeCluster;
use super::explain::is_listening;
use super::health::FailingCheck;
use super::project::{Container, control_port};
use crate::{ClusterError, PORT_TRIES};
use labctl_core::model::{NodeAction, NodeId};

/// The timeout for creating and starting containers, without the wait for health checks.
const UP_LIMIT: Duration = Duration::from_mins(2);
/// The time after which a slow `up` is first examined for a broken health check.
const FIRST_EXAMINATION: Duration = Duration::from_secs(8);
/// How long the engine may take to list the published ports of a running container.
const PORT_LIMIT: Duration = Duration::from_secs(5);
const PORT_POLL_INTERVAL: Duration = Duration::from_millis(100);

impl ComposeCluster {
    pub(super) fn start_services(
        &mut self,
        services: &[String],
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        let mut tries = 1;
        loop {
            match self.compose_up(services, tries > 1, cancel) {
                Ok(()) => return Ok(()),
                // The engine gives up after ten consecutive ports that are in use, and continues from there next time.
                Err(ClusterError::Failed { stderr, .. })
                    if stderr.contains("address already in use") && self.first_port.is_none() && tries < PORT_TRIES =>
                {
                    tries += 1;
                }
                // Projects that start together occasionally fail through a race in the engine.
                Err(ClusterError::Failed { .. }) if tries == 1 && self.deployment.runs_labnode() => tries += 1,
                // Compose stops waiting for a node's health when the node exits.
                Err(ClusterError::Failed { .. }) if self.apply_restart_policies(cancel)? => {}
                Err(ClusterError::Interrupted) if cancel.is_cancelled() => return Err(ClusterError::Interrupted),
                Err(error) => return Err(self.failed_start(error)),
            }
        }
    }

    /// Returns [`ClusterError::Interrupted`] also if a health check cannot pass.
    fn compose_up(&self, services: &[String], recreates: bool, cancel: &CancellationToken) -> Result<(), ClusterError> {
        let limit = if self.awaited.is_empty() { UP_LIMIT } else { UP_LIMIT + self.start_limit() };
        let mut call = self.project.compose(limit).args(["up", "--detach", "--no-build"]);
        if recreates {
            call = call.args(["--force-recreate"]);
        }
        let stop = cancel.child_token();
        let call = call.args(services).first_progress(FIRST_EXAMINATION);
        call.read_with_progress(&|_| self.stop_at_broken_check(&stop), &stop).map(drop)
    }

    /// Until a node listens, its entry point may still be installing the program that its check needs.
    fn stop_at_broken_check(&self, stop: &CancellationToken) {
        let failing = FailingCheck::find(&self.project, &self.awaited);
        if failing.iter().any(|check| check.lacks_program() && is_listening(&check.container)) {
            stop.cancel();
        }
    }

    /// Like [`Self::running`], but waits for the published ports, which Docker Desktop can list after a container has
    /// started. After [`PORT_LIMIT`], it returns the containers even if a port is missing.
    pub(super) fn await_ports(&self, cancel: &CancellationToken) -> Result<BTreeMap<String, Container>, ClusterError> {
        let mut running = self.running(cancel)?;
        let deadline = Instant::now() + PORT_LIMIT;
        while self.lacks_port(&running) && Instant::now() < deadline {
            thread::sleep(PORT_POLL_INTERVAL);
            running = self.running(cancel)?;
        }
        Ok(running)
    }

    /// Whether a port that labctl connects to is missing. `running` omits the nodes that a fault has removed.
    fn lacks_port(&self, running: &BTreeMap<String, Container>) -> bool {
        let mut needed = Vec::new();
        for node in self.spec.nodes.iter().map(|spec| spec.node) {
            let port = self.deployment.containers.port_of(node);
            needed.extend([(node.to_string(), port), (self.spec.name_for_clients(node), port)]);
        }
        for link in &self.spec.links {
            needed.push((link.name(), control_port(self.deployment.containers.port_of(link.to()))));
        }
        needed.iter().any(|(name, port)| running.get(name).is_some_and(|found| !found.addresses.contains_key(port)))
    }

    /// Like [`Self::locate`], but applies the restart policies until all nodes are running at once.
    pub(super) fn await_running(
        &mut self,
        cancel: &CancellationToken,
    ) -> Result<BTreeMap<String, Container>, ClusterError> {
        loop {
            match self.locate(cancel) {
                Err(ClusterError::Node { .. }) if self.apply_restart_policies(cancel)? => {}
                located => return located,
            }
        }
    }

    /// Starts the nodes that have exited and have a restart policy. Returns false if there is none, or if their time is up.
    fn apply_restart_policies(&mut self, cancel: &CancellationToken) -> Result<bool, ClusterError> {
        if !self.restarts.has_policies() {
            return Ok(false);
        }
        let (mut exited, mut nodes_are_starting) = (Vec::new(), false);
        for (node, container) in self.node_containers(cancel)? {
            if container.state == "exited" && !self.absent.contains(&node.to_string()) {
                self.containers.insert(node.to_string(), container.id);
                exited.push(node);
            } else {
                nodes_are_starting = nodes_are_starting || self.is_starting(node, &container);
            }
        }
        let start_limit = self.start_limit();
        let Some(pause) = self.restarts.grant(&exited, nodes_are_starting, start_limit) else { return Ok(false) };
        thread::sleep(pause);
        self.apply(&exited, NodeAction::Start, cancel)?;
        Ok(true)
    }

    /// Whether a node runs for the first time, and does not listen yet.
    fn is_starting(&self, node: NodeId, container: &Container) -> bool {
        container.state == "running"
            && !self.restarts.has_restarted(node)
            && !is_listening(container)
            && !self.is_reachable(node)
    }

    pub(super) fn start_limit(&self) -> Duration {
        self.spec.nodes.iter().map(|spec| spec.start_limit).max().unwrap_or_default()
    }
}
