//! Runs experiments in virtual time, using the same node code, workload and recording as a real run. The result depends
//! only on the experiment and the quorum.

mod cluster;
mod error;
mod faulty;
#[cfg(test)]
mod tests;
mod virtual_time;

use std::sync::Arc;

use labctl_network::clock::Clock;
pub use labnode::follower::Follower;
use tokio_util::sync::CancellationToken;

use self::cluster::{SimCluster, direct};
pub use self::cluster::{SimSpec, can_simulate};
pub use self::error::SimError;
pub use self::faulty::SimulatedNodes;
use self::virtual_time::{captured, in_virtual_time, unless_cancelled};
use crate::load::{NoFaults, Progress, RunRecord, Unwatched, observe, record};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::{LEADER, Manifest, RunData, SCHEMA, config_sha256};
use labctl_core::model::{BackendFacts, Micros, NodeId, Quorum, TimeSpan, VIRTUAL_TIME};
use labctl_systems::System as _;
use labctl_systems::labnode::{LabNode, LabSession, VERSION};

/// Runs an experiment at one W in virtual time.
///
/// # Errors
/// Fails if a node rejects its configuration or does not respond. Returns `Interrupted` if `cancel` is cancelled.
pub fn simulate(
    name: &ExperimentName,
    experiment: &Experiment,
    quorum: Quorum,
    cancel: &CancellationToken,
) -> Result<RunData, SimError> {
    SimSpec::new(name, experiment, quorum).simulate(&Unwatched, cancel)
}

impl SimSpec {
    /// Like [`simulate`], with progress reporting. Records the leader's log too. Followers do not log anything.
    pub fn simulate(&self, progress: &dyn Progress, cancel: &CancellationToken) -> Result<RunData, SimError> {
        let (run, printed) = captured(|| in_virtual_time(async |clock| self.record(clock, progress, cancel).await));
        let mut run = run??;
        run.logs.insert(LEADER.to_owned(), printed);
        Ok(run)
    }

    async fn record(
        &self,
        clock: Clock,
        progress: &dyn Progress,
        cancel: &CancellationToken,
    ) -> Result<RunData, SimError> {
        let experiment = &self.experiment;
        let recorded = if experiment.faults.is_empty() {
            self.check_system()?;
            let client = SimCluster::new(self, clock, None, direct)?.client(self, clock);
            let session = LabSession::new(client, experiment, clock);
            unless_cancelled(record(&session, experiment, &NoFaults, &clock, progress), cancel).await?
        } else {
            let nodes = SimulatedNodes::new(self, clock)?;
            unless_cancelled(record(nodes.session(), experiment, &nodes, &clock, progress), cancel).await?
        };
        run_data(self, recorded, TimeSpan::new(clock.now_us()))
    }
}

/// Simulates a run without copying its traces, which reduces memory use to about 500 bytes per write. `read` receives
/// the run, the followers (which still hold their traces) and the start time on their clock.
pub fn simulate_and<T>(
    name: &ExperimentName,
    experiment: &Experiment,
    quorum: Quorum,
    cancel: &CancellationToken,
    read: impl FnOnce(&RunData, &[Arc<Follower>], Micros) -> T,
) -> Result<T, SimError> {
    let spec = SimSpec::new(name, experiment, quorum);
    // A follower normally records one arrival per write, but read repair adds more.
    let arrivals = (!experiment.clients.read_repair).then(|| experiment.workload.writes.get() as usize);
    let result = in_virtual_time(async |clock| {
        spec.check_system()?;
        let cluster = SimCluster::new(&spec, clock, arrivals, direct)?;
        let session = LabSession::new(cluster.client(&spec, clock), experiment, clock);
        let observed = observe(&session, experiment, &NoFaults, &clock, &Unwatched);
        let recorded = unless_cancelled(observed, cancel).await?;
        let start_us = recorded.start_us;
        let run = run_data(&spec, recorded, TimeSpan::new(clock.now_us()))?;
        Ok(read(&run, &cluster.followers, start_us))
    });
    result?
}

/// Adds a manifest to the record. The manifest omits host details and dates, so that it is reproducible.
fn run_data(spec: &SimSpec, recorded: RunRecord, wall_us: TimeSpan) -> Result<RunData, SimError> {
    let experiment = &spec.experiment;
    let config_sha256 = config_sha256(experiment).map_err(SimError::Configuration)?;
    let manifest = Manifest {
        schema: SCHEMA,
        experiment: spec.name.clone(),
        quorum: spec.quorum,
        config: experiment.clone(),
        config_sha256,
        seed: experiment.seed,
        system: Some(LabNode.facts(experiment, VERSION.to_owned())),
        backend: BackendFacts::named(VIRTUAL_TIME),
        labctl_version: env!("CARGO_PKG_VERSION").to_owned(),
        load_us: recorded.load_us,
        settle_us: recorded.settle_us,
        settled: recorded.is_settled,
        wall_us,
        trace_dropped: recorded.trace_dropped,
        absent_nodes: recorded.absent_nodes.clone(),
        unreadable: recorded.unreadable.clone(),
        reading: recorded.reading,
        ..Manifest::default()
    };
    let logs = NodeId::all(experiment.followers).map(|node| (node.to_string(), Vec::new())).collect_btree();
    Ok(recorded.into_run(manifest, logs))
}
