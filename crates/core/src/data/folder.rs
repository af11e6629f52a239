//! The layout of the data directory, and hints for runs found in unexpected locations.

use std::ffi::OsStr;
use std::fs::{self, DirEntry};
use std::path::{Path, PathBuf};

use super::changes::changed_in_run;
use super::files::has_saved_values;
use super::own_files::{RESULT_FILES, RUN_FOLDERS, foreign_in_run, is_file_manager_metadata};
use super::{ARCHIVE_PREFIX, Checksums, DataError, LISTINGS, LabArchive, Lock, Manifest, entries, read, staging};
use crate::config::ExperimentName;
use crate::model::Quorum;
use crate::output::folder_of;
use crate::programs::shell_word;

/// The directory for additional rounds, which has one numbered subdirectory per round.
const ROUNDS: &str = "rounds";

/// The lock file that a run holds.
const LOCK: &str = ".lock";

/// The maximum depth at which to search for misplaced runs.
const SEARCH_DEPTH: u32 = 2;

/// The maximum number of unrelated files to list in a message.
const MAX_LISTED_FILES: usize = 3;

/// The runs of one experiment: a folder that holds `W<n>` directories.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataFolder {
    path: PathBuf,
}

impl DataFolder {
    /// The file next to the lab's runs that lists the flags with which they were made. A simulation records no command
    /// line, and a setting that differs from the configuration's may come from a flag or from an earlier configuration.
    pub const FLAGS_FILE: &str = ".flags";

