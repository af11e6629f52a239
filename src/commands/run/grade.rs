//! `labctl run all --grade`: runs the conformance checks after the measurements, and saves the grade with the runs.
//!
//! The checks run beside the integration tests, so that both wait for lost writes at the same time. An experiment that got
//! no grade there is graded after the last round.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use anyhow::ensure;
use clap::ValueEnum as _;
use futures_util::future::LocalBoxFuture;
use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{BackendChoice, Config, Experiment, ExperimentName};
use labctl_core::data::{DataFolder, IntegrationTests, Manifest};
use labctl_core::model::ignore_poison;
use labctl_grading::{AssignmentTests, Candidate, CheckVerdict, Grade, Grader, has_integration_tests, run_tests};
use labctl_run::execute::{AfterRuns, Plan, Round, Schedule, TestSuite};
use tokio_util::sync::CancellationToken;

use super::terminal::RoundResult;
use crate::cli::{Exit, Format, Run};
use crate::commands::conformance::{assignment, assignment_config, exit_code, print_result, seed_from_clock};
use crate::lab::Lab;
use crate::terminal::output::{note, note_once, say, wrapped};

/// Refuses a command whose runs could not be graded, before they start.
fn check_plans(plans: &[Plan]) -> anyhow::Result<()> {
    for plan in plans {
        ensure!(plan.tests.is_some(), "--grade needs a complete lab; pass `all` instead of a list of W");
        ensure!(
            plan.experiment.backend != BackendChoice::Sim,
            "--grade checks real nodes, but experiment {} is simulated; pass another --backend, or remove --grade",
            plan.name
        );
    }
    Ok(())
}

/// Grades the experiments of one command.
pub(super) struct Grading {
    lab: Arc<Lab>,
    /// The configuration of the assignment, which never has a discovered mapping.
    config: Config,
    /// The Compose file from which the measured configuration was discovered.
    compose_file: Option<PathBuf>,
    jobs: Option<NonZeroU32>,
    format: Format,
    /// The grades that were made beside the integration tests.
    early: Mutex<BTreeMap<ExperimentName, Grade>>,
}

