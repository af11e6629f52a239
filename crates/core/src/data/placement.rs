//! Which runs can stand in one table, and what becomes of those that lie where new ones are to go.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

use super::aside::{Earlier, foreign_in_run, free_name, why_kept};
use super::{DataError, DataFolder, Manifest, read};
use crate::config::{BackendChoice, Experiment, ExperimentName};
use crate::model::Quorum;

/// The circumstances that bear on a run's figures: seed, configuration, backend and node binary.
/// Which quorums are planned, what is expected, and which reads are told of does not count.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Conditions {
    seed: u64,
    config: String,
    backend: String,
    node_sha256: Option<String>,
}

impl Conditions {
    /// The conditions of runs to come.
    pub fn new(experiment: &Experiment, backend: &str, node_sha256: Option<String>) -> Self {
        let lab = Experiment::default();
        let bearing = Experiment {
            quorums: Vec::new(),
            seed: 0,
            backend: BackendChoice::Auto,
            expect: lab.expect,
            reads: lab.reads,
            ..experiment.common_config()
        };
        Self {
            seed: experiment.seed,
            // A configuration was read from TOML or JSON: there is nothing in it that JSON cannot hold.
            config: serde_json::to_string(&bearing).unwrap_or_default(),
            backend: backend.to_owned(),
            node_sha256,
        }
    }

    /// The conditions of a run that was made.
    pub fn of(manifest: &Manifest) -> Self {
        Self::new(&manifest.config, &manifest.backend.name, manifest.node_sha256.clone())
    }

    /// Whether they are the same but for the seed: each round of an experiment has its own.
    pub fn are_of_one_experiment(&self, other: &Self) -> bool {
        Self { seed: other.seed, ..self.clone() } == *other
    }

    /// In what they differ from others, in words: `seed 42 instead of 8, another configuration`.
    pub fn difference(&self, other: &Self) -> String {
        let mut words = Vec::new();
        if self.seed != other.seed {
            words.push(format!("seed {} instead of {}", self.seed, other.seed));
        }
        if self.config != other.config {
            words.push("another configuration".to_owned());
        }
        if self.backend != other.backend {
            words.push(format!("backend {} instead of {}", self.backend, other.backend));
        } else if self.node_sha256 != other.node_sha256 {
            words.push("another node binary".to_owned());
        }
        words.join(", ")
    }
}

/// What new runs find in their folder.
#[derive(Debug, PartialEq, Eq)]
pub struct Placement {
    folder: PathBuf,
    /// Earlier runs that the new ones replace: they were made under the same conditions.
    replaced: Vec<PathBuf>,
    /// Runs that are set aside as soon as the new one is done, and why.
    kept: Vec<(PathBuf, String)>,
    /// Runs that are set aside before the first new one is there: where, and how their conditions differ.
    unlike: Vec<(PathBuf, String)>,
}

impl Placement {
    /// Looks at what lies where runs of an experiment at these quorums, under these conditions, will be saved. With `resume`
    /// runs that are there are kept. An error if something other than a run has a run's name, or a run could not be moved.
    pub fn survey(
        folder: &DataFolder,
        name: &ExperimentName,
        quorums: &[Quorum],
        conditions: &Conditions,
        resume: bool,
    ) -> Result<Self, DataError> {
        let mut found =
            Self { folder: folder.path().to_owned(), replaced: Vec::new(), kept: Vec::new(), unlike: Vec::new() };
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
                found.unlike.push((path, difference));
            } else if let Some(why) = why_kept(&path)? {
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
                found.unlike.push((path, difference));
            }
        }
        found.unlike.sort();
        found.check_permissions()?;
        Ok(found)
    }

    /// Finds out before the runs, not after them, that an earlier one could be neither moved nor removed.
    fn check_permissions(&self) -> Result<(), DataError> {
        let others = self.kept.iter().chain(&self.unlike).map(|(path, _)| path);
        for path in self.replaced.iter().chain(others) {
            // What is in a folder can be removed only by those who may write there.
            for folder in
                ["", "at-last-ack", "logs"].map(|name| path.join(name)).iter().filter(|folder| folder.exists())
            {
                access(folder, Access::WRITE_OK | Access::EXEC_OK)
                    .map_err(|error| DataError::io(path, "put a new run in its place")(error.into()))?;
            }
        }
        Ok(())
    }

    /// What a user is told before the runs start, a sentence each.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if !self.replaced.is_empty() {
            notes.push(format!("{} will be replaced, each as soon as its new run is done", list(&self.replaced)));
        }
        for (path, why) in &self.kept {
            notes.push(format!("{} {why}: it will be set aside once its new run is done", path.display()));
        }
        for difference in self.differences() {
            let of = self.unlike.iter().filter(|(_, other)| other == difference);
            let paths: Vec<PathBuf> = of.map(|(path, _)| path.clone()).collect();
            notes.push(format!(
                "{} {} made under other conditions ({difference}) and cannot stand in one table with the new runs: \
                 once the first of these is done, {} set aside in {}; to leave them where they are, stop now and give --data \
                 another folder",
                list(&paths),
                if paths.len() == 1 { "was" } else { "were" },
                if paths.len() == 1 { "it is" } else { "they are" },
                free_name(&self.folder).display(),
            ));
        }
        notes
    }

    fn differences(&self) -> BTreeSet<&String> {
        self.unlike.iter().map(|(_, difference)| difference).collect()
    }

    /// Sets the runs that were made under other conditions aside, all in one folder. Returns their paths and that folder;
    /// `None` if there are none, or not any more.
    pub fn set_unlike_aside(&mut self) -> Result<Option<(String, PathBuf)>, DataError> {
        if self.unlike.is_empty() {
            return Ok(None);
        }
        let differences = self.differences().into_iter().cloned().collect::<Vec<_>>().join("; ");
        let paths: Vec<PathBuf> = self.unlike.iter().map(|(path, _)| path.clone()).collect();
        let names: Vec<PathBuf> =
            paths.iter().filter_map(|path| Some(path.strip_prefix(&self.folder).ok()?.to_owned())).collect();
        let what = format!("{}: {differences}", list(&names));
        let to = Earlier { folder: &self.folder, names: &names, is_own: true, what: &what }.set_aside()?;
        self.unlike.clear();
        Ok(Some((list(&paths), to)))
    }
}

fn list(paths: &[PathBuf]) -> String {
    paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ")
}
