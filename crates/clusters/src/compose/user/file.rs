//! Resolves and validates a user's Compose file.
//!
//! An override file cannot remove settings, but fixed ports and `container_name` must be removed because they would
//! conflict with other clusters. labctl therefore runs a modified copy of the output of `compose config`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value};
use tokio_util::sync::CancellationToken;

use super::config::{ConfigError, config_call, interpolate_for, missing_file, read_project};
use super::hosts::{addresses, host_names, words};
use super::resources::UserResources;
use super::secrets::take_secret_values;
use super::services::Service;
use crate::ClusterError;
use crate::backend::Isolation;
use crate::docker::{Call, Docker};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::ProjectSpec;
use labctl_text::shown_path;

/// The network of services that do not specify one.
pub(super) const DEFAULT_NETWORK: &str = "default";

/// A Compose file with its variables, anchors and relative paths resolved.
#[derive(Debug, Clone, Default)]
pub(in crate::compose) struct ResolvedFile {
    pub(in crate::compose) file: PathBuf,
    pub(in crate::compose) content: Map<String, Value>,
    /// The services that were removed from `content`, although `docker compose up` would start them with the nodes.
    pub(super) left_out: Map<String, Value>,
    pub(super) user_resources: UserResources,
    /// The variables that Compose needs for the secrets and configs in `content`.
    pub(in crate::compose) secret_values: BTreeMap<String, String>,
}

/// A container's attachment to a network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::compose) struct JoinedNetwork {
    pub(in crate::compose) name: String,
    /// The container's DNS names on the network.
    pub(in crate::compose) aliases: Vec<String>,
    /// The static address from the Compose file.
    pub(in crate::compose) address: Option<String>,
}

impl ResolvedFile {
    /// Resolves the file with Compose, using `variables` for interpolation.
    ///
    /// # Errors
    /// [`ClusterError::Setup`] if the file is missing or invalid, or lacks a node's service.
    pub(in crate::compose) fn read(
        docker: &Docker,
        project: &ProjectSpec,
        name: &str,
        variables: &BTreeMap<String, String>,
        isolation: Isolation,
        cancel: &CancellationToken,
    ) -> Result<Self, ClusterError> {
        let file = std::path::absolute(&project.file).unwrap_or_else(|_| project.file.clone());
        if !file.is_file() {
            return Err(ClusterError::Setup(no_file(&file, project)));
        }
        let call = config_call(docker, &file, Some(name)).envs(variables);
        let mut resolved = Self::from_call(&call, &file, project, cancel)?;
        let active = resolved.services().map(|(name, _)| name.to_owned()).collect_btree();
        if project.services.values().any(|service| resolved.service(service).is_none()) {
            // The plugin omits services whose profile is inactive.
            resolved = Self::from_call(&call.env("COMPOSE_PROFILES", "*"), &file, project, cancel)?;
        }
        resolved.check(project)?;
        resolved.keep_container_names();
        resolved.drop_inactive_dependencies(project, active);
        resolved.select_services(project, isolation);
        resolved.check_isolation()?;
        resolved.user_resources = UserResources::separate(&mut resolved.content, name, project).map_err(|what| {
            let (file, setting) = (shown_path(&file), &project.setting);
            ClusterError::Setup(format!("{file} (set in {setting}): {what}"))
        })?;
        resolved.secret_values =
            take_secret_values(&mut resolved.content, |texts| interpolate_for(docker, &file, texts, variables, cancel))
                .map_err(|error| match error {
                    ConfigError::Invalid(why) => invalid_file(&file, project, &why),
                    ConfigError::Other(error) => error,
                })?;
        Ok(resolved)
    }

