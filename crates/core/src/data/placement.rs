//! Decides which existing runs to replace or archive before new runs are saved.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

use super::conditions::Conditions;
use super::own_files::foreign_in_run;
use super::write::archive_reason;
use super::{DataError, DataFolder, ExperimentTests, LabArchive, Manifest, own_files, read};
use crate::collections::CollectBTree as _;
use crate::config::{Experiment, ExperimentName};
use crate::model::{Quorum, file_list};
use crate::paths::list;

/// The facts about the planned runs with which existing runs are compared.
#[derive(Clone, Copy)]
pub struct NewRuns<'a> {
    pub name: &'a ExperimentName,
    pub conditions: &'a Conditions,
    /// The files of the user's node that have changed since a run was made.
    pub changes_since: &'a dyn Fn(&Manifest) -> BTreeSet<String>,
}

impl NewRuns<'_> {
    /// How the saved run at `path` differs. An unreadable run has no difference, because the commands that read it report it.
    fn difference_at(self, path: &Path, round: u32) -> Option<String> {
        self.difference(&read::manifest(path).ok()?, round)
    }

    /// The new runs are in round 1 if `round` is a later one.
    fn difference(self, run: &Manifest, round: u32) -> Option<String> {
        if run.experiment != *self.name {
            return Some(format!("experiment {} instead of {}", run.experiment, self.name));
        }
        let mut differences =
            vec![Conditions::of(run).in_first_round(round, self.conditions).difference(self.conditions)];
        let changed = (self.changes_since)(run);
        if !changed.is_empty() {
            differences.push(format!("another version of {}", file_list(&changed)));
        }
        differences.retain(|difference| !difference.is_empty());
        if differences.is_empty() { None } else { Some(differences.join(", ")) }
    }
}

/// The plan for existing runs in the output directory.
#[derive(Debug, PartialEq, Eq)]
pub struct Placement {
    folder: PathBuf,
    /// Runs with the same conditions and code, which the new runs replace.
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
    pub fn survey(folder: &DataFolder, quorums: &[Quorum], new: NewRuns<'_>, resume: bool) -> Result<Self, DataError> {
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
            if let Some(difference) = new.difference_at(&path, 1) {
                found.incompatible.push((path, difference));
            } else if let Some(why) = archive_reason(&path)? {
                found.kept.push((path, why));
            } else {
                found.replaced.push(path);
            }
        }
        let mut others = folder.runs()?;
        others.retain(|(quorum, _)| !quorums.contains(quorum));
        found.add_incompatible(others, 1, new);
        for round in folder.rounds()? {
            found.add_incompatible(round.runs()?, round.round_number(), new);
        }
        found.incompatible.sort();
        match ExperimentTests::read(folder) {
            Ok(None) => {}
            Ok(Some(tests)) => found.has_other_tests = new.difference(&tests.tested_run(), 1).is_some(),
            Err(_) => found.incompatible.push((ExperimentTests::path(folder), "the file cannot be read".to_owned())),
        }
        found.check_permissions()?;
        Ok(found)
    }

    /// Also archives the runs of every round whose W has been removed from the experiment.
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

    fn add_incompatible(&mut self, runs: Vec<(Quorum, PathBuf)>, round: u32, new: NewRuns<'_>) {
        for (_, path) in runs {
            if let Some(difference) = new.difference_at(&path, round) {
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
    pub fn difference(&self) -> String {
        let distinct: BTreeSet<&str> = self.incompatible.iter().map(|(_, text)| text.as_str()).collect_btree();
        distinct.into_iter().collect::<Vec<_>>().join("; ")
    }

    /// The manifests of the runs to archive, or `None` if there is nothing to archive.
    pub fn unlike_runs(&self) -> Option<Vec<Manifest>> {
        let manifests = self.incompatible.iter().filter_map(|(path, _)| read::manifest(path).ok());
        if self.incompatible.is_empty() { None } else { Some(manifests.collect()) }
    }

    /// Moves all [unlike runs](Self::unlike_runs) into one archive, and their `report` into another.
    pub fn set_unlike_aside(&mut self, report: Option<&Path>) -> Result<LabArchive, DataError> {
        let paths = self.incompatible.iter().filter_map(|(path, _)| path.strip_prefix(&self.folder).ok());
        let mut names: Vec<PathBuf> = paths.map(Path::to_owned).collect();
        let what = format!("{}: {}", list(&names), self.difference());
        if self.has_other_tests {
            names.push(own_files::TESTS_FILE.into());
        }
        for name in [DataFolder::FLAGS_FILE, own_files::GRADE_FILE] {
            if self.folder.join(name).is_file() {
                names.push(name.into());
            }
        }
        // Removing one W from the experiment leaves the comparison valid for the others.
        let runs = DataFolder::at(&self.folder).runs()?;
        let archives_all = runs.iter().all(|(_, run)| self.incompatible.iter().any(|(path, _)| path == run));
        if archives_all && self.folder.join(own_files::BEFORE_FILE).is_file() {
            names.push(own_files::BEFORE_FILE.into());
        }
        let archive = LabArchive::create(&self.folder, names, what, report)?;
        self.incompatible.clear();
        Ok(archive)
    }
}
