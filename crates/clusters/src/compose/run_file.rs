//! Generates the Compose file for a system that runs from an image, and the parts shared with users' files.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde_json::{Map, Value, json};

use super::inside::OwnContainer;
use super::no_proxy::bypass_proxies;
use super::project::control_port;
use crate::folder::write_node_file;
use crate::network::{PROXY_COMMAND, ProxiedLink, mesh_environment};
use crate::setup::{StepWriter, shell_arguments};
use crate::{ClusterError, ClusterSpec, port_after};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{ImageSpec, Lifecycle, NodeId, NodeSpec, Place, Text};

/// Each node's directory inside its container. It is a tmpfs, so it is lost when the container stops.
// It is under /dev because /dev is recreated on every start. If the mount point is left over from an earlier start,
// runc copies its mode to the tmpfs, which makes the tmpfs unwritable for other users.
const FOLDER: &str = "/dev/labctl";

/// Exists if SELinux is enabled.
const SELINUX: &str = "/sys/fs/selinux/enforce";

/// The labels that let a later labctl process find orphaned resources.
pub(super) type Labels = BTreeMap<&'static str, String>;

/// Settings that apply both to generated Compose files and to users' files.
pub(super) struct ComposeSettings<'a> {
    pub(super) cluster: &'a ClusterSpec,
    /// The id of the proxies' image.
    pub(super) proxy_id: String,
    pub(super) labels: Labels,
    /// The leader's loopback port; the followers use the next ports. If `None`, the engine chooses free ports.
    pub(super) first_port: Option<u16>,
    /// The container in which labctl itself runs, if any.
    pub(super) inside: Option<&'a OwnContainer>,
    /// The proxy settings of Docker's client, or null.
    pub(super) client_proxies: Value,
}

impl ComposeSettings<'_> {
    /// The `ports` entry that publishes a node's container port on loopback.
    pub(super) fn published(&self, node: NodeId, port: u16) -> String {
        // An empty host port selects a free one. Podman rejects 0.
        let host_port = self.first_port.map(|first| port_after(first, node).to_string()).unwrap_or_default();
        format!("127.0.0.1:{host_port}:{port}")
    }

    /// The service for a proxy that listens on `port` and forwards to the same port on host `to`.
    pub(super) fn proxy(&self, link: &ProxiedLink, to: &str, port: u16) -> Value {
        let control = control_port(port);
        let mut ports = vec![format!("127.0.0.1::{control}")];
        // Clients reach the leader through this proxy, so its data port is published too.
        ports.extend(link.is_for_clients().then(|| format!("127.0.0.1::{port}")));
        let mut service = common(&self.proxy_id, &self.labels, &ports);
        service["command"] = json!([PROXY_COMMAND]);
        let (to, listen) = (format!("{to}:{port}"), format!("0.0.0.0:{port}"));
        let mut environment = link.environment(&to, &listen, &format!("0.0.0.0:{control}"));
        environment.extend(mesh_environment(&self.cluster.links, |node| format!("{node}:{port}")));
        let escaped: BTreeMap<String, String> =
            environment.into_iter().map(|(name, value)| (name, escaped(&value))).collect_btree();
        service["environment"] = json!(escaped);
        service
    }

    pub(super) fn write(&self, file: &Path, mut content: Value) -> Result<(), ClusterError> {
        bypass_proxies(&mut content, &self.client_proxies);
        if let Some(inside) = self.inside {
            inside.translate(&mut content);
        }
        fs::write(file, content.to_string()).map_err(ClusterError::temporary)
    }
}

/// The settings common to all generated services.
fn common(image: &str, labels: &Labels, ports: &[String]) -> Value {
    json!({
        "image": image,
        // `Deployment::prepare` has already fetched the image.
        "pull_policy": "never",
        "restart": "no",
        "stop_grace_period": "2s",
        // A health check would spawn processes during the measurement. labctl polls the nodes instead.
        "healthcheck": { "disable": true },
        "logging": logging(),
        "labels": labels,
        "ports": ports,
    })
}

/// A logging configuration with a size limit.
pub(super) fn logging() -> Value {
    json!({ "driver": "json-file", "options": { "max-size": "10m", "max-file": "2" } })
}

/// Escapes dollar signs, so that Compose does not interpolate variables.
pub(super) fn escaped(text: &str) -> String {
    text.replace('$', "$$")
}

/// Nodes that run from an image.
pub(super) struct ImageNodes<'a> {
    pub(super) run: ComposeSettings<'a>,
    pub(super) image: &'a ImageSpec,
    pub(super) image_id: &'a str,
    /// Where the nodes' files are written.
    pub(super) files: &'a Path,
}

