//! The nodes of a command: where they run, the cluster that the load and the faults both use, and why a node has ended.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Context;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::load::{Injector, RecordError};
use crate::systems::{Presence, Session, SessionError, System, presence_of};
use labctl_clusters::{Backend, BackendRequest, Cluster, ClusterError, Orphans, choose, end_orphans};
use labctl_core::config::{Experiment, FaultAction, SwarmSettings};
use labctl_core::data::LEADER;
use labctl_core::model::{Act, Endpoints, Hosting, NodeId, NodeSpec, RestartState, StopSignal, ignore_poison};

/// How long the end of a node may stay unseen after its first unanswered request: the kernel closes
/// the sockets of a dying process before its parent can wait for it, and Docker takes longer still.
const DEATH_NOTICE: Duration = Duration::from_secs(1);
/// How often the nodes are looked at meanwhile.
const DEATH_POLL: Duration = Duration::from_millis(20);
/// How often the nodes are looked at while they start.
const START_POLL: Duration = Duration::from_millis(500);
/// How long a node that was started again may take until it answers.
const BACK_LIMIT: Duration = Duration::from_secs(30);
/// How often it is asked.
const BACK_POLL: Duration = Duration::from_millis(5);

/// Ends what labctls that were killed have left running, and chooses the backend of an experiment. Refuses local
/// processes of a system that this machine does not have. `nodes` are those of some run.
pub async fn choose_backend(
    system: &dyn System,
    experiment: &Experiment,
    nodes: &[NodeSpec],
    swarm: Option<SwarmSettings>,
    notify: fn(&str),
    cancel: &CancellationToken,
) -> anyhow::Result<Arc<dyn Backend>> {
    let (hosting, nodes) = (system.hosting(experiment), nodes.to_vec());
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
            swarm: swarm.as_ref(),
            presence: &|| check_presence(&experiment),
            tell: &notify,
            cancel: &cancel,
        };
        choose(experiment.backend, &hosting, &request)
    });
    Ok(chosen.await.context("choosing the backend")??)
}

/// Whether this machine has what local processes of the system need; an error says what is missing and how to get it.
fn check_presence(experiment: &Experiment) -> Result<(), String> {
    match presence_of(experiment) {
        Presence::Found(_) => Ok(()),
        Presence::Missing { what, advice } => Err(format!("{what}: {advice}")),
    }
}

/// Ends the processes and removes the folders of labctls that were killed. Says what was done, a line each.
pub fn end_processes() -> Vec<String> {
    let Orphans { processes, folders, left } = end_orphans();
    let ended = processes.iter().map(|name| format!("ended {name}, a process"));
    let removed = folders.iter().map(|folder| format!("removed {}, a folder", folder.display()));
    let done = ended.chain(removed).map(|what| format!("{what} which a labctl that was killed had left behind"));
    done.chain(left.iter().map(|folder| format!("cannot remove the folder {folder}"))).collect()
}

/// Runs the cluster's blocking methods on tokio's blocking pool, one at a time.
#[derive(Clone)]
pub struct SharedCluster {
    cluster: Arc<Mutex<Box<dyn Cluster>>>,
    /// Where its nodes listen, once they have started.
    endpoints: Arc<Mutex<Option<Endpoints>>>,
}

impl SharedCluster {
    pub fn new(cluster: Box<dyn Cluster>) -> Self {
        Self { cluster: Arc::new(Mutex::new(cluster)), endpoints: Arc::default() }
    }

    /// Starts the nodes, unless they run already, and says where they listen.
    pub async fn up(&self, cancel: &CancellationToken) -> Result<Endpoints, ClusterError> {
        if let Some(endpoints) = &*ignore_poison(self.endpoints.lock()) {
            return Ok(endpoints.clone());
        }
        let cancel = cancel.clone();
        let endpoints = self.with(move |cluster| cluster.up(&cancel)).await?;
        *ignore_poison(self.endpoints.lock()) = Some(endpoints.clone());
        Ok(endpoints)
    }

    /// Undoes what has broken nodes. One that is started again may not answer yet.
    pub async fn mend(&self, what: Vec<FaultAction>, cancel: &CancellationToken) -> Result<(), ClusterError> {
        for FaultAction { node, acts, .. } in what {
            let cancel = cancel.clone();
            let endpoints = self.with(move |cluster| cluster.inject(node, &acts, &cancel)).await?;
            *ignore_poison(self.endpoints.lock()) = Some(endpoints);
        }
        Ok(())
    }

