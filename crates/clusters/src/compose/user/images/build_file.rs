//! Adapts a user's `build` sections, so that they write only labctl's image names and read only the present files.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde_json::{Value, json};

use super::names::{image_name, shortest};
use super::plan::Plan;
use super::recipe::{IMAGE_CONTEXT, Recipe};
use crate::compose::run_file::escaped;
use crate::compose::user::inputs::build_context;
use crate::folder::OwnedFolder;

/// Settings that would create or replace images outside labctl's names, or give each build of equal sources a new ID.
const DROPPED: [&str; 5] = ["tags", "cache_to", "pull", "provenance", "sbom"];

/// The links and Dockerfiles that the adapted sections refer to. They exist until this is dropped.
pub(super) struct BuildFiles<'a> {
    compose_file: &'a Path,
    folder: OwnedFolder,
    /// The link to each local context.
    links: BTreeMap<PathBuf, PathBuf>,
}

impl<'a> BuildFiles<'a> {
    /// `place` must be Compose's working directory, because Bake asks for permission to read a Dockerfile elsewhere.
    pub(super) fn new(compose_file: &'a Path, place: &Path) -> io::Result<Self> {
        Ok(Self { compose_file, folder: OwnedFolder::new_in(place)?, links: BTreeMap::new() })
    }

    /// The definition of a service for `compose build`.
    pub(super) fn service(&mut self, plan: &Plan<'_>, name: &str) -> io::Result<Value> {
        let recipe = &plan.recipes[name];
        let mut build = recipe.service["build"].clone();
        if let Some(settings) = build.as_object_mut() {
            settings.retain(|key, _| !DROPPED.contains(&key.as_str()));
        }
        if let Some(context) = build_context(recipe.service).filter(|context| context.is_dir()) {
            build["context"] = path_value(&self.link(&context)?);
            // A path with `..` would otherwise start from the link's directory.
            if let Some(path) = recipe.path.as_ref().filter(|path| path.iter().any(|part| part == "..")) {
                build["dockerfile"] = path_value(path);
            }
        }
        let mut bases = BTreeMap::new();
        for (image, service) in plan.bases(recipe) {
            bases.insert(image, image_name(self.compose_file, service));
        }
        self.rename_bases(name, recipe, &bases, &mut build)?;
        let mut service = json!({ "build": build, "image": image_name(self.compose_file, name) });
        if let Some(platform) = recipe.service.get("platform") {
            service["platform"] = platform.clone();
        }
        Ok(service)
    }

    /// A link with a unique name. BuildKit keeps a copy of each context under the last part of its path, and reuses every
    /// file of equal size and time, even from another project or an earlier submission.
    fn link(&mut self, context: &Path) -> io::Result<PathBuf> {
        if let Some(link) = self.links.get(context) {
            return Ok(link.clone());
        }
        let unique = self.folder.path().file_name().unwrap_or_default().display();
        let link = self.folder.path().join(format!("{unique}-{}", self.links.len()));
        symlink(context, &link)?;
        self.links.insert(context.to_owned(), link.clone());
        Ok(link)
    }

    /// `bases` maps the user's names to labctl's. A changed copy of the Dockerfile works with every builder, whereas an
    /// additional context needs BuildKit and Compose 2.17.
    fn rename_bases(
        &self,
        service: &str,
        recipe: &Recipe<'_>,
        bases: &BTreeMap<String, String>,
        build: &mut Value,
    ) -> io::Result<()> {
        let mut contexts = recipe.contexts.clone();
        for context in contexts.values_mut() {
            if let Some(base) = context.strip_prefix(IMAGE_CONTEXT).and_then(|image| bases.get(shortest(image))) {
                *context = format!("{IMAGE_CONTEXT}{base}");
            }
        }
        if recipe.dockerfile.is_none() {
            for (image, base) in bases {
                contexts.entry(image.clone()).or_insert(format!("{IMAGE_CONTEXT}{base}"));
            }
        }
        if !contexts.is_empty() {
            build["additional_contexts"] = json!(contexts);
        }
        let Some(dockerfile) = &recipe.dockerfile else { return Ok(()) };
        let renamed =
            dockerfile.renamed(|name| if recipe.is_context(name) { None } else { bases.get(shortest(name)).cloned() });
        match (renamed, &recipe.path) {
            (Some(text), Some(original)) => build["dockerfile"] = path_value(&self.copy(service, original, &text)?),
            (Some(text), None) => build["dockerfile_inline"] = json!(escaped(&text)),
            (None, _) => {}
        }
        Ok(())
    }

    /// Writes a changed Dockerfile, with the ignore file that belongs to the original.
    fn copy(&self, service: &str, original: &Path, text: &str) -> io::Result<PathBuf> {
        let copy = self.folder.path().join(format!("{service}.Dockerfile"));
        fs::write(&copy, text)?;
        let ignored = original.with_added_extension("dockerignore");
        if ignored.is_file() {
            fs::copy(ignored, copy.with_added_extension("dockerignore"))?;
        }
        Ok(copy)
    }
}

fn path_value(path: &Path) -> Value {
    json!(escaped(&path.to_string_lossy()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_writes_no_name_of_the_user_and_never_reuses_the_name_of_a_context() {
        let folder = tempfile::tempdir().unwrap();
        let (file, context) = (folder.path().join("compose.yml"), folder.path().join("node"));
        fs::create_dir(&context).unwrap();
        fs::write(folder.path().join("Dockerfile"), "FROM kv\n").unwrap();
        fs::write(folder.path().join("Dockerfile.dockerignore"), "data\n").unwrap();
        let config = json!({ "services": {
            "base": { "image": "kv", "build": { "context": context, "tags": ["kv:1"], "pull": true } },
            "node": { "build": { "context": context, "dockerfile": "../Dockerfile" } },
        } });
        let plan = Plan::new(&config, ["base", "node"].into());
        let [mut files, mut later] = [(); 2].map(|()| BuildFiles::new(&file, folder.path()).unwrap());
        let [base, node] = ["base", "node"].map(|name| files.service(&plan, name).unwrap());
        let link = Path::new(node["build"]["context"].as_str().unwrap());
        assert_eq!(base, json!({ "image": image_name(&file, "base"), "build": { "context": link } }));
        assert_eq!(fs::read_link(link).unwrap(), context);
        assert_ne!(later.link(&context).unwrap().file_name(), link.file_name());
        let copy = node["build"]["dockerfile"].as_str().unwrap();
        assert_eq!(fs::read_to_string(copy).unwrap(), format!("FROM {}\n", image_name(&file, "base")));
        assert_eq!(fs::read_to_string(format!("{copy}.dockerignore")).unwrap(), "data\n");
    }
}
