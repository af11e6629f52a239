//! The nodes as containers, driven through Docker Compose.

mod backend;
mod belongings;
mod deployment;
mod explain;
mod faults;
mod inside;
mod orphans;
mod own_image;
mod project;
mod run_file;
mod user_file;
mod user_run;
mod yaml;

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::path::Path;
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

pub(super) use backend::ComposeKind;
pub use deployment::{Deployment, built_images, images_built_from, remove_images};
pub use inside::Inside;
pub use own_image::{BuiltImage, OwnImage};
pub(super) use project::control_port;
pub use project::{ProjectLeft, projects_left};
use tokio_util::sync::CancellationToken;

use self::project::{Container, FOLDER_LABEL, LOOKS_AFTER_BREAK, OWNER_LABEL, Project};
use self::run_file::{ComposeSettings, ImageNodes, escaped};
use self::user_file::{JoinedNetwork, ResolvedFile};
use self::user_run::{Additions, variables};
use super::docker::Call;
use super::folder::OwnedFolder;
use super::network::{ProxiedLink, Proxies};
use super::{Cluster, ClusterError, ClusterSpec, FIRST_PLAY_PORT, Owner};
use labctl_core::model::{Act, BackendFacts, ContainerSpec, Endpoints, NodeId, ProxyOrder};

/// How long the engine may take to create and start all nodes.
const UP_LIMIT: Duration = Duration::from_mins(2);

/// The name of this backend in files and messages.
const NAME: &str = "compose";

/// The project of the cluster to play with.
const PLAY_PROJECT: &str = "labctl-play";

/// A cluster of containers, one a node, in a Compose project of its own.
#[derive(Debug)]
pub struct ComposeCluster {
    project: Project,
    deployment: Deployment,
    spec: ClusterSpec,
    /// The leader's port on the loopback interface, the followers' following it; free ones of the engine's choice without.
    first_port: Option<u16>,
    /// Holds the nodes' files.
    files: Option<OwnedFolder>,
    /// The networks of each node of a user's Compose file.
    networks: BTreeMap<NodeId, Vec<JoinedNetwork>>,
    /// Container ids by node, and by proxy.
    containers: BTreeMap<String, String>,
    /// Where each node was reached last, by name of the node or of the proxy in front of it.
    addresses: BTreeMap<String, String>,
    proxies: Proxies,
    /// Nodes that were stopped, frozen or cut off on purpose.
    faulty: BTreeSet<String>,
    progress: Progress,
}

/// How far a cluster has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// There is nothing to take down.
    Down,
    /// `up` is under way, or was broken off: the engine may not be done with it.
    Starting,
    /// All containers have been started.
    Started,
}

impl ComposeCluster {
    /// A cluster for one run, in a project of its own and behind free ports.
    pub fn new(deployment: &Deployment, spec: ClusterSpec) -> Self {
        let name = format!("labctl-{}-w{}-{:08x}", spec.experiment, spec.quorum, run_id());
        Self::named(&name, deployment, spec, None)
    }

    /// The cluster to play with, on port 8080 and those after it.
    pub fn play(deployment: &Deployment, spec: ClusterSpec) -> Self {
        Self::named(PLAY_PROJECT, deployment, spec, Some(FIRST_PLAY_PORT))
    }

    fn named(name: &str, deployment: &Deployment, spec: ClusterSpec, first_port: Option<u16>) -> Self {
        Self {
            project: Project::new(deployment.docker.clone(), name),
            deployment: deployment.clone(),
            spec,
            first_port,
            files: None,
            networks: BTreeMap::new(),
            containers: BTreeMap::new(),
            addresses: BTreeMap::new(),
            proxies: Proxies::default(),
            faulty: BTreeSet::new(),
            progress: Progress::Down,
        }
    }

    /// The Compose project's name.
    pub fn project(&self) -> &str {
        &self.project.name
    }

    /// Every node, and the proxies between them, by name.
    fn names(&self) -> Vec<String> {
        let nodes = std::iter::once(NodeId::Leader).chain(self.spec.followers()).map(|node| node.to_string());
        nodes.chain(self.spec.links.iter().map(ProxiedLink::name)).collect()
    }

    /// Writes the Compose file of the run, and starts nothing. The files that it names last as long as this value.
    pub(super) fn write_file(&mut self, cancel: &CancellationToken) -> Result<&Path, ClusterError> {
        self.prepared(cancel)?;
        Ok(&self.project.file)
    }

