//! The life cycle of one run's cluster: start the nodes, record the workload, and stop the nodes.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use super::local::{MeasuredRun, Measurement, RunNodes};
use super::remote;
use super::removals::Removals;
use super::turns::Turn;
use super::watch::Scheduled;
use crate::copies::explain_start;
use crate::load::{FollowerWait, Progress, RunRecord};
use crate::machine::{self, LimitError};
use crate::nodes::SharedCluster;
use crate::probe::PriorStarts;
use crate::sources::Edited;
use crate::start::{self, StartAttempts};
use labctl_clusters::{Backend, ClusterError, ClusterSpec};
use labctl_core::config::{Experiment, ExperimentName, FaultAction};
use labctl_core::data::{
    BackendFacts, FaultRow, Manifest, RunData, SCHEMA, Snapshot, WriteOutcome, command_line, config_sha256,
};
use labctl_core::model::{Micros, Quorum, TimeSpan, ignore_poison};
use labctl_systems::{System, limits};
use labctl_text::without_controls;

/// Follows a run on real nodes, for example to draw a progress bar.
pub trait RunObserver: Progress {
    /// Called when the run enters a stage, such as `starting the nodes`.
    fn stage(&self, _label: &'static str) {}

    /// Replaces [`Progress::write_done`] if the workload is generated on another machine.
    fn remote_write_done(&self, _outcome: WriteOutcome, _latency_us: TimeSpan) {}
}

/// The error of a run that must be repeated. No later cluster of its round overlaps another.
#[derive(Debug, thiserror::Error)]
#[error("the nodes' data changed while the next run started, so the clusters may share a store")]
pub(super) struct DataReplaced;

/// A run at one quorum on real nodes.
#[derive(Clone, Copy)]
pub(super) struct ClusterRun<'a> {
    pub name: &'a ExperimentName,
    /// The experiment at this quorum; see [`Experiment::at`].
    pub experiment: &'a Experiment,
    pub quorum: Quorum,
    pub system: &'a dyn System,
    pub backend: &'a dyn Backend,
    pub prior: &'a PriorStarts,
    pub turn: &'a Turn,
    /// The nodes that the previous run left running, if any.
    pub running: &'a Mutex<Option<SharedCluster>>,
    /// Whether to leave the nodes in `running` for the next run.
    pub keeps_nodes: bool,
    /// Receives warnings during the run.
    pub warn: fn(&str),
}

