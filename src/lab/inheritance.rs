//! Lets a command that adds to the lab continue with the flags of the saved runs.

use labctl_core::config::Config;
use labctl_core::data::DataFolder;
use labctl_core::programs::shell_word;

use super::Lab;
use super::advice::results;
use crate::cli::{ExperimentSelection, Run};
use crate::terminal::output::note;

/// The `typed` arguments, with the saved lab's flags for the settings that they omit. Prints those flags.
///
/// Call this once the typed arguments have chosen `config`. An inherited `--backend sim` could otherwise select the built-in
/// node instead of the user's.
pub(crate) fn with_inherited_flags(lab: &Lab, config: &Config, typed: &Run) -> Run {
    let mut args = typed.clone();
    if !typed.adds_to_runs() || !selects_only_the_lab(config, typed) {
        return args;
    }
    let Some(saved) = results(lab, &DataFolder::at(&lab.paths.data)) else { return args };
    let Some(planned) = saved.planned() else { return args };
    if saved.first.experiment != config.default || !saved.can_be_continued() {
        return args;
    }
    let mut inherited = Vec::new();
    for (flag, value) in saved.given_flags() {
        if planned.supply(flag, &mut args) {
            inherited.push(format!("{flag} {}", shell_word(&value)));
        }
    }
    if !inherited.is_empty() {
        note!("using the flags of the saved runs: {}", inherited.join(" "));
    }
    args
}

/// Only the default experiment has a record of its flags.
fn selects_only_the_lab(config: &Config, args: &Run) -> bool {
    match &args.experiment {
        None => true,
        Some(ExperimentSelection::Some(names)) => names.iter().all(|name| *name == config.default),
        Some(ExperimentSelection::All) => config.experiments.len() == 1,
    }
}
