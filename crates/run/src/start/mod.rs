//! The rule for every start of the nodes, in discovery, checks and runs.
//!
//! A crash or a wrong address is an error at once, unless the node has a restart policy. A start that only times out is
//! repeated on new nodes. If the second one times out too, its [`StartTimeout`] says whether the nodes are to blame. Once a
//! user's nodes respond, they get time to [form a cluster](formation).

pub mod formation;

use std::fmt;
use std::time::{Duration, Instant};

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::formation::{FORMATION_LIMIT, Formation, NodeStates, RETRY_PAUSE};
use crate::load::await_ready;
use crate::load::unmeasured::{accepts_unmeasured_writes, holds_earlier_writes};
use crate::machine;
use crate::nodes::{SharedCluster, end_of_a_node, explain};
use labctl_clusters::{ClusterError, NodeFailure};
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Hosting, NodeId};
use labctl_systems::{Clock, Session, SessionError, System};

/// A node counts as being on another port if two successive polls show that, because it may open its ports in turn.
const OTHER_PORT_POLL: Duration = Duration::from_secs(5);

/// A node whose port was a guess responds only on another of its candidates.
#[derive(Debug, thiserror::Error)]
#[error("{0} does not respond to HTTP on the port that labctl tried")]
pub(crate) struct OnOtherPort(pub(crate) NodeId);

/// The context of an error about nodes that kept running, but did not become ready.
#[derive(Debug, Clone, Copy, Default)]
pub struct StartTimeout {
    pub failure: Option<NodeFailure>,
    /// Whether the machine was busy in any attempt.
    pub was_busy: bool,
    /// Whether the same nodes have started before.
    pub has_started: bool,
}

impl StartTimeout {
    /// Whether the machine, and not the nodes, may be the cause.
    pub fn is_excused(self) -> bool {
        self.was_busy || self.has_started || self.failure == Some(NodeFailure::NotForwarded)
    }
}

impl fmt::Display for StartTimeout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the nodes did not become ready")?;
        match self.failure {
            Some(failure @ NodeFailure::NotForwarded) => write!(f, ": {failure}"),
            _ if self.was_busy => f.write_str(" while this machine was busy (try again when it is idle)"),
            _ if self.has_started => f.write_str(", although they had started before (try again)"),
            Some(failure @ NodeFailure::Unreachable) => write!(f, " on a quiet machine: {failure}"),
            _ => f.write_str(" on a quiet machine"),
        }
    }
}

/// The attempts at one start.
pub(crate) struct StartAttempts {
    has_started: bool,
    first: Option<StartTimeout>,
}

impl StartAttempts {
    pub(crate) const fn new(has_started: bool) -> Self {
        Self { has_started, first: None }
    }

    /// Whether to start new nodes after `error`. Adds the facts about earlier starts to a timeout.
    pub(crate) fn should_repeat(&mut self, error: &mut anyhow::Error) -> bool {
        let Some(timeout) = error.downcast_mut::<StartTimeout>() else { return false };
        timeout.has_started = self.has_started;
        if let Some(first) = self.first {
            timeout.was_busy |= first.was_busy;
            return false;
        }
        self.first = Some(*timeout);
        tracing::warn!("the nodes did not become ready; starting them again");
        true
    }
}

/// Starts the nodes if necessary, and returns their addresses.
pub(crate) async fn up(cluster: &SharedCluster, cancel: &CancellationToken) -> anyhow::Result<Endpoints> {
    cluster.check_version().await?;
    match cluster.up(cancel).await {
        Err(error @ (ClusterError::Node { .. } | ClusterError::Deadline { .. })) => {
            Err(classify(error.into(), cluster).await)
        }
        started => Ok(started?),
    }
}

/// A cluster whose nodes have been started, and the session with them.
#[derive(Clone, Copy)]
pub struct Starting<'a> {
    pub system: &'a dyn System,
    pub experiment: &'a Experiment,
    pub session: &'a dyn Session,
    pub clock: &'a Clock,
    pub cluster: &'a SharedCluster,
    pub cancel: &'a CancellationToken,
}