impl ClusterRun<'_> {
    /// Runs the workload and returns the data to save. The nodes are stopped even if the run fails. This needs a
    /// multi-threaded Tokio runtime, and blocks its thread during the workload. If no measurement follows, it leaves the
    /// nodes to `removals`.
    ///
    /// # Errors
    /// Fails if a node does not start or exits, if a resource limit is reached, or on cancellation.
    pub(super) async fn run(
        &self,
        removals: &Removals,
        observer: &dyn RunObserver,
        cancel: &CancellationToken,
    ) -> anyhow::Result<RunData> {
        let (started, wall) = (Timestamp::now(), Instant::now());
        let (cluster, measurement) = self.measure_on_first_start(observer, cancel).await?;
        let finished = Timestamp::now();
        let (turn, jobs) = (self.turn, self.turn.jobs());
        turn.may_stop().await;
        observer.stage("stopping the nodes");
        let is_interrupted =
            measurement.as_ref().is_err_and(|error| matches!(error.downcast_ref(), Some(ClusterError::Interrupted)));
        let mut logs = if is_interrupted { BTreeMap::new() } else { cluster.with(|cluster| cluster.logs()).await };
        let facts = cluster.with(|cluster| cluster.facts()).await;
        let mut released = Ok(());
        if turn.may_stop_in_background() && !self.keeps_nodes {
            removals.start(cluster);
        } else {
            released = self.release(cluster, measurement.as_ref().ok(), cancel).await;
        }
        // Check resource limits first, because hitting one may have caused any other error.
        let exhausted = measurement.as_ref().ok().and_then(|measurement| measurement.recorded.exhausted.as_ref());
        check_limits(self.system, &logs, exhausted)?;
        let mut measurement = measurement?;
        released?;
        ensure!(
            jobs.is_none() || !measurement.recorded.has_met_another_run,
            "the nodes hold values that a parallel run wrote, so the clusters share a store, such as a data file; omit \
             --jobs, or keep each node's files in `{{folder}}`"
        );
        if turn.was_released() {
            self.check_isolation(&measurement.recorded)?;
            // Later stalls may be due to the next run's start, and delay no message.
            let end_us = Micros::ZERO + measurement.recorded.load_us + TimeSpan::from(self.longest_delay());
            measurement.gaps.retain(|gap| gap.start_us < end_us);
        }
        add_notes(&mut logs, std::mem::take(&mut measurement.notes));
        let times = Times { started, finished, wall_us: TimeSpan::from(wall.elapsed()) };
        let manifest = manifest(self, facts, &measurement, &times, jobs)?;
        if measurement.recorded.has_lost_writes {
            self.prior.formation.record_loss();
        }
        Ok(measurement.recorded.into_run(manifest, logs))
    }

    /// Repeats a start that timed out, and one that the cluster of an earlier run may have prevented.
    async fn measure_on_first_start(
        &self,
        observer: &dyn RunObserver,
        cancel: &CancellationToken,
    ) -> anyhow::Result<(SharedCluster, anyhow::Result<Measurement>)> {
        let mut attempts = StartAttempts::new(self.turn.follows_a_run());
        loop {
            observer.stage("starting the nodes");
            let had_company = self.turn.has_company();
            let cluster = self.cluster()?;
            let mut measurement = self.start_and_measure(&cluster, observer, cancel).await;
            let Err(error) = &mut measurement else { return Ok((cluster, measurement)) };
            let may_be_blocked =
                had_company && !self.turn.has_begun_load() && !error.is::<Edited>() && !cancel.is_cancelled();
            if !may_be_blocked && !attempts.should_repeat(error) {
                if !self.turn.has_begun_load() {
                    measurement = measurement.map_err(|error| explain_start(error, self.experiment, self.backend));
                }
                return Ok((cluster, measurement));
            }
            cluster.stop().await?;
            if may_be_blocked {
                self.prior.formation.record_sharing();
                observer.stage("waiting for its turn");
                self.turn.await_earlier_runs().await;
            }
        }
    }

    /// Nodes can share a store that labctl cannot see, such as a database server, and the next cluster may empty it.
    fn check_isolation(&self, recorded: &RunRecord) -> Result<(), DataReplaced> {
        let has_shrunk = has_shrunk(&recorded.at_last_ack, &recorded.settled);
        if recorded.has_met_another_run || has_shrunk && self.experiment.faults.is_empty() {
            self.prior.formation.record_sharing();
            return Err(DataReplaced);
        }
        Ok(())
    }

    fn longest_delay(&self) -> Duration {
        self.experiment.network.longest_delay(self.experiment.followers.get())
    }

    /// The nodes of the previous run, or else a new cluster that has not been started.
    fn cluster(&self) -> anyhow::Result<SharedCluster> {
        if let Some(cluster) = ignore_poison(self.running.lock()).take() {
            return Ok(cluster);
        }
        let Self { name, experiment, quorum, system, .. } = *self;
        let (nodes, own_delays) = (system.nodes(experiment, quorum), system.capabilities().own_delays);
        let spec = ClusterSpec::new(name, experiment, quorum, nodes, system.dialer(), own_delays);
        Ok(SharedCluster::of_version(self.backend.cluster(spec)?, self.prior.sources.clone()))
    }

    async fn start_and_measure(
        &self,
        cluster: &SharedCluster,
        observer: &dyn RunObserver,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Measurement> {
        let endpoints = start::up(cluster, cancel).await?;
        let (name, experiment) = (self.name.clone(), self.experiment.clone());
        let run = MeasuredRun { name, experiment, quorum: self.quorum, endpoints };
        let may_measure = async {
            observer.stage("waiting for its turn");
            if self.prior.formation.has_shared() && self.turn.has_company() {
                self.turn.await_earlier_runs().await;
            }
            self.turn.may_measure().await;
        };
        let Some(driver) = cluster.with(|cluster| cluster.remote_driver()).await? else {
            let uses_own_files = self.backend.name() != "compose";
            let nodes = RunNodes {
                system: self.system,
                cluster,
                formation: &self.prior.formation,
                uses_own_files,
                schedule: Some(self),
            };
            return run.measure(nodes, Box::pin(may_measure), cancel, observer, self.warn);
        };
        let begin = Box::pin(async {
            may_measure.await;
            observer.load_begins();
        });
        remote::measure(&run, driver, cluster, begin, cancel, &|outcome, us| observer.remote_write_done(outcome, us))
            .await
    }

    /// Stops the nodes, unless the next run reuses them and they have recovered from this run's faults.
    async fn release(
        &self,
        cluster: SharedCluster,
        measurement: Option<&Measurement>,
        cancel: &CancellationToken,
    ) -> anyhow::Result<()> {
        if self.keeps_nodes
            && let Some(measurement) = measurement
            && cluster.recover(recovery_actions(self.experiment, &measurement.recorded.faults), cancel).await.is_ok()
        {
            *ignore_poison(self.running.lock()) = Some(cluster);
            return Ok(());
        }
        Ok(cluster.stop().await?)
    }
}

impl Scheduled for ClusterRun<'_> {
    fn awaits_followers(&self, wait: &FollowerWait) {
        self.turn
            .awaits_followers(wait, self.longest_delay(), || self.prior.are_isolated(self.experiment, self.backend));
    }

    fn must_yield(&self) -> bool {
        self.turn.must_yield()
    }
}

