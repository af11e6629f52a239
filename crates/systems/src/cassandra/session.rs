//! The Cassandra session.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use async_trait::async_trait;
use futures_util::future::try_join_all;

use super::client::{CqlClient, CqlError};
use super::frame::{CqlRefusal, Row, Statement};
use super::level::Level;
use super::reads::read_level;
use super::settings::{CassandraSettings, ReadRepairMode};
use crate::delays::Quiet;
use crate::retry::retry;
use crate::session::{
    Found, PendingCopies, PlannedWrite, Session, SessionError, SettleLimits, WriteAnswer, store_dump,
};
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Followers, NodeId, StoreDump, Version, ignore_poison};

/// How long the client keeps waiting after the coordinator's write timeout has expired.
const RESPONSE_MARGIN: Duration = Duration::from_secs(2);
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The time allowed for startup, and again for gossip and schema agreement.
const READY_TIMEOUT: Duration = Duration::from_mins(3);
/// How long a recovered replica may wait for its hints, which nodes dispatch every 10 s.
const HINTS_TIMEOUT: Duration = Duration::from_secs(20);
const RETRY_DELAY: Duration = Duration::from_millis(100);

const VERSION: &str = "SELECT release_version FROM system.local";

/// The statements of one run, which has its own keyspace.
#[derive(Debug)]
struct Statements {
    keyspace: String,
    write: String,
    read: String,
    dump: String,
    /// A write outside the workload's table, for readiness checks and warm-up.
    ping: String,
}

impl Statements {
    fn new() -> Self {
        // The name must be unique across processes: runs share nodes, and on a swarm each run has its own `labctl
        // drive` process.
        let keyspace = format!("labctl_{}", UNIX_EPOCH.elapsed().unwrap_or_default().as_micros());
        Self {
            write: format!("INSERT INTO {keyspace}.store (key, value) VALUES (?, ?)"),
            read: format!("SELECT value, WRITETIME(value) FROM {keyspace}.store WHERE key = ?"),
            dump: format!("SELECT key, value, WRITETIME(value) FROM {keyspace}.store"),
            ping: format!("INSERT INTO {keyspace}.ready (key) VALUES ('labctl')"),
            keyspace,
        }
    }
}

/// A session with a coordinator and the other replicas.
#[derive(Debug)]
pub(super) struct CassandraSession {
    client: CqlClient,
    followers: Followers,
    statements: Statements,
    level: Level,
    read_level: Level,
    read_repair: ReadRepairMode,
    /// How long the coordinator waits for its replicas.
    wait: Duration,
    quiet: Quiet,
    /// The last write timestamp issued.
    newest_us: Mutex<i64>,
    /// The node that receives writes. It changes on failover.
    coordinator: Mutex<NodeId>,
}

impl CassandraSession {
    pub(super) fn new(
        endpoints: &Endpoints,
        experiment: &Experiment,
        level: Level,
        settings: &CassandraSettings,
    ) -> Self {
        let mut quiet = Quiet::new(None, experiment);
        if settings.hinted_handoff && !experiment.faults.is_empty() {
            quiet.differing = quiet.differing.max(HINTS_TIMEOUT);
        }
        Self {
            client: CqlClient::new(endpoints),
            followers: experiment.followers,
            statements: Statements::new(),
            level,
            read_level: read_level(experiment),
            read_repair: settings.read_repair,
            wait: experiment.network.global_request_timeout_s.duration(),
            quiet,
            newest_us: Mutex::new(0),
            coordinator: Mutex::new(NodeId::Leader),
        }
    }

    pub(super) fn keyspace(&self) -> &str {
        &self.statements.keyspace
    }

    /// Returns a strictly increasing write timestamp.
    fn next_time_us(&self) -> i64 {
        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let now = i64::try_from(since_1970.as_micros()).unwrap_or(i64::MAX);
        let mut newest = ignore_poison(self.newest_us.lock());
        *newest = now.max(newest.saturating_add(1));
        *newest
    }

