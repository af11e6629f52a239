//! The facts about a system that its mapping records.

use std::fmt;

use serde_json::Value;

use labctl_core::config::{Concurrency, ExperimentName, Network, Timeout, Workload};
use labctl_core::model::{Followers, Millis, NodeId};

/// A system with an HTTP API, and the experiment that measures it.
#[derive(Debug, Clone, PartialEq)]
pub struct Description {
    /// The name of both the system and its experiment.
    pub name: ExperimentName,
    pub followers: Followers,
    pub start: Start,
    /// `None` if the Compose file already sets the roles, ports and follower list.
    pub node_environment: Option<NodeEnvironment>,
    /// The custom API, or `None` for the lab's API.
    pub paths: Option<Api>,
    pub quorum: QuorumSetting,
    pub counts_leader: bool,
    /// Whether the experiment includes W = 0.
    pub accepts_zero: bool,
    /// Further variables of every node, with their values.
    pub variables: Vec<(String, String)>,
    pub delays: Delays,
    /// The minimum and maximum replication delay.
    pub bounds_ms: (Millis, Millis),
    /// The number of writes in flight.
    pub concurrency: Concurrency,
    pub timeouts: Timeouts,
}

impl Description {
    /// Whether the nodes keep a list of messages, which have no keys and carry their own W.
    pub fn is_log(&self) -> bool {
        self.quorum == QuorumSetting::PerWrite
            && self.paths.as_ref().is_some_and(|api| !api.write.to_string().contains("{key}"))
    }
}

/// With a maximum delay of at least this much, ten concurrent writes put little load on the CPU.
const LONG_DELAY_MS: f64 = 500.0;

/// A concurrency suitable for small machines. With short delays, more concurrent writes would saturate the CPU.
pub fn concurrency_for(max_delay: Millis) -> Concurrency {
    if max_delay.get() >= LONG_DELAY_MS { Workload::default().concurrency } else { Concurrency::constant(2) }
}

/// The timeouts, and the variables that carry them to the nodes.
#[derive(Debug, Clone, PartialEq)]
pub struct Timeouts {
    pub replication: Timeout,
    pub replication_variable: Option<String>,
    pub request: Timeout,
    pub request_variable: Option<String>,
}

impl Default for Timeouts {
    fn default() -> Self {
        let Network { replication_timeout_s: replication, global_request_timeout_s: request, .. } = Network::default();
        Self { replication, replication_variable: None, request, request_variable: None }
    }
}

/// The environment variables that configure a node at startup.
#[derive(Debug, Clone, PartialEq)]
pub struct NodeEnvironment {
    /// The names of the role, follower list and port variables.
    pub variables: [String; 3],
    /// The format of a follower's address. `None` means a URL.
    pub follower: Option<String>,
    /// Custom values for the leader and follower roles.
    pub roles: Option<[String; 2]>,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Start {
    /// labctl starts the nodes. At least one of the two methods is set.
    Started { command: Option<Vec<String>>, compose: Option<Compose> },
    /// The addresses of nodes that are already running, leader first.
    Running(Vec<String>),
}

/// Which services of a Compose file are the nodes.
#[derive(Debug, Clone, PartialEq)]
pub struct Compose {
    pub file: String,
    pub leader: String,
    pub followers: FollowerServices,
    pub port: u16,
    /// Each follower's port. Empty if all nodes use `port`.
    pub follower_ports: Vec<u16>,
}

#[derive(Debug, Clone, PartialEq)]
pub enum FollowerServices {
    /// A template such as `follower{index}`.
    Pattern(String),
    Names(Vec<String>),
}

impl std::str::FromStr for FollowerServices {
    type Err = String;

    /// Accepts a template, or names that are separated by commas.
    fn from_str(text: &str) -> Result<Self, String> {
        if text.contains('{') && !text.contains(',') {
            return Ok(Self::Pattern(text.to_owned()));
        }
        let mut names = Vec::new();
        for name in text.split(',').map(|name| name.trim().to_owned()) {
            if name.is_empty() || name.contains('{') || names.contains(&name) {
                return Err("it must be a name with {index}, or distinct names separated by commas".to_owned());
            }
            names.push(name);
        }
        Ok(Self::Names(names))
    }
}

/// A request with placeholders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestText {
    /// The method and the path.
    pub line: String,
    pub json: Option<Value>,
}

impl RequestText {
    pub(crate) fn carries_quorum(&self) -> bool {
        self.to_string().contains("{quorum")
    }
}

impl fmt::Display for RequestText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.line)?;
        self.json.iter().try_for_each(|json| write!(f, " {json}"))
    }
}

/// A read request and the interpretation of its response.
#[derive(Debug, Clone, PartialEq)]
pub struct Read {
    pub request: RequestText,
    /// The filter that extracts the value.
    pub value: String,
    /// The status for a missing key, if it is not 404.
    pub absent: Option<u16>,
}

/// The requests and response filters of a custom API.
#[derive(Debug, Clone, PartialEq)]
pub struct Api {
    pub write: RequestText,
    pub status: Vec<u16>,
    pub ok: Option<String>,
    /// `None` if reads are unsupported.
    pub read: Option<Read>,
    pub dump: Dump,
}

/// How to retrieve all of a node's data.
#[derive(Debug, Clone, PartialEq)]
pub enum Dump {
    Request(RequestText, String),
    /// Only followers support the request. The leader is read key by key.
    OfFollowers(RequestText, String),
    /// The leader and the followers have different requests.
    PerRole {
        leader: RequestText,
        followers: RequestText,
        entries: String,
    },
    /// Read each key separately.
    Reads,
    Nothing,
}

impl Dump {
    /// The request that `node` serves, and the filter for its entries.
    pub(crate) fn of(&self, node: NodeId) -> Option<(&RequestText, &String)> {
        match self {
            Self::PerRole { leader, entries, .. } if node.is_leader() => Some((leader, entries)),
            Self::Request(request, entries) | Self::PerRole { followers: request, entries, .. } => {
                Some((request, entries))
            }
            Self::OfFollowers(request, entries) if !node.is_leader() => Some((request, entries)),
            Self::OfFollowers(..) | Self::Reads | Self::Nothing => None,
        }
    }
}

/// How W is configured: by a variable, by a request to the leader, or with each write.
#[derive(Debug, Clone, PartialEq)]
pub enum QuorumSetting {
    PerStart(String),
    ByRequest(RequestText),
    PerWrite,
}

/// Whether the nodes or labctl's proxies delay replication messages.
#[derive(Debug, Clone, PartialEq)]
pub enum Delays {
    Own {
        variables: (String, String),
        unit: DelayUnit,
    },
    /// The nodes have delays that labctl cannot set, or none.
    Fixed,
    Proxies,
}

/// The unit of the delay variables.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DelayUnit {
    Ms,
    S,
}

/// The default names of the role, follower list and port variables.
pub const NODE_VARIABLES: [&str; 3] = ["ROLE", "FOLLOWERS", "PORT"];
