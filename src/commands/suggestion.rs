//! Adapts suggested commands to the user's paths and saved runs.

use std::path::Path;

use labctl_core::suggestion::Suggestion;

use super::experiments;
use super::rerun::Rerun;
use crate::commands::cli::Paths;
use crate::data::{DataError, DataFolder};
use crate::model::Quorum;

impl Paths {
    /// Adds the path options of this invocation to a command.
    pub(super) fn suggest(&self, command: Suggestion) -> Suggestion {
        command
            .path_unless("--config", &self.config, experiments::FILE)
            .path_unless("--data", &self.data, "data")
            .path_unless("--report", &self.report, "report")
    }
}

/// Completes an error about missing runs or files with the command that creates them.
pub(super) fn complete_command(mut error: anyhow::Error, paths: &Paths) -> anyhow::Error {
    match error.downcast_mut() {
        Some(DataError::NoRuns { path, what, command }) => {
            // The command has the form `labctl run QUORUMS [-e NAME]`, and its words need no quoting.
            let words: Vec<&str> = command.split(' ').collect();
            let name = words.get(4).copied();
            let missing = words.get(2).into_iter().flat_map(|list| list.split(','));
            let missing: Vec<Quorum> = missing.filter_map(|quorum| quorum.parse().ok()).collect();
            let rerun = Rerun::find(&DataFolder::at(&path), paths).filter(|rerun| name == Some(rerun.name.as_str()));
            let completed = match &rerun {
                Some(rerun) => rerun.completing(&missing),
                None => paths.suggest(Suggestion::new("run").arg("all").optional("-e", name)),
            };
            *command = completed.to_string();
            what.extend(rerun.and_then(|rerun| rerun.warning()));
        }
        Some(DataError::Missing { path, what }) if what == DataError::MISSING_FROM_RUN => {
            if let Some((folder, quorum)) = enclosing_run(path)
                && let Some(rerun) = Rerun::find(&DataFolder::at(folder), paths)
            {
                *what += &format!(": `{}`{}", rerun.replacing(quorum), rerun.warning().unwrap_or_default());
            }
        }
        _ => {}
    }
    error
}

/// The directory of the first round, and the quorum, of the run that contains `file`.
fn enclosing_run(file: &Path) -> Option<(&Path, Quorum)> {
    let (run, quorum) = file.ancestors().find_map(|run| {
        let quorum = run.file_name()?.to_str()?.strip_prefix('W')?.parse().ok()?;
        Some((run, quorum))
    })?;
    let folder = run.parent()?;
    Some((if DataFolder::at(folder).round_number() > 1 { folder.parent()?.parent()? } else { folder }, quorum))
}
