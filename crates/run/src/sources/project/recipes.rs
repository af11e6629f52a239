//! The names in a project's Compose files and Dockerfiles. They are read as text, because the project may run without Docker.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use labctl_clusters::{ProjectInputs, Service};
use labctl_core::input::text_of;
use labctl_core::paths::normalize;
use labctl_core::project_folders::is_dockerfile;

use crate::sources::kinds::{is_compose_file, name_of};

#[derive(Default)]
pub(super) struct Recipes {
    /// `.env`, each `env_file`, and the files of `secrets`.
    pub(super) variables: BTreeSet<PathBuf>,
    pub(super) secrets: BTreeSet<PathBuf>,
    pub(super) services: BTreeSet<String>,
    /// The words that may name a file.
    pub(super) words: BTreeSet<String>,
    /// The parts of the paths that are copied or mounted. Any other directory, such as `dist`, is usually the build's own.
    inputs: BTreeSet<String>,
}

impl Recipes {
    pub(super) fn among<'a>(files: impl Iterator<Item = &'a PathBuf>) -> Self {
        let mut recipes = Self::default();
        for file in files {
            if is_compose_file(name_of(file)) {
                recipes.add_compose_file(file);
            } else if is_dockerfile(name_of(file)) {
                recipes.add_dockerfile(&text_of(file));
            }
        }
        recipes
    }

    fn add_compose_file(&mut self, file: &Path) {
        let (variables, secrets) = ProjectInputs::literal_variables(file);
        self.variables.extend(variables.union(&secrets).filter_map(|path| normalize(path)));
        self.secrets.extend(secrets.iter().filter_map(|path| normalize(path)));
        let text = text_of(file);
        self.services.extend(Service::parse_all(&text).into_iter().flatten().map(|service| service.name));
        for path in instructions(&text).flat_map(paths) {
            self.add_path(path, path.starts_with("./"));
        }
    }

    fn add_dockerfile(&mut self, text: &str) {
        let text = text.replace("\\\n", " ");
        // An image that builds in an earlier stage copies the files of its arguments from there.
        let has_stages = text.contains("--from");
        for line in instructions(&text).filter(|line| !line.contains("--from")) {
            let words = Vec::from_iter(paths(line));
            let keyword = words.first().map_or_default(|word| word.to_uppercase());
            for (index, path) in words.iter().enumerate() {
                let is_input = match keyword.as_str() {
                    "COPY" | "ADD" => index + 1 < words.len(),
                    // As in `ARG JAR=target/*.jar`, which a later instruction copies.
                    "ARG" => !has_stages && path.contains('/') && !path.starts_with('/'),
                    _ => false,
                };
                self.add_path(path, is_input);
            }
        }
    }

    fn add_path(&mut self, path: &str, is_input: bool) {
        self.words.extend(path.split('/').map(str::to_owned));
        if is_input {
            self.inputs.extend(path.split('/').map(str::to_owned));
        }
    }

    /// Whether a build or a start may read this file or directory.
    pub(super) fn need(&self, path: &Path) -> bool {
        if path.is_dir() { &self.inputs } else { &self.words }.contains(name_of(path))
    }
}

fn instructions(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.trim_start().starts_with('#'))
}

fn paths(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| !c.is_alphanumeric() && !"._-/".contains(c)).filter(|word| !word.is_empty())
}
