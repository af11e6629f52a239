//! Starts real nodes at one W and runs checks on them.

use std::collections::BTreeSet;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Mutex;
use std::time::Duration;

use anyhow::Context as _;
use async_trait::async_trait;
use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{Experiment, ExperimentName, FaultAction, FaultEvent};
use labctl_core::model::{Capabilities, NodeAction, NodeId, Quorum, StopRequest, ignore_poison};
use labctl_run::load::Injector as _;
use labctl_run::machine::CpuTicks;
use labctl_run::nodes::{FaultInjector, SharedCluster, await_exit, check_nodes};
use labctl_run::probe::{PriorStarts, Trial};
use labctl_run::systems::{Clock, SessionError, system_of};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::finding::{Checked, Finding};
use crate::rules::{Observed, Part};
use crate::startup::{is_port_conflict, truncate_lines};
use crate::step_status::{CHECKING, StepStatus};
use crate::test_cluster::{NodeControl, TestCluster};

const CHECK_TIMEOUT: Duration = Duration::from_mins(2);
const EARLIER_MESSAGES: &str = "the log started with the messages of an earlier cluster, which may have caused a failure; \
    keep each node's files in `{folder}`, which is new for each start";

pub(crate) struct LiveCluster {
    experiment: Experiment,
    quorum: Quorum,
    injector: FaultInjector,
    /// The nodes that a check has killed and not restarted.
    killed: Mutex<BTreeSet<NodeId>>,
    clock: Clock,
    acks_unseen: bool,
    /// Differs at every start, even with the same seed, because the nodes may keep their data on disk.
    nonce: u64,
    /// Carried from one check to the next, so that no key is written twice.
    written: u64,
    pub(crate) observed: Observed,
    /// Whether the nodes served discovery or a workload first. That may have damaged them, so only a pass counts.
    pub(crate) is_used: bool,
    /// Whether a log started with the messages of an earlier cluster, among which labctl may have left a gap.
    has_earlier_messages: bool,
}

