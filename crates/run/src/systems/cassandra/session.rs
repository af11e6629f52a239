//! Sessions with the nodes of Cassandra.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use futures_util::future::{BoxFuture, try_join_all};
use futures_util::{FutureExt, TryFutureExt};

use super::connection::CqlError;
use super::connections::Connections;
use super::frame::{CqlRefusal, Row, Statement};
use super::level::Level;
use crate::systems::delays::Quiet;
use crate::systems::session::{
    Found, PendingCopies, PlannedWrite, Session, SessionError, SettleLimits, Trace, WriteAnswer,
};
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, Followers, Micros, NodeId, Role, StoreDump, Version, ignore_poison};

/// How much longer than the coordinator itself the client waits for its answer.
const ANSWER_MARGIN: Duration = Duration::from_secs(2);
/// How long a node may take to answer a question.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);
/// How long the nodes may take until they answer, and then until they know each other and the tables.
const READY_LIMIT: Duration = Duration::from_mins(3);
/// How long a replica that is back may wait for what it missed: nodes look every 10 s for whom they have something.
const HINTS_LIMIT: Duration = Duration::from_secs(20);
/// How often a node that does not know them yet is asked again.
const RETRY_DELAY: Duration = Duration::from_millis(100);

const VERSION: &str = "SELECT release_version FROM system.local";

/// No replica is asked in another's place, and none is brought up to date by a read.
const READS: &str = "speculative_retry = 'NEVER' AND read_repair = 'NONE'";

/// The statements of one run, whose tables are in a keyspace of its own.
#[derive(Debug)]
struct Statements {
    keyspace: String,
    write: String,
    read: String,
    dump: String,
    /// Something for every replica that is no write of the load.
    greet: String,
}

impl Statements {
    fn new() -> Self {
        // Several runs may use the same nodes, and on a swarm each is driven by another process.
        let keyspace = format!("labctl_{}", UNIX_EPOCH.elapsed().unwrap_or_default().as_micros());
        Self {
            write: format!("INSERT INTO {keyspace}.store (key, value) VALUES (?, ?)"),
            read: format!("SELECT value, WRITETIME(value) FROM {keyspace}.store WHERE key = ?"),
            dump: format!("SELECT key, value, WRITETIME(value) FROM {keyspace}.store"),
            greet: format!("INSERT INTO {keyspace}.ready (key) VALUES ('labctl')"),
            keyspace,
        }
    }
}

/// A session with a coordinator and the other replicas.
#[derive(Debug)]
pub(super) struct CassandraSession {
    connections: Connections,
    followers: Followers,
    statements: Statements,
    level: Level,
    /// How long the coordinator waits for its replicas.
    wait: Duration,
    quiet: Quiet,
    /// The time of the newest write: each has one of its own.
    newest_us: AtomicI64,
    /// The node that takes writes: another one once the first is dead.
    coordinator: Mutex<NodeId>,
}

impl CassandraSession {
    pub(super) fn new(endpoints: &Endpoints, experiment: &Experiment, level: Level, keeps_hints: bool) -> Self {
        let mut quiet = Quiet::new(None, experiment);
        if keeps_hints && !experiment.faults.is_empty() {
            quiet.differing = quiet.differing.max(HINTS_LIMIT);
        }
        Self {
            connections: Connections::new(endpoints),
            followers: experiment.followers,
            statements: Statements::new(),
            level,
            wait: experiment.network.global_request_timeout_s.duration(),
            quiet,
            newest_us: AtomicI64::new(0),
            coordinator: Mutex::new(NodeId::Leader),
        }
    }

