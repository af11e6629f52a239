//! Resolves and validates a user's Compose file.
//!
//! An override file cannot remove settings, but fixed ports and `container_name` must be removed because they would
//! conflict with other clusters. labctl therefore runs a modified copy of the output of `compose config`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Map, Value};
use tokio_util::sync::CancellationToken;

use super::user_resources::UserResources;
use super::yaml;
use crate::ClusterError;
use crate::docker::{Call, Docker};
use labctl_core::model::ProjectSpec;

/// `compose config` does not contact the engine, but Compose 1.x is a Python program and can start slowly.
pub(super) const CONFIG_LIMIT: Duration = Duration::from_secs(30);

/// The network of services that do not specify one.
pub(super) const DEFAULT_NETWORK: &str = "default";

/// A Compose file with its variables, anchors and relative paths resolved.
#[derive(Debug, Clone)]
pub(super) struct ResolvedFile {
    pub(super) file: PathBuf,
    pub(super) content: Map<String, Value>,
    pub(super) user_resources: UserResources,
}

/// A container's attachment to a network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct JoinedNetwork {
    pub(super) name: String,
    /// The container's DNS names on the network.
    pub(super) aliases: Vec<String>,
    /// The static address from the Compose file.
    pub(super) address: Option<String>,
}

impl ResolvedFile {
    /// Resolves the file with Compose, using `variables` for interpolation.
    ///
    /// # Errors
    /// [`ClusterError::Setup`] if the file is missing or invalid, or lacks a node's service.
    pub(super) fn read(
        docker: &Docker,
        project: &ProjectSpec,
        name: &str,
        variables: &BTreeMap<String, String>,
        cancel: &CancellationToken,
    ) -> Result<Self, ClusterError> {
        let file = std::path::absolute(&project.file).unwrap_or_else(|_| project.file.clone());
        let folder = file.parent().unwrap_or(Path::new("/")).to_owned();
        if !file.is_file() {
            return Err(ClusterError::Setup(no_file(&file, &folder, project)));
        }
        let call = docker.compose_with_env_file(CONFIG_LIMIT).args(["-p", name]);
        let call = call.args(["-f".into(), file.clone(), "--project-directory".into(), folder.clone()]);
        let call =
            variables.iter().fold(call.args(["config"]).dir(folder), |call, (name, value)| call.env(name, value));
        let read = |call: &Call| {
            let printed = call.read(cancel).map_err(|error| match error {
                ClusterError::Failed { stderr, .. } => invalid_file(&file, project, &error_summary(&stderr)),
                other => other,
            })?;
            match yaml::parse(&printed).map_err(|error| invalid_file(&file, project, &error))? {
                Value::Object(content) => {
                    Ok(Self { file: file.clone(), content, user_resources: UserResources::default() })
                }
                _ => Err(invalid_file(&file, project, "it is empty")),
            }
        };
        let mut resolved = read(&call)?;
        if project.services.values().any(|service| resolved.service(service).is_none()) {
            // The plugin omits services whose profile is inactive.
            resolved = read(&call.env("COMPOSE_PROFILES", "*"))?;
        }
        resolved.check(project)?;
        resolved.remove_optional_services(project);
        resolved.user_resources = UserResources::separate(&mut resolved.content, name, project).map_err(|what| {
            let (file, setting) = (file.display(), &project.setting);
            ClusterError::Setup(format!("{file} (set in {setting}): {what}"))
        })?;
        Ok(resolved)
    }

    /// Removes services that have a profile, unless they are nodes or dependencies. The remaining services lose their
    /// profiles, so that they start.
    fn remove_optional_services(&mut self, project: &ProjectSpec) {
        let always = self.services().filter(|(_, service)| !service.contains_key("profiles"));
        let mut found: Vec<String> = always.map(|(name, _)| name.to_owned()).collect();
        found.extend(project.services.values().cloned());
        let mut running = BTreeSet::new();
        while let Some(name) = found.pop() {
            found.extend(self.service(&name).filter(|_| !running.contains(&name)).into_iter().flat_map(needs));
            running.insert(name);
        }
        if let Some(services) = self.content.get_mut("services").and_then(Value::as_object_mut) {
            services.retain(|name, _| running.contains(name));
            services.values_mut().filter_map(Value::as_object_mut).for_each(|service| drop(service.remove("profiles")));
        }
    }

    pub(super) fn services(&self) -> impl Iterator<Item = (&str, &Map<String, Value>)> {
        let services = self.content.get("services").and_then(Value::as_object).into_iter().flatten();
        services.filter_map(|(name, service)| Some((name.as_str(), service.as_object()?)))
    }

    pub(super) fn service(&self, name: &str) -> Option<&Map<String, Value>> {
        self.services().find(|(service, _)| *service == name).map(|(_, service)| service)
    }

