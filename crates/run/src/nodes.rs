//! Asynchronous access to a cluster: choosing its backend, injecting faults and diagnosing node failures.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Context;
use async_trait::async_trait;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::copies::runs_in_copies;
use crate::load::{Injector, RecordError};
use crate::sources::{Edited, Sources};
use crate::waits::Wait;
use labctl_clusters::network::proxied_links;
use labctl_clusters::{Backend, BackendRequest, Cluster, ClusterError, Isolation, Orphans, choose, end_orphans};
use labctl_core::config::{BackendChoice, Experiment, FaultAction, SwarmSettings};
use labctl_core::model::{
    Endpoints, Hosting, NodeAction, NodeId, NodeSpec, RestartState, StopSignal, SystemName, ignore_poison,
};
use labctl_systems::{Presence, Session, SessionError, System, presence_of};

/// How long to wait for an exit status after a failed request. The kernel closes a dying process's sockets before the
/// parent can reap it, and Docker takes longer still.
const DEATH_NOTICE: Duration = Duration::from_secs(1);
/// How long to wait for the exit status of a node that is known to have exited.
const EXIT_STATUS_LIMIT: Duration = Duration::from_secs(30);
const DEATH_POLL: Duration = Duration::from_millis(20);
const START_POLL: Duration = Duration::from_millis(500);
/// The least time allowed for a restarted or resumed node to respond.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
const RECOVERY_POLL: Duration = Duration::from_millis(5);

/// Cleans up orphaned processes and prepares the experiment's backend. `nodes` may be the nodes of the run at any W.
pub async fn choose_backend(
    system: &dyn System,
    experiment: &Experiment,
    nodes: &[NodeSpec],
    swarm: Option<SwarmSettings>,
    notify: fn(&str),
    cancel: &CancellationToken,
) -> anyhow::Result<Arc<dyn Backend>> {
    if let Some(warning) = system.platform_warning() {
        notify(&warning);
    }
    let _wait = Wait::listed(format!("system {}", experiment.system.name), "preparing the backend");
    let (hosting, nodes) = (system.hosting(experiment), nodes.to_vec());
    let isolation = if system.isolates_project() { Isolation::Full } else { Isolation::Partial };
    let has_proxies = !proxied_links(experiment, system.dialer(), system.capabilities().own_delays).is_empty();
    let (experiment, cancel) = (experiment.clone(), cancel.clone());
    let chosen = spawn_blocking(move || {
        end_processes().iter().for_each(|done| notify(done));
        let containers = match &hosting {
            Hosting::Started { containers, .. } => containers.as_ref(),
            Hosting::Running(_) => None,
        };
        let request = BackendRequest {
            system: experiment.system.name.as_str(),
            nodes: &nodes,
            containers,
            isolation,
            swarm: swarm.as_ref(),
            presence: &|| check_presence(&experiment),
            tell: &notify,
            cancel: &cancel,
        };
        let backend = choose(experiment.backend, &hosting, &request)?;
        if has_proxies {
            backend.prepare_proxies(&notify, &cancel)?;
        }
        Ok::<_, ClusterError>(backend)
    });
    Ok(chosen.await.context("choosing the backend")??)
}

/// Whether clusters of one experiment are small and known to share nothing. A Dockerfile's program was written for the
/// file system of a container, whereas any other command may use a store outside its copy of the project.
pub fn are_independent(experiment: &Experiment, backend: &dyn Backend) -> bool {
    let system = &experiment.system;
    backend.only_one_at_a_time().is_none()
        && match system.kind.as_str() {
            SystemName::LABNODE => true,
            "http" if backend.name() != BackendChoice::Process.to_string() => true,
            "http" => !system.settings.has_start_command() && runs_in_copies(experiment, backend),
            _ => false,
        }
}

/// Checks that the system is installed locally. The error names the missing program and how to install it.
fn check_presence(experiment: &Experiment) -> Result<(), String> {
    match presence_of(experiment) {
        Presence::Found(_) => Ok(()),
        Presence::Missing { what, advice } => Err(format!("{what}: {advice}")),
    }
}

/// Removes the processes and directories of killed labctl processes, and returns one message for each.
pub fn end_processes() -> Vec<String> {
    let Orphans { processes, folders, left } = end_orphans();
    let ended = processes.iter().map(|name| format!("stopped the process {name}"));
    let removed = folders.iter().map(|folder| format!("removed the folder {}", folder.display()));
    let done = ended.chain(removed).map(|what| format!("{what}, left behind by a killed labctl process"));
    done.chain(left.iter().map(|folder| format!("cannot remove the folder {folder}"))).collect()
}

/// Runs the cluster's blocking methods on tokio's blocking pool, one at a time.
#[derive(Clone)]
pub struct SharedCluster {
    cluster: Arc<Mutex<Box<dyn Cluster>>>,
    /// The nodes' addresses, once they have started.
    endpoints: Arc<Mutex<Option<Endpoints>>>,
    sources: Sources,
}

