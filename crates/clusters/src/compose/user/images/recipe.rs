//! The facts about a service's `build` section that decide which other images it needs.

use std::collections::{BTreeMap, BTreeSet};
use std::env::consts::ARCH;
use std::path::PathBuf;

use serde_json::Value;

use super::names::shortest;
use crate::compose::user::hosts::words;
use crate::compose::user::inputs::build_context;
use crate::compose::user::services::assignments;
use labctl_core::collections::CollectBTree as _;
use labctl_core::input::{Dockerfile, text_of};

/// The prefixes of an additional context that is another service, or an image.
const SERVICE_CONTEXT: &str = "service:";
pub(super) const IMAGE_CONTEXT: &str = "docker-image://";

/// A service that has a `build` section, in the output of `compose config`.
#[derive(Debug)]
pub(super) struct Recipe<'a> {
    pub(super) service: &'a Value,
    /// The names that Compose would give the image, in their shortest spelling.
    pub(super) names: BTreeSet<String>,
    /// The Dockerfile's path. `None` if it is inline or remote.
    pub(super) path: Option<PathBuf>,
    /// `None` if it is remote.
    pub(super) dockerfile: Option<Dockerfile>,
    /// The entries of `additional_contexts`.
    pub(super) contexts: BTreeMap<String, String>,
}

impl<'a> Recipe<'a> {
    /// `project` is the name of the user's own project.
    pub(super) fn read(project: &str, name: &str, service: &'a Value) -> Self {
        let build = &service["build"];
        let mut names = words(&build["tags"]);
        match service["image"].as_str() {
            Some(image) => names.push(image.to_owned()),
            // Compose 1.x and `--compatibility` use the underscore.
            None => names.extend(['-', '_'].map(|separator| format!("{project}{separator}{name}").to_lowercase())),
        }
        let inline = build["dockerfile_inline"].as_str().map(|text| text.replace("$$", "$"));
        let path = if inline.is_some() { None } else { dockerfile_path(service) };
        let text = inline.or_else(|| path.as_deref().map(text_of));
        Self {
            service,
            names: names.iter().map(|name| shortest(name).to_owned()).collect_btree(),
            path,
            dockerfile: text.map(|text| Dockerfile::parse(text, &arguments(service), build["target"].as_str())),
            contexts: assignments(&build["additional_contexts"]),
        }
    }

    /// The images that the build reads, in their shortest spelling.
    pub(super) fn images(&self) -> impl Iterator<Item = &str> {
        let named = self.dockerfile.iter().flat_map(Dockerfile::images).filter(|name| !self.is_context(name));
        named.chain(self.contexts.values().filter_map(|context| context.strip_prefix(IMAGE_CONTEXT))).map(shortest)
    }

    /// Whether a name in the Dockerfile means an additional context instead of an image.
    pub(super) fn is_context(&self, name: &str) -> bool {
        self.contexts.keys().any(|context| shortest(context) == shortest(name))
    }

    pub(super) fn service_contexts(&self) -> impl Iterator<Item = &str> {
        self.contexts.values().filter_map(|context| context.strip_prefix(SERVICE_CONTEXT))
    }

    pub(super) fn depends_on(&self, service: &str) -> bool {
        words(&self.service["depends_on"]).iter().any(|name| name == service)
    }
}

fn dockerfile_path(service: &Value) -> Option<PathBuf> {
    let name = service["build"]["dockerfile"].as_str().unwrap_or("Dockerfile").replace("$$", "$");
    let path = build_context(service)?.join(name);
    // The builders also accept the default name in lowercase.
    let lowercase = path.with_file_name("dockerfile");
    Some(if path.ends_with("Dockerfile") && !path.exists() && lowercase.exists() { lowercase } else { path })
}

/// The build arguments of a service, with those that the builder predefines for the platform.
fn arguments(service: &Value) -> BTreeMap<String, String> {
    let native = if ARCH == "aarch64" { "arm64" } else { "amd64" };
    let target = service["platform"].as_str().and_then(|platform| platform.split('/').nth(1)).unwrap_or(native);
    let mut arguments = BTreeMap::new();
    for (prefix, architecture) in [("BUILD", native), ("TARGET", target)] {
        arguments.insert(format!("{prefix}OS"), "linux".to_owned());
        arguments.insert(format!("{prefix}ARCH"), architecture.to_owned());
    }
    let given = &service["build"]["args"];
    for (name, value) in assignments(given) {
        // An argument without a value keeps the Dockerfile's default.
        if given.get(&name) != Some(&Value::Null) {
            arguments.insert(name, value.replace("$$", "$"));
        }
    }
    arguments
}
