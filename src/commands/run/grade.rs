//! `labctl run all --grade`: runs the conformance checks after the measurements, and saves the grade with the runs.

use std::path::Path;

use anyhow::ensure;
use clap::ValueEnum as _;
use labctl_core::config::{BackendChoice, Config};
use labctl_core::data::{DataFolder, Manifest};
use labctl_run::execute::{Plan, Round, Schedule};
use tokio_util::sync::CancellationToken;

use super::terminal::RoundResult;
use crate::cli::{Exit, Run};
use crate::commands::conformance::MeasuredNodes;
use crate::lab::Lab;
use crate::terminal::output::{note, note_once};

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

    async fn grade(&self, round: &Round, result: &mut RoundResult) -> anyhow::Result<()> {
        let Round { plan, sources, .. } = round;
        let Self { lab, args, config, compose_file, cancel } = *self;
        note!("grading experiment {} with the checks of `labctl conformance`", plan.name);
        let backend = BackendChoice::from_str(result.backend, false).ok();
        let has_lost_writes = round.formation.has_lost_writes();
        let nodes = MeasuredNodes { config, plan, sources, has_lost_writes, compose_file, backend };
        let (grade, exit) = nodes.grade(&lab.paths, args.jobs, args.format, cancel).await?;
        if exit != Exit::Success {
            result.exits.push(exit);
        }
        let Some(data) = &plan.data else { return Ok(()) };
        sources.remember(note_once);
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
