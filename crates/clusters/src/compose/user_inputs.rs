//! Lists the paths on this machine that a user's Compose project is made of.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::bind_mount::BindMount;
use super::yaml;
use labctl_core::input::{MIB, read_file};

/// Ends a chain of Compose files that include each other.
const MAX_COMPOSE_FILES: usize = 50;

/// All paths are absolute. Some may not exist.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct ProjectInputs {
    /// The Compose files and Dockerfiles.
    pub recipes: BTreeSet<PathBuf>,
    /// `.env` and each `env_file`.
    pub variables: BTreeSet<PathBuf>,
    /// The build contexts.
    pub contexts: BTreeSet<PathBuf>,
    /// The mounted files and directories, including those of `configs`.
    pub mounts: BTreeSet<PathBuf>,
}

impl ProjectInputs {
    /// `config` is the output of `compose config` for `compose_files`, in the project directory `folder`.
    pub(super) fn new(config: &Value, compose_files: Vec<PathBuf>, folder: &Path) -> Self {
        let mut inputs = Self::default();
        for service in entries(&config["services"]) {
            if let Some(context) = build_context(service) {
                inputs.recipes.insert(context.join(service["build"]["dockerfile"].as_str().unwrap_or("Dockerfile")));
                inputs.contexts.insert(context);
            }
            inputs.contexts.extend(entries(&service["build"]["additional_contexts"]).filter_map(local_path));
            inputs.mounts.extend(entries(&service["volumes"]).filter_map(BindMount::parse).map(|mount| mount.source));
        }
        inputs.mounts.extend(entries(&config["configs"]).filter_map(|config| local_path(&config["file"])));
        inputs.variables.insert(folder.join(".env"));
        inputs.add_compose_files(compose_files);
        inputs
    }

    /// Adds Compose files and the files that they name, because `compose config` prints only the contents of those.
    fn add_compose_files(&mut self, mut files: Vec<PathBuf>) {
        for _ in 0..MAX_COMPOSE_FILES {
            let Some(file) = files.pop() else { return };
            let Some(content) = parse(&file) else { continue };
            files.extend(named_paths(&content["include"], &file));
            for service in entries(&content["services"]) {
                self.variables.extend(named_paths(&service["env_file"], &file));
                files.extend(named_paths(&service["extends"]["file"], &file));
            }
            self.recipes.insert(file);
            files.retain(|file| !self.recipes.contains(file));
        }
    }
}

/// The items of a list, or the values of a table.
pub(super) fn entries(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(|table| table.values()))
}

pub(super) fn build_context(service: &Value) -> Option<PathBuf> {
    local_path(&service["build"]["context"])
}

/// Compose makes local paths absolute, so any other text is a URL or an image.
fn local_path(value: &Value) -> Option<PathBuf> {
    Some(PathBuf::from(value.as_str()?.replace("$$", "$"))).filter(|path| path.is_absolute())
}

fn parse(file: &Path) -> Option<Value> {
    let bytes = if file.is_file() { read_file(file, MIB).ok()? } else { return None };
    Some(yaml::parse(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}')).unwrap_or_default())
}

/// Accepts a path, a table with a `path`, or a list of those. Paths are relative to `compose_file`.
fn named_paths(value: &Value, compose_file: &Path) -> Vec<PathBuf> {
    match value {
        Value::String(path) => vec![compose_file.with_file_name(path)],
        Value::Array(items) => items.iter().flat_map(|item| named_paths(item, compose_file)).collect(),
        Value::Object(_) => named_paths(&value["path"], compose_file),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;

    #[test]
    fn inputs_come_from_the_resolved_configuration_and_from_the_files_that_it_omits() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        let main =
            "\u{feff}include: [{path: [db.yml]}]\r\nservices:\r\n  a: {extends: {file: base.yml}, env_file: a.vars}";
        fs::write(folder.join("compose.yml"), main).unwrap();
        fs::write(folder.join("base.yml"), "services: {b: {env_file: [{path: b.vars}]}}").unwrap();
        fs::write(folder.join("db.yml"), "include: [compose.yml]").unwrap();
        let config = json!({
            "services": {
                "a": { "build": { "context": "/p/$$a", "additional_contexts": { "x": "/p/x", "y": "service:b" } } },
                "b": { "build": { "context": "https://example.org/b.git" }, "volumes": ["/p/src:/src:ro", "db:/db"] },
            },
            "configs": { "peers": { "file": "/p/peers.json" } },
        });
        let inputs = ProjectInputs::new(&config, vec![folder.join("compose.yml"), folder.join("absent.yml")], folder);
        let paths = |names: &str| names.split(' ').map(|name| folder.join(name)).collect::<BTreeSet<_>>();
        assert_eq!(inputs.recipes, paths("compose.yml base.yml db.yml /p/$a/Dockerfile"));
        assert_eq!(inputs.variables, paths(".env a.vars b.vars"));
        assert_eq!(inputs.contexts, paths("/p/$a /p/x"));
        assert_eq!(inputs.mounts, paths("/p/src /p/peers.json"));
    }
}
