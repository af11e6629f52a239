//! Runs and saves the integration tests of a round.

use std::sync::Arc;

use labctl_clusters::Backend;
use labctl_core::data::{ExperimentTests, IntegrationTests};
use tokio_util::sync::CancellationToken;

use super::observer::Observer;
use super::plan::AfterRuns;
use super::round::Round;
use crate::sources::Edited;

/// Runs the integration tests after the first round and saves their results, unless the plan resumes and has them
/// already. Returns `None` if the tests do not apply or could not finish, because the measurements are valid without them.
pub(super) async fn run_tests<O: Observer>(
    round: &Round,
    backend: &Arc<dyn Backend>,
    cancel: &CancellationToken,
) -> anyhow::Result<Option<IntegrationTests>> {
    let plan = &round.plan;
    let (1, Some(suite), Some(&last)) = (round.number, plan.tests, plan.quorums.last()) else { return Ok(None) };
    if plan.resume
        && let Some(data) = &round.data
        && let Ok(Some(saved)) = ExperimentTests::read(data)
        && saved.apply_to(&round.conditions(backend.as_ref()))
        && round.sources.version().conflict_with(&saved.version).is_none()
    {
        return Ok(Some(saved.tests));
    }
    let nodes = round.resume_kept_nodes(cancel).await;
    let after = AfterRuns { backend: Arc::clone(backend), prior: round.prior_starts(), nodes };
    let Some(running) = suite.start(&plan.name, &round.experiment, after, cancel) else { return Ok(None) };
    if !backend.is_virtual_time() {
        O::note("running the integration tests");
    }
    match running.await {
        Ok(tests) => {
            round.sources.remember(O::backend_note);
            if let Some(data) = &round.data {
                ExperimentTests::save(data, last, &tests)?;
            }
            Ok(Some(tests))
        }
        Err(_) if cancel.is_cancelled() => Ok(None),
        Err(error) if error.is::<Edited>() => Err(error),
        Err(error) => {
            O::note(&format!("warning: the integration tests could not finish: {error:#}"));
            Ok(None)
        }
    }
}
