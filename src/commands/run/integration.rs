//! Runs the assignment's integration tests after the measurements, and saves their results with the experiment.

use tokio_util::sync::CancellationToken;

use super::job::Job;
use crate::clusters::Backend;
use crate::commands::output::note;
use crate::conformance::IntegrationRun;
use crate::data::{DataError, ExperimentTests, IntegrationTests, TestOutcome};

/// Returns `None` if the tests do not apply or could not finish. The measurements are valid without them. With
/// `resume`, saved results are kept.
pub(super) async fn run_and_save(
    job: &Job,
    backend: &dyn Backend,
    resume: bool,
    cancel: &CancellationToken,
) -> Result<Option<IntegrationTests>, DataError> {
    if resume
        && let Some(saved) = ExperimentTests::read(&job.data).ok().flatten()
        && saved.apply_to(&job.conditions(backend))
    {
        return Ok(Some(saved.tests));
    }
    let tests = IntegrationRun::new(&job.name, &job.experiment, backend, cancel);
    let (Some(tests), Some(last)) = (tests, job.quorums.last()) else { return Ok(None) };
    if !backend.is_virtual_time() {
        note!("running the integration tests");
    }
    match tests.run_with_one_key().await {
        Ok((results, one_key)) => ExperimentTests::save(&job.data, *last, &results, one_key).map(|()| Some(results)),
        Err(_) if cancel.is_cancelled() => Ok(None),
        Err(error) => {
            note!("warning: the integration tests could not finish: {error:#}");
            Ok(None)
        }
    }
}

/// The number of tests that passed, followed by a line for each other test.
pub(super) fn result_lines(tests: &IntegrationTests) -> String {
    let passed = tests.with_outcome(TestOutcome::Passed).count();
    let mut text = format!("integration tests: {passed} of {} passed", tests.0.len());
    for result in &tests.0 {
        let label = match result.outcome {
            TestOutcome::Passed => continue,
            TestOutcome::Failed => "FAILED",
            TestOutcome::Inconclusive => "inconclusive",
            TestOutcome::NotApplicable => "does not apply",
        };
        text += &format!("\n  {label}: {}", result.test.requirement());
        if let Some(detail) = &result.detail {
            text += &format!("\n    {}", detail.replace(char::is_control, " "));
        }
    }
    text
}
