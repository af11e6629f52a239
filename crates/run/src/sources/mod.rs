//! Finds the files that a user's own nodes are made of. The report lists them, and runs and grades record their fingerprint.
//!
//! For a Compose project, the search starts from its Compose files, and from the build contexts and mounts that Compose
//! resolves. For other nodes, and if Compose rejects the project, it covers the whole directory.

mod kinds;
mod settings;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::{env, fs};

use labctl_clusters::{ProjectInputs, ProjectReader};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::data::{Manifest, sha256_of_text, without_added_files};
use labctl_core::model::{ContainerSpec, Fingerprint, Hosting, Quorum};
use labctl_core::paths::{relative_path, resolve};
use labctl_systems::System;

use self::kinds::{is_build_file, is_setting, is_skipped, is_source, name_of, named_files};
use self::settings::{Settings, record_file};

/// Numbers the rules that select a submission's files. Increase it whenever they change.
pub const SELECTION: u32 = 1;

const MAX_FILES: usize = 1_000;
/// Ends the search early if the project's directory is something as large as a home directory. Saved runs count towards this
/// limit, so it must be far above their number.
const MAX_DIRECTORIES: usize = 20_000;

/// Whether a source file that a run had, and that is missing now, is a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissingFiles {
    /// New runs would measure the node without it.
    Count,
    /// Only in the directory in which the run is known to have been made. A clone lacks the files that Git ignores.
    CountWhereMeasured,
}

/// The files of a project before its nodes start.
#[derive(Debug)]
pub struct Sources {
    search: Search,
    pub fingerprint: Fingerprint,
    /// The settings that the fingerprint of a run omits.
    settings: Settings,
}

/// All paths are absolute, and contain no symbolic links.
#[derive(Debug)]
struct Search {
    /// The fingerprint's paths are relative to this directory.
    base: PathBuf,
    /// The files that count regardless of their names.
    files: BTreeSet<PathBuf>,
    /// The files and directories in which files are selected by kind.
    roots: BTreeSet<PathBuf>,
    /// Runs omit the settings, because they are published, and a weak secret can be guessed from its hash.
    includes_settings: bool,
}

impl Sources {
    /// Reads the source files and settings of the submission in `folder`, and no file outside it.
    pub fn of_submission(folder: &Path, compose_file: Option<&Path>, mapping_file: Option<PathBuf>) -> Self {
        let base = resolve(folder).unwrap_or_default();
        let inputs = compose_file.and_then(compose_inputs).unwrap_or_else(|| whole_directory(&base));
        let mounts = inputs.mounts.iter().cloned();
        let files = within(&base, inputs.recipes.into_iter().chain(inputs.variables).chain(mounts).chain(mapping_file));
        let roots = within(&base, inputs.contexts.into_iter().chain(inputs.mounts));
        Self::read(Search { base, files, roots, includes_settings: true }, BTreeSet::new())
    }

    /// Returns `None` unless labctl starts a user's own HTTP node.
    pub fn of_system(system: &dyn System, experiment: &Experiment) -> Option<Self> {
        if experiment.system.kind.as_str() != "http" {
            return None;
        }
        let (folder, inputs) = match system.hosting(experiment) {
            Hosting::Started { containers: Some(ContainerSpec::Project(project)), .. } => {
                (project.file.parent()?.to_owned(), compose_inputs(&project.file))
            }
            Hosting::Started { .. } => (system.nodes(experiment, Quorum::ZERO).pop()?.start_in?, None),
            Hosting::Running(_) => return None,
        };
        let base = resolve(&folder)?;
        let inputs = inputs.unwrap_or_else(|| whole_directory(&base));
        Some(Self::of_run(base, &resolve(experiment.system.settings.folder())?, inputs))
    }

    /// `folder` is the directory of the configuration. A mount from outside the project, such as a cache, is left out.
    fn of_run(base: PathBuf, folder: &Path, inputs: ProjectInputs) -> Self {
        let project = project_directory(if base.starts_with(folder) { folder } else { &base });
        let mut roots = within(project, inputs.mounts);
        roots.extend(inputs.contexts.iter().filter_map(|context| resolve(context)));
        // A local process may load `.env` itself.
        let settings =
            inputs.variables.into_iter().chain([base.join(".env")]).filter_map(|file| resolve(&file)).collect_btree();
        Self::read(Search { files: within(project, inputs.recipes), roots, includes_settings: false, base }, settings)
    }

    fn read(search: Search, settings: BTreeSet<PathBuf>) -> Self {
        Self { fingerprint: search.fingerprint(), settings: Settings::read(&search.base, settings), search }
    }

