//! Sessions with PostgreSQL servers.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, TryFutureExt};
use tokio_postgres::types::{PgLsn, ToSql, Type};
use tokio_postgres::{Row, SimpleQueryMessage};

use super::connection::{PostgresConnection, PostgresError, UPSERT, within};
use super::pending::{LogEnd, STANDBYS, Writers, pending, standbys, writers_question};
use crate::systems::connections::ConnectionPool;
use crate::systems::delays::longest_delay;
use crate::systems::session::{
    Found, LogPosition, PendingCopies, PlannedWrite, Session, SessionError, SessionFuture, SettleLimits, WriteAnswer,
    store_dump,
};
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Followers, NodeId, Quorum, StoreDump, ignore_poison};

/// How long a server may take to answer a question.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);
/// How long the nodes may take until they answer, once they listen. In containers their databases are made meanwhile.
const READY_LIMIT: Duration = Duration::from_mins(2);
/// A standby says every second how far it has come. One that has been silent for longer than this, and than its link takes,
/// is out of reach.
const SILENT: Duration = Duration::from_secs(3);

/// Something for the log that is no write, and makes the leader write the log down up to there: of asynchronous commits it
/// may not have done so yet.
const MARK: &str = "SELECT pg_logical_emit_message(true, 'labctl', '')";
/// How much of its leader's log a standby has received, or had before it was copied.
const POSITION: &str = "SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())";
/// Makes a standby the leader, and waits up to 9 s for that.
const PROMOTE: &str = "SELECT pg_promote(true, 9)";
/// What the leader and its standbys said at the end.
const NOTES: [&str; 3] = [
    "SELECT version(), current_setting('synchronous_standby_names') AS synchronous_standby_names, \
     current_setting('synchronous_commit') AS synchronous_commit_of_questions, current_setting('fsync') AS fsync",
    "SELECT application_name, state, sync_state, sent_lsn, write_lsn, flush_lsn, replay_lsn FROM pg_stat_replication",
    "SELECT application_name, state, wait_event_type, wait_event, count(*) FROM pg_stat_activity \
     WHERE backend_type = 'client backend' GROUP BY 1, 2, 3, 4",
];

/// A value of a question, and its type.
type Value<'a> = (&'a (dyn ToSql + Sync), Type);

/// A session with a primary and its standbys.
#[derive(Debug)]
pub(super) struct PostgresSession {
    connections: ConnectionPool<Arc<PostgresConnection>>,
    followers: Followers,
    quorum: Quorum,
    /// How long a commit may wait for its quorum.
    wait: Duration,
    /// The longest that a message of a link takes, nearly always.
    link: Duration,
    /// Writes that were sent.
    sent: AtomicU64,
    /// What every standby has to replay.
    target: Mutex<Option<LogEnd>>,
}

