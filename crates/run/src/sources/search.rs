//! Selects the files that a user's nodes are made of, in the same way for runs, grades and classes.
//!
//! For a Compose project, the search starts from its Compose files, and from the build contexts and mounts that Compose
//! resolves. For other nodes, and if Compose rejects the project, it covers the whole directory.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::{env, fs};

use labctl_clusters::{ProjectInputs, ProjectReader};
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::sha256_of_text;
use labctl_core::model::{Fingerprint, NodeVersion, Revisions};
use labctl_core::paths::{normalize, relative_path, resolve};
use labctl_core::project_folders::{is_build_file, is_dockerfile};

use super::kinds::{is_labctls, is_setting, is_skipped, is_source, name_of, named_files};

pub(super) const MAX_FILES: usize = 1_000;
/// Ends the search early if the project's directory is something as large as a home directory.
pub(super) const MAX_DIRECTORIES: usize = 20_000;

/// All paths are absolute.
#[derive(Debug, Default)]
pub(super) struct Search {
    /// The selected files are named by their paths from this directory.
    pub(super) base: PathBuf,
    /// The Compose files and Dockerfiles.
    recipes: BTreeSet<PathBuf>,
    /// The files that are settings whatever their names, because Compose or labctl reads them.
    pub(super) variables: BTreeSet<PathBuf>,
    mounts: BTreeSet<PathBuf>,
    /// The files and directories in which files are selected by kind.
    roots: BTreeSet<PathBuf>,
    /// A link in a submission could lead to the teacher's files.
    follows_links: bool,
    /// The sources that mention each file name. They are read once, so that an edit does not make other files seem new.
    mentions: BTreeMap<String, BTreeSet<String>>,
}

/// The SHA-256 of each selected file at one moment.
#[derive(Debug, Clone, Default)]
pub(super) struct Selection {
    pub(super) sources: BTreeMap<String, String>,
    pub(super) settings: BTreeMap<String, String>,
    /// See [`Revisions::named`].
    named: BTreeSet<String>,
    /// See [`Revisions::named_by`].
    named_by: BTreeMap<String, BTreeSet<String>>,
    folders: BTreeSet<String>,
    /// Whether the search ended at [`MAX_DIRECTORIES`].
    pub(super) is_partial: bool,
}

impl Selection {
    /// This version has the hashes of the settings in place of their labels, so it must not be saved.
    pub(super) fn private_version(&self) -> NodeVersion {
        NodeVersion { fingerprint: Some(self.fingerprint()), revisions: Some(self.hashes_of_settings()) }
    }

    pub(super) fn fingerprint(&self) -> Fingerprint {
        Fingerprint::new(self.sources.clone()).in_folders(self.folders.clone())
    }

    pub(super) fn hashes_of_settings(&self) -> Revisions {
        let Self { settings, named, named_by, .. } = self.clone();
        Revisions { files: settings, named, named_by, ..Revisions::default() }
    }
}

/// The inputs of a Compose project, or else all of `folder`.
pub(super) fn inputs_of(compose_file: Option<&Path>, folder: &Path) -> ProjectInputs {
    let inputs = compose_file.and_then(|file| ProjectReader::offline()?.inputs(file));
    inputs.unwrap_or_else(|| ProjectInputs { contexts: [folder.to_owned()].into(), ..ProjectInputs::default() })
}

/// A source, build or Compose file in `folder`, below it, or in the Git repository around it.
pub fn find_source(folder: &Path) -> Option<PathBuf> {
    let base = resolve(folder)?;
    for root in [&base, project_directory(&base)] {
        let search = Search { roots: [root.to_owned()].into(), follows_links: true, ..Search::default() };
        if let Some(file) = search.candidates().0.into_iter().find(|path| is_source(name_of(path))) {
            return Some(relative_path(&base, &file));
        }
    }
    None
}

/// The Git repository that contains `folder`, or else `folder`. A home directory is no project, even if it is a repository.
pub fn project_directory(folder: &Path) -> &Path {
    let home = env::home_dir().and_then(|home| resolve(&home));
    let mut parents = folder.ancestors().take_while(|parent| Some(*parent) != home.as_deref());
    parents.find(|parent| parent.join(".git").exists()).unwrap_or(folder)
}

/// Resolves the links in the paths, and keeps those that lead into `folder`.
fn within(folder: &Path, paths: impl IntoIterator<Item = PathBuf>) -> BTreeSet<PathBuf> {
    paths.into_iter().filter_map(|path| resolve(&path)).filter(|path| path.starts_with(folder)).collect_btree()
}

/// Resolves the links in each file's directory. A file that is a link keeps its own name.
fn by_own_names(files: BTreeSet<PathBuf>) -> BTreeSet<PathBuf> {
    files.iter().filter_map(|file| Some(resolve(file.parent()?)?.join(file.file_name()?))).collect_btree()
}

