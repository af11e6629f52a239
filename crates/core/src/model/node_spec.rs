//! The interface between systems and backends. A system specifies the nodes to start, and the backend returns their
//! endpoints.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::accepted::one_of;
use super::node_id::NodeId;
use super::text::{Place, Text};
use crate::collections::CollectBTree as _;

/// A node to start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeSpec {
    pub node: NodeId,
    /// The program to run as a local process. Containers use the [`ContainerSpec`](super::ContainerSpec) instead.
    pub program: NodeProgram,
    pub arguments: Vec<Text>,
    pub environment: BTreeMap<String, Text>,
    /// Files to create in [`Place::Folder`], by name.
    pub files: BTreeMap<String, Text>,
    /// The working directory of a local process. Defaults to the node's directory, or to labctl's working directory if
    /// the program is labctl itself.
    pub start_in: Option<PathBuf>,
    pub readiness: Readiness,
    /// The startup timeout for a local process, including its setup steps.
    pub start_limit: Duration,
    pub lifecycle: Lifecycle,
}

impl NodeSpec {
    /// Whether the node uses separate ports for peers and clients.
    pub fn has_peer_port(&self) -> bool {
        self.arguments.iter().chain(self.files.values()).any(|text| text.has(Place::PeerPort))
    }
}

/// The program that a local node runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NodeProgram {
    /// labctl itself, which exits when its parent process does.
    Labctl,
    /// A path, or a name to look up in `PATH`.
    Executable(PathBuf),
}

/// How to detect that a local process is listening.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Readiness {
    /// The process prints this prefix followed by `HOST:PORT`. It chooses its own port unless one is assigned.
    Announces(String),
    /// The process accepts connections on its assigned port.
    Accepts,
}

/// The `HOST:PORT` addresses at which labctl reaches the nodes of a running cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endpoints {
    /// For example, `127.0.0.1:8080`.
    pub leader: String,
    /// In follower index order.
    pub followers: Vec<String>,
}

impl Endpoints {
    pub fn addresses(&self) -> impl Iterator<Item = (NodeId, &str)> {
        let followers = self.followers.iter().zip(0..);
        let followers = followers.map(|(address, index)| (NodeId::Follower(index), address.as_str()));
        std::iter::once((NodeId::Leader, self.leader.as_str())).chain(followers)
    }

    pub fn by_node(&self) -> BTreeMap<NodeId, String> {
        self.addresses().map(|(node, address)| (node, address.to_owned())).collect_btree()
    }

    /// Every node's base URL, for a system that speaks HTTP.
    pub fn urls(&self) -> impl Iterator<Item = (NodeId, String)> {
        self.addresses().map(|(node, address)| (node, format!("http://{address}")))
    }
}

/// A node's setup, storage and shutdown requirements. The default is no setup, no storage and SIGTERM.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Lifecycle {
    /// Commands to run in order before the node first starts. They require [`Self::storage`], which records whether
    /// they have run.
    pub setup: Vec<SetupStep>,
    /// The kind of durable storage behind [`Place::Storage`], if the node needs any.
    pub storage: Option<Storage>,
    /// The user to run as, for programs that refuse to run as root. Defaults to labctl's user or the image's user.
    pub user: Option<NodeUser>,
    pub stop: StopRequest,
    /// Expected memory use in MiB, if significant.
    pub memory_mib: u64,
    /// Whether the node starts concurrently with its peers and waits for them itself. Otherwise nodes start in
    /// sequence.
    pub starts_beside_others: bool,
    /// The user's project. A local process runs in its own copy of it and of [`NodeSpec::start_in`], which survives restarts.
    pub copied_folder: Option<PathBuf>,
    pub image: LocalImage,
}

/// The parts of an image that a local process needs in order to run its program. A container has the image itself.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LocalImage {
    /// The values of `ENV`, which [`NodeSpec::environment`] overrides.
    pub variables: BTreeMap<String, Text>,
    /// The path below [`Self::ROOT`] that links to the node's working directory.
    pub workdir: Option<PathBuf>,
    /// The directories to create below [`Self::ROOT`].
    pub volumes: Vec<PathBuf>,
}

impl LocalImage {
    /// The directory in [`Place::Folder`] that stands for the root of the image.
    pub const ROOT: &str = "labctl-image";
}

/// The user that runs a node in a container, or locally when labctl runs as root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeUser {
    pub name: String,
    /// Whether to fail, rather than use the current user, when labctl lacks the privilege to switch users.
    pub is_required: bool,
}

/// A command that prepares a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetupStep {
    /// In a container, only the file name is used, and it is looked up in the image's `PATH`.
    pub program: PathBuf,
    pub arguments: Vec<Text>,
    /// A file in the node's directory to use as standard input.
    pub input: Option<String>,
    /// Whether to retry the command until the startup timeout, for example because it needs a node that is still
    /// starting.
    pub is_retried: bool,
}

/// The location of a node's durable storage. Its contents survive a node crash and are deleted when the run ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Storage {
    /// A temporary directory for a local process, or a volume for a container.
    Disk,
    /// A directory under `/dev/shm`. Supported only for local processes.
    Memory,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StopRequest {
    pub signal: StopSignal,
    /// The grace period before the node is killed, in whole seconds.
    pub limit: Duration,
}

impl Default for StopRequest {
    fn default() -> Self {
        Self { signal: StopSignal::Terminate, limit: Duration::from_secs(2) }
    }
}

/// A signal that requests a graceful shutdown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopSignal {
    Terminate,
    Interrupt,
}

impl StopSignal {
    const ALL: [Self; 2] = [Self::Terminate, Self::Interrupt];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Terminate => "SIGTERM",
            Self::Interrupt => "SIGINT",
        }
    }
}

impl fmt::Display for StopSignal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for StopSignal {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|signal| signal.name() == name);
        found.ok_or_else(|| format!("a signal must be {}, not {name:?}", one_of(&Self::ALL.map(Self::name))))
    }
}

/// A local user, written as `UID:GID`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RunAs {
    pub uid: u32,
    /// The user's primary group.
    pub gid: u32,
}

impl fmt::Display for RunAs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.uid, self.gid)
    }
}

impl FromStr for RunAs {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.split_once(':').and_then(|(uid, gid)| Some((uid.parse().ok()?, gid.parse().ok()?)));
        numbers.map(|(uid, gid)| Self { uid, gid }).ok_or_else(|| format!("a user must be UID:GID, not {text:?}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_signal_names() {
        for signal in StopSignal::ALL {
            assert_eq!(signal.to_string().parse(), Ok(signal));
        }
        assert!("TERM".parse::<StopSignal>().is_err());
    }
}