    async fn insert(&self, write: &PlannedWrite) -> WriteAnswer {
        let time_us = self.next_time_us();
        let values = [write.key.as_str(), &write.value];
        let statement =
            Statement { text: &self.statements.write, values: &values, level: self.level, written_us: Some(time_us) };
        let deadline = Instant::now() + self.wait;
        let answer = loop {
            let coordinator = *ignore_poison(self.coordinator.lock());
            match self.client.execute(coordinator, &statement, self.wait + RESPONSE_MARGIN).await {
                // The write was not sent, so it is safe to retry, possibly on a new coordinator.
                Err(CqlError::Unreachable(_)) if Instant::now() < deadline => tokio::time::sleep(RETRY_DELAY).await,
                answer => break answer,
            }
        };
        match answer {
            Ok(_) => WriteAnswer { version: version(time_us), ..WriteAnswer::ok() },
            Err(CqlError::Refused(refusal)) => refused(&refusal),
            Err(error) => WriteAnswer::none(error.to_string()),
        }
    }

    /// Runs a query against one node's own replica.
    async fn query(&self, node: NodeId, text: &str, values: &[&str]) -> Result<Vec<Row>, SessionError> {
        self.query_at(node, text, values, Level::One).await
    }

    async fn query_at(
        &self,
        node: NodeId,
        text: &str,
        values: &[&str],
        level: Level,
    ) -> Result<Vec<Row>, SessionError> {
        let statement = Statement { text, values, level, written_us: None };
        self.client.execute(node, &statement, QUERY_TIMEOUT).await.map_err(|error| session_error(node, text, &error))
    }

    /// Retries a statement until it succeeds or the readiness timeout expires.
    async fn retry(&self, node: NodeId, text: &str, level: Level) -> Result<(), SessionError> {
        retry(READY_TIMEOUT, || self.query_at(node, text, &[], level)).await.map(drop)
    }

    /// Writes and reads until latency stops improving. The JIT compiler needs about a thousand requests.
    async fn warm_up_jit(&self) -> Result<(), SessionError> {
        const MAX_ROUNDS: usize = 12;
        const CONCURRENCY: usize = 10;
        let mut before = Duration::MAX;
        for _ in 0..MAX_ROUNDS {
            let begun = Instant::now();
            let client = |_| async {
                for node in (0..5).flat_map(|_| NodeId::all(self.followers)) {
                    self.query(NodeId::Leader, &self.statements.ping, &[]).await?;
                    self.query(node, &self.statements.read, &["labctl"]).await?;
                }
                Ok(())
            };
            try_join_all((0..CONCURRENCY).map(client)).await?;
            let elapsed = begun.elapsed();
            if elapsed > before.mul_f64(0.9) {
                break;
            }
            before = elapsed;
        }
        Ok(())
    }

    async fn select(&self, node: NodeId, key: &str, level: Level) -> Result<Option<Found>, SessionError> {
        let rows = self.query_at(node, &self.statements.read, &[key], level).await?;
        let found = |row: Row| match <[_; 2]>::try_from(row).ok()? {
            [Some(value), time] => Some(Found { value: text(value), version: time.and_then(time_of) }),
            [None, _] => None,
        };
        Ok(rows.into_iter().find_map(found))
    }
}

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned())
}

/// Decodes a `WRITETIME` value, which serves as the version.
fn time_of(bytes: Vec<u8>) -> Option<Version> {
    version(i64::from_be_bytes(bytes.try_into().ok()?))
}

fn version(time_us: i64) -> Option<Version> {
    u64::try_from(time_us).ok().map(Version::new)
}

/// Classifies an error response to a write.
fn refused(refusal: &CqlRefusal) -> WriteAnswer {
    let why = if refusal.is_unavailable() { "too few replicas are alive: " } else { "" };
    // The coordinator includes its own replica in this count.
    let acks = refusal.acknowledged.map(|replicas| replicas.saturating_sub(1));
    let message = format!("{why}{refusal}");
    if refusal.missed_level() {
        WriteAnswer { acks, ..WriteAnswer::failed(message) }
    } else {
        WriteAnswer::none(message)
    }
}