    fn from_call(
        call: &Call,
        file: &Path,
        project: &ProjectSpec,
        cancel: &CancellationToken,
    ) -> Result<Self, ClusterError> {
        match read_project(call, file, cancel) {
            Ok(Value::Object(content)) => Ok(Self::new(file, content)),
            Ok(_) => Err(invalid_file(file, project, "it is empty")),
            Err(ConfigError::Invalid(why)) => {
                Err(missing_file(file, &why).map_or_else(|| invalid_file(file, project, &why), ClusterError::Setup))
            }
            Err(ConfigError::Other(error)) => Err(error),
        }
    }

    fn new(file: &Path, content: Map<String, Value>) -> Self {
        Self { file: file.to_owned(), content, ..Self::default() }
    }

    /// Removes each dependency with `required: false` on a service that Compose would not start. `active` has the services
    /// that need no further profile.
    fn drop_inactive_dependencies(&mut self, project: &ProjectSpec, mut active: BTreeSet<String>) {
        let profiles = self.profiles_of_nodes(project);
        let with_nodes =
            self.services().filter(|(_, one)| words(&one["profiles"]).iter().any(|own| profiles.contains(own)));
        active.extend(with_nodes.map(|(name, _)| name.to_owned()));
        for (_, service) in self.services_mut() {
            if let Some(Value::Object(dependencies)) = service.get_mut("depends_on") {
                dependencies.retain(|name, how| how["required"] != false || active.contains(name));
            }
        }
    }

    fn profiles_of_nodes(&self, project: &ProjectSpec) -> Vec<String> {
        let nodes = project.services.values().filter_map(|name| self.service(name));
        nodes.flat_map(|node| words(&node["profiles"])).collect()
    }

    /// Keeps the nodes and their dependencies and, without full isolation, every service that has no profile. The
    /// remaining services lose their profiles, so that they start.
    fn select_services(&mut self, project: &ProjectSpec, isolation: Isolation) {
        let mut wanted: Vec<String> = project.services.values().cloned().collect();
        let profiles = self.profiles_of_nodes(project);
        if isolation == Isolation::Partial {
            let always = self.services().filter(|(_, service)| service["profiles"].is_null());
            wanted.extend(always.map(|(name, _)| name.to_owned()));
        }
        let running = self.with_dependencies(wanted, isolation);
        let Some(Value::Object(services)) = self.content.get_mut("services") else { return };
        for (name, mut service) in std::mem::take(services) {
            let own = service.as_object_mut().and_then(|service| service.remove("profiles"));
            if running.contains(&name) {
                services.insert(name, service);
            } else if own.is_none_or(|own| words(&own).iter().any(|profile| profiles.contains(profile))) {
                self.left_out.insert(name, service);
            }
        }
    }

