//! A leader and three followers with a scripted design, for testing the checks in virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::FutureExt as _;
use futures_util::future::pending;
use labctl_core::model::{Endpoints, NodeAction, NodeId, StoreDump, WriteOutcome};
use labctl_run::systems::{
    Clock, Explained, Found, PendingCopies, PlannedWrite, ProbeStep, Session, SessionError, SettleLimits, WriteAnswer,
};

use crate::test_cluster::NodeControl;

pub(super) const FOLLOWERS: u32 = 3;
/// How long the client usually waits for a response.
const USUAL_LIMIT: Duration = Duration::from_secs(7);
const TICK: Duration = Duration::from_millis(10);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Turns {
    Concurrent,
    Serial,
    /// The writes that arrive while a batch lacks its quorum form the next batch.
    Batches,
}

/// How a write ends if it has no quorum after the leader's timeout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Miss {
    Rejects,
    Succeeds,
    Exits,
    /// The leader rejects the write, and restores the key's earlier value.
    Restores,
    /// The leader rejects the write, and removes its key.
    Deletes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Storage {
    /// Each follower keeps its data on its own disk.
    Own,
    Shared,
    SharedByFollowers,
    /// Each follower consumes the leader's writes from a broker, also after a restart.
    Broker,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Design {
    pub(super) turns: Turns,
    pub(super) timeout_s: u64,
    pub(super) miss: Miss,
    pub(super) storage: Storage,
    /// The time in which each follower stores a write.
    pub(super) lag_ms: [u64; FOLLOWERS as usize],
    pub(super) read_ms: u64,
    /// How long the leader avoids a follower that has restarted.
    pub(super) breaker_s: u64,
    /// Whether a follower starts only while the leader runs.
    pub(super) needs_leader: bool,
    /// How long the leader takes to commit a write, whether or not it has responded, by the write's number.
    pub(super) commit_ms: fn(u64) -> u64,
    /// Whether a read of the leader goes to a worker with an empty store while another read is in flight.
    pub(super) has_second_store: bool,
    /// The number of requests to killed followers after which the leader can send no more.
    pub(super) permits: usize,
    /// Whether a stored write fails, by its number and by whether a follower is down.
    pub(super) fails: fn(u64, bool) -> bool,
}

pub(super) const SOUND: Design = Design {
    turns: Turns::Concurrent,
    timeout_s: 2,
    miss: Miss::Rejects,
    storage: Storage::Own,
    lag_ms: [0; FOLLOWERS as usize],
    read_ms: 0,
    breaker_s: 0,
    needs_leader: false,
    commit_ms: |_| 0,
    has_second_store: false,
    permits: usize::MAX,
    fails: |_, _| false,
};

#[derive(Clone)]
struct Entry {
    value: String,
    sent_us: u64,
    committed_us: u64,
    recipients: BTreeSet<NodeId>,
}

#[derive(Default)]
struct State {
    entries: BTreeMap<String, Entry>,
    killed: BTreeSet<NodeId>,
    paused: BTreeSet<NodeId>,
    avoided_until_us: BTreeMap<NodeId, u64>,
    has_exited: bool,
    failed_requests: usize,
    reads_of_leader: usize,
    /// The number of writes in each turn that has not ended. The first turn is being replicated.
    turns: BTreeMap<u64, usize>,
}

pub(super) struct Nodes {
    design: Design,
    quorum: usize,
    clock: Clock,
    state: Mutex<State>,
}

/// A write's place in a turn, which it also leaves if the client abandons it.
struct Turn<'a> {
    nodes: &'a Nodes,
    number: u64,
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let turns = &mut self.nodes.state().turns;
        turns.entry(self.number).and_modify(|writes| *writes -= 1);
        turns.retain(|_, writes| *writes > 0);
    }
}

