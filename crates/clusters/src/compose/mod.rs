//! Runs the nodes in containers with Docker Compose.

mod backend;
mod bind_mount;
mod build_log;
mod deployment;
mod explain;
mod faults;
mod health;
mod image_settings;
mod inside;
mod libraries;
mod mount_plan;
mod no_proxy;
mod orphans;
mod own_image;
mod project;
mod pull;
mod restarts;
mod run_file;
mod start;
mod user;
mod yaml;

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::Path;
use std::thread;

pub(super) use backend::ComposeKind;
pub use build_log::network_error;
pub use deployment::{Deployment, is_invalid_project};
pub use inside::OwnContainer;
pub use own_image::{BuiltImage, OwnImage};
pub(super) use project::control_port;
pub use project::{ExistingProject, projects_left};
use tokio_util::sync::CancellationToken;
pub use user::config::{ProjectReader, default_compose_file};
pub(crate) use user::hosts::words;
pub(crate) use user::images::remove_recorded_images;
pub use user::images::{TemporaryImages, check_builder, images_built_from, remove_images};
pub use user::inputs::ProjectInputs;
pub use user::services::Service;
pub use user::unset::missing_variables;

use self::orphans::WorkingDir;
use self::project::{CONFIRMATIONS_AFTER_INTERRUPT, Container, FOLDER_LABEL, OWNER_LABEL, Project, run_id};
use self::restarts::Restarts;
use self::run_file::{ComposeSettings, ImageNodes, escaped};
use self::user::file::{JoinedNetwork, ResolvedFile};
use self::user::mounts::MountCopy;
use self::user::run::{RunChanges, variables};
use super::folder::OwnedFolder;
use super::network::{ProxiedLink, Proxies};
use super::{Cluster, ClusterError, ClusterSpec, NodeFailure, Owner, port_after};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{BackendFacts, ContainerSpec, Endpoints, NodeAction, NodeId, ProxyOrder};

/// The name of this backend in files and messages.
pub(crate) const NAME: &str = "compose";

/// A Compose project with one container per node and proxy.
#[derive(Debug)]
pub struct ComposeCluster {
    project: Project,
    deployment: Deployment,
    spec: ClusterSpec,
    /// The leader's loopback port; the followers use the next ports. If `None`, the engine chooses free ports.
    first_port: Option<u16>,
    /// Holds the nodes' files.
    files: Option<OwnedFolder>,
    /// The networks of each node of a user's Compose file.
    networks: BTreeMap<NodeId, Vec<JoinedNetwork>>,
    /// The directories to copy before the nodes start.
    copies: Vec<MountCopy>,
    /// Container ids by node, and by proxy.
    containers: BTreeMap<String, String>,
    /// The last known address of each node, keyed by the name of the node or of its proxy.
    addresses: BTreeMap<String, String>,
    proxies: Proxies,
    /// Nodes that a fault has stopped, paused or disconnected.
    absent: BTreeSet<String>,
    /// The services whose health another service waits for.
    awaited: BTreeSet<String>,
    restarts: Restarts,
    progress: Progress,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// There is nothing to take down.
    Down,
    /// `up` is running or was interrupted, so the engine may still be creating containers.
    Starting,
    /// All containers have been started.
    Started,
}

impl ComposeCluster {
    /// Creates a cluster for one run, with a unique project name and free ports.
    pub fn new(deployment: &Deployment, spec: ClusterSpec) -> Self {
        let name = format!("labctl-{}-w{}-{:08x}", spec.experiment, spec.quorum, run_id());
        Self::named(&name, deployment, spec, None)
    }

    fn named(name: &str, deployment: &Deployment, spec: ClusterSpec, first_port: Option<u16>) -> Self {
        Self {
            project: Project::new(deployment.docker.clone(), name),
            deployment: deployment.clone(),
            spec,
            first_port,
            files: None,
            networks: BTreeMap::new(),
            copies: Vec::new(),
            containers: BTreeMap::new(),
            addresses: BTreeMap::new(),
            proxies: Proxies::default(),
            absent: BTreeSet::new(),
            awaited: BTreeSet::new(),
            restarts: Restarts::default(),
            progress: Progress::Down,
        }
    }

    /// The Compose project's name.
    pub fn project(&self) -> &str {
        &self.project.name
    }

    /// The names of all nodes and proxies.
    fn names(&self) -> Vec<String> {
        let nodes = std::iter::once(NodeId::Leader).chain(self.spec.followers()).map(|node| node.to_string());
        nodes.chain(self.spec.links.iter().map(ProxiedLink::name)).collect()
    }

    /// Writes the Compose file for a swarm, which pauses no container and converts the mounts itself. The files that it
    /// refers to exist until `self` is dropped.
    pub(super) fn write_file(&mut self, cancel: &CancellationToken) -> Result<&Path, ClusterError> {
        self.write_files(true, cancel)?;
        Ok(&self.project.file)
    }

