//! Fault injection in virtual time.

mod breakable;
mod link_state;
#[cfg(test)]
mod tests;
mod transport;

use std::sync::{Arc, RwLock};
use std::time::Duration;

use async_trait::async_trait;

use labctl_network::clock::Clock;
use labnode::wire::{FollowerRecord, Health, LeaderRecord, Replicate, StoreDump, TraceDump, TraceQuery, Value};

use self::breakable::BreakableCluster;
use self::link_state::{NodeLink, Refused};
use super::cluster::SimSpec;
use super::error::SimError;
use super::virtual_time::in_virtual_time;
use crate::load::Injector;
use labctl_clusters::ClusterError;
use labctl_core::config::FaultAction;
use labctl_core::model::{NodeAction, NodeId, WriteOutcome, ignore_poison};
use labctl_systems::labnode::{
    ANSWER_MARGIN, Client, DirectClient, LabSession, READ_LIMIT, SHORTEST_WRITE, unanswered,
};
use labctl_systems::{PlannedWrite, Session, SessionError, WriteAnswer};

/// A simulated cluster that accepts individual requests and faults.
pub struct SimulatedNodes {
    session: LabSession<BreakableClient>,
    cluster: BreakableCluster,
    /// Shares its state with the session's client.
    client: BreakableClient,
    clock: Clock,
}

impl SimulatedNodes {
    pub(super) fn new(spec: &SimSpec, clock: Clock) -> Result<Self, SimError> {
        let cluster = BreakableCluster::new(spec, clock)?;
        let client = BreakableClient::new(&cluster, spec, clock);
        Ok(Self { session: LabSession::new(client.clone(), &spec.experiment, clock), cluster, client, clock })
    }

    /// Starts the nodes and runs `ask` against the cluster.
    ///
    /// # Errors
    /// Fails if a node rejects its configuration.
    pub fn ask<T>(spec: &SimSpec, ask: impl AsyncFnOnce(&Self) -> T) -> Result<T, SimError> {
        in_virtual_time(async |clock| Ok(ask(&Self::new(spec, clock)?).await))?
    }

    /// The session for sending requests to the nodes.
    pub fn session(&self) -> &dyn Session {
        &self.session
    }

    /// The clock of all nodes.
    pub const fn clock(&self) -> Clock {
        self.clock
    }

    /// Applies a fault action to a node, and redirects the client to a restarted node.
    ///
    /// # Errors
    /// Fails if the node does not exist.
    pub fn apply(&self, node: NodeId, act: NodeAction) -> Result<(), SimError> {
        self.cluster.apply(node, act)?;
        self.client.replace(self.cluster.client());
        Ok(())
    }
}

#[async_trait]
impl Injector for SimulatedNodes {
    async fn inject(&self, action: &FaultAction) -> Result<(), ClusterError> {
        Ok(action.acts.iter().try_for_each(|act| self.apply(action.node, *act))?)
    }
}

/// A client whose reads and writes are subject to faults. Dumps and trace requests bypass faults, because the caller
/// already skips unreachable nodes. Clones share their state.
#[derive(Debug, Clone)]
struct BreakableClient {
    inner: Arc<RwLock<DirectClient>>,
    link: NodeLink,
    followers: Vec<NodeLink>,
    clock: Clock,
    write_limit: Duration,
}

impl BreakableClient {
    fn new(cluster: &BreakableCluster, spec: &SimSpec, clock: Clock) -> Self {
        Self {
            inner: Arc::new(RwLock::new(cluster.client())),
            link: cluster.leader_link.clone(),
            followers: cluster.links.clone(),
            clock,
            write_limit: spec.experiment.network.global_request_timeout_s.duration() + ANSWER_MARGIN,
        }
    }

    /// Redirects this client and all its clones after a node has restarted.
    fn replace(&self, inner: DirectClient) {
        *ignore_poison(self.inner.write()) = inner;
    }

    fn inner(&self) -> DirectClient {
        ignore_poison(self.inner.read()).clone()
    }

    fn link_to(&self, node: NodeId) -> Option<&NodeLink> {
        node.follower_index().map_or(Some(&self.link), |index| self.followers.get(index))
    }

    /// Waits until `node` can serve a client's request.
    async fn reach(&self, node: NodeId) -> Result<(), String> {
        let Some(link) = self.link_to(node) else { return Ok(()) };
        let reached = self.clock.timeout(READ_LIMIT, link.until_serving_clients()).await;
        reached.map_err(|_elapsed| "no answer in time")?.map_err(|refused| refused.to_string())
    }

    /// Sends a write over the leader's link and waits for the response.
    async fn exchange(&self, write: &PlannedWrite) -> Result<WriteAnswer, Refused> {
        self.link.pass(&self.clock).await?;
        self.link.until_resumed().await?;
        let started_us = self.clock.now_us();
        let answer = self.inner().put(write).await;
        if answer.outcome == WriteOutcome::Ok && self.clock.now_us() == started_us {
            self.clock.sleep(SHORTEST_WRITE).await;
        }
        self.link.until_resumed().await?;
        self.link.healed().await?;
        Ok(answer)
    }
}

impl Client for BreakableClient {
    async fn put(&self, write: &PlannedWrite) -> WriteAnswer {
        let exchange = self.clock.timeout(self.write_limit, self.exchange(write));
        tokio::select! {
            biased;
            () = self.link.broken() => WriteAnswer::none(Refused.to_string()),
            answer = exchange => match answer {
                Ok(Ok(answer)) => answer,
                Ok(Err(refused)) => WriteAnswer::none(refused.to_string()),
                Err(_elapsed) => WriteAnswer::none("no answer in time"),
            },
        }
    }

    async fn value(&self, node: NodeId, key: &str) -> Result<Option<Value>, SessionError> {
        self.reach(node).await.map_err(|reason| unanswered(node, &format!("/kv/{key}"), reason))?;
        self.inner().value(node, key).await
    }

    async fn replicate(&self, node: NodeId, key: &str, body: &Replicate) -> Result<(), SessionError> {
        self.reach(node).await.map_err(|reason| SessionError::new(node, "read repair", reason))?;
        self.inner().replicate(node, key, body).await
    }

    async fn health(&self, node: NodeId) -> Result<Health, SessionError> {
        if self.link_to(node).is_some_and(|link| link.state().down) {
            return Err(unanswered(node, "/health", Refused.to_string()));
        }
        self.inner().health(node).await
    }

    async fn store(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        self.inner().store(node).await
    }

    async fn leader_trace(&self, query: TraceQuery) -> Result<TraceDump<LeaderRecord>, SessionError> {
        self.inner().leader_trace(query).await
    }

    async fn follower_trace(&self, node: NodeId, query: TraceQuery) -> Result<TraceDump<FollowerRecord>, SessionError> {
        self.inner().follower_trace(node, query).await
    }
}
