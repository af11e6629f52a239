//! Compares a project with the version that was measured, and lists its files. The project may be a copy, on a machine
//! without Compose, the private record or the user's variables.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use labctl_core::config::Experiment;
use labctl_core::data::sha256_of_text;
use labctl_core::model::{NewFiles, NodeVersion, file_list};
use labctl_core::paths::{common_folder, normalize};
use labctl_core::project_folders::is_build_file;
use labctl_systems::system_of;
use unicode_normalization::UnicodeNormalization as _;

use super::Sources;
use super::ignore_rules::IgnoreRules;
use super::kinds::{is_compose_file, is_source, name_of};
use super::search::{MAX_DIRECTORIES, MAX_FILES, Selection};

/// How a project differs from the versions that were measured.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SourceComparison {
    /// The edited files and values. A missing file counts only where it was measured.
    pub changed: BTreeSet<String>,
    /// The files that cannot be compared in a copy: the settings, and the missing sources that its rules ignore.
    pub skipped: BTreeSet<String>,
    pub doubt: Option<Doubt>,
    /// The `changed` files, if the measured version had none of them.
    pub new_files: Option<NewFiles>,
}

/// Why equal files do not confirm that the node is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Doubt {
    #[error("this copy lacks {}", file_list(.0))]
    Missing(BTreeSet<String>),
    #[error("no program file of the node could be compared")]
    NoProgram,
    #[error("the fingerprint reached its limit of {} files", labctl_text::grouped(MAX_FILES as u64))]
    Limit,
    #[error("the search for sources reached its limit of {} directories", labctl_text::grouped(MAX_DIRECTORIES as u64))]
    DirectoryLimit,
}

impl Doubt {
    fn about(measured: &NodeVersion, skipped: &BTreeSet<String>) -> Option<Self> {
        let fingerprint = measured.fingerprint.as_ref()?;
        let files = fingerprint.files();
        let settings = measured.revisions.as_ref().map_or(0, |revisions| revisions.files.len());
        if files.len().max(settings) >= MAX_FILES {
            return Some(Self::Limit);
        }
        let mut compared = files.iter().filter(|name| !skipped.contains(*name) && !fingerprint.is_output(name));
        if compared.any(|name| is_program(name_of(Path::new(name)))) { None } else { Some(Self::NoProgram) }
    }
}

fn is_program(name: &str) -> bool {
    is_source(name) && !is_build_file(name) && !is_compose_file(name)
}

/// The files of the measured versions. All paths are absolute.
#[derive(Debug, Default)]
pub struct MeasuredFiles {
    pub(super) files: BTreeSet<PathBuf>,
    /// The files of variables and secrets that Compose has resolved.
    pub(super) variables: BTreeSet<PathBuf>,
    /// The build contexts and mounts.
    pub folders: BTreeSet<PathBuf>,
}

impl Sources {
    /// Reads the node of an experiment that will not run. Returns `None` unless labctl would start a user's own HTTP node.
    pub fn of_saved(experiment: &Experiment) -> Option<Self> {
        let mut located = experiment.clone();
        located.system.settings = experiment.system.settings.with_stand_ins();
        let sources = Self::of_experiment(system_of(&located).ok()?.as_ref(), experiment, true);
        sources.0.files.is_some().then_some(sources)
    }

    /// Adds the differences from the `measured` version to `comparison`.
    pub fn compare(&self, measured: &NodeVersion, comparison: &mut SourceComparison) {
        let mut present = self.version();
        let Some(files) = self.watched() else { return };
        present.fingerprint =
            Some(with_measured_sources(files.first.clone(), &files.search.base, measured).fingerprint());
        let edits = present.edits_since(measured);
        let base = &files.search.base;
        let paths = paths_of(measured, base);
        // The record is beside the configuration, which may be above the node's directory.
        let project = common_folder(base, self.0.record.iter().map(|record| &record.folder));
        let [mut inside, mut outside] =
            [project, common_folder(project, &paths)].map(|top| IgnoreRules::new(top, &paths));
        let mut missing = BTreeSet::new();
        for name in &present.changes_since(measured) - &edits {
            let file = normalize(&base.join(&name)).unwrap_or_default();
            let rules = if file.starts_with(project) { &mut inside } else { &mut outside };
            if rules.ignores(&file, false) { &mut comparison.skipped } else { &mut missing }.insert(name);
        }
        comparison.skipped.extend(present.incomparable_files(measured));
        // A lab of labctl 0.7 has no version of the files that it took for the nodes' output.
        let names = files.first.sources.keys().chain(files.first.settings.keys());
        comparison
            .skipped
            .extend(names.filter(|name| measured.fingerprint.iter().any(|saved| saved.is_output(name))).cloned());
        comparison.changed.extend(edits);
        comparison.new_files = present.new_files(&comparison.changed, measured);
        if !missing.is_empty() {
            comparison.doubt = Some(Doubt::Missing(missing));
        } else if files.first.is_partial {
            comparison.doubt = Some(Doubt::DirectoryLimit);
        } else if comparison.doubt.is_none() {
            comparison.doubt = Doubt::about(measured, &comparison.skipped);
        }
    }

