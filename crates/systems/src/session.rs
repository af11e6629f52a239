//! The client interface to a running cluster. The load generator and the recorder use only this interface, so they work
//! unchanged with every system and with the simulator.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::try_join_all;

use super::delays::Quiet;
use super::explained::Explained;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{
    ArrivalRow, ClockFacts, Endpoints, Key, Micros, NodeId, Packed, ReplicationRow, Role, StoreDump, Version, WriteId,
    WriteOutcome,
};
use labctl_text::without_controls;

/// A client for the nodes of one cluster. Requests to different nodes may run concurrently.
///
/// Only the first row is required. Every other method has a default.
///
/// | Capability | Methods |
/// |---|---|
/// | Any run | `write`, `read`, `dump`, `ready`, `in_flight`, `settle_limits`, `redirect` |
/// | Starts and restarts | `ready_limit`, `joined`, `prepare`, `warm_up`, `restarted`, `may_hold_earlier_data` |
/// | Reads | `reads_many`, `read_many`, `client_read`, `open_client`, `read_repair` |
/// | Limited access to the nodes | `can_read`, `can_dump`, `dumps_by_reads`, `quiet` |
/// | Traces | `trace`, `take_trace`, `compare_clock` |
/// | Failover | `position`, `promote`, `leads`, `write_to`, `leader_changes` |
/// | Probing and diagnosis | `write_at`, `explain`, `failure`, `version`, `notes` |
#[async_trait]
pub trait Session: Send + Sync {
    /// Sends one write to the leader and waits for the response or the session's timeout.
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer;

    /// Sends one write to `node`, like a client that mistakes it for the leader. Returns `None` if the session can only
    /// address writes to the leader.
    async fn write_at(&self, _node: NodeId, _write: &PlannedWrite) -> Option<WriteAnswer> {
        None
    }

    /// Reads a key from one node's local state. Returns `None` if the key is absent.
    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError>;

