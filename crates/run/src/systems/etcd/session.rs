//! Sessions with etcd: writes to the member that leads, reads and dumps from each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, join_all};
use serde_json::json;

use super::gateway::{Gateway, GatewayError, RANGE};
use super::leadership::{Leadership, Statuses, Timing};
use super::wire::{Bytes, PutAnswer, PutRequest, RangeAnswer, RangeRequest, StatusAnswer};
use crate::systems::Clock;
use crate::systems::session::{
    Found, LeaderChange, LogPosition, PendingCopies, PlannedWrite, Session, SessionError, SessionFuture, SettleLimits,
    WriteAnswer,
};
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Followers, Micros, NodeId, StoreDump, TimeSpan, Version, WriteOutcome};

const PUT: &str = "/v3/kv/put";
const STATUS: &str = "/v3/maintenance/status";
const TRANSFER: &str = "/v3/maintenance/transfer-leadership";

/// How long a member may take to say something of itself.
const STATUS_LIMIT: Duration = Duration::from_millis(500);
/// How long to wait before members are asked again which of them leads.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// Refusals of writes that were not put into the log. After any other error a write may still be applied, or has been, as
/// after `database space exceeded`.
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
    /// How long a write is waited for.
    limit: Duration,
    leadership: Leadership,
    /// Held while the leader is looked for.
    search: tokio::sync::Mutex<()>,
    /// When the last write was sent, on the session's clock.
    sent_us: AtomicU64,
}

