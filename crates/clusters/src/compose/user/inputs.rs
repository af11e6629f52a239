//! Lists the paths on this machine that a user's Compose project is made of.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::compose::bind_mount::BindMount;
use crate::compose::yaml;
use labctl_core::input::text_of;

/// Ends a chain of Compose files that include each other.
const MAX_RECIPES: usize = 100;

/// All paths are absolute. Some may not exist.
#[derive(Debug, Default)]
pub struct ProjectInputs {
    /// The Compose files and Dockerfiles.
    pub recipes: BTreeSet<PathBuf>,
    /// `.env`, each `env_file`, and the files of `secrets`.
    pub variables: BTreeSet<PathBuf>,
    /// The build contexts.
    pub contexts: BTreeSet<PathBuf>,
    /// The mounted files and directories, including those of `configs`.
    pub mounts: BTreeSet<PathBuf>,
}

/// Replaces the variables in texts with their values from a list of files. A later file takes precedence.
type Interpolate<'a> = &'a dyn Fn(&[String], &[PathBuf]) -> Option<Vec<String>>;

/// The base directory and the variables for the paths in a Compose file.
#[derive(Clone)]
struct Scope<'a> {
    folder: PathBuf,
    variables: Vec<PathBuf>,
    interpolate: Interpolate<'a>,
}

impl Scope<'_> {
    /// Accepts paths, tables with a `path`, and lists of those.
    fn paths<'v>(&self, values: impl IntoIterator<Item = &'v Value>) -> Vec<PathBuf> {
        let mut texts: Vec<String> = values.into_iter().flat_map(named_paths).collect();
        if texts.iter().any(|text| text.contains('$')) {
            texts = (self.interpolate)(&texts, &self.variables).unwrap_or(texts);
        }
        texts.iter().map(|text| self.folder.join(text)).collect()
    }

    /// The scope of files that Compose merges, whose paths are all relative to the first file.
    fn of(&self, files: &[PathBuf]) -> Self {
        let folder = files.first().and_then(|file| file.parent()).unwrap_or(&self.folder);
        Self { folder: folder.to_owned(), ..self.clone() }
    }

    /// The scope of the `files` that an entry of `include` names.
    fn of_include(&self, include: &Value, files: &[PathBuf]) -> Self {
        let folder = self.paths([&include["project_directory"]]).pop().unwrap_or(self.of(files).folder);
        let variables =
            [vec![folder.join(".env")], self.paths([&include["env_file"]]), self.variables.clone()].concat();
        Self { folder, variables, ..*self }
    }
}

impl ProjectInputs {
    /// `config` is the output of `compose config` for `compose_files`, in the project directory `folder`.
    pub(in crate::compose) fn new(
        config: &Value,
        compose_files: &[PathBuf],
        folder: &Path,
        interpolate: Interpolate<'_>,
    ) -> Self {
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
        inputs.variables.extend(entries(&config["secrets"]).filter_map(|secret| local_path(&secret["file"])));
        let scope =
            Scope { folder: folder.to_owned(), variables: vec![folder.join(".env")], interpolate }.of(compose_files);
        inputs.add_compose_files(compose_files, &scope);
        inputs
    }

    /// The files of variables, and those of `secrets`, that a Compose file names literally. This works even if Compose is
    /// missing or rejects the file.
    pub fn literal_variables(file: &Path) -> (BTreeSet<PathBuf>, BTreeSet<PathBuf>) {
        let files = [file.to_owned()];
        let scope = Scope { folder: PathBuf::new(), variables: Vec::new(), interpolate: &|_, _| None }.of(&files);
        let mut inputs = Self::default();
        inputs.add_compose_files(&files, &scope);
        let mut secret_files = BTreeSet::new();
        for recipe in inputs.recipes {
            let content = yaml::parse(&text_of(&recipe)).unwrap_or_default();
            let secrets = entries(&content["secrets"]).map(|secret| &secret["file"]);
            secret_files.extend(scope.of(&[recipe]).paths(secrets));
        }
        (inputs.variables, secret_files)
    }

    /// Adds Compose files and the files that they name, because `compose config` prints only the contents of those.
    fn add_compose_files(&mut self, files: &[PathBuf], scope: &Scope<'_>) {
        self.variables.extend(scope.variables.clone());
        for file in files {
            if !file.is_file() || self.recipes.len() >= MAX_RECIPES || !self.recipes.insert(file.clone()) {
                continue;
            }
            let content = yaml::parse(&text_of(file)).unwrap_or_default();
            self.variables.extend(scope.paths(entries(&content["services"]).map(|service| &service["env_file"])));
            for base in scope.paths(entries(&content["services"]).map(|service| &service["extends"]["file"])).chunks(1)
            {
                self.add_compose_files(base, &scope.of(base));
            }
            for include in entries(&content["include"]) {
                let included = scope.paths([include]);
                self.add_compose_files(&included, &scope.of_include(include, &included));
            }
        }
    }
}

/// The items of a list, or the values of a table.
pub(in crate::compose) fn entries(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(|table| table.values()))
}

pub(super) fn build_context(service: &Value) -> Option<PathBuf> {
    local_path(&service["build"]["context"])
}

/// Compose makes local paths absolute, so any other text is a URL or an image.
fn local_path(value: &Value) -> Option<PathBuf> {
    Some(PathBuf::from(value.as_str()?.replace("$$", "$"))).filter(|path| path.is_absolute())
}

fn named_paths(value: &Value) -> Vec<String> {
    match value {
        Value::String(path) => vec![path.clone()],
        Value::Array(items) => items.iter().flat_map(named_paths).collect(),
        Value::Object(_) => named_paths(&value["path"]),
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
        let main = "\u{feff}include: [{path: [db.yml], env_file: c.vars, project_directory: db}]\r\nservices:\r\n  a: {extends: {file: base.yml}, env_file: a.vars}";
        fs::write(folder.join("compose.yml"), main).unwrap();
        fs::write(folder.join("base.yml"), "services: {b: {env_file: [{path: b.vars}]}}").unwrap();
        fs::write(
            folder.join("db.yml"),
            "{include: [FOLDER/compose.yml], services: {d: {env_file: d.vars}}}"
                .replace("FOLDER", folder.to_str().unwrap()),
        )
        .unwrap();
        let config = json!({
            "services": {
                "a": { "build": { "context": "/p/$$a", "additional_contexts": { "x": "/p/x", "y": "service:b" } } },
                "b": { "build": { "context": "https://example.org/b.git" }, "volumes": ["/p/src:/src:ro", "db:/db"] },
            },
            "configs": { "peers": { "file": "/p/peers.json" } },
            "secrets": { "token": { "file": "/p/token" } },
        });
        let inputs =
            ProjectInputs::new(&config, &[folder.join("compose.yml"), folder.join("absent.yml")], folder, &|_, _| None);
        let paths = |names: &str| names.split(' ').map(|name| folder.join(name)).collect::<BTreeSet<_>>();
        assert_eq!(inputs.recipes, paths("compose.yml base.yml db.yml /p/$a/Dockerfile"));
        assert_eq!(inputs.variables, paths(".env a.vars b.vars c.vars db/.env db/d.vars /p/token"));
        assert_eq!(inputs.contexts, paths("/p/$a /p/x"));
        assert_eq!(inputs.mounts, paths("/p/src /p/peers.json"));
    }
}
