//! The Compose file of a run: what every one has, and the services of a system that runs from an image.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde_json::{Map, Value, json};

use super::inside::Inside;
use super::project::control_port;
use crate::network::{PROXY_COMMAND, ProxiedLink, mesh_environment};
use crate::setup::{StepWriter, shell_arguments};
use crate::{ClusterError, ClusterSpec, port_after};
use labctl_core::model::{ImageSpec, Lifecycle, NodeId, NodeSpec, Place, Text};

/// The folder of each node in its container: in memory, gone once the container stops.
// Below /dev, which is new at each start: runc gives a tmpfs over a folder that is left from an earlier start the
// mode of that folder, so that another user could not write to it any more.
const FOLDER: &str = "/dev/labctl";

/// The labels by which a labctl finds what another has left behind.
pub(super) type Labels = BTreeMap<&'static str, String>;

/// What generated and users' Compose files have in common.
pub(super) struct ComposeSettings<'a> {
    /// The nodes and links.
    pub(super) cluster: &'a ClusterSpec,
    /// The id of the proxies' image.
    pub(super) proxy_id: String,
    pub(super) labels: Labels,
    /// The leader's port on the loopback interface, the followers' following it. `None`: free ones.
    pub(super) first_port: Option<u16>,
    /// The container in which labctl runs. `None` if it runs in none.
    pub(super) inside: Option<&'a Inside>,
}

impl ComposeSettings<'_> {
    /// Publishes the port on which a node listens in its container.
    pub(super) fn published(&self, node: NodeId, port: u16) -> String {
        let outside = self.first_port.map_or(0, |first| port_after(first, node));
        format!("127.0.0.1:{outside}:{port}")
    }

    /// The service of a proxy in front of `to`, the host at which its node listens on `port`. It listens on the same port.
    pub(super) fn proxy(&self, link: &ProxiedLink, to: &str, port: u16) -> Value {
        let control = control_port(port);
        let mut ports = vec![format!("127.0.0.1:0:{control}")];
        // Clients reach the leader through this one.
        ports.extend(link.is_for_clients().then(|| format!("127.0.0.1:0:{port}")));
        let mut service = common(&self.proxy_id, &self.labels, &ports);
        service["command"] = json!([PROXY_COMMAND]);
        let (to, listen) = (format!("{to}:{port}"), format!("0.0.0.0:{port}"));
        let mut environment = link.environment(&to, &listen, &format!("0.0.0.0:{control}"));
        environment.extend(mesh_environment(&self.cluster.links, |node| format!("{node}:{port}")));
        let escaped: BTreeMap<String, String> =
            environment.into_iter().map(|(name, value)| (name, escaped(&value))).collect();
        service["environment"] = json!(escaped);
        service
    }

    /// Writes the file.
    pub(super) fn write(&self, file: &Path, mut content: Value) -> Result<(), ClusterError> {
        if let Some(inside) = self.inside {
            inside.translate(&mut content);
        }
        fs::write(file, content.to_string()).map_err(ClusterError::temporary)
    }
}

/// What all services of labctl have; `ports` are published.
fn common(image: &str, labels: &Labels, ports: &[String]) -> Value {
    json!({
        "image": image,
        // It is there: see `Deployment::prepare`.
        "pull_policy": "never",
        "restart": "no",
        "stop_grace_period": "2s",
        // A health check is a process in the container. labctl asks the nodes itself.
        "healthcheck": { "disable": true },
        "logging": logging(),
        "labels": labels,
        "ports": ports,
    })
}

/// Where the engine keeps what a service prints, within bounds.
pub(super) fn logging() -> Value {
    json!({ "driver": "json-file", "options": { "max-size": "10m", "max-file": "2" } })
}

/// Text that Compose takes as it is: to it a dollar sign begins a variable, but a doubled one does not.
pub(super) fn escaped(text: &str) -> String {
    text.replace('$', "$$")
}

/// Nodes that run from an image.
pub(super) struct ImageNodes<'a> {
    pub(super) run: ComposeSettings<'a>,
    /// How a node runs from its image.
    pub(super) image: &'a ImageSpec,
    /// The id of that image.
    pub(super) image_id: &'a str,
    /// Where the nodes' files are written.
    pub(super) files: &'a Path,
}

impl ImageNodes<'_> {
    /// Writes the Compose file and the files that it names.
    ///
    /// # Errors
    /// When a file cannot be written, or its path cannot be named in another.
    pub(super) fn write(&self, file: &Path) -> Result<(), ClusterError> {
        let ClusterSpec { nodes, links, .. } = self.run.cluster;
        let mut services = Map::new();
        for node in nodes {
            services.insert(node.node.to_string(), self.node(node)?);
        }
        let stored = nodes.iter().filter(|spec| spec.lifecycle.storage.is_some());
        let labelled = json!({ "labels": self.run.labels });
        let volumes: BTreeMap<String, Value> = stored.map(|spec| (volume(spec.node), labelled.clone())).collect();
        for link in links {
            let proxy = self.run.proxy(link, &link.to().to_string(), self.port_of(link.to()));
            services.insert(link.name(), proxy);
        }
        // No `version`: the stand-alone Compose takes the file for one of the Compose specification.
        let networks = json!({ "default": labelled });
        self.run.write(file, json!({ "services": services, "networks": networks, "volumes": volumes }))
    }

    /// The service of a node.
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
        let environment: BTreeMap<String, String> = environment.collect();
        let mut volumes = Vec::new();
        for (name, text) in &spec.files {
            let file = self.files.join(node.to_string()).join(name);
            let folder = file.parent().unwrap_or(self.files);
            fs::create_dir_all(folder).and_then(|()| fs::write(&file, fill(text))).map_err(ClusterError::temporary)?;
            let source = file.to_str().ok_or_else(|| {
                ClusterError::Setup(format!("{}: a path that is not UTF-8 cannot be named to Compose", file.display()))
            })?;
            // The long form: with the short one the engine makes a folder of a file that it does not see.
            let target = format!("{FOLDER}/{}", escaped(name));
            volumes.push(json!({ "type": "bind", "source": escaped(source), "target": target, "read_only": true }));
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
            // It gives up if a name in its settings is not known yet, as is that of a container that does not run.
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

    /// A text of a node with every place filled in.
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

/// The port on which a node listens for other nodes in its container, if it has one for them, by its port for clients.
const fn peer_port(port: u16) -> u16 {
    port + 1
}

/// The volume of a node's durable folder.
fn volume(node: NodeId) -> String {
    format!("{node}-storage")
}
