//! Describes where a system's nodes run.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::node_id::NodeId;
use super::node_spec::Endpoints;

/// How a backend runs nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunsAs {
    Containers,
    /// As local processes.
    Processes,
    /// Inside labctl's simulator.
    VirtualTime,
}

impl fmt::Display for RunsAs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Containers => "in containers",
            Self::Processes => "as local processes",
            Self::VirtualTime => "in virtual time",
        })
    }
}

/// Where the nodes of a system can run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Hosting {
    /// labctl starts the nodes.
    Started {
        /// Whether the nodes can run as local processes.
        processes: bool,
        /// How to run the nodes in containers, or `None` if that is not supported.
        containers: Option<ContainerSpec>,
    },
    /// The nodes are already running. labctl neither starts nor stops them.
    Running(Endpoints),
}

impl From<ContainerSpec> for Hosting {
    /// Supports both local processes and containers.
    fn from(containers: ContainerSpec) -> Self {
        Self::Started { processes: true, containers: Some(containers) }
    }
}

/// How a system's nodes run in containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ContainerSpec {
    /// labctl defines the containers, all from one image.
    Image(ImageSpec),
    /// The nodes are services in the user's Compose file.
    Project(ProjectSpec),
}

impl ContainerSpec {
    /// The Compose service for the named node or proxy.
    pub fn service_of(&self, name: &str) -> String {
        match (self, name.parse()) {
            (Self::Project(project), Ok(node)) => project.service(node),
            _ => name.to_owned(),
        }
    }

    /// The container port of a node, or of the proxy in front of it.
    pub fn port_of(&self, node: NodeId) -> u16 {
        match self {
            Self::Image(image) => image.port,
            Self::Project(project) => project.port(node),
        }
    }
}

/// Where an image comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ImageSource {
    /// labctl builds the image from its own executable.
    Labctl,
    /// The container engine pulls the image unless it is available locally.
    Engine,
    /// Like `Engine`, but the image is pulled under this name.
    PulledAs(&'static str),
}

/// A container image and the settings needed to run a node from it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageSpec {
    /// The image name, e.g. `redis:7`.
    pub image: String,
    pub source: ImageSource,
    /// The program and leading arguments, which precede the node's arguments. If empty, the image's default command is
    /// used.
    pub command: Vec<String>,
    /// The port on which every node listens in its container.
    pub port: u16,
    /// The mount point for durable storage, if the nodes use any. If this directory exists in the image, the volume
    /// inherits its owner and permissions.
    pub storage: &'static str,
    /// The setting that names the image, for messages, e.g. `[system.redis] image`.
    pub setting: String,
}

impl ImageSpec {
    /// The name used to pull the image.
    pub fn pulled_as(&self) -> &str {
        match self.source {
            ImageSource::PulledAs(name) => name,
            ImageSource::Labctl | ImageSource::Engine => &self.image,
        }
    }
}

/// A user-supplied Compose file that defines the nodes as services.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProjectSpec {
    pub file: PathBuf,
    pub services: BTreeMap<NodeId, String>,
    /// The port on which each node listens in its container.
    pub ports: BTreeMap<NodeId, u16>,
    /// Volumes that runs share with the user's own project. All other volumes are created anew for each run.
    pub keep_volumes: BTreeSet<String>,
    /// Networks that runs share with the user's own project.
    pub keep_networks: BTreeSet<String>,
    /// The setting to cite in messages, e.g. `[system.mine.start] compose`.
    pub setting: String,
}

impl ProjectSpec {
    /// The port on which a node listens in its container.
    pub fn port(&self, node: NodeId) -> u16 {
        self.ports.get(&node).copied().unwrap_or_default()
    }

    /// The node's Compose service. Defaults to the node's name.
    pub fn service(&self, node: NodeId) -> String {
        self.services.get(&node).cloned().unwrap_or_else(|| node.to_string())
    }
}

/// The backend that ran the nodes, and its software versions.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackendFacts {
    /// `compose`, `process`, `sim`, `swarm`, or `running` if labctl did not start the nodes.
    pub name: String,
    /// The reason for the choice, if `auto` selected the backend.
    pub reason: Option<String>,
    /// Docker Engine's version.
    pub engine: Option<String>,
    /// Docker Compose's version.
    pub compose: Option<String>,
    /// The node image's content digest.
    pub image: Option<String>,
    /// The host name of each node's machine. Omitted if all nodes ran on one machine.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub machines: BTreeMap<NodeId, String>,
}

/// The name of the backend whose nodes run in virtual time.
pub const VIRTUAL_TIME: &str = "sim";

impl BackendFacts {
    /// Creates a record that contains only the backend's name.
    pub fn named(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    pub fn is_virtual_time(&self) -> bool {
        self.name == VIRTUAL_TIME
    }
}
