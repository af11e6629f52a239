//! Identifies the version of a submission that was graded.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use labctl_core::model::Fingerprint;
use labctl_run::machine::commit_of;
use labctl_run::sources::{Sources, is_in_legacy_fingerprint};
use serde::{Deserialize, Serialize};

use crate::candidate::{Assignment, compose_file};

/// Empty for a built-in system, and in the records of labctl 0.4 and earlier.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Version {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) fingerprint: Option<Fingerprint>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) commit: Option<String>,
    /// Whether tracked files differed from the commit. Only labctl 0.5.0 recorded this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) dirty: bool,
}

impl Version {
    /// Empty if either version is unknown. A commit that changes no file of the nodes is not a new version.
    pub(crate) fn changed_files(&self, newer: &Self) -> BTreeSet<String> {
        let both = self.fingerprint.as_ref().zip(newer.fingerprint.as_ref());
        self.only_recorded(both.map(|(ours, theirs)| ours.changed_files(theirs)).unwrap_or_default())
    }

    /// Like [`Self::changed_files`], for code that has not run yet.
    pub(crate) fn outdated_files(&self, checkout: &Checkout) -> BTreeSet<String> {
        let outdated = self.fingerprint.as_ref().map(|graded| graded.outdated_files(&checkout.sources.fingerprint));
        self.only_recorded(outdated.unwrap_or_default())
    }

    /// Whether the submission has a new commit, and settings that this version's fingerprint does not cover.
    pub(crate) fn may_have_other_settings(&self, checkout: &Checkout) -> bool {
        let has_new_commit = self.commit.as_ref().zip(checkout.commit.as_ref()).is_some_and(|(old, new)| old != new);
        let has_settings = !checkout.sources.fingerprint.files().iter().all(|file| is_in_legacy_fingerprint(file));
        self.is_legacy() && has_new_commit && has_settings
    }

    /// Replaces a fingerprint of labctl 0.5.0 with that of the unchanged `checkout`, so that later changes of settings count.
    pub(crate) fn upgrade(&mut self, checkout: &Checkout) {
        if let Some(graded) = &mut self.fingerprint
            && graded.is_legacy()
        {
            *graded = checkout.sources.fingerprint.clone().with_output_of(graded);
        }
    }

    fn is_legacy(&self) -> bool {
        self.fingerprint.as_ref().is_some_and(Fingerprint::is_legacy)
    }

    /// Drops the files that this version's fingerprint would lack even if they had existed.
    fn only_recorded(&self, mut files: BTreeSet<String>) -> BTreeSet<String> {
        if self.is_legacy() {
            files.retain(|file| is_in_legacy_fingerprint(file));
        }
        files
    }
}

/// A submission's directory before its nodes start.
#[derive(Debug)]
pub struct Checkout {
    sources: Sources,
    commit: Option<String>,
}

impl Assignment<'_> {
    /// Reads the code in `root`. The other arguments are those of [`Self::candidate`]. This blocks while Compose runs.
    #[doc(hidden)]
    #[must_use]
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
    /// The version to record once the nodes have run. See [`Sources::after_running`].
    pub(crate) fn version(&self, is_isolated: bool) -> Version {
        Version {
            fingerprint: Some(self.sources.after_running(is_isolated)),
            commit: self.commit.clone(),
            dirty: false,
        }
    }
}