    /// Adds the services that `wanted` depend on. With full isolation, that includes those whose address they are given.
    pub(super) fn with_dependencies(&self, mut wanted: Vec<String>, isolation: Isolation) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        while let Some(name) = wanted.pop() {
            let Some(service) = self.service(&name) else { continue };
            if !found.insert(name.clone()) {
                continue;
            }
            wanted.extend(declared_dependencies(service));
            if isolation == Isolation::Full {
                let addresses = addresses(&Service::new(&name, service)).into_iter();
                let hosts: BTreeSet<String> =
                    addresses.filter(|one| one.is_certain).map(|one| one.host).collect_btree();
                let addressed = self.services().filter(|(name, other)| !host_names(name, other).is_disjoint(&hosts));
                wanted.extend(addressed.map(|(name, _)| name.to_owned()));
            }
        }
        found
    }

    pub(in crate::compose) fn services(&self) -> impl Iterator<Item = (&str, &Value)> {
        let services = self.content.get("services").and_then(Value::as_object).into_iter().flatten();
        services.filter(|(_, service)| service.is_object()).map(|(name, service)| (name.as_str(), service))
    }

    pub(in crate::compose) fn services_mut(&mut self) -> impl Iterator<Item = (&str, &mut Value)> {
        let services = self.content.get_mut("services").and_then(Value::as_object_mut).into_iter().flatten();
        services.filter(|(_, service)| service.is_object()).map(|(name, service)| (name.as_str(), service))
    }

    pub(in crate::compose) fn service(&self, name: &str) -> Option<&Value> {
        self.services().find(|(service, _)| *service == name).map(|(_, service)| service)
    }

    /// Checks that every node has a service whose port can be published.
    fn check(&self, project: &ProjectSpec) -> Result<(), ClusterError> {
        let (file, setting) = (shown_path(&self.file), &project.setting);
        for service in project.services.values() {
            let Some(found) = self.service(service) else {
                let available: Vec<&str> = self.services().map(|(name, _)| name).collect();
                let what = format!("{file} has no service {service} (set in {setting})");
                return Err(ClusterError::Setup(format!("{what}; its services are {}", available.join(", "))));
            };
            if let Some(mode) = found.get("network_mode").and_then(Value::as_str) {
                return Err(ClusterError::Unusable {
                    found: format!(
                        "the service {service} of {file} has network_mode {mode}, which prevents publishing its ports"
                    ),
                    advice: "remove network_mode".to_owned(),
                });
            }
        }
        Ok(())
    }

    /// Refuses the settings that name images or mounts in places where labctl does not replace them. They would run the user's
    /// old image, or write to the user's files.
    fn check_isolation(&self) -> Result<(), ClusterError> {
        for (name, service) in self.services() {
            let (setting, advice) = if !service["pre_start"][0].is_null() {
                ("a pre_start hook", "move the hook to a service of its own, and wait for it with depends_on")
            } else if service["volumes"].as_array().into_iter().flatten().any(|mount| mount["type"] == "image") {
                ("a volume of type image", "copy the image's files in the Dockerfile instead, with COPY --from")
            } else {
                continue;
            };
            let file = shown_path(&self.file);
            return Err(ClusterError::Unusable {
                found: format!("the service {name} of {file} has {setting}, which labctl cannot isolate"),
                advice: advice.to_owned(),
            });
        }
        Ok(())
    }

    /// The networks to which a service is attached when it runs in `project`.
    pub(in crate::compose) fn networks(&self, service: &str, project: &str) -> Vec<JoinedNetwork> {
        let own = self.service(service);
        let joined = |key: &String| {
            let at = |place: &str| own?.get("networks")?.get(key)?.get(place);
            let declared = self.content.get("networks").and_then(|networks| networks.get(key)?.get("name")?.as_str());
            let more = at("aliases").and_then(Value::as_array).into_iter().flatten();
            let more = more.filter_map(|alias| Some(alias.as_str()?.to_owned()));
            JoinedNetwork {
                name: declared.map_or_else(|| format!("{project}_{key}"), str::to_owned),
                aliases: std::iter::once(service.to_owned()).chain(more).collect(),
                address: at("ipv4_address").and_then(Value::as_str).map(str::to_owned),
            }
        };
        own.map(network_keys).unwrap_or_default().iter().map(joined).collect()
    }
}

/// The result may include values that are not service names, such as `host`.
fn declared_dependencies(service: &Value) -> Vec<String> {
    let keys = ["depends_on", "links", "volumes_from", "network_mode", "ipc", "pid"];
    let words = keys.into_iter().flat_map(|key| words(&service[key]));
    // `service:db`, `db:alias`, `service:db:ro`
    let names = words.filter_map(|word| Some(word.trim_start_matches("service:").split(':').next()?.to_owned()));
    names.collect()
}

pub(super) fn network_keys(service: &Value) -> Vec<String> {
    let keys = words(&service["networks"]);
    if keys.is_empty() { vec![DEFAULT_NETWORK.to_owned()] } else { keys }
}

fn no_file(file: &Path, project: &ProjectSpec) -> String {
    let folder = file.parent().unwrap_or(Path::new("/"));
    let names = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.file_name());
    let mut available: Vec<String> = names
        .filter_map(|name| name.into_string().ok())
        .filter(|name| [".yml", ".yaml"].iter().any(|ending| name.ends_with(ending)))
        .collect();
    available.sort();
    let available = if available.is_empty() { "no Compose file".to_owned() } else { available.join(", ") };
    format!("cannot find {} (set in {}); its directory contains {available}", shown_path(file), project.setting)
}

