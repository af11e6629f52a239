//! A cluster that is started for a few test requests.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Context;
use tokio_util::sync::CancellationToken;

use crate::copies::runs_in_copies;
use crate::load::unmeasured::await_replication;
use crate::nodes::{SharedCluster, are_independent};
use crate::sources::Sources;
use crate::start::formation::Formation;
use crate::start::{self, StartAttempts, Starting};
use labctl_clusters::{Backend, ClusterError, ClusterSpec};
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::model::{Endpoints, Followers, Hosting, NodeAction, NodeId, Quorum, QuorumControl};
use labctl_systems::{Clock, Session, System, system_of};

/// Running nodes that are ready for requests.
pub struct Trial {
    pub session: Arc<dyn Session>,
    pub clock: Clock,
    pub(crate) followers: Followers,
    pub cluster: SharedCluster,
    /// Whether the nodes started with the data of an earlier cluster.
    pub has_earlier_data: bool,
    system: Arc<dyn System>,
    pub(crate) experiment: Experiment,
    cancel: CancellationToken,
}

/// What is known from earlier starts of the same nodes.
#[derive(Debug, Clone, Default)]
pub struct PriorStarts {
    /// Whether the nodes have started before, which excuses a timeout.
    pub has_started: bool,
    pub formation: Formation,
    /// The version that the nodes must still be.
    pub sources: Sources,
}

impl PriorStarts {
    pub(crate) fn new(has_started: bool) -> Self {
        Self { has_started, ..Self::default() }
    }

    /// Whether clusters may exist at the same time, as far as the starts so far show. A request that resets local nodes
    /// implies a store that outlives their copies.
    pub fn are_isolated(&self, experiment: &Experiment, backend: &dyn Backend) -> bool {
        if self.formation.has_shared() || backend.only_one_at_a_time().is_some() {
            return false;
        }
        let system = &experiment.system;
        are_independent(experiment, backend)
            || system.kind.as_str() == "http" && !system.settings.has_reset() && runs_in_copies(experiment, backend)
    }
}

