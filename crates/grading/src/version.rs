//! Identifies the version of a submission that was graded.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use labctl_core::model::Fingerprint;
use labctl_run::machine::commit_of;
use labctl_run::sources::{SELECTION, Sources};
use serde::{Deserialize, Serialize};

use crate::candidate::{Assignment, compose_file};

/// Empty for a built-in system, and in the records of labctl 0.4 and earlier.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Version {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) fingerprint: Option<Fingerprint>,
    /// The [`SELECTION`] that chose the fingerprint's files. A public version has none, and neither has one of labctl 0.5.1
    /// or earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) selection: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) commit: Option<String>,
    /// Whether tracked files differed from the commit. Only labctl 0.5.0 recorded this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) dirty: bool,
    /// Whether labctl graded a directory that it did not clone, whose files may differ from the commit. Before labctl 0.6,
    /// only the grade's source showed this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) working_copy: bool,
}

/// The readers of a grade. A weak password can be guessed from its hash, so only the teacher gets the hashes of settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// The grade is saved in the JSON file of a class.
    Teacher,
    Public,
}

/// How the code differs from a graded version. A commit that changes no file of the nodes is no difference.
#[derive(PartialEq, Eq)]
pub(crate) enum Difference {
    /// The code is the same, or a version is unknown.
    None,
    /// The versions have different selections of files, and the student may have added or edited those.
    Possible,
    Files(BTreeSet<String>),
}

impl Version {
    pub(crate) fn compare(&self, newer: &Self) -> Difference {
        let (Some(graded), Some(current)) = (&self.fingerprint, &newer.fingerprint) else { return Difference::None };
        let mut differing = graded.changed_files(current);
        if differing.is_empty() {
            return Difference::None;
        }
        if self.selection != Some(SELECTION) {
            // Between two selections, only a file that both have can prove a change.
            differing.retain(|file| graded.has(file) && current.has(file));
        }
        if differing.is_empty() { Difference::Possible } else { Difference::Files(differing) }
    }
}

/// Whether `text` has the form `scheme://...` or `user@host:path`.
pub(crate) fn is_url(text: &str) -> bool {
    text.split_once(':')
        .is_some_and(|(prefix, rest)| !prefix.contains(' ') && (rest.starts_with("//") || prefix.contains('@')))
}

/// A submission's directory before its nodes start.
#[derive(Debug)]
pub struct Checkout {
    pub sources: Sources,
    commit: Option<String>,
}

impl Assignment<'_> {
    /// Reads the code in `root`. The other arguments are those of [`Self::candidate`]. This blocks while Compose runs.
    pub fn checkout(&self, root: &Path, folder: Option<&Path>, mapping: Option<&str>) -> Checkout {
        let compose_file = self.compose_file_in(folder, mapping).ok().flatten();
        let mapping_file = mapping.map(|name| self.mapping_root(root, name).join(name));
        let sources = Sources::of_submission(root, compose_file.as_deref(), mapping_file);
        Checkout { sources, commit: commit_of(&Path::new(".").join(root)) }
    }

    /// The Compose file from which a submission's nodes start, unless they are local processes.
    pub(crate) fn compose_file_in(
        &self,
        folder: Option<&Path>,
        mapping: Option<&str>,
    ) -> anyhow::Result<Option<PathBuf>> {
        if let Some(folder) = folder
            && let Some(file) = self.lab_in(folder, mapping)?
        {
            return Ok(Some(file));
        }
        Ok(compose_file(&self.candidate(folder, mapping)?.experiment))
    }
}

impl Checkout {
    pub(crate) fn version(&self, audience: Audience) -> Version {
        let (fingerprint, selection) = match audience {
            Audience::Teacher => (self.sources.whole_fingerprint(), Some(SELECTION)),
            Audience::Public => (self.sources.version().fingerprint, None),
        };
        Version {
            fingerprint,
            selection,
            commit: self.commit.clone(),
            dirty: false,
            working_copy: self.commit.is_some(),
        }
    }
}
