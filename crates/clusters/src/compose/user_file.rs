//! A Compose file of the user's, as Compose understands it, without what is the user's alone.
//!
//! An overlay could add to the user's file, but take nothing away: neither its fixed ports, which the next run or the
//! user's own cluster may hold, nor `container_name`. So Compose resolves the file (`config`), and labctl runs
//! the changed result.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Map, Value};
use tokio_util::sync::CancellationToken;

use super::belongings::Belongings;
use super::yaml;
use crate::ClusterError;
use crate::docker::{Call, Docker};
use labctl_core::model::ProjectSpec;

/// How long Compose may take to read a file: no engine is asked, but the old one is a Python program.
const CONFIG_LIMIT: Duration = Duration::from_secs(30);

/// The network of services that name none.
pub(super) const DEFAULT_NETWORK: &str = "default";

/// A Compose file as Compose understands it: without variables, anchors and relative paths.
#[derive(Debug, Clone)]
pub(super) struct ResolvedFile {
    pub(super) file: PathBuf,
    pub(super) content: Map<String, Value>,
    /// What of the user's it named.
    pub(super) belongings: Belongings,
}

/// A network that a container is on, as the engine knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct JoinedNetwork {
    pub(super) name: String,
    /// By which names the container is found there.
    pub(super) aliases: Vec<String>,
    /// The address that the file gives it.
    pub(super) address: Option<String>,
}

impl ResolvedFile {
    /// Has Compose read the file, with `variables` for its `${...}`.
    ///
    /// # Errors
    /// [`ClusterError::Setup`] if there is no such file, Compose does not understand it, or a service is missing.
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
                ClusterError::Failed { stderr, .. } => not_understood(&file, project, &complaint(&stderr)),
                other => other,
            })?;
            match yaml::parse(&printed).map_err(|error| not_understood(&file, project, &error))? {
                Value::Object(content) => Ok(Self { file: file.clone(), content, belongings: Belongings::default() }),
                _ => Err(not_understood(&file, project, "it is empty")),
            }
        };
        let mut resolved = read(&call)?;
        if project.services.values().any(|service| resolved.service(service).is_none()) {
            // The plug-in prints a service that has a profile only if that is active.
            resolved = read(&call.env("COMPOSE_PROFILES", "*"))?;
        }
        resolved.check(project)?;
        resolved.leave_out_optional(project);
        resolved.belongings = Belongings::separate(&mut resolved.content, name, project).map_err(|what| {
            let (file, setting) = (file.display(), &project.setting);
            ClusterError::Setup(format!("{file}, which {setting} names: {what}"))
        })?;
        Ok(resolved)
    }

    /// Leaves out services that have a profile, unless they are nodes or another service needs them. Those that stay have
    /// none any more, so that they start.
    fn leave_out_optional(&mut self, project: &ProjectSpec) {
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

    /// Whether every node has a service whose port can be published.
    fn check(&self, project: &ProjectSpec) -> Result<(), ClusterError> {
        let (file, setting) = (self.file.display(), &project.setting);
        for service in project.services.values() {
            let Some(found) = self.service(service) else {
                let there: Vec<&str> = self.services().map(|(name, _)| name).collect();
                let what = format!("{file} has no service {service}, which {setting} names");
                return Err(ClusterError::Setup(format!("{what}; its services are {}", there.join(", "))));
            };
            if let Some(mode) = found.get("network_mode").and_then(Value::as_str) {
                let what = format!("the service {service} of {file} has network_mode {mode}");
                return Err(ClusterError::Setup(format!(
                    "{what}, so that none of its ports can be published: leave network_mode out"
                )));
            }
        }
        Ok(())
    }

    /// The services that are built, with the image that each names, if it names one.
    pub(super) fn built(&self) -> impl Iterator<Item = (&str, &Value, Option<&str>)> {
        let built = self.services().filter_map(|(name, service)| Some((name, service.get("build")?, service)));
        built.map(|(name, build, service)| (name, build, service.get("image").and_then(Value::as_str)))
    }

    /// The services that run from an image that exists, and its name.
    pub(super) fn images(&self) -> impl Iterator<Item = (&str, &str)> {
        let others = self.services().filter(|(_, service)| !service.contains_key("build"));
        others.filter_map(|(name, service)| Some((name, service.get("image")?.as_str()?)))
    }

    /// The networks that a service is on, in a project of this name.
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

/// The services that a service needs, and perhaps words that are none.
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

/// The keys of the networks of a service.
pub(super) fn network_keys(service: &Map<String, Value>) -> Vec<String> {
    match service.get("networks") {
        Some(Value::Object(networks)) if !networks.is_empty() => networks.keys().cloned().collect(),
        Some(Value::Array(networks)) => networks.iter().filter_map(|key| Some(key.as_str()?.to_owned())).collect(),
        _ => vec![DEFAULT_NETWORK.to_owned()],
    }
}

fn no_file(file: &Path, folder: &Path, project: &ProjectSpec) -> String {
    let names = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.file_name());
    let mut there: Vec<String> = names
        .filter_map(|name| name.into_string().ok())
        .filter(|name| [".yml", ".yaml"].iter().any(|ending| name.ends_with(ending)))
        .collect();
    there.sort();
    let there = if there.is_empty() { "no Compose file".to_owned() } else { there.join(", ") };
    let (file, folder, setting) = (file.display(), folder.display(), &project.setting);
    format!("there is no {file}, which {setting} names; in {folder} there is {there}")
}

fn not_understood(file: &Path, project: &ProjectSpec, why: &str) -> ClusterError {
    let (file, setting) = (file.display(), &project.setting);
    ClusterError::Setup(format!("Compose does not understand {file}, which {setting} names: {why}"))
}

/// What Compose complains of, in one line, without its warnings.
fn complaint(said: &str) -> String {
    let lines = said.lines().map(str::trim).filter(|line| !line.is_empty() && !line.contains("level=warning"));
    lines.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use serde_json::json;

    use super::*;
    use labctl_core::model::NodeId;

    #[test]
    fn of_services_with_a_profile_run_the_nodes_and_what_they_need() {
        let services = json!({
            "leader": { "profiles": ["lab"], "depends_on": { "db": {} }, "links": ["cache:c"] },
            "db": { "profiles": ["lab"], "network_mode": "service:net" }, "cache": { "profiles": ["x"] },
            "net": { "profiles": ["y"], "volumes_from": ["service:disk:ro"] }, "disk": { "profiles": ["y"] },
            "ui": {}, "admin": { "profiles": ["lab"], "depends_on": ["db"] },
        });
        let content = json!({ "services": services }).as_object().unwrap().clone();
        let mut file = ResolvedFile { file: "compose.yml".into(), content, belongings: Belongings::default() };
        let project = ProjectSpec {
            file: file.file.clone(),
            services: [(NodeId::Leader, "leader".to_owned())].into(),
            ports: BTreeMap::new(),
            keep_volumes: BTreeSet::new(),
            keep_networks: BTreeSet::new(),
            setting: String::new(),
        };
        file.leave_out_optional(&project);
        let running: Vec<&str> = file.services().map(|(name, _)| name).collect();
        assert_eq!(running, ["cache", "db", "disk", "leader", "net", "ui"]);
        assert!(file.services().all(|(_, service)| !service.contains_key("profiles")));
    }
}
