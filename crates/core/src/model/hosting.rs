//! Where the nodes of a system run, and what is recorded of that.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::node_id::NodeId;
use super::node_spec::Endpoints;

/// As what a backend runs nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunsAs {
    /// In containers.
    Containers,
    /// As processes of this machine.
    Processes,
    /// As code of labctl, in virtual time.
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
    /// Where labctl starts them.
    Started {
        /// Whether as local processes.
        processes: bool,
        /// How in containers. `None` if they cannot.
        containers: Option<ContainerSpec>,
    },
    /// Where they run already: labctl starts and stops nothing.
    Running(Endpoints),
}

impl From<ContainerSpec> for Hosting {
    /// As local processes, and in containers.
    fn from(containers: ContainerSpec) -> Self {
        Self::Started { processes: true, containers: Some(containers) }
    }
}

/// How a system's nodes run in containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ContainerSpec {
    /// From one image, as labctl says.
    Image(ImageSpec),
    /// As services of a Compose file of the user's.
    Project(ProjectSpec),
}

impl ContainerSpec {
    /// The service of a node or proxy of this name.
    pub fn service_of(&self, name: &str) -> String {
        match (self, name.parse()) {
            (Self::Project(project), Ok(node)) => project.service(node),
            _ => name.to_owned(),
        }
    }

    /// The port on which a node listens in its container, or the proxy in front of it.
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
    /// labctl puts itself into it.
    Labctl,
    /// The engine has it, or pulls it by its name.
    Engine,
    /// The engine has it, or pulls it by this name.
    PulledAs(&'static str),
}

/// An image, and how a node runs from it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageSpec {
    /// Its name, e.g. `redis:7`.
    pub image: String,
    pub source: ImageSource,
    /// The program in the image and its first arguments, before those of the node. Empty for the
    /// image's own command.
    pub command: Vec<String>,
    /// The port on which every node listens in its container.
    pub port: u16,
    /// Where the durable folder of a node is mounted, if nodes have one. If the image has that folder, the volume has
    /// its owner and its rights.
    pub storage: &'static str,
    /// The setting that names the image, for messages, e.g. `[system.redis] image`.
    pub setting: String,
}

impl ImageSpec {
    /// The name by which the engine pulls it.
    pub fn pulled_as(&self) -> &str {
        match self.source {
            ImageSource::PulledAs(name) => name,
            ImageSource::Labctl | ImageSource::Engine => &self.image,
        }
    }
}

/// A Compose file of the user's, of which the nodes are services.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProjectSpec {
    pub file: PathBuf,
    pub services: BTreeMap<NodeId, String>,
    /// The port on which each node listens in its container.
    pub ports: BTreeMap<NodeId, u16>,
    /// Volumes of the file that runs share with the user; of all others each run has new ones.
    pub keep_volumes: BTreeSet<String>,
    /// The same of networks.
    pub keep_networks: BTreeSet<String>,
    /// The setting that names file and services, for messages, e.g. `[system.mine.start] compose`.
    pub setting: String,
}

impl ProjectSpec {
    /// The port on which a node listens in its container.
    pub fn port(&self, node: NodeId) -> u16 {
        self.ports.get(&node).copied().unwrap_or_default()
    }

    /// The service of a node; its own name if it has none.
    pub fn service(&self, node: NodeId) -> String {
        self.services.get(&node).cloned().unwrap_or_else(|| node.to_string())
    }
}

/// Where the nodes ran, and with which versions of what.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackendFacts {
    /// `compose`, `process`, `sim`, `swarm`, or `running` if labctl did not start the nodes.
    pub name: String,
    /// Why this one, if `auto` chose it.
    pub reason: Option<String>,
    /// Docker Engine's version.
    pub engine: Option<String>,
    /// Docker Compose's version.
    pub compose: Option<String>,
    /// The node image's content digest.
    pub image: Option<String>,
    /// The host name of the machine of each node; left out if all ran on one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub machines: BTreeMap<NodeId, String>,
}

/// The name of the backend whose nodes run in virtual time.
pub const VIRTUAL_TIME: &str = "sim";

impl BackendFacts {
    /// A backend of which nothing is recorded but its name.
    pub fn named(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            reason: None,
            engine: None,
            compose: None,
            image: None,
            machines: BTreeMap::new(),
        }
    }

    pub fn is_virtual_time(&self) -> bool {
        self.name == VIRTUAL_TIME
    }
}
