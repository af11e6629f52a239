//! Runs an experiment once, without saving it.

use std::num::NonZeroU32;

use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::RunData;
use tokio_util::sync::CancellationToken;

use super::plan::Plan;
use super::schedule::Schedule;

/// Runs the experiment's quorums one after the other on its backend, and returns one run per quorum. Warnings go to the
/// `tracing` log. A [`Schedule`] can also repeat, save, resume and test experiments; its requirements apply here too.
///
/// # Errors
/// Fails if the system or the backend is unavailable, if a run fails, or on cancellation.
pub async fn run_experiment(
    name: &ExperimentName,
    experiment: &Experiment,
    cancel: &CancellationToken,
) -> anyhow::Result<Vec<RunData>> {
    let plan = Plan { jobs: Some(NonZeroU32::MIN), ..Plan::new(name.clone(), experiment.clone()) };
    let mut runs = Vec::new();
    Schedule::new(&[plan])?.run(&mut runs, cancel).await?;
    Ok(runs)
}