impl Search {
    /// Reads no file outside `base`.
    pub(super) fn of_submission(base: PathBuf, inputs: ProjectInputs) -> Self {
        let mounts = within(&base, inputs.mounts);
        let roots = &within(&base, inputs.contexts) | &mounts;
        let (recipes, variables) = (within(&base, inputs.recipes), within(&base, inputs.variables));
        Self { base, recipes, variables, mounts, roots, ..Self::default() }.with_named_files()
    }

    /// `folder` is the directory of the configuration. A mount from outside the project, such as a cache, is left out.
    pub(super) fn of_run(base: PathBuf, folder: &Path, inputs: ProjectInputs) -> Self {
        let project = project_directory(if base.starts_with(folder) { folder } else { &base });
        let mut mounts = within(project, inputs.mounts.clone());
        mounts
            .extend(by_own_names(inputs.mounts).into_iter().filter(|path| path.starts_with(project) && path.is_file()));
        let mut roots = mounts.clone();
        roots.extend(inputs.contexts.iter().filter_map(|context| resolve(context)));
        let mut recipes = by_own_names(inputs.recipes);
        recipes.retain(|file| file.starts_with(project));
        let variables = by_own_names(inputs.variables);
        Self { base, recipes, variables, mounts, roots, follows_links: true, mentions: BTreeMap::new() }
            .with_named_files()
    }

    fn with_named_files(self) -> Self {
        let (candidates, _) = self.candidates();
        let sources = candidates.iter().filter(|path| is_source(name_of(path))).take(MAX_FILES);
        let mut mentions: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for source in sources.chain(&self.recipes).chain(&self.variables).chain(&self.mounts) {
            let source_name = self.name(source);
            for name in named_files(source) {
                mentions.entry(name).or_default().insert(source_name.clone());
            }
        }
        Self { mentions, ..self }
    }

    /// The files of a version. Their number is limited, because they are read again for each cluster.
    pub(super) fn select(&self) -> Selection {
        let (candidates, is_partial) = self.candidates();
        let (sources, others): (Vec<_>, Vec<_>) = candidates.into_iter().partition(|path| is_source(name_of(path)));
        let settings = others.iter().filter(|path| {
            self.mounts.contains(*path)
                || is_setting(&relative_path(&self.base, path), self.mentions.contains_key(name_of(path)))
                    && !is_labctls(path)
        });
        let folders = self.roots.iter().map(|root| self.name(root)).collect_btree();
        let mut selection = Selection { folders, is_partial, ..Selection::default() };
        let explicit = self.recipes.iter().chain(&self.variables);
        for path in explicit.chain(sources.iter().take(MAX_FILES)).chain(settings.take(MAX_FILES)) {
            let Some(sum) = sha256_of_text(path) else { continue };
            let (name, file_name) = (self.name(path), name_of(path));
            let is_public = (self.recipes.contains(path) || is_source(file_name)) && !self.variables.contains(path);
            // A local process may load `.env` itself.
            if self.is_read_by_compose(path) || !is_public && file_name == ".env" {
                selection.named.insert(name.clone());
            } else if !is_public && let Some(sources) = self.mentions.get(file_name) {
                selection.named_by.insert(name.clone(), sources.clone());
            }
            let files = if is_public { &mut selection.sources } else { &mut selection.settings };
            files.insert(name, sum);
        }
        selection
    }

    /// Whether an edit of the file reaches new containers without a build.
    pub(super) fn reaches_containers(&self, name: &str) -> bool {
        let path = normalize(&self.base.join(name)).unwrap_or_default();
        self.is_read_by_compose(&path) || self.mounts.iter().any(|mount| path.starts_with(mount))
    }

    fn is_read_by_compose(&self, path: &Path) -> bool {
        let name = name_of(path);
        self.variables.contains(path)
            || self.recipes.contains(path) && !is_dockerfile(name)
            || name.contains("compose.override.")
    }

    fn name(&self, path: &Path) -> String {
        relative_path(&self.base, path).display().to_string()
    }

    /// The regular files in the roots, and whether directories remain unread. The search is breadth-first, so that the limits
    /// drop the deepest files. Links to directories are not followed.
    fn candidates(&self) -> (Vec<PathBuf>, bool) {
        let mut files: Vec<PathBuf> = self.roots.iter().filter(|root| root.is_file()).cloned().collect();
        let mut folders: VecDeque<PathBuf> = self.roots.iter().cloned().collect();
        let mut visited = BTreeSet::new();
        // labctl copies mounted directories to the temporary directory, which may be inside the project.
        let temporary = env::temp_dir().canonicalize().ok().filter(|folder| !self.roots.contains(folder));
        while visited.len() < MAX_DIRECTORIES
            && let Some(folder) = folders.pop_front()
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
                if kind.is_file() || self.follows_links && path.is_file() {
                    files.push(path);
                } else if kind.is_dir() && !is_skipped(&path, is_top) {
                    folders.push_back(path);
                }
            }
        }
        (files, !folders.is_empty())
    }
}
