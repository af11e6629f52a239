//! Answers one question for runs, grades and classes: which version of the user's node is this?
//!
//! A command reads the project's files once, before any node starts, and all of its results carry that version. `search`
//! selects the files. `edits` keeps the version true, by stopping the command before an edit can reach new nodes. `record`
//! keeps the hashes that must not be published; [`NodeVersion`] explains how saved data do without them.
//! `hand_in` compares the files with a measured version. `project` makes the wider selection for a zip file.

mod edits;
mod hand_in;
mod ignore_rules;
mod kinds;
mod private;
mod project;
mod record;
mod search;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use labctl_clusters::Backend;
use labctl_core::config::{Experiment, SystemSettings};
use labctl_core::model::{ContainerSpec, Fingerprint, Hosting, NodeVersion, Quorum, Revisions, ignore_poison};
use labctl_core::paths::{common_folder, resolve};
use labctl_systems::System;

pub use self::edits::Edited;
use self::edits::WatchedFiles;
pub use self::hand_in::{Doubt, MeasuredFiles, SourceComparison};
pub use self::project::{Content, Inventory, Omission, ProjectFiles, TooLarge, contains_home};
use self::record::Record;
use self::search::{Search, inputs_of};
pub use self::search::{find_source, project_directory};
use crate::copies::runs_in_copies;

/// Numbers the rules that select a submission's files. Increase it whenever they change.
pub const SELECTION: u32 = 3;

/// The version of a node that one command measures or grades. Clones share their observations. The default has no files.
#[derive(Debug, Clone, Default)]
pub struct Sources(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    /// `None` unless labctl starts a user's own node.
    files: Option<Mutex<WatchedFiles>>,
    /// The hashes of the masked values and variables.
    values: BTreeMap<String, String>,
    /// `None` unless runs are saved.
    record: Option<Record>,
}

impl Sources {
    /// Reads the submission in `folder`, and no file outside it. It neither reads nor writes a record.
    pub fn of_submission(folder: &Path, compose_file: Option<&Path>, mapping_file: Option<PathBuf>) -> Self {
        let base = resolve(folder).unwrap_or_default();
        let mut inputs = inputs_of(compose_file, &base);
        inputs.variables.extend(mapping_file);
        Self::read(Some(Search::of_submission(base, inputs)), BTreeMap::new(), None)
    }

    /// Reads the project of a Compose file, with the build contexts around it. It neither reads nor writes a record.
    pub(crate) fn of_compose_file(file: &Path) -> Self {
        let folder = resolve(&file.with_file_name(".")).unwrap_or_default();
        let project = project_directory(&folder);
        let mut inputs = inputs_of(Some(file), &folder);
        inputs.mounts.retain(|mount| resolve(mount).is_some_and(|mount| mount.starts_with(project)));
        let base = common_folder(project, inputs.contexts.iter().filter_map(|context| resolve(context))).to_owned();
        Self::read(Some(Search::of_submission(base, inputs)), BTreeMap::new(), None)
    }

    /// Reads the node of an experiment. Only one whose runs `are_saved` has a record.
    pub fn of_experiment(system: &dyn System, experiment: &Experiment, are_saved: bool) -> Self {
        let settings = &experiment.system.settings;
        let search = search_of(system, experiment);
        let values = settings.private_hashes();
        let mut record = None;
        if are_saved && (search.is_some() || !values.is_empty()) {
            record = Some(Record::new(&top_directory(settings)));
        }
        Self::read(search, values, record)
    }

    fn read(search: Option<Search>, values: BTreeMap<String, String>, record: Option<Record>) -> Self {
        let files = search.map(|search| Mutex::new(WatchedFiles::new(search)));
        Self(Arc::new(Shared { files, values, record }))
    }

    fn watched(&self) -> Option<MutexGuard<'_, WatchedFiles>> {
        Some(ignore_poison(self.0.files.as_ref()?.lock()))
    }

    /// Must be called when a backend has been prepared.
    ///
    /// # Errors
    /// If any file or image has changed since the command began.
    pub fn use_backend(&self, backend: &dyn Backend, experiment: &Experiment) -> Result<(), Edited> {
        self.watched().map_or(Ok(()), |mut files| files.use_backend(backend, runs_in_copies(experiment, backend)))
    }

    /// Fails if an edit has been made that reaches new nodes.
    pub(crate) fn check(&self) -> Result<(), Edited> {
        self.watched().map_or(Ok(()), |files| files.check())
    }

    /// The source, build and Compose files.
    pub(crate) fn files(&self) -> Vec<String> {
        self.watched().map(|files| files.first.sources.keys().cloned().collect()).unwrap_or_default()
    }

    /// The version as saved data describe it.
    pub fn version(&self) -> NodeVersion {
        let fingerprint = self.watched().map(|files| files.first.fingerprint());
        NodeVersion { fingerprint, revisions: self.0.record.as_ref().map(|record| record.label(self.private_hashes())) }
    }

    /// The fingerprint in the JSON file of a class, which includes the settings, because the teacher keeps it private.
    pub fn whole_fingerprint(&self) -> Option<Fingerprint> {
        let files = self.watched()?;
        let mut all = files.first.clone();
        all.sources.append(&mut all.settings);
        Some(all.fingerprint())
    }

    /// Adds this version to the record. This waits until there is a result to save, because a user whose nodes do not start
    /// is likely to edit them in the meantime.
    pub fn remember(&self, notify: fn(&str)) {
        let Some(record) = &self.0.record else { return };
        if let Err(error) = record.save(self.private_hashes()) {
            let folder = record.folder.display();
            notify(&format!("cannot write {folder}, so a later command may not continue this lab: {error}"));
        }
    }

    fn private_hashes(&self) -> Revisions {
        let mut hashes = Revisions::default();
        if let Some(files) = self.watched() {
            hashes = Revisions { values: files.images.clone(), ..files.first.hashes_of_settings() };
        }
        hashes.values.extend(self.0.values.clone());
        hashes
    }
}

/// The directory of the configuration, or the working directory if there is none. A report's recipe is outside its project,
/// and names that as its base directory.
fn top_directory(settings: &SystemSettings) -> PathBuf {
    let file = if settings.origin().is_some() { settings.file_with_values() } else { PathBuf::new() };
    let [top, base] = [file.parent().unwrap_or(&file), settings.folder()].map(|path| resolve(path).unwrap_or_default());
    if base.starts_with(&top) { top } else { base }
}

/// Returns `None` unless labctl starts a user's own HTTP node.
fn search_of(system: &dyn System, experiment: &Experiment) -> Option<Search> {
    if experiment.system.kind.as_str() != "http" {
        return None;
    }
    let (folder, compose_file) = match system.hosting(experiment) {
        Hosting::Started { containers: Some(ContainerSpec::Project(project)), .. } => {
            (project.file.parent()?.to_owned(), Some(project.file))
        }
        Hosting::Started { .. } => (system.nodes(experiment, Quorum::ZERO).pop()?.start_in?, None),
        Hosting::Running(_) => return None,
    };
    let base = resolve(&folder)?;
    let inputs = inputs_of(compose_file.as_deref(), &base);
    Some(Search::of_run(base, &resolve(experiment.system.settings.folder())?, inputs))
}
