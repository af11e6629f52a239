//! The client interface to labnode, and its in-process implementation. Real and simulated sessions differ only in their
//! [`Client`].

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use labctl_network::clock::Clock;
use labnode::api;
use labnode::leader::Write;
use labnode::node::Node;
use labnode::store::Store;
use labnode::wire::{
    ErrorBody, FollowerRecord, Health, LeaderRecord, PutDone, Replicate, StoreDump, TraceDump, TraceQuery, Value,
};

use crate::session::{PlannedWrite, SessionError, WriteAnswer};
use labctl_core::model::{Endpoints, NodeId, Version};

/// How long the client keeps waiting for a response after the leader's write timeout has expired.
pub const ANSWER_MARGIN: Duration = Duration::from_secs(5);

/// The timeout for a read.
pub const READ_LIMIT: Duration = Duration::from_secs(5);

/// The latency in virtual time of a write that waits for no follower, or that has no delay in a run with faults. Without
/// it, the whole workload would happen in one instant, and no fault could start between two writes.
pub const SHORTEST_WRITE: Duration = Duration::from_micros(1);

/// A client of one cluster's nodes.
pub trait Client: Clone + Send + Sync + 'static {
    /// Sends one write to the leader and waits for the response or the client's timeout.
    fn put(&self, write: &PlannedWrite) -> impl Future<Output = WriteAnswer> + Send;

    /// Sends one write to any node. Returns `None` if the client can only write to the leader.
    fn put_at(&self, _node: NodeId, _write: &PlannedWrite) -> impl Future<Output = Option<WriteAnswer>> + Send {
        std::future::ready(None)
    }

    /// `GET /kv/{key}`. `None` if the node does not have the key.
    fn value(&self, node: NodeId, key: &str) -> impl Future<Output = Result<Option<Value>, SessionError>> + Send;

    /// `POST /replicate/{key}`, used for read repair.
    fn replicate(
        &self,
        node: NodeId,
        _key: &str,
        _body: &Replicate,
    ) -> impl Future<Output = Result<(), SessionError>> + Send {
        std::future::ready(Err(SessionError::new(node, "read repair", "not supported by this client")))
    }

    /// `GET /health`.
    fn health(&self, node: NodeId) -> impl Future<Output = Result<Health, SessionError>> + Send;

    /// `GET /debug/store`.
    fn store(&self, node: NodeId) -> impl Future<Output = Result<StoreDump, SessionError>> + Send;

    /// `GET /debug/trace` on the leader.
    fn leader_trace(
        &self,
        query: TraceQuery,
    ) -> impl Future<Output = Result<TraceDump<LeaderRecord>, SessionError>> + Send;

    /// `GET /debug/trace` on a follower.
    fn follower_trace(
        &self,
        node: NodeId,
        query: TraceQuery,
    ) -> impl Future<Output = Result<TraceDump<FollowerRecord>, SessionError>> + Send;

    /// Opens write connections to the leader in advance. In-process clients need none.
    fn open_for_writes(&self, _connections: usize) -> impl Future<Output = Result<(), SessionError>> + Send {
        std::future::ready(Ok(()))
    }

    /// Updates the node addresses. In-process nodes have none.
    fn redirect(&self, _endpoints: &Endpoints) {}
}

/// The error for a failed `GET` request.
pub fn unanswered(node: NodeId, path: &str, reason: impl Into<String>) -> SessionError {
    SessionError::new(node, format!("GET {path}"), reason)
}

/// Interprets the response to a `PUT`.
pub(super) fn from_response(status: u16, body: &[u8]) -> WriteAnswer {
    if status == 200 {
        return match serde_json::from_slice(body) {
            Ok(accepted) => acknowledged(status, &accepted),
            Err(error) => {
                WriteAnswer { http_status: Some(status), ..WriteAnswer::none(format!("malformed response: {error}")) }
            }
        };
    }
    match serde_json::from_slice(body) {
        Ok(error) => rejected(status, &error),
        Err(_) => WriteAnswer { http_status: Some(status), ..WriteAnswer::failed(format!("status {status}")) },
    }
}

fn acknowledged(status: u16, acknowledged: &PutDone) -> WriteAnswer {
    WriteAnswer {
        http_status: Some(status),
        version: Some(Version::new(acknowledged.version)),
        acks: Some(acknowledged.acks),
        ..WriteAnswer::ok()
    }
}

fn rejected(status: u16, error: &ErrorBody) -> WriteAnswer {
    WriteAnswer {
        http_status: Some(status),
        version: error.version.map(Version::new),
        acks: error.acks,
        ..WriteAnswer::failed(format!("{}: {}", error.error, error.message))
    }
}

