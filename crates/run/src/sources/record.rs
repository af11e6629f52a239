//! `.labctl/`, the project's private record of the settings that were measured.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use labctl_core::model::Revisions;
use labctl_core::output;
use serde::{Deserialize, Serialize};

const FILE: &str = "record.json";

/// One command's access to the record.
#[derive(Debug)]
pub(super) struct Record {
    pub(super) folder: PathBuf,
    /// The label of whatever this command is the first to measure.
    now: String,
}

#[derive(Default, Serialize, Deserialize)]
struct Content {
    /// Identifies the record, wherever the project is moved.
    created: String,
    /// The label of each hash, by the name of its file or value.
    labels: BTreeMap<String, BTreeMap<String, String>>,
}

impl Record {
    pub(super) fn new(project: &Path) -> Self {
        Self { folder: project.join(".labctl"), now: Timestamp::now().to_string() }
    }

    /// Replaces the `hashes` by their labels, without changing the record.
    pub(super) fn label(&self, hashes: Revisions) -> Revisions {
        self.read().label(hashes, &self.now)
    }

    /// Adds the new hashes.
    pub(super) fn save(&self, hashes: Revisions) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        // Commands with different data directories may run at the same time. Not every file system has locks.
        let folder = File::open(&self.folder)?;
        let _ = folder.lock();
        output::write(&self.folder.join(".gitignore"), b"*\n")?;
        let mut content = self.read();
        content.label(hashes, &self.now);
        Ok(output::write(&self.folder.join(FILE), &serde_json::to_vec_pretty(&content)?)?)
    }

    /// A missing or damaged record is replaced by a new one, whose labels are comparable with no earlier ones.
    fn read(&self) -> Content {
        let saved = fs::read(self.folder.join(FILE)).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        saved.unwrap_or_else(|| Content { created: self.now.clone(), ..Content::default() })
    }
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
