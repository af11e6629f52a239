//! The MongoDB session. Writes go to the current primary; reads and dumps go to individual members.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout_at};

use super::client::{Client, Command};
use super::collection::{self, WriteConcern};
use super::error::MongoError;
use super::reads::{ReadLevel, Reader};
use super::server::MIN_VERSION;
use super::settings::{MongoSettings, expects_election};
use super::setup::ReplicaSet;
use super::status::{MemberStatus, SetStatus};
use crate::Clock;
use crate::leadership::Leadership;
use crate::retry::retry;
use crate::server_program::check_version;
use crate::session::{
    ClientSession, Found, LeaderChange, LogPosition, PendingCopies, PlannedWrite, Session, SessionError, SettleLimits,
    WriteAnswer, store_dump,
};
use labctl_core::config::Experiment;
use labctl_core::model::{Endpoints, NodeId, Quorum, StoreDump};

/// The pause between rounds of status requests.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a member may reject reads while it rolls back or recovers after a restart.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct MongoSession {
    client: Client,
    set: ReplicaSet,
    concern: WriteConcern,
    read_level: ReadLevel,
    clock: Clock,
    leadership: Leadership,
    /// Held during primary discovery, so that only one task polls the members.
    discovery: tokio::sync::Mutex<()>,
    expects_election: bool,
    failure: OnceLock<SessionError>,
}

impl MongoSession {
    pub(super) fn new(
        endpoints: &Endpoints,
        experiment: &Experiment,
        settings: &MongoSettings,
        quorum: Quorum,
        clock: Clock,
    ) -> Self {
        Self {
            client: Client::new(endpoints),
            set: ReplicaSet::new(settings, experiment),
            concern: settings.write_concern(experiment, quorum),
            read_level: ReadLevel::configured(experiment),
            clock,
            leadership: Leadership::default(),
            discovery: tokio::sync::Mutex::default(),
            expects_election: expects_election(experiment),
            failure: OnceLock::new(),
        }
    }

    fn upsert(&self, write: &PlannedWrite) -> Command {
        collection::upsert(&write.key, &write.value, &self.concern)
    }

    /// Sends a write at most once, waiting for an election first if there is no reachable primary.
    async fn send_to_primary(&self, command: &Command) -> Result<Value, WriteAnswer> {
        let deadline = Instant::now() + self.concern.timeout;
        while Instant::now() < deadline
            && let Ok(primary) = timeout_at(deadline, self.primary()).await
        {
            let primary = primary.map_err(|failure| WriteAnswer::none(failure.reason))?;
            let error = match self.client.send(primary, command).await {
                Ok(reply) => return Ok(reply),
                Err(error) => error,
            };
            // Discovery would wait for the member that caused the timeout, and add that time to the next write.
            if !error.is_write_concern_timeout() {
                self.leadership.invalidate();
            }
            if error.is_not_primary() {
                self.record_step_down();
            }
            if !matches!(error, MongoError::Unreachable(_)) {
                return Err(write_error(&error));
            }
        }
        Err(WriteAnswer::none(format!("no primary within {} s", self.concern.timeout.as_secs_f64())))
    }

    /// Waits until the primary is known.
    async fn primary(&self) -> Result<NodeId, SessionError> {
        let _discovery = self.discovery.lock().await;
        loop {
            if self.leadership.leader().is_none() {
                self.status().await?;
            }
            match self.leadership.leader() {
                Some(primary) => return self.failure().map_or(Ok(primary), Err),
                None => sleep(POLL_INTERVAL).await,
            }
        }
    }

    /// Fetches the status of all members and records the primary. Fails after an unplanned election.
    async fn status(&self) -> Result<SetStatus, SessionError> {
        let status = SetStatus::fetch(&self.client, self.set.followers).await;
        if let Some((primary, term)) = status.primary() {
            self.leadership.observe_leader(primary, term, self.clock.now_us().into());
            if !primary.is_leader() {
                self.record_step_down();
            }
        }
        self.failure().map_or(Ok(status), Err)
    }

    /// Ends the session unless a fault explains the step-down. Only the first primary's links are delayed, so
    /// measurements under another primary would be misleading.
    fn record_step_down(&self) {
        if !self.expects_election {
            let reason = "the primary stepped down although no injected fault called for an election, so the run is \
                          invalid; reduce the load on this machine or raise election_timeout_s";
            self.failure.get_or_init(|| SessionError::new(NodeId::Leader, "unplanned election", reason).lasting());
        }
    }

    async fn server_version(&self) -> Result<String, SessionError> {
        let reply: Value = self.client.query(NodeId::Leader, &Command::admin("buildInfo")).await?;
        let version = reply["version"].as_str().unwrap_or("unknown");
        let supported = check_version("the server", version, MIN_VERSION);
        supported.map_err(|problem| SessionError::new(NodeId::Leader, "buildInfo", problem))?;
        Ok(format!("MongoDB {version}"))
    }
}

fn write_error(error: &MongoError) -> WriteAnswer {
    WriteAnswer { outcome: error.outcome(), ..WriteAnswer::none(error.to_string()) }
}

/// A workload client, which reads at the configured level. Dumps and polling always use `local`.
struct WorkloadClient<'a> {
    session: &'a MongoSession,
    reader: Reader,
}