impl Nodes {
    pub(super) fn new(design: Design, quorum: usize, clock: Clock) -> Self {
        Self { design, quorum, clock, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn is_running(&self, node: NodeId) -> bool {
        let state = self.state();
        !state.killed.contains(&node) && !state.paused.contains(&node)
    }

    fn value_on(&self, node: NodeId, key: &str) -> Option<String> {
        let state = self.state();
        let entry = state.entries.get(key)?;
        let lag_ms = if let NodeId::Follower(index) = node { self.design.lag_ms[index as usize] } else { 0 };
        let has_arrived = self.clock.now_us() >= entry.sent_us + lag_ms * 1_000;
        let is_stored = match self.design.storage {
            _ if node.is_leader() => self.clock.now_us() >= entry.committed_us,
            Storage::Own => has_arrived && entry.recipients.contains(&node),
            Storage::Shared => true,
            Storage::SharedByFollowers => has_arrived && !entry.recipients.is_empty(),
            Storage::Broker => has_arrived,
        };
        if is_stored { Some(entry.value.clone()) } else { None }
    }

    async fn serve(&self, write: &PlannedWrite) -> WriteOutcome {
        if self.state().has_exited {
            return WriteOutcome::Unknown;
        }
        if self.design.turns == Turns::Concurrent {
            return self.replicate(write).await;
        }
        let turn = Turn { nodes: self, number: self.join_turn() };
        while self.state().turns.keys().next() != Some(&turn.number) {
            self.clock.sleep(TICK).await;
        }
        self.replicate(write).await
    }

    fn join_turn(&self) -> u64 {
        let turns = &mut self.state().turns;
        let last = turns.keys().next_back().copied().unwrap_or_default();
        let turn = if self.design.turns == Turns::Batches && turns.len() > 1 { last } else { last + 1 };
        *turns.entry(turn).or_default() += 1;
        turn
    }

    /// Stores a write on the leader, and returns the followers to which it is sent.
    fn send(&self, write: &PlannedWrite) -> BTreeSet<NodeId> {
        let sent_us = self.clock.now_us();
        let mut state = self.state();
        let mut recipients: BTreeSet<NodeId> = (0..FOLLOWERS).map(NodeId::Follower).collect();
        recipients.retain(|node| !state.killed.contains(node) && state.avoided_until_us.get(node) <= Some(&sent_us));
        if state.failed_requests >= self.design.permits {
            recipients.clear();
        }
        state.failed_requests += state.killed.len();
        let committed_us = sent_us + (self.design.commit_ms)(write.id.get()) * 1_000;
        let entry = Entry { value: write.value.clone(), sent_us, committed_us, recipients: recipients.clone() };
        state.entries.insert(write.key.to_string(), entry);
        recipients
    }

    async fn replicate(&self, write: &PlannedWrite) -> WriteOutcome {
        let deadline_us = self.clock.now_us() + self.design.timeout_s * 1_000_000;
        let earlier = self.state().entries.get(write.key.as_str()).cloned();
        let mut pending = self.send(write);
        let sent = pending.len();
        while sent - pending.len() < self.quorum {
            if self.clock.now_us() > deadline_us {
                return self.miss_quorum(write.key.to_string(), earlier);
            }
            self.clock.sleep(TICK).await;
            pending.retain(|node| !self.is_running(*node) || self.value_on(*node, &write.key).is_none());
        }
        let fails = (self.design.fails)(write.id.get(), !self.state().killed.is_empty());
        if fails { WriteOutcome::Failed } else { WriteOutcome::Ok }
    }

    fn miss_quorum(&self, key: String, earlier: Option<Entry>) -> WriteOutcome {
        match (self.design.miss, earlier) {
            (Miss::Rejects, _) => {}
            (Miss::Restores, Some(earlier)) => drop(self.state().entries.insert(key, earlier)),
            (Miss::Restores | Miss::Deletes, _) => drop(self.state().entries.remove(&key)),
            (Miss::Succeeds, _) => return WriteOutcome::Ok,
            (Miss::Exits, _) => {
                self.state().has_exited = true;
                return WriteOutcome::Unknown;
            }
        }
        WriteOutcome::Failed
    }

    async fn serve_read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let is_leader = usize::from(node.is_leader());
        self.state().reads_of_leader += is_leader;
        self.clock.sleep(Duration::from_millis(self.design.read_ms)).await;
        self.state().reads_of_leader -= is_leader;
        if self.design.has_second_store && node.is_leader() && self.state().reads_of_leader > 0 {
            return Ok(None);
        }
        self.respond(node, self.value_on(node, key).map(|value| Found { value, version: None }))
    }

    async fn write_within(&self, write: &PlannedWrite, limit: Duration) -> WriteOutcome {
        self.clock.timeout(limit, self.serve(write)).await.unwrap_or(WriteOutcome::Unknown)
    }

    async fn explain_write(&self, write: &PlannedWrite, patience: Duration) -> Explained {
        let (status, result) = match self.write_within(write, patience.max(USUAL_LIMIT)).await {
            WriteOutcome::Ok => (Some(200), Ok("ok".to_owned())),
            WriteOutcome::Failed => (Some(503), Err("failed".to_owned())),
            _ => (None, Err("no response".to_owned())),
        };
        Explained {
            node: NodeId::Leader,
            request: String::new(),
            headers: Vec::new(),
            body: None,
            status,
            answer: String::new(),
            answer_bytes: 0,
            latency_us: Duration::ZERO.into(),
            rules: Vec::new(),
            result,
        }
    }

    fn respond<T>(&self, node: NodeId, response: T) -> Result<T, SessionError> {
        if self.is_running(node) { Ok(response) } else { Err(SessionError::new(node, "request", "no response")) }
    }
}

#[async_trait]
impl Session for Nodes {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        self.write_within(write, USUAL_LIMIT).map(|outcome| WriteAnswer { outcome, ..WriteAnswer::ok() }).await
    }

    async fn explain(&self, step: ProbeStep<'_>) -> Option<Explained> {
        let ProbeStep::PatientWrite(write, patience) = step else { return None };
        self.explain_write(write, patience).map(Some).await
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.serve_read(node, key).await
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        Err(SessionError::new(node, "dump", "status 404"))
    }

    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        self.respond(node, ())
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        Ok(PendingCopies::default())
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: Duration::ZERO, notice: None }
    }

    fn redirect(&self, _: &Endpoints) {}
}

#[async_trait]
impl NodeControl for Nodes {
    async fn apply(&self, node: NodeId, act: NodeAction) -> Result<(), String> {
        let is_start = !matches!(act, NodeAction::Kill | NodeAction::Freeze | NodeAction::Thaw);
        if is_start && self.design.needs_leader && self.state().killed.contains(&NodeId::Leader) {
            return pending().await;
        }
        let mut state = self.state();
        match act {
            NodeAction::Kill => state.killed.insert(node),
            NodeAction::Freeze => state.paused.insert(node),
            NodeAction::Thaw => state.paused.remove(&node),
            _ => {
                state.avoided_until_us.insert(node, self.clock.now_us() + self.design.breaker_s * 1_000_000);
                state.killed.remove(&node)
            }
        };
        Ok(())
    }

    async fn has_leader_exited(&self, _: bool) -> bool {
        self.state().has_exited
    }
}
