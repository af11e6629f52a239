//! Sessions with Redis servers.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use futures_util::{FutureExt, TryFutureExt};
use redis::aio::MultiplexedConnection;
use redis::{FromRedisValue, RedisError, cmd, pipe};
use tokio::time::timeout;

use super::connections::{ANSWER_MARGIN, is_an_answer, is_lasting, text};
use super::info::{Info, LeaderLogs};
use crate::systems::connections::ConnectionPool;
use crate::systems::delays::longest_delay;
use crate::systems::session::{
    Found, LogPosition, PendingCopies, PlannedWrite, Session, SessionError, SessionFuture, SettleLimits, WriteAnswer,
    store_dump,
};
use labctl_core::config::{AfterLeaderDeath, Experiment};
use labctl_core::model::{Endpoints, Followers, NodeId, Quorum, StoreDump, ignore_poison};

/// A replica acknowledges the log every second. One that has been silent for longer than this, and than its
/// link takes, is out of reach.
const SILENT_S: u64 = 3;
/// How long a replica may take to say which log it has. One that is frozen would hold up the faults to come.
const LOG_LIMIT: Duration = Duration::from_millis(200);
/// How long one question for acknowledgements lasts.
const ACKNOWLEDGEMENT_PROBE_MS: u64 = 20;

