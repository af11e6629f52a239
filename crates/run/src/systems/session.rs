//! How labctl talks to a running system. The load and the recording need nothing else, so they
//! are the same for every system and in the simulation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::{BoxFuture, try_join_all};
use futures_util::{FutureExt, TryFutureExt};

use super::delays::Quiet;
use super::explained::Explained;
use labctl_core::model::{
    ArrivalRow, ClockFacts, Endpoints, Key, Micros, NodeId, Packed, ReplicationRow, Role, StoreDump, Version, WriteId,
    WriteOutcome,
};

/// What a node answers, or why it does not.
pub(super) type SessionFuture<'a, T> = BoxFuture<'a, Result<T, SessionError>>;

/// A session with the nodes of one cluster. Questions about different nodes may be asked at once.
pub trait Session: Send + Sync {
    /// Sends one write to the leader and waits for its answer, or for the session's own deadline.
    fn write<'a>(&'a self, write: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer>;

    /// Sends one write to any node, as a client could who takes it for the leader. `None` of a system whose leader alone can be
    /// written to.
    fn write_at<'a>(&'a self, _node: NodeId, _write: &'a PlannedWrite) -> BoxFuture<'a, Option<WriteAnswer>> {
        async { None }.boxed()
    }

    /// Reads a key from one node's own memory. `None` if the node does not have it.
    fn read<'a>(&'a self, node: NodeId, key: &'a str) -> SessionFuture<'a, Option<Found>>;

    /// Whether [`Self::read_many`] takes one request, however many keys it reads.
    fn reads_many(&self) -> bool {
        false
    }