impl SharedCluster {
    pub fn new(cluster: Box<dyn Cluster>) -> Self {
        Self::of_version(cluster, Sources::default())
    }

    /// A cluster that refuses to start after an edit of `sources`.
    pub(crate) fn of_version(cluster: Box<dyn Cluster>, sources: Sources) -> Self {
        Self { cluster: Arc::new(Mutex::new(cluster)), endpoints: Arc::default(), sources }
    }

    pub(crate) async fn check_version(&self) -> Result<(), Edited> {
        let sources = self.sources.clone();
        self.with(move |_| sources.check()).await
    }

    /// Starts the nodes if necessary, and returns their addresses.
    pub async fn up(&self, cancel: &CancellationToken) -> Result<Endpoints, ClusterError> {
        if let Some(endpoints) = &*ignore_poison(self.endpoints.lock()) {
            return Ok(endpoints.clone());
        }
        let cancel = cancel.clone();
        let endpoints = self.with(move |cluster| cluster.up(&cancel)).await?;
        *ignore_poison(self.endpoints.lock()) = Some(endpoints.clone());
        Ok(endpoints)
    }

    /// Applies the nodes' restart policies, and returns the new addresses if a node was restarted. Fails if a node has
    /// exited and stays down.
    pub(crate) async fn restart_exited(&self, cancel: &CancellationToken) -> Result<Option<Endpoints>, ClusterError> {
        let cancel = cancel.clone();
        let restarted = self.with(move |cluster| cluster.restart_exited(&cancel)).await?;
        if restarted.is_some() {
            ignore_poison(self.endpoints.lock()).clone_from(&restarted);
        }
        Ok(restarted)
    }

    /// Stops and removes the nodes.
    pub async fn stop(&self) -> Result<(), ClusterError> {
        self.with(|cluster| cluster.down()).await
    }

    /// Stops the nodes and runs `next`, at the same time if `may_overlap`. Both have finished when this returns.
    pub async fn stop_before<T>(&self, next: impl Future<Output = T>, may_overlap: bool) -> Result<T, ClusterError> {
        if !may_overlap {
            self.stop().await?;
            return Ok(next.await);
        }
        let (stopped, result) = tokio::join!(self.stop(), next);
        stopped.map(|()| result)
    }

    /// Kills, pauses or resumes several nodes at once.
    pub async fn inject_all(
        &self,
        nodes: Vec<NodeId>,
        act: NodeAction,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        let cancel = cancel.clone();
        self.with(move |cluster| cluster.inject_all(&nodes, act, &cancel)).await
    }

    /// Applies recovery actions. A restarted node may not be ready for requests yet.
    pub async fn recover(&self, what: Vec<FaultAction>, cancel: &CancellationToken) -> Result<(), ClusterError> {
        for FaultAction { node, acts, .. } in what {
            let cancel = cancel.clone();
            let endpoints = self.with(move |cluster| cluster.inject(node, &acts, &cancel)).await?;
            *ignore_poison(self.endpoints.lock()) = Some(endpoints);
        }
        Ok(())
    }

    /// The last lines of a node's log, for a message. `None` if the log is empty, or labctl did not start the node.
    pub async fn end_of_log(&self, node: NodeId) -> Option<String> {
        let name = node.to_string();
        let log = self.with(|cluster| cluster.logs()).await.remove(&name).filter(|log| !log.trim_ascii().is_empty())?;
        Some(ClusterError::of_node(&name, "its log ends with", &log).to_string())
    }

    /// Runs a blocking operation on the cluster. A panic is propagated, and dropping the cluster then stops the nodes.
    pub async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut (dyn Cluster + 'static)) -> T + Send + 'static,
    ) -> T {
        let cluster = Arc::clone(&self.cluster);
        let done = spawn_blocking(move || {
            let mut cluster = ignore_poison(cluster.lock());
            work(cluster.as_mut())
        });
        match done.await {
            Ok(result) => result,
            Err(error) => std::panic::resume_unwind(error.into_panic()),
        }
    }
}

/// Injects faults into a cluster, and updates the session with the nodes' new addresses.
pub struct FaultInjector {
    pub cluster: SharedCluster,
    pub session: Arc<dyn Session>,
    pub cancel: CancellationToken,
    pub stop_signal: StopSignal,
    /// Whether a killed node keeps its data when it restarts.
    pub restart: RestartState,
}

#[async_trait]
impl Injector for FaultInjector {
    async fn inject(&self, action: &FaultAction) -> Result<(), ClusterError> {
        let (what, cancel) = (action.clone(), self.cancel.clone());
        let endpoints = self.cluster.with(move |cluster| cluster.inject(what.node, &what.acts, &cancel)).await?;
        self.session.redirect(&endpoints);
        if NodeAction::leave_reachable(&action.acts) != Some(true) {
            return Ok(());
        }
        self.await_response(action.node).await?;
        if action.acts.contains(&NodeAction::Start) {
            let configured = self.session.restarted(action.node).await;
            configured.map_err(|error| {
                recovery_error(action.node, &format!("cannot configure the restarted node: {error}"))
            })?;
        }
        Ok(())
    }

