//! The Redis session.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::join_all;
use redis::{FromRedisValue, RedisError, cmd};
use tokio::time::timeout;

use super::connections::{RESPONSE_MARGIN, RedisConnection, is_lasting, is_server_error, text};
use super::info::{Info, LeaderLogs};
use crate::connections::ConnectionPool;
use crate::delays::longest_delay;
use crate::session::{
    Found, LogPosition, PendingCopies, PlannedWrite, Session, SessionError, SettleLimits, WriteAnswer, store_dump,
};
use labctl_core::config::{AfterLeaderDeath, Experiment};
use labctl_core::model::{Endpoints, Followers, NodeId, Quorum, StoreDump, ignore_poison};

/// Replicas acknowledge once per second. A replica counts as unreachable after this many seconds of silence, plus the
/// link delay.
const SILENT_S: u64 = 3;
/// The timeout for fetching a replication ID. It is short so that a paused replica does not delay later faults.
const REPLICATION_ID_TIMEOUT: Duration = Duration::from_millis(200);
/// The timeout of the `WAIT` that prompts replicas to acknowledge.
const ACKNOWLEDGEMENT_PROBE_MS: u64 = 20;

/// Returns the next cursor and one page of keys and values. Redis runs a script atomically, so each page is a
/// consistent snapshot.
const DUMP_PAGE: &str = "local cursor, keys = unpack(redis.call('SCAN', ARGV[1], 'COUNT', 2000))
return {cursor, keys, #keys > 0 and redis.call('MGET', unpack(keys)) or {}}";

/// A session with a leader and its replicas.
#[derive(Debug)]
pub(super) struct RedisSession {
    connections: ConnectionPool<RedisConnection>,
    followers: Followers,
    quorum: Quorum,
    /// How long `WAIT` waits for the quorum.
    wait: Duration,
    /// The longest link delay.
    link: Duration,
    /// The number of writes sent.
    sent: AtomicU64,
    /// The number of writes sent and the leader's offset at that point, which every replica must reach.
    target: Mutex<Option<(u64, u64)>>,
    /// Whether the experiment promotes a replica after the leader fails.
    promotes: bool,
    logs: LeaderLogs,
}

impl RedisSession {
    pub(super) fn new(endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum) -> Self {
        let wait = experiment.network.global_request_timeout_s.duration();
        Self {
            connections: ConnectionPool::new(endpoints, wait),
            followers: experiment.followers,
            quorum,
            wait,
            link: longest_delay(experiment),
            sent: AtomicU64::new(0),
            target: Mutex::new(None),
            promotes: experiment.after_leader_death == AfterLeaderDeath::Promote,
            logs: LeaderLogs::default(),
        }
    }

    /// The result of a write that `acks` replicas acknowledged.
    fn write_result(&self, acks: u32) -> WriteAnswer {
        let missed = || format!("{acks} of {} acknowledgements within {} s", self.quorum, self.wait.as_secs_f64());
        let answer = if acks >= self.quorum.get() { WriteAnswer::ok() } else { WriteAnswer::failed(missed()) };
        WriteAnswer { acks: Some(acks), ..answer }
    }

    /// Sends one command to a node.
    async fn query<T: FromRedisValue>(&self, node: NodeId, command: &redis::Cmd) -> Result<T, SessionError> {
        let fail = |error: &RedisError| {
            let refusal = SessionError::new(node, name(command), text(error));
            if is_lasting(error) { refusal.lasting() } else { refusal }
        };
        let mut connection = self.connections.to(node).await.map_err(|error| fail(&error))?;
        let answer = command.query_async(&mut connection.client).await;
        answer.map_err(|error: RedisError| {
            if !is_server_error(&error) {
                self.connections.close(node);
            }
            fail(&error)
        })
    }

    async fn info(&self, node: NodeId) -> Result<Info, SessionError> {
        Ok(Info(self.query::<String>(node, &cmd("INFO")).await?))
    }

    /// Fetches the leader's `INFO`. If its log is empty, also publishes a message for the replicas to acknowledge,
    /// because a replica's state is unknown until its first acknowledgement.
    async fn leader(&self) -> Result<Info, SessionError> {
        let info = self.info(NodeId::Leader).await?;
        if log_end(&info)? == 0 {
            self.extend_log().await?;
        }
        Ok(info)
    }

    /// Replicates a message that changes no key.
    async fn extend_log(&self) -> Result<(), SessionError> {
        self.query(NodeId::Leader, cmd("PUBLISH").arg("labctl").arg("ready")).await
    }

    /// A replica's log position, which remains available after the leader has failed.
    async fn replica_position(&self, node: NodeId) -> Result<LogPosition, SessionError> {
        let position = self.logs.position(&self.info(node).await?);
        let fail = || SessionError::new(node, "INFO replication", "the response has no replication offset");
        position.ok_or_else(fail)
    }

    /// After a leader restart, records the earlier replication IDs that replicas still use.
    async fn note_earlier_logs(&self) {
        let query = |node| async move { timeout(REPLICATION_ID_TIMEOUT, self.info(node)).await.ok()?.ok() };
        let answers = join_all(NodeId::all(self.followers).map(query)).await;
        if let Some((Some(leader), replicas)) = answers.split_first() {
            self.logs.note_earlier(leader, replicas.iter().flatten());
        }
    }

    /// The offset of the last write, unless more writes were sent since it was recorded.
    fn target(&self) -> Option<u64> {
        let (after, target) = (*ignore_poison(self.target.lock()))?;
        (after == self.sent.load(Ordering::Relaxed)).then_some(target)
    }

    fn set_target(&self, target: u64) -> u64 {
        *ignore_poison(self.target.lock()) = Some((self.sent.load(Ordering::Relaxed), target));
        target
    }
}

fn log_end(info: &Info) -> Result<u64, SessionError> {
    let fail = || SessionError::new(NodeId::Leader, "INFO replication", "the response has no master_repl_offset");
    info.log_end().ok_or_else(fail)
}

#[async_trait]
impl Session for RedisSession {
    /// Pipelines `SET` and `WAIT` on one connection, because `WAIT` covers only that connection's writes. Their responses
    /// are awaited separately, because `WAIT` blocks even after the server has refused `SET`.
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        self.sent.fetch_add(1, Ordering::Relaxed);
        let connection = match self.connections.writer_with_retry().await {
            Ok(connection) => connection,
            Err(error) => return WriteAnswer::none(text(&error)),
        };
        let wait_ms = self.wait.as_millis().max(1).to_string();
        let set = async {
            cmd("SET").arg(write.key.as_str()).arg(&write.value).exec_async(&mut connection.client.clone()).await
        };
        let wait =
            async { cmd("WAIT").arg(self.quorum.get()).arg(wait_ms).query_async(&mut connection.client.clone()).await };
        // `biased` sends `SET` first. After any error, the connection is dropped, because `WAIT` may still block it.
        match tokio::try_join!(biased; set, wait) {
            Ok(((), acks)) => {
                self.connections.keep(connection);
                self.write_result(acks)
            }
            Err(error) if is_server_error(&error) => {
                WriteAnswer::failed(format!("the leader refused the write: {}", text(&error)))
            }
            Err(error) if error.is_timeout() => {
                WriteAnswer::none(format!("no response within {} s", (self.wait + RESPONSE_MARGIN).as_secs_f64()))
            }
            Err(error) => WriteAnswer::none(format!("the connection broke: {}", text(&error))),
        }
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let value: Option<String> = self.query(node, cmd("GET").arg(key)).await?;
        Ok(value.map(|value| Found { value, version: None }))
    }

    fn reads_many(&self) -> bool {
        true
    }

    async fn read_many(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        let values: Vec<Option<String>> = self.query(node, cmd("MGET").arg(keys)).await?;
        Ok(values.into_iter().map(|value| value.map(|value| Found { value, version: None })).collect())
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let (mut store, mut cursor) = (BTreeMap::new(), 0);
        loop {
            let (next, keys, values): (u64, Vec<String>, Vec<String>) =
                self.query(node, cmd("EVAL").arg(DUMP_PAGE).arg(0).arg(cursor)).await?;
            store.extend(keys.into_iter().zip(values));
            if next == 0 {
                return Ok(store_dump(node, store, BTreeMap::new()));
            }
            cursor = next;
        }
    }

    /// Checks that a node responds, and disables its shutdown delay.
    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        self.query::<String>(node, &cmd("PING")).await?;
        // By default, a leader waits for lagging replicas when it shuts down. Versions before 7.0 do not wait and
        // reject this setting.
        let _: Result<String, _> = self.query(node, cmd("CONFIG").arg("SET").arg("shutdown-timeout").arg(0)).await;
        Ok(())
    }

    async fn warm_up(&self, connections: usize) -> Result<(), SessionError> {
        let fail = |error| SessionError::new(NodeId::Leader, "connect", text(&error));
        self.connections.open(connections).await.map_err(fail)
    }

    /// Counts the replicas that have not reached the offset of the last write.
    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        let target = match self.target() {
            Some(target) => target,
            // Read the offset first, because a request for acknowledgements also advances it.
            None => self.set_target(log_end(&self.leader().await?)?),
        };
        // `WAIT` makes replicas acknowledge immediately instead of once per second.
        if let Some(mut writer) = self.connections.idle_writer() {
            let mut wait = cmd("WAIT");
            wait.arg(self.followers.get()).arg(ACKNOWLEDGEMENT_PROBE_MS);
            // If this fails, the `INFO` below reports the cause.
            let _: Result<u32, _> = wait.query_async(&mut writer.client).await;
        }
        let info = self.leader().await?;
        let end = log_end(&info)?;
        if end < target {
            // A restarted leader begins a new log.
            self.set_target(end);
        }
        let silent_s = SILENT_S + self.link.as_secs().saturating_mul(2);
        let replicas = info.replicas();
        let mut pending = PendingCopies::default();
        for follower in NodeId::followers(self.followers) {
            let name = follower.to_string();
            match replicas.get(&name) {
                Some(replica) if replica.has(target) => {}
                Some(replica) if replica.is_online && replica.lag_s.is_some_and(|lag_s| lag_s <= silent_s) => {
                    pending.copies += 1;
                }
                _ => drop(pending.unreachable.insert(name)),
            }
        }
        Ok(pending)
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.wait + 2 * self.link + Duration::from_secs(SILENT_S), notice: None }
    }

    async fn position(&self, node: NodeId) -> Result<LogPosition, SessionError> {
        self.replica_position(node).await
    }

    async fn promote(&self, node: NodeId) -> Result<(), SessionError> {
        self.query::<()>(node, cmd("REPLICAOF").arg("NO").arg("ONE")).await
    }

    async fn write_to(&self, node: NodeId, key: &str, value: &str) -> Result<(), SessionError> {
        self.query::<()>(node, cmd("SET").arg(key).arg(value)).await
    }

    async fn restarted(&self, node: NodeId) -> Result<(), SessionError> {
        if self.promotes && node.is_leader() {
            self.note_earlier_logs().await;
        }
        Ok(())
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.connections.redirect(endpoints);
    }

    /// Succeeds once the follower receives the leader's stream, and the leader lists it as a replica.
    async fn joined(&self, node: NodeId) -> Result<(), SessionError> {
        if node.is_leader() {
            return Ok(());
        }
        let fail = |reason: &str| SessionError::new(node, "INFO replication", reason);
        let replica_info = self.info(node).await?;
        if !replica_info.is_linked() {
            return Err(fail("the replica has not finished its initial synchronization; see its log"));
        }
        let leader = self.info(NodeId::Leader).await?;
        leader.log_id().into_iter().for_each(|id| self.logs.note(id));
        if !replica_info.is_streaming() && replica_info.replica_position() == leader.log_end() {
            self.extend_log().await?;
        }
        match leader.replicas().get(&node.to_string()) {
            Some(replica) if replica.has(1) && replica_info.is_streaming() => Ok(()),
            Some(_) => Err(fail("the leader is still synchronizing this replica")),
            None => Err(fail("the leader does not list this node among its replicas")),
        }
    }

    async fn version(&self) -> Result<String, SessionError> {
        let version = self.info(NodeId::Leader).await?.version();
        version.ok_or_else(|| SessionError::new(NodeId::Leader, "INFO server", "the response has no version"))
    }

    async fn notes(&self) -> BTreeMap<String, String> {
        let mut text = String::new();
        for section in ["server", "replication"] {
            match self.query::<String>(NodeId::Leader, cmd("INFO").arg(section)).await {
                Ok(answer) => text.push_str(&answer.replace("\r\n", "\n")),
                Err(error) => text.push_str(&format!("{error}\n")),
            }
        }
        BTreeMap::from([("leader-info".to_owned(), text)])
    }
}

/// The command's name, without its arguments.
fn name(command: &redis::Cmd) -> String {
    match command.args_iter().next() {
        Some(redis::Arg::Simple(bytes)) => String::from_utf8_lossy(bytes).into_owned(),
        _ => "a command".to_owned(),
    }
}