    /// A time later than that of every write before.
    fn next_time_us(&self) -> i64 {
        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let now = i64::try_from(since_1970.as_micros()).unwrap_or(i64::MAX);
        let next = |newest: i64| now.max(newest.saturating_add(1));
        let newest = self.newest_us.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |newest| Some(next(newest)));
        next(newest.unwrap_or_default())
    }

    async fn insert(&self, write: &PlannedWrite) -> WriteAnswer {
        let time_us = self.next_time_us();
        let values = [write.key.as_str(), &write.value];
        let statement =
            Statement { text: &self.statements.write, values: &values, level: self.level, written_us: Some(time_us) };
        let deadline = Instant::now() + self.wait;
        let answer = loop {
            let coordinator = *ignore_poison(self.coordinator.lock());
            match self.connections.ask(coordinator, &statement, self.wait + ANSWER_MARGIN).await {
                // It has not got the write, and another node may take its place.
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

    /// Asks one node something that it answers from its own replica.
    async fn ask(&self, node: NodeId, text: &str, values: &[&str]) -> Result<Vec<Row>, SessionError> {
        self.ask_at(node, text, values, Level::One).await
    }

    async fn ask_at(&self, node: NodeId, text: &str, values: &[&str], level: Level) -> Result<Vec<Row>, SessionError> {
        let statement = Statement { text, values, level, written_us: None };
        self.connections.ask(node, &statement, ANSWER_LIMIT).await.map_err(|error| refuse(node, text, &error))
    }

    /// The same until it succeeds.
    async fn ask_until(&self, node: NodeId, text: &str, level: Level) -> Result<(), SessionError> {
        let deadline = Instant::now() + READY_LIMIT;
        loop {
            match self.ask_at(node, text, &[], level).await {
                Err(error) if !error.is_lasting && Instant::now() < deadline => tokio::time::sleep(RETRY_DELAY).await,
                answer => return answer.map(drop),
            }
        }
    }

    /// Makes the tables, and waits until every node has them and the coordinator knows that all are alive.
    async fn make_tables(&self) -> Result<(), SessionError> {
        let (replicas, Statements { keyspace, greet, .. }) = (self.followers.get() + 1, &self.statements);
        let replication = format!("{{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}");
        let table = |columns: &str| format!("CREATE TABLE IF NOT EXISTS {keyspace}.{columns} WITH {READS}");
        let steps = [
            format!("CREATE KEYSPACE IF NOT EXISTS {keyspace} WITH replication = {replication}"),
            table("store (key text PRIMARY KEY, value text)"),
            table("ready (key text PRIMARY KEY)"),
        ];
        for text in &steps {
            self.ask_until(NodeId::Leader, text, Level::One).await?;
        }
        let greeted = NodeId::all(self.followers).map(|node| self.ask_until(node, greet, Level::All));
        try_join_all(greeted).await?;
        self.have_java_compile().await
    }

    /// Writes and reads until that gets no faster: Java compiles what runs often, and takes a thousand requests for it.
    async fn have_java_compile(&self) -> Result<(), SessionError> {
        const MOST_ROUNDS: usize = 12;
        const AT_A_TIME: usize = 10;
        let mut before = Duration::MAX;
        for _ in 0..MOST_ROUNDS {
            let begun = Instant::now();
            let some = |_| async {
                for node in (0..5).flat_map(|_| NodeId::all(self.followers)) {
                    self.ask(NodeId::Leader, &self.statements.greet, &[]).await?;
                    self.ask(node, &self.statements.read, &["labctl"]).await?;
                }
                Ok(())
            };
            try_join_all((0..AT_A_TIME).map(some)).await?;
            let taken = begun.elapsed();
            if taken > before.mul_f64(0.9) {
                break;
            }
            before = taken;
        }
        Ok(())
    }

    async fn found(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let rows = self.ask(node, &self.statements.read, &[key]).await?;
        let found = |row: Row| match <[_; 2]>::try_from(row).ok()? {
            [Some(value), time] => Some(Found { value: text(value), version: time.and_then(time_of) }),
            [None, _] => None,
        };
        Ok(rows.into_iter().find_map(found))
    }

    async fn store(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let role = if node.is_leader() { Role::Leader } else { Role::Follower };
        let (mut store, mut versions) = (BTreeMap::new(), BTreeMap::new());
        for row in self.ask(node, &self.statements.dump, &[]).await? {
            if let Ok([Some(key), Some(value), time]) = <[_; 3]>::try_from(row) {
                let key = text(key);
                versions.extend(time.and_then(time_of).map(|time| (key.clone(), time.get())));
                store.insert(key, text(value));
            }
        }
        Ok(StoreDump { node: node.to_string(), role, store, versions })
    }
}

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned())
}