/// Calls in-process nodes directly, bypassing HTTP. Clones share the nodes.
#[derive(Debug, Clone)]
pub struct DirectClient {
    nodes: Arc<BTreeMap<NodeId, Node>>,
    clock: Clock,
    write_limit: Duration,
}

impl DirectClient {
    /// Creates a client. `write_limit` is the leader's write timeout, measured on `clock`.
    pub fn new(nodes: BTreeMap<NodeId, Node>, clock: Clock, write_limit: Duration) -> Self {
        Self { nodes: Arc::new(nodes), clock, write_limit: write_limit + ANSWER_MARGIN }
    }

    fn node(&self, name: NodeId, path: &str) -> Result<&Node, SessionError> {
        self.nodes.get(&name).ok_or_else(|| unanswered(name, path, "there is no such node"))
    }
}

/// Builds the response to `query`. `first` is the sequence number of the first record.
fn trace_dump<R>(node: &Node, query: TraceQuery, (first, records): (u64, Vec<R>)) -> TraceDump<R> {
    let config = node.config();
    TraceDump {
        node: config.name.clone(),
        role: config.role,
        now_us: node.clock().now_us(),
        dropped: first - query.from,
        next: first + records.len() as u64,
        records,
    }
}

fn store_dump(node: &Node, store: &Store) -> StoreDump {
    let entries = store.snapshot();
    let (name, role) = (node.config().name.clone(), node.config().role);
    StoreDump {
        node: name,
        role,
        // `collect` fills the nodes of a tree, whereas insertion in order leaves them half empty.
        versions: entries.iter().map(|entry| (Arc::clone(&entry.key).into(), entry.version)).collect(),
        store: entries.into_iter().map(|entry| (entry.key.into(), entry.value.into())).collect(),
    }
}

impl Client for DirectClient {
    async fn put(&self, write: &PlannedWrite) -> WriteAnswer {
        let Some(Node::Leader(leader)) = self.nodes.get(&NodeId::Leader) else {
            return WriteAnswer::none("there is no leader");
        };
        let started_us = self.clock.now_us();
        let write = Write { key: write.key.to_string(), value: write.value.clone(), id: Some(write.id.get()) };
        match self.clock.timeout(self.write_limit, leader.put(write, started_us)).await {
            Ok(Ok(accepted)) => {
                if accepted.acks == 0 && self.clock.now_us() == started_us {
                    self.clock.sleep(SHORTEST_WRITE).await;
                }
                acknowledged(200, &accepted)
            }
            Ok(Err(error)) => {
                let (status, body) = api::quorum_refusal(error);
                rejected(status.as_u16(), &body)
            }
            Err(_elapsed) => WriteAnswer::none("the request timed out"),
        }
    }

    async fn value(&self, node: NodeId, key: &str) -> Result<Option<Value>, SessionError> {
        let node = self.node(node, "/kv")?;
        let role = node.config().role;
        Ok(node.store().get(key).map(|entry| Value {
            key: key.to_owned(),
            value: entry.value.to_string(),
            version: entry.version,
            role,
        }))
    }

    async fn replicate(&self, node: NodeId, key: &str, body: &Replicate) -> Result<(), SessionError> {
        let Some(Node::Follower(follower)) = self.nodes.get(&node) else {
            return Err(SessionError::new(node, "read repair", "the node is not a follower"));
        };
        follower.replicate(None, key, body);
        Ok(())
    }

    async fn health(&self, node: NodeId) -> Result<Health, SessionError> {
        Ok(self.node(node, "/health")?.health())
    }

    async fn store(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let node = self.node(node, "/debug/store")?;
        Ok(store_dump(node, node.store()))
    }

    async fn leader_trace(&self, query: TraceQuery) -> Result<TraceDump<LeaderRecord>, SessionError> {
        match self.node(NodeId::Leader, "/debug/trace")? {
            node @ Node::Leader(leader) => {
                let end = if query.ended { leader.trace().first_pending(query.from) } else { u64::MAX };
                Ok(trace_dump(node, query, leader.records(query.from, end, usize::MAX)))
            }
            Node::Follower(_) => Err(unanswered(NodeId::Leader, "/debug/trace", "the node is a follower")),
        }
    }

    async fn follower_trace(&self, node: NodeId, query: TraceQuery) -> Result<TraceDump<FollowerRecord>, SessionError> {
        match self.node(node, "/debug/trace")? {
            found @ Node::Follower(follower) => {
                Ok(trace_dump(found, query, follower.records(query.from, u64::MAX, usize::MAX)))
            }
            Node::Leader(_) => Err(unanswered(node, "/debug/trace", "the node is a leader")),
        }
    }
}