    /// Checks that every node has a service whose port can be published.
    fn check(&self, project: &ProjectSpec) -> Result<(), ClusterError> {
        let (file, setting) = (self.file.display(), &project.setting);
        for service in project.services.values() {
            let Some(found) = self.service(service) else {
                let available: Vec<&str> = self.services().map(|(name, _)| name).collect();
                let what = format!("{file} has no service {service} (set in {setting})");
                return Err(ClusterError::Setup(format!("{what}; its services are {}", available.join(", "))));
            };
            if let Some(mode) = found.get("network_mode").and_then(Value::as_str) {
                let what = format!("the service {service} of {file} has network_mode {mode}");
                return Err(ClusterError::Setup(format!(
                    "{what}, which prevents publishing its ports; remove network_mode"
                )));
            }
        }
        Ok(())
    }

    /// The name, `build` section and optional image name of each service that is built.
    pub(super) fn built(&self) -> impl Iterator<Item = (&str, &Value, Option<&str>)> {
        let built = self.services().filter_map(|(name, service)| Some((name, service.get("build")?, service)));
        built.map(|(name, build, service)| (name, build, service.get("image").and_then(Value::as_str)))
    }

    /// The name and image of each service that is not built.
    pub(super) fn images(&self) -> impl Iterator<Item = (&str, &str)> {
        let others = self.services().filter(|(_, service)| !service.contains_key("build"));
        others.filter_map(|(name, service)| Some((name, service.get("image")?.as_str()?)))
    }

    /// The networks to which a service is attached when it runs in `project`.
    pub(super) fn networks(&self, service: &str, project: &str) -> Vec<JoinedNetwork> {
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

/// A service's dependencies. The result may include values that are not service names, such as `host`.
fn needs(service: &Map<String, Value>) -> Vec<String> {
    let words = |key: &str| match service.get(key) {
        Some(Value::Object(table)) => table.keys().cloned().collect(),
        Some(Value::Array(list)) => list.iter().filter_map(|word| Some(word.as_str()?.to_owned())).collect(),
        Some(Value::String(word)) => vec![word.clone()],
        _ => Vec::new(),
    };
    let words = ["depends_on", "links", "volumes_from", "network_mode", "ipc", "pid"].into_iter().flat_map(words);
    // `service:db`, `db:alias`, `service:db:ro`
    let names = words.filter_map(|word| Some(word.trim_start_matches("service:").split(':').next()?.to_owned()));
    names.collect()
}

pub(super) fn network_keys(service: &Map<String, Value>) -> Vec<String> {
    match service.get("networks") {
        Some(Value::Object(networks)) if !networks.is_empty() => networks.keys().cloned().collect(),
        Some(Value::Array(networks)) => networks.iter().filter_map(|key| Some(key.as_str()?.to_owned())).collect(),
        _ => vec![DEFAULT_NETWORK.to_owned()],
    }
}

fn no_file(file: &Path, folder: &Path, project: &ProjectSpec) -> String {
    let names = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.file_name());
    let mut available: Vec<String> = names
        .filter_map(|name| name.into_string().ok())
        .filter(|name| [".yml", ".yaml"].iter().any(|ending| name.ends_with(ending)))
        .collect();
    available.sort();
    let available = if available.is_empty() { "no Compose file".to_owned() } else { available.join(", ") };
    let (file, folder, setting) = (file.display(), folder.display(), &project.setting);
    format!("cannot find {file} (set in {setting}); {folder} contains {available}")
}

fn invalid_file(file: &Path, project: &ProjectSpec, why: &str) -> ClusterError {
    let (file, setting) = (file.display(), &project.setting);
    ClusterError::Setup(format!("Compose cannot parse {file} (set in {setting}): {why}"))
}

/// Joins Compose's error output into one line, without the warnings.
pub(super) fn error_summary(output: &str) -> String {
    let lines = output.lines().map(str::trim).filter(|line| !line.is_empty() && !line.contains("level=warning"));
    lines.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "tests may panic")]
mod tests {
    use serde_json::json;

    use super::*;
    use labctl_core::model::NodeId;

    #[test]
    fn services_with_a_profile_run_only_if_needed() {
        let services = json!({
            "leader": { "profiles": ["lab"], "depends_on": { "db": {} }, "links": ["cache:c"] },
            "db": { "profiles": ["lab"], "network_mode": "service:net" }, "cache": { "profiles": ["x"] },
            "net": { "profiles": ["y"], "volumes_from": ["service:disk:ro"] }, "disk": { "profiles": ["y"] },
            "ui": {}, "admin": { "profiles": ["lab"], "depends_on": ["db"] },
        });
        let content = json!({ "services": services }).as_object().unwrap().clone();
        let mut file = ResolvedFile { file: "compose.yml".into(), content, user_resources: UserResources::default() };
        let project = ProjectSpec {
            file: file.file.clone(),
            services: [(NodeId::Leader, "leader".to_owned())].into(),
            ports: BTreeMap::new(),
            keep_volumes: BTreeSet::new(),
            keep_networks: BTreeSet::new(),
            setting: String::new(),
        };
        file.remove_optional_services(&project);
        let running: Vec<&str> = file.services().map(|(name, _)| name).collect();
        assert_eq!(running, ["cache", "db", "disk", "leader", "net", "ui"]);
        assert!(file.services().all(|(_, service)| !service.contains_key("profiles")));
    }
}
