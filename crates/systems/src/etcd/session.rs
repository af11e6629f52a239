//! The etcd session. Writes go to the current leader; reads and dumps go to individual members.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use serde_json::json;

use super::gateway::{Gateway, GatewayError, RANGE};
use super::raft::{Statuses, Timing};
use super::wire::{Bytes, PutReply, PutRequest, RangeReply, RangeRequest, StatusReply};
use crate::Clock;
use crate::leadership::Leadership;
use crate::session::{
    Found, LeaderChange, LogPosition, PendingCopies, PlannedWrite, Session, SessionError, SettleLimits, WriteAnswer,
};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Followers, Micros, NodeId, StoreDump, TimeSpan, Version, WriteOutcome};

/// The `clients.read_level` that selects linearizable reads.
pub(super) const LINEARIZABLE: &str = "linearizable";

const PUT: &str = "/v3/kv/put";
const STATUS: &str = "/v3/maintenance/status";
const TRANSFER: &str = "/v3/maintenance/transfer-leadership";

const STATUS_TIMEOUT: Duration = Duration::from_millis(500);
/// The pause between attempts to find the leader.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// Errors that guarantee a write never entered the Raft log. After any other error, including `database space
/// exceeded`, the write may have been applied or may be applied later.
const NOT_APPLIED: [&str; 4] = [
    "etcdserver: no leader",
    "etcdserver: too many requests",
    "etcdserver: request is too large",
    "raft proposal dropped",
];

/// A session with the members of one cluster.
#[derive(Debug)]
pub(super) struct EtcdSession {
    gateway: Gateway,
    followers: Followers,
    clock: Clock,
    timing: Timing,
    /// The write timeout.
    limit: Duration,
    leadership: Leadership,
    /// The lock that is held during leader discovery.
    search: tokio::sync::Mutex<()>,
    /// When the last write was sent, on the session's clock.
    sent_us: AtomicU64,
    reads_linearizably: bool,
}

impl EtcdSession {
    pub(super) fn new(
        endpoints: &Endpoints,
        experiment: &Experiment,
        timing: Timing,
        clock: Clock,
    ) -> Result<Self, SessionError> {
        Ok(Self {
            gateway: Gateway::new(endpoints)?,
            followers: experiment.followers,
            clock,
            timing,
            limit: experiment.network.global_request_timeout_s.duration(),
            leadership: Leadership::default(),
            search: tokio::sync::Mutex::default(),
            sent_us: AtomicU64::new(0),
            reads_linearizably: experiment.clients.read_level.as_deref() == Some(LINEARIZABLE),
        })
    }

    fn now(&self) -> Micros {
        self.clock.now_us().into()
    }

    /// The time from now until `deadline`. `None` if it has passed.
    fn remaining(&self, deadline: Micros) -> Option<Duration> {
        let now = self.now();
        (now < deadline).then(|| Duration::from_micros(deadline.since(now).get()))
    }

    /// Returns the leader, polling the members until `deadline` if it is unknown.
    async fn leader_by(&self, deadline: Micros) -> Option<NodeId> {
        if let Some(leader) = self.leadership.leader() {
            return Some(leader);
        }
        // One task polls while the others wait for its result.
        let _search = self.search.lock().await;
        while self.leadership.leader().is_none() && self.remaining(deadline).is_some() {
            self.statuses().await;
            if self.leadership.leader().is_none() {
                self.clock.sleep(RETRY_DELAY).await;
            }
        }
        self.leadership.leader()
    }

    /// Fetches the status of all members and records the leader.
    async fn statuses(&self) -> Statuses {
        let ask = |node| async move { Some((node, self.status(node).await.ok()?)) };
        let answers = join_all(NodeId::all(self.followers).map(ask)).await;
        let statuses = Statuses(answers.into_iter().flatten().collect_btree());
        if let Some((leader, term)) = statuses.leader() {
            self.leadership.observe_leader(leader, term, self.now());
        }
        statuses
    }

    async fn status(&self, node: NodeId) -> Result<StatusReply, SessionError> {
        self.gateway.query(node, STATUS, &json!({}), STATUS_TIMEOUT).await
    }

