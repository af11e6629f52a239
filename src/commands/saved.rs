//! Finds the saved experiments that `-e` selects, and prints the warnings about their runs.

use std::path::{Path, PathBuf};

use labctl_core::config::ExperimentName;
use labctl_core::data::{DataError, DataFolder, LeftOut, SavedExperiment};
use labctl_core::suggestion::Suggestion;

use crate::cli::{ExperimentSelection, Paths};
use crate::lab::{Lab, experiments};
use crate::terminal::output::note;

/// Prints every warning about the runs that have been read. A report has its own warning about changed code.
pub(super) fn warn(saved: &SavedExperiment<'_>) {
    warn_about_excluded(saved);
    if let Some(outdated) = saved.outdated_runs() {
        note!("warning: {}: {outdated}", saved.folder.path().display());
    }
}

/// Warns about excluded runs.
pub(super) fn warn_about_excluded(saved: &SavedExperiment<'_>) {
    for left_out in &saved.left_out {
        match left_out {
            LeftOut::Round(round) => note!(
                "{} is excluded: its conditions differ from those of the first round",
                saved.folder.round(*round).path().display()
            ),
            runs => note!("In {} {runs}", saved.folder.path().display()),
        }
    }
}

/// The notice of a command that ignores the later rounds, without a full stop. `None` if there are none.
pub(super) fn first_round_notice(saved: &SavedExperiment<'_>) -> Option<String> {
    match saved.round_count() {
        1 => None,
        rounds => {
            Some(format!("These results cover only the first of {rounds} rounds in {}", saved.folder.path().display()))
        }
    }
}

/// The directory of the report on the experiment `name`, whose runs are in `data`.
pub(super) fn report_folder(paths: &Paths, name: &ExperimentName, data: &DataFolder) -> PathBuf {
    if data.path() == paths.data { paths.report.clone() } else { paths.report.join(name.as_str()) }
}

/// The experiments that `-e` selects, or by default the one that is stored directly in the data directory.
pub(super) fn select(
    lab: &Lab,
    selection: Option<&ExperimentSelection>,
) -> Result<Vec<SavedExperiment<'static>>, DataError> {
    let paths = &lab.paths;
    let root = &paths.data;
    let found = DataFolder::experiments(root)?;
    let chosen: Vec<_> = match selection {
        None => found.iter().filter(|(_, folder)| folder.path() == root).cloned().collect(),
        Some(ExperimentSelection::All) => found.clone(),
        Some(ExperimentSelection::Some(wanted)) => {
            let folders_of = |name: &ExperimentName| {
                let matching: Vec<_> = found.iter().filter(|(found, _)| found == name).cloned().collect();
                if matching.is_empty() {
                    Err(no_runs(paths, Some(name.as_str()), found.is_empty()))
                } else {
                    Ok(matching)
                }
            };
            wanted.iter().map(folders_of).collect::<Result<Vec<_>, _>>()?.concat()
        }
    };
    if chosen.is_empty() {
        return Err(no_runs(paths, selection.map(|_| "all"), found.is_empty()));
    }
    chosen.iter().flat_map(|(_, folder)| folder.misnamed()).for_each(|sentence| note!("{sentence}"));
    let mut all = Vec::new();
    for (name, folder) in chosen {
        lab.declare(all.push_mut(SavedExperiment::load(name, folder)?));
    }
    Ok(all)
}

/// The error for a data directory without runs of the `selected` experiment. It has none of any other if it `is_empty`.
fn no_runs(paths: &Paths, selected: Option<&str>, is_empty: bool) -> DataError {
    let path = paths.data.clone();
    let what = match selected {
        None | Some("all") => "there are no runs here".to_owned(),
        Some(name) => format!("there are no runs of experiment {name} here"),
    };
    match DataFolder::at(&path).elsewhere(true) {
        Some(what) if selected.is_none() || is_empty => DataError::Missing { path, what },
        // The user is in the wrong directory, where a run would start a second lab.
        _ if experiments::parent_lab(paths).is_some() => DataError::Missing { path, what },
        _ => {
            let command = paths.suggest(Suggestion::new("run").arg("all").optional("-e", selected));
            DataError::NoRuns { path, what, command: command.to_string() }
        }
    }
}

/// The experiment whose runs are stored directly in `folder`.
pub(super) fn in_folder(folder: &Path) -> Result<SavedExperiment<'static>, DataError> {
    let found = DataFolder::experiments(folder)?.into_iter().find(|(_, found)| found.path() == folder);
    let Some((name, folder)) = found else {
        let advice = "there are no runs here; pass a folder that contains W1, W2, ...";
        let what = DataFolder::at(folder).elsewhere(false).unwrap_or_else(|| advice.to_owned());
        return Err(DataError::Missing { path: folder.to_owned(), what });
    };
    SavedExperiment::load(name, folder)
}