    /// Writes the project's files, and returns the services to start.
    fn write_files(&mut self, is_for_swarm: bool, cancel: &CancellationToken) -> Result<Vec<String>, ClusterError> {
        let start_limit = self.start_limit();
        let Deployment { docker, folder, containers, own_image, inside, isolation, .. } = &self.deployment;
        let here = WorkingDir::new(folder, inside.as_ref());
        let owner = inside.as_ref().map_or_else(Owner::this, OwnContainer::owner);
        let labels = [(OWNER_LABEL, owner.to_string()), (FOLDER_LABEL, escaped(&here.label().to_string_lossy()))];
        let proxy_id = match self.spec.links.is_empty() {
            true => String::new(),
            false => own_image.get(docker, &|_| {}, cancel)?.id,
        };
        let run = ComposeSettings {
            cluster: &self.spec,
            proxy_id,
            labels: labels.into(),
            first_port: self.first_port,
            inside: inside.as_ref(),
            client_proxies: no_proxy::client_proxies(|| docker.engine_address(cancel)),
        };
        // The files must be in a directory that the engine can access.
        let is_seen = inside.as_ref().is_none_or(|inside| inside.host_path(&env::temp_dir()).is_some());
        let files = if is_seen { OwnedFolder::new() } else { OwnedFolder::new_in(folder) };
        let files = self.files.insert(files.map_err(ClusterError::temporary)?).path();
        match containers {
            ContainerSpec::Image(image) => {
                ImageNodes { run, image, image_id: &self.deployment.image, files }.write(&self.project.file)?;
                Ok(self.names())
            }
            ContainerSpec::Project(project) => {
                let (name, variables) = (&self.project.name, variables(project, &self.spec.nodes, Some(&self.spec)));
                let mut file = ResolvedFile::read(docker, project, name, &variables, *isolation, cancel)?;
                let services = file.services().map(|(name, _)| name.to_owned());
                let services = services.chain(self.spec.links.iter().map(ProxiedLink::name)).collect();
                if !is_for_swarm {
                    file.limit_health_checks(project, start_limit, docker.has_start_interval());
                    self.copies =
                        file.replace_mounts(files, &project.service(NodeId::Leader), &self.deployment.image)?;
                }
                self.awaited = file.awaited_services();
                self.restarts = Restarts::new(&file, project);
                self.project.environment = file.secret_values.clone();
                file.write(&self.project.file, &RunChanges { run, project, images: &self.deployment.user_images })?;
                let networks = project.services.iter().map(|(node, service)| (*node, file.networks(service, name)));
                self.networks = networks.collect_btree();
                Ok(services)
            }
        }
    }

    /// Returns the containers of all nodes and proxies that are not absent. Fails if one is not running.
    fn running(&self, cancel: &CancellationToken) -> Result<BTreeMap<String, Container>, ClusterError> {
        let listed = self.project.containers(cancel)?;
        let mut found: BTreeMap<_, _> =
            listed.into_iter().map(|container| (container.service.clone(), container)).collect_btree();
        let mut running = BTreeMap::new();
        for node in self.names().into_iter().filter(|node| !self.absent.contains(node)) {
            let Some(container) = found.remove(&self.deployment.containers.service_of(&node)) else {
                let reason = "the Docker engine lists no container for this service".to_owned();
                return Err(ClusterError::Node { node, reason, log: String::new() });
            };
            if container.state != "running" {
                return Err(self.not_running(node, &container));
            }
            running.insert(node, container);
        }
        Ok(running)
    }

    /// Records the IDs and addresses of the running containers, and returns them. If labctl itself runs in a container, it
    /// joins their networks.
    fn locate(&mut self, cancel: &CancellationToken) -> Result<BTreeMap<String, Container>, ClusterError> {
        let mut running = self.await_ports(cancel)?;
        if let Some(inside) = &mut self.deployment.inside {
            inside.join(&self.project.docker, &mut running, cancel)?;
        }
        self.containers.extend(running.iter().map(|(name, container)| (name.clone(), container.id.clone())));
        for node in self.spec.nodes.iter().map(|spec| spec.node) {
            let port = self.deployment.containers.port_of(node);
            for name in [node.to_string(), self.spec.name_for_clients(node)] {
                if let Some(address) = running.get(&name).and_then(|container| container.addresses.get(&port)) {
                    self.addresses.insert(name, address.to_string());
                }
            }
        }
        Ok(running)
    }

    fn endpoints(&self) -> Result<Endpoints, ClusterError> {
        let address = |node: NodeId| {
            let name = self.spec.name_for_clients(node);
            let address = self.addresses.get(&name).cloned();
            address.ok_or_else(|| {
                ClusterError::of_node(&name, "the Docker engine published no port for this service", b"")
            })
        };
        Ok(Endpoints {
            leader: address(NodeId::Leader)?,
            followers: self.spec.followers().map(address).collect::<Result<_, _>>()?,
        })
    }

    /// The time that the containers get to shut down. They are killed at once unless they may write to the user's data.
    fn stop_timeout_s(&self) -> u32 {
        match &self.deployment.containers {
            ContainerSpec::Project(project) if !project.keep_volumes.is_empty() => 2,
            _ => 0,
        }
    }
}