impl ImageNodes<'_> {
    /// Writes the Compose file and the files that it mounts.
    ///
    /// # Errors
    /// If a file cannot be written, or its path is not UTF-8.
    pub(super) fn write(&self, file: &Path) -> Result<(), ClusterError> {
        let ClusterSpec { nodes, links, .. } = self.run.cluster;
        let mut services = Map::new();
        for node in nodes {
            services.insert(node.node.to_string(), self.node(node)?);
        }
        let stored = nodes.iter().filter(|spec| spec.lifecycle.storage.is_some());
        let labelled = json!({ "labels": self.run.labels });
        let volumes: BTreeMap<String, Value> = stored.map(|spec| (volume(spec.node), labelled.clone())).collect_btree();
        for link in links {
            let proxy = self.run.proxy(link, &link.to().to_string(), self.port_of(link.to()));
            services.insert(link.name(), proxy);
        }
        // Without `version`, standalone Compose follows the Compose Specification.
        let networks = json!({ "default": labelled });
        self.run.write(file, json!({ "services": services, "networks": networks, "volumes": volumes }))
    }

    fn node(&self, spec: &NodeSpec) -> Result<Value, ClusterError> {
        let node = spec.node;
        let fill = |text: &Text| self.fill(node, text);
        let Lifecycle { setup, storage, user, stop, .. } = &spec.lifecycle;
        let arguments = spec.arguments.iter().map(fill);
        let mut command: Vec<String> = self.image.command.iter().cloned().chain(arguments).collect();
        if !setup.is_empty() {
            let name = |program: &Path| program.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let writer = StepWriter { program: &name, fill: &fill, folder: FOLDER, storage: self.image.storage };
            command = shell_arguments(setup, &writer, command);
        }
        let command: Vec<String> = command.iter().map(|word| escaped(word)).collect();
        let environment = spec.environment.iter().map(|(name, text)| (name.clone(), escaped(&fill(text))));
        let environment: BTreeMap<String, String> = environment.collect_btree();
        let mut volumes = Vec::new();
        for (name, text) in &spec.files {
            let file = self.files.join(node.to_string()).join(name);
            let folder = file.parent().unwrap_or(self.files);
            fs::create_dir_all(folder)
                .and_then(|()| write_node_file(&file, &fill(text)))
                .map_err(ClusterError::temporary)?;
            let source = file
                .to_str()
                .ok_or_else(|| ClusterError::Setup(format!("{}: Compose requires UTF-8 paths", file.display())))?;
            let target = format!("{FOLDER}/{}", escaped(name));
            let needs_label = self.run.inside.is_none() && Path::new(SELINUX).exists();
            volumes.push(file_mount(&escaped(source), &target, needs_label));
        }
        if storage.is_some() {
            volumes.push(json!({ "type": "volume", "source": volume(node), "target": self.image.storage }));
        }
        let mut service = common(self.image_id, &self.run.labels, &[self.run.published(node, self.image.port)]);
        service["environment"] = json!(environment);
        service["tmpfs"] = json!([format!("{FOLDER}:mode=1777")]);
        service["volumes"] = json!(volumes);
        service["stop_signal"] = json!(stop.signal.name());
        service["stop_grace_period"] = json!(format!("{}s", stop.limit.as_secs()));
        if self.run.cluster.links.iter().any(ProxiedLink::is_mesh) {
            // Mesh proxies identify a node by the host name in its handshake.
            service["hostname"] = json!(node.to_string());
        }
        if let Some(user) = user {
            service["user"] = json!(user.name);
        }
        if spec.lifecycle.starts_beside_others {
            // The node exits if a configured host name does not resolve, and a name resolves only while its container
            // runs.
            service["depends_on"] = json!(self.run.cluster.links.iter().map(ProxiedLink::name).collect::<Vec<_>>());
        }
        if !setup.is_empty() {
            service["entrypoint"] = json!(["/bin/sh"]);
        }
        if !command.is_empty() {
            service["command"] = json!(command);
        }
        Ok(service)
    }

    /// The port at which other nodes reach a node.
    fn port_of(&self, node: NodeId) -> u16 {
        let port = self.image.port;
        if self.run.cluster.has_peer_port(node) { peer_port(port) } else { port }
    }

    /// Expands the placeholders in one of a node's settings.
    fn fill(&self, node: NodeId, text: &Text) -> String {
        text.fill(|place| match place {
            Place::Host => "0.0.0.0".to_owned(),
            Place::Port | Place::DirectPortOf(_) => self.image.port.to_string(),
            Place::PeerPort => peer_port(self.image.port).to_string(),
            Place::PortOf(other) => self.port_of(other).to_string(),
            Place::Folder => FOLDER.to_owned(),
            Place::Storage => self.image.storage.to_owned(),
            Place::DirectHostOf(other) => other.to_string(),
            Place::HostOf(other) => {
                self.run.cluster.proxied_link(node, other).map_or_else(|| other.to_string(), ProxiedLink::name)
            }
        })
    }
}

/// A read-only mount of one file. Under SELinux, a container can read only files that have been labelled for it.
fn file_mount(source: &str, target: &str, needs_label: bool) -> Value {
    if needs_label {
        // Only the short syntax has this option in every version of Compose.
        return json!(format!("{source}:{target}:ro,z"));
    }
    // With the long syntax, a missing file is an error. With the short one, the engine creates a directory.
    json!({ "type": "bind", "source": source, "target": target, "read_only": true })
}

/// The container port for traffic between nodes, given the client port.
const fn peer_port(port: u16) -> u16 {
    port + 1
}

/// The name of the volume for a node's persistent data.
fn volume(node: NodeId) -> String {
    format!("{node}-storage")
}
