//! The settings of a cluster.

use serde::{Deserialize, Serialize};

use crate::postgres::description::Description as PostgresDescription;
use crate::redis::description::Description as RedisDescription;

/// Everything that labctl can read about how a primary confirms writes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Configuration {
    Postgres(Box<PostgresDescription>),
    Redis(RedisDescription),
}

impl Configuration {
    pub(crate) fn is_replicated_elsewhere(&self) -> bool {
        matches!(self, Self::Postgres(description) if description.settings.external_replication().is_some())
    }

    /// Whether the settings are equal. Replication clients are not compared, because backups come and go.
    pub(crate) fn has_same_settings(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Postgres(first), Self::Postgres(second)) => first.settings == second.settings,
            (Self::Redis(first), Self::Redis(second)) => first.without_clients() == second.without_clients(),
            _ => false,
        }
    }
}