impl Cluster for ComposeCluster {
    fn up(&mut self, cancel: &CancellationToken) -> Result<Endpoints, ClusterError> {
        let services = self.write_files(false, cancel)?;
        self.progress = Progress::Starting;
        user::mounts::fill(&self.project, &self.copies, cancel)?;
        self.start_services(&services, cancel)?;
        self.progress = Progress::Started;
        let running = self.await_running(cancel)?;
        for link in &self.spec.links {
            let name = link.name();
            let inside = control_port(self.deployment.containers.port_of(link.to()));
            let control = running.get(&name).and_then(|proxy| proxy.addresses.get(&inside).copied());
            let control = control.ok_or_else(|| ClusterError::of_node(&name, "the proxy has no control port", b""))?;
            self.proxies.register(link, control);
        }
        self.endpoints()
    }

    fn inject(
        &mut self,
        node: NodeId,
        acts: &[NodeAction],
        cancel: &CancellationToken,
    ) -> Result<Endpoints, ClusterError> {
        acts.iter().try_for_each(|act| self.apply(&[node], *act, cancel))?;
        // A port can change only when a container is restarted or reconnected.
        if NodeAction::leave_reachable(acts) == Some(true) && acts != [NodeAction::Thaw] {
            self.locate(cancel)?;
        }
        self.endpoints()
    }

    fn inject_all(
        &mut self,
        nodes: &[NodeId],
        act: NodeAction,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        self.apply(nodes, act, cancel)
    }

    fn node_on_other_port(&mut self, cancel: &CancellationToken) -> Option<NodeId> {
        self.spec.other_ports.keys().copied().find(|node| self.responds_only_on_other_port(*node, cancel))
    }

    fn start_epoch(&mut self) -> Result<(), ClusterError> {
        self.proxies.order_all(ProxyOrder::Epoch).map_err(|error| self.proxy_error(error))
    }

    fn check(&mut self, cancel: &CancellationToken) -> Result<(), ClusterError> {
        self.running(cancel).map(drop)
    }

    fn restart_exited(&mut self, cancel: &CancellationToken) -> Result<Option<Endpoints>, ClusterError> {
        if self.running(cancel).is_ok() {
            return Ok(None);
        }
        self.await_running(cancel)?;
        self.endpoints().map(Some)
    }

    fn failure(&mut self) -> Option<NodeFailure> {
        self.evident_failure()
    }

    fn has_exited(&mut self, node: NodeId) -> bool {
        let name = node.to_string();
        !self.absent.contains(&name) && self.containers.get(&name).is_some_and(|id| self.project.has_no_process(id))
    }

    fn unreachable(&mut self, node: NodeId) -> Option<String> {
        if self.is_reachable(node) { None } else { Some(self.closed_port(node).1) }
    }

    fn logs(&mut self) -> BTreeMap<String, Vec<u8>> {
        let project = &self.project;
        thread::scope(|scope| {
            let requests: Vec<_> =
                self.containers.iter().map(|(node, id)| (node, scope.spawn(move || project.log(id)))).collect();
            let results = requests.into_iter().filter_map(|(node, log)| Some((node.clone(), log.join().ok()?)));
            let logs = results.map(|(node, log)| {
                (node, log.unwrap_or_else(|error| format!("labctl: the log is unavailable: {error}\n").into_bytes()))
            });
            logs.collect_btree()
        })
    }

    fn down(&mut self) -> Result<(), ClusterError> {
        if let Some(inside) = &mut self.deployment.inside {
            inside.leave(&self.project.docker);
        }
        match self.progress {
            Progress::Down => return Ok(()),
            Progress::Starting => self.project.down(self.stop_timeout_s(), CONFIRMATIONS_AFTER_INTERRUPT)?,
            Progress::Started => self.project.down(self.stop_timeout_s(), 1)?,
        }
        self.progress = Progress::Down;
        self.files = None;
        Ok(())
    }

    fn host_endpoints(&self) -> Option<Endpoints> {
        let first = self.first_port.filter(|_| self.deployment.inside.is_some())?;
        let address = |node| format!("127.0.0.1:{}", port_after(first, node));
        Some(Endpoints { leader: address(NodeId::Leader), followers: self.spec.followers().map(address).collect() })
    }

    fn detach(&mut self) {
        self.progress = Progress::Down;
    }

    fn facts(&self) -> BackendFacts {
        let docker = self.project.docker.facts();
        BackendFacts {
            name: NAME.to_owned(),
            reason: self.deployment.reason.clone(),
            engine: Some(docker.engine.clone()),
            compose: Some(docker.compose.clone()),
            image: Some(self.deployment.image.clone()),
            machines: BTreeMap::new(),
        }
    }
}

impl Drop for ComposeCluster {
    fn drop(&mut self) {
        if let Err(error) = self.down() {
            tracing::error!("cannot take down the Compose project {}: {error}", self.project.name);
        }
    }
}
