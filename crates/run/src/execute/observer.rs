//! The events that the loop reports to its caller.

use std::path::{Path, PathBuf};

use labctl_clusters::Backend;
use labctl_core::data::{IntegrationTests, Manifest, RunData};
use labctl_core::model::Quorum;

use super::cluster_run::RunObserver;
use super::round::Round;
use crate::load::Unwatched;

/// A run that has been measured and saved, or kept from an earlier command.
#[non_exhaustive]
pub struct FinishedRun {
    pub data: RunData,
    /// The run's directory, if the plan has a data directory.
    pub path: Option<PathBuf>,
    /// Whether the run was loaded because the plan resumes.
    pub is_kept: bool,
}

/// Receives the results and the progress of a [`Schedule`](super::Schedule), in order.
pub trait Observer {
    fn run_finished(&mut self, round: &Round, run: FinishedRun);

    /// Receives a message for the user. It has no receiver, because any thread may call it.
    fn note(text: &str) {
        tracing::warn!("{text}");
    }

    /// Receives a message about the backend, which later rounds may repeat.
    fn backend_note(text: &str) {
        Self::note(text);
    }

    /// Names the step that the loop would finish after an interruption, such as `saving the run`.
    fn activity(&mut self, _doing: &'static str) {}

    /// Called when the backend is ready.
    fn round_begins(&mut self, _round: &Round, _backend: &dyn Backend) {}

    /// Returns the receiver of one run's progress. It is dropped when the run ends.
    fn progress(&mut self, _round: &Round, _quorum: Quorum) -> Box<dyn RunObserver> {
        Box::new(Unwatched)
    }

    /// The directory of the report that must be archived together with these earlier `runs`, if there is one.
    ///
    /// # Errors
    /// An error ends the schedule, and leaves the runs in place.
    fn report_to_archive(&mut self, _round: &Round, _runs: &[Manifest]) -> anyhow::Result<Option<PathBuf>> {
        Ok(None)
    }

    /// Called when that report has been moved to `archive`.
    fn report_archived(&mut self, _round: &Round, _archive: &Path) {}

    /// Called when earlier results, which differ as `difference` describes, have been moved to `archive`.
    fn archived(&mut self, difference: &str, archive: &Path) {
        Self::note(&format!("moved previous results to {} ({difference})", archive.display()));
    }

    /// `tests` is present if the integration tests followed this round.
    fn round_finished(&mut self, _round: &Round, _tests: Option<IntegrationTests>) {}
}

/// Collects the runs of every round. Their manifests receive the integration tests, as those of saved runs do.
impl Observer for Vec<RunData> {
    fn run_finished(&mut self, _: &Round, run: FinishedRun) {
        self.push(run.data);
    }

    fn round_finished(&mut self, round: &Round, tests: Option<IntegrationTests>) {
        let Some(tests) = tests else { return };
        for run in self.iter_mut().filter(|run| run.round == round.number && run.manifest.experiment == round.plan.name)
        {
            run.manifest.integration_tests = Some(tests.clone());
        }
    }
}

impl RunObserver for Unwatched {}
