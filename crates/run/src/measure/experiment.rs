//! Runs a whole experiment, for programs that use labctl as a library.

use std::sync::Mutex;

use tokio_util::sync::CancellationToken;

use super::life_cycle::{ClusterRun, RunObserver};
use super::turns::{Overlap, Turns};
use crate::load::Progress;
use crate::nodes::choose_backend;
use crate::sim::simulate_watched;
use crate::systems::system_of;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::{RunData, WriteRow};

/// Runs the experiment's quorums one after the other on its backend, and returns one run per quorum. This needs a
/// multi-threaded Tokio runtime. Warnings go to the `tracing` log.
///
/// Nodes and proxies are started from the running executable, so its `main` must first call `labctl::run_if_helper`.
///
/// # Errors
/// Fails if the system or the backend is unavailable, if a run fails, or on cancellation.
pub async fn run_experiment(
    name: &ExperimentName,
    experiment: &Experiment,
    cancel: &CancellationToken,
) -> anyhow::Result<Vec<RunData>> {
    let system = system_of(experiment)?;
    let nodes = experiment.quorums.first().map(|first| system.nodes(&experiment.at(*first), *first));
    let backend = choose_backend(system.as_ref(), experiment, &nodes.unwrap_or_default(), None, warn, cancel).await?;
    let mut runs = Vec::new();
    for &quorum in &experiment.quorums {
        let experiment = experiment.at(quorum);
        if backend.is_virtual_time() {
            let (name, cancel) = (name.clone(), cancel.clone());
            let simulation =
                tokio::task::spawn_blocking(move || simulate_watched(&name, &experiment, quorum, &Unobserved, &cancel));
            runs.push(simulation.await??);
            continue;
        }
        let run = ClusterRun {
            name,
            experiment: &experiment,
            quorum,
            system: system.as_ref(),
            backend: backend.as_ref(),
            sources: &[],
            running: &Mutex::default(),
            keeps_nodes: false,
            warn,
        };
        runs.push(run.run(Turns::new(Overlap::OneByOne).turn(0), &Unobserved, cancel).await?);
    }
    Ok(runs)
}

fn warn(text: &str) {
    tracing::warn!("{text}");
}

struct Unobserved;

impl Progress for Unobserved {
    fn write_done(&self, _: &WriteRow) {}

    fn settling(&self, _: u64) {}
}

impl RunObserver for Unobserved {}