    /// Records the settings of a new run. Without a writable cache directory, a later edit of them is not noticed.
    pub(crate) fn record_settings(&self, run: &Manifest) {
        if let Some(file) = record_file(&self.search.base, run) {
            let _ = self.settings.save(&file);
        }
    }

    /// The sources and settings that have changed since `run` was made. Empty if its version is unknown.
    pub(crate) fn changes_since(&self, run: &Manifest, missing: MissingFiles) -> BTreeSet<String> {
        let Some(earlier) = run.fingerprint() else { return BTreeSet::new() };
        let recorded = record_file(&self.search.base, run).and_then(|file| Settings::load(&file));
        let mut changed = without_added_files(earlier.outdated_files(&self.fingerprint), earlier);
        match &recorded {
            Some(recorded) => changed.extend(self.settings.changes_since(recorded)),
            None if missing == MissingFiles::CountWhereMeasured => changed.retain(|name| self.fingerprint.has(name)),
            None => {}
        }
        changed
    }

    /// The fingerprint to save once the nodes have run. Isolated nodes cannot write to the project, and run the image that
    /// was built at the start, so later changes are disregarded for them.
    pub fn after_running(&self, is_isolated: bool) -> Fingerprint {
        if is_isolated {
            return self.fingerprint.clone();
        }
        self.search.fingerprint().since(&self.fingerprint)
    }
}

fn compose_inputs(file: &Path) -> Option<ProjectInputs> {
    ProjectReader::offline()?.inputs(file)
}

fn whole_directory(folder: &Path) -> ProjectInputs {
    ProjectInputs { contexts: [folder.to_owned()].into(), ..ProjectInputs::default() }
}

/// The Git repository that contains `folder`, or else `folder`. A home directory is no project, even if it is a repository.
fn project_directory(folder: &Path) -> &Path {
    let home = env::home_dir().and_then(|home| resolve(&home));
    let mut parents = folder.ancestors().take_while(|parent| Some(*parent) != home.as_deref());
    parents.find(|parent| parent.join(".git").exists()).unwrap_or(folder)
}

fn within(folder: &Path, paths: impl IntoIterator<Item = PathBuf>) -> BTreeSet<PathBuf> {
    paths.into_iter().filter_map(|path| resolve(&path)).filter(|path| path.starts_with(folder)).collect_btree()
}

impl Search {
    fn fingerprint(&self) -> Fingerprint {
        let (sources, others): (Vec<_>, Vec<_>) =
            self.candidates().into_iter().partition(|path| is_source(name_of(path)));
        let mut selected: Vec<&PathBuf> = self.files.iter().chain(sources.iter().take(MAX_FILES)).collect();
        if self.includes_settings {
            let named = named_files(selected.iter().copied());
            let settings = others.iter().filter(|path| is_setting(&relative_path(&self.base, path), &named));
            selected.extend(settings.take(MAX_FILES));
        }
        let mut files = BTreeMap::new();
        for path in selected {
            if let Some(sum) = sha256_of_text(path) {
                files.insert(self.name(path), sum);
            }
        }
        Fingerprint::new(files).in_folders(self.roots.iter().map(|root| self.name(root)).collect_btree())
    }

    fn name(&self, path: &Path) -> String {
        relative_path(&self.base, path).display().to_string()
    }

    /// The regular files in the roots. The search is breadth-first, so that the limits drop the deepest files. Symbolic links
    /// are not followed.
    fn candidates(&self) -> Vec<PathBuf> {
        let mut files: Vec<PathBuf> = self.roots.iter().filter(|root| root.is_file()).cloned().collect();
        let mut folders: VecDeque<PathBuf> = self.roots.iter().cloned().collect();
        let mut visited = BTreeSet::new();
        // labctl copies mounted directories to the temporary directory, which may be inside the project.
        let temporary = env::temp_dir().canonicalize().ok().filter(|folder| !self.roots.contains(folder));
        while let Some(folder) = folders.pop_front()
            && visited.len() < MAX_DIRECTORIES
        {
            if temporary.as_ref() == Some(&folder) || !visited.insert(folder.clone()) {
                continue;
            }
            let mut entries: Vec<_> = fs::read_dir(&folder).into_iter().flatten().flatten().collect();
            entries.sort_by_key(fs::DirEntry::file_name);
            let is_top =
                self.roots.contains(&folder) || entries.iter().any(|entry| is_build_file(name_of(&entry.path())));
            for entry in entries {
                let Ok(kind) = entry.file_type() else { continue };
                let path = entry.path();
                if kind.is_file() {
                    files.push(path);
                } else if kind.is_dir() && !is_skipped(&path, is_top) {
                    folders.push_back(path);
                }
            }
        }
        files
    }
}
