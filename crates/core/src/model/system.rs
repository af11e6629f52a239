//! The identity, capabilities and failover behaviour of a system under test.

use serde::{Deserialize, Serialize};

use super::accepted::{accepts, one_of};

/// The system a run measured.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SystemFacts {
    /// The system's name.
    pub name: String,
    /// The version reported by the running system, or empty if it reports none.
    pub version: String,
    /// The features that the system supports.
    pub capabilities: Capabilities,
    /// Notes on the system's settings, shown in the report.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remarks: Vec<String>,
}

/// The features that a system supports. An analysis is skipped if it requires an unsupported feature.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capabilities {
    /// Whether the system records when each replication message was sent, received and acknowledged.
    pub trace: bool,
    /// Whether responses and dumps include the version assigned by the leader.
    pub versions: bool,
    /// Whether a node can be polled for a single key or for its message list.
    #[serde(default = "yes", skip_serializing_if = "bool::clone")]
    pub reads: bool,
    /// Whether the system injects delays itself, so that the delay of each write is known.
    pub own_delays: bool,
    /// How W is set.
    pub quorum: QuorumControl,
    /// Whether the system's own quorum setting counts the leader.
    pub counts_leader: bool,
    /// How labctl detects that replication has finished.
    pub settles: Settling,
    /// The state of a node after a crash and restart.
    pub restart: RestartState,
    /// Whether the system replicates a single ordered log, so that writes cannot arrive out of order.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ordered_log: bool,
    /// Whether the state is a single list of messages. Dumps then use each message's position as its key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub append_log: bool,
    /// Whether a follower acknowledges a write before making it visible to reads, for example because it waits for a
    /// majority to commit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub acks_unseen: bool,
    /// Whether the system acknowledges writes without waiting for any follower, regardless of W.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignores_quorum: bool,
}

/// The serde default for flags that are true when absent from older files.
pub const fn yes() -> bool {
    true
}

impl Capabilities {
    /// A store that can be read, and has no other capability. A driver declares only its differences from this.
    pub const BASIC: Self = Self { trace: false, versions: false, own_delays: false, ..Self::LABNODE };

    /// The capabilities of labnode, the reference implementation.
    pub const LABNODE: Self = Self {
        trace: true,
        versions: true,
        reads: true,
        own_delays: true,
        quorum: QuorumControl::PerStart,
        counts_leader: false,
        settles: Settling::Reported,
        restart: RestartState::Empty,
        ordered_log: false,
        append_log: false,
        acks_unseen: false,
        ignores_quorum: false,
    };
}

/// How a system's write quorum is configured.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QuorumControl {
    /// When its nodes start.
    PerStart,
    /// By a request to a running system.
    ByRequest,
    /// With each write.
    PerWrite,
    /// Not configurable: the quorum is always a majority.
    Majority,
}

accepts!(QuorumControl: one_of(&["per_start", "by_request", "per_write", "majority"]));

/// The side that opens the replication connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Dialer {
    /// The leader connects to each follower.
    Leader,
    /// Each follower connects to the leader.
    Follower,
    /// Every node connects to every other at a single, shared address. The leader replicates over the connection opened
    /// by the follower.
    #[serde(skip)]
    Both,
    /// Every node connects to every other at that node's advertised address. The leader replicates over a connection
    /// that it opened.
    #[serde(skip)]
    All,
    /// Every node connects to every other through one shared address list, and identifies itself in its first message.
    /// The proxy in front of each node uses that identity to select the link.
    #[serde(skip)]
    Mesh,
}

accepts!(Dialer: one_of(&["leader", "follower"]));

/// How labctl detects that replication has finished.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Settling {
    /// The system reports its in-flight messages.
    Reported,
    /// The dumps remain unchanged for a quiet period.
    Quiet,
}

accepts!(Settling: one_of(&["reported", "quiet"]));
accepts!(RestartState: one_of(&["empty", "durable", "resync"]));

/// The state of a node after a crash and restart.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RestartState {
    /// The node has no data.
    Empty,
    /// The node retains the writes that it acknowledged.
    Durable,
    /// The node fetches its data from the leader.
    Resync,
}

/// How a system replaces a failed leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailoverKind {
    /// Followers cannot be promoted. labctl only reads the most up-to-date follower.
    ReadBack,
    /// labctl promotes the most up-to-date follower.
    Promotion,
    /// The followers elect a new leader.
    Election,
    /// Any node accepts writes. labctl continues with the most up-to-date node.
    AnyNode,
}

/// A system's documented failover behaviour.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailoverFacts {
    /// How the system replaces a failed leader.
    pub kind: FailoverKind,
    /// The smallest W at which the system guarantees that no acknowledged write is lost, if there is one.
    pub none_lost_from: Option<u32>,
    /// The documented guarantee and the assumptions behind `none_lost_from`.
    pub documented: String,
}
