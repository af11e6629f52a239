//! Decides which services to build, in which order, and which of them provides each image.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::names::shortest;
use super::recipe::Recipe;
use crate::ClusterError;
use labctl_core::collections::CollectBTree as _;

#[derive(Debug)]
pub(super) struct Plan<'a> {
    /// By service, for all profiles.
    pub(super) recipes: BTreeMap<&'a str, Recipe<'a>>,
    /// The services that `docker compose up` would start with the nodes.
    active: BTreeSet<&'a str>,
}

impl<'a> Plan<'a> {
    /// `config` is the output of `compose config` under the name of the user's own project.
    pub(super) fn new(config: &'a Value, active: BTreeSet<&'a str>) -> Self {
        let project = config["name"].as_str().unwrap_or_default();
        let services = config["services"].as_object().into_iter().flatten();
        let built = services.filter(|(_, service)| service["build"].is_object());
        let recipes = built.map(|(name, service)| (name.as_str(), Recipe::read(project, name, service)));
        Self { recipes: recipes.collect_btree(), active }
    }

    /// The service whose build gives a service its image. `None` if the project does not build that image.
    pub(super) fn source_of(&self, service: &str, image: Option<&str>) -> Option<&'a str> {
        match self.recipes.get_key_value(service) {
            Some((name, _)) => Some(name),
            None => self.builders_of(shortest(image?)).pop(),
        }
    }

    /// The first active service whose build equals that of `service`. The nodes usually share one definition, and each
    /// build takes time even if it is cached.
    pub(super) fn first_equal(&self, service: &'a str) -> &'a str {
        let recipe = &self.recipes[service];
        let mut active = self.recipes.iter().filter(|(name, _)| self.active.contains(*name));
        let equal = active.find(|(_, other)| {
            ["build", "platform"].iter().all(|key| other.service[key] == recipe.service[key])
                && self.bases(other) == self.bases(recipe)
        });
        equal.map_or(service, |(name, _)| name)
    }

    /// The active services that build an image. Compose builds a service after its dependencies, so the last one decides.
    fn builders_of(&self, image: &str) -> Vec<&'a str> {
        let builders =
            self.recipes.iter().filter(|(name, one)| self.active.contains(*name) && one.names.contains(image));
        let mut names: Vec<&str> = builders.map(|(name, _)| *name).collect();
        let all = names.clone();
        names.sort_by_key(|name| all.iter().any(|other| self.recipes[name].depends_on(other)));
        names
    }

    /// The images of the project that a build reads, each with the service that builds it.
    pub(super) fn bases(&self, recipe: &Recipe<'_>) -> BTreeMap<String, &'a str> {
        let mut bases = BTreeMap::new();
        if recipe.dockerfile.is_none() {
            // labctl cannot read a remote Dockerfile, so it may name the image of any dependency.
            for (name, other) in self.recipes.iter().filter(|(name, _)| recipe.depends_on(name)) {
                bases.extend(other.service["image"].as_str().map(|image| (shortest(image).to_owned(), *name)));
            }
        }
        for image in recipe.images() {
            // With `image: python` and `FROM python`, the name still means the original, unless Compose would wait for that
            // build before it starts this one.
            let mut builders = self.builders_of(image);
            builders.retain(|name| recipe.depends_on(name) || self.recipes[name].images().all(|own| own != image));
            bases.extend(builders.pop().map(|name| (image.to_owned(), name)));
        }
        bases
            .retain(|image, name| !recipe.names.contains(image) || self.recipes[name].images().all(|own| own != image));
        bases
    }

    fn prerequisites(&self, service: &str) -> Vec<&'a str> {
        let recipe = &self.recipes[service];
        let contexts = recipe.service_contexts().filter_map(|name| self.source_of(name, None));
        contexts.chain(self.bases(recipe).into_values()).collect()
    }

    /// Groups the `wanted` builds and those that they need, so that each group needs only earlier ones. `depends_on` cannot
    /// do that, because Compose ignores it when it builds with Bake.
    pub(super) fn rounds(&self, mut wanted: Vec<&'a str>) -> Result<Vec<Vec<String>>, ClusterError> {
        let mut waiting = BTreeMap::new();
        while let Some(service) = wanted.pop() {
            if !waiting.contains_key(service) {
                let prerequisites = self.prerequisites(service);
                wanted.extend(&prerequisites);
                waiting.insert(service.to_owned(), prerequisites);
            }
        }
        let mut rounds = Vec::new();
        while !waiting.is_empty() {
            let ready = waiting.iter().filter(|(_, needed)| needed.iter().all(|name| !waiting.contains_key(*name)));
            let round: Vec<String> = ready.map(|(name, _)| name.clone()).collect();
            if round.is_empty() {
                let names = Vec::from_iter(waiting.into_keys()).join(", ");
                return Err(ClusterError::Unusable {
                    found: format!("cannot order the builds of {names}, because some are built on each other's images"),
                    advice: "change `image` or `FROM` in one of them".to_owned(),
                });
            }
            waiting.retain(|name, _| !round.contains(name));
            rounds.push(round);
        }
        Ok(rounds)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn built(image: Option<&str>, dockerfile: &str) -> Value {
        json!({ "image": image, "build": { "dockerfile_inline": dockerfile } })
    }

    /// All services but `off` are active.
    fn plan(config: &Value) -> Plan<'_> {
        let names = config["services"].as_object().unwrap().keys().map(String::as_str);
        Plan::new(config, names.filter(|name| *name != "off").collect())
    }

    fn rounds(services: &Value) -> String {
        let config = json!({ "name": "lab", "services": services });
        let rounds = plan(&config).rounds(vec!["node"]);
        rounds.map_or_else(
            |error| error.to_string(),
            |all| Vec::from_iter(all.iter().map(|one| one.join(" "))).join("; "),
        )
    }

    #[test]
    fn every_spelling_of_a_name_means_the_built_image() {
        let mut tagged = built(Some("docker.io/me/kv:1"), "FROM x");
        tagged["build"]["tags"] = json!(["extra"]);
        let services = json!({
            "a": built(Some("kv"), "FROM x"), "b": built(None, "FROM x"), "c": tagged, "off": built(Some("off"), "FROM x"),
        });
        let config = json!({ "name": "lab", "services": services });
        for (images, source) in [
            ("kv kv:latest library/kv docker.io/kv index.docker.io/library/kv:latest", Some("a")),
            ("lab-b lab_b:latest", Some("b")),
            ("me/kv:1 extra:latest", Some("c")),
            ("kv:1 me/kv lab-a localhost/kv off", None),
        ] {
            for image in images.split(' ') {
                assert_eq!(plan(&config).source_of("follower", Some(image)), source, "{image}");
            }
        }
    }

    #[test]
    fn bases_are_built_first_however_they_are_named() {
        let mut node = built(None, "ARG BASE\nFROM $${BASE}\nCOPY --from=shadowed . .");
        node["build"]["args"] = json!({ "BASE": "middle:latest" });
        node["build"]["additional_contexts"] = json!({ "shadowed": "service:off", "more": "docker-image://tools" });
        let services = json!({
            "node": node, "middle": built(Some("middle"), "FROM lab-base"), "base": built(None, "FROM x"),
            "off": built(None, "FROM x"), "tools": built(Some("tools"), "FROM x"), "no": built(Some("shadowed"), "FROM x"),
        });
        assert_eq!(rounds(&services), "base off tools; middle; node");
    }

    #[test]
    fn an_image_that_is_named_after_its_own_base_replaces_that_base_only_for_its_dependents() {
        let mut services = json!({ "node": built(None, "FROM python"), "other": built(Some("python"), "FROM python") });
        assert_eq!(rounds(&services), "node");
        services["node"]["depends_on"] = json!({ "other": {} });
        assert_eq!(rounds(&services), "other; node");
        services["node"]["image"] = json!("python");
        assert_eq!(rounds(&services), "node");
    }

    #[test]
    fn equal_builds_are_made_once() {
        let node = built(None, "FROM python");
        let mut services = json!({ "off": node, "p": node, "q": node, "r": node, "s": node, "t": node });
        services["q"]["image"] = json!("kv");
        services["r"]["build"]["args"] = json!({ "ROLE": "leader" });
        services["s"]["platform"] = json!("linux/arm64");
        services["t"]["depends_on"] = json!({ "u": {} });
        services["u"] = built(Some("python"), "FROM python\nUSER nobody");
        let config = json!({ "name": "lab", "services": services });
        assert_eq!(["p", "q", "r", "s", "t"].map(|name| plan(&config).first_equal(name)), ["p", "p", "r", "s", "t"]);
    }

    #[test]
    fn a_cycle_is_refused() {
        let services = json!({ "node": built(Some("a"), "FROM b"), "other": built(Some("b"), "FROM a") });
        assert!(rounds(&services).starts_with("cannot order the builds of node, other"));
    }
}
