//! `labctl run all --grade`: runs the conformance checks after the measurements, and saves the grade with the runs.

use std::path::Path;

use anyhow::ensure;
use clap::ValueEnum as _;
use labctl_clusters::ClusterError;
use labctl_core::config::{BackendChoice, Config};
use labctl_core::data::{DataFolder, Manifest};
use labctl_grading::Grader;
use labctl_run::execute::{Plan, Round, Schedule};
use tokio_util::sync::CancellationToken;

use super::terminal::RoundResult;
use crate::cli::{Exit, Format, Run};
use crate::commands::conformance::{assignment, assignment_config, exit_code, print_node, seed_from_clock};
use crate::lab::Lab;
use crate::terminal::output::{note, note_once, say};

/// Refuses a command whose runs could not be graded, before they start.
pub(super) fn check_plans(plans: &[Plan]) -> anyhow::Result<()> {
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
pub(super) struct Grading<'a> {
    pub(super) lab: &'a Lab,
    pub(super) args: &'a Run,
    pub(super) config: &'a Config,
    /// The Compose file from which `config` was discovered.
    pub(super) compose_file: Option<&'a Path>,
    pub(super) cancel: &'a CancellationToken,
}

impl Grading<'_> {
    /// Adds each experiment's grade and its exit code to the result of its first round.
    pub(super) async fn grade_all(&self, schedule: &Schedule, results: &mut [RoundResult]) -> anyhow::Result<()> {
        for (round, result) in schedule.rounds().zip(results).filter(|(round, _)| round.number == 1) {
            self.grade(round, result).await?;
        }
        Ok(())
    }

    /// Checks the nodes as `labctl conformance NAME` does.
    async fn grade(&self, round: &Round, result: &mut RoundResult) -> anyhow::Result<()> {
        let Round { plan, sources, .. } = round;
        let Self { lab, args, config, compose_file, cancel } = *self;
        note!("grading experiment {} with the checks of `labctl conformance`", plan.name);
        let backend = BackendChoice::from_str(result.backend, false).ok();
        let unmapped = compose_file.map(|_| assignment_config(&lab.paths, &[])).transpose()?;
        let config = unmapped.as_ref().unwrap_or(config);
        let assignment = assignment(config, &lab.paths, plan.name.as_str(), backend)?;
        let grader =
            Grader { only: &[], seed: seed_from_clock(), deadline: None, notify: |text| note!("{text}"), cancel };
        let candidate = match compose_file {
            Some(file) => grader.lab(&assignment, file).await?,
            None => assignment.candidate(None, None)?,
        };
        if round.formation.has_lost_writes() {
            candidate.record_loss();
        }
        let grade = grader.grade(&candidate, sources, args.jobs.0).await?;
        if cancel.is_cancelled() {
            return Err(ClusterError::Interrupted.into());
        }
        if args.format == Format::Text {
            say!("");
            print_node(&grade, &config.marking, candidate.is_built_in());
        }
        let exit = exit_code(std::slice::from_ref(&grade), &config.marking);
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

fn all_manifests(data: &DataFolder) -> anyhow::Result<Vec<Manifest>> {
    let mut runs = data.manifests();
    runs.extend(data.rounds()?.iter().flat_map(DataFolder::manifests));
    Ok(runs)
}