fn invalid_file(file: &Path, project: &ProjectSpec, why: &str) -> ClusterError {
    let (file, setting) = (shown_path(file), &project.setting);
    ClusterError::Setup(format!("Compose cannot parse {file} (set in {setting}): {why}"))
}

#[cfg(test)]
pub(in crate::compose) mod tests {
    use serde_json::json;

    use super::*;
    use labctl_core::model::NodeId;

    pub(in crate::compose) fn file(services: Value) -> ResolvedFile {
        ResolvedFile::new(Path::new("compose.yml"), Map::from_iter([("services".to_owned(), services)]))
    }

    /// A project whose only node is the service `leader`.
    pub(in crate::compose) fn project() -> ProjectSpec {
        ProjectSpec {
            file: "compose.yml".into(),
            services: [(NodeId::Leader, "leader".to_owned())].into(),
            ports: BTreeMap::new(),
            keep_volumes: BTreeSet::new(),
            keep_networks: BTreeSet::new(),
            setting: String::new(),
        }
    }

    #[test]
    fn an_optional_dependency_remains_only_if_its_service_is_active() {
        let optional = json!({ "required": false });
        let dependencies =
            json!({ "absent": optional, "db": optional, "lab": optional, "off": optional, "needed": {} });
        let mut file = file(json!({
            "leader": { "profiles": ["lab"], "depends_on": dependencies },
            "db": {}, "lab": { "profiles": ["lab"] }, "off": { "profiles": ["x"] }, "needed": { "profiles": ["x"] },
        }));
        file.drop_inactive_dependencies(&project(), ["db".to_owned()].into());
        assert_eq!(words(&file.service("leader").unwrap()["depends_on"]), ["db", "lab", "needed"]);
    }

    #[test]
    fn hooks_and_image_volumes_are_refused() {
        for (service, is_refused) in [
            (json!({ "pre_start": [{ "command": ["migrate"] }] }), true),
            (json!({ "volumes": ["a:/a", { "type": "image", "source": "kv" }] }), true),
            (json!({ "pre_start": [], "post_start": [{}], "volumes": ["image:/a", { "type": "volume" }] }), false),
        ] {
            assert_eq!(file(json!({ "db": service })).check_isolation().is_err(), is_refused, "{service}");
        }
    }

    #[test]
    fn the_isolation_decides_which_services_run() {
        let services = json!({
            "leader": {
                "profiles": ["lab"], "depends_on": { "db": {} }, "links": ["cache:c"],
                "environment": { "QUEUE": "amqp://me@kv-queue/ui", "LOG_HOST": "log", "MODE": "ui" },
            },
            "db": { "profiles": ["lab"], "network_mode": "service:net" }, "cache": { "profiles": ["x"] },
            "net": { "profiles": ["y"], "volumes_from": ["service:disk:ro"] }, "disk": { "profiles": ["y"] },
            "queue": { "container_name": "kv-queue" }, "log": {},
            "ui": {}, "admin": { "profiles": ["lab"], "depends_on": ["db"] }, "debug": { "profiles": ["z"] },
        });
        for (isolation, running, left_out) in [
            (Isolation::Partial, "cache db disk leader log net queue ui", "admin"),
            (Isolation::Full, "cache db disk leader log net queue", "admin ui"),
        ] {
            let mut file = file(services.clone());
            file.select_services(&project(), isolation);
            assert_eq!(Vec::from_iter(file.services().map(|(name, _)| name)).join(" "), running);
            assert_eq!(Vec::from_iter(file.left_out.keys().cloned()).join(" "), left_out);
            assert!(file.services().all(|(_, service)| service["profiles"].is_null()));
        }
    }
}