    /// A call of Compose with all files and variables that the project needs.
    fn prepared(&mut self, cancel: &CancellationToken) -> Result<Call, ClusterError> {
        let Deployment { docker, folder, containers, own_image, inside, .. } = &self.deployment;
        let labels = [(OWNER_LABEL, Owner::this().to_string()), (FOLDER_LABEL, escaped(&folder.to_string_lossy()))];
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
        };
        match containers {
            ContainerSpec::Image(image) => {
                // The engine has to see them, too.
                let is_seen = inside.as_ref().is_none_or(|inside| inside.outside(&env::temp_dir()).is_some());
                let files = if is_seen { OwnedFolder::new() } else { OwnedFolder::new_in(folder) };
                let files = self.files.insert(files.map_err(ClusterError::temporary)?);
                let nodes = ImageNodes { run, image, image_id: &self.deployment.image, files: files.path() };
                nodes.write(&self.project.file)?;
            }
            ContainerSpec::Project(project) => {
                let (name, variables) = (&self.project.name, variables(project, &self.spec.nodes, Some(&self.spec)));
                let file = ResolvedFile::read(docker, project, name, &variables, cancel)?;
                file.write(&self.project.file, &Additions { run, project, images: &self.deployment.user_images })?;
                let networks = project.services.iter().map(|(node, service)| (*node, file.networks(service, name)));
                self.networks = networks.collect();
            }
        }
        Ok(self.project.compose(UP_LIMIT))
    }

    /// The containers of all nodes and proxies that nothing was done to, each running.
    fn running(&self, cancel: &CancellationToken) -> Result<BTreeMap<String, Container>, ClusterError> {
        let listed = self.project.containers(cancel)?;
        let mut found: BTreeMap<_, _> = listed.into_iter().map(|one| (one.service.clone(), one)).collect();
        let mut running = BTreeMap::new();
        for node in self.names().into_iter().filter(|node| !self.faulty.contains(node)) {
            let Some(container) = found.remove(&self.deployment.containers.service_of(&node)) else {
                let reason = "the engine lists no container for it".to_owned();
                return Err(ClusterError::Node { node, reason, log: String::new() });
            };
            if container.state != "running" {
                let reason = format!("its container is not running ({})", container.state);
                let log = self.project.log_tail(&container.id);
                return Err(ClusterError::Node { node, reason, log });
            }
            running.insert(node, container);
        }
        Ok(running)
    }

    /// Notes where the containers are reached, and says where the nodes are.
    fn locate(&mut self, running: &BTreeMap<String, Container>) -> Result<Endpoints, ClusterError> {
        for node in self.spec.nodes.iter().map(|spec| spec.node) {
            let name = self.spec.name_for_clients(node);
            if let Some(address) =
                running.get(&name).and_then(|one| one.addresses.get(&self.deployment.containers.port_of(node)))
            {
                self.addresses.insert(name, address.to_string());
            }
        }
        let address = |node: NodeId| {
            let name = self.spec.name_for_clients(node);
            let address = self.addresses.get(&name).cloned();
            address.ok_or_else(|| ClusterError::of_node(&name, "the engine published no port for it", b""))
        };
        Ok(Endpoints {
            leader: address(NodeId::Leader)?,
            followers: self.spec.followers().map(address).collect::<Result<_, _>>()?,
        })
    }

    /// Where labctl runs in a container itself, it reaches these over their own networks.
    fn join(
        &mut self,
        running: &mut BTreeMap<String, Container>,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        let docker = &self.project.docker;
        self.deployment.inside.as_mut().map_or(Ok(()), |inside| inside.join(docker, running, cancel))
    }
}

impl Cluster for ComposeCluster {
    fn up(&mut self, cancel: &CancellationToken) -> Result<Endpoints, ClusterError> {
        let call = self.prepared(cancel)?.args(["up", "--detach", "--no-build"]);
        self.progress = Progress::Starting;
        let call = match &self.deployment.containers {
            // What else is in the user's file runs too.
            ContainerSpec::Project(_) => call,
            ContainerSpec::Image(_) => call.args(self.names()),
        };
        call.read(cancel).map_err(|error| self.failed_start(error))?;
        self.progress = Progress::Started;
        let mut running = self.running(cancel)?;
        self.join(&mut running, cancel)?;
        self.containers = running.iter().map(|(name, one)| (name.clone(), one.id.clone())).collect();
        for link in &self.spec.links {
            let name = link.name();
            let inside = control_port(self.deployment.containers.port_of(link.to()));
            let control = running.get(&name).and_then(|proxy| proxy.addresses.get(&inside).copied());
            let control = control.ok_or_else(|| ClusterError::of_node(&name, "it has no port for orders", b""))?;
            self.proxies.register(link, control);
        }
        self.locate(&running)
    }

    fn inject(&mut self, node: NodeId, acts: &[Act], cancel: &CancellationToken) -> Result<Endpoints, ClusterError> {
        acts.iter().try_for_each(|act| self.carry_out(node, *act, cancel))?;
        // Only a container that is back on its network may have another port.
        let back = Act::leave_reachable(acts) == Some(true);
        let mut running = if back { self.running(cancel)? } else { BTreeMap::new() };
        self.join(&mut running, cancel)?;
        self.locate(&running)
    }

    fn start_epoch(&mut self) -> Result<(), ClusterError> {
        self.proxies.order_all(ProxyOrder::Epoch).map_err(|error| self.proxy_error(error))
    }

    fn check(&mut self, cancel: &CancellationToken) -> Result<(), ClusterError> {
        self.running(cancel).map(drop)
    }

    fn unreachable(&mut self, node: NodeId) -> Option<String> {
        self.closed_port(node)
    }

    fn logs(&mut self) -> BTreeMap<String, Vec<u8>> {
        let project = &self.project;
        thread::scope(|scope| {
            let asked: Vec<_> =
                self.containers.iter().map(|(node, id)| (node, scope.spawn(move || project.log(id)))).collect();
            let answered = asked.into_iter().filter_map(|(node, log)| Some((node.clone(), log.join().ok()?)));
            let told = answered.map(|(node, log)| {
                (node, log.unwrap_or_else(|error| format!("labctl: the log cannot be had: {error}\n").into_bytes()))
            });
            told.collect()
        })
    }

    fn down(&mut self) -> Result<(), ClusterError> {
        if let Some(inside) = &mut self.deployment.inside {
            inside.leave(&self.project.docker);
        }
        match self.progress {
            Progress::Down => return Ok(()),
            Progress::Starting => self.project.down(LOOKS_AFTER_BREAK)?,
            Progress::Started => self.project.down(1)?,
        }
        self.progress = Progress::Down;
        self.files = None;
        Ok(())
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

/// Tells the runs of this machine apart: their start in nanoseconds, mixed with the process.
fn run_id() -> u32 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    now.subsec_nanos() ^ std::process::id().rotate_left(16) ^ u32::try_from(now.as_secs() & 0xffff).unwrap_or_default()
}
