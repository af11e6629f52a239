//! The PostgreSQL session.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::try_join_all;
use tokio::time::{sleep, timeout};
use tokio_postgres::types::{PgLsn, ToSql, Type};
use tokio_postgres::{Row, SimpleQueryMessage};

use super::connection::{PostgresConnection, PostgresError, QUERY_TIMEOUT, UPSERT, within};
use super::pending::{LogEnd, STANDBYS, Writers, pending, standbys, writers_query};
use crate::connections::ConnectionPool;
use crate::delays::longest_delay;
use crate::session::{
    Found, LogPosition, PendingCopies, PlannedWrite, Session, SessionError, SettleLimits, WriteAnswer, store_dump,
};
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Followers, NodeId, Quorum, StoreDump, ignore_poison};

/// In containers, this timeout includes creating the data directories.
const READY_TIMEOUT: Duration = Duration::from_mins(2);
/// Standbys report their position once per second. A standby counts as unreachable after this much silence, plus the
/// link delay.
const SILENT: Duration = Duration::from_secs(3);
/// The interval at which the standbys are checked after the warm-up.
const WARM_UP_POLL: Duration = Duration::from_millis(10);

/// Commits a WAL record that changes no data, which forces earlier asynchronous commits to be flushed.
const MARK: &str = "SELECT pg_logical_emit_message(true, 'labctl', '')";
/// The end of a standby's WAL, whether streamed or restored from the base backup.
const POSITION: &str = "SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())";
/// Promotes a standby and waits up to 9 s for the promotion.
const PROMOTE: &str = "SELECT pg_promote(true, 9)";
/// Diagnostic queries whose results are saved with the run.
const NOTES: [&str; 3] = [
    "SELECT version(), current_setting('synchronous_standby_names') AS synchronous_standby_names, \
     current_setting('synchronous_commit') AS synchronous_commit_of_this_session, current_setting('fsync') AS fsync",
    "SELECT application_name, state, sync_state, sent_lsn, write_lsn, flush_lsn, replay_lsn FROM pg_stat_replication",
    "SELECT application_name, state, wait_event_type, wait_event, count(*) FROM pg_stat_activity \
     WHERE backend_type = 'client backend' GROUP BY 1, 2, 3, 4",
];

/// Dumps are paged so that the query timeout does not limit their size.
const PAGE_ROWS: usize = 2000;

/// A query parameter and its type.
type Value<'a> = (&'a (dyn ToSql + Sync), Type);

/// A session with a primary and its standbys.
#[derive(Debug)]
pub(super) struct PostgresSession {
    connections: ConnectionPool<Arc<PostgresConnection>>,
    followers: Followers,
    quorum: Quorum,
    /// How long a commit may wait for its quorum.
    wait: Duration,
    /// The longest link delay.
    link: Duration,
    /// The number of writes sent.
    sent: AtomicU64,
    /// The WAL position that every standby must replay.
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

    /// Runs one upsert as its own transaction. The server responds once the quorum has acknowledged the commit.
    async fn upsert(&self, write: &PlannedWrite) -> WriteAnswer {
        self.sent.fetch_add(1, Ordering::Relaxed);
        let connection = match self.connections.writer_with_retry().await {
            Ok(connection) => connection,
            Err(error) if error.is_refusal() => return refused(&error),
            Err(error) => return WriteAnswer::none(error.to_string()),
        };
        let written = connection.upsert(&write.key, &write.value, self.wait).await;
        match (written, connection.warning()) {
            // If the wait for standbys is cancelled, the server reports success and warns that the commit is only
            // local.
            (_, Some(warning)) => WriteAnswer::none(format!("the server warned: {warning}")),
            (Ok(()), None) => {
                self.connections.keep(connection);
                WriteAnswer::ok()
            }
            (Err(error), None) if error.is_refusal() => {
                self.connections.keep(connection);
                refused(&error)
            }
            // Drop the connection, because the response may still arrive.
            (Err(error @ PostgresError::TimedOut(_)), None) => WriteAnswer::none(error.to_string()),
            (Err(error), None) => WriteAnswer::none(format!("the connection broke: {error}")),
        }
    }

