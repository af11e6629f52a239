//! The facts that identify a user's own project and the version of its code.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::sha256;
use crate::collections::CollectBTree as _;

/// A message names this many changed files, and counts the rest.
const MAX_NAMED_FILES: usize = 4;

/// The `project` object of a run's `manifest.json`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Project {
    /// The name of the project's directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The base of the system's relative paths, as a path from the run's directory. Absent if the run was saved elsewhere
    /// than in the project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// Absent unless labctl started the nodes of a system of kind `http`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<Fingerprint>,
}

/// The contents of a project's source, build and Compose files.
///
/// Nodes may write such files themselves, as a code generator does. The fingerprint therefore marks the files that changed
/// while the nodes ran.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    /// Covers the names and contents of the files that are not in `written`.
    sha256: String,
    /// The SHA-256 of each file, by its path within the project.
    files: BTreeMap<String, String>,
    /// The files that were created, changed or removed while the nodes ran.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    written: BTreeSet<String>,
    /// The files in `written` that existed before the nodes started.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    modified: BTreeSet<String>,
    /// The directories that were searched. labctl 0.5.0 recorded none, and searched the whole project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    folders: Option<BTreeSet<String>>,
}

impl Fingerprint {
    pub fn new(files: BTreeMap<String, String>) -> Self {
        Self::with_written(files, BTreeSet::new())
    }

    fn with_written(files: BTreeMap<String, String>, written: BTreeSet<String>) -> Self {
        let sources = files.iter().filter(|(name, _)| !written.contains(*name));
        let listing: String = sources.map(|(name, sum)| format!("{sum}  {name}\n")).collect();
        Self { sha256: sha256(listing.as_bytes()), files, written, modified: BTreeSet::new(), folders: None }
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

    /// The fingerprint to save, if this one was taken after the nodes ran and `before` was taken before they started.
    #[must_use]
    pub fn since(self, before: &Self) -> Self {
        let written: BTreeSet<String> = self.differing_files(before).cloned().collect_btree();
        let modified = written.iter().filter(|name| before.has(name)).cloned().collect_btree();
        Self { modified, folders: self.folders, ..Self::with_written(self.files, written) }
    }

    /// The existing files that changed while the nodes ran. The run may have measured either version of them.
    pub const fn modified_files(&self) -> &BTreeSet<String> {
        &self.modified
    }

    /// The modified files that the user may have edited, given all `runs` of the experiment. A file counts as the
    /// nodes' output only if every run rewrote it.
    pub fn possible_edits(&self, runs: &[&Self]) -> BTreeSet<String> {
        self.modified.iter().filter(|name| !is_rewritten_by_each(name, runs)).cloned().collect_btree()
    }

    /// The files that differ between two saved fingerprints, except for the nodes' own output.
    pub fn changed_files(&self, other: &Self) -> BTreeSet<String> {
        let differing = self.differing_files(other);
        differing.filter(|name| !self.is_output(name, other) && !other.is_output(name, self)).cloned().collect_btree()
    }

    /// Like [`Self::changed_files`], for code that has not run yet. It is expected to write the same files again.
    pub fn outdated_files(&self, current: &Self) -> BTreeSet<String> {
        self.differing_files(current).filter(|name| !self.written.contains(*name)).cloned().collect_btree()
    }

    /// A file that changed during only one of two runs may have been edited by the user, unless the other run lacks it.
    fn is_output(&self, name: &str, other: &Self) -> bool {
        self.written.contains(name) && (other.written.contains(name) || !other.files.contains_key(name))
    }

    fn differing_files<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a String> {
        let differing = self.comparable_files(other).chain(other.comparable_files(self));
        differing.filter(|name| self.files.get(*name) != other.files.get(*name))
    }

    /// Omits the files that only the wider search of labctl 0.5.0 found.
    fn comparable_files<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a String> {
        self.files.keys().filter(|name| match &other.folders {
            Some(folders) if self.folders.is_none() => folders.iter().any(|folder| is_within(name, folder)),
            _ => true,
        })
    }
}

/// Whether there are at least two runs, and each wrote a different version of `file`.
fn is_rewritten_by_each(file: &str, runs: &[&Fingerprint]) -> bool {
    let versions: BTreeSet<_> = runs.iter().map(|run| run.files.get(file)).collect_btree();
    runs.len() >= 2 && versions.len() == runs.len() && runs.iter().all(|run| run.written.contains(file))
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

    /// Parses `BEFORE > AFTER`, or the files of a run that changed nothing.
    fn run(text: &str) -> Fingerprint {
        let (before, after) = text.split_once(" > ").unwrap_or((text, text));
        files(after).since(&files(before))
    }

    #[test]
    fn a_users_changes_count_but_the_nodes_output_does_not() {
        for (case, first, second, expected) in [
            ("an edit", "a=1 b=1", "a=1 b=2", "`b`"),
            ("a rename", "a=1", "b=1", "`a`, `b`"),
            ("an edit during the first run", "a=1 > a=2", "a=3", "`a`"),
            ("an edit during the second run", "a=1", "a=1 > a=2", "`a`"),
            ("code that is generated once", "a=1 > a=1 gen=1", "a=1 gen=1", ""),
            ("a new checkout that generates nothing", "a=1 > a=1 gen=1", "a=1", ""),
            ("a file that every run rewrites", "a=1 > a=1 db=1", "a=1 db=1 > a=1 db=2", ""),
            ("an edit beside such a file", "a=1 > a=1 db=1", "a=2 db=1 > a=2 db=2", "`a`"),
            ("many files", "a=1", "b=1 c=1 d=1 e=1 f=1", "`a`, `b`, `c`, `d` and 2 more"),
        ] {
            assert_eq!(file_list(&run(first).changed_files(&run(second))), expected, "{case}");
            assert_eq!(file_list(&run(second).changed_files(&run(first))), expected, "{case}");
        }
        assert_eq!(run("a=1 > a=1 db=1").sha256(), run("a=1").sha256());
        assert_ne!(run("a=1").sha256(), run("b=1").sha256());
        assert_eq!(file_list(&run("a=1 > a=1 db=1").outdated_files(&files("a=2 db=2"))), "`a`");
    }

    #[test]
    fn a_file_that_changes_only_once_during_the_runs_may_be_an_edit() {
        for (runs, expected) in [
            (&["a=1 b=1 c=1 > a=2 b=1 gen=1"][..], "`a`, `c`"),
            (&["a=1 db=1 > a=2 db=2", "a=1 db=1 > a=2 db=3"], "`a`"),
            (&["a=1 > a=2", "a=1"], "`a`"),
            (&["a=1 db=1 > a=1 db=2", "a=1 > a=1 db=1"], ""),
            (&["a=1 > a=1 gen=1", "a=1 > a=1 gen=1"], ""),
        ] {
            let runs: Vec<Fingerprint> = runs.iter().map(|text| run(text)).collect();
            assert_eq!(file_list(&runs[0].possible_edits(&Vec::from_iter(&runs))), expected);
        }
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