impl PostgresSession {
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
        }
    }

    /// A write of its own transaction: the server answers once it is committed and its quorum has acknowledged it.
    async fn upsert(&self, write: &PlannedWrite) -> WriteAnswer {
        self.sent.fetch_add(1, Ordering::Relaxed);
        let connection = match self.connections.for_a_write().await {
            Ok(connection) => connection,
            Err(error) if error.is_refusal() => return refused(&error),
            Err(error) => return WriteAnswer::none(error.to_string()),
        };
        let written = connection.upsert(&write.key, &write.value, self.wait).await;
        match (written, connection.warning()) {
            // A server that is told to wait no longer answers with success, and warns that only it has the write.
            (_, Some(warning)) => WriteAnswer::none(format!("the server warned: {warning}")),
            (Ok(()), None) => {
                self.connections.keep(connection);
                WriteAnswer::ok()
            }
            (Err(error), None) if error.is_refusal() => {
                self.connections.keep(connection);
                refused(&error)
            }
            // The connection is closed: its answer may still come.
            (Err(error @ PostgresError::Silent(_)), None) => WriteAnswer::none(error.to_string()),
            (Err(error), None) => WriteAnswer::none(format!("the connection broke: {error}")),
        }
    }

    /// Asks one node something, in one request.
    async fn ask(&self, node: NodeId, sql: &str, values: &[Value<'_>]) -> Result<Vec<Row>, SessionError> {
        let asked = async {
            let connection = self.connections.to(node).await?;
            within(ANSWER_LIMIT, connection.client.query_typed(sql, values)).await
        };
        asked.await.map_err(|error| self.unanswered(node, sql, &error))
    }

    /// Asks one node something that has one row for an answer.
    async fn ask_one(&self, node: NodeId, sql: &str) -> Result<Row, SessionError> {
        let rows = self.ask(node, sql, &[]).await?;
        rows.into_iter().next().ok_or_else(|| SessionError::new(node, sql, "it answers with no row"))
    }

    /// Why a question has no answer; the next one takes another connection, unless the server has refused this one.
    fn unanswered(&self, node: NodeId, question: &str, error: &PostgresError) -> SessionError {
        if !error.is_refusal() {
            self.connections.close(node);
        }
        let unanswered = SessionError::new(node, question, error.to_string());
        if error.is_lasting() { unanswered.lasting() } else { unanswered }
    }

    async fn held_by(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let rows = self.ask(node, "SELECT key, value FROM store", &[]).await?;
        Ok(store_dump(node, rows.iter().map(|row| (row.get(0), row.get(1))).collect(), BTreeMap::new()))
    }

    /// What one node holds for these keys, in their order.
    async fn values_of(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        let sql = "SELECT key, value FROM store WHERE key = ANY($1)";
        let rows = self.ask(node, sql, &[(&keys, Type::TEXT_ARRAY)]).await?;
        let mut values: HashMap<&str, &str> = rows.iter().map(|row| (row.get(0), row.get(1))).collect();
        let found = |value: &str| Found { value: value.to_owned(), version: None };
        Ok(keys.iter().map(|key| values.remove(key).map(found)).collect())
    }

    /// Whether a node answers. Of a leader a connection for writes is asked, which then is there for one: asked for as many
    /// times as there are writes at a time, it has as many connections.
    async fn is_ready(&self, node: NodeId) -> Result<(), SessionError> {
        const QUESTION: &str = "SELECT 1";
        if !node.is_leader() {
            return self.ask(node, QUESTION, &[]).await.map(drop);
        }
        let asked = async {
            let writer = self.connections.writer().await?;
            within(ANSWER_LIMIT, writer.client.simple_query(QUESTION)).await?;
            Ok(writer)
        };
        let writer = asked.await.map_err(|error| self.unanswered(node, QUESTION, &error))?;
        self.connections.keep(writer);
        Ok(())
    }

    /// Whether the leader streams its log to a follower.
    async fn is_joined(&self, node: NodeId) -> Result<(), SessionError> {
        if node.is_leader() {
            return Ok(());
        }
        let rows = self.ask(NodeId::Leader, STANDBYS, &[(&PgLsn::from(0), Type::PG_LSN)]).await?;
        if standbys(&rows).contains_key(&node.to_string()) {
            return Ok(());
        }
        let reason = "the leader does not list it among its standbys; see its log";
        Err(SessionError::new(node, "pg_stat_replication", reason))
    }

    /// What standbys still lack of the log as it was after the last write.
    async fn in_flight_now(&self) -> Result<PendingCopies, SessionError> {
        let leader = NodeId::Leader;
        let writers = Writers::from_row(&self.ask_one(leader, &writers_question()).await?);
        let sent = self.sent.load(Ordering::Relaxed);
        let known = ignore_poison(self.target.lock()).filter(|end| end.is_after_all(sent, writers));
        let target = match known {
            Some(end) => end.lsn,
            None => {
                self.ask(leader, MARK, &[]).await?;
                let lsn = self.ask_one(leader, "SELECT pg_current_wal_flush_lsn()").await?.get(0);
                *ignore_poison(self.target.lock()) = Some(LogEnd { sent, writers, lsn });
                lsn
            }
        };
        let standbys = standbys(&self.ask(leader, STANDBYS, &[(&target, Type::PG_LSN)]).await?);
        Ok(pending(self.followers, self.quorum, &standbys, writers, SILENT + 2 * self.link))
    }

    /// A question and its answer as text.
    async fn noted(&self, sql: &str) -> String {
        let asked = async {
            let connection = self.connections.to(NodeId::Leader).await?;
            within(ANSWER_LIMIT, connection.client.simple_query(sql)).await
        };
        let answer = match asked.await {
            Ok(messages) => messages.iter().filter_map(line).collect::<Vec<_>>().join("\n"),
            Err(error) => error.to_string(),
        };
        format!("{sql}\n{answer}\n\n")
    }
}