/// The time of a write, which is its version.
fn time_of(bytes: Vec<u8>) -> Option<Version> {
    version(i64::from_be_bytes(bytes.try_into().ok()?))
}

fn version(time_us: i64) -> Option<Version> {
    u64::try_from(time_us).ok().map(Version::new)
}

/// A write that the coordinator refused, or for which too few replicas had answered in time.
fn refused(refusal: &CqlRefusal) -> WriteAnswer {
    let why = if refusal.is_unavailable() { "too few replicas are alive: " } else { "" };
    // The coordinator counts itself.
    let acks = refusal.acknowledged.map(|replicas| replicas.saturating_sub(1));
    WriteAnswer { acks, ..WriteAnswer::failed(format!("{why}{refusal}")) }
}

fn refuse(node: NodeId, question: &str, error: &CqlError) -> SessionError {
    let refusal = SessionError::new(node, question, error.to_string());
    if matches!(error, CqlError::WantsPassword | CqlError::Unreadable) { refusal.lasting() } else { refusal }
}

impl Session for CassandraSession {
    fn write<'a>(&'a self, write: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
        self.insert(write).boxed()
    }

    fn read<'a>(&'a self, node: NodeId, key: &'a str) -> BoxFuture<'a, Result<Option<Found>, SessionError>> {
        self.found(node, key).boxed()
    }

    fn dump(&self, node: NodeId) -> BoxFuture<'_, Result<StoreDump, SessionError>> {
        self.store(node).boxed()
    }

    fn ready(&self, node: NodeId) -> BoxFuture<'_, Result<(), SessionError>> {
        self.ask(node, VERSION, &[]).map_ok(drop).boxed()
    }

    fn prepare(&self) -> BoxFuture<'_, Result<(), SessionError>> {
        self.make_tables().boxed()
    }

    fn warm_up(&self, connections: usize) -> BoxFuture<'_, Result<(), SessionError>> {
        let open = |_| self.connections.open(NodeId::Leader);
        let refuse = |error| refuse(NodeId::Leader, "connect", &error);
        try_join_all((0..connections).map(open)).map_ok(drop).map_err(refuse).boxed()
    }

    fn ready_limit(&self) -> Duration {
        READY_LIMIT
    }

    fn quiet(&self) -> Option<Quiet> {
        Some(self.quiet)
    }

    fn in_flight(&self) -> BoxFuture<'_, Result<PendingCopies, SessionError>> {
        // Nothing tells; see `quiet`.
        std::future::ready(Ok(PendingCopies { copies: 0, unreachable: BTreeSet::new() })).boxed()
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: self.quiet.differing, notice: None }
    }

    fn trace(&self, _: NodeId, _: Micros) -> BoxFuture<'_, Result<Option<Trace>, SessionError>> {
        std::future::ready(Ok(None)).boxed()
    }

    fn promote(&self, node: NodeId) -> BoxFuture<'_, Result<(), SessionError>> {
        *ignore_poison(self.coordinator.lock()) = node;
        std::future::ready(Ok(())).boxed()
    }

    fn write_to<'a>(&'a self, node: NodeId, key: &'a str, value: &'a str) -> BoxFuture<'a, Result<(), SessionError>> {
        let write = async move {
            let text = self.statements.write.as_str();
            let statement = Statement { text, values: &[key, value], level: self.level, written_us: None };
            match self.connections.ask(node, &statement, ANSWER_LIMIT).await {
                Ok(_) => Ok(()),
                // The dead coordinator is one of the missing replicas, and stays dead.
                Err(CqlError::Refused(refusal)) if refusal.is_unavailable() => {
                    Err(SessionError::new(node, text, refusal.to_string()).lasting())
                }
                Err(error) => Err(refuse(node, text, &error)),
            }
        };
        write.boxed()
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.connections.redirect(endpoints);
    }

    fn version(&self) -> BoxFuture<'_, Result<String, SessionError>> {
        let version = async move {
            let rows = self.ask(NodeId::Leader, VERSION, &[]).await?;
            let version = rows.into_iter().flatten().flatten().next().map(text);
            version.ok_or_else(|| SessionError::new(NodeId::Leader, VERSION, "it does not say its version"))
        };
        version.boxed()
    }
}