    fn detail(&self, action: &FaultAction) -> Option<String> {
        match action.acts.as_slice() {
            [NodeAction::Stop] => Some(self.stop_signal.to_string()),
            [NodeAction::Start] if self.restart == RestartState::Durable => Some("with its data".to_owned()),
            _ => action.detail.clone(),
        }
    }

    async fn start_epoch(&self) -> Result<(), ClusterError> {
        self.cluster.with(|cluster| cluster.start_epoch()).await
    }
}

impl FaultInjector {
    /// Kills, pauses or resumes several nodes at once. Resumed nodes respond by the time this returns.
    pub async fn inject_all(&self, nodes: &[NodeId], act: NodeAction) -> Result<(), ClusterError> {
        self.cluster.inject_all(nodes.to_vec(), act, &self.cancel).await?;
        if act == NodeAction::Thaw {
            for node in nodes {
                self.await_response(*node).await?;
            }
        }
        Ok(())
    }

    async fn await_response(&self, node: NodeId) -> Result<(), ClusterError> {
        let deadline = Instant::now() + RECOVERY_TIMEOUT.max(self.session.ready_limit());
        while let Err(error) = self.session.ready(node).await {
            if Instant::now() > deadline {
                return Err(recovery_error(node, &format!("the node does not respond after recovery: {error}")));
            }
            sleep(RECOVERY_POLL).await;
        }
        Ok(())
    }
}

fn recovery_error(node: NodeId, reason: &str) -> ClusterError {
    ClusterError::of_node(&node.to_string(), reason, b"")
}

/// Adds the failed node's exit status or the end of its log to an error.
pub async fn explain(error: anyhow::Error, cluster: &SharedCluster, cancel: &CancellationToken) -> anyhow::Error {
    let (node, mut reason, is_silent) = match (error.downcast_ref(), error.downcast_ref::<SessionError>()) {
        (Some(RecordError::Session(failed)), _) | (_, Some(failed)) => (failed.node, failed.to_string(), false),
        (Some(silent @ RecordError::Silent { .. }), _) => (NodeId::Leader, silent.to_string(), true),
        _ => return await_exit(cluster, None, cancel).await.map_or(error, Into::into),
    };
    if let Some(cause) = await_exit(cluster, Some(node), cancel).await {
        return cause.into();
    }
    if !is_silent && let Some(unreachable) = cluster.with(move |cluster| cluster.unreachable(node)).await {
        reason = unreachable;
    }
    let name = node.to_string();
    let reason = reason.trim_start_matches(&format!("{name}: "));
    match cluster.with(|cluster| cluster.logs()).await.remove(&name) {
        Some(log) if is_silent => {
            ClusterError::by_log(&name, format!("the node is running, but {reason}"), &log).into()
        }
        Some(log) => ClusterError::by_log(&name, reason, &log).into(),
        // External nodes have no log, and labctl cannot know whether they are running.
        None => ClusterError::of_node(&name, reason, b"").into(),
    }
}

/// Like [`check_nodes`], after a failure that a crash may have caused. `failed` is the node whose request failed.
pub async fn await_exit(
    cluster: &SharedCluster,
    failed: Option<NodeId>,
    cancel: &CancellationToken,
) -> Option<ClusterError> {
    if let Some(ended) = poll_nodes(cluster, DEATH_NOTICE, cancel).await {
        return Some(ended);
    }
    let node = failed?;
    if !cluster.with(move |cluster| cluster.has_exited(node)).await {
        return None;
    }
    poll_nodes(cluster, EXIT_STATUS_LIMIT, cancel).await
}

async fn poll_nodes(cluster: &SharedCluster, limit: Duration, cancel: &CancellationToken) -> Option<ClusterError> {
    let deadline = Instant::now() + limit;
    loop {
        let ended = check_nodes(cluster, cancel).await;
        if ended.is_some() || cancel.is_cancelled() || Instant::now() > deadline {
            return ended;
        }
        sleep(DEATH_POLL).await;
    }
}

/// Resolves when a node exits unexpectedly, so that callers can stop waiting for it to become ready.
pub(crate) async fn end_of_a_node(cluster: &SharedCluster, cancel: &CancellationToken) -> ClusterError {
    loop {
        sleep(START_POLL).await;
        if let Some(ended) = check_nodes(cluster, cancel).await {
            return ended;
        }
    }
}

/// Returns the error of a node that has exited unexpectedly, if any.
pub async fn check_nodes(cluster: &SharedCluster, cancel: &CancellationToken) -> Option<ClusterError> {
    let cancel = cancel.clone();
    match cluster.with(move |cluster| cluster.check(&cancel)).await {
        Err(ended @ ClusterError::Node { .. }) => Some(ended),
        _ => None,
    }
}
