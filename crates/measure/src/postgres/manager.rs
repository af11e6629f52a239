//! Recognizes the programs and services that own `synchronous_standby_names`. `ALTER SYSTEM` overrides their files.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Manager {
    Patroni,
    Other(String),
}

/// The start of a role, setting or standby name, and the manager that creates it.
const SIGNS: [(&str, &str); 6] = [
    ("cnpg", "CloudNativePG"),
    ("pgautofailover_", "pg_auto_failover"),
    ("stolon_", "stolon"),
    ("rdsadmin", "Amazon RDS"),
    ("cloudsqladmin", "Cloud SQL"),
    ("azure_pg_admin", "Azure Database for PostgreSQL"),
];

impl Manager {
    /// `signs` has the result of the `MANAGER_SIGNS` statement and the names of the replication clients.
    pub(super) fn detect(signs: &[&str]) -> Option<Self> {
        if signs.iter().any(|sign| ["Patroni", "Patroni heartbeat", "Patroni restapi"].contains(sign)) {
            return Some(Self::Patroni);
        }
        let (_, name) = SIGNS.iter().find(|(start, _)| signs.iter().any(|sign| sign.starts_with(start)))?;
        Some(Self::Other((*name).to_owned()))
    }
}
