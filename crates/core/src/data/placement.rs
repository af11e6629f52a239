//! Decides which existing runs to replace or archive before new runs are saved.
//!
//! Only a run of a built-in system is ever replaced. A user's node may have changed in a way that its fingerprint misses,
//! and the earlier version could then never be measured again.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

use super::changes::changed_results;
use super::conditions::Conditions;
use super::own_files::{RUN_FOLDERS, foreign_in_run};
use super::write::archive_reason;
use super::{DataError, DataFolder, ExperimentTests, LabArchive, Manifest, own_files, read};
use crate::collections::CollectBTree as _;
use crate::config::{Experiment, ExperimentName};
use crate::model::{NodeVersion, Quorum};
use crate::paths::list;

/// The facts about the planned runs with which existing runs are compared.
#[derive(Clone, Copy)]
pub struct NewRuns<'a> {
    pub name: &'a ExperimentName,
    pub conditions: &'a Conditions,
    pub version: &'a NodeVersion,
    pub is_users_node: bool,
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
        differences.extend(self.version.conflict_with(run.node_version()));
        differences.retain(|difference| !difference.is_empty());
        if differences.is_empty() { None } else { Some(differences.join(", ")) }
    }
}

/// The plan for existing runs in the output directory.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Placement {
    folder: PathBuf,
    /// Runs with the same conditions and code, which the new runs replace.
    replaced: Vec<PathBuf>,
    /// Runs to archive when their replacement finishes, each with the reason.
    kept: Vec<(PathBuf, String)>,
    /// Runs to archive before the first new run is saved, each with the difference in conditions.
    incompatible: Vec<(PathBuf, String)>,
    /// The paths to archive at the same time, although no difference is known.
    repeated: Vec<PathBuf>,
    /// The changed files next to the runs, which are archived at the same time.
    changed: Vec<PathBuf>,
    /// Whether the integration tests belong to those runs, and are archived with them.
    has_other_tests: bool,
    /// Whether the new runs start a new lab, even if nothing differs.
    is_new_lab: bool,
}

impl Placement {
    /// Inspects the directory in which the given runs will be saved. With `resume`, existing runs at these quorums are
    /// kept. Fails if a run's path is occupied by something else, or if an existing run cannot be moved.
    pub fn survey(folder: &DataFolder, quorums: &[Quorum], new: NewRuns<'_>, resume: bool) -> Result<Self, DataError> {
        let mut found =
            Self { folder: folder.path().to_owned(), changed: changed_results(folder.path()), ..Self::default() };
        if resume {
            DataError::unless_empty(found.changed.clone())?;
        }
        for path in quorums.iter().map(|quorum| folder.run(*quorum)) {
            if foreign_in_run(&path)?.is_none() || resume {
                continue;
            }
            if let Some(difference) = new.difference_at(&path, 1) {
                found.incompatible.push((path, difference));
            } else if new.is_users_node {
                found.repeated.push(path);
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

    /// Prepares for a run of every W. It archives the runs of every round whose W has been removed from the experiment,
    /// and the whole lab of a user's node unless it is to `resume`.
    pub fn add_whole_experiment(&mut self, experiment: &Experiment, resume: bool) -> Result<(), DataError> {
        self.is_new_lab = experiment.system.is_users_own() && !resume;
        let first = DataFolder::at(&self.folder);
        self.has_other_tests |= self.is_new_lab && ExperimentTests::path(&first).is_file();
        for round in first.rounds()?.into_iter().chain([first]) {
            for (_, path) in round.runs()? {
                if self.archived().any(|known| *known == path) {
                    continue;
                }
                match read::manifest(&path).ok().and_then(|run| Conditions::removed_quorum(&run, experiment)) {
                    Some(difference) => self.incompatible.push((path, difference)),
                    None if self.is_new_lab && foreign_in_run(&path).is_ok() => self.repeated.push(path),
                    None => {}
                }
            }
        }
        self.check_permissions()
    }

    fn archived(&self) -> impl Iterator<Item = &PathBuf> {
        self.incompatible.iter().map(|(path, _)| path).chain(&self.repeated).chain(&self.changed)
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
        let kept = self.kept.iter().map(|(path, _)| path);
        for path in self.replaced.iter().chain(kept).chain(self.archived()).filter(|path| !self.changed.contains(path))
        {
            // Removing a directory's entries requires write permission on the directory.
            for folder in RUN_FOLDERS.map(|name| path.join(name)).iter().filter(|folder| folder.exists()) {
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
        if self.incompatible.is_empty() && !self.changed.is_empty() {
            return format!("edits in {}", list(&self.changed));
        }
        if self.incompatible.is_empty() {
            return "repeated with no known change".to_owned();
        }
        let distinct: BTreeSet<&str> = self.incompatible.iter().map(|(_, text)| text.as_str()).collect_btree();
        distinct.into_iter().collect::<Vec<_>>().join("; ")
    }

    /// The manifests of the runs to archive, or `None` if there is nothing to archive.
    pub fn runs_to_archive(&self) -> Option<Vec<Manifest>> {
        self.archived().next()?;
        Some(self.archived().filter_map(|path| read::manifest(path).ok()).collect())
    }

    /// Whether the grade and the report are archived too. They outlast the repetition of some runs.
    pub fn ends_lab(&self) -> bool {
        self.is_new_lab || !self.incompatible.is_empty()
    }

    /// Moves [those runs](Self::runs_to_archive) into one archive, and their `report` into another.
    pub fn archive(&mut self, report: Option<&Path>) -> Result<LabArchive, DataError> {
        let paths = self.archived().filter_map(|path| path.strip_prefix(&self.folder).ok());
        let mut names: Vec<PathBuf> = paths.map(Path::to_owned).collect();
        let what = format!("{}: {}", list(&names), self.difference());
        // Removing one W from the experiment, or repeating an unchanged lab, leaves the comparison valid.
        let runs = DataFolder::at(&self.folder).runs()?;
        let all_differ = runs.iter().all(|(_, run)| self.incompatible.iter().any(|(path, _)| path == run));
        for (name, is_archived) in [
            (own_files::TESTS_FILE, self.ends_lab() && self.has_other_tests),
            (DataFolder::FLAGS_FILE, self.ends_lab()),
            (own_files::GRADE_FILE, self.ends_lab()),
            (own_files::BEFORE_FILE, all_differ),
        ] {
            if is_archived && self.folder.join(name).is_file() && !names.contains(&name.into()) {
                names.push(name.into());
            }
        }
        let archive = LabArchive::create(&self.folder, names, what, report)?;
        self.incompatible.clear();
        self.repeated.clear();
        self.changed.clear();
        Ok(archive)
    }
}
