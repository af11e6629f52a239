//! The JSON bodies exchanged by nodes and clients.
//!
//! These types are a public interface. Renaming a field requires a new schema version.

use std::borrow::Cow;

pub use labctl_network::replication::{Outcome, StoreDump};
use serde::{Deserialize, Serialize};

pub use crate::config::Role;

/// The header that carries the client's write ID. Without it, the leader uses the version as the ID.
pub const WRITE_ID_HEADER: &str = "x-write-id";

/// The header of a replication request that identifies the leader's process. A restarted leader assigns versions from 1
/// again, so followers compare versions only between writes of the same process.
pub const LEADER_ID_HEADER: &str = "x-leader-id";

/// The response to `GET /health`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Health {
    /// Always true, because any node that responds is considered healthy.
    pub ok: bool,
    /// The node's role.
    pub role: Role,
    /// `NODE_NAME`.
    pub node: String,
    /// The number of acknowledgements that a write requires.
    pub write_quorum: u32,
    /// Base URLs of the followers, in index order; empty on a follower.
    pub followers: Vec<String>,
    /// The number of unfinished replications, plus catch-up entries for reachable followers. It is 0 on a follower.
    pub in_flight: u64,
    /// The followers that need catch-up but do not respond. The list is empty on a follower or if catch-up is disabled.
    #[serde(default)]
    pub unreachable: Vec<String>,
    /// The node's first resource exhaustion error, if any; see [`labctl_network::limits`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exhausted: Option<String>,
    /// The node's start time on its own clock. A change indicates a restart.
    pub started_us: u64,
    /// The time of the response on the node's [clock](labctl_network::clock::Clock).
    pub now_us: u64,
}

/// The response to `GET /kv/{key}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Value {
    /// The requested key.
    pub key: String,
    /// The stored value, which may be stale on a follower.
    pub value: String,
    /// The version of the stored value.
    pub version: u64,
    /// The role of the responding node.
    pub role: Role,
}

/// Body of `PUT /kv/{key}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Put {
    /// The value to store.
    pub value: String,
}

/// The 200 response to `PUT /kv/{key}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutDone {
    /// Always `ok`.
    pub status: String,
    /// The key written.
    pub key: String,
    /// The value written.
    pub value: String,
    /// The version assigned by the leader. Versions are consecutive and start at 1.
    pub version: u64,
    /// The number of acknowledgements received before the response was sent.
    pub acks: u32,
    /// The number of acknowledgements required.
    pub required: u32,
}

/// The body of every error response. `acks` and `required` are present if a quorum was missed (503 or 504).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorBody {
    /// A `snake_case` code that programs may match on.
    pub error: String,
    /// A human-readable description of the error.
    pub message: String,
    /// The number of acknowledgements received.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acks: Option<u32>,
    /// The number of acknowledgements required.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub required: Option<u32>,
    /// The version of the failed write, which stays applied on the leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
}

/// Body of `POST /replicate/{key}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replicate {
    /// The value to store.
    pub value: String,
    /// The version assigned by the leader. If it is absent, the follower increments the key's stored version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// Marks a catch-up message. The follower applies it only if it is newer than the stored version, regardless of the
    /// replication order.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub catch_up: bool,
}

/// The 200 response to `POST /replicate/{key}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replicated {
    /// False if the follower ignored the write because it was not newer than the stored version.
    pub applied: bool,
    /// The version the follower now holds.
    pub version: u64,
    /// The follower's start time on its own clock (optional). A change means that it restarted with an empty store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_us: Option<u64>,
}

/// Body of `POST /replicate`: a batch of replication messages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicateBatch<'a> {
    /// The messages, in the order in which the follower applies them.
    #[serde(borrow)]
    pub copies: Vec<ReplicateCopy<'a>>,
}

/// One message of a batch: the fields of [`Replicate`] plus the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplicateCopy<'a> {
    /// The key.
    #[serde(borrow)]
    pub key: Cow<'a, str>,
    /// The value to store.
    #[serde(borrow)]
    pub value: Cow<'a, str>,
    /// See [`Replicate::version`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// See [`Replicate::catch_up`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub catch_up: bool,
}

/// The 200 response to `POST /replicate`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchReplicated {
    /// One result per message, in request order.
    pub answers: Vec<CopyAnswer>,
    /// See [`Replicated::started_us`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_us: Option<u64>,
}

/// The result of one message in a batch. It contains `applied` and `version` on success (see [`Replicated`]), or
/// `error` and `message` on failure (see [`ErrorBody`]).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyAnswer {
    /// See [`Replicated::applied`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<bool>,
    /// The version the follower now holds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// The error code, if the follower rejected the message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// A human-readable description of the error.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// A record in the leader's trace, describing the replication of one write to one follower.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderRecord {
    /// The client's `x-write-id`, or the version if the header was absent.
    pub write: u64,
    /// The version assigned by the leader.
    pub version: u64,
    /// The key written.
    pub key: String,
    /// Index into `followers`, from 0.
    pub follower: u32,
    /// The injected write delay, in microseconds.
    pub delay_us: u64,
    /// The injected acknowledgement delay, in microseconds. It is omitted if zero.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub ack_delay_us: u64,
    /// The time at which the request was passed to the transport after its delay, if it has been sent.
    pub sent_us: Option<u64>,
    /// The time at which the acknowledgement arrived, if any.
    pub acked_us: Option<u64>,
    /// The status of the replication.
    pub outcome: Outcome,
}

/// A record in a follower's trace, describing one received write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowerRecord {
    /// The version assigned by the leader.
    pub version: u64,
    /// The key written.
    pub key: String,
    /// See [`Replicated::applied`].
    pub applied: bool,
    /// Whether the write was part of a catch-up pass.
    #[serde(default)]
    pub catch_up: bool,
    /// The arrival time on the follower's clock.
    pub at_us: u64,
}

/// The query parameters of `GET /debug/trace`. By default, all retained records are returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct TraceQuery {
    /// The sequence number of the first record to return. Records are numbered from 0 in creation order.
    #[serde(default)]
    pub from: u64,
    /// Whether to stop before the first pending replication, so that all returned records are final.
    #[serde(default)]
    pub ended: bool,
}

impl TraceQuery {
    /// Returns the request path with its query string.
    pub fn path(self) -> String {
        format!("/debug/trace?from={}&ended={}", self.from, self.ended)
    }
}

/// The response to `GET /debug/trace`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceDump<R> {
    /// `NODE_NAME`.
    pub node: String,
    /// The node's role, which determines the record type.
    pub role: Role,
    /// The time of the response, on the same clock as the records.
    pub now_us: u64,
    /// The number of requested records that were evicted because the trace was full.
    pub dropped: u64,
    /// The value of `from` with which to continue reading.
    #[serde(default)]
    pub next: u64,
    /// The records, in creation order.
    pub records: Vec<R>,
}
