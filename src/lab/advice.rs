//! The lines with which `run`, `check-consistency` and `report` end: the remarks that a command has collected, and then
//! the [`State`] of the lab.

use std::path::Path;

use labctl_core::data::{DataError, DataFolder, SavedExperiment};
use labctl_core::model::Quorum;
use labctl_core::paths::resolve;
use labctl_run::execute::Plan;
use labctl_run::sources::Edited;

use super::{Invocation, Lab, Planned, Results, State, remember_flags};
use super::{closing, experiments};
use crate::cli::{Exit, Paths};
use crate::exit;

/// Runs a command that works from saved data, and then prints the closing lines.
pub(crate) fn with<T>(paths: &Paths, command: impl FnOnce(&Lab) -> anyhow::Result<T>) -> anyhow::Result<T> {
    let lab = Lab::read(paths);
    let result = command(&lab);
    advise(&lab, state_after_damage(&lab, &result).as_slice());
    lab.close(result)
}

/// Adds the state of each experiment to the closing lines, and returns those states.
pub(crate) fn compare(lab: &Lab, all: &[SavedExperiment<'_>]) -> Vec<State> {
    let mut states = Vec::new();
    // The default experiment is loaded first, and only the last state gets a command.
    for saved in all.iter().rev() {
        lab.remark_on_similar_names(&saved.name);
        states.extend(state(lab, &saved.folder, Invocation::Read));
    }
    advise(lab, &states);
    states
}

pub(crate) fn results(lab: &Lab, folder: &DataFolder) -> Option<Results> {
    Results::read(folder, |run| lab.definition(&run.experiment, &run.config, folder))
}

/// Ends a run of the default experiment, which found the `earlier` results. Records its flags if it `has_saved` a run.
pub(crate) fn end_run(
    lab: &Lab,
    plan: &Plan,
    earlier: Option<&Results>,
    has_saved: bool,
    result: anyhow::Result<Exit>,
) -> anyhow::Result<Exit> {
    let folder = DataFolder::at(&lab.paths.data);
    let Some(definition) = lab.definition(&plan.name, &plan.experiment, &folder) else { return result };
    let Some(&quorum) = plan.quorums.first() else { return result };
    let planned = Planned::new(&plan.name, &definition.experiment, &plan.experiment.at(quorum), quorum);
    let remembered = if has_saved { remember_flags(&folder, &planned) } else { Ok(()) };
    let is_interrupted = result.as_ref().is_err_and(|error| exit::code(error) == Exit::Interrupted);
    let state = match state_after_damage(lab, &result) {
        // That error names the command to repeat.
        _ if result.as_ref().is_err_and(anyhow::Error::is::<Edited>) => None,
        None if has_saved => state(lab, &folder, Invocation::of_run(plan, earlier)),
        None if is_interrupted && earlier.is_some() => state(lab, &folder, Invocation::Read),
        None if is_interrupted => Some(State::without_runs(&definition, planned, plan.rounds)),
        // Any other error before the first saved run has its own advice.
        state => state,
    };
    advise(lab, state.as_slice());
    result.and_then(|exit| remembered.map(|()| exit))
}

fn state(lab: &Lab, folder: &DataFolder, invocation: Invocation) -> Option<State> {
    let Paths { config, data, .. } = &lab.paths;
    let is_beside_file =
        config.ends_with(experiments::FILE) && resolve(data) == resolve(&config.with_file_name("data"));
    let is_lab = folder.path() == data && (data == Path::new("data") || is_beside_file);
    State::of(if is_lab { lab.file.as_ref() } else { None }, &results(lab, folder)?, invocation)
}

fn advise(lab: &Lab, states: &[State]) {
    for (index, state) in states.iter().enumerate() {
        lab.remark(closing::line(&lab.paths, state, index + 1 == states.len()));
    }
}

/// The state of the experiment whose run lacks a file, if the command failed for that reason.
fn state_after_damage<T>(lab: &Lab, result: &anyhow::Result<T>) -> Option<State> {
    let DataError::Missing { path, .. } = result.as_ref().err()?.downcast_ref()? else { return None };
    let (folder, quorum) = path.ancestors().skip(1).find_map(|run| {
        let quorum: Quorum = run.file_name()?.to_str()?.strip_prefix('W')?.parse().ok()?;
        Some((run.parent()?, quorum))
    })?;
    let first_round = if DataFolder::at(folder).round_number() > 1 { folder.parent()?.parent()? } else { folder };
    state(lab, &DataFolder::at(first_round), Invocation::FoundDamage(quorum))
}
