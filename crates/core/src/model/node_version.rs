//! Decides whether two results are of the same version of a user's node.
//!
//! A version has a public and a private part. Source files are handed in, so saved data contain their hashes. Settings may
//! contain a weak password, which could be guessed from its hash. Those hashes stay in the project's private record, which
//! gives each one a label: the time at which it was first measured. Saved data contain only the labels.
//!
//! Two labels of one record therefore prove a change, even in a clone that lacks the record. Labels of different records
//! prove nothing: such a lab is not called stale, but neither is it combined with new runs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{Fingerprint, file_list};
use crate::collections::CollectBTree as _;
use crate::project_folders::{DOTNET_OUTPUT, is_named};

/// Empty for a built-in system, and in the data of labctl 0.4 and earlier.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeVersion {
    /// Absent unless labctl started the nodes of a system of kind `http`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<Fingerprint>,
    /// Absent in the data of labctl 0.6 and earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revisions: Option<Revisions>,
}

/// The labels of a node's settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revisions {
    /// Identifies the record that chose the labels.
    pub record: String,
    /// The label of each settings file, by its path within the project.
    pub files: BTreeMap<String, String>,
    /// The label of each masked value, variable and image. Not every command knows all of them, so a missing one is no change.
    pub values: BTreeMap<String, String>,
    /// The files that Compose or the nodes read if they exist, whatever the code says. labctl 0.7 also listed the files of
    /// `named_by` here.
    pub named: BTreeSet<String>,
    /// The sources that mention each settings file. Adding a file is a change only if it is `named`, or if one of these
    /// sources was already there. A new plotting script and its output are therefore no change.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub named_by: BTreeMap<String, BTreeSet<String>>,
}

impl Revisions {
    fn names(&self) -> impl Iterator<Item = &String> {
        self.files.keys().chain(self.values.keys())
    }

    fn differs_in(&self, other: &Self, name: &str) -> bool {
        self.files.get(name) != other.files.get(name)
            || self.values.get(name).zip(other.values.get(name)).is_some_and(|(ours, theirs)| ours != theirs)
    }
}

/// Files that were added to an otherwise unchanged version, each with a source that mentions it. The node may have written
/// them when the user ran it by hand.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewFiles(BTreeMap<String, Option<String>>);

/// Names the files and their sources, and offers to delete the files.
impl fmt::Display for NewFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut by_source: BTreeMap<Option<&String>, BTreeSet<String>> = BTreeMap::new();
        for (file, source) in &self.0 {
            by_source.entry(source.as_ref()).or_default().insert(file.clone());
        }
        let mut groups = Vec::new();
        for (source, files) in by_source {
            let mention = source.map(|source| format!(" (mentioned in {})", file_list(&[source.clone()].into())));
            groups.push(file_list(&files) + &mention.unwrap_or_default());
        }
        let (files, them) = if self.0.len() == 1 { ("a new file", "it") } else { ("new files", "them") };
        write!(f, "the only change is {files} that the node may read: {}; ", groups.join(", "))?;
        write!(f, "to keep the results, delete {them} or move {them} out of the project")
    }
}

impl NodeVersion {
    /// The files, values and images that are known to differ, including added and removed files.
    pub fn differences(&self, other: &Self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        if let (Some(ours), Some(theirs)) = (&self.fingerprint, &other.fingerprint) {
            names = ours.changed_files(theirs);
        }
        if let Some((ours, theirs)) = self.comparable_revisions(other) {
            names.extend(self.settings(other).filter(|name| ours.differs_in(theirs, name)).cloned());
        }
        // The versions that labctl 0.7 and earlier saved include these files.
        names.retain(|name| !Path::new(name).ancestors().any(|folder| is_named(folder, DOTNET_OUTPUT)));
        names
    }

    /// The differences that count as a change of the node since the `earlier` version.
    pub fn changes_since(&self, earlier: &Self) -> BTreeSet<String> {
        let mut names = self.differences(earlier);
        names.retain(|name| {
            earlier.has(name)
                || self.revisions.iter().any(|ours| ours.named.contains(name))
                || self.source_that_mentions(name, earlier).is_some()
        });
        names
    }

    /// The `changes` since the `earlier` version, if all of them are files that it lacked.
    pub fn new_files(&self, changes: &BTreeSet<String>, earlier: &Self) -> Option<NewFiles> {
        if changes.is_empty() || changes.iter().any(|name| earlier.has(name)) {
            return None;
        }
        let sources = changes.iter().map(|name| (name.clone(), self.source_that_mentions(name, earlier).cloned()));
        Some(NewFiles(sources.collect_btree()))
    }

    fn source_that_mentions(&self, file: &str, earlier: &Self) -> Option<&String> {
        self.revisions.as_ref()?.named_by.get(file)?.iter().find(|source| earlier.has(source))
    }