/// Every key and value in one step, so that the dump is the state of one moment. `MGET` takes its keys in
/// pieces, because `unpack` has a limit.
const DUMP: &str = "local keys = redis.call('KEYS', '*')
local all = {}
for first = 1, #keys, 1000 do
  local last = math.min(first + 999, #keys)
  local values = redis.call('MGET', unpack(keys, first, last))
  for i = first, last do
    all[#all + 1] = keys[i]
    all[#all + 1] = values[i - first + 1]
  end
end
return all";

/// A session with a leader and its replicas.
#[derive(Debug)]
pub(super) struct RedisSession {
    connections: ConnectionPool<MultiplexedConnection>,
    followers: Followers,
    quorum: Quorum,
    /// How long `WAIT` waits for the quorum.
    wait: Duration,
    /// The longest that a message of a link takes, nearly always.
    link: Duration,
    /// Writes that were sent.
    sent: AtomicU64,
    /// The end of the log after the last write: what every replica has to reach.
    target: Mutex<Option<(u64, u64)>>,
    /// Whether a replica is to take the place of a leader that has died.
    promotes: bool,
    /// The logs that the leader has written.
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

    /// `SET` and `WAIT`, sent together over one connection: `WAIT` counts the replicas that have the writes of
    /// its own connection.
    async fn set(&self, write: &PlannedWrite) -> WriteAnswer {
        self.sent.fetch_add(1, Ordering::Relaxed);
        let mut connection = match self.connections.for_a_write().await {
            Ok(connection) => connection,
            Err(error) => return WriteAnswer::none(text(&error)),
        };
        let wait_ms = self.wait.as_millis().max(1).to_string();
        let mut both = pipe();
        both.cmd("SET").arg(write.key.as_str()).arg(&write.value).ignore();
        both.cmd("WAIT").arg(self.quorum.get()).arg(wait_ms);
        match both.query_async::<(u32,)>(&mut connection).await {
            Ok((acks,)) => {
                self.connections.keep(connection);
                self.counted(acks)
            }
            Err(error) if is_an_answer(&error) => {
                // As a server does that has become a replica.
                self.connections.keep(connection);
                WriteAnswer::failed(format!("the leader refused it: {}", text(&error)))
            }
            // The connection goes: its answer may still come.
            Err(error) if error.is_timeout() => {
                WriteAnswer::none(format!("no answer within {} s", (self.wait + ANSWER_MARGIN).as_secs_f64()))
            }
            Err(error) => WriteAnswer::none(format!("the connection broke: {}", text(&error))),
        }
    }

    /// The answer to a write that this many replicas have acknowledged.
    fn counted(&self, acks: u32) -> WriteAnswer {
        let missed = || format!("{acks} of {} acknowledgements within {} s", self.quorum, self.wait.as_secs_f64());
        let answer = if acks >= self.quorum.get() { WriteAnswer::ok() } else { WriteAnswer::failed(missed()) };
        WriteAnswer { acks: Some(acks), ..answer }
    }

    /// Asks one node something.
    async fn ask<T: FromRedisValue>(&self, node: NodeId, command: &redis::Cmd) -> Result<T, SessionError> {
        let refuse = |error: &RedisError| {
            let refusal = SessionError::new(node, name(command), text(error));
            if is_lasting(error) { refusal.lasting() } else { refusal }
        };
        let mut connection = self.connections.to(node).await.map_err(|error| refuse(&error))?;
        let answer = command.query_async(&mut connection).await;
        answer.map_err(|error: RedisError| {
            if !is_an_answer(&error) {
                self.connections.close(node);
            }
            refuse(&error)
        })
    }

    async fn info(&self, node: NodeId) -> Result<Info, SessionError> {
        Ok(Info::parse(&self.ask::<String>(node, &cmd("INFO")).await?))
    }

    async fn held_by(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let flat: Vec<String> = self.ask(node, cmd("EVAL").arg(DUMP).arg(0)).await?;
        let pairs = flat.as_chunks().0.iter().map(|[key, value]| (key.clone(), value.clone()));
        Ok(store_dump(node, pairs.collect(), BTreeMap::new()))
    }

    /// Whether a node answers, and a follower has its leader's data.
    async fn is_ready(&self, node: NodeId) -> Result<(), SessionError> {
        self.ask::<String>(node, &cmd("PING")).await?;
        // Otherwise a leader that is told to end waits for replicas that lag. Servers before 7.0 do not
        // wait, and do not know the setting.
        let _: Result<String, _> = self.ask(node, cmd("CONFIG").arg("SET").arg("shutdown-timeout").arg(0)).await;
        Ok(())
    }

    /// Whether the leader counts a follower among its replicas.
    async fn is_joined(&self, node: NodeId) -> Result<(), SessionError> {
        if node.is_leader() {
            return Ok(());
        }
        let refuse = |reason: &str| SessionError::new(node, "INFO replication", reason);
        let own = self.info(node).await?;
        if !own.is_linked() {
            return Err(refuse("it does not come online: it has not copied what the leader holds; see its log"));
        }
        let leader = self.leader().await?;
        leader.log_id().into_iter().for_each(|id| self.logs.note(id));
        match leader.replicas().get(&node.to_string()) {
            Some(replica) if replica.has(1) => Ok(()),
            Some(_) => Err(refuse("the leader is still synchronising it")),
            None => Err(refuse("the leader does not list it among its replicas")),
        }
    }

    /// What the leader says of itself and its replicas. Where its log is empty, as after a start, it gets something to
    /// acknowledge that is no write: of a replica that has acknowledged nothing it is not known what it holds.
    async fn leader(&self) -> Result<Info, SessionError> {
        let info = self.info(NodeId::Leader).await?;
        if log_end(&info)? == 0 {
            let _: i64 = self.ask(NodeId::Leader, cmd("PUBLISH").arg("labctl").arg("ready")).await?;
        }
        Ok(info)
    }

    /// How much of its leader's log a replica has, also once the leader is gone.
    async fn replica_position(&self, node: NodeId) -> Result<LogPosition, SessionError> {
        let position = self.logs.position(&self.info(node).await?);
        let refuse = || SessionError::new(node, "INFO replication", "it does not say what it has copied");
        position.ok_or_else(refuse)
    }

    /// Takes note of the logs that replicas have of earlier starts of the leader, which has just been started again.
    async fn note_earlier_logs(&self) {
        let ask = |node| async move { timeout(LOG_LIMIT, self.info(node)).await.ok()?.ok() };
        let answers = join_all(NodeId::all(self.followers).map(ask)).await;
        if let Some((Some(leader), replicas)) = answers.split_first() {
            self.logs.note_earlier(leader, replicas.iter().flatten());
        }
    }

    /// What replicas still lack of the log as it was after the last write.
    async fn pending(&self) -> Result<PendingCopies, SessionError> {
        let target = match self.target() {
            Some(target) => target,
            // Before asking for acknowledgements, which is written to the log too.
            None => self.set_target(log_end(&self.leader().await?)?),
        };
        // A replica acknowledges once a second, or when the leader asks, which it does for `WAIT`.
        if let Some(mut writer) = self.connections.idle_writer() {
            let mut wait = cmd("WAIT");
            wait.arg(self.followers.get()).arg(ACKNOWLEDGEMENT_PROBE_MS);
            // Without an answer `INFO` says what is wrong.
            let _: Result<u32, _> = wait.query_async(&mut writer).await;
        }
        let info = self.leader().await?;
        let end = log_end(&info)?;
        if end < target {
            // A leader that was started again begins a new log.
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

    /// The end of the log after the last write, if it is known.
    fn target(&self) -> Option<u64> {
        let (after, target) = (*ignore_poison(self.target.lock()))?;
        (after == self.sent.load(Ordering::Relaxed)).then_some(target)
    }

    fn set_target(&self, target: u64) -> u64 {
        *ignore_poison(self.target.lock()) = Some((self.sent.load(Ordering::Relaxed), target));
        target
    }
}

/// The end of a leader's log.
fn log_end(info: &Info) -> Result<u64, SessionError> {
    let refuse = || SessionError::new(NodeId::Leader, "INFO replication", "it does not say master_repl_offset");
    info.log_end().ok_or_else(refuse)
}

impl Session for RedisSession {
    fn write<'a>(&'a self, write: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
        self.set(write).boxed()
    }

    fn read<'a>(&'a self, node: NodeId, key: &'a str) -> SessionFuture<'a, Option<Found>> {
        let found = async move {
            let value: Option<String> = self.ask(node, cmd("GET").arg(key)).await?;
            Ok(value.map(|value| Found { value, version: None }))
        };
        found.boxed()
    }

    fn reads_many(&self) -> bool {
        true
    }

    fn read_many<'a>(&'a self, node: NodeId, keys: &'a [&'a str]) -> SessionFuture<'a, Vec<Option<Found>>> {
        let found = async move {
            let values: Vec<Option<String>> = self.ask(node, cmd("MGET").arg(keys)).await?;
            Ok(values.into_iter().map(|value| value.map(|value| Found { value, version: None })).collect())
        };
        found.boxed()
    }

    fn dump(&self, node: NodeId) -> SessionFuture<'_, StoreDump> {
        self.held_by(node).boxed()
    }

    fn ready(&self, node: NodeId) -> SessionFuture<'_, ()> {
        self.is_ready(node).boxed()
    }

    fn warm_up(&self, connections: usize) -> SessionFuture<'_, ()> {
        let refuse = |error| SessionError::new(NodeId::Leader, "connect", text(&error));
        self.connections.open(connections).map_err(refuse).boxed()
    }

    fn in_flight(&self) -> SessionFuture<'_, PendingCopies> {
        self.pending().boxed()
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.wait + 2 * self.link + Duration::from_secs(SILENT_S), notice: None }
    }

    fn position(&self, node: NodeId) -> SessionFuture<'_, LogPosition> {
        self.replica_position(node).boxed()
    }

    fn promote(&self, node: NodeId) -> SessionFuture<'_, ()> {
        let promote = async move { self.ask::<()>(node, cmd("REPLICAOF").arg("NO").arg("ONE")).await };
        promote.boxed()
    }

    fn write_to<'a>(&'a self, node: NodeId, key: &'a str, value: &'a str) -> SessionFuture<'a, ()> {
        let write = async move { self.ask::<()>(node, cmd("SET").arg(key).arg(value)).await };
        write.boxed()
    }

    fn restarted(&self, node: NodeId) -> SessionFuture<'_, ()> {
        let noted = async move {
            if self.promotes && node.is_leader() {
                self.note_earlier_logs().await;
            }
            Ok(())
        };
        noted.boxed()
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.connections.redirect(endpoints);
    }

    fn joined(&self, node: NodeId) -> SessionFuture<'_, ()> {
        self.is_joined(node).boxed()
    }

    fn version(&self) -> SessionFuture<'_, String> {
        let version = async move {
            let version = self.info(NodeId::Leader).await?.version();
            version.ok_or_else(|| SessionError::new(NodeId::Leader, "INFO server", "it does not say its version"))
        };
        version.boxed()
    }

    fn notes(&self) -> BoxFuture<'_, BTreeMap<String, String>> {
        let notes = async move {
            let mut text = String::new();
            for section in ["server", "replication"] {
                match self.ask::<String>(NodeId::Leader, cmd("INFO").arg(section)).await {
                    Ok(answer) => text.push_str(&answer.replace("\r\n", "\n")),
                    Err(error) => text.push_str(&format!("{error}\n")),
                }
            }
            BTreeMap::from([("leader-info".to_owned(), text)])
        };
        notes.boxed()
    }
}

/// The command's own name.
fn name(command: &redis::Cmd) -> String {
    match command.args_iter().next() {
        Some(redis::Arg::Simple(bytes)) => String::from_utf8_lossy(bytes).into_owned(),
        _ => "a command".to_owned(),
    }
}
