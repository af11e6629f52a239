//! Compares a project with the version that was measured, and lists its files. The project may be a copy, on a machine
//! without Compose, the private record or the user's variables.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use labctl_core::config::Experiment;
use labctl_core::data::sha256_of_text;
use labctl_core::model::NodeVersion;
use labctl_core::paths::normalize;
use labctl_systems::system_of;

use super::Sources;
use super::kinds::{is_build_file, is_compose_file, is_source, name_of};
use super::private::{Privacy, classify};
use super::search::{MAX_FILES, Selection};
use crate::machine::is_ignored;

/// How a project differs from the versions that were measured.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SourceComparison {
    /// The edited and the missing files, and the changed values.
    pub changed: BTreeSet<String>,
    /// The files that cannot be compared in a copy: the settings, and the missing sources that Git ignores.
    pub skipped: BTreeSet<String>,
    pub doubt: Option<Doubt>,
}

/// Why equal files do not confirm that the node is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Doubt {
    #[error("no program file of the node could be compared")]
    NoProgram,
    #[error("the fingerprint reached its limit of {} files", labctl_text::grouped(MAX_FILES as u64))]
    Limit,
}

impl Doubt {
    fn about(measured: &NodeVersion, skipped: &BTreeSet<String>) -> Option<Self> {
        let fingerprint = measured.fingerprint.as_ref()?;
        let files = fingerprint.files();
        if files.len() >= MAX_FILES {
            return Some(Self::Limit);
        }
        let mut compared = files.iter().filter(|name| !skipped.contains(*name) && !fingerprint.is_output(name));
        if compared.any(|name| is_program(name_of(Path::new(name)))) { None } else { Some(Self::NoProgram) }
    }
}

fn is_program(name: &str) -> bool {
    is_source(name) && !is_build_file(name) && !is_compose_file(name)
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
        for name in present.changes_since(measured) {
            let is_skipped = !edits.contains(&name) && is_ignored(&files.search.base, &name);
            if is_skipped { &mut comparison.skipped } else { &mut comparison.changed }.insert(name);
        }
        comparison.skipped.extend(present.incomparable_files(measured));
        comparison.doubt = comparison.doubt.or(Doubt::about(measured, &comparison.skipped));
    }

    /// The absolute path of each source and settings file, and the reason if it is private. `credentials` are the values
    /// that the nodes get from the user's environment.
    pub fn inventory(&self, measured: &NodeVersion, credentials: &[String]) -> BTreeMap<PathBuf, Option<Privacy>> {
        let Some(files) = self.watched() else { return BTreeMap::new() };
        let all = files.search.select_up_to(usize::MAX);
        let Selection { sources, settings, .. } = with_measured_sources(all, &files.search.base, measured);
        let path = |name: &String| normalize(&files.search.base.join(name));
        let is_output = |name: &&String| measured.fingerprint.as_ref().is_some_and(|saved| saved.is_output(name));
        let outputs: Vec<_> = sources.keys().chain(settings.keys()).filter(is_output).filter_map(path).collect();
        let unwatched: Vec<_> =
            settings.keys().filter(|name| !files.first.settings.contains_key(*name)).filter_map(path).collect();
        let [sources, settings] = [sources, settings].map(|names| names.keys().filter_map(path).collect());
        let mut inventory = classify(&sources, &settings, &files.search.variables, credentials);
        inventory.extend(unwatched.into_iter().map(|file| (file, Some(Privacy::Unwatched))));
        inventory.extend(outputs.into_iter().map(|file| (file, Some(Privacy::Output))));
        inventory
    }
}

/// Without Compose or an `env_file`, the search misses the build contexts outside the Compose file's directory.
fn with_measured_sources(mut selection: Selection, base: &Path, measured: &NodeVersion) -> Selection {
    for name in measured.fingerprint.iter().flat_map(|fingerprint| fingerprint.files()) {
        if !selection.sources.contains_key(&name)
            && (is_source(name_of(Path::new(&name))) || measured.revisions.is_some())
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