impl EtcdSession {
    /// A session with the members at `endpoints`.
    ///
    /// # Errors
    /// When the HTTP client cannot be set up.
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
        })
    }

    fn now(&self) -> Micros {
        self.clock.now_us().into()
    }

    /// The time from now until `deadline`. `None` if it has passed.
    fn left(&self, deadline: Micros) -> Option<Duration> {
        let now = self.now();
        (now < deadline).then(|| Duration::from_micros(deadline.since(now).get()))
    }

    /// Sends a write to the member that leads. It is sent once; as long as no connection can be made, the leader is looked
    /// for again.
    async fn put(&self, write: &PlannedWrite) -> WriteAnswer {
        let deadline = self.now() + TimeSpan::from(self.limit);
        let request = PutRequest { key: write.key.as_str().into(), value: write.value.as_str().into() };
        let mut last = "no member says that it leads".to_owned();
        while let (Some(leader), Some(left)) = (self.leader_by(deadline).await, self.left(deadline)) {
            self.sent_us.store(self.clock.now_us(), Ordering::Relaxed);
            let error = match self.gateway.ask::<PutAnswer>(leader, PUT, &request, left).await {
                Ok(PutAnswer { header }) => {
                    self.leadership.heard(header.raft_term);
                    let version = Some(Version::new(header.revision));
                    return WriteAnswer { http_status: Some(200), version, ..WriteAnswer::ok() };
                }
                Err(error) => error,
            };
            self.leadership.doubt();
            match error {
                GatewayError::Unreachable(reason) => last = reason,
                GatewayError::Unanswered(_) if self.left(deadline).is_none() => {
                    return WriteAnswer::none(format!("no answer within {} s", self.limit.as_secs_f64()));
                }
                GatewayError::Unanswered(reason) => return WriteAnswer::none(reason),
                GatewayError::Refused { status, text } => return refused(status, text),
            }
            self.clock.sleep(RETRY_DELAY).await;
        }
        WriteAnswer::none(format!("{last}, for {} s", self.limit.as_secs_f64()))
    }

    /// The member that leads, looked for until `deadline` if that is not known.
    async fn leader_by(&self, deadline: Micros) -> Option<NodeId> {
        if let Some(leader) = self.leadership.leader() {
            return Some(leader);
        }
        // One looks, and the others wait for what it finds.
        let _search = self.search.lock().await;
        while self.leadership.leader().is_none() && self.left(deadline).is_some() {
            self.statuses().await;
            if self.leadership.leader().is_none() {
                self.clock.sleep(RETRY_DELAY).await;
            }
        }
        self.leadership.leader()
    }

    /// Asks all members for their status, and takes note of who leads.
    async fn statuses(&self) -> Statuses {
        let ask = |node| async move { Some((node, self.status(node).await.ok()?)) };
        let answers = join_all(NodeId::all(self.followers).map(ask)).await;
        let statuses = Statuses(answers.into_iter().flatten().collect());
        if let Some((leader, term)) = statuses.leader() {
            self.leadership.found(leader, term, self.now());
        }
        statuses
    }

    async fn status(&self, node: NodeId) -> Result<StatusAnswer, SessionError> {
        self.gateway.told(node, STATUS, &json!({}), STATUS_LIMIT).await
    }

    /// Has the node of the name `leader` lead, over whose address the delays lie.
    async fn hand_over(&self) -> Result<(), SessionError> {
        let deadline = self.now() + TimeSpan::from(self.ready_limit());
        loop {
            let elected = self.leader_by(deadline).await;
            let Some(elected) = elected.filter(|_| self.left(deadline).is_some()) else {
                let question = format!("POST {TRANSFER}");
                return Err(SessionError::new(NodeId::Leader, question, "it does not become the leader"));
            };
            if elected.is_leader() {
                self.leadership.begin();
                return Ok(());
            }
            let target = self.status(NodeId::Leader).await?.header.member_id.to_string();
            let request = json!({ "targetID": target });
            // An error is told by who leads then.
            let limit = self.timing.election * 2;
            let handed = self.gateway.told::<serde_json::Value>(elected, TRANSFER, &request, limit).await;
            self.leadership.doubt();
            if handed.is_err() {
                self.clock.sleep(RETRY_DELAY).await;
            }
        }
    }

    /// Waits until all that the leader sends passes the proxy. It reaches a follower directly, without the delay, until that has
    /// connected to it. A linearizable read at a follower tells: it waits for a heartbeat of the leader, and then for its answer.
    async fn await_delayed_links(&self) -> Result<(), SessionError> {
        let deadline = self.now() + TimeSpan::from(self.ready_limit());
        let is_delayed = async |node| {
            let begun = self.now();
            self.knows_committed(node).await && self.now().since(begun) >= (2 * self.timing.delay).into()
        };
        let waits = NodeId::followers(self.followers).map(async |node| {
            // Twice, since a busy machine may make one read slow.
            while !(is_delayed(node).await && is_delayed(node).await) {
                if self.left(deadline).is_none() {
                    return Err(SessionError::new(
                        node,
                        format!("POST {RANGE}"),
                        "it does not hear the leader through the proxy",
                    ));
                }
                self.clock.sleep(RETRY_DELAY).await;
            }
            Ok(())
        });
        join_all(waits).await.into_iter().collect()
    }

    /// What members that answer still have to apply.
    async fn pending(&self) -> PendingCopies {
        let deadline = self.now() + TimeSpan::from(STATUS_LIMIT);
        // A read that is not serializable waits until its leader knows what is committed, which one that was just elected
        // does not know yet.
        let is_known = match self.leader_by(deadline).await {
            Some(leader) => self.knows_committed(leader).await,
            None => false,
        };
        let statuses = self.statuses().await;
        let is_absent = |node: &NodeId| !statuses.0.contains_key(node);
        let absent: BTreeSet<NodeId> = NodeId::all(self.followers).filter(is_absent).collect();
        // A minority that is left changes no more.
        let has_majority = statuses.0.len() > absent.len();
        // What was sent a moment ago may not be committed yet.
        let sent_us = Micros::from(self.sent_us.load(Ordering::Relaxed));
        let is_recent = self.now() < sent_us + TimeSpan::from(self.timing.delay * 2 + RETRY_DELAY);
        let undecided = u64::from((has_majority && !is_known) || is_recent);
        PendingCopies {
            copies: statuses.lag() + undecided,
            unreachable: absent.iter().map(NodeId::to_string).collect(),
        }
    }

    /// Whether a member knows what is committed.
    async fn knows_committed(&self, node: NodeId) -> bool {
        let nothing = RangeRequest { key: Bytes(vec![0]), range_end: None, limit: 1, revision: 0, serializable: false };
        let limit = STATUS_LIMIT + self.timing.delay * 2;
        let known = self.gateway.ask::<RangeAnswer>(node, RANGE, &nothing, limit).await.is_ok();
        if !known {
            self.leadership.doubt();
        }
        known
    }

    /// Whether a member knows a leader.
    async fn is_joined(&self, node: NodeId) -> Result<(), SessionError> {
        match self.status(node).await?.leader {
            0 => Err(SessionError::new(node, format!("POST {STATUS}"), "it knows no leader")),
            _ => Ok(()),
        }
    }
}