    /// Reads keys from one node's own memory at one time; the answers are in the order of the keys. `None` if the node
    /// does not have one.
    fn read_many<'a>(&'a self, node: NodeId, keys: &'a [&'a str]) -> SessionFuture<'a, Vec<Option<Found>>> {
        try_join_all(keys.iter().map(|key| self.read(node, key))).boxed()
    }

    /// Whether a node holds a write, by a read, or by a dump where nothing can be read.
    fn holds<'a>(&'a self, node: NodeId, write: &'a PlannedWrite) -> BoxFuture<'a, Result<bool, SessionError>> {
        let holds = async move {
            if let Ok(found) = self.read(node, &write.key).await {
                return Ok(found.is_some_and(|found| found.value == write.value));
            }
            Ok(self.dump(node).await?.store.values().any(|value| *value == write.value))
        };
        holds.boxed()
    }

    /// Everything one node holds.
    fn dump(&self, node: NodeId) -> SessionFuture<'_, StoreDump>;

    /// Whether a node takes requests; an error says why not.
    fn ready(&self, node: NodeId) -> SessionFuture<'_, ()>;

    /// Whether a node that takes requests also takes part in replication; an error says why not.
    fn joined(&self, _node: NodeId) -> SessionFuture<'_, ()> {
        async { Ok(()) }.boxed()
    }

    /// Gets the system ready for a run, once all its nodes take part in replication and before any write: empties one
    /// that runs already, or sets its quorum by a request.
    fn prepare(&self) -> SessionFuture<'_, ()> {
        async { Ok(()) }.boxed()
    }

    /// Opens as many connections to the leader as the load will use, so that no write pays for one. Left as it is, this asks
    /// the leader that many times at once whether it takes requests.
    fn warm_up(&self, connections: usize) -> SessionFuture<'_, ()> {
        try_join_all((0..connections).map(|_| self.ready(NodeId::Leader))).map_ok(drop).boxed()
    }

    /// Takes over what has ended of a node's trace, so that a load may be longer than the trace. [`trace`](Self::trace) returns it
    /// with the rest. Left as it is, there is nothing to take.
    fn take_trace(&self, _node: NodeId) -> SessionFuture<'_, ()> {
        async { Ok(()) }.boxed()
    }

    /// Compares the clock of a node on another machine with ours, if its trace has times by that clock.
    fn compare_clock(&self, _node: NodeId) -> SessionFuture<'_, ()> {
        async { Ok(()) }.boxed()
    }

    /// Tells a node that was started again, and takes requests, what it was told by requests before the load.
    fn restarted(&self, _node: NodeId) -> SessionFuture<'_, ()> {
        async { Ok(()) }.boxed()
    }

    /// Whether a node can be dumped at all.
    fn can_dump(&self, _node: NodeId) -> bool {
        true
    }

    /// Whether some dump is made of reads.
    fn dumps_by_reads(&self) -> bool {
        false
    }

    /// Whether nodes may still hold what an earlier run wrote: they ran already, or keep files of their own.
    fn may_hold_earlier_data(&self) -> bool {
        false
    }

    /// How long dumps must stay equal until the run counts as settled. `None` if [`Self::in_flight`] tells.
    fn quiet(&self) -> Option<Quiet> {
        None
    }

    /// One request taken apart. `None` if the system cannot.
    fn explain<'a>(&'a self, _step: ProbeStep<'a>) -> BoxFuture<'a, Option<Explained>> {
        async { None }.boxed()
    }

    /// What has ended the session for good: nothing more can be measured. `None` while it works.
    fn failure(&self) -> Option<SessionError> {
        None
    }

    /// What may still change a follower.
    fn in_flight(&self) -> SessionFuture<'_, PendingCopies>;

    /// How long the nodes of a started cluster may take until they answer.
    fn ready_limit(&self) -> Duration {
        Duration::from_secs(30)
    }

    /// How long the system may take to settle.
    fn settle_limits(&self) -> SettleLimits;

    /// What one node recorded of the run that began at `start_us` on the session's clock. `None`
    /// if the system keeps no trace.
    fn trace(&self, _node: NodeId, _start_us: Micros) -> SessionFuture<'_, Option<Trace>> {
        async { Ok(None) }.boxed()
    }

    /// Replication position after the leader's death. The highest is the most up to date. Left as it is, the newest version
    /// that the follower holds.
    fn position(&self, node: NodeId) -> SessionFuture<'_, LogPosition> {
        let newest = async move { Ok(self.dump(node).await?.versions.into_values().max().unwrap_or(0).into()) };
        newest.boxed()
    }

    /// Makes a follower the leader. Only of a system whose followers labctl promotes.
    fn promote(&self, node: NodeId) -> SessionFuture<'_, ()> {
        async move { Err(SessionError::new(node, "promote", "its system promotes no follower")) }.boxed()
    }

    /// Whether a node says that it leads. Only of a system that elects its leader.
    fn leads(&self, node: NodeId) -> SessionFuture<'_, bool> {
        async move { Err(SessionError::new(node, "who leads", "its system elects no leader")) }.boxed()
    }

    /// Sends one write to a node that has become the leader, to be acknowledged as that node now does: by itself where
    /// it has no followers yet.
    fn write_to<'a>(&'a self, node: NodeId, _key: &'a str, _value: &'a str) -> SessionFuture<'a, ()> {
        async move { Err(SessionError::new(node, "write", "its system has no leader but the first")) }.boxed()
    }

    /// Finds the nodes here from now on: one that was started again may have moved.
    fn redirect(&self, endpoints: &Endpoints);

    /// The version of the running server, asked once it is ready; empty if it tells none.
    fn version(&self) -> SessionFuture<'_, String> {
        async { Ok(String::new()) }.boxed()
    }

    /// When another node became the leader since [`Self::prepare`], on the session's clock. Empty of a system whose
    /// leader stays the same.
    fn leader_changes(&self) -> Vec<LeaderChange> {
        Vec::new()
    }

    /// What the system says of itself at the end of a run, by the name of a log (`leader-info`).
    fn notes(&self) -> BoxFuture<'_, BTreeMap<String, String>> {
        async { BTreeMap::new() }.boxed()
    }
}

/// How much a follower has of what its leader replicated: greater of one that is more advanced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct LogPosition {
    /// The number of the log, where a leader that is started again begins a new one; otherwise 0.
    pub log: u32,
    /// How far it has come in that log.
    pub position: u64,
}

impl From<u64> for LogPosition {
    fn from(position: u64) -> Self {
        Self { log: 0, position }
    }
}

/// Another node became the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderChange {
    /// When labctl noticed it, on the session's clock.
    pub at_us: Micros,
    /// The new leader.
    pub leader: NodeId,
}

