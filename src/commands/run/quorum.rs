//! One run at one quorum: starts the nodes, records the workload, and stops the nodes.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::Instant;

use anyhow::Context;
use jiff::Timestamp;
use labctl_run::machine::{self, LimitError};
use labctl_run::measure::{MeasuredRun, Measurement, Turn, Turns, remote};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::job::Job;
use super::progress::Bar;
use crate::clusters::{Backend, ClusterSpec};
use crate::commands::nodes::SharedCluster;
use crate::commands::output::note;
use crate::config::{Experiment, ExperimentName, Fault, FaultAction};
use crate::data::{BackendFacts, FaultRow, Manifest, RunData, SCHEMA, command_line, config_sha256};
use crate::load::Progress as _;
use crate::metrics::{MACHINE_SATURATED, faults_left_out};
use crate::model::{NodeId, Quorum, TimeSpan, ignore_poison};
use crate::sim::simulate_watched;
use crate::systems::{System, limits};

/// Waits until the run may start, runs the workload at one quorum, and returns the data to save. The cluster is stopped
/// if the run fails.
pub(super) async fn run_quorum(
    job: &Job,
    quorum: Quorum,
    backend: &dyn Backend,
    turn: Turn,
    cancel: &CancellationToken,
) -> anyhow::Result<RunData> {
    let experiment = &job.experiment.at(quorum);
    turn.may_start(cancel).await?;
    let bar = Bar::new(quorum, u64::from(experiment.workload.writes.get()));
    let run = match backend.is_virtual_time() {
        true => simulated(&job.name, experiment, quorum, bar, cancel).await,
        false => on_cluster(job, quorum, backend, bar, turn, cancel).await,
    }?;
    for step in faults_left_out(&run) {
        note!("W = {quorum}: skipped `{step}`, because the workload had already finished");
    }
    Ok(run)
}

/// Runs in virtual time on a blocking thread.
async fn simulated(
    name: &ExperimentName,
    experiment: &Experiment,
    quorum: Quorum,
    bar: Bar,
    cancel: &CancellationToken,
) -> anyhow::Result<RunData> {
    let (name, experiment, cancel) = (name.clone(), experiment.clone(), cancel.clone());
    let simulated = spawn_blocking(move || {
        let run = simulate_watched(&name, &experiment, quorum, &bar, &cancel);
        bar.finish();
        run
    });
    Ok(simulated.await.context("the simulation panicked")??)
}

/// Runs on real nodes.
async fn on_cluster(
    job: &Job,
    quorum: Quorum,
    backend: &dyn Backend,
    bar: Bar,
    turn: Turn,
    cancel: &CancellationToken,
) -> anyhow::Result<RunData> {
    let (started, wall) = (Timestamp::now(), Instant::now());
    bar.stage("starting the nodes");
    let running = ignore_poison(job.running.lock()).take();
    let cluster = running.map_or_else(|| cluster(job, quorum, backend), Ok)?;
    let measurement = load(job, quorum, &cluster, &turn, cancel, &bar).await;
    let finished = Timestamp::now();
    let (turns, jobs) = (turn.turns(), turn.jobs());
    drop(turn);
    turns.may_stop().await;
    bar.stage("stopping the nodes");
    let (mut logs, facts) = cluster.with(|cluster| (cluster.logs(), cluster.facts())).await;
    let is_kept = match &measurement {
        Ok(measurement) if job.keeps_nodes_after(quorum) => {
            let actions = recovery_actions(&job.experiment, &measurement.recorded.faults);
            cluster.recover(actions, cancel).await.is_ok()
        }
        _ => false,
    };
    let down = if is_kept {
        *ignore_poison(job.running.lock()) = Some(cluster);
        Ok(())
    } else {
        cluster.with(|cluster| cluster.down()).await
    };
    bar.finish();
    // Check resource limits first, because hitting one may have caused any other error.
    let exhausted = measurement.as_ref().ok().and_then(|measurement| measurement.recorded.exhausted.as_ref());
    check_limits(job.system.as_ref(), &logs, exhausted)?;
    let mut measurement = measurement?;
    down?;
    add_notes(&mut logs, std::mem::take(&mut measurement.notes));
    warn_about_noise(quorum, &measurement, &turns, job.experiment.workload.concurrency.get());
    let times = Times { started, finished, wall_us: TimeSpan::from(wall.elapsed()) };
    let manifest = manifest(job, quorum, (backend.node_sha256(), facts), &measurement, &times, jobs)?;
    Ok(measurement.recorded.into_run(manifest, logs))
}

/// Actions that undo the run's permanent faults.
fn recovery_actions(experiment: &Experiment, done: &[FaultRow]) -> Vec<FaultAction> {
    let is_done = |fault: &&Fault| done.iter().any(|row| row.node == fault.node && row.kind == fault.kind.event());
    let permanent = experiment.faults.iter().filter(|fault| fault.until.is_none()).filter(is_done);
    permanent.map(Fault::ending).collect()
}

/// Creates a run's cluster without starting it.
fn cluster(job: &Job, quorum: Quorum, backend: &dyn Backend) -> anyhow::Result<SharedCluster> {
    let (system, experiment) = (job.system.as_ref(), &job.experiment.at(quorum));
    let (nodes, own_delays) = (system.nodes(experiment, quorum), system.capabilities().own_delays);
    let spec = ClusterSpec::new(&job.name, experiment, quorum, nodes, system.dialer(), own_delays);
    Ok(SharedCluster::new(backend.cluster(spec)?))
}