/// Whether a node has fewer entries than before. A total would hide that behind the late writes that other nodes receive.
fn has_shrunk(before: &Snapshot, after: &Snapshot) -> bool {
    before.iter().any(|(node, dump)| after.get(node).map_or(0, |later| later.store.len()) < dump.store.len())
}

/// Actions that undo the run's permanent faults.
fn recovery_actions(experiment: &Experiment, done: &[FaultRow]) -> Vec<FaultAction> {
    let mut actions = Vec::new();
    for fault in &experiment.faults {
        let is_done = done.iter().any(|row| row.node == fault.node && row.kind == fault.kind.event());
        if is_done && fault.until.is_none() {
            actions.push(fault.ending());
        }
    }
    actions
}

struct Times {
    started: Timestamp,
    finished: Timestamp,
    wall_us: TimeSpan,
}

/// Records the conditions of a run.
fn manifest(
    run: &ClusterRun<'_>,
    backend: BackendFacts,
    measurement: &Measurement,
    times: &Times,
    jobs: Option<NonZeroU32>,
) -> anyhow::Result<Manifest> {
    let (recorded, config) = (&measurement.recorded, run.experiment.clone());
    Ok(Manifest {
        schema: SCHEMA,
        experiment: run.name.clone(),
        quorum: run.quorum,
        config_sha256: config_sha256(&config).context("cannot write the configuration as JSON")?,
        seed: config.seed,
        config,
        system: Some(run.system.facts(run.experiment, measurement.version.clone())),
        backend,
        node_sha256: run.backend.node_sha256(),
        git: machine::git(),
        labctl_version: env!("CARGO_PKG_VERSION").to_owned(),
        build_profile: Some(machine::build_profile()),
        argv: command_line(),
        host: Some(measurement.host.clone()),
        started: Some(times.started.to_string()),
        finished: Some(times.finished.to_string()),
        load_us: recorded.load_us,
        settle_us: recorded.settle_us,
        quiet_us: recorded.quiet_us,
        settled: recorded.is_settled,
        wall_us: times.wall_us,
        trace_dropped: recorded.trace_dropped,
        absent_nodes: recorded.absent_nodes.clone(),
        unreadable: recorded.unreadable.clone(),
        run_token: recorded.run_token.clone(),
        held_before: recorded.held_before.clone(),
        reading: recorded.reading,
        jobs,
        load_cost: measurement.cost,
        gaps: measurement.gaps.clone(),
        leader_changes: measurement.leader_changes.clone(),
        clocks: recorded.clocks.clone(),
        sources: run.prior.sources.files(),
        integration_tests: None,
        project: None,
    })
}

/// Fails if labctl or a node hit a resource limit. The logs cover nodes that can no longer be queried.
fn check_limits(
    system: &dyn System,
    logs: &BTreeMap<String, Vec<u8>>,
    reported: Option<&(String, String)>,
) -> Result<(), LimitError> {
    if let Some(what) = limits::met() {
        return Err(LimitError::Met { who: "labctl".to_owned(), what: what.to_owned() });
    }
    if let Some((who, what)) = reported.cloned() {
        return Err(LimitError::Met { who, what });
    }
    for (node, log) in logs {
        if let Some(what) = system.limit_met(log) {
            return Err(LimitError::Met { who: node.clone(), what: without_controls(&what) });
        }
    }
    Ok(())
}

/// Adds the system's diagnostics to the logs, without replacing a log of the same name.
fn add_notes(logs: &mut BTreeMap<String, Vec<u8>>, notes: BTreeMap<String, String>) {
    for (name, text) in notes {
        logs.entry(name).or_insert_with(|| text.into_bytes());
    }
}

#[cfg(test)]
mod tests {
    use labctl_core::model::{NodeId, Role, StoreDump};

    use super::*;

    #[test]
    fn late_writes_on_a_follower_do_not_hide_an_emptied_leader() {
        let snapshot = |sizes: [usize; 2]| -> Snapshot {
            let dumps = sizes.map(|size| StoreDump {
                node: String::new(),
                role: Role::Follower,
                store: (0..size).map(|key| (key.to_string().into(), "v".into())).collect(),
                versions: BTreeMap::new(),
            });
            [NodeId::Leader, NodeId::Follower(0)].into_iter().zip(dumps).collect()
        };
        assert!(has_shrunk(&snapshot([3, 0]), &snapshot([0, 3])));
        assert!(!has_shrunk(&snapshot([3, 0]), &snapshot([3, 3])));
    }

    #[test]
    fn diagnostics_never_replace_a_log() {
        let mut logs = BTreeMap::from([("leader".to_owned(), b"starts".to_vec())]);
        let notes = [("leader", "info"), ("leader-info", "role:master")];
        add_notes(&mut logs, notes.map(|(name, text)| (name.to_owned(), text.to_owned())).into());
        assert_eq!((logs["leader"].as_slice(), logs["leader-info"].as_slice()), (&b"starts"[..], &b"role:master"[..]));
    }
}