    /// The changes that make the `earlier` results stale. A missing file counts only where they were measured, because a
    /// clone lacks the files that Git ignores.
    pub fn edits_since(&self, earlier: &Self) -> BTreeSet<String> {
        let mut names = self.changes_since(earlier);
        if self.comparable_revisions(earlier).is_none() {
            names.retain(|name| self.has(name));
        }
        names
    }

    /// Why the `earlier` results cannot be combined with those of this version, as in ``another version of `node.py` ``.
    pub fn conflict_with(&self, earlier: &Self) -> Option<String> {
        let changed = self.changes_since(earlier);
        if !changed.is_empty() {
            return Some(format!("another version of {}", file_list(&changed)));
        }
        let unknown = BTreeSet::from_iter(self.settings(earlier).cloned());
        if self.comparable_revisions(earlier).is_none() && !unknown.is_empty() {
            return Some(format!("a version of {} that is not recorded in .labctl", file_list(&unknown)));
        }
        None
    }

    /// The settings files of the `earlier` version, if this version's record cannot tell whether they have changed.
    pub fn incomparable_files(&self, earlier: &Self) -> Vec<String> {
        if self.comparable_revisions(earlier).is_some() {
            return Vec::new();
        }
        earlier.revisions.iter().flat_map(|revisions| revisions.files.keys().cloned()).collect()
    }

    fn comparable_revisions<'a>(&'a self, other: &'a Self) -> Option<(&'a Revisions, &'a Revisions)> {
        self.revisions.as_ref().zip(other.revisions.as_ref()).filter(|(ours, theirs)| ours.record == theirs.record)
    }

    /// The names that have a label in either version, except for the nodes' output.
    fn settings<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a String> {
        let names = self.revisions.iter().chain(&other.revisions).flat_map(Revisions::names);
        names.filter(|name| !self.fingerprint.iter().chain(&other.fingerprint).any(|side| side.is_output(name)))
    }

    fn has(&self, name: &str) -> bool {
        self.fingerprint.iter().any(|fingerprint| fingerprint.has(name))
            || self.revisions.iter().flat_map(Revisions::names).any(|known| known == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses words such as `node.py=1`. `record=` names the record, `db` is output, and `image` is a value.
    fn version(text: &str) -> NodeVersion {
        let (mut sources, mut written) = (BTreeMap::new(), BTreeSet::new());
        let mut revisions = Revisions { named: [".env".to_owned()].into(), ..Revisions::default() };
        for word in text.split(' ') {
            let (name, label) = word.split_once('=').unwrap_or((word, ""));
            let (name, label) = (name.to_owned(), label.to_owned());
            match name.as_str() {
                "record" => revisions.record = label,
                "image" => drop(revisions.values.insert(name, label)),
                _ if label.is_empty() => drop(written.insert(name)),
                _ if name.ends_with(".py") => drop(sources.insert(name, label)),
                _ => drop(revisions.files.insert(name, label)),
            }
        }
        NodeVersion { fingerprint: Some(Fingerprint::with_written(sources, written)), revisions: Some(revisions) }
    }

    #[test]
    fn only_evidence_makes_a_lab_stale_or_lets_it_continue() {
        for (earlier, present, stale, is_combined) in [
            ("a.py=1 .env=1 image=1", "a.py=1 .env=1 image=1", "", true),
            ("a.py=1 .env=1", "a.py=2 .env=2", "`.env`, `a.py`", false),
            ("a.py=1 b.py=1 c.ini=1", "a.py=1", "`b.py`, `c.ini`", false),
            ("a.py=1", "a.py=1 plot.py=1 notes.yaml=1", "", true),
            ("a.py=1", "a.py=1 .env=1", "`.env`", false),
            ("a.py=1 image=1", "a.py=1 image=2", "`image`", false),
            ("a.py=1 image=1", "a.py=1", "", true),
            ("a.py=1 db.json=1", "a.py=1 db.json", "", true),
            ("a.py=1 bin/Debug/a.json=1", "a.py=1", "", true),
            // A clone.
            ("a.py=1", "record=2 a.py=1", "", true),
            ("a.py=1 db.json", "record=2 a.py=1 db.json=2", "", true),
            ("a.py=1 .env=1", "record=2 a.py=1 .env=1", "", false),
            ("a.py=1 .env=1", "record=2 a.py=1", "", false),
            ("a.py=1 b.py=1", "record=2 a.py=1", "", false),
            ("a.py=1 .env=1", "record=2 a.py=2 .env=2", "`a.py`", false),
        ] {
            let (old, new) = (version(earlier), version(present));
            let found = (file_list(&new.edits_since(&old)), new.conflict_with(&old).is_none());
            assert_eq!(found, (stale.to_owned(), is_combined), "{earlier}; {present}");
        }
    }
}
