//! Adapts a user's Compose file for one run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Map, Value, json};

use super::file::{DEFAULT_NETWORK, ResolvedFile, network_keys};
use crate::compose::run_file::{ComposeSettings, Labels, escaped, logging};
use crate::network::ProxiedLink;
use crate::{ClusterError, ClusterSpec};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeId, NodeSpec, Place, ProjectSpec, Text};
use labctl_text::shown_path;

/// The value of `{folder}` in a user's container.
const FOLDER: &str = "/tmp";

/// The settings that a run adds to the user's file.
pub(in crate::compose) struct RunChanges<'a> {
    pub(in crate::compose) run: ComposeSettings<'a>,
    /// Maps nodes to services.
    pub(in crate::compose) project: &'a ProjectSpec,
    /// The image of each service.
    pub(in crate::compose) images: &'a BTreeMap<String, String>,
}

impl ResolvedFile {
    /// Writes the Compose file of a run.
    ///
    /// # Errors
    /// If the file cannot be written, or one of the user's services has the name of a proxy.
    pub(in crate::compose) fn write(&self, target: &Path, changes: &RunChanges<'_>) -> Result<(), ClusterError> {
        changes.run.write(target, Value::Object(self.changed(changes)?))
    }

    fn changed(&self, changes: &RunChanges<'_>) -> Result<Map<String, Value>, ClusterError> {
        let RunChanges { run, project, .. } = changes;
        let mut services = Map::new();
        for (name, service) in self.services() {
            services.insert(name.to_owned(), Value::Object(changes.isolated_service(name, service)));
        }
        for spec in &run.cluster.nodes {
            let name = project.service(spec.node);
            let Some(service) = services.get_mut(&name).and_then(Value::as_object_mut) else { continue };
            changes.make_node(spec, service);
        }
        for link in &run.cluster.links {
            let to = project.service(link.to());
            let mut proxy = run.proxy(link, &to, project.port(link.to()));
            let from = link.from().map(|node| project.service(node));
            let ends = from.iter().chain([&to]).filter_map(|service| self.service(service));
            let networks: BTreeSet<String> = ends.flat_map(network_keys).collect_btree();
            proxy["networks"] = json!(networks);
            if services.insert(link.name(), proxy).is_some() {
                let (name, file) = (link.name(), shown_path(&self.file));
                return Err(ClusterError::Setup(format!(
                    "{file} has a service {name}, but labctl needs that name for a proxy; rename the service"
                )));
            }
        }
        let mut content = self.content.clone();
        // labctl sets the project name. Without `version`, standalone Compose follows the Compose Specification.
        // Scheduled jobs would run with the user's own images and mounts, and no service can depend on one.
        content.retain(|key, _| !["name", "version", "jobs"].contains(&key.as_str()));
        let uses_default = services.values().any(|service| {
            service["network_mode"].is_null() && network_keys(service).iter().any(|key| key == DEFAULT_NETWORK)
        });
        for (section, implied) in [("networks", uses_default.then_some(DEFAULT_NETWORK)), ("volumes", None)] {
            change(&mut content, section, |entries| {
                let keys: BTreeSet<String> = entries.keys().cloned().chain(implied.map(str::to_owned)).collect_btree();
                for key in keys {
                    change(entries, &key, |entry| {
                        let is_ours = entry.get("external").is_none_or(|external| *external == Value::Bool(false));
                        if is_ours {
                            label(entry, &run.labels);
                        }
                    });
                }
            });
        }
        for node in project.services.values().filter_map(|name| self.service(name)) {
            open_a_network(&mut content, &network_keys(node));
        }
        content.insert("services".into(), Value::Object(services));
        Ok(content)
    }
}