/// The answer to a write that a member refused.
fn refused(status: u16, text: String) -> WriteAnswer {
    let is_in_no_log = NOT_APPLIED.iter().any(|known| text.contains(known));
    let outcome = if is_in_no_log { WriteOutcome::Failed } else { WriteOutcome::Unknown };
    WriteAnswer { outcome, http_status: Some(status), ..WriteAnswer::none(text) }
}

impl Session for EtcdSession {
    fn write<'a>(&'a self, write: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
        self.put(write).boxed()
    }

    fn read<'a>(&'a self, node: NodeId, key: &'a str) -> SessionFuture<'a, Option<Found>> {
        self.gateway.value(node, key).boxed()
    }

    fn reads_many(&self) -> bool {
        true
    }

    fn read_many<'a>(&'a self, node: NodeId, keys: &'a [&'a str]) -> SessionFuture<'a, Vec<Option<Found>>> {
        self.gateway.values(node, keys).boxed()
    }

    fn dump(&self, node: NodeId) -> SessionFuture<'_, StoreDump> {
        self.gateway.store(node).boxed()
    }

    fn ready(&self, node: NodeId) -> SessionFuture<'_, ()> {
        self.status(node).map(|status| status.map(drop)).boxed()
    }

    fn joined(&self, node: NodeId) -> SessionFuture<'_, ()> {
        self.is_joined(node).boxed()
    }

    fn prepare(&self) -> SessionFuture<'_, ()> {
        async {
            self.hand_over().await?;
            self.await_delayed_links().await
        }
        .boxed()
    }

    fn in_flight(&self) -> SessionFuture<'_, PendingCopies> {
        self.pending().map(Ok).boxed()
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.limit + 2 * (self.timing.delay + self.timing.election), notice: None }
    }

    fn position(&self, node: NodeId) -> SessionFuture<'_, LogPosition> {
        self.status(node).map(|status| Ok(status?.committed.into())).boxed()
    }

    fn leads(&self, node: NodeId) -> SessionFuture<'_, bool> {
        self.status(node).map(|status| Ok(status?.leads())).boxed()
    }

    fn write_to<'a>(&'a self, node: NodeId, key: &'a str, value: &'a str) -> SessionFuture<'a, ()> {
        // Any member passes a write on to the one that leads.
        let request = PutRequest { key: key.into(), value: value.into() };
        async move { self.gateway.told::<PutAnswer>(node, PUT, &request, self.limit).await.map(drop) }.boxed()
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.gateway.redirect(endpoints);
    }

    fn version(&self) -> SessionFuture<'_, String> {
        async { Ok(format!("etcd {}", self.status(NodeId::Leader).await?.version)) }.boxed()
    }

    fn leader_changes(&self) -> Vec<LeaderChange> {
        self.leadership.changes()
    }

    fn notes(&self) -> BoxFuture<'_, BTreeMap<String, String>> {
        async { BTreeMap::from([("members".to_owned(), self.statuses().await.lines())]) }.boxed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_write_is_unknown_unless_it_was_not_put_into_the_log() {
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
