//! Shows the progress and the warnings of a run at one quorum.

use std::collections::BTreeMap;

use anyhow::Context;
use labctl_run::measure::{ClusterRun, Turn, Turns};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::job::Job;
use super::progress::Bar;
use crate::clusters::Backend;
use crate::commands::output::note;
use crate::config::{Experiment, ExperimentName};
use crate::data::{Manifest, RunData};
use crate::metrics::{MACHINE_SATURATED, faults_left_out};
use crate::model::{NodeId, Quorum, TimeSpan};
use crate::sim::simulate_watched;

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
    let bar = Bar::new(quorum, u64::from(experiment.workload.writes.get()), job.probe.clone());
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
    let turns = turn.turns();
    let run = ClusterRun {
        name: &job.name,
        experiment: &job.experiment.at(quorum),
        quorum,
        system: job.system.as_ref(),
        backend,
        sources: &job.sources,
        running: &job.running,
        keeps_nodes: job.keeps_nodes_after(quorum),
        warn: |text| note!("{text}"),
    };
    let data = run.run(turn, &bar, cancel).await;
    bar.finish();
    let data = data?;
    warn_about_noise(&data.manifest, &turns);
    Ok(data)
}

/// Warns about conditions that may have inflated latency, and about nodes that were not empty.
fn warn_about_noise(manifest: &Manifest, turns: &Turns) {
    let quorum = manifest.quorum;
    if !manifest.gaps.is_empty() {
        let length_us: TimeSpan = manifest.gaps.iter().map(|gap| gap.length_us).sum();
        note!(
            "W = {quorum}: labctl or this machine stalled during the run ({} ms in total); latencies may be \
             inflated",
            length_us.get() / 1_000
        );
    }
    if let Some(text) = not_empty(&manifest.held_before) {
        note!("W = {quorum}: {text}");
    }
    let busy = manifest.load_cost.and_then(|cost| cost.machine_busy).filter(|busy| *busy >= MACHINE_SATURATED);
    if let Some(busy) = busy.filter(|_| turns.should_warn_about_load()) {
        let fewer = match manifest.config.workload.concurrency.get() {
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

/// A warning if any node contained data before the first write.
fn not_empty(initial_entries: &BTreeMap<NodeId, u64>) -> Option<String> {
    let nodes: Vec<String> = initial_entries.iter().map(|(node, count)| format!("{node} {count}")).collect();
    let nodes = Some(nodes.join(", ")).filter(|nodes| !nodes.is_empty())?;
    Some(format!("the nodes were not empty before the first write (entries: {nodes}); those entries are ignored"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn non_empty_nodes_produce_one_warning() {
        let text = not_empty(&[(NodeId::Leader, 20), (NodeId::Follower(0), 19)].into());
        let expected =
            "the nodes were not empty before the first write (entries: leader 20, f1 19); those entries are ignored";
        assert_eq!((text.as_deref(), not_empty(&BTreeMap::new())), (Some(expected), None));
    }
}
