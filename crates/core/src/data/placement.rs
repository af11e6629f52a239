//! Decides which existing runs to replace or archive before new runs are saved.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

use super::aside::ArchiveRequest;
use super::conditions::Conditions;
use super::own_files::foreign_in_run;
use super::write::archive_reason;
use super::{DataError, DataFolder, ExperimentTests, Manifest, own_files, read};
use crate::collections::CollectBTree as _;
use crate::config::{Experiment, ExperimentName};
use crate::model::Quorum;
use crate::paths::list;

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
    /// Whether the integration tests belong to those runs, and are archived with them.
    has_other_tests: bool,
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
        let mut found = Self {
            folder: folder.path().to_owned(),
            replaced: Vec::new(),
            kept: Vec::new(),
            incompatible: Vec::new(),
            has_other_tests: false,
        };
        for path in quorums.iter().map(|quorum| folder.run(*quorum)) {
            if foreign_in_run(&path)?.is_none() || resume {
                continue;
            }
            if let Some(difference) = difference(&path, 1, name, conditions) {
                found.incompatible.push((path, difference));
            } else if let Some(why) = archive_reason(&path)? {
                found.kept.push((path, why));
            } else {
                found.replaced.push(path);
            }
        }
        let mut others = folder.runs()?;
        others.retain(|(quorum, _)| !quorums.contains(quorum));
        found.add_incompatible(others, 1, name, conditions);
        for round in folder.rounds()? {
            found.add_incompatible(round.runs()?, round.round_number(), name, conditions);
        }
        found.incompatible.sort();
        match ExperimentTests::read(folder) {
            Ok(None) => {}
            Ok(Some(tests)) => found.has_other_tests = difference_of(&tests.after_run, 1, name, conditions).is_some(),
            Err(_) => found.incompatible.push((ExperimentTests::path(folder), "the file cannot be read".to_owned())),
        }
        found.check_permissions()?;
        Ok(found)
    }

    /// Also archives the runs of every round whose W has been removed from the experiment.
    #[doc(hidden)]
    pub fn add_removed_quorums(&mut self, experiment: &Experiment) -> Result<(), DataError> {
        let first = DataFolder::at(&self.folder);
        for round in first.rounds()?.into_iter().chain([first]) {
            for (_, path) in round.runs()? {
                if let Ok(run) = read::manifest(&path)
                    && let Some(difference) = Conditions::removed_quorum(&run, experiment)
                    && self.incompatible.iter().all(|(known, _)| *known != path)
                {
                    self.incompatible.push((path, difference));
                }
            }
        }
        self.check_permissions()
    }

    fn add_incompatible(
        &mut self,
        runs: Vec<(Quorum, PathBuf)>,
        round: u32,
        name: &ExperimentName,
        conditions: &Conditions,
    ) {
        for (_, path) in runs {
            if let Some(difference) = difference(&path, round, name, conditions) {
                self.incompatible.push((path, difference));
            }
        }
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

    /// The notices to show before the runs start. Runs with other conditions get theirs when they have been archived.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if !self.replaced.is_empty() {
            notes.push(format!("{} will be replaced as each new run finishes", list(&self.replaced)));
        }
        for (path, why) in &self.kept {
            notes.push(format!("{} {why}; it will be archived when the new run finishes", path.display()));
        }
        notes
    }

    /// How the conditions of the runs to archive differ from the new ones.
    #[doc(hidden)]
    pub fn difference(&self) -> String {
        let distinct: BTreeSet<&str> = self.incompatible.iter().map(|(_, text)| text.as_str()).collect_btree();
        distinct.into_iter().collect::<Vec<_>>().join("; ")
    }

    /// Moves all runs with different conditions into one archive. Returns their former paths and the archive's path, or
    /// `None` if there is nothing to move.
    pub fn set_unlike_aside(&mut self) -> Result<Option<(String, PathBuf)>, DataError> {
        if self.incompatible.is_empty() {
            return Ok(None);
        }
        let paths: Vec<PathBuf> = self.incompatible.iter().map(|(path, _)| path.clone()).collect();
        let mut names: Vec<PathBuf> =
            paths.iter().filter_map(|path| Some(path.strip_prefix(&self.folder).ok()?.to_owned())).collect();
        let what = format!("{}: {}", list(&names), self.difference());
        if self.has_other_tests {
            names.push(own_files::TESTS_FILE.into());
        }
        if self.folder.join(DataFolder::FLAGS_FILE).is_file() {
            names.push(DataFolder::FLAGS_FILE.into());
        }
        let to = ArchiveRequest { folder: &self.folder, names: &names, is_own: true, what: &what }.set_aside()?;
        self.incompatible.clear();
        Ok(Some((list(&paths), to)))
    }
}

/// How the saved run at `path` differs from the new runs, which are in round 1 if `round` is a later one. An unreadable
/// run has no difference, because the commands that read it report it.
fn difference(path: &Path, round: u32, name: &ExperimentName, conditions: &Conditions) -> Option<String> {
    difference_of(&read::manifest(path).ok()?, round, name, conditions)
}

fn difference_of(manifest: &Manifest, round: u32, name: &ExperimentName, conditions: &Conditions) -> Option<String> {
    if manifest.experiment != *name {
        return Some(format!("experiment {} instead of {name}", manifest.experiment));
    }
    Some(Conditions::of(manifest).in_first_round(round, conditions).difference(conditions))
        .filter(|difference| !difference.is_empty())
}
