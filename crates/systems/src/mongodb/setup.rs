//! Turns running servers into an empty replica set whose primary is the node named `leader`.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::client::{Client, Command};
use super::collection::{self, WriteConcern};
use super::error::ALREADY_INITIALIZED;
use super::server::{ADVERTISED_ADDRESS, SET_NAME};
use super::settings::MongoSettings;
use super::status::{MemberStatus, is_writable};
use crate::delays::longest_delay;
use crate::retry::retry;
use crate::session::SessionError;
use labctl_core::config::Experiment;
use labctl_core::model::{Followers, NodeId};

/// A quarter of MongoDB's default. Members need several heartbeats to choose a sync source.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct ReplicaSet {
    pub(super) followers: Followers,
    pub(super) election_timeout: Duration,
    /// The time allowed for each setup step. Initial sync takes dozens of round trips.
    pub(super) setup_timeout: Duration,
    /// The minimum delay of the slowest link.
    min_delay: Duration,
}

impl ReplicaSet {
    pub(super) fn new(settings: &MongoSettings, experiment: &Experiment) -> Self {
        let links = experiment.network.links(experiment.followers.get());
        let min_delay_ms = links.iter().map(|link| link.write.quantile_ms(0.0)).fold(0.0, f64::max);
        Self {
            followers: experiment.followers,
            election_timeout: settings.election_timeout(experiment),
            setup_timeout: Duration::from_secs(60) + 200 * longest_delay(experiment),
            min_delay: Duration::from_secs_f64(min_delay_ms / 1000.0),
        }
    }

    /// Every step is idempotent, because consecutive runs may share the servers.
    pub(super) async fn prepare(&self, client: &Client) -> Result<(), SessionError> {
        retry(self.setup_timeout, || self.initiate(client)).await?;
        retry(self.setup_timeout, || self.establish_roles(client)).await?;
        self.reset(client).await
    }

    async fn initiate(&self, client: &Client) -> Result<(), SessionError> {
        let mut members = Vec::new();
        for (id, node) in NodeId::all(self.followers).enumerate() {
            let reply: Value = client.query(node, &Command::admin("getParameter").with(ADVERTISED_ADDRESS, 1)).await?;
            members.push(json!({ "_id": id, "host": reply[ADVERTISED_ADDRESS] }));
        }
        let settings = json!({
            // A secondary that replicated from another secondary would bypass its own link.
            "chainingAllowed": false,
            "electionTimeoutMillis": self.election_timeout.as_millis(),
            "heartbeatIntervalMillis": HEARTBEAT_INTERVAL.min(self.election_timeout / 4).as_millis().max(1),
            "heartbeatTimeoutSecs": self.election_timeout.as_secs().max(1),
        });
        let config = json!({ "_id": SET_NAME, "members": members, "settings": settings });
        let command = Command::new("admin", "replSetInitiate", config).within(self.setup_timeout);
        match client.send(NodeId::Leader, &command).await {
            Err(error) if error.code() != Some(ALREADY_INITIALIZED) => {
                Err(error.for_request(NodeId::Leader, "replSetInitiate"))
            }
            _ => Ok(()),
        }
    }

    async fn establish_roles(&self, client: &Client) -> Result<(), SessionError> {
        step_up(client).await?;
        for node in NodeId::followers(self.followers) {
            if !MemberStatus::fetch(client, node).await?.follows_leader() {
                return Err(SessionError::new(
                    node,
                    "replSetGetStatus",
                    "the member is not replicating from the leader",
                ));
            }
        }
        Ok(())
    }

    /// Creates and empties the collection on every member, and checks that replication is being delayed.
    async fn reset(&self, client: &Client) -> Result<(), SessionError> {
        let all = WriteConcern { w: (self.followers.get() + 1).into(), j: None, timeout: self.setup_timeout };
        client.execute(NodeId::Leader, &collection::upsert("labctl-ready", "", &all)).await?;
        let start = Instant::now();
        client.execute(NodeId::Leader, &collection::delete_all(&all)).await?;
        if start.elapsed() < self.min_delay {
            let reason = "replication bypasses the configured delay, because the proxies cannot identify the members \
                          of this MongoDB version; use version 7 or 8";
            return Err(SessionError::new(NodeId::Leader, "delete", reason).lasting());
        }
        Ok(())
    }
}

/// Calls an election instead of waiting for the election timeout. Succeeds once the leader accepts writes.
async fn step_up(client: &Client) -> Result<(), SessionError> {
    if is_writable(client, NodeId::Leader).await? {
        return Ok(());
    }
    client.execute(NodeId::Leader, &Command::admin("replSetStepUp")).await?;
    Err(SessionError::new(NodeId::Leader, "replSetStepUp", "the member was elected but does not accept writes"))
}