    /// The directory of the Compose file, or the one in which local nodes start.
    pub fn folder(&self) -> Option<PathBuf> {
        Some(self.watched()?.search.base.clone())
    }

    /// Adds the files of the `measured` version to `all`.
    pub fn add_measured(&self, measured: &NodeVersion, all: &mut MeasuredFiles) {
        let present = self.version();
        let Some(files) = self.watched() else { return };
        let base = &files.search.base;
        // The data of labctl 0.4 and earlier list no files.
        all.files.extend(paths_of(if measured.fingerprint.is_some() { measured } else { &present }, base));
        all.variables.extend(files.search.variables.iter().cloned());
        let folders = present.fingerprint.iter().flat_map(|fingerprint| fingerprint.folders());
        all.folders.extend(folders.filter_map(|folder| normalize(&base.join(folder))));
    }
}

/// The absolute paths of a version's sources and settings.
fn paths_of(version: &NodeVersion, base: &Path) -> BTreeSet<PathBuf> {
    let sources = version.fingerprint.iter().flat_map(|fingerprint| fingerprint.files());
    let settings = version.revisions.iter().flat_map(|revisions| revisions.files.keys().cloned());
    sources.chain(settings).filter_map(|name| normalize(&base.join(name))).collect()
}

/// Without Compose or an `env_file`, the search misses the build contexts outside the Compose file's directory. A copy may
/// also have a file's name in another normal form of Unicode.
fn with_measured_sources(mut selection: Selection, base: &Path, measured: &NodeVersion) -> Selection {
    for name in measured.fingerprint.iter().flat_map(|fingerprint| fingerprint.files()) {
        if selection.sources.contains_key(&name) {
            continue;
        }
        let renamed = selection.sources.extract_if(.., |other, _| other.nfc().eq(name.nfc())).next();
        if let Some((_, sum)) = renamed {
            selection.sources.insert(name, sum);
        } else if (is_source(name_of(Path::new(&name))) || measured.revisions.is_some())
            && let Some(sum) = sha256_of_text(&base.join(&name))
        {
            selection.sources.insert(name, sum);
        }
    }
    selection
}

#[cfg(test)]
mod tests {
    use labctl_core::model::Fingerprint;

    use super::*;

    fn doubt(files: &str, skipped: &str) -> Option<Doubt> {
        let files = files.split_whitespace().map(|name| (name.to_owned(), String::new()));
        let measured = NodeVersion { fingerprint: Some(Fingerprint::new(files.collect())), revisions: None };
        Doubt::about(&measured, &[skipped.to_owned()].into())
    }

    #[test]
    fn only_a_whole_fingerprint_with_a_program_confirms_the_sources() {
        assert_eq!(doubt("compose.yaml app/node.py", ""), None);
        assert_eq!(doubt("", ""), Some(Doubt::NoProgram));
        assert_eq!(doubt("compose.yaml Dockerfile package.json", ""), Some(Doubt::NoProgram));
        assert_eq!(doubt("compose.yaml node.py", "node.py"), Some(Doubt::NoProgram));
        let modules = |count| (0..count).map(|number| format!("m{number}.py ")).collect::<String>();
        assert_eq!(doubt(&modules(MAX_FILES - 1), ""), None);
        assert_eq!(doubt(&modules(MAX_FILES), ""), Some(Doubt::Limit));
    }
}