fn session_error(node: NodeId, request: &str, error: &CqlError) -> SessionError {
    let refusal = SessionError::new(node, request, error.to_string());
    if matches!(error, CqlError::WantsPassword | CqlError::Unreadable) { refusal.lasting() } else { refusal }
}

#[async_trait]
impl Session for CassandraSession {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        self.insert(write).await
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.select(node, key, Level::One).await
    }

    /// Reads at the configured level. Dumps and the reads that measure replication lag always use `ONE`.
    async fn client_read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.select(node, key, self.read_level).await
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let (mut store, mut versions) = (BTreeMap::new(), BTreeMap::new());
        for row in self.query(node, &self.statements.dump, &[]).await? {
            if let Ok([Some(key), Some(value), time]) = <[_; 3]>::try_from(row) {
                let key = text(key);
                versions.extend(time.and_then(time_of).map(|time| (key.clone(), time.get())));
                store.insert(key, text(value));
            }
        }
        Ok(store_dump(node, store, versions))
    }

    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        self.query(node, VERSION, &[]).await.map(drop)
    }

    /// Creates the tables and waits until every node can write to all replicas.
    async fn prepare(&self) -> Result<(), SessionError> {
        let (replicas, Statements { keyspace, ping, .. }) = (self.followers.get() + 1, &self.statements);
        let replication = format!("{{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}");
        // Without speculative retries, a read at ONE never consults another replica.
        let options =
            format!("speculative_retry = 'NEVER' AND read_repair = '{}'", self.read_repair.to_string().to_uppercase());
        let table = |columns: &str| format!("CREATE TABLE IF NOT EXISTS {keyspace}.{columns} WITH {options}");
        let steps = [
            format!("CREATE KEYSPACE IF NOT EXISTS {keyspace} WITH replication = {replication}"),
            table("store (key text PRIMARY KEY, value text)"),
            table("ready (key text PRIMARY KEY)"),
        ];
        for text in &steps {
            self.retry(NodeId::Leader, text, Level::One).await?;
        }
        let pings = NodeId::all(self.followers).map(|node| self.retry(node, ping, Level::All));
        try_join_all(pings).await?;
        self.warm_up_jit().await
    }

    async fn warm_up(&self, connections: usize) -> Result<(), SessionError> {
        let opened = try_join_all((0..connections).map(|_| self.client.open(NodeId::Leader))).await;
        opened.map(drop).map_err(|error| session_error(NodeId::Leader, "connect", &error))
    }

    fn ready_limit(&self) -> Duration {
        READY_TIMEOUT
    }

    fn quiet(&self) -> Option<Quiet> {
        Some(self.quiet)
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        // Cassandra does not report replication progress; see `quiet`.
        Ok(PendingCopies::default())
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.quiet.differing, notice: None }
    }

    async fn promote(&self, node: NodeId) -> Result<(), SessionError> {
        *ignore_poison(self.coordinator.lock()) = node;
        Ok(())
    }

    async fn write_to(&self, node: NodeId, key: &str, value: &str) -> Result<(), SessionError> {
        let text = self.statements.write.as_str();
        let statement = Statement { text, values: &[key, value], level: self.level, written_us: None };
        match self.client.execute(node, &statement, QUERY_TIMEOUT).await {
            Ok(_) => Ok(()),
            // The failed coordinator is one of the required replicas and will not return.
            Err(CqlError::Refused(refusal)) if refusal.is_unavailable() => {
                Err(SessionError::new(node, text, refusal.to_string()).lasting())
            }
            Err(error) => Err(session_error(node, text, &error)),
        }
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.client.redirect(endpoints);
    }

    async fn version(&self) -> Result<String, SessionError> {
        let rows = self.query(NodeId::Leader, VERSION, &[]).await?;
        let version = rows.into_iter().flatten().flatten().next().map(text);
        version.ok_or_else(|| SessionError::new(NodeId::Leader, VERSION, "the response has no version"))
    }
}
