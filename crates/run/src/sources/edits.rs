//! Distinguishes a user's edits from the nodes' output while a command starts one cluster after another.
//!
//! No file system says who changed a file, so the time decides. The files are read again whenever a cluster changes its
//! [`Phase`]. A file that has changed while local nodes started is their output, as generated code is. So is a settings
//! file, other than `.env`, that has changed while they ran, as a store in a JSON file does. Containers write only to
//! copies. Every other change is an edit, which stops the command if it would reach the next nodes.
//!
//! The user may save a file at just such a time. An existing source file or `.env` therefore remains output only as long as
//! the nodes of later commands write it too. That does not hold for a store, which only some runs may write.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::SystemTime;

use labctl_clusters::Backend;
use labctl_core::model::file_list;

use super::kinds::name_of;
use super::record::OutputChanges;
use super::search::{Search, Selection, modification_time};

/// New nodes would not be the version that the command has measured or graded so far.
#[derive(Debug, thiserror::Error)]
#[error("stopped, because {} changed while labctl was running, and the results would mix two versions", file_list(.0))]
pub struct Edited(BTreeSet<String>);

/// The stages of one cluster, in order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    #[default]
    New,
    Starting,
    /// All nodes have responded.
    Running,
    Stopped,
}

/// A project's files, and what a command has observed of them since it began.
#[derive(Debug, Default)]
pub(super) struct WatchedFiles {
    pub(super) search: Search,
    /// The files as they were before any node started.
    pub(super) first: Selection,
    latest: Selection,
    /// The modification times before local nodes started, also of the files that are not part of their version.
    first_times: Option<BTreeSet<SystemTime>>,
    pub(super) outputs: BTreeSet<String>,
    pub(super) changes: OutputChanges,
    /// Whether the outputs will be saved for later commands.
    has_record: bool,
    /// The IDs of the images that the project does not build, once a backend has been prepared.
    pub(super) images: BTreeMap<String, String>,
    pub(super) is_local: bool,
    /// The phase of each cluster that has begun to start and has not stopped.
    clusters: Vec<Phase>,
    notify: Option<fn(&str)>,
}

impl WatchedFiles {
    pub(super) fn new(search: Search, has_record: bool) -> Self {
        let first = search.select();
        Self { search, latest: first.clone(), first, has_record, ..Self::default() }
    }

    /// The backend's build may have read any file, so every edit counts.
    pub(super) fn use_backend(&mut self, backend: &dyn Backend, notify: fn(&str)) -> Result<(), Edited> {
        self.is_local = backend.name() == "process";
        if self.is_local {
            self.note_times();
        }
        self.notify = Some(notify);
        let mut edits = self.read_again();
        for (image, id) in backend.external_images() {
            let name = format!("image {image}");
            if *self.images.entry(name.clone()).or_insert_with(|| id.clone()) != id {
                edits.insert(name);
            }
        }
        if edits.is_empty() { Ok(()) } else { Err(Edited(edits)) }
    }

    pub(super) fn note_times(&mut self) {
        self.first_times.get_or_insert_with(|| self.search.modification_times());
    }

    /// Moves a cluster to a later phase, unless it is to start or to be used after an edit. Containers get their mounts
    /// while they start, so an edit in that time counts too.
    pub(super) fn advance(&mut self, phase: &mut Phase, next: Phase) -> Result<(), Edited> {
        if next <= *phase {
            return Ok(());
        }
        let mut edits = self.read_again();
        edits.retain(|name| self.is_local || self.search.reaches_containers(name));
        if next != Phase::Stopped && !edits.is_empty() {
            return Err(Edited(edits));
        }
        if let Some(index) = self.clusters.iter().position(|other| other == phase) {
            self.clusters.remove(index);
        }
        if next != Phase::Stopped {
            self.clusters.push(next);
        }
        *phase = next;
        Ok(())
    }

    /// Notes the nodes' new output, and returns the edits since the command began.
    pub(super) fn read_again(&mut self) -> BTreeSet<String> {
        let now = self.search.select();
        let written = self.written_by_nodes(&now);
        if !written.is_empty()
            && let Some(notify) = self.notify
        {
            let undo = if self.has_record { "let this command end, delete the directory .labctl, and " } else { "" };
            notify(&format!(
                "ignoring {} as output of the nodes; if you made that change yourself, {undo}repeat the command",
                file_list(&written)
            ));
        }
        for name in written {
            let is_doubtful =
                self.first.sources.contains_key(&name) || is_dotenv(&name) && self.first.settings.contains_key(&name);
            self.changes.edited.remove(&name);
            if is_doubtful { &mut self.changes.doubtful } else { &mut self.changes.other }.insert(name.clone());
            self.outputs.insert(name);
        }
        self.latest = now;
        self.latest.private_version(&self.outputs).changes_since(&self.first.private_version(&self.outputs))
    }

    /// Makes the `doubtful` outputs part of the version again, unless local nodes have written them during this command.
    pub(super) fn reclaim_unwritten(&mut self, doubtful: BTreeSet<String>) {
        let Some(first_times) = &self.first_times else { return };
        for name in doubtful {
            let time = modification_time(&self.search.base.join(&name));
            // The nodes of an earlier experiment may have written the file since the command began.
            if time.is_some_and(|time| first_times.contains(&time))
                && self.first.sources.get(&name) == self.latest.sources.get(&name)
                && self.first.settings.get(&name) == self.latest.settings.get(&name)
            {
                self.outputs.remove(&name);
                self.changes.edited.insert(name);
            }
        }
    }

    pub(super) fn is_directory_unchanged(&self) -> bool {
        self.first_times.as_ref().is_some_and(|first| self.search.modification_times().is_subset(first))
    }

    fn written_by_nodes(&self, now: &Selection) -> BTreeSet<String> {
        if !self.is_local || self.clusters.is_empty() {
            return BTreeSet::new();
        }
        let mut changed = now.private_version(&self.outputs).differences(&self.latest.private_version(&self.outputs));
        if !self.clusters.contains(&Phase::Starting) {
            changed.retain(|name| now.settings.contains_key(name) || self.latest.settings.contains_key(name));
            changed.retain(|name| !is_dotenv(name));
        }
        changed
    }
}

fn is_dotenv(name: &str) -> bool {
    name_of(Path::new(name)) == ".env"
}
