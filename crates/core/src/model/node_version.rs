//! Decides whether two results are of the same version of a user's node.
//!
//! A version has a public and a private part. Source files are handed in, so saved data contain their hashes. Settings may
//! contain a weak password, which could be guessed from its hash. Those hashes stay in the project's private record, which
//! gives each one a label: the time at which it was first measured. Saved data contain only the labels.
//!
//! Two labels of one record therefore prove a change, even in a clone that lacks the record. Labels of different records
//! prove nothing: such a lab is not called stale, but neither is it combined with new runs.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Fingerprint, file_list};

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
    /// The files that the code or Compose reads by name if they exist. Adding any other file, such as a plotting script,
    /// is no change.
    pub named: BTreeSet<String>,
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
        names
    }

    /// The differences that count as a change of the node since the `earlier` version.
    pub fn changes_since(&self, earlier: &Self) -> BTreeSet<String> {
        let mut names = self.differences(earlier);
        names.retain(|name| earlier.has(name) || self.revisions.iter().any(|ours| ours.named.contains(name)));
        names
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