impl RunChanges<'_> {
    /// Labels a service and removes the settings that could conflict with another cluster.
    fn isolated_service(&self, name: &str, service: &Value) -> Map<String, Value> {
        let mut service = service.as_object().cloned().unwrap_or_default();
        // Another run or the user's own cluster may be using the same host ports and container names.
        service.retain(|key, _| !["ports", "container_name", "build"].contains(&key.as_str()));
        if let Some(image) = self.images.get(name) {
            service.insert("image".into(), json!(image));
        }
        service.insert("pull_policy".into(), json!("never"));
        service.entry("logging").or_insert_with(logging);
        // Drop the user's labels, or tools such as a reverse proxy would route real traffic to this container.
        service.remove("label_file");
        service.insert("labels".into(), json!(self.run.labels));
        // Standalone Compose prints `cpus` as a number, but only accepts a string.
        for part in ["limits", "reservations"] {
            let resources = service.get_mut("deploy").and_then(|deploy| deploy.get_mut("resources")?.get_mut(part));
            if let Some(cpus) = resources.and_then(|resources| resources.get_mut("cpus"))
                && cpus.is_number()
            {
                *cpus = json!(cpus.to_string());
            }
        }
        service
    }

    /// Configures a service as a node: a single container that only labctl restarts.
    fn make_node(&self, spec: &NodeSpec, service: &mut Map<String, Value>) {
        service.remove("scale");
        if let Some(deploy) = service.get_mut("deploy").and_then(Value::as_object_mut) {
            deploy.retain(|key, _| key != "replicas" && key != "restart_policy");
        }
        service.insert("restart".into(), json!("no"));
        service.insert("stop_grace_period".into(), json!("2s"));
        service.insert("logging".into(), logging());
        change(service, "environment", |environment| {
            for (name, text) in &spec.environment {
                let value = fill(self.project, Some(self.run.cluster), spec.node, text);
                environment.insert(name.clone(), json!(escaped(&value)));
            }
        });
        let mut ports = vec![self.run.published(spec.node, self.project.port(spec.node))];
        let others = self.run.cluster.other_ports.get(&spec.node).into_iter().flatten();
        ports.extend(others.map(|port| format!("127.0.0.1::{port}")));
        service.insert("ports".into(), json!(ports));
    }
}

/// The variables available for interpolation: those that all nodes share, expanded from the leader's point of view.
pub(in crate::compose) fn variables(
    project: &ProjectSpec,
    nodes: &[NodeSpec],
    cluster: Option<&ClusterSpec>,
) -> BTreeMap<String, String> {
    let Some(leader) = nodes.iter().find(|spec| spec.node.is_leader()) else { return BTreeMap::new() };
    let shared = leader
        .environment
        .iter()
        .filter(|(name, text)| nodes.iter().all(|other| other.environment.get(*name) == Some(*text)));
    shared.map(|(name, text)| (name.clone(), fill(project, cluster, NodeId::Leader, text))).collect_btree()
}

/// Expands the placeholders in one of a node's settings.
fn fill(project: &ProjectSpec, cluster: Option<&ClusterSpec>, node: NodeId, text: &Text) -> String {
    text.fill(|place| match place {
        Place::Host => "0.0.0.0".to_owned(),
        Place::Port | Place::PeerPort => project.port(node).to_string(),
        Place::PortOf(other) | Place::DirectPortOf(other) => project.port(other).to_string(),
        // Persistent storage is defined by the user's Compose file.
        Place::Folder | Place::Storage => FOLDER.to_owned(),
        Place::DirectHostOf(other) => project.service(other),
        Place::HostOf(other) => cluster
            .and_then(|cluster| cluster.proxied_link(node, other))
            .map_or_else(|| project.service(other), ProxiedLink::name),
    })
}

/// Makes one of a node's networks reachable if all are `internal`, because the engine would publish no port otherwise.
fn open_a_network(content: &mut Map<String, Value>, keys: &[String]) {
    let Some(networks) = content.get_mut("networks") else { return };
    if keys.iter().all(|key| networks[key]["internal"] == true) {
        networks[&keys[0]]["internal"] = false.into();
    }
}

/// Edits the table at `key`, creating it if necessary.
fn change(table: &mut Map<String, Value>, key: &str, change: impl FnOnce(&mut Map<String, Value>)) {
    let mut inner = match table.remove(key) {
        Some(Value::Object(inner)) => inner,
        _ => Map::new(),
    };
    change(&mut inner);
    table.insert(key.to_owned(), Value::Object(inner));
}

/// Adds labels to a network or a volume.
fn label(table: &mut Map<String, Value>, labels: &Labels) {
    change(table, "labels", |own| own.extend(labels.iter().map(|(name, value)| ((*name).to_owned(), json!(value)))));
}
