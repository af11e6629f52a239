//! Decides which existing runs to replace or archive before new runs are saved.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

use super::aside::{ArchiveRequest, archive_reason, foreign_in_run, next_archive_path};
use super::{DataError, DataFolder, Manifest, read};
use crate::config::{BackendChoice, Experiment, ExperimentName};
use crate::model::Quorum;

/// The inputs that affect a run's results: seed, configuration, backend and node binary. The list of quorums, the
/// expectations and the read analysis settings are excluded.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Conditions {
    seed: u64,
    config: String,
    backend: String,
    node_sha256: Option<String>,
}

impl Conditions {
    /// The conditions of planned runs.
    pub fn new(experiment: &Experiment, backend: &str, node_sha256: Option<String>) -> Self {
        let defaults = Experiment::default();
        let relevant = Experiment {
            quorums: Vec::new(),
            seed: 0,
            backend: BackendChoice::Auto,
            expect: defaults.expect,
            reads: defaults.reads,
            ..experiment.common_config()
        };
        Self {
            seed: experiment.seed,
            // Serialization cannot fail, because the configuration was parsed from TOML or JSON.
            config: serde_json::to_string(&relevant).unwrap_or_default(),
            backend: backend.to_owned(),
            node_sha256,
        }
    }

    /// The conditions of a saved run.
    pub fn of(manifest: &Manifest) -> Self {
        Self::new(&manifest.config, &manifest.backend.name, manifest.node_sha256.clone())
    }

    /// Whether the conditions are equal apart from the seed, which differs between rounds.
    pub fn are_of_one_experiment(&self, other: &Self) -> bool {
        Self { seed: other.seed, ..self.clone() } == *other
    }

    /// Describes the differences, e.g. `seed 42 instead of 8, another configuration`.
    pub fn difference(&self, other: &Self) -> String {
        let mut differences = Vec::new();
        if self.seed != other.seed {
            differences.push(format!("seed {} instead of {}", self.seed, other.seed));
        }
        if self.config != other.config {
            differences.push("another configuration".to_owned());
        }
        if self.backend != other.backend {
            differences.push(format!("backend {} instead of {}", self.backend, other.backend));
        } else if self.node_sha256 != other.node_sha256 {
            differences.push("another node binary".to_owned());
        }
        differences.join(", ")
    }
}

/// The plan for existing runs in the output directory.
#[derive(Debug, PartialEq, Eq)]
pub struct Placement {
    folder: PathBuf,
    /// Runs with the same conditions, which the new runs replace.
    replaced: Vec<PathBuf>,
    /// Runs to archive when their replacement finishes, each with the reason.
    kept: Vec<(PathBuf, String)>,
    /// Runs to archive before the first new run is saved, each with the difference in conditions.
    incompatible: Vec<(PathBuf, String)>,
}

impl Placement {
    /// Inspects the directory in which the given runs will be saved. With `resume`, existing runs at these quorums are
    /// kept. Fails if a run's path is occupied by something else, or if an existing run cannot be moved.
    pub fn survey(
        folder: &DataFolder,
        name: &ExperimentName,
        quorums: &[Quorum],
        conditions: &Conditions,
        resume: bool,
    ) -> Result<Self, DataError> {
        let mut found =
            Self { folder: folder.path().to_owned(), replaced: Vec::new(), kept: Vec::new(), incompatible: Vec::new() };
        // A run that cannot be read is reported by the commands that read it.
        let difference = |path: &Path| {
            let manifest = read::manifest(path).ok()?;
            if manifest.experiment != *name {
                return Some(format!("experiment {} instead of {name}", manifest.experiment));
            }
            Some(Conditions::of(&manifest).difference(conditions)).filter(|difference| !difference.is_empty())
        };
        for path in quorums.iter().map(|quorum| folder.run(*quorum)) {
            if foreign_in_run(&path)?.is_none() || resume {
                continue;
            }
            if let Some(difference) = difference(&path) {
                found.incompatible.push((path, difference));
            } else if let Some(why) = archive_reason(&path)? {
                found.kept.push((path, why));
            } else {
                found.replaced.push(path);
            }
        }
        let mut others = folder.runs()?;
        others.retain(|(quorum, _)| !quorums.contains(quorum));
        for round in folder.rounds()? {
            others.extend(round.runs()?);
        }
        for (_, path) in others {
            if let Some(difference) = difference(&path) {
                found.incompatible.push((path, difference));
            }
        }
        found.incompatible.sort();
        found.check_permissions()?;
        Ok(found)
    }

    /// Fails early, before anything is measured, if an existing run cannot be moved or removed.
    fn check_permissions(&self) -> Result<(), DataError> {
        let others = self.kept.iter().chain(&self.incompatible).map(|(path, _)| path);
        for path in self.replaced.iter().chain(others) {
            // Removing a directory's entries requires write permission on the directory.
            for folder in
                ["", "at-last-ack", "logs"].map(|name| path.join(name)).iter().filter(|folder| folder.exists())
            {
                access(folder, Access::WRITE_OK | Access::EXEC_OK)
                    .map_err(|error| DataError::io(path, "replace this run")(error.into()))?;
            }
        }
        Ok(())
    }

    /// The notices to show before the runs start.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if !self.replaced.is_empty() {
            notes.push(format!("{} will be replaced as each new run finishes", list(&self.replaced)));
        }
        for (path, why) in &self.kept {
            notes.push(format!("{} {why}; it will be archived when the new run finishes", path.display()));
        }
        for difference in self.differences() {
            let matching = self.incompatible.iter().filter(|(_, other)| other == difference);
            let paths: Vec<PathBuf> = matching.map(|(path, _)| path.clone()).collect();
            notes.push(format!(
                "the conditions of {} differ from those of the new runs ({difference}); these results will be \
                 archived in {} when the first new run finishes. To keep the existing results in place, stop now and \
                 pass another folder to --data",
                list(&paths),
                next_archive_path(&self.folder).display(),
            ));
        }
        notes
    }

    fn differences(&self) -> BTreeSet<&String> {
        self.incompatible.iter().map(|(_, difference)| difference).collect()
    }

    /// Moves all runs with different conditions into one archive. Returns their former paths and the archive's path, or
    /// `None` if there is nothing to move.
    pub fn set_unlike_aside(&mut self) -> Result<Option<(String, PathBuf)>, DataError> {
        if self.incompatible.is_empty() {
            return Ok(None);
        }
        let differences = self.differences().into_iter().cloned().collect::<Vec<_>>().join("; ");
        let paths: Vec<PathBuf> = self.incompatible.iter().map(|(path, _)| path.clone()).collect();
        let names: Vec<PathBuf> =
            paths.iter().filter_map(|path| Some(path.strip_prefix(&self.folder).ok()?.to_owned())).collect();
        let what = format!("{}: {differences}", list(&names));
        let to = ArchiveRequest { folder: &self.folder, names: &names, is_own: true, what: &what }.set_aside()?;
        self.incompatible.clear();
        Ok(Some((list(&paths), to)))
    }
}

fn list(paths: &[PathBuf]) -> String {
    paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ")
}