impl Grading {
    /// Makes the grading the tests of `plans`, which requires it to last as long as the process.
    pub(super) fn attach(
        plans: &mut [Plan],
        lab: &Arc<Lab>,
        args: &Run,
        measured: &Config,
        compose_file: Option<&Path>,
    ) -> anyhow::Result<&'static Self> {
        check_plans(plans)?;
        let config = match compose_file {
            Some(_) => assignment_config(&lab.paths, &[])?,
            None => measured.clone(),
        };
        let grading: &Self = Box::leak(Box::new(Self {
            lab: Arc::clone(lab),
            config,
            compose_file: compose_file.map(Path::to_owned),
            jobs: args.jobs.0,
            format: args.format,
            early: Mutex::default(),
        }));
        for plan in plans {
            plan.tests = Some(grading);
        }
        Ok(grading)
    }

    /// Adds each experiment's grade and its exit code to the result of its first round.
    pub(super) async fn grade_all(
        &self,
        schedule: &Schedule,
        results: &mut [RoundResult],
        cancel: &CancellationToken,
    ) -> anyhow::Result<()> {
        for (round, result) in schedule.rounds().zip(results).filter(|(round, _)| round.number == 1) {
            let early = ignore_poison(self.early.lock()).remove(&round.plan.name);
            let grade = match early {
                Some(grade) => grade,
                None => self.grade(round, result.backend, &grader(cancel)).await?,
            };
            if cancel.is_cancelled() {
                return Err(ClusterError::Interrupted.into());
            }
            self.record(round, &grade, result)?;
        }
        Ok(())
    }

    async fn grade(&self, round: &Round, backend: &str, grader: &Grader<'_>) -> anyhow::Result<Grade> {
        let candidate = self.candidate(&round.plan.name, backend, round.formation.has_lost_writes(), grader).await?;
        grader.grade(&candidate, &round.sources, self.jobs).await
    }

    /// The nodes as `labctl conformance NAME` checks them.
    async fn candidate(
        &self,
        name: &ExperimentName,
        backend: &str,
        has_lost_writes: bool,
        grader: &Grader<'_>,
    ) -> anyhow::Result<Candidate> {
        note!("grading experiment {name} with the checks of `labctl conformance`");
        let backend = BackendChoice::from_str(backend, false).ok();
        let assignment = assignment(&self.config, &self.lab.paths, name.as_str(), backend)?;
        let candidate = match &self.compose_file {
            Some(file) => grader.lab(&assignment, file).await?,
            None => assignment.candidate(None, None)?,
        };
        if has_lost_writes {
            candidate.record_loss();
        }
        Ok(candidate)
    }

    async fn test_and_grade(
        &self,
        name: &ExperimentName,
        experiment: &Experiment,
        after: AfterRuns,
        cancel: &CancellationToken,
    ) -> anyhow::Result<IntegrationTests> {
        let grader = grader(cancel);
        let candidate = self.candidate(name, after.backend.name(), after.prior.formation.has_lost_writes(), &grader);
        // The tests do not depend on the grade, whose own attempt reports the error.
        let Ok(candidate) = candidate.await else { return run_tests(name, experiment, after, cancel).await };
        let (tests, grade) = grader.test_and_grade(name, experiment, after, &candidate, self.jobs).await?;
        ignore_poison(self.early.lock()).extend(grade.map(|grade| (name.clone(), grade)));
        Ok(tests)
    }

    /// Prints and saves a grade.
    fn record(&self, round: &Round, grade: &Grade, result: &mut RoundResult) -> anyhow::Result<()> {
        let Round { plan, sources, .. } = round;
        let config = &self.config;
        if self.format == Format::Text {
            print_passed(grade);
            print_result(grade, &config.marking, plan.experiment.system.is_built_in());
        }
        let exit = exit_code(std::slice::from_ref(grade), &config.marking);
        if exit != Exit::Success {
            result.exits.push(exit);
        }
        let Some(data) = &plan.data else { return Ok(()) };
        sources.remember(note_once);
        let settings = &plan.experiment.system.settings;
        let grade = grade.to_saved(&config.marking, &settings.secrets(), settings.folder());
        grade.clone().save(data, &Vec::from_iter(&all_manifests(data)?))?;
        result.grade = Some(grade);
        Ok(())
    }
}

impl TestSuite for Grading {
    fn reuses_nodes(&self, experiment: &Experiment, backend: &dyn Backend) -> bool {
        AssignmentTests.reuses_nodes(experiment, backend)
    }

    fn start<'a>(
        &'a self,
        name: &'a ExperimentName,
        experiment: &'a Experiment,
        after: AfterRuns,
        cancel: &'a CancellationToken,
    ) -> Option<LocalBoxFuture<'a, anyhow::Result<IntegrationTests>>> {
        let allows_two_clusters =
            after.prior.are_isolated(experiment, after.backend.as_ref()) && self.jobs.is_none_or(|jobs| jobs.get() > 1);
        if allows_two_clusters && has_integration_tests(experiment) {
            Some(Box::pin(self.test_and_grade(name, experiment, after, cancel)))
        } else {
            AssignmentTests.start(name, experiment, after, cancel)
        }
    }
}

fn grader(cancel: &CancellationToken) -> Grader<'_> {
    Grader { only: &[], seed: seed_from_clock(), deadline: None, notify: |text| note!("{text}"), cancel }
}

/// The report's details have the table of all checks, which `conformance` prints.
fn print_passed(grade: &Grade) {
    let passed = grade.report.checks.iter().filter(|check| check.verdict == CheckVerdict::Passes);
    let names = labctl_text::list(passed.map(|check| check.check));
    if !names.is_empty() {
        say!("\n{}", wrapped(&format!("passed: {names}")));
    }
}

fn all_manifests(data: &DataFolder) -> anyhow::Result<Vec<Manifest>> {
    let mut runs = data.manifests();
    runs.extend(data.rounds()?.iter().flat_map(DataFolder::manifests));
    Ok(runs)
}