#[async_trait]
impl ClientSession for WorkloadClient<'_> {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        let reply = self.session.send_to_primary(&self.session.upsert(write)).await;
        reply.inspect(|reply| self.reader.observe(reply)).err().unwrap_or_else(WriteAnswer::ok)
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let command = self.reader.find(key).within(self.session.concern.timeout);
        let reply = self.session.client.query(node, &command).await?;
        self.reader.observe(&reply);
        let value = collection::first_value(reply).map_err(|error| error.for_request(node, "find"))?;
        Ok(value.map(|value| Found { value, version: None }))
    }
}

#[async_trait]
impl Session for MongoSession {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        self.send_to_primary(&self.upsert(write)).await.err().unwrap_or_else(WriteAnswer::ok)
    }

    async fn write_at(&self, node: NodeId, write: &PlannedWrite) -> Option<WriteAnswer> {
        let reply = self.client.send(node, &self.upsert(write)).await;
        Some(reply.map_or_else(|error| write_error(&error), |_| WriteAnswer::ok()))
    }

    async fn write_to(&self, node: NodeId, key: &str, value: &str) -> Result<(), SessionError> {
        // This write only proves that the new primary works. The run's own concern may include the failed member.
        let concern = WriteConcern { w: "majority".into(), ..self.concern.clone() };
        self.client.execute(node, &collection::upsert(key, value, &concern)).await
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        Ok(self.read_many(node, &[key]).await?.pop().flatten())
    }

    fn reads_many(&self) -> bool {
        true
    }

    async fn read_many(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        let entries = collection::scan(&self.client, node, json!({ "_id": { "$in": keys } })).await?;
        Ok(keys.iter().map(|key| Some(Found { value: entries.get(*key)?.clone(), version: None })).collect())
    }

    fn open_client(&self) -> Option<Box<dyn ClientSession + '_>> {
        Some(Box::new(WorkloadClient { session: self, reader: Reader::new(self.read_level) }))
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let entries = retry(RECOVERY_TIMEOUT, move || collection::scan(&self.client, node, json!({}))).await?;
        Ok(store_dump(node, entries, BTreeMap::new()))
    }

    async fn ready(&self, node: NodeId) -> Result<(), SessionError> {
        self.client.execute(node, &Command::admin("ping")).await
    }

    async fn prepare(&self) -> Result<(), SessionError> {
        // The version in an image is not known until the server runs.
        self.server_version().await?;
        self.set.prepare(&self.client).await?;
        self.status().await.map(drop)
    }

    fn failure(&self) -> Option<SessionError> {
        self.failure.get().cloned()
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        Ok(self.status().await?.pending())
    }

    fn ready_limit(&self) -> Duration {
        self.set.setup_timeout
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: RECOVERY_TIMEOUT + 2 * self.set.election_timeout, notice: None }
    }

    async fn position(&self, node: NodeId) -> Result<LogPosition, SessionError> {
        let applied = MemberStatus::fetch(&self.client, node).await?.applied();
        Ok(LogPosition { log: applied.term.try_into().unwrap_or(0), position: applied.ts.value })
    }

    async fn leads(&self, node: NodeId) -> Result<bool, SessionError> {
        Ok(MemberStatus::fetch(&self.client, node).await?.is_primary())
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.client.redirect(endpoints);
    }

    async fn version(&self) -> Result<String, SessionError> {
        self.server_version().await
    }

    fn leader_changes(&self) -> Vec<LeaderChange> {
        self.leadership.changes()
    }

    async fn notes(&self) -> BTreeMap<String, String> {
        let primary = self.leadership.leader().unwrap_or(NodeId::Leader);
        let reply = self.client.send(primary, &Command::admin("replSetGetStatus")).await;
        let text = reply.map_or_else(|error| error.to_string(), |status| format!("{status:#}\n"));
        BTreeMap::from([("members".to_owned(), text)])
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::TcpListener;

    use super::*;
    use labctl_core::model::{Micros, WriteId, WriteOutcome};

    /// The session after one write to a known primary that sends `reply`, and the outcome of that write.
    async fn after_write(reply: Command) -> (MongoSession, WriteOutcome) {
        let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoints = Endpoints { leader: server.local_addr().unwrap().to_string(), followers: Vec::new() };
        let (experiment, settings) = (Experiment::default(), MongoSettings::default());
        let session = MongoSession::new(&endpoints, &experiment, &settings, Quorum::ZERO, Clock::monotonic());
        session.leadership.observe_leader(NodeId::Leader, 1, Micros::ZERO);
        let respond = async move {
            let (mut stream, _) = server.accept().await.unwrap();
            stream.write_all(&reply.encode()).await.unwrap();
            stream
        };
        let write = PlannedWrite { id: WriteId::new(0), key: "k0".into(), value: "v0".into() };
        let outcome = tokio::join!(session.write(&write), respond).0.outcome;
        (session, outcome)
    }

    #[tokio::test]
    async fn an_unplanned_step_down_ends_the_session() {
        let reply = Command::new("", "ok", 0).with("code", 10107).with("errmsg", "not primary");
        let (session, outcome) = after_write(reply).await;
        assert_eq!(outcome, WriteOutcome::Failed);
        assert_eq!(session.in_flight().await.unwrap_err().question, "unplanned election");
    }

    #[tokio::test]
    async fn the_primary_is_kept_after_a_write_concern_timeout_but_not_after_a_step_down() {
        for (code, expected) in
            [(64, (Some(NodeId::Leader), WriteOutcome::Failed)), (189, (None, WriteOutcome::Unknown))]
        {
            let reply = Command::new("", "ok", 1).with("writeConcernError", json!({ "code": code, "errmsg": "" }));
            let (session, outcome) = after_write(reply).await;
            assert_eq!((session.leadership.leader(), outcome), expected, "code {code}");
        }
    }
}
