//! The rule for every start of the nodes, in discovery, checks and runs.
//!
//! A crash or a wrong address is an error at once. A start that only times out is repeated on new nodes. If the second one
//! times out too, its [`StartTimeout`] says whether the nodes are to blame.

use std::fmt;
use std::time::Instant;

use tokio_util::sync::CancellationToken;

use crate::load::await_ready;
use crate::machine;
use crate::nodes::{SharedCluster, end_of_a_node, explain};
use labctl_clusters::{ClusterError, NodeFailure};
use labctl_core::model::{Endpoints, Followers};
use labctl_systems::{Clock, Session};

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
    match cluster.up(cancel).await {
        Err(error @ (ClusterError::Node { .. } | ClusterError::Deadline { .. })) => {
            Err(classify(error.into(), cluster).await)
        }
        started => Ok(started?),
    }
}

/// Waits until all nodes respond, one exits, or the session's limit has passed.
pub(crate) async fn ready(
    session: &dyn Session,
    followers: Followers,
    clock: &Clock,
    cluster: &SharedCluster,
    cancel: &CancellationToken,
) -> anyhow::Result<()> {
    let start = Instant::now();
    let error = tokio::select! {
        biased;
        () = cancel.cancelled() => return Err(ClusterError::Interrupted.into()),
        ready = await_ready(session, followers, clock) => match ready {
            Ok(()) => return Ok(()),
            Err(error) => error,
        },
        exited = end_of_a_node(cluster, cancel) => return Err(exited.into()),
    };
    // Only the nodes that labctl has started have logs.
    let is_timeout =
        start.elapsed() >= session.ready_limit() && !cluster.with(|cluster| cluster.logs()).await.is_empty();
    let error = explain(error.into(), cluster, cancel).await;
    Err(if is_timeout { classify(error, cluster).await } else { error })
}

/// Marks an error as a timeout, unless the cluster shows a fault of a node.
async fn classify(error: anyhow::Error, cluster: &SharedCluster) -> anyhow::Error {
    match cluster.with(|cluster| cluster.failure()).await {
        Some(NodeFailure::Exited) => error,
        Some(failure @ NodeFailure::WrongPort) => error.context(failure),
        failure => error.context(StartTimeout { failure, was_busy: machine::is_busy(), has_started: false }),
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
