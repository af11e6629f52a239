//! One run: a fresh cluster at one quorum, loaded, recorded and taken down.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::Instant;

use anyhow::Context;
use jiff::Timestamp;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::job::Job;
use super::measure::{MeasuredRun, Measurement};
use super::progress::Bar;
use super::remote;
use super::turns::{Turn, Turns};
use crate::clusters::{Backend, ClusterSpec};
use crate::commands::machine::{self, LimitError};
use crate::commands::nodes::SharedCluster;
use crate::commands::output::note;
use crate::config::{Experiment, ExperimentName, Fault, FaultAction};
use crate::data::{BackendFacts, FaultRow, Manifest, RunData, SCHEMA, command_line, config_sha256};
use crate::metrics::{MACHINE_SATURATED, faults_left_out};
use crate::model::{NodeId, Quorum, TimeSpan, ignore_poison};
use crate::sim::simulate_watched;
use crate::systems::{System, limits};

/// Runs one quorum of an experiment, when its turn comes, and returns everything there is to keep of it. Whatever fails, the
/// cluster is down by then.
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
        note!("W = {quorum}: the load was over before `{step}`, which was left out");
    }
    Ok(run)
}

/// Runs in virtual time, on a thread of its own.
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

/// Runs on real nodes: starts them, loads them and stops them.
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
    let loaded = load(job, quorum, &cluster, &turn, cancel, &bar).await;
    let finished = Timestamp::now();
    let (turns, jobs) = (turn.turns(), turn.jobs());
    drop(turn);
    turns.may_stop().await;
    bar.stage("stopping the nodes");
    let (mut logs, facts) = cluster.with(|cluster| (cluster.logs(), cluster.facts())).await;
    let is_kept = match &loaded {
        Ok(loaded) if job.keeps_nodes_after(quorum) => {
            let left = broken_for_good(&job.experiment, &loaded.recorded.faults);
            cluster.mend(left, cancel).await.is_ok()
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
    // First, since it may be what is behind any other error.
    let exhausted = loaded.as_ref().ok().and_then(|loaded| loaded.recorded.exhausted.as_ref());
    check_limits(job.system.as_ref(), &logs, exhausted)?;
    let mut loaded = loaded?;
    down?;
    add_notes(&mut logs, std::mem::take(&mut loaded.notes));
    tell_disturbances(quorum, &loaded, &turns, job.experiment.workload.concurrency.get());
    let times = Times { started, finished, wall_us: TimeSpan::from(wall.elapsed()) };
    let manifest = manifest(job, quorum, (backend.node_sha256(), facts), &loaded, &times, jobs)?;
    Ok(loaded.recorded.into_run(manifest, logs))
}

/// What mends the nodes that the faults of a run have broken without an end.
fn broken_for_good(experiment: &Experiment, done: &[FaultRow]) -> Vec<FaultAction> {
    let is_done = |fault: &&Fault| done.iter().any(|row| row.node == fault.node && row.kind == fault.kind.event());
    let endless = experiment.faults.iter().filter(|fault| fault.until.is_none()).filter(is_done);
    endless.map(Fault::ending).collect()
}

/// The nodes of a run, not started yet.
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
    let may_measure = async || {
        bar.stage("waiting for its turn");
        turn.may_measure().await;
    };
    match cluster.with(|cluster| cluster.remote_driver()).await? {
        None => run.measure(job.system.as_ref(), cluster, may_measure(), cancel, bar),
        Some(driver) => remote::measure(&run, driver, cluster, may_measure, cancel, bar).await,
    }
}

/// Says what may have made latencies longer, and what nodes held before the run.
fn tell_disturbances(quorum: Quorum, loaded: &Measurement, turns: &Turns, concurrency: u32) {
    if !loaded.gaps.is_empty() {
        let length_us: TimeSpan = loaded.gaps.iter().map(|gap| gap.length_us).sum();
        note!(
            "W = {quorum}: labctl or this machine stood still during the run ({} ms in all): latencies may be too long",
            length_us.get() / 1_000
        );
    }
    if let Some(text) = not_empty(&loaded.recorded.held_before) {
        note!("W = {quorum}: {text}");
    }
    let busy = loaded.cost.and_then(|cost| cost.machine_busy).filter(|busy| *busy >= MACHINE_SATURATED);
    if let Some(busy) = busy.filter(|_| turns.tells_of_machine()) {
        let fewer = match concurrency {
            1 => String::new(),
            many => format!("fewer writes at a time (`concurrency = {}`), or ", many.div_ceil(4)),
        };
        note!(
            "W = {quorum}: this machine was too busy to tell what the system takes ({:.0} % of its processors' time): try {fewer}a \
             machine with more processors",
            busy * 100.0
        );
    }
}

