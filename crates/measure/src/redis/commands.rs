//! All the commands that a measurement can send.

use std::time::{SystemTime, UNIX_EPOCH};

use super::shard::Shard;
use crate::measurement::ACK_TIMEOUT;

/// The key expires by itself, so nothing needs cleaning up even if labctl is killed.
const EXPIRY_MS: u32 = 10_000;

#[derive(Clone, Copy)]
pub(super) enum Command<'a> {
    Auth {
        user: Option<&'a str>,
        password: &'a str,
    },
    Select(u32),
    ServerInfo,
    ReplicationInfo,
    PersistenceInfo,
    /// Sent only to a node of a Redis Cluster.
    ClusterNodes,
    /// Sent only if `INFO` shows that the option is on.
    MinReplicas,
    Set(&'a Key),
    /// Replicas normally report their offsets once per second. A blocked `WAIT` asks all of them to report immediately,
    /// even if it waits for only one.
    Wait,
}

impl Command<'_> {
    pub(super) fn words(self) -> Vec<String> {
        let owned = |words: &[&str]| words.iter().map(ToString::to_string).collect();
        match self {
            Self::Auth { user: Some(user), password } => owned(&["AUTH", user, password]),
            Self::Auth { user: None, password } => owned(&["AUTH", password]),
            Self::Select(database) => owned(&["SELECT", &database.to_string()]),
            Self::ServerInfo => owned(&["INFO", "server"]),
            Self::ReplicationInfo => owned(&["INFO", "replication"]),
            Self::PersistenceInfo => owned(&["INFO", "persistence"]),
            Self::ClusterNodes => owned(&["CLUSTER", "NODES"]),
            Self::MinReplicas => owned(&["CONFIG", "GET", "min-replicas-to-write"]),
            Self::Set(Key(key)) => owned(&["SET", key, "1", "PX", &EXPIRY_MS.to_string()]),
            Self::Wait => owned(&["WAIT", "1", &ACK_TIMEOUT.as_millis().to_string()]),
        }
    }

    /// The command with its credentials masked.
    pub(super) fn display(self) -> String {
        if matches!(self, Self::Auth { .. }) { "AUTH ***".to_owned() } else { self.words().join(" ") }
    }
}

/// The only key that a measurement writes.
pub(super) struct Key(String);

impl Key {
    pub(super) fn unique() -> Self {
        let nanos = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
        Self(format!("labctl:measure:{nanos:x}-{:x}", std::process::id()))
    }

    /// Adds a suffix that moves the key to one of a shard's slots. `None` if it has none.
    pub(super) fn within(&self, shard: &Shard) -> Option<Self> {
        // A million suffixes reach each of the 16,384 slots.
        (0..1_000_000).map(|suffix| format!("{}-{suffix}", self.0)).find(|key| shard.owns(key)).map(Self)
    }

    /// The two pipelines of a write. The `INFO` after `SET` returns the write's offset, and the `INFO` after `WAIT`
    /// is the first poll of the replicas' offsets.
    pub(super) fn write(&self) -> [[Command<'_>; 2]; 2] {
        [[Command::Set(self), Command::ReplicationInfo], [Command::Wait, Command::ReplicationInfo]]
    }
}
