//! Runs the integration tests and the checks of a grade in the same lanes, so that their waits for lost writes overlap. Each
//! keeps its own nodes, seeds and verdicts.

use std::num::NonZeroU32;

use labctl_clusters::ClusterError;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::IntegrationTests;
use labctl_run::execute::AfterRuns;

use super::Grader;
use super::integration::measured_candidate;
use super::lanes::{Work, run_steps, stop_clusters};
use super::state::GradingRun;
use crate::candidate::Candidate;
use crate::checks::Check;
use crate::grade::Grade;

impl Grader<'_> {
    /// Tests the experiment that has just been measured, and grades `candidate`. Their clusters must be isolated.
    ///
    /// There is no grade if the candidate does not start and store a write, because the tests' nodes may be the cause, for
    /// example by holding a fixed port.
    ///
    /// # Errors
    /// In the cases of [`Self::grade`], and after any interruption.
    pub async fn test_and_grade(
        &self,
        name: &ExperimentName,
        experiment: &Experiment,
        AfterRuns { backend, prior, nodes }: AfterRuns,
        candidate: &Candidate,
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<(IntegrationTests, Option<Grade>)> {
        let measured = measured_candidate(name, experiment, &prior);
        let tests = GradingRun::for_tests(&measured, &prior, backend, self.cancel);
        let grading = GradingRun::new(candidate, &prior.sources, self.seed, self.notify, self.cancel.child_token());
        let checks: Vec<&Check> = self.checks().collect();
        let mut works = [Work::new(&tests), Work::new(&grading)];
        let result = async {
            tests.prepare_tests(&mut works[0], nodes).await?;
            let is_graded = grading.prepare_checks(&mut works[1], &checks).await?.is_none();
            for work in &mut works {
                work.make_way().await?;
            }
            if is_graded {
                run_steps(&mut works, jobs).await?;
            } else {
                works[1].main.stop_cluster().await?;
                run_steps(&mut works[..1], jobs).await?;
            }
            anyhow::Ok(is_graded)
        };
        let result = result.await;
        let stopped = stop_clusters(&mut works).await;
        if self.cancel.is_cancelled() {
            return Err(ClusterError::Interrupted.into());
        }
        let grade = if result? { Some(self.conclude(candidate, grading.reports(&checks))) } else { None };
        stopped.map(|()| (tests.test_results(experiment), grade))
    }
}