    /// Reads as a client of the workload does, at `clients.read_level`.
    async fn client_read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.read(node, key).await
    }

    /// Opens one client for a workload that includes reads. `None` if clients have no state, so that [`Self::write`] and
    /// [`Self::client_read`] are sufficient.
    fn open_client(&self) -> Option<Box<dyn ClientSession + '_>> {
        None
    }

    /// The interface for client-side read repair, if the system supports it.
    fn read_repair(&self) -> Option<&dyn ReadRepair> {
        None
    }

    /// Whether [`Self::read_many`] needs only one request for any number of keys.
    fn reads_many(&self) -> bool {
        false
    }

    /// Reads several keys from one node's local state. Results are in the order of `keys`, with `None` for absent keys.
    async fn read_many(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        try_join_all(keys.iter().map(|key| self.read(node, key))).await
    }

    /// Returns all keys and values stored on one node.
    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError>;

    /// Succeeds if the node accepts requests.
    async fn ready(&self, node: NodeId) -> Result<(), SessionError>;

    /// Succeeds if a node that is ready has also joined replication.
    async fn joined(&self, _node: NodeId) -> Result<(), SessionError> {
        Ok(())
    }

    /// Prepares the cluster for a run, for example by clearing old data or setting the quorum. Called after all nodes
    /// have joined and before the first write.
    async fn prepare(&self) -> Result<(), SessionError> {
        Ok(())
    }

    /// Opens connections to the leader in advance, so that write latency excludes connection setup. The default sends
    /// `connections` concurrent readiness checks.
    async fn warm_up(&self, connections: usize) -> Result<(), SessionError> {
        try_join_all((0..connections).map(|_| self.ready(NodeId::Leader))).await.map(drop)
    }

    /// Fetches the completed records of a node's trace, so that a long run does not overflow the node's buffer.
    /// [`trace`](Self::trace) later returns them together with the remaining records.
    async fn take_trace(&self, _node: NodeId) -> Result<(), SessionError> {
        Ok(())
    }

    /// Measures the clock offset of a node on another machine, if its trace uses that machine's clock.
    async fn compare_clock(&self, _node: NodeId) -> Result<(), SessionError> {
        Ok(())
    }

    /// Reapplies runtime settings to a node that has restarted and is ready.
    async fn restarted(&self, _node: NodeId) -> Result<(), SessionError> {
        Ok(())
    }

    /// Whether the system supports [`Self::read`].
    fn can_read(&self) -> bool {
        true
    }

    /// Whether the node supports [`Self::dump`].
    fn can_dump(&self, _node: NodeId) -> bool {
        true
    }

    /// Whether any node is dumped by reading its keys one at a time.
    fn dumps_by_reads(&self) -> bool {
        false
    }

    /// Whether [`Self::read`] uses the followers' dumps, because they do not serve the read request.
    fn reads_from_dumps(&self) -> bool {
        false
    }

    /// Whether nodes may contain data from an earlier run, because labctl does not start them or they manage their own
    /// files.
    fn may_hold_earlier_data(&self) -> bool {
        false
    }

    /// How long dumps must stay unchanged before replication counts as finished. `None` if [`Self::in_flight`] reports
    /// replication progress directly.
    fn quiet(&self) -> Option<Quiet> {
        None
    }

    /// Sends one request and returns its details for `labctl probe`. `None` if the system does not support this.
    async fn explain(&self, _step: ProbeStep<'_>) -> Option<Explained> {
        None
    }

    /// The fatal error that ended the session, if any. Nothing can be measured after such an error.
    fn failure(&self) -> Option<SessionError> {
        None
    }

    /// A node whose latest request ended in a server error or a broken connection, which its log may explain.
    fn failing_node(&self) -> Option<NodeId> {
        None
    }

    /// Reports replication that has not yet reached the followers.
    async fn in_flight(&self) -> Result<PendingCopies, SessionError>;

    /// How long newly started nodes may take to become ready.
    fn ready_limit(&self) -> Duration {
        Duration::from_secs(30)
    }

    /// Timeouts for waiting until replication has finished.
    fn settle_limits(&self) -> SettleLimits;

    /// Returns one node's trace of the run that began at `start_us` on the session's clock, or `None` if the system
    /// records no trace.
    async fn trace(&self, _node: NodeId, _start_us: Micros) -> Result<Option<Trace>, SessionError> {
        Ok(None)
    }

    /// A follower's replication position after the leader has failed; higher is more up to date. The default is the
    /// highest version that the follower stores.
    async fn position(&self, node: NodeId) -> Result<LogPosition, SessionError> {
        Ok(self.dump(node).await?.versions.into_values().max().unwrap_or(0).into())
    }

    /// Promotes a follower to leader. Supported only by systems whose failover labctl performs.
    async fn promote(&self, node: NodeId) -> Result<(), SessionError> {
        Err(SessionError::new(node, "promote", "this system does not support promoting a follower"))
    }

    /// Whether a node reports itself as the leader. Supported only by systems with leader election.
    async fn leads(&self, node: NodeId) -> Result<bool, SessionError> {
        Err(SessionError::new(node, "leader status", "this system has no leader election"))
    }

    /// Sends one write to the new leader after a failover. The node applies its current quorum, so a leader without
    /// followers acknowledges the write alone.
    async fn write_to(&self, node: NodeId, _key: &str, _value: &str) -> Result<(), SessionError> {
        Err(SessionError::new(node, "write", "this system does not support failover"))
    }

    /// Updates the node addresses, which may change when a node restarts.
    fn redirect(&self, endpoints: &Endpoints);

    /// The server's version, or an empty string if it reports none. Called once the server is ready.
    async fn version(&self) -> Result<String, SessionError> {
        Ok(String::new())
    }

    /// Leader changes observed since [`Self::prepare`]. Always empty for a system with a fixed leader.
    fn leader_changes(&self) -> Vec<LeaderChange> {
        Vec::new()
    }

    /// Diagnostic output to save at the end of a run, keyed by log name, such as `leader-info`.
    async fn notes(&self) -> BTreeMap<String, String> {
        BTreeMap::new()
    }
}

/// One sequential client. It reads at `clients.read_level` and may carry state, such as a causal token, between operations.
#[async_trait]
pub trait ClientSession: Send + Sync {
    /// Like [`Session::write`].
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer;

    /// Sends a read to `node`, which may consult other nodes if the read level requires it.
    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError>;
}

/// Client-side read repair.
#[async_trait]
pub trait ReadRepair: Sync {
    /// Stores `newest` on a follower, unless the follower already has a later version.
    async fn repair(&self, node: NodeId, key: &str, newest: &Found) -> Result<(), SessionError>;
}

/// A follower's position in the replication log. A greater position is more up to date.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct LogPosition {
    /// The log's generation, for systems in which a restarted leader begins a new log; otherwise 0.
    pub log: u32,
    /// The offset within that log.
    pub position: u64,
}

impl From<u64> for LogPosition {
    fn from(position: u64) -> Self {
        Self { log: 0, position }
    }
}

/// An observed change of leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderChange {
    /// When labctl noticed the change, on the session's clock.
    pub at_us: Micros,
    /// The new leader.
    pub leader: NodeId,
}

