//! Settings for running nodes as the services of a user's Compose file.

use std::path::{Path, PathBuf};

use serde::de::IntoDeserializer;
use serde::{Deserialize, Serialize};
use toml::Spanned;
use toml::de::DeValue;

use super::placeholders::identity_value;
use super::template::Template;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Fields, Problems, Setting, is_default};
use labctl_core::model::{Accepted, Followers, NodeId, ProjectSpec, ranged_integer};

ranged_integer!(
    /// A port on which a node listens in its container.
    ContainerPort(u16),
    "a port",
    1..=65_535
);

/// Which services of a Compose file are the nodes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct ComposeStart {
    /// The Compose file, relative to experiments.toml.
    pub(super) file: PathBuf,
    /// The leader's service.
    pub(super) leader: String,
    /// The followers' services.
    pub(super) followers: FollowerServices,
    /// The port on which every node listens in its container.
    pub(super) port: NodePorts,
    /// The leader's port, if it differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) leader_port: Option<ContainerPort>,
    /// Volumes to use as they are, instead of creating fresh ones per run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) keep_volumes: Vec<String>,
    /// Networks to use as they are, instead of creating fresh ones per run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) keep_networks: Vec<String>,
    /// Whether to start only the nodes and their dependencies.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) isolate: bool,
}

impl ComposeStart {
    /// The Compose project of an experiment. `base` is the folder of experiments.toml.
    pub(super) fn project(&self, base: &Path, followers: Followers, system: &str) -> ProjectSpec {
        // Validation has already reported a list that is too short.
        let names = self.followers.resolve(followers).unwrap_or_default();
        let services = NodeId::followers(followers).zip(names).chain([(NodeId::Leader, self.leader.clone())]);
        ProjectSpec {
            file: Path::new(".").join(base).join(&self.file),
            services: services.collect_btree(),
            ports: NodeId::all(followers).filter_map(|node| Some((node, self.port_of(node)?))).collect_btree(),
            keep_volumes: self.keep_volumes.iter().cloned().collect_btree(),
            keep_networks: self.keep_networks.iter().cloned().collect_btree(),
            setting: format!("[system.{system}.start] compose"),
        }
    }

    /// The port on which a node listens in its container. `None` if the setting gives no port for that node.
    pub(super) fn port_of(&self, node: NodeId) -> Option<u16> {
        let leader_port = self.leader_port.filter(|_| node.is_leader()).map(ContainerPort::get);
        leader_port.or_else(|| self.port.resolve(node))
    }
}

/// The container ports of the nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum NodePorts {
    /// The same port for every node.
    Same(ContainerPort),
    /// A template such as `800{index}`, in which the leader's index is 0.
    Pattern(Template),
    /// One port per follower.
    Listed(Vec<ContainerPort>),
}

impl NodePorts {
    fn resolve(&self, node: NodeId) -> Option<u16> {
        match self {
            Self::Same(port) => Some(port.get()),
            Self::Pattern(port) => {
                let port: Result<ContainerPort, _> = port.fill(|name| identity_value(node, name)).parse();
                port.ok().map(ContainerPort::get)
            }
            Self::Listed(ports) => ports.get(node.follower_index()?).map(|port| port.get()),
        }
    }
}

/// The service names of the followers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum FollowerServices {
    /// A template such as `follower{index}`.
    Pattern(Template),
    /// One name per follower.
    Names(Vec<String>),
}

impl FollowerServices {
    /// The service of each follower. `None` if fewer services are listed than there are followers.
    pub(super) fn resolve(&self, followers: Followers) -> Option<Vec<String>> {
        let nodes = NodeId::followers(followers);
        match self {
            Self::Pattern(name) => {
                Some(nodes.map(|node| name.fill(|placeholder| identity_value(node, placeholder))).collect())
            }
            Self::Names(names) => names.get(..nodes.len()).map(<[String]>::to_vec),
        }
    }
}

pub(super) fn read_compose(
    fields: &mut Fields<'_>,
    key: &'static str,
    default: Option<ComposeStart>,
    problems: &mut Problems<'_>,
) -> Option<ComposeStart> {
    let value = fields.take(key)?;
    let mut table = fields.nested(value, format!("{}{key}.", fields.path), problems);
    let file = table.located("file", PathBuf::from("docker-compose.yml"), problems).value;
    let leader = table.located("leader", "leader".to_owned(), problems).value;
    let followers = read_followers(&mut table, problems);
    let port = read_ports(&mut table, problems);
    let leader_port = table.optional("leader_port", problems).value;
    let keep_volumes = Vec::read(&mut table, "keep_volumes", Vec::new(), problems);
    let keep_networks = Vec::read(&mut table, "keep_networks", Vec::new(), problems);
    let isolate = table.located("isolate", false, problems).value;
    table.finish(problems);
    let (Some(port), Some(followers)) = (port, followers) else { return default };
    Some(ComposeStart { file, leader, followers, port, leader_port, keep_volumes, keep_networks, isolate })
}

fn read_ports(table: &mut Fields<'_>, problems: &mut Problems<'_>) -> Option<NodePorts> {
    let path = format!("{}port", table.path);
    match table.table.get("port").map(Spanned::get_ref) {
        Some(DeValue::String(_)) => {
            let value = table.take("port")?;
            let pattern = Template::read(&value, &path, &["index"], problems)?;
            if pattern.names().next().is_none() {
                let accepted = format!("{}, or a string that contains {{index}}", ContainerPort::accepted());
                problems.add(value.span(), format!("{path} must be {accepted}, not \"{pattern}\""));
            }
            Some(NodePorts::Pattern(pattern))
        }
        Some(DeValue::Array(_)) => {
            let has_leader = table.table.contains_key("leader_port");
            let value = table.take("port")?;
            problems.record(path.clone(), value.span());
            if !has_leader {
                let message = format!("{path} lists the followers' ports; set leader_port too");
                problems.add(value.span(), message);
            }
            let DeValue::Array(ports) = value.into_inner() else { return None };
            let mut read = Vec::new();
            for port in ports {
                let span = port.span();
                match ContainerPort::deserialize(port.into_deserializer()) {
                    Ok(port) => read.push(port),
                    Err(_) => problems.refuse(span, &format!("{path}: each value"), &ContainerPort::accepted()),
                }
            }
            Some(NodePorts::Listed(read))
        }
        _ => table.required("port", problems).map(NodePorts::Same),
    }
}

fn read_followers(table: &mut Fields<'_>, problems: &mut Problems<'_>) -> Option<FollowerServices> {
    let path = format!("{}followers", table.path);
    let Some(value) = table.take("followers") else {
        return Some(FollowerServices::Pattern(Template::constant("follower{index}")));
    };
    let DeValue::Array(names) = value.get_ref() else {
        let pattern = Template::read(&value, &path, &["index", "name"], problems)?;
        if pattern.names().next().is_none() {
            let message = format!("{path}: all followers would be one service; add {{index}} to the name");
            problems.add(value.span(), message);
        }
        return Some(FollowerServices::Pattern(pattern));
    };
    problems.record(path.clone(), value.span());
    let mut read: Vec<String> = Vec::new();
    for name in names {
        match name.get_ref().as_str() {
            Some(name) if !read.iter().any(|known| known == name) => read.push(name.to_owned()),
            Some(twice) => problems.add(name.span(), format!("{path} lists {twice} twice")),
            None => problems.refuse(name.span(), &format!("{path}: each value"), &String::accepted()),
        }
    }
    Some(FollowerServices::Names(read))
}
