//! `.labctl/`, the project's private record of the settings that were measured, and of the files that its nodes write.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::Revisions;
use labctl_core::output;
use labctl_core::paths::{normalize, relative_path};
use serde::{Deserialize, Serialize};

const FILE: &str = "record.json";

/// One command's access to the record.
#[derive(Debug)]
pub(super) struct Record {
    pub(super) folder: PathBuf,
    project: PathBuf,
    /// The directory from which the caller names files. The systems of one configuration may have different ones.
    base: PathBuf,
    /// The label of whatever this command is the first to measure.
    now: String,
}

#[derive(Default, Serialize, Deserialize)]
struct Content {
    /// Identifies the record, wherever the project is moved.
    created: String,
    /// The files that the nodes of any experiment write, as paths from the project.
    outputs: BTreeSet<String>,
    /// The outputs that were source files or `.env` before the nodes started, whose change may have been the user's edit.
    #[serde(default)]
    doubtful: BTreeSet<String>,
    /// The label of each hash, by the name of its file or value.
    labels: BTreeMap<String, BTreeMap<String, String>>,
}

/// What one command has learned about the nodes' output.
#[derive(Debug, Clone, Default)]
pub(super) struct OutputChanges {
    /// The new outputs that were source files or `.env` when the command began.
    pub(super) doubtful: BTreeSet<String>,
    pub(super) other: BTreeSet<String>,
    /// The doubtful outputs of earlier commands that the nodes did not write again.
    pub(super) edited: BTreeSet<String>,
}

impl Record {
    pub(super) fn new(project: &Path, base: &Path) -> Self {
        let now = Timestamp::now().to_string();
        Self { folder: project.join(".labctl"), project: project.to_owned(), base: base.to_owned(), now }
    }

    pub(super) fn outputs(&self) -> BTreeSet<String> {
        rebased(&self.read().outputs, &self.project, &self.base)
    }

    pub(super) fn doubtful_outputs(&self) -> BTreeSet<String> {
        rebased(&self.read().doubtful, &self.project, &self.base)
    }

    /// Replaces the `hashes` by their labels, without changing the record.
    pub(super) fn label(&self, hashes: Revisions) -> Revisions {
        self.read().label(hashes, &self.now)
    }

    /// Adds the new hashes and outputs, and removes the outputs that were edits.
    pub(super) fn save(&self, hashes: Revisions, changes: &OutputChanges) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        // Commands with different data directories may run at the same time. Not every file system has locks.
        let folder = File::open(&self.folder)?;
        let _ = folder.lock();
        output::write(&self.folder.join(".gitignore"), b"*\n")?;
        let mut content = self.read();
        content.label(hashes, &self.now);
        let [other, doubtful, edited] =
            [&changes.other, &changes.doubtful, &changes.edited].map(|files| rebased(files, &self.base, &self.project));
        content.outputs = &(&content.outputs - &edited) | &(&other | &doubtful);
        content.doubtful = &(&content.doubtful - &edited) | &doubtful;
        Ok(output::write(&self.folder.join(FILE), &serde_json::to_vec_pretty(&content)?)?)
    }

    /// A missing or damaged record is replaced by a new one, whose labels are comparable with no earlier ones.
    fn read(&self) -> Content {
        let saved = fs::read(self.folder.join(FILE)).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        saved.unwrap_or_else(|| Content { created: self.now.clone(), ..Content::default() })
    }
}

/// Turns paths from one directory into paths from another.
fn rebased(files: &BTreeSet<String>, from: &Path, to: &Path) -> BTreeSet<String> {
    let paths = files.iter().filter_map(|file| normalize(&from.join(file)));
    paths.map(|path| relative_path(to, &path).display().to_string()).collect_btree()
}

impl Content {
    fn label(&mut self, mut revisions: Revisions, now: &str) -> Revisions {
        for (name, hash) in revisions.files.iter_mut().chain(&mut revisions.values) {
            let labels = self.labels.entry(name.clone()).or_default();
            *hash = labels.entry(hash.clone()).or_insert_with(|| now.to_owned()).clone();
        }
        Revisions { record: self.created.clone(), ..revisions }
    }
}