impl Starting<'_> {
    /// Waits until all nodes respond, one exits and is not restarted, or the session's limit has passed.
    pub async fn ready(self) -> anyhow::Result<()> {
        let Self { session, cluster, cancel, .. } = self;
        let start = Instant::now();
        let error = loop {
            tokio::select! {
                biased;
                () = cancel.cancelled() => return Err(ClusterError::Interrupted.into()),
                ready = self.await_prepared() => match ready {
                    Ok(()) => return Ok(cluster.check_version().await?),
                    Err(error) => break error,
                },
                _ = end_of_a_node(cluster, cancel) => {}
                node = node_on_other_port(cluster, cancel) => return Err(OnOtherPort(node).into()),
            }
            if let Err(error) = self.restart().await {
                return Err(classify_exit(error.into(), cluster).await);
            }
        };
        // Only the nodes that labctl has started have logs.
        let is_timeout =
            start.elapsed() >= session.ready_limit() && !cluster.with(|cluster| cluster.logs()).await.is_empty();
        let error = explain(error.into(), cluster, cancel).await;
        Err(if is_timeout { classify(error, cluster).await } else { error })
    }

    /// A user's node that is still loading may answer the requests that reset it or set its W with a server error.
    async fn await_prepared(self) -> Result<(), SessionError> {
        let start = Instant::now();
        loop {
            let ready = await_ready(self.session, self.experiment.followers, self.clock).await;
            let may_be_loading = self.session.failing_node().is_some() && start.elapsed() < FORMATION_LIMIT;
            if ready.is_ok() || !may_be_loading || !accepts_unmeasured_writes(self.system, self.experiment) {
                return ready;
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns whether a node was restarted.
    async fn restart(self) -> Result<bool, ClusterError> {
        let Some(endpoints) = self.cluster.restart_exited(self.cancel).await? else { return Ok(false) };
        self.session.redirect(&endpoints);
        Ok(true)
    }

    /// Waits until a user's nodes have found each other. Other systems report that themselves. Returns whether the nodes
    /// started with the data of an earlier cluster.
    pub(crate) async fn form(self, formation: &Formation) -> bool {
        let is_started = matches!(self.system.hosting(self.experiment), Hosting::Started { .. });
        let has_earlier_data = is_started
            && self.experiment.system.kind.as_str() == "http"
            && holds_earlier_writes(self.session, self.experiment).await;
        if has_earlier_data {
            formation.record_sharing();
        }
        if accepts_unmeasured_writes(self.system, self.experiment) {
            self.await_formation(formation).await;
        }
        has_earlier_data
    }

    pub(crate) async fn await_formation(self, formation: &Formation) {
        let wait = formation.wait(self.session, self.experiment, || self.restart_exited());
        self.cancel.run_until_cancelled(wait).await;
    }

    /// Starts the nodes that have exited again, if they have a restart policy.
    pub(crate) async fn restart_exited(self) -> NodeStates {
        match self.restart().await {
            Ok(true) if self.ready().await.is_ok() => NodeStates::Restarted,
            Ok(true) | Err(ClusterError::Node { .. }) => NodeStates::Crashed,
            Ok(false) | Err(_) => NodeStates::Running,
        }
    }
}

/// Never resolves unless the cluster has other ports to try.
async fn node_on_other_port(cluster: &SharedCluster, cancel: &CancellationToken) -> NodeId {
    let mut previous = None;
    loop {
        sleep(OTHER_PORT_POLL).await;
        let cancel = cancel.clone();
        match cluster.with(move |cluster| cluster.node_on_other_port(&cancel)).await {
            Some(node) if previous == Some(node) => return node,
            latest => previous = latest,
        }
    }
}

/// Marks an error as a timeout, unless the cluster shows a fault of a node.
async fn classify(error: anyhow::Error, cluster: &SharedCluster) -> anyhow::Error {
    match cluster.with(|cluster| cluster.failure()).await {
        Some(NodeFailure::Exited | NodeFailure::KeepsExiting) => classify_exit(error, cluster).await,
        Some(NodeFailure::BrokenHealthCheck) => error,
        Some(failure @ NodeFailure::WrongPort) => error.context(failure),
        failure => error.context(StartTimeout { failure, was_busy: machine::is_busy(), has_started: false }),
    }
}

/// On a busy machine, the restarts of a node may have ended before the services that it needs were ready.
async fn classify_exit(error: anyhow::Error, cluster: &SharedCluster) -> anyhow::Error {
    match cluster.with(|cluster| cluster.failure()).await {
        failure @ Some(NodeFailure::KeepsExiting) if machine::is_busy() => {
            error.context(StartTimeout { failure, was_busy: true, has_started: false })
        }
        _ => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_two_timeouts_of_new_nodes_on_a_quiet_machine_are_blamed_on_the_nodes() {
        let error = || anyhow::Error::from(ClusterError::of_node("f1", "reason", b""));
        assert!(!StartAttempts::new(true).should_repeat(&mut error()));
        for (has_started, loads, is_excused) in [
            (false, [false, false], false),
            (false, [true, false], true),
            (false, [false, true], true),
            (true, [false, false], true),
        ] {
            let failure = Some(NodeFailure::Unreachable);
            let [mut first, mut second] =
                loads.map(|was_busy| error().context(StartTimeout { failure, was_busy, has_started: false }));
            let mut attempts = StartAttempts::new(has_started);
            assert!(attempts.should_repeat(&mut first) && !attempts.should_repeat(&mut second));
            assert_eq!(second.downcast_ref::<StartTimeout>().unwrap().is_excused(), is_excused, "{second:#}");
            assert_eq!(second.to_string().contains("127.0.0.1"), !is_excused, "{second:#}");
        }
    }
}