    pub fn at(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into() }
    }

    /// The directory for an experiment's runs: `root` for the default experiment, and `root/NAME` for any other.
    pub fn for_experiment(root: &Path, name: &ExperimentName, default: &ExperimentName) -> Self {
        Self::at(if name == default { root.to_owned() } else { root.join(name.as_str()) })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn run(&self, quorum: Quorum) -> PathBuf {
        self.path.join(format!("W{quorum}"))
    }

    /// The directory for a round. Round 1 is stored in this directory itself.
    pub fn round(&self, number: u32) -> Self {
        if number < 2 { self.clone() } else { Self::at(self.path.join(ROUNDS).join(number.to_string())) }
    }

    pub fn round_number(&self) -> u32 {
        let is_in_rounds = self.path.parent().and_then(Path::file_name) == Some(OsStr::new(ROUNDS));
        let number = self.path.file_name().filter(|_| is_in_rounds).and_then(|name| name.to_str()?.parse().ok());
        number.unwrap_or(1)
    }

    /// The directories of round 2 and later, in order.
    pub fn rounds(&self) -> Result<Vec<Self>, DataError> {
        let mut numbers = Vec::new();
        for entry in entries(&self.path.join(ROUNDS))? {
            let name = entry?.file_name();
            numbers.extend(name.to_str().and_then(|name| name.parse::<u32>().ok()).filter(|number| *number >= 2));
        }
        numbers.sort_unstable();
        Ok(numbers.into_iter().map(|number| self.round(number)).collect())
    }

    /// All runs, sorted by quorum.
    pub fn runs(&self) -> Result<Vec<(Quorum, PathBuf)>, DataError> {
        let mut runs = Vec::new();
        for entry in entries(&self.path)? {
            let entry = entry?;
            let name = entry.file_name();
            let quorum = name.to_str().and_then(|name| name.strip_prefix('W')?.parse().ok());
            // Ignore names such as `W01`, so that a copied run is not counted twice.
            let quorum = quorum.filter(|quorum| self.run(*quorum) == entry.path() && entry.path().is_dir());
            runs.extend(quorum.map(|quorum| (quorum, entry.path())));
        }
        runs.sort();
        Ok(runs)
    }

    /// The directories of the runs of every round that can be listed.
    pub fn all_runs(&self) -> Vec<PathBuf> {
        self.with_rounds().iter().flat_map(|round| round.runs().unwrap_or_default()).map(|(_, run)| run).collect()
    }

    /// The test results, the grade and the earlier lab, if they exist.
    fn result_files(&self) -> impl Iterator<Item = PathBuf> {
        RESULT_FILES.iter().map(|name| self.path.join(name)).filter(|file| file.exists())
    }

    /// The files that no longer have the values that labctl saved, including the missing and the malformed ones.
    pub fn changed_files(&self) -> Vec<PathBuf> {
        let results = self.result_files().filter(|file| !matches!(has_saved_values(file), Ok(Some(true) | None)));
        self.all_runs().iter().flat_map(|run| changed_in_run(run)).chain(results).collect()
    }

    /// The runs and files in which a change could not be detected.
    pub fn without_checksums(&self) -> Vec<PathBuf> {
        let results = self.result_files().filter(|file| matches!(has_saved_values(file), Ok(None)));
        self.all_runs().into_iter().filter(|run| Checksums::read(run).is_empty()).chain(results).collect()
    }

    /// The files that labctl saved for this experiment, without archives and without the logs that no report quotes.
    pub fn saved_files(&self) -> Result<Vec<PathBuf>, DataError> {
        let mut files = Vec::from_iter(self.result_files().chain([self.path.join(Self::FLAGS_FILE)]));
        for run in self.all_runs() {
            let foreign = foreign_in_run(&run)?.unwrap_or_default();
            for folder in RUN_FOLDERS {
                for entry in entries(&run.join(folder))? {
                    let name = entry?.file_name().to_string_lossy().into_owned();
                    let path = Path::new(folder).join(&name);
                    let is_listing = LISTINGS.iter().any(|listing| name.strip_suffix(".log") == Some(listing));
                    if folder == "logs" && !is_listing {
                        continue;
                    }
                    if !is_file_manager_metadata(&name) && !foreign.iter().any(|other| path == *other) {
                        files.push(run.join(path));
                    }
                }
            }
        }
        files.retain(|file| file.is_file());
        Ok(files)
    }

    /// The manifests of the readable runs, sorted by quorum.
    pub fn manifests(&self) -> Vec<Manifest> {
        self.runs().unwrap_or_default().iter().filter_map(|(_, run)| read::manifest(run).ok()).collect()
    }

    /// Lists the experiments that have runs in `root` or its subdirectories. A copied directory is counted once.
    pub fn experiments(root: &Path) -> Result<Vec<(ExperimentName, Self)>, DataError> {
        let mut folders = vec![root.to_owned()];
        let names_experiment = |path: &PathBuf| {
            path.file_name().and_then(|n| n.to_str()).is_some_and(|n| n.parse::<ExperimentName>().is_ok())
        };
        folders.extend(folders_in(root).into_iter().filter(names_experiment));
        let mut found: Vec<(Manifest, Self)> = Vec::new();
        for folder in folders.into_iter().map(Self::at) {
            let Some((_, run)) = folder.runs()?.into_iter().next() else { continue };
            let manifest: Manifest = read::manifest(&run)?;
            let has_own_name = folder.path.file_name() == Some(OsStr::new(manifest.experiment.as_str()));
            match found.iter_mut().find(|(other, _)| *other == manifest) {
                None => found.push((manifest, folder)),
                Some((_, copy)) if has_own_name && copy.path != root => *copy = folder,
                Some(_) => {}
            }
        }
        Ok(found.into_iter().map(|(manifest, folder)| (manifest.experiment, folder)).collect())
    }

    /// Removes unfinished runs left by a killed labctl and returns their paths. The caller must hold the lock.
    pub fn clear_unfinished(&self) -> Result<Vec<PathBuf>, DataError> {
        staging::clear(&self.path)
    }

    /// Completes the archiving that a killed labctl began here or in a later round. The caller must hold the lock.
    pub fn complete_archiving(&self) -> Result<Vec<LabArchive>, DataError> {
        let mut archives = Vec::new();
        for folder in self.with_rounds() {
            archives.extend(LabArchive::complete(&folder.path)?);
        }
        Ok(archives)
    }

    /// Like [`Self::complete_archiving`], for every experiment in `root`. It locks the directory only if there is work, and
    /// leaves the work of a running labctl alone.
    pub fn recover(root: &Path) -> Result<Vec<LabArchive>, DataError> {
        let mut unfinished: Vec<Self> = folders_in(root).into_iter().chain([root.to_owned()]).map(Self::at).collect();
        unfinished.retain(|folder| folder.with_rounds().iter().any(|round| LabArchive::is_unfinished(&round.path)));
        let mut archives = Vec::new();
        for folder in unfinished {
            match Self::lock(root) {
                Ok(_lock) => archives.extend(folder.complete_archiving()?),
                Err(DataError::Locked { .. }) => break,
                Err(error) => return Err(error),
            }
        }
        Ok(archives)
    }

    fn with_rounds(&self) -> Vec<Self> {
        [vec![self.clone()], self.rounds().unwrap_or_default()].concat()
    }

    /// Creates and locks the directory, so that two labctl processes never write the same runs.
    pub fn lock(root: &Path) -> Result<Lock, DataError> {
        let lock = Lock::take_temporary(root, LOCK)?;
        // `--data data` and `--data data/redis` write the same runs.
        let above = root.canonicalize().ok().and_then(|root| Some(root.parent()?.to_owned()));
        for folder in above.into_iter().chain(folders_in(root)) {
            if let Some(process) = Lock::holder(&folder, LOCK) {
                return Err(DataError::Locked { path: folder, holder: format!("process {process}") });
            }
        }
        Ok(lock)
    }

    /// The ID of the process that has locked the directory with [`Self::lock`], if any.
    pub fn holder(root: &Path) -> Option<u32> {
        Lock::holder(root, LOCK)
    }

    /// Returns a warning for each run that is ignored because its directory is not named `W<n>`. These are usually
    /// copies.
    pub fn misnamed(&self) -> Vec<String> {
        let is_run_or_archive = |path: &PathBuf| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            name.contains(".aside-") || self.runs().is_ok_and(|runs| runs.iter().any(|(_, run)| run == path))
        };
        let warning = |path: PathBuf| {
            let quorum = read::manifest(&path).ok()?.quorum;
            let verb = if self.run(quorum).exists() { "is in" } else { "must be in" };
            Some(format!("{} is ignored: the run at W = {quorum} {verb} the folder W{quorum}", path.display()))
        };
        folders_in(self.path()).into_iter().filter(|path| !is_run_or_archive(path)).filter_map(warning).collect()
    }

    /// Suggests where the runs are when this directory has none. Returns `None` if there are no runs nearby. Unless the
    /// directory `is_data_option`, the user passed it as another argument, which neither `--data` nor `-e` replaces.
    pub fn elsewhere(&self, is_data_option: bool) -> Option<String> {
        let path = self.path();
        let flag = if is_data_option { "--data " } else { "" };
        if read::manifest(path).is_ok() {
            return Some(format!(
                "this folder contains a single run; pass its parent folder instead: `{flag}{}`",
                shell_word(&folder_of(path).to_string_lossy())
            ));
        }
        if let Some(misnamed) = self.misnamed().first() {
            return Some(format!("there are no runs here, and {misnamed}"));
        }
        let (name, folder) = find_runs_below(path, SEARCH_DEPTH)?;
        let is_experiment = folder.parent() == Some(path) && folder.file_name().is_some_and(|last| *last == *name);
        let option = if is_experiment && is_data_option {
            format!("-e {name}")
        } else {
            format!("{flag}{}", shell_word(&folder.to_string_lossy()))
        };
        Some(format!("the runs are in the subfolder {}; pass `{option}` to read them", folder.display()))
    }

    /// Lists a few of the directory's files if it contains only files unrelated to labctl.
    pub fn other_files(&self) -> Option<String> {
        let entries = fs::read_dir(self.path()).ok()?.filter_map(Result::ok);
        let is_empty = |path: &Path| fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_none());
        let mut names: Vec<String> = entries
            .filter(|entry| !is_empty(&entry.path()))
            .map(|entry| entry.file_name().to_string_lossy().into_owned())
            .filter(|name| !RESULT_FILES.contains(&name.as_str()))
            .filter(|name| {
                !name.starts_with('.') && !name.starts_with(ARCHIVE_PREFIX) && !is_file_manager_metadata(name)
            })
            .collect();
        names.sort();
        if names.is_empty()
            || find_runs_below(self.path(), SEARCH_DEPTH).is_some()
            || !self.runs().is_ok_and(|runs| runs.is_empty())
        {
            return None;
        }
        let more = names.len().saturating_sub(MAX_LISTED_FILES);
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        names.truncate(MAX_LISTED_FILES);
        Some(names.join(", ") + &more)
    }
}

/// The sorted subdirectories, excluding hidden directories and archives. Empty if the directory cannot be listed.
fn folders_in(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok);
    let is_hidden = |entry: &DirEntry| {
        let name = entry.file_name();
        [".", ARCHIVE_PREFIX].iter().any(|prefix| name.as_encoded_bytes().starts_with(prefix.as_bytes()))
    };
    let mut folders: Vec<PathBuf> =
        entries.filter(|entry| !is_hidden(entry)).map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    folders.sort();
    folders
}

/// Returns the experiment name and path of the first subdirectory that contains runs.
fn find_runs_below(folder: &Path, levels: u32) -> Option<(String, PathBuf)> {
    let folders = folders_in(folder);
    let experiment = |path: &PathBuf| {
        let runs = DataFolder::at(path.as_path()).runs().ok()?;
        runs.iter().find_map(|(_, run)| Some((read::manifest(run).ok()?.experiment.to_string(), path.clone())))
    };
    let found = folders.iter().find_map(experiment);
    found.or_else(|| folders.iter().filter(|_| levels > 1).find_map(|path| find_runs_below(path, levels - 1)))
}
