//! Starts real nodes at one W and runs checks on them.

use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use labctl_clusters::{Backend, ClusterError, ClusterSpec};
use labctl_core::config::{Experiment, ExperimentName, FaultAction, FaultEvent};
use labctl_core::model::{NodeAction, NodeId, Quorum, StopRequest};
use labctl_run::load::{Injector as _, await_ready};
use labctl_run::nodes::{FaultInjector, SharedCluster, check_nodes, end_of_a_node, explain_start};
use labctl_run::systems::{Clock, system_of};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::checks::Rule;
use crate::finding::{Checked, Finding};
use crate::startup::{is_port_conflict, truncate_lines};
use crate::test_cluster::{NodeControl, TestCluster};

const CHECK_TIMEOUT: Duration = Duration::from_mins(2);

pub(crate) struct LiveCluster {
    experiment: Experiment,
    quorum: Quorum,
    injector: FaultInjector,
    clock: Clock,
    acks_unseen: bool,
    /// Carried from one check to the next, so that no key is written twice.
    written: u64,
}

impl LiveCluster {
    /// Starts the nodes and waits until they respond. After an error, no node is left running.
    pub(crate) async fn start(
        backend: &dyn Backend,
        name: &ExperimentName,
        experiment: Experiment,
        quorum: Quorum,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Self> {
        let system = system_of(&experiment)?;
        let (nodes, capabilities, clock) =
            (system.nodes(&experiment, quorum), system.capabilities(), Clock::monotonic());
        let stop_signal = nodes.first().map_or_else(StopRequest::default, |node| node.lifecycle.stop).signal;
        let spec = ClusterSpec::new(name, &experiment, quorum, nodes, system.dialer(), capabilities.own_delays);
        let cluster = SharedCluster::new(backend.cluster(spec)?);
        let connect = async {
            let session = system.connect(&cluster.up(cancel).await?, &experiment, quorum, clock)?;
            tokio::select! {
                biased;
                () = cancel.cancelled() => return Err(ClusterError::Interrupted.into()),
                ready = await_ready(session.as_ref(), experiment.followers, &clock) => ready?,
                exited = end_of_a_node(&cluster, cancel) => return Err(exited.into()),
            }
            cluster.with(|cluster| cluster.start_epoch()).await?;
            anyhow::Ok(session)
        };
        match connect.await {
            Ok(session) => {
                let (cancel, restart) = (cancel.clone(), capabilities.restart);
                let injector = FaultInjector { cluster, session, cancel, stop_signal, restart };
                Ok(Self { experiment, quorum, injector, clock, acks_unseen: capabilities.acks_unseen, written: 0 })
            }
            Err(error) => {
                let error = explain_start(error, backend, &cluster, cancel).await;
                cluster.with(|cluster| cluster.down()).await?;
                Err(error)
            }
        }
    }

    pub(crate) fn matches(&self, experiment: &Experiment) -> bool {
        self.experiment == *experiment
    }

    pub(crate) async fn run(&mut self, rule: Rule) -> Checked {
        let cluster = TestCluster {
            session: self.injector.session.as_ref(),
            experiment: &self.experiment,
            quorum: self.quorum,
            power: &self.injector,
            clock: self.clock,
            acks_unseen: self.acks_unseen,
            seed: self.experiment.seed,
            written: AtomicU64::new(self.written),
            has_shown: AtomicBool::new(false),
        };
        let result = timeout(CHECK_TIMEOUT, rule(&cluster)).await.unwrap_or_else(|_elapsed| {
            let got = format!("the check did not finish in {} s", CHECK_TIMEOUT.as_secs());
            Err(Finding::suspected(format!("requests at W = {}", self.quorum), got, "nodes must respond to requests"))
        });
        self.written = cluster.written.into_inner();
        match result {
            Ok(()) => Ok(()),
            Err(finding) => Err(self.add_log(finding).await.edit(|broken| broken.got = truncate_lines(&broken.got))),
        }
    }

    /// Adds the log of a node that has crashed or failed to serve a request. A check that was prevented by a crash fails.
    async fn add_log(&self, finding: Finding) -> Finding {
        let FaultInjector { cluster, session, cancel, .. } = &self.injector;
        let Some(crash) = check_nodes(cluster, cancel).await else {
            let Some(node) = session.failing_node() else { return finding };
            let Some(log) = cluster.end_of_log(node).await else { return finding };
            return finding.edit(|broken| broken.got = format!("{}\n{log}", broken.got));
        };
        let crash = truncate_lines(&crash.to_string());
        match finding {
            // The operating system may keep the port of a restarted follower in TIME_WAIT.
            Finding::NotJudged(_) if !is_port_conflict(&crash) => {
                Finding::suspected(format!("requests at W = {}", self.quorum), crash, "nodes must not crash")
            }
            finding => finding.edit(|broken| broken.got = format!("{}\n{crash}", broken.got)),
        }
    }

    pub(crate) async fn stop(self) -> Result<(), ClusterError> {
        self.injector.cluster.with(|cluster| cluster.down()).await
    }
}

impl NodeControl for FaultInjector {
    fn apply(&self, node: NodeId, act: NodeAction) -> BoxFuture<'_, Result<(), String>> {
        let event = match act {
            NodeAction::Kill => FaultEvent::Kill,
            NodeAction::Freeze => FaultEvent::Pause,
            NodeAction::Thaw => FaultEvent::Resume,
            _ => FaultEvent::Restart,
        };
        let action = FaultAction { node, event, detail: None, acts: vec![act] };
        async move { self.inject(&action).await.map_err(|error| error.to_string()) }.boxed()
    }

    fn apply_all<'a>(&'a self, nodes: &'a [NodeId], act: NodeAction) -> BoxFuture<'a, Result<(), String>> {
        async move { self.inject_all(nodes, act).await.map_err(|error| error.to_string()) }.boxed()
    }
}