impl Trial {
    /// Starts the nodes at the experiment's first W.
    ///
    /// # Errors
    /// If a node does not start or respond. No node is left running.
    pub async fn start(
        prior: &PriorStarts,
        backend: &dyn Backend,
        name: &ExperimentName,
        experiment: &Experiment,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Self> {
        let formation = &prior.formation;
        let mut trial = Self::launch(prior, backend, name, experiment, BTreeMap::new(), cancel).await?;
        trial.has_earlier_data = trial.starting().form(formation).await;
        if trial.sends_impossible_quorum() {
            // An error would look like a refusal to start, which passes the test of an impossible W.
            let _ = trial.await_write_at_one().await;
        } else if first_quorum(experiment)?.get() > trial.followers.get() {
            // No write can show that this leader has finished starting, so it gets as long as the earlier ones needed.
            cancel.run_until_cancelled(trial.clock.sleep(formation.warm_up())).await;
        }
        Ok(trial)
    }

    /// Whether each write sends a W above N to a user's HTTP node that labctl has started.
    fn sends_impossible_quorum(&self) -> bool {
        self.experiment.system.kind.as_str() == "http"
            && self.system.capabilities().quorum == QuorumControl::PerWrite
            && matches!(self.system.hosting(&self.experiment), Hosting::Started { .. })
            && self.experiment.quorums.first().is_some_and(|quorum| quorum.get() > self.followers.get())
    }

    /// Repeats an unmeasured write at W = 1, because a leader that is still starting rejects every W.
    async fn await_write_at_one(&self) -> anyhow::Result<()> {
        let session =
            self.system.connect(&self.endpoints().await?, &self.experiment, Quorum::constant(1), self.clock)?;
        let mut experiment = self.experiment.clone();
        // A log that is still read-only may report success, so only a follower's copy shows that it accepts writes.
        if self.system.capabilities().append_log {
            experiment.quorums = vec![Quorum::constant(1)];
        }
        let starting = Starting { session: session.as_ref(), experiment: &experiment, ..self.starting() };
        starting.await_formation(&Formation::default()).await;
        // A leader with one counter for all writes would count a late acknowledgement towards the impossible W.
        self.cancel.run_until_cancelled(await_replication(&self.experiment)).await;
        // A node with a restart policy may have a new address.
        self.session.redirect(&self.endpoints().await?);
        Ok(())
    }

    /// Starts nodes that may not have formed a cluster yet, because the experiment's requests are only a guess. The start ends
    /// early if a node responds only on one of its `other_ports`.
    pub(crate) async fn launch(
        prior: &PriorStarts,
        backend: &dyn Backend,
        name: &ExperimentName,
        experiment: &Experiment,
        other_ports: BTreeMap<NodeId, Vec<u16>>,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Self> {
        let spec = ClusterSpec { other_ports, ..cluster_spec(name, experiment)? };
        let mut attempts = StartAttempts::new(prior.has_started);
        loop {
            let cluster = SharedCluster::of_version(backend.cluster(spec.clone())?, prior.sources.clone());
            let mut started = Self::connect(backend, cluster, experiment, cancel).await;
            if !started.as_mut().is_err_and(|error| attempts.should_repeat(error)) {
                return started;
            }
        }
    }

    /// Makes a single attempt to start the nodes, and does not write to them.
    pub async fn launch_once(
        backend: &dyn Backend,
        name: &ExperimentName,
        experiment: &Experiment,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Self> {
        let cluster = SharedCluster::new(backend.cluster(cluster_spec(name, experiment)?)?);
        Self::connect(backend, cluster, experiment, cancel).await
    }

    /// Starts a cluster unless it is running already, and waits until its nodes respond.
    pub async fn connect(
        backend: &dyn Backend,
        cluster: SharedCluster,
        experiment: &Experiment,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Self> {
        let clock = Clock::monotonic();
        let connect = async {
            let endpoints = start::up(&cluster, cancel).await?;
            let system = system_of(experiment)?;
            let trial = Self {
                session: system.connect(&endpoints, experiment, first_quorum(experiment)?, clock)?,
                clock,
                followers: experiment.followers,
                cluster: cluster.clone(),
                has_earlier_data: false,
                system,
                experiment: experiment.clone(),
                cancel: cancel.clone(),
            };
            trial.starting().ready().await?;
            cluster.with(|cluster| cluster.start_epoch()).await?;
            anyhow::Ok(trial)
        };
        match connect.await {
            Ok(trial) => Ok(trial),
            Err(error) => {
                // The cause of the failed start matters more, and dropping the cluster logs a failed cleanup.
                let _ = cluster.stop().await;
                Err(match (error.downcast_ref(), backend.omissions()) {
                    (Some(ClusterError::Node { .. }), Some(omissions)) => error.context(omissions),
                    _ => error,
                })
            }
        }
    }

    pub(crate) fn starting(&self) -> Starting<'_> {
        let Self { session, clock, cluster, system, experiment, cancel, .. } = self;
        Starting { system: system.as_ref(), experiment, session: session.as_ref(), clock, cluster, cancel }
    }

    /// The current addresses, which change when a node is restarted.
    pub(crate) async fn endpoints(&self) -> Result<Endpoints, ClusterError> {
        self.cluster.up(&self.cancel).await
    }

    /// Runs `work` until it ends or labctl is interrupted, and then stops the nodes.
    ///
    /// # Errors
    /// If labctl was interrupted, or the nodes cannot be stopped.
    pub async fn finish<T>(&self, work: impl Future<Output = T>) -> Result<T, ClusterError> {
        let result = self.cancel.run_until_cancelled(work).await.ok_or(ClusterError::Interrupted);
        let stopped = self.cluster.stop().await;
        result.and_then(|result| stopped.map(|()| result))
    }

    /// Runs `work` until it ends or labctl is interrupted. The nodes keep running only if it succeeds.
    pub(crate) async fn run<T, E: Into<anyhow::Error>>(
        &self,
        work: impl Future<Output = Result<T, E>>,
    ) -> anyhow::Result<T> {
        let error = match self.cancel.run_until_cancelled(work).await {
            Some(Ok(result)) => return Ok(result),
            Some(Err(error)) => error.into(),
            None => ClusterError::Interrupted.into(),
        };
        let _ = self.cluster.stop().await;
        Err(error)
    }

    pub(crate) async fn inject_leader(&self, action: NodeAction) -> Result<(), ClusterError> {
        self.cluster.inject_all(vec![NodeId::Leader], action, &self.cancel).await
    }

    /// Applies `action` to the followers with these zero-based indices.
    pub(crate) async fn inject(&self, followers: std::ops::Range<u32>, action: NodeAction) -> Result<(), ClusterError> {
        self.cluster.inject_all(followers.map(NodeId::Follower).collect(), action, &self.cancel).await
    }
}

fn cluster_spec(name: &ExperimentName, experiment: &Experiment) -> anyhow::Result<ClusterSpec> {
    let quorum = first_quorum(experiment)?;
    let system = system_of(experiment)?;
    let nodes = system.nodes(experiment, quorum);
    Ok(ClusterSpec::new(name, experiment, quorum, nodes, system.dialer(), system.capabilities().own_delays))
}

fn first_quorum(experiment: &Experiment) -> anyhow::Result<Quorum> {
    experiment.quorums.first().copied().context("the experiment has no quorum")
}
