//! Nodes to start, what they need until they end, and where they listen: what a system and a cluster tell each other.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::accepted::one_of;
use super::node_id::NodeId;
use super::text::{Place, Text};

/// A node to start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeSpec {
    pub node: NodeId,
    /// The program that a local process runs; in containers the [`ContainerSpec`](super::ContainerSpec) says what runs.
    pub program: NodeProgram,
    pub arguments: Vec<Text>,
    pub environment: BTreeMap<String, Text>,
    /// Files in the node's own folder, [`Place::Folder`], by name.
    pub files: BTreeMap<String, Text>,
    /// The folder in which a local process starts. `None`: the node's own, or labctl's if the node
    /// runs labctl itself.
    pub start_in: Option<PathBuf>,
    /// How a local process shows that it listens.
    pub readiness: Readiness,
    /// How long a local process may take until it listens, its preparation included.
    pub start_limit: Duration,
    /// What it needs beyond its program.
    pub lifecycle: Lifecycle,
}

impl NodeSpec {
    /// Whether it listens for other nodes on another port than for clients.
    pub fn has_peer_port(&self) -> bool {
        self.arguments.iter().chain(self.files.values()).any(|text| text.has(Place::PeerPort))
    }
}

/// What a local process runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NodeProgram {
    /// labctl itself, which ends by itself once its parent is gone.
    Labctl,
    /// Another program: a path, or a name that is looked up on the path.
    Executable(PathBuf),
}

/// How a local process shows that it listens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Readiness {
    /// It chooses a port unless it is told one, and prints a line with its address, `HOST:PORT`,
    /// after these words.
    Announces(String),
    /// It listens on the port that it is told.
    Accepts,
}

/// Where the nodes of a running cluster are reached from labctl, each as `HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endpoints {
    /// The leader's, e.g. `127.0.0.1:8080`.
    pub leader: String,
    /// The followers', in index order.
    pub followers: Vec<String>,
}

impl Endpoints {
    pub fn addresses(&self) -> impl Iterator<Item = (NodeId, &str)> {
        let followers = self.followers.iter().zip(0..);
        let followers = followers.map(|(address, index)| (NodeId::Follower(index), address.as_str()));
        std::iter::once((NodeId::Leader, self.leader.as_str())).chain(followers)
    }

    /// The same, to look them up.
    pub fn by_node(&self) -> BTreeMap<NodeId, String> {
        self.addresses().map(|(node, address)| (node, address.to_owned())).collect()
    }

    /// Every node's base URL, for a system that speaks HTTP.
    pub fn urls(&self) -> impl Iterator<Item = (NodeId, String)> {
        self.addresses().map(|(node, address)| (node, format!("http://{address}")))
    }
}

/// What a node needs from its first start to its end. The default is what most nodes need: nothing, and SIGTERM.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Lifecycle {
    /// Commands that run one after the other before the node's program starts for the first time. A node that has any
    /// has [`Self::storage`] too, which tells whether they have run.
    pub setup: Vec<SetupStep>,
    /// Its durable folder, [`Place::Storage`](super::Place::Storage). `None` if it needs none.
    pub storage: Option<Storage>,
    /// Who runs it, if it refuses to run as root. `None`: labctl's own user, or that of the image.
    pub user: Option<NodeUser>,
    /// How it is asked to end.
    pub stop: StopRequest,
    /// The memory that it takes, in MiB, where that is much.
    pub memory_mib: u64,
    /// Whether it starts beside the others, and waits for them itself. Others find those that started before them.
    pub starts_beside_others: bool,
}

/// Who runs a node in containers, and on local processes where labctl is root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeUser {
    pub name: String,
    /// Whether a labctl that is not root, and so cannot change the user, may not run the node as its own.
    pub is_required: bool,
}

/// A command that prepares a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetupStep {
    /// The program; in a container its file name, which is looked up on the image's path.
    pub program: PathBuf,
    pub arguments: Vec<Text>,
    /// The file in the node's own folder that it reads as its standard input. `None` if it reads nothing.
    pub input: Option<String>,
    /// Whether it is tried until it succeeds, as one that needs another node which may still be starting. The time that
    /// the node may take to start limits it.
    pub is_retried: bool,
}

/// Where a node's durable folder is. What lies in it is there again after the node was killed, and goes when the run ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Storage {
    /// On local processes in the folder for temporary files; in containers in a volume.
    Disk,
    /// In memory: in a folder of `/dev/shm`, on local processes only.
    Memory,
}

/// How a node is asked to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StopRequest {
    pub signal: StopSignal,
    /// How long it may take until it is killed, in whole seconds.
    pub limit: Duration,
}

impl Default for StopRequest {
    fn default() -> Self {
        Self { signal: StopSignal::Terminate, limit: Duration::from_secs(2) }
    }
}

/// A signal that asks a program to end.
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

/// A user of this machine: `UID:GID` in text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RunAs {
    pub uid: u32,
    /// The number of the user's own group.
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
    fn a_signal_is_read_by_its_name() {
        for signal in StopSignal::ALL {
            assert_eq!(signal.to_string().parse(), Ok(signal));
        }
        assert!("TERM".parse::<StopSignal>().is_err());
    }
}
