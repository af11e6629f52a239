//! Read concerns and causally consistent sessions.

use std::sync::Mutex;

use serde::Deserialize;
use serde_json::{Value, json};

use super::bson::Timestamp;
use super::client::Command;
use super::collection;
use super::settings::{MongoSettings, WriteMode, expects_election};
use crate::reads::{ReadLevels, ReadPath};
use labctl_core::config::{Experiment, Guarantee};
use labctl_core::model::ignore_poison;

/// The value of `clients.read_level`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReadLevel {
    Local,
    Majority,
    /// Read concern `majority` in a causally consistent session.
    Causal,
    Linearizable,
}

impl ReadLevel {
    pub(super) fn configured(experiment: &Experiment) -> Self {
        match experiment.clients.read_level.as_deref() {
            Some("majority") => Self::Majority,
            Some("causal") => Self::Causal,
            Some("linearizable") => Self::Linearizable,
            _ => Self::Local,
        }
    }

    const fn read_concern(self) -> &'static str {
        match self {
            Self::Local => "local",
            Self::Majority | Self::Causal => "majority",
            Self::Linearizable => "linearizable",
        }
    }
}

impl ReadLevels for MongoSettings {
    fn names(&self) -> &'static [&'static str] {
        &["local", "majority", "causal", "linearizable"]
    }

    /// Follows "Causal Consistency and Read and Write Concerns" in the MongoDB manual.
    fn guarantees(&self, path: &ReadPath<'_>) -> Vec<Guarantee> {
        let mut local = if expects_election(path.experiment) { Vec::new() } else { path.local_guarantees(false) };
        match (ReadLevel::configured(path.experiment), self.w) {
            (ReadLevel::Local, _) => local,
            (ReadLevel::Majority, _) => {
                // The majority snapshot can lag behind acknowledged writes, even on the primary.
                local.retain(|guarantee| *guarantee == Guarantee::MonotonicReads);
                local
            }
            (ReadLevel::Causal, WriteMode::Majority) => vec![Guarantee::ReadYourWrites, Guarantee::MonotonicReads],
            (ReadLevel::Linearizable, WriteMode::Majority) => Guarantee::ALL.into(),
            (ReadLevel::Causal | ReadLevel::Linearizable, WriteMode::Number) => vec![Guarantee::MonotonicReads],
        }
    }
}

/// The logical times in a reply.
#[derive(Debug, Deserialize)]
struct CausalToken {
    #[serde(rename = "operationTime")]
    operation_time: Timestamp,
    /// A member rejects an operation time ahead of its own clock unless this accompanies it.
    #[serde(rename = "$clusterTime")]
    cluster_time: Value,
}

/// Builds one client's reads. In a causal session, each read waits for everything that the client has already seen.
#[derive(Debug)]
pub(super) struct Reader {
    level: ReadLevel,
    token: Mutex<Option<CausalToken>>,
}

impl Reader {
    pub(super) fn new(level: ReadLevel) -> Self {
        Self { level, token: Mutex::default() }
    }

    /// Advances a causal session past the reply to a read or write.
    pub(super) fn observe(&self, reply: &Value) {
        let mut token = ignore_poison(self.token.lock());
        if self.level == ReadLevel::Causal
            && let Ok(new) = CausalToken::deserialize(reply)
            && token.as_ref().is_none_or(|old| old.operation_time < new.operation_time)
        {
            *token = Some(new);
        }
    }

    pub(super) fn find(&self, key: &str) -> Command {
        let mut command = collection::find(json!({ "_id": key }));
        let mut concern = json!({ "level": self.level.read_concern() });
        if let Some(token) = &*ignore_poison(self.token.lock()) {
            concern["afterClusterTime"] = json!(token.operation_time);
            command = command.with("$clusterTime", token.cluster_time.clone());
        }
        command.with("readConcern", concern)
    }
}