impl LiveCluster {
    /// Starts the nodes at the experiment's only W, and waits until they have formed a cluster. After an error, no node is left running.
    ///
    /// An earlier start excuses a timeout, except at a W above N, where a correct node may refuse to listen.
    pub(crate) async fn start(
        backend: &dyn Backend,
        name: &ExperimentName,
        experiment: Experiment,
        mut prior: PriorStarts,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Self> {
        prior.has_started &= experiment.quorums.iter().all(|quorum| quorum.get() <= experiment.followers.get());
        Self::new(Trial::start(&prior, backend, name, &experiment, cancel).await?, experiment, false, cancel)
    }

    /// Takes over running nodes. Returns `None`, and stops them, if they no longer respond.
    pub(crate) async fn adopt(
        backend: &dyn Backend,
        nodes: SharedCluster,
        experiment: Experiment,
        cancel: &CancellationToken,
    ) -> Option<Self> {
        Self::new(Trial::connect(backend, nodes, &experiment, cancel).await.ok()?, experiment, true, cancel).ok()
    }

    fn new(trial: Trial, experiment: Experiment, is_used: bool, cancel: &CancellationToken) -> anyhow::Result<Self> {
        let Trial { cluster, session, clock, has_earlier_data, .. } = trial;
        let quorum = *experiment.quorums.first().context("the experiment has no quorum")?;
        let system = system_of(&experiment)?;
        let Capabilities { restart, acks_unseen, append_log, .. } = system.capabilities();
        let nodes = system.nodes(&experiment, quorum);
        let stop_signal = nodes.first().map_or_else(StopRequest::default, |node| node.lifecycle.stop).signal;
        let injector = FaultInjector { cluster, session, cancel: cancel.clone(), stop_signal, restart };
        Ok(Self {
            experiment,
            quorum,
            injector,
            killed: Mutex::default(),
            clock,
            acks_unseen,
            nonce: RandomState::new().hash_one(()),
            written: 0,
            observed: Observed::default(),
            is_used,
            has_earlier_messages: has_earlier_data && append_log,
        })
    }

    /// Whether the next part of a check can use these nodes.
    pub(crate) fn can_serve(&self, experiment: &Experiment) -> bool {
        self.experiment == *experiment && !self.observed.is_spent
    }

    /// See [`TestCluster::is_decisive`].
    pub(crate) async fn run(&mut self, part: Part, is_decisive: bool, status: &StepStatus) -> Checked {
        status.is_busy(CHECKING);
        let power = KillRecorder { injector: &self.injector, killed: &self.killed };
        let cluster = TestCluster {
            acks_unseen: self.acks_unseen,
            nonce: self.nonce,
            is_decisive,
            status: Some(status),
            cpu_at_start: CpuTicks::read(),
            written: self.written.into(),
            ..TestCluster::new(self.injector.session.as_ref(), &self.experiment, self.quorum, &power, self.clock)
        };
        let result = timeout(CHECK_TIMEOUT, part.run(&cluster, &mut self.observed)).await;
        let result = result.unwrap_or_else(|_elapsed| {
            self.observed.is_spent = true;
            Err(cluster.out_of_time(CHECK_TIMEOUT))
        });
        self.written = cluster.written.into_inner();
        if let Some(failure) = self.filter_failure() {
            self.observed.is_spent = true;
            return Err(Finding::NotJudged(truncate_lines(&format!("labctl cannot read the responses: {failure}"))));
        }
        match result {
            Ok(()) => Ok(()),
            Err(finding) if finding.is_failure() && self.has_earlier_messages => {
                Err(Finding::NotJudged(format!("{EARLIER_MESSAGES}\n{}", truncate_lines(finding.observation()))))
            }
            Err(finding) => Err(self.add_log(finding).await.edit(|broken| broken.got = truncate_lines(&broken.got))),
        }
    }

    /// An HTTP session ends if labctl cannot run a filter of the mapping, for example at the machine's limit of processes.
    /// Every later request then fails without being sent, which is no evidence about the nodes.
    fn filter_failure(&self) -> Option<SessionError> {
        if self.experiment.system.kind.as_str() == "http" { self.injector.session.failure() } else { None }
    }

    /// Adds the log of a node that has crashed or failed to serve a request, unless labctl killed it. A check that was
    /// prevented by a crash fails.
    async fn add_log(&self, finding: Finding) -> Finding {
        let FaultInjector { cluster, session, cancel, .. } = &self.injector;
        let failing = session.failing_node();
        let crash = match failing {
            Some(_) => await_exit(cluster, failing, cancel).await,
            None => check_nodes(cluster, cancel).await,
        };
        let Some(crash) = crash else {
            let Some(node) = failing else { return finding };
            if ignore_poison(self.killed.lock()).contains(&node) {
                return finding;
            }
            let Some(log) = cluster.end_of_log(node).await else { return finding };
            return finding.edit(|broken| broken.got = format!("{}\n{log}", broken.got));
        };
        let crash = truncate_lines(&crash.to_string());
        match finding {
            // The operating system may keep the port of a restarted follower in TIME_WAIT.
            Finding::NotJudged(_) | Finding::Overloaded(_) if !is_port_conflict(&crash) => {
                Finding::suspected(format!("requests at W = {}", self.quorum), crash, "nodes must not crash")
            }
            finding => finding.edit(|broken| broken.got = format!("{}\n{crash}", broken.got)),
        }
    }

    pub(crate) fn into_nodes(self) -> SharedCluster {
        self.injector.cluster
    }
}

/// Injects faults, and records which nodes are down because of them.
struct KillRecorder<'a> {
    injector: &'a FaultInjector,
    killed: &'a Mutex<BTreeSet<NodeId>>,
}

#[async_trait]
impl NodeControl for KillRecorder<'_> {
    async fn apply(&self, node: NodeId, act: NodeAction) -> Result<(), String> {
        if act == NodeAction::Kill {
            ignore_poison(self.killed.lock()).insert(node);
        } else if act == NodeAction::Start {
            ignore_poison(self.killed.lock()).remove(&node);
        }
        let event = match act {
            NodeAction::Kill => FaultEvent::Kill,
            NodeAction::Freeze => FaultEvent::Pause,
            NodeAction::Thaw => FaultEvent::Resume,
            _ => FaultEvent::Restart,
        };
        let action = FaultAction { node, event, detail: None, acts: vec![act] };
        self.injector.inject(&action).await.map_err(|error| error.to_string())
    }

    async fn apply_all(&self, nodes: &[NodeId], act: NodeAction) -> Result<(), String> {
        self.injector.inject_all(nodes, act).await.map_err(|error| error.to_string())
    }

    async fn has_leader_exited(&self, may_wait: bool) -> bool {
        let FaultInjector { cluster, cancel, .. } = self.injector;

        let crash = if may_wait {
            await_exit(cluster, Some(NodeId::Leader), cancel).await
        } else {
            check_nodes(cluster, cancel).await
        };
        matches!(crash, Some(ClusterError::Node { node, .. }) if node == NodeId::Leader.to_string())
    }
}