    /// Transfers leadership to the node named `leader`, because the delay proxy is in front of that node.
    async fn transfer_leadership(&self) -> Result<(), SessionError> {
        let deadline = self.now() + TimeSpan::from(self.ready_limit());
        loop {
            let elected = self.leader_by(deadline).await;
            let Some(elected) = elected.filter(|_| self.remaining(deadline).is_some()) else {
                let question = format!("POST {TRANSFER}");
                return Err(SessionError::new(NodeId::Leader, question, "the leadership transfer timed out"));
            };
            if elected.is_leader() {
                self.leadership.begin();
                return Ok(());
            }
            let target = self.status(NodeId::Leader).await?.header.member_id.to_string();
            let request = json!({ "targetID": target });
            // The next iteration checks whether the transfer succeeded.
            let limit = self.timing.election * 2;
            let transferred = self.gateway.query::<serde_json::Value>(elected, TRANSFER, &request, limit).await;
            self.leadership.invalidate();
            if transferred.is_err() {
                self.clock.sleep(RETRY_DELAY).await;
            }
        }
    }

    /// Waits until all of the leader's messages pass through the proxy.
    ///
    /// The leader contacts a follower directly, without delay, until the follower has opened its stream. A linearizable
    /// read on the follower detects the switch: it then takes two link delays, one for a heartbeat and one for the
    /// leader's response.
    async fn await_delayed_links(&self) -> Result<(), SessionError> {
        let deadline = self.now() + TimeSpan::from(self.ready_limit());
        let is_delayed = async |node| {
            let begun = self.now();
            self.knows_committed(node).await && self.now().since(begun) >= (2 * self.timing.delay).into()
        };
        let waits = NodeId::followers(self.followers).map(async |node| {
            // Check twice, because CPU load may slow down a single read.
            while !(is_delayed(node).await && is_delayed(node).await) {
                if self.remaining(deadline).is_none() {
                    return Err(SessionError::new(
                        node,
                        format!("POST {RANGE}"),
                        "the leader's messages to this member bypass the delay proxy",
                    ));
                }
                self.clock.sleep(RETRY_DELAY).await;
            }
            Ok(())
        });
        join_all(waits).await.into_iter().collect()
    }

    /// Counts the entries that reachable members have yet to apply.
    async fn pending(&self) -> PendingCopies {
        let deadline = self.now() + TimeSpan::from(STATUS_TIMEOUT);
        // A newly elected leader does not know the commit index yet. A linearizable read waits until it does.
        let is_known = match self.leader_by(deadline).await {
            Some(leader) => self.knows_committed(leader).await,
            None => false,
        };
        let statuses = self.statuses().await;
        let is_absent = |node: &NodeId| !statuses.0.contains_key(node);
        let absent: BTreeSet<NodeId> = NodeId::all(self.followers).filter(is_absent).collect_btree();
        // Without a majority, nothing more can be committed.
        let has_majority = statuses.0.len() > absent.len();
        // A recent write may not be committed yet.
        let sent_us = Micros::from(self.sent_us.load(Ordering::Relaxed));
        let is_recent = self.now() < sent_us + TimeSpan::from(self.timing.delay * 2 + RETRY_DELAY);
        let undecided = u64::from((has_majority && !is_known) || is_recent);
        PendingCopies {
            copies: statuses.lag() + undecided,
            unreachable: absent.iter().map(NodeId::to_string).collect_btree(),
        }
    }

    /// Whether a linearizable read on the member succeeds.
    async fn knows_committed(&self, node: NodeId) -> bool {
        let nothing = RangeRequest { key: Bytes(vec![0]), range_end: None, limit: 1, revision: 0, serializable: false };
        let limit = STATUS_TIMEOUT + self.timing.delay * 2;
        let known = self.gateway.post::<RangeReply>(node, RANGE, &nothing, limit).await.is_ok();
        if !known {
            self.leadership.invalidate();
        }
        known
    }
}

/// Classifies an error response to a write.
fn refused(status: u16, text: String) -> WriteAnswer {
    let was_not_logged = NOT_APPLIED.iter().any(|known| text.contains(known));
    let outcome = if was_not_logged { WriteOutcome::Failed } else { WriteOutcome::Unknown };
    WriteAnswer { outcome, http_status: Some(status), ..WriteAnswer::none(text) }
}

