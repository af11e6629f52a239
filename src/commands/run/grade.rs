//! `labctl run all --grade`: runs the conformance checks after the measurements, and saves the grade with the runs.

use std::collections::BTreeSet;
use std::path::Path;
use std::slice;

use anyhow::ensure;
use clap::ValueEnum as _;
use labctl_core::config::{BackendChoice, Config};
use labctl_core::data::{DataFolder, Manifest};
use labctl_core::model::file_list;
use labctl_run::execute::{Plan, Schedule};
use labctl_run::sources::MissingFiles;
use tokio_util::sync::CancellationToken;

use super::terminal::RoundResult;
use crate::cli::{Exit, Run};
use crate::commands::conformance::MeasuredNodes;
use crate::lab::Lab;
use crate::terminal::output::note;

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
    pub(super) async fn grade_all(&self, plans: &[Plan], rounds: &mut [RoundResult]) -> anyhow::Result<()> {
        // The first rounds of all plans precede the others.
        for (plan, result) in plans.iter().zip(rounds) {
            self.grade(plan, result).await?;
        }
        Ok(())
    }

    async fn grade(&self, plan: &Plan, result: &mut RoundResult) -> anyhow::Result<()> {
        let Self { lab, args, config, compose_file, cancel } = *self;
        note!("grading experiment {} with the checks of `labctl conformance`", plan.name);
        let backend = BackendChoice::from_str(result.backend, false).ok();
        let nodes = MeasuredNodes { config, plan, compose_file, backend };
        let (grade, exit) = nodes.grade(&lab.paths, args.jobs, args.format, cancel).await?;
        if exit != Exit::Success {
            result.exits.push(exit);
        }
        let Some(data) = &plan.data else { return Ok(()) };
        let runs = all_manifests(data)?;
        let changed = changed_files(plan, &runs)?;
        if changed.is_empty() {
            grade.clone().save(data, &Vec::from_iter(&runs))?;
            result.grade = Some(grade);
        } else {
            result.exits.push(Exit::Incomplete);
            lab.remark(format!(
                "the grade was not saved, because {} changed after the measurements; repeat this command",
                file_list(&changed)
            ));
        }
        Ok(())
    }
}

fn all_manifests(data: &DataFolder) -> anyhow::Result<Vec<Manifest>> {
    let mut runs = data.manifests();
    runs.extend(data.rounds()?.iter().flat_map(DataFolder::manifests));
    Ok(runs)
}

/// A new schedule reads the project's files again.
fn changed_files(plan: &Plan, runs: &[Manifest]) -> anyhow::Result<BTreeSet<String>> {
    let mut changed = BTreeSet::new();
    if let Some(round) = Schedule::new(slice::from_ref(plan))?.rounds().next() {
        changed.extend(runs.iter().flat_map(|run| round.changes_since(run, MissingFiles::Count)));
    }
    Ok(changed)
}