    /// Does something blocking with the cluster. A panic in there is carried on here; the
    /// cluster is taken down by being dropped.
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

/// Injects faults into a cluster and tells the session where its nodes are afterwards.
pub struct FaultInjector {
    pub cluster: SharedCluster,
    pub session: Arc<dyn Session>,
    pub cancel: CancellationToken,
    pub stop_signal: StopSignal,
    /// What a node that was killed has when it comes back.
    pub restart: RestartState,
}

impl Injector for FaultInjector {
    async fn inject(&self, action: &FaultAction) -> Result<(), ClusterError> {
        let (what, cancel) = (action.clone(), self.cancel.clone());
        let endpoints = self.cluster.with(move |cluster| cluster.inject(what.node, &what.acts, &cancel)).await?;
        self.session.redirect(&endpoints);
        if Act::leave_reachable(&action.acts) != Some(true) {
            return Ok(());
        }
        self.await_answer(action.node).await?;
        if action.acts.contains(&Act::Start) {
            let told = self.session.restarted(action.node).await;
            told.map_err(|error| {
                back(action.node, &format!("it is back, and cannot be told what it has to know: {error}"))
            })?;
        }
        Ok(())
    }

    fn detail(&self, action: &FaultAction) -> Option<String> {
        match action.acts.as_slice() {
            [Act::Stop] => Some(self.stop_signal.to_string()),
            [Act::Start] if self.restart == RestartState::Durable => Some("with its data".to_owned()),
            _ => action.detail.clone(),
        }
    }

    async fn start_epoch(&self) -> Result<(), ClusterError> {
        self.cluster.with(|cluster| cluster.start_epoch()).await
    }
}

impl FaultInjector {
    async fn await_answer(&self, node: NodeId) -> Result<(), ClusterError> {
        let deadline = Instant::now() + BACK_LIMIT;
        while let Err(error) = self.session.ready(node).await {
            if Instant::now() > deadline {
                return Err(back(node, &format!("it was to be back, and does not answer: {error}")));
            }
            sleep(BACK_POLL).await;
        }
        Ok(())
    }
}

/// What is wrong with a node that was to be back.
fn back(node: NodeId, reason: &str) -> ClusterError {
    ClusterError::of_node(&node.to_string(), reason, b"")
}

/// Adds to an error how its node died, or the end of its log.
pub async fn explain(error: anyhow::Error, cluster: &SharedCluster, cancel: &CancellationToken) -> anyhow::Error {
    let noticed = Instant::now();
    loop {
        if let Some(cause) = check_nodes(cluster, cancel).await {
            return cause.into();
        }
        if noticed.elapsed() > DEATH_NOTICE {
            break;
        }
        sleep(DEATH_POLL).await;
    }
    let (node, reason) = match (error.downcast_ref(), error.downcast_ref()) {
        (Some(RecordError::Session(silent)), _) | (_, Some(silent @ SessionError { .. })) => {
            let node = silent.node;
            let unreachable = cluster.with(move |cluster| cluster.unreachable(node)).await;
            (node.to_string(), unreachable.unwrap_or_else(|| silent.to_string()))
        }
        (Some(RecordError::Silent { writes, last }), _) => {
            let reason = format!("it runs, but none of the last {writes} writes was answered; of the last: {last}");
            (LEADER.to_owned(), reason)
        }
        _ => return error,
    };
    let reason = reason.trim_start_matches(&format!("{node}: ")).to_owned();
    match cluster.with(|cluster| cluster.logs()).await.remove(&node) {
        Some(log) => ClusterError::by_log(&node, reason, &log).into(),
        // labctl did not start it.
        None => ClusterError::of_node(&node, reason, b"").into(),
    }
}

/// Waits until a node has ended by itself; it would be waited for in vain.
pub async fn end_of_a_node(cluster: &SharedCluster, cancel: &CancellationToken) -> ClusterError {
    loop {
        sleep(START_POLL).await;
        if let Some(ended) = check_nodes(cluster, cancel).await {
            return ended;
        }
    }
}

/// The node that has ended by itself, if one has.
pub async fn check_nodes(cluster: &SharedCluster, cancel: &CancellationToken) -> Option<ClusterError> {
    let cancel = cancel.clone();
    match cluster.with(move |cluster| cluster.check(&cancel)).await {
        Err(ended @ ClusterError::Node { .. }) => Some(ended),
        _ => None,
    }
}