/// One write to come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedWrite {
    /// Its number, from 0.
    pub id: WriteId,
    /// The key; needs no percent-encoding.
    pub key: Key,
    /// The value, unique to this write.
    pub value: String,
}

/// What became of one write, as far as its client can know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WriteAnswer {
    /// How it ended.
    pub outcome: WriteOutcome,
    /// The HTTP status of the answer, if one came.
    pub http_status: Option<u16>,
    /// The leader's number, if it said so.
    pub version: Option<Version>,
    /// Acknowledgements the leader counted.
    pub acks: Option<u32>,
    /// What went wrong.
    pub error: Option<String>,
    /// When the answer was complete, on the session's clock. `None`: when [`Session::write`] returns.
    pub answered_us: Option<Micros>,
}

impl WriteAnswer {
    /// The write is acknowledged.
    #[must_use]
    pub const fn ok() -> Self {
        Self { outcome: WriteOutcome::Ok, http_status: None, version: None, acks: None, error: None, answered_us: None }
    }

    /// It was refused, or missed its quorum.
    #[must_use]
    pub fn failed(error: impl Into<String>) -> Self {
        Self { outcome: WriteOutcome::Failed, ..Self::none(error) }
    }

    /// No answer: the write may or may not have been applied.
    #[must_use]
    pub fn none(error: impl Into<String>) -> Self {
        Self { outcome: WriteOutcome::Unknown, error: Some(error.into()), ..Self::ok() }
    }
}

/// A request that can be explained.
#[derive(Debug, Clone, Copy)]
pub enum ProbeStep<'a> {
    /// Whether a node takes requests.
    Ready(NodeId),
    /// A write to the leader.
    Write(&'a PlannedWrite),
    /// A read of a key.
    Read(NodeId, &'a str),
    Dump(NodeId),
}

/// What a node holds for one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    pub value: String,
    /// The leader's number of the write it is from, if the system tells it.
    pub version: Option<Version>,
}

/// The dump of a node that holds these values by key, and these versions if it tells any.
pub(super) fn store_dump(node: NodeId, store: BTreeMap<String, String>, versions: BTreeMap<String, u64>) -> StoreDump {
    let role = if node.is_leader() { Role::Leader } else { Role::Follower };
    StoreDump { node: node.to_string(), role, store, versions }
}

/// What may still change a follower.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PendingCopies {
    /// Copies under way to followers that can be reached.
    pub copies: u64,
    /// Names of followers that lack something and do not answer.
    pub unreachable: BTreeSet<String>,
}

/// How long a system may take to settle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SettleLimits {
    /// The longest it takes from one copy's end to the next.
    pub step: Duration,
    /// How long it takes to notice that a node is back. `None` if it does not look.
    pub notice: Option<Duration>,
}

/// What one node recorded of a run. Times are microseconds from the run's start on labctl's clock.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Trace {
    /// Copies that the node sent, by write, then follower.
    pub copies: Packed<ReplicationRow>,
    /// Copies that arrived at the node, in their order.
    pub arrivals: Packed<ArrivalRow>,
    /// How exact its times are. `None` unless its clock was compared, see [`Session::compare_clock`].
    pub clock: Option<ClockFacts>,
    /// Records that it had to forget.
    pub dropped: u64,
    /// The limit of its machine that it met.
    pub exhausted: Option<String>,
}

/// Why a node could not be asked.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{node}: {question}: {reason}")]
pub struct SessionError {
    /// Which node.
    pub node: NodeId,
    /// What was asked, e.g. `GET /health`.
    pub question: String,
    /// What came instead.
    pub reason: String,
    /// Whether waiting cannot mend it, as where a password is wanted.
    pub is_lasting: bool,
}

impl SessionError {
    /// An error that may pass, as of a node that does not listen yet.
    #[must_use]
    pub fn new(node: NodeId, question: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { node, question: question.into(), reason: reason.into(), is_lasting: false }
    }

    /// The same error as one that waiting cannot mend.
    #[must_use]
    pub fn lasting(self) -> Self {
        Self { is_lasting: true, ..self }
    }
}
