//! A cluster that is started for a few test requests.

use std::sync::Arc;

use anyhow::Context;
use tokio_util::sync::CancellationToken;

use crate::load::await_ready;
use crate::nodes::{SharedCluster, end_of_a_node, explain_start};
use labctl_clusters::{Backend, ClusterError, ClusterSpec};
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::model::{Endpoints, Followers, NodeAction, NodeId};
use labctl_systems::{Clock, Session, system_of};

/// Running nodes that are ready for requests.
pub struct Trial {
    pub session: Arc<dyn Session>,
    pub clock: Clock,
    pub(crate) endpoints: Endpoints,
    pub(crate) followers: Followers,
    pub(crate) cluster: SharedCluster,
    cancel: CancellationToken,
}

impl Trial {
    /// Starts the nodes at the experiment's first W.
    ///
    /// # Errors
    /// If a node does not start or respond. No node is left running.
    pub async fn start(
        backend: &dyn Backend,
        name: &ExperimentName,
        experiment: &Experiment,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Self> {
        let quorum = experiment.quorums.first().copied().context("the experiment has no quorum")?;
        let (system, clock, followers) = (system_of(experiment)?, Clock::monotonic(), experiment.followers);
        let (nodes, own_delays) = (system.nodes(experiment, quorum), system.capabilities().own_delays);
        let spec = ClusterSpec::new(name, experiment, quorum, nodes, system.dialer(), own_delays);
        let cluster = SharedCluster::new(backend.cluster(spec)?);
        let connect = async {
            let endpoints = cluster.up(cancel).await?;
            let session = system.connect(&endpoints, experiment, quorum, clock)?;
            tokio::select! {
                biased;
                () = cancel.cancelled() => return Err(ClusterError::Interrupted.into()),
                ready = await_ready(session.as_ref(), followers, &clock) => ready?,
                exited = end_of_a_node(&cluster, cancel) => return Err(exited.into()),
            }
            cluster.with(|cluster| cluster.start_epoch()).await?;
            anyhow::Ok((endpoints, session))
        };
        match connect.await {
            Ok((endpoints, session)) => {
                Ok(Self { session, clock, endpoints, followers, cluster, cancel: cancel.clone() })
            }
            Err(error) => {
                let error = explain_start(error, backend, &cluster, cancel).await;
                // The cause of the failed start matters more, and dropping the cluster logs a failed cleanup.
                let _ = cluster.with(|cluster| cluster.down()).await;
                Err(error)
            }
        }
    }

    /// Runs `work` until it ends or labctl is interrupted, and then stops the nodes.
    ///
    /// # Errors
    /// If labctl was interrupted, or the nodes cannot be stopped.
    pub async fn finish<T>(&self, work: impl Future<Output = T>) -> Result<T, ClusterError> {
        let result = self.cancel.run_until_cancelled(work).await.ok_or(ClusterError::Interrupted);
        let stopped = self.cluster.with(|cluster| cluster.down()).await;
        result.and_then(|result| stopped.map(|()| result))
    }

    /// Kills the followers with these zero-based indices.
    pub(super) async fn kill(&self, followers: std::ops::Range<u32>) -> Result<(), ClusterError> {
        let (nodes, cancel) = (Vec::from_iter(followers.map(NodeId::Follower)), self.cancel.clone());
        self.cluster.with(move |cluster| cluster.inject_all(&nodes, NodeAction::Kill, &cancel)).await
    }
}