/// A write that the workload will send.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedWrite {
    /// The write's zero-based sequence number.
    pub id: WriteId,
    /// The key, which never needs percent-encoding.
    pub key: Key,
    /// The value, unique to this write.
    pub value: String,
}

/// The result of one write as observed by the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WriteAnswer {
    /// Whether the write succeeded, failed or has an unknown outcome.
    pub outcome: WriteOutcome,
    /// The HTTP status, if there was an HTTP response.
    pub http_status: Option<u16>,
    /// The version that the leader assigned, if it reported one.
    pub version: Option<Version>,
    /// The number of acknowledgements that the leader reported.
    pub acks: Option<u32>,
    /// The error message, unless the write succeeded.
    pub error: Option<String>,
    /// When the response was complete, on the session's clock. `None` means when [`Session::write`] returned.
    pub answered_us: Option<Micros>,
}

impl WriteAnswer {
    /// An acknowledged write.
    pub const fn ok() -> Self {
        Self { outcome: WriteOutcome::Ok, http_status: None, version: None, acks: None, error: None, answered_us: None }
    }

    /// A write that was rejected or did not reach its quorum.
    pub fn failed(error: impl Into<String>) -> Self {
        Self { outcome: WriteOutcome::Failed, ..Self::none(error) }
    }

    /// A write with an unknown outcome: it may or may not have been applied.
    pub fn none(error: impl Into<String>) -> Self {
        Self { outcome: WriteOutcome::Unknown, error: Some(without_controls(&error.into())), ..Self::ok() }
    }
}

/// A request for [`Session::explain`].
#[derive(Debug, Clone, Copy)]
pub enum ProbeStep<'a> {
    /// A readiness check.
    Ready(NodeId),
    /// A write to the leader.
    Write(&'a PlannedWrite),
    /// A write whose response is awaited for this long, or for the usual time if that is longer.
    PatientWrite(&'a PlannedWrite, Duration),
    /// A read of a key.
    Read(NodeId, &'a str),
    Dump(NodeId),
}

/// The value that a node stores for one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    pub value: String,
    /// The version of the write that stored the value, if the system reports versions.
    pub version: Option<Version>,
}

/// Builds a node's dump. `versions` is empty if the system reports none.
pub(super) fn store_dump(node: NodeId, store: BTreeMap<String, String>, versions: BTreeMap<String, u64>) -> StoreDump {
    let role = if node.is_leader() { Role::Leader } else { Role::Follower };
    let store = store.into_iter().map(|(key, value)| (key.into(), value.into())).collect_btree();
    let versions = versions.into_iter().map(|(key, version)| (key.into(), version)).collect_btree();
    StoreDump { node: node.to_string(), role, store, versions }
}

/// Replication that has not yet reached the followers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PendingCopies {
    /// The number of replication messages in flight to reachable followers.
    pub copies: u64,
    /// The names of followers that are behind and do not respond.
    pub unreachable: BTreeSet<String>,
}

/// Timeouts for waiting until replication has finished.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SettleLimits {
    /// The longest expected interval between the completion of two replication messages.
    pub step: Duration,
    /// How long the leader takes to detect a recovered node. `None` if it never checks.
    pub notice: Option<Duration>,
}

/// One node's record of a run. Times are microseconds since the start of the run, on labctl's clock.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Trace {
    /// Replication messages that the node sent, sorted by write and then by follower.
    pub copies: Packed<ReplicationRow>,
    /// Replication messages that the node received, in arrival order.
    pub arrivals: Packed<ArrivalRow>,
    /// The accuracy of the timestamps. `None` unless [`Session::compare_clock`] was called.
    pub clock: Option<ClockFacts>,
    /// The number of records lost because the trace buffer was full.
    pub dropped: u64,
    /// The operating system resource that the node exhausted, if any.
    pub exhausted: Option<String>,
}

/// A failed request to a node.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{node}: {question}: {reason}")]
pub struct SessionError {
    /// The node that the request was sent to.
    pub node: NodeId,
    /// The request, such as `GET /health`.
    pub question: String,
    /// Why the request failed.
    pub reason: String,
    /// Whether the error is permanent, such as a missing password, so that retrying is pointless.
    pub is_lasting: bool,
}

impl SessionError {
    /// Creates a transient error, such as a refused connection to a node that is still starting.
    pub fn new(node: NodeId, question: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { node, question: question.into(), reason: without_controls(&reason.into()), is_lasting: false }
    }

    /// Marks the error as permanent.
    #[must_use]
    pub fn lasting(self) -> Self {
        Self { is_lasting: true, ..self }
    }
}