#[async_trait]
impl Session for EtcdSession {
    /// Sends a write to the leader at most once. If the connection fails before sending, rediscovers the leader and
    /// tries again.
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        let deadline = self.now() + TimeSpan::from(self.limit);
        let request = PutRequest { key: write.key.as_str().into(), value: write.value.as_str().into() };
        let mut last = "no member reports being the leader".to_owned();
        while let (Some(leader), Some(remaining)) = (self.leader_by(deadline).await, self.remaining(deadline)) {
            self.sent_us.store(self.clock.now_us(), Ordering::Relaxed);
            let error = match self.gateway.post::<PutReply>(leader, PUT, &request, remaining).await {
                Ok(PutReply { header }) => {
                    self.leadership.observe_term(header.raft_term);
                    let version = Some(Version::new(header.revision));
                    return WriteAnswer { http_status: Some(200), version, ..WriteAnswer::ok() };
                }
                Err(error) => error,
            };
            self.leadership.invalidate();
            match error {
                GatewayError::Unreachable(reason) => last = reason,
                GatewayError::Unanswered(_) if self.remaining(deadline).is_none() => {
                    return WriteAnswer::none(format!("no response within {} s", self.limit.as_secs_f64()));
                }
                GatewayError::Unanswered(reason) => return WriteAnswer::none(reason),
                GatewayError::Refused { status, text } => return refused(status, text),
            }
            self.clock.sleep(RETRY_DELAY).await;
        }
        WriteAnswer::none(format!("{last} (retried for {} s)", self.limit.as_secs_f64()))
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.gateway.value(node, RangeRequest::local(key)).await
    }

    fn reads_many(&self) -> bool {
        true
    }

    async fn read_many(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        self.gateway.values(node, keys).await
    }

    /// A linearizable read confirms the commit index with the leader first.
    async fn client_read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let request = RangeRequest { serializable: !self.reads_linearizably, ..RangeRequest::local(key) };
        self.gateway.value(node, request).await
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        self.gateway.store(node).await
    }

    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        self.status(node).await.map(drop)
    }

    /// Succeeds once the member knows a leader.
    async fn joined(&self, node: NodeId) -> Result<(), SessionError> {
        match self.status(node).await?.leader {
            0 => Err(SessionError::new(node, format!("POST {STATUS}"), "the member has no leader")),
            _ => Ok(()),
        }
    }

    async fn prepare(&self) -> Result<(), SessionError> {
        self.transfer_leadership().await?;
        self.await_delayed_links().await
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        Ok(self.pending().await)
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.limit + 2 * (self.timing.delay + self.timing.election), notice: None }
    }

    async fn position(&self, node: NodeId) -> Result<LogPosition, SessionError> {
        Ok(self.status(node).await?.committed.into())
    }

    async fn leads(&self, node: NodeId) -> Result<bool, SessionError> {
        Ok(self.status(node).await?.leads())
    }

    async fn write_to(&self, node: NodeId, key: &str, value: &str) -> Result<(), SessionError> {
        // Any member forwards writes to the leader.
        let request = PutRequest { key: key.into(), value: value.into() };
        self.gateway.query::<PutReply>(node, PUT, &request, self.limit).await.map(drop)
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.gateway.redirect(endpoints);
    }

    async fn version(&self) -> Result<String, SessionError> {
        Ok(format!("etcd {}", self.status(NodeId::Leader).await?.version))
    }

    fn leader_changes(&self) -> Vec<LeaderChange> {
        self.leadership.changes()
    }

    async fn notes(&self) -> BTreeMap<String, String> {
        BTreeMap::from([("members".to_owned(), self.statuses().await.lines())])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_write_has_an_unknown_outcome_unless_it_never_entered_the_log() {
        let outcome = |text: &str| refused(503, text.to_owned()).outcome;
        assert_eq!(outcome("etcdserver: request timed out"), WriteOutcome::Unknown);
        assert_eq!(
            outcome("etcdserver: request timed out, possibly due to previous leader failure"),
            WriteOutcome::Unknown
        );
        assert_eq!(outcome("etcdserver: leader changed"), WriteOutcome::Unknown);
        assert_eq!(outcome("etcdserver: mvcc: database space exceeded"), WriteOutcome::Unknown);
        assert_eq!(outcome("etcdserver: too many requests"), WriteOutcome::Failed);
        assert_eq!(outcome("raft proposal dropped"), WriteOutcome::Failed);
        assert_eq!(refused(503, String::new()).http_status, Some(503));
    }
}
