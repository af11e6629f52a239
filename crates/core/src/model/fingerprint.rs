//! The hashes of the files that a user's node is made of.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::sha256;
use crate::collections::CollectBTree as _;

/// A message names this many changed files, and counts the rest.
const MAX_NAMED_FILES: usize = 4;

/// The contents of a project's files. That of a run has only the source, build and Compose files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    /// Covers the names and contents of the files that are not in `written`.
    sha256: String,
    /// The SHA-256 of each file, by its path within the project.
    files: BTreeMap<String, String>,
    /// The nodes' own output, such as generated code, which no comparison includes.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    written: BTreeSet<String>,
    /// The directories that were searched. labctl 0.5.0 recorded none, and searched the whole project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    folders: Option<BTreeSet<String>>,
}

impl Fingerprint {
    pub fn new(files: BTreeMap<String, String>) -> Self {
        Self::with_written(files, BTreeSet::new())
    }

    pub fn with_written(files: BTreeMap<String, String>, written: BTreeSet<String>) -> Self {
        let sources = files.iter().filter(|(name, _)| !written.contains(*name));
        let listing: String = sources.map(|(name, sum)| format!("{sum}  {name}\n")).collect();
        Self { sha256: sha256(listing.as_bytes()), files, written, folders: None }
    }

    /// Records the directories that were searched, as paths within the project. The project itself is the empty path.
    #[must_use]
    pub fn in_folders(self, folders: BTreeSet<String>) -> Self {
        Self { folders: Some(folders), ..self }
    }

    pub fn has(&self, file: &str) -> bool {
        self.files.contains_key(file)
    }

    pub fn sha256(&self) -> &str {
        &self.sha256
    }

    /// The paths of the files, sorted.
    pub fn files(&self) -> Vec<String> {
        self.files.keys().cloned().collect()
    }

    /// The directories that were searched, as paths within the project.
    pub fn folders(&self) -> impl Iterator<Item = &String> {
        self.folders.iter().flatten()
    }

    pub fn is_output(&self, file: &str) -> bool {
        self.written.contains(file)
    }

    /// The files that differ, or that only one side has, except for the nodes' output.
    pub fn changed_files(&self, other: &Self) -> BTreeSet<String> {
        let mut files: BTreeSet<String> =
            self.comparable_files(other).chain(other.comparable_files(self)).cloned().collect_btree();
        files.retain(|name| self.files.get(name) != other.files.get(name));
        files.retain(|name| !self.is_output(name) && !other.is_output(name));
        files
    }

    /// Omits the files that only the wider search of labctl 0.5.0 found.
    fn comparable_files<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a String> {
        self.files.keys().filter(|name| match &other.folders {
            Some(folders) if self.folders.is_none() => folders.iter().any(|folder| is_within(name, folder)),
            _ => true,
        })
    }
}

fn is_within(file: &str, folder: &str) -> bool {
    Path::new(file).strip_prefix(folder).is_ok_and(|rest| !rest.starts_with(".."))
}

/// Lists files for a message, each formatted as code.
pub fn file_list(files: &BTreeSet<String>) -> String {
    let mut names = Vec::new();
    for file in files.iter().take(MAX_NAMED_FILES) {
        names.push(format!("`{}`", file.replace('`', "'").replace(char::is_control, " ")));
    }
    match files.len() - names.len() {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `name=content` words.
    fn files(text: &str) -> Fingerprint {
        let pairs = text.split(' ').map(|word| word.split_once('=').unwrap());
        Fingerprint::new(pairs.map(|(name, sum)| (name.to_owned(), sum.to_owned())).collect())
    }

    #[test]
    fn the_nodes_output_is_no_change() {
        let written = |text| Fingerprint::with_written(files(text).files, ["db".to_owned()].into());
        for (first, second, expected) in [
            (files("a=1 b=1"), files("a=1 b=2"), "`b`"),
            (files("a=1"), files("b=1 c=1 d=1 e=1 f=1"), "`a`, `b`, `c`, `d` and 2 more"),
            (written("a=1 db=1"), files("a=1"), ""),
            (written("a=1 db=1"), files("a=2 db=2"), "`a`"),
        ] {
            assert_eq!(file_list(&first.changed_files(&second)), expected);
            assert_eq!(file_list(&second.changed_files(&first)), expected);
        }
        assert_eq!(written("a=1 db=1").sha256(), files("a=1").sha256());
        assert_ne!(files("a=1").sha256(), files("b=1").sha256());
    }

    #[test]
    fn a_file_that_only_the_earlier_release_searched_for_is_not_missing() {
        let earlier = files("../other/a=1 app/a=1 app/b=1 compose=1 plot=1");
        let current = |text, folder: &str| files(text).in_folders([folder.to_owned()].into());
        for (current, expected) in [
            (current("app/a=1 app/b=1 compose=1", "app"), ""),
            (current("app/a=1 app/b=1 compose=1 plot=1", ""), ""),
            (current("app/a=1 compose=2", "app"), "`app/b`, `compose`"),
        ] {
            assert_eq!(file_list(&earlier.changed_files(&current)), expected);
            assert_eq!(file_list(&current.changed_files(&earlier)), expected);
        }
    }
}
