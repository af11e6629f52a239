//! Benchmark input: simulated runs with a fixed seed, identical on every machine.

use labctl_core::config::{Experiment, WriteCount};
use labctl_core::data::RunData;
use labctl_core::model::Quorum;
use labctl_run::sim::simulate;
use tokio_util::sync::CancellationToken;

/// The default experiment with this many writes.
pub(crate) fn lab(writes: u32) -> Experiment {
    let mut experiment = Experiment::default();
    experiment.workload.writes = WriteCount::constant(writes);
    experiment
}

/// A run of the experiment whose trace is complete.
pub(crate) fn simulated(experiment: &Experiment, quorum: Quorum) -> RunData {
    let name = "quorum".parse().unwrap();
    let run = simulate(&name, experiment, quorum, &CancellationToken::new()).unwrap();
    assert_eq!((run.writes.len(), run.manifest.trace_dropped), (experiment.workload.writes.get() as usize, 0));
    run
}