async fn load(
    job: &Job,
    quorum: Quorum,
    cluster: &SharedCluster,
    turn: &Turn,
    cancel: &CancellationToken,
    bar: &Bar,
) -> anyhow::Result<Measurement> {
    let endpoints = cluster.up(cancel).await?;
    let run = MeasuredRun { name: job.name.clone(), experiment: job.experiment.at(quorum), quorum, endpoints };
    let may_measure = async {
        bar.stage("waiting for its turn");
        turn.may_measure().await;
    };
    match cluster.with(|cluster| cluster.remote_driver()).await? {
        None => run.measure(job.system.as_ref(), cluster, Box::pin(may_measure), cancel, bar, |text| note!("{text}")),
        Some(driver) => {
            let begin = Box::pin(async {
                may_measure.await;
                bar.load_begins();
            });
            remote::measure(&run, driver, cluster, begin, cancel, &|outcome, latency| bar.count(outcome, latency)).await
        }
    }
}

/// Warns about conditions that may have inflated latency, and about nodes that were not empty.
fn warn_about_noise(quorum: Quorum, measurement: &Measurement, turns: &Turns, concurrency: u32) {
    if !measurement.gaps.is_empty() {
        let length_us: TimeSpan = measurement.gaps.iter().map(|gap| gap.length_us).sum();
        note!(
            "W = {quorum}: labctl or this machine stalled during the run ({} ms in total); latencies may be \
             inflated",
            length_us.get() / 1_000
        );
    }
    if let Some(text) = not_empty(&measurement.recorded.held_before) {
        note!("W = {quorum}: {text}");
    }
    let busy = measurement.cost.and_then(|cost| cost.machine_busy).filter(|busy| *busy >= MACHINE_SATURATED);
    if let Some(busy) = busy.filter(|_| turns.should_warn_about_load()) {
        let fewer = match concurrency {
            1 => String::new(),
            many => format!("lower concurrency (`concurrency = {}`), or ", many.div_ceil(4)),
        };
        note!(
            "W = {quorum}: this machine was too busy for an accurate measurement ({:.0}% CPU utilization); \
             try {fewer}a machine with more CPU cores",
            busy * 100.0
        );
    }
}

struct Times {
    started: Timestamp,
    finished: Timestamp,
    wall_us: TimeSpan,
}

/// Records the conditions of a run. `node_sha256` is the hash of the node binary.
fn manifest(
    job: &Job,
    quorum: Quorum,
    (node_sha256, backend): (Option<String>, BackendFacts),
    measurement: &Measurement,
    times: &Times,
    jobs: Option<NonZeroU32>,
) -> anyhow::Result<Manifest> {
    let (recorded, config) = (&measurement.recorded, job.experiment.at(quorum));
    Ok(Manifest {
        schema: SCHEMA,
        experiment: job.name.clone(),
        quorum,
        config_sha256: config_sha256(&config).context("cannot write the configuration as JSON")?,
        seed: config.seed,
        config,
        system: Some(job.system.facts(measurement.version.clone())),
        backend,
        node_sha256,
        git: machine::git(),
        labctl_version: env!("CARGO_PKG_VERSION").to_owned(),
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
        sources: job.sources.clone(),
        integration_tests: None,
    })
}

/// Fails if labctl or a node hit a resource limit. The logs cover nodes that can no longer be queried.
fn check_limits(
    system: &dyn System,
    logs: &BTreeMap<String, Vec<u8>>,
    reported: Option<&(String, String)>,
) -> Result<(), LimitError> {
    let local = limits::met().map(|what| ("labctl".to_owned(), what.to_owned()));
    let logged = || logs.iter().find_map(|(node, log)| Some((node.clone(), system.limit_met(log)?)));
    local.or_else(|| reported.cloned()).or_else(logged).map_or(Ok(()), |(who, what)| Err(LimitError::Met { who, what }))
}

/// A warning if any node contained data before the first write.
fn not_empty(initial_entries: &BTreeMap<NodeId, u64>) -> Option<String> {
    let nodes: Vec<String> = initial_entries.iter().map(|(node, count)| format!("{node} {count}")).collect();
    let nodes = Some(nodes.join(", ")).filter(|nodes| !nodes.is_empty())?;
    Some(format!("the nodes were not empty before the first write (entries: {nodes}); those entries are ignored"))
}

/// Adds the system's diagnostics to the logs, without replacing a log of the same name.
fn add_notes(logs: &mut BTreeMap<String, Vec<u8>>, notes: BTreeMap<String, String>) {
    for (name, text) in notes {
        logs.entry(name).or_insert_with(|| text.into_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn diagnostics_never_replace_a_log() {
        let mut logs = BTreeMap::from([("leader".to_owned(), b"starts".to_vec())]);
        let notes = [("leader", "info"), ("leader-info", "role:master")];
        add_notes(&mut logs, notes.map(|(name, text)| (name.to_owned(), text.to_owned())).into());
        assert_eq!((logs["leader"].as_slice(), logs["leader-info"].as_slice()), (&b"starts"[..], &b"role:master"[..]));
    }

    #[test]
    fn non_empty_nodes_produce_one_warning() {
        let text = not_empty(&[(NodeId::Leader, 20), (NodeId::Follower(0), 19)].into());
        let expected =
            "the nodes were not empty before the first write (entries: leader 20, f1 19); those entries are ignored";
        assert_eq!((text.as_deref(), not_empty(&BTreeMap::new())), (Some(expected), None));
    }
}
