//! Git's ignore rules for a project. They need neither Git nor a repository, so they also apply in an unpacked copy.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use ignore::{IncrementalIgnore, WalkBuilder};

use super::search::project_directory;

/// Only a rule for all names, such as `*`, matches this one.
const ARBITRARY_NAME: &str = "unlisted0";

pub(super) struct IgnoreRules(Option<IncrementalIgnore>);

impl IgnoreRules {
    /// The rules in `project`, in the repository around it, and in the user's global file. Starting with the outermost,
    /// files of rules are dropped while the result ignores the whole project. A list of allowed names is kept if it allows
    /// one of the `measured` files.
    pub(super) fn new(project: &Path, measured: &BTreeSet<PathBuf>) -> Self {
        let repository = project_directory(project);
        let parents = Vec::from_iter(project.ancestors().skip(1).take_while(|parent| parent.starts_with(repository)));
        let arbitrary = project.join(ARBITRARY_NAME);
        for count in (0..=parents.len()).rev() {
            let mut rules = Self::with_parents(project, &parents[..count]);
            let mut files = measured.iter().chain([&arbitrary]).filter(|file| file.starts_with(project));
            if !files.all(|file| rules.ignores(file, false)) {
                return rules;
            }
        }
        Self(None)
    }

    /// The library's own search for parents would continue above the repository.
    fn with_parents(project: &Path, parents: &[&Path]) -> Self {
        let mut builder = WalkBuilder::new(project);
        builder.hidden(false).ignore(false).parents(false).require_git(false);
        for parent in parents.iter().rev() {
            for file in [".git/info/exclude", ".gitignore"] {
                // Like Git, this skips a missing file and an invalid pattern.
                let _ = builder.current_dir(parent).add_ignore(parent.join(file));
            }
        }
        Self(builder.current_dir(project_directory(project)).build_matchers().pop())
    }

    /// `path` is absolute, and need not exist. No rule applies outside the project.
    pub(super) fn ignores(&mut self, path: &Path, is_folder: bool) -> bool {
        let Some(matcher) = &mut self.0 else { return false };
        path.strip_prefix(matcher.root()).is_ok_and(|name| matcher.matched(name, is_folder).is_ignore())
    }
}
