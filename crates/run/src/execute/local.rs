//! Measures one run on nodes that are already started.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::LocalBoxFuture;
use serde::{Deserialize, Serialize};
use tokio::runtime::Builder;
use tokio::task::block_in_place;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::watch::{Gaps, RunWatch, Scheduled};
use crate::load::foreign_data::refuse_overwriting;
use crate::load::unmeasured::{accepts_unmeasured_writes, warm_up_write_path};
use crate::load::{Progress, RunRecord, record, record_across_machines};
use crate::machine;
use crate::nodes::{FaultInjector, SharedCluster, explain};
use crate::start::formation::Formation;
use crate::start::{StartTimeout, Starting};
use labctl_clusters::ClusterError;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::{GapFacts, HostFacts, LeaderChangeFacts, LoadCost};
use labctl_core::model::{Endpoints, Quorum, StopRequest};
use labctl_systems::{Clock, LeaderChange, System};

/// The timeout for collecting a system's diagnostics after the run.
const NOTES_LIMIT: Duration = Duration::from_secs(5);

/// The configuration of a run and the addresses of its nodes.
#[derive(Serialize, Deserialize)]
pub(super) struct MeasuredRun {
    pub name: ExperimentName,
    pub experiment: Experiment,
    pub quorum: Quorum,
    pub endpoints: Endpoints,
}

/// The recorded results of a run, and the conditions under which they were measured.
#[derive(Serialize, Deserialize)]
pub(super) struct Measurement {
    /// The machine that generated the workload.
    pub host: HostFacts,
    pub recorded: RunRecord,
    pub cost: Option<LoadCost>,
    pub gaps: Vec<GapFacts>,
    pub leader_changes: Vec<LeaderChangeFacts>,
    /// The version of the running server.
    pub version: String,
    /// Diagnostics collected from the system after the run.
    pub notes: BTreeMap<String, String>,
}

/// The started nodes of a run.
#[derive(Clone, Copy)]
pub(super) struct RunNodes<'a> {
    pub(super) system: &'a dyn System,
    pub(super) cluster: &'a SharedCluster,
    pub(super) formation: &'a Formation,
    /// Whether the nodes are outside containers, and can therefore store their data in the user's own files.
    pub(super) uses_own_files: bool,
    pub(super) schedule: Option<&'a dyn Scheduled>,
}

impl MeasuredRun {
    /// Waits for the nodes to be ready and for `may_measure`, then records the run. Blocks the calling thread.
    pub(super) fn measure(
        &self,
        nodes: RunNodes<'_>,
        may_measure: LocalBoxFuture<'_, ()>,
        cancel: &CancellationToken,
        progress: &dyn Progress,
        warn: fn(&str),
    ) -> anyhow::Result<Measurement> {
        on_one_thread(async {
            tokio::select! {
                biased;
                () = cancel.cancelled() => Err(ClusterError::Interrupted.into()),
                measured = self.record_when_ready(nodes, may_measure, cancel, progress, warn) => match measured {
                    Err(error) if !error.is::<StartTimeout>() => Err(explain(error, nodes.cluster, cancel).await),
                    measured => measured,
                },
            }
        })
    }

    async fn record_when_ready(
        &self,
        RunNodes { system, cluster, formation, uses_own_files, schedule }: RunNodes<'_>,
        may_measure: LocalBoxFuture<'_, ()>,
        cancel: &CancellationToken,
        progress: &dyn Progress,
        warn: fn(&str),
    ) -> anyhow::Result<Measurement> {
        let Self { ref experiment, quorum, ref endpoints, .. } = *self;
        let clock = Clock::monotonic();
        let session = system.connect(endpoints, experiment, quorum, clock)?;
        let starting = Starting { system, experiment, session: session.as_ref(), clock: &clock, cluster, cancel };
        starting.ready().await?;
        if uses_own_files && session.may_hold_earlier_data() && !system.capabilities().append_log {
            refuse_overwriting(session.as_ref(), experiment).await?;
        }
        starting.form(formation).await;
        if accepts_unmeasured_writes(system, experiment) {
            warm_up_write_path(session.as_ref(), experiment).await;
        }
        let version = session.version().await?;
        may_measure.await;
        let nodes = system.nodes(experiment, quorum);
        let injector = FaultInjector {
            cluster: cluster.clone(),
            session: Arc::clone(&session),
            cancel: cancel.clone(),
            stop_signal: nodes.first().map_or_else(StopRequest::default, |node| node.lifecycle.stop).signal,
            restart: system.capabilities().restart,
        };
        let gaps = Gaps::default();
        let mut watch = RunWatch::new(progress, quorum, warn);
        watch.schedule = schedule;
        let recording = async {
            match experiment.backend.spans_machines() {
                true => record_across_machines(session.as_ref(), experiment, &injector, &clock, &watch).await,
                false => record(session.as_ref(), experiment, &injector, &clock, &watch).await,
            }
        };
        let recorded = tokio::select! {
            recorded = recording => recorded?,
            ended = watch.ended_node(cluster, cancel) => return Err(ended.into()),
            never = gaps.watch(&clock) => match never {},
        };
        // Diagnostics are optional, so a timeout is not an error.
        let notes = timeout(NOTES_LIMIT, session.notes()).await.unwrap_or_default();
        let mut leader_changes = Vec::new();
        for LeaderChange { at_us, leader } in session.leader_changes() {
            leader_changes.push(LeaderChangeFacts { at_us: at_us - recorded.start_us, leader });
        }
        let cost = watch.cost();
        let settled_us = recorded.start_us + recorded.load_us + recorded.settle_us;
        let gaps = gaps.during(recorded.start_us, settled_us);
        Ok(Measurement { host: machine::facts(), gaps, cost, leader_changes, recorded, version, notes })
    }
}

/// Runs the workload on a dedicated single-threaded runtime, because handing a write to another thread costs more than
/// sending it.
fn on_one_thread<T>(load: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    block_in_place(|| {
        let runtime = Builder::new_current_thread().enable_all().build().context("cannot start a runtime")?;
        let done = runtime.block_on(load);
        // A blocking cluster call may still be running. The next call waits for it through the cluster's mutex.
        runtime.shutdown_background();
        done
    })
}
