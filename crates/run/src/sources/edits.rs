//! Stops a command before an edit of the user's node can reach new nodes.
//!
//! Nodes write only to copies of the project, so every change of the version's files is an edit. The files are read again
//! before a cluster starts, and when its nodes are ready.

use std::collections::{BTreeMap, BTreeSet};

use labctl_clusters::Backend;
use labctl_core::model::file_list;

use super::search::{Search, Selection};

/// New nodes would not be the version that the command has measured or graded so far.
#[derive(Debug, thiserror::Error)]
#[error("stopped, because {} changed while labctl was running, and the results would mix two versions{}", file_list(.names),
    if *.is_in_place { IN_PLACE_ADVICE } else { "" })]
pub struct Edited {
    names: BTreeSet<String>,
    is_in_place: bool,
}

const IN_PLACE_ADVICE: &str = "; with start.in_place, the nodes must keep the files that they write in `{folder}`";

/// A project's files, and the version that a command found when it began.
#[derive(Debug, Default)]
pub(super) struct WatchedFiles {
    pub(super) search: Search,
    /// The files as they were before any node started.
    pub(super) first: Selection,
    /// The IDs of the images that the project does not build, once a backend has been prepared.
    pub(super) images: BTreeMap<String, String>,
    pub(super) is_local: bool,
    /// Whether local nodes run in the project itself, and so may be the authors of a change.
    is_in_place: bool,
}

impl WatchedFiles {
    pub(super) fn new(search: Search) -> Self {
        Self { first: search.select(), search, ..Self::default() }
    }

    /// The backend's build may have read any file, so every edit counts.
    pub(super) fn use_backend(&mut self, backend: &dyn Backend, has_copies: bool) -> Result<(), Edited> {
        self.is_local = backend.name() == "process";
        self.is_in_place = self.is_local && !has_copies;
        let mut edits = self.edits();
        for (image, id) in backend.external_images() {
            let name = format!("image {image}");
            if *self.images.entry(name.clone()).or_insert_with(|| id.clone()) != id {
                edits.insert(name);
            }
        }
        self.refuse(edits)
    }

    pub(super) fn check(&self) -> Result<(), Edited> {
        let mut edits = self.edits();
        edits.retain(|name| self.is_local || self.search.reaches_containers(name));
        self.refuse(edits)
    }

    fn edits(&self) -> BTreeSet<String> {
        self.search.select().private_version().changes_since(&self.first.private_version())
    }

    fn refuse(&self, names: BTreeSet<String>) -> Result<(), Edited> {
        if names.is_empty() { Ok(()) } else { Err(Edited { names, is_in_place: self.is_in_place }) }
    }
}
