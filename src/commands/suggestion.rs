//! Completes the `labctl run` command that an error about missing runs suggests.

use std::path::Path;

use labctl_core::suggestion::Suggestion;

use super::experiments;
use crate::catalog;
use crate::commands::cli::Paths;
use crate::config::Experiment;
use crate::data::{DataError, DataFolder, RunData};
use crate::model::as_uniform_ms;

impl Paths {
    /// Adds the path options of this invocation to a command.
    pub(super) fn suggest(&self, command: Suggestion) -> Suggestion {
        command
            .path_unless("--config", &self.config, experiments::FILE)
            .path_unless("--data", &self.data, "data")
            .path_unless("--report", &self.report, "report")
    }
}

/// Adds the user's paths and the flags that the existing runs were made with. Without those flags, the suggested command
/// would archive the existing runs instead of completing them.
pub(super) fn complete_command(mut error: anyhow::Error, paths: &Paths) -> anyhow::Error {
    if let Some(DataError::NoRuns { path, command, .. }) = error.downcast_mut() {
        *command += &flags_of_existing_runs(path, command, paths).unwrap_or_default();
        let defaults = [("config", &paths.config, experiments::FILE), ("data", &paths.data, "data")];
        for (flag, path, _) in defaults.into_iter().filter(|(_, path, default)| *path != Path::new(default)) {
            *command += &format!(" --{flag} {}", path.display());
        }
    }
    error
}

/// The flags by which the runs in `folder` differ from their experiment, if `command` runs that experiment.
fn flags_of_existing_runs(folder: &Path, command: &str, paths: &Paths) -> Option<String> {
    let (_, run) = DataFolder::at(folder).runs().ok()?.into_iter().next()?;
    let manifest = RunData::load(&run).ok()?.manifest;
    let name = &manifest.experiment;
    if !command.ends_with(&format!("-e {name}")) {
        return None;
    }
    let defined =
        experiments::current_definition(paths, name).or_else(|| catalog::config().ok()?.experiments.remove(name))?;
    let implied = flags(&defined.at(manifest.quorum));
    Some(flags(&manifest.config).into_iter().filter(|flag| !implied.contains(flag)).collect())
}

/// Every setting that `labctl run` has a flag for, formatted as that flag.
fn flags(experiment: &Experiment) -> Vec<String> {
    let Experiment { backend, seed, followers, workload, network, .. } = experiment;
    let mut flags = vec![
        format!(" --backend {backend}"),
        format!(" --seed {seed}"),
        format!(" --followers {followers}"),
        format!(" --writes {}", workload.writes),
        format!(" --concurrency {}", workload.concurrency),
        format!(" --keys {}", workload.keys),
        format!(" --order {}", network.order),
        format!(" --link {}", experiment.link_order()),
    ];
    if let Some((min, max)) = as_uniform_ms(&network.delay) {
        flags.extend([format!(" --min-delay-ms {min}"), format!(" --max-delay-ms {max}")]);
    }
    flags
}
