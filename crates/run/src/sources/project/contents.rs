//! What a hand-in contains, and the reasons for which it omits a file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The files of a hand-in. All paths are absolute.
#[derive(Debug, Default)]
pub struct Inventory {
    pub files: BTreeMap<PathBuf, Content>,
    /// The omitted files and directories.
    pub omitted: BTreeMap<PathBuf, Omission>,
    /// The omitted paths that the measured version has, or that Compose or a Dockerfile names.
    pub needed: BTreeSet<PathBuf>,
    /// The packed files that contain the value of a credential among the variables.
    pub with_credential: BTreeSet<PathBuf>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Content {
    OnDisk,
    /// A file of variables without its comments.
    Text(String),
    /// A link to a directory, with its relative target.
    Link(PathBuf),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Omission {
    Ignored,
    Hidden,
    Dependencies,
    /// The nodes' logs, and labctl's archives.
    Records,
    Zip,
    /// A link whose target is not packed, or a measured file that shares no directory with the project.
    Outside,
    /// Also a socket, a pipe or a name that is not UTF-8.
    Unreadable,
    /// A file of `secrets`, or one with a private key.
    Secret,
    /// Settings or variables with a credential.
    Credential,
    /// An untracked file of variables with a value that a report would mask.
    Variables,
}

impl Inventory {
    pub(super) fn omit(&mut self, path: PathBuf, omission: Omission) {
        self.files.remove(&path);
        self.omitted.insert(path, omission);
    }

    pub fn add(&mut self, path: PathBuf, content: Content) {
        self.omitted.remove(&path);
        self.files.insert(path, content);
    }

    /// Whether `path`, or a file below it, is packed.
    pub fn has(&self, path: &Path) -> bool {
        self.files.range(path.to_owned()..).next().is_some_and(|(file, _)| file.starts_with(path))
    }
}

/// Whether `files` has `path`, or a file below it.
pub(super) fn leads_to(path: &Path, files: &BTreeSet<PathBuf>) -> bool {
    files.range(path.to_owned()..).next().is_some_and(|file| file.starts_with(path))
}
