//! Starts the containers of a cluster, and waits for the nodes at each barrier.

use std::thread;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use super::ComposeCluster;
use super::barriers::Barrier;
use crate::{ClusterError, PORT_TRIES};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::NodeId;

/// The timeout for creating and starting containers.
const UP_LIMIT: Duration = Duration::from_mins(2);
const POLL: Duration = Duration::from_millis(250);

impl ComposeCluster {
    pub(super) fn start_services(
        &mut self,
        mut services: Vec<String>,
        barriers: Vec<Barrier>,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        for Barrier { nodes, waiting } in barriers {
            self.compose_up(services.extract_if(.., |service| !waiting.contains(service)).collect(), cancel)?;
            let is_waiting = |name: &String| waiting.contains(&self.deployment.containers.service_of(name));
            self.absent = self.names().into_iter().filter(is_waiting).collect_btree();
            self.locate(cancel)?;
            self.await_nodes(&nodes, cancel)?;
        }
        self.absent.clear();
        self.compose_up(services, cancel)
    }

    fn compose_up(&self, services: Vec<String>, cancel: &CancellationToken) -> Result<(), ClusterError> {
        let mut tries = 1;
        loop {
            let call = self.project.compose(UP_LIMIT).args(["up", "--detach", "--no-build"]);
            let call = if tries > 1 { call.args(["--force-recreate"]) } else { call };
            match call.args(services.clone()).read(cancel) {
                // The engine gives up after ten consecutive ports that are in use, and continues from there next time.
                Err(ClusterError::Failed { stderr, .. })
                    if stderr.contains("address already in use") && self.first_port.is_none() && tries < PORT_TRIES =>
                {
                    tries += 1;
                }
                result => return result.map(drop).map_err(|error| self.failed_start(error)),
            }
        }
    }

    fn await_nodes(&self, nodes: &[NodeId], cancel: &CancellationToken) -> Result<(), ClusterError> {
        let start = Instant::now();
        for spec in self.spec.nodes.iter().filter(|spec| nodes.contains(&spec.node)) {
            while !self.is_reachable(spec.node) {
                let running = self.running(cancel)?;
                if start.elapsed() > spec.start_limit {
                    let name = spec.node.to_string();
                    let log = running.get(&name).and_then(|container| self.project.log(&container.id).ok());
                    return Err(ClusterError::by_log(&name, self.closed_port(spec.node).1, &log.unwrap_or_default()));
                }
                thread::sleep(POLL);
            }
        }
        Ok(())
    }
}