/// A row as `name=value name=value`.
fn line(message: &SimpleQueryMessage) -> Option<String> {
    let SimpleQueryMessage::Row(row) = message else { return None };
    let columns = row.columns().iter().enumerate();
    let columns = columns.map(|(index, column)| format!("{}={}", column.name(), row.get(index).unwrap_or("")));
    Some(columns.collect::<Vec<_>>().join(" "))
}

/// A write that the leader refused.
fn refused(error: &PostgresError) -> WriteAnswer {
    WriteAnswer::failed(format!("the leader refused it: {error}"))
}

impl Session for PostgresSession {
    fn write<'a>(&'a self, write: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
        self.upsert(write).boxed()
    }

    fn read<'a>(&'a self, node: NodeId, key: &'a str) -> SessionFuture<'a, Option<Found>> {
        async move { Ok(self.values_of(node, &[key]).await?.pop().flatten()) }.boxed()
    }

    fn reads_many(&self) -> bool {
        true
    }

    fn read_many<'a>(&'a self, node: NodeId, keys: &'a [&'a str]) -> SessionFuture<'a, Vec<Option<Found>>> {
        self.values_of(node, keys).boxed()
    }

    fn dump(&self, node: NodeId) -> SessionFuture<'_, StoreDump> {
        self.held_by(node).boxed()
    }

    fn ready(&self, node: NodeId) -> SessionFuture<'_, ()> {
        self.is_ready(node).boxed()
    }

    fn joined(&self, node: NodeId) -> SessionFuture<'_, ()> {
        self.is_joined(node).boxed()
    }

    fn in_flight(&self) -> SessionFuture<'_, PendingCopies> {
        self.in_flight_now().boxed()
    }

    fn warm_up(&self, connections: usize) -> SessionFuture<'_, ()> {
        let refuse = |error: PostgresError| SessionError::new(NodeId::Leader, "connect", error.to_string());
        self.connections.open(connections).map_err(refuse).boxed()
    }

    fn ready_limit(&self) -> Duration {
        READY_LIMIT
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.wait + 2 * self.link + SILENT, notice: None }
    }

    fn position(&self, node: NodeId) -> SessionFuture<'_, LogPosition> {
        let position = async move { Ok(u64::from(self.ask_one(node, POSITION).await?.get::<_, PgLsn>(0)).into()) };
        position.boxed()
    }

    fn promote(&self, node: NodeId) -> SessionFuture<'_, ()> {
        let promote = async move {
            let is_done: bool = self.ask_one(node, PROMOTE).await?.get(0);
            is_done.then_some(()).ok_or_else(|| SessionError::new(node, PROMOTE, "it is still a standby"))
        };
        promote.boxed()
    }

    fn write_to<'a>(&'a self, node: NodeId, key: &'a str, value: &'a str) -> SessionFuture<'a, ()> {
        let write = async move { self.connections.to(node).await?.upsert(key, value, ANSWER_LIMIT).await };
        write.map_err(move |error| self.unanswered(node, UPSERT, &error)).boxed()
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.connections.redirect(endpoints);
    }

    fn version(&self) -> SessionFuture<'_, String> {
        let version = async move {
            let said: String = self.ask_one(NodeId::Leader, "SHOW server_version").await?.get(0);
            // `15.18 (Debian 15.18-0+deb12u1)`.
            Ok(format!("PostgreSQL {}", said.split_whitespace().next().unwrap_or_default()))
        };
        version.boxed()
    }

    fn notes(&self) -> BoxFuture<'_, BTreeMap<String, String>> {
        let notes = async move {
            let mut text = String::new();
            for sql in NOTES {
                text.push_str(&self.noted(sql).await);
            }
            BTreeMap::from([("leader-info".to_owned(), text)])
        };
        notes.boxed()
    }
}
