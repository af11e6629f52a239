//! The notices of `labctl run`: facts and advice that change neither a result nor the exit code.
//!
//! A remark is printed at the end of the command, where the user looks for the result. A note is printed at once.

use std::path::Path;

use labctl_core::config::ExperimentName;
use labctl_core::data::DataFolder;
use labctl_run::execute::Plan;

use super::terminal::Archived;
use super::{plan, unused_compose};
use crate::cli::{Run, Seed};
use crate::commands::{before, measure};
use crate::lab::{Lab, Results};
use crate::terminal::output::note;

/// Points out settings and files that will not have the effect that the user probably expects.
pub(super) fn about_plans(lab: &Lab, plans: &[Plan], default_plan: Option<&Plan>) {
    let paths = &lab.paths;
    for plan in plans {
        plan::warn_of_impossible_quorums(plan);
        lab.remark_on_similar_names(&plan.name);
        if let Some(line) = lab.experiment(&plan.name).and_then(|file| unused_compose::overridden(paths, &file, plan)) {
            lab.remark(line);
        }
    }
    for line in
        [unused_compose::edit(paths, plans), unused_compose::own_project(paths, default_plan)].into_iter().flatten()
    {
        lab.remark(line);
    }
}

pub(super) fn about_other_files(data: &Path) {
    if let Some(others) = DataFolder::at(data).other_files().filter(|names| names != measure::DIRECTORY) {
        note!("{} contains {others}, which labctl did not write and will not change", data.display());
    }
}

/// The user needs to know a seed that `--seed random` has drawn.
pub(super) fn about_seed(args: &Run, plans: &[Plan]) {
    if let Some(Seed::Drawn(seed)) = args.seed
        && plans.iter().any(|plan| plan.experiment.seed == seed)
    {
        note!("seed {seed}");
    }
}

/// `earlier` are the results of the experiment `default` before the command.
pub(super) fn about_archives(lab: &Lab, archives: &[Archived], default: &ExperimentName, earlier: Option<&Results>) {
    let paths = &lab.paths;
    for Archived { name, difference, path } in archives {
        let is_edit = name == default && lab.file.is_some() && earlier.is_some_and(Results::predates_edit);
        let cause = if is_edit { format!("{} was edited, so ", paths.config.display()) } else { String::new() };
        lab.remark(format!("{cause}the earlier results ({difference}) were archived in {}", path.display()));
        if let Some(suggestion) = before::suggestion(paths, path) {
            lab.remark(suggestion);
        }
    }
}
