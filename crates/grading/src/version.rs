//! Identifies the version of a submission that was graded.

use std::collections::BTreeSet;
use std::path::Path;

use labctl_core::data::GitFacts;
use labctl_core::model::Fingerprint;
use labctl_run::machine::git_in;
use labctl_run::sources::Sources;
use serde::{Deserialize, Serialize};

/// Empty for a built-in system, and in the records of labctl 0.4 and earlier.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Version {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) fingerprint: Option<Fingerprint>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) commit: Option<String>,
    /// Whether tracked files differed from the commit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) dirty: bool,
}

impl Version {
    /// Empty if either version is unknown. A commit that changes no source file is not a new version.
    pub(crate) fn changed_files(&self, other: &Self) -> BTreeSet<String> {
        let both = self.fingerprint.as_ref().zip(other.fingerprint.as_ref());
        both.map(|(ours, theirs)| ours.changed_files(theirs)).unwrap_or_default()
    }
}

/// A submission's directory before its nodes start.
#[derive(Debug)]
pub struct Checkout {
    sources: Sources,
    git: Option<GitFacts>,
}

impl Checkout {
    #[must_use]
    pub fn read(folder: &Path) -> Self {
        // An enclosing repository may be the teacher's.
        let git = if folder.join(".git").exists() { git_in(&Path::new(".").join(folder)) } else { None };
        Self { sources: Sources::read(folder), git }
    }

    /// The version to record once the nodes have run. See [`Sources::after_running`].
    pub(crate) fn version(&self, is_isolated: bool) -> Version {
        Version {
            fingerprint: Some(self.sources.after_running(is_isolated)),
            commit: self.git.as_ref().map(|git| git.commit.clone()),
            dirty: self.git.as_ref().is_some_and(|git| git.dirty),
        }
    }
}
