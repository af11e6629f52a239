//! The Compose file of a run, made of a user's.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Map, Value, json};

use super::run_file::{ComposeSettings, Labels, escaped, logging};
use super::user_file::{DEFAULT_NETWORK, ResolvedFile, network_keys};
use crate::network::ProxiedLink;
use crate::{ClusterError, ClusterSpec};
use labctl_core::model::{NodeId, NodeSpec, Place, ProjectSpec, Text};

/// What `{folder}` is in a container of the user's.
const FOLDER: &str = "/tmp";

/// What a run adds to a file.
pub(super) struct Additions<'a> {
    pub(super) run: ComposeSettings<'a>,
    /// Which services are the nodes.
    pub(super) project: &'a ProjectSpec,
    /// The image of each service.
    pub(super) images: &'a BTreeMap<String, String>,
}

impl ResolvedFile {
    /// Writes the Compose file of a run.
    ///
    /// # Errors
    /// When it cannot be written, or the user's file has a service with the name of a proxy.
    pub(super) fn write(&self, target: &Path, additions: &Additions<'_>) -> Result<(), ClusterError> {
        additions.run.write(target, Value::Object(self.changed(additions)?))
    }

    fn changed(&self, additions: &Additions<'_>) -> Result<Map<String, Value>, ClusterError> {
        let Additions { run, project, .. } = additions;
        let mut services = Map::new();
        for (name, service) in self.services() {
            services.insert(name.to_owned(), Value::Object(additions.bystander(name, service)));
        }
        for spec in &run.cluster.nodes {
            let name = project.service(spec.node);
            let Some(service) = services.get_mut(&name).and_then(Value::as_object_mut) else { continue };
            additions.make_node(spec, service);
        }
        for link in &run.cluster.links {
            let to = project.service(link.to());
            let mut proxy = run.proxy(link, &to, project.port(link.to()));
            let from = link.from().map(|node| project.service(node));
            let ends = from.iter().chain([&to]).filter_map(|service| self.service(service));
            let networks: BTreeSet<String> = ends.flat_map(network_keys).collect();
            proxy["networks"] = json!(networks);
            if services.insert(link.name(), proxy).is_some() {
                let (name, file) = (link.name(), self.file.display());
                return Err(ClusterError::Setup(format!(
                    "{file} has a service {name}, which is the name of a proxy of labctl's: give it another name"
                )));
            }
        }
        let mut content = self.content.clone();
        // labctl says the project's name; without `version` the stand-alone Compose takes the file for one of the
        // Compose specification.
        content.retain(|key, _| key != "name" && key != "version");
        let uses_default = services.values().filter_map(Value::as_object).any(|service| {
            !service.contains_key("network_mode") && network_keys(service).iter().any(|key| key == DEFAULT_NETWORK)
        });
        for (section, implied) in [("networks", uses_default.then_some(DEFAULT_NETWORK)), ("volumes", None)] {
            change(&mut content, section, |entries| {
                let keys: BTreeSet<String> = entries.keys().cloned().chain(implied.map(str::to_owned)).collect();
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
        content.insert("services".into(), Value::Object(services));
        Ok(content)
    }
}

impl Additions<'_> {
    /// A service as it runs beside the nodes: found by its label, without ports and names that another run could need.
    fn bystander(&self, name: &str, service: &Map<String, Value>) -> Map<String, Value> {
        let mut service = service.clone();
        // Ports and names of the whole machine may be taken, by another run or by the user's own cluster.
        service.retain(|key, _| !["ports", "container_name", "build"].contains(&key.as_str()));
        if let Some(image) = self.images.get(name) {
            service.insert("image".into(), json!(image));
        }
        service.insert("pull_policy".into(), json!("never"));
        service.entry("logging").or_insert_with(logging);
        // The file's own labels are for other programs on this machine: a reverse proxy would send its visitors here.
        service.insert("labels".into(), json!(self.run.labels));
        // The stand-alone Compose prints a number where it wants a text.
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

    /// Makes a service one node: a single container, that is not started again unless labctl does it.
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
        service.insert("ports".into(), json!([self.run.published(spec.node, self.project.port(spec.node))]));
    }
}

/// The variables that are the same at every node, for the `${...}` of the file: as the leader sees them.
pub(super) fn variables(
    project: &ProjectSpec,
    nodes: &[NodeSpec],
    cluster: Option<&ClusterSpec>,
) -> BTreeMap<String, String> {
    let Some(leader) = nodes.iter().find(|spec| spec.node.is_leader()) else { return BTreeMap::new() };
    let shared = leader
        .environment
        .iter()
        .filter(|(name, text)| nodes.iter().all(|other| other.environment.get(*name) == Some(*text)));
    shared.map(|(name, text)| (name.clone(), fill(project, cluster, NodeId::Leader, text))).collect()
}

/// A text of a node with every place filled in.
fn fill(project: &ProjectSpec, cluster: Option<&ClusterSpec>, node: NodeId, text: &Text) -> String {
    text.fill(|place| match place {
        Place::Host => "0.0.0.0".to_owned(),
        Place::Port | Place::PeerPort => project.port(node).to_string(),
        Place::PortOf(other) | Place::DirectPortOf(other) => project.port(other).to_string(),
        // What a service keeps its own file says.
        Place::Folder | Place::Storage => FOLDER.to_owned(),
        Place::DirectHostOf(other) => project.service(other),
        Place::HostOf(other) => cluster
            .and_then(|cluster| cluster.proxied_link(node, other))
            .map_or_else(|| project.service(other), ProxiedLink::name),
    })
}

/// Changes the table under a key; without one an empty one.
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