struct Times {
    started: Timestamp,
    finished: Timestamp,
    wall_us: TimeSpan,
}

/// Under which conditions a run came about; `node_sha256` is the hash of the nodes' program.
fn manifest(
    job: &Job,
    quorum: Quorum,
    (node_sha256, backend): (Option<String>, BackendFacts),
    loaded: &Measurement,
    times: &Times,
    jobs: Option<NonZeroU32>,
) -> anyhow::Result<Manifest> {
    let (recorded, config) = (&loaded.recorded, job.experiment.at(quorum));
    Ok(Manifest {
        schema: SCHEMA,
        experiment: job.name.clone(),
        quorum,
        config_sha256: config_sha256(&config).context("cannot write the configuration as JSON")?,
        seed: config.seed,
        config,
        system: Some(job.system.facts(loaded.version.clone())),
        backend,
        node_sha256,
        git: machine::git(),
        labctl_version: env!("CARGO_PKG_VERSION").to_owned(),
        argv: command_line(),
        host: Some(loaded.host.clone()),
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
        load_cost: loaded.cost,
        gaps: loaded.gaps.clone(),
        leader_changes: loaded.leader_changes.clone(),
        clocks: recorded.clocks.clone(),
    })
}

/// Whether labctl or a process of the run met a limit of the machine: by what it says itself, or,
/// of one that can no longer be asked, by its log.
fn check_limits(
    system: &dyn System,
    logs: &BTreeMap<String, Vec<u8>>,
    told: Option<&(String, String)>,
) -> Result<(), LimitError> {
    let of_labctl = limits::met().map(|what| ("labctl".to_owned(), what.to_owned()));
    let logged = || logs.iter().find_map(|(node, log)| Some((node.clone(), system.limit_met(log)?)));
    of_labctl.or_else(|| told.cloned()).or_else(logged).map_or(Ok(()), |(who, what)| Err(LimitError::Met { who, what }))
}

/// That stores held something before the first write. `None` if they did not.
fn not_empty(held: &BTreeMap<NodeId, u64>) -> Option<String> {
    let nodes: Vec<String> = held.iter().map(|(node, count)| format!("{node} {count}")).collect();
    let nodes = Some(nodes.join(", ")).filter(|nodes| !nodes.is_empty())?;
    Some(format!("the nodes were not empty before the first write (entries: {nodes}); what was there is left out"))
}

/// Puts what a system says of itself beside the logs. What a node printed is worth more than a
/// note of the same name.
fn add_notes(logs: &mut BTreeMap<String, Vec<u8>>, notes: BTreeMap<String, String>) {
    for (name, text) in notes {
        logs.entry(name).or_insert_with(|| text.into_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_lie_beside_the_logs_and_replace_none() {
        let mut logs = BTreeMap::from([("leader".to_owned(), b"starts".to_vec())]);
        let notes = [("leader", "info"), ("leader-info", "role:master")];
        add_notes(&mut logs, notes.map(|(name, text)| (name.to_owned(), text.to_owned())).into());
        assert_eq!((logs["leader"].as_slice(), logs["leader-info"].as_slice()), (&b"starts"[..], &b"role:master"[..]));
    }

    #[test]
    fn stores_that_were_not_empty_are_told_in_one_line() {
        let text = not_empty(&[(NodeId::Leader, 20), (NodeId::Follower(0), 19)].into());
        let expected =
            "the nodes were not empty before the first write (entries: leader 20, f1 19); what was there is left out";
        assert_eq!((text.as_deref(), not_empty(&BTreeMap::new())), (Some(expected), None));
    }
}