    /// Waits until every connected standby has replayed the WAL.
    async fn await_standbys(&self) -> Result<(), SessionError> {
        while self.in_flight_now().await?.copies > 0 {
            sleep(WARM_UP_POLL).await;
        }
        Ok(())
    }

    /// Runs a query on one node in a single round trip.
    async fn query(&self, node: NodeId, sql: &str, values: &[Value<'_>]) -> Result<Vec<Row>, SessionError> {
        let request = async {
            let connection = self.connections.to(node).await?;
            within(QUERY_TIMEOUT, connection.client.query_typed(sql, values)).await
        };
        request.await.map_err(|error| self.query_error(node, sql, &error))
    }

    /// Runs a query that must return a row.
    async fn query_one(&self, node: NodeId, sql: &str) -> Result<Row, SessionError> {
        let rows = self.query(node, sql, &[]).await?;
        rows.into_iter().next().ok_or_else(|| SessionError::new(node, sql, "the query returned no rows"))
    }

    /// Converts a query error, and discards the connection unless it is still usable.
    fn query_error(&self, node: NodeId, sql: &str, error: &PostgresError) -> SessionError {
        if !error.is_refusal() {
            self.connections.close(node);
        }
        let query_error = SessionError::new(node, sql, error.to_string());
        if error.is_lasting() { query_error.lasting() } else { query_error }
    }

    /// Reads several keys from one node, preserving their order.
    async fn values_of(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        let sql = "SELECT key, value FROM store WHERE key = ANY($1)";
        let rows = self.query(node, sql, &[(&keys, Type::TEXT_ARRAY)]).await?;
        let mut values: HashMap<&str, &str> = rows.iter().map(|row| (row.get(0), row.get(1))).collect();
        let found = |value: &str| Found { value: value.to_owned(), version: None };
        Ok(keys.iter().map(|key| values.remove(key).map(found)).collect())
    }

    /// Counts the standbys and writes that have not finished replicating.
    async fn in_flight_now(&self) -> Result<PendingCopies, SessionError> {
        let leader = NodeId::Leader;
        let writers = Writers::from_row(&self.query_one(leader, &writers_query()).await?);
        let sent = self.sent.load(Ordering::Relaxed);
        let known = ignore_poison(self.target.lock()).filter(|end| end.is_after_all(sent, writers));
        let target = match known {
            Some(end) => end.lsn,
            None => {
                self.query(leader, MARK, &[]).await?;
                let lsn = self.query_one(leader, "SELECT pg_current_wal_flush_lsn()").await?.get(0);
                *ignore_poison(self.target.lock()) = Some(LogEnd { sent, writers, lsn });
                lsn
            }
        };
        let standbys = standbys(&self.query(leader, STANDBYS, &[(&target, Type::PG_LSN)]).await?);
        Ok(pending(self.followers, self.quorum, &standbys, writers, SILENT + 2 * self.link))
    }

    /// Formats a query and its result for the log.
    async fn describe(&self, sql: &str) -> String {
        let request = async {
            let connection = self.connections.to(NodeId::Leader).await?;
            within(QUERY_TIMEOUT, connection.client.simple_query(sql)).await
        };
        let answer = match request.await {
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

fn refused(error: &PostgresError) -> WriteAnswer {
    WriteAnswer::failed(format!("the leader refused the write: {error}"))
}

#[async_trait]
impl Session for PostgresSession {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        self.upsert(write).await
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        Ok(self.values_of(node, &[key]).await?.pop().flatten())
    }

    fn reads_many(&self) -> bool {
        true
    }

    async fn read_many(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        self.values_of(node, keys).await
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let sql = format!("SELECT key, value FROM store WHERE key > $1 ORDER BY key LIMIT {PAGE_ROWS}");
        let (mut store, mut after) = (BTreeMap::new(), String::new());
        loop {
            let rows = self.query(node, &sql, &[(&after, Type::TEXT)]).await?;
            store.extend(rows.iter().map(|row| (row.get(0), row.get(1))));
            match rows.get(PAGE_ROWS - 1) {
                Some(last) => after = last.get(0),
                None => return Ok(store_dump(node, store, BTreeMap::new())),
            }
        }
    }

    /// Checks that a node responds. On the primary this uses a write connection, which then stays in the pool.
    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        const PING: &str = "SELECT 1";
        if !node.is_leader() {
            return self.query(node, PING, &[]).await.map(drop);
        }
        let request = async {
            let writer = self.connections.writer().await?;
            within(QUERY_TIMEOUT, writer.client.simple_query(PING)).await?;
            Ok(writer)
        };
        let writer = request.await.map_err(|error| self.query_error(node, PING, &error))?;
        self.connections.keep(writer);
        Ok(())
    }

    /// Succeeds once the primary streams WAL to the node.
    async fn joined(&self, node: NodeId) -> Result<(), SessionError> {
        if node.is_leader() {
            return Ok(());
        }
        let rows = self.query(NodeId::Leader, STANDBYS, &[(&PgLsn::from(0), Type::PG_LSN)]).await?;
        if standbys(&rows).contains_key(&node.to_string()) {
            return Ok(());
        }
        let reason = "the leader does not list this node among its standbys; see the node's log";
        Err(SessionError::new(node, "pg_stat_replication", reason))
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        self.in_flight_now().await
    }

    /// Opens the write connections and commits once on each. The first commits of a new cluster are slow, and would
    /// otherwise determine p95 and p99.
    async fn warm_up(&self, count: usize) -> Result<(), SessionError> {
        let writers = try_join_all((0..count).map(|_| self.connections.writer_with_retry())).await;
        let writers = writers.map_err(|error| SessionError::new(NodeId::Leader, "connect", error.to_string()))?;
        let commits = writers.iter().enumerate().map(|(number, writer)| writer.commit_without_a_row(number));
        try_join_all(commits).await.map_err(|error| SessionError::new(NodeId::Leader, "warm-up", error.to_string()))?;
        for writer in writers {
            self.connections.keep(writer);
        }
        // A fault may keep a standby from receiving the commits, so a timeout is not an error.
        let limit = QUERY_TIMEOUT.min(SILENT + 2 * self.link);
        timeout(limit, self.await_standbys()).await.unwrap_or(Ok(()))
    }

    fn ready_limit(&self) -> Duration {
        READY_TIMEOUT
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.wait + 2 * self.link + SILENT, notice: None }
    }

    async fn position(&self, node: NodeId) -> Result<LogPosition, SessionError> {
        Ok(u64::from(self.query_one(node, POSITION).await?.get::<_, PgLsn>(0)).into())
    }

    async fn promote(&self, node: NodeId) -> Result<(), SessionError> {
        let is_done: bool = self.query_one(node, PROMOTE).await?.get(0);
        is_done.then_some(()).ok_or_else(|| SessionError::new(node, PROMOTE, "the node is still a standby"))
    }

    async fn write_to(&self, node: NodeId, key: &str, value: &str) -> Result<(), SessionError> {
        let write = async move { self.connections.to(node).await?.upsert(key, value, QUERY_TIMEOUT).await };
        write.await.map_err(|error| self.query_error(node, UPSERT, &error))
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.connections.redirect(endpoints);
    }

    async fn version(&self) -> Result<String, SessionError> {
        let version: String = self.query_one(NodeId::Leader, "SHOW server_version").await?.get(0);
        // For example, `15.18 (Debian 15.18-0+deb12u1)`.
        Ok(format!("PostgreSQL {}", version.split_whitespace().next().unwrap_or_default()))
    }

    async fn notes(&self) -> BTreeMap<String, String> {
        let mut text = String::new();
        for sql in NOTES {
            text.push_str(&self.describe(sql).await);
        }
        BTreeMap::from([("leader-info".to_owned(), text)])
    }
}
