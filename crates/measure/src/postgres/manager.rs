//! Recognizes the programs and services that own `synchronous_standby_names`. `ALTER SYSTEM` overrides their files.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Manager {
    Patroni,
    Other(String),
}

pub(super) const CLOUDNATIVEPG: &str = "CloudNativePG";
/// The start of a role, setting or standby name, and the program that creates it.
const PROGRAMS: [(&str, &str); 3] =
    [("cnpg", CLOUDNATIVEPG), ("pgautofailover_", "pg_auto_failover"), ("stolon_", "stolon")];

/// A hosted service, which chooses its own failover target and may replicate to it outside PostgreSQL.
pub(crate) struct Provider {
    pub(super) name: &'static str,
    /// A role that only this service creates.
    sign: &'static str,
    /// The roles and databases that the service uses itself.
    internal: &'static [&'static str],
    /// Where the service shows whether it replicates synchronously.
    pub(super) where_to_check: &'static str,
}

const PROVIDERS: [Provider; 3] = [
    Provider {
        name: "Amazon RDS",
        sign: "rdsadmin",
        internal: &["rdsadmin", "rdsproxyadmin", "rdsrepladmin", "rdstopmgr"],
        where_to_check: "Multi-AZ is enabled in the RDS console (MultiAZ in `aws rds describe-db-instances`)",
    },
    Provider {
        name: "Cloud SQL",
        sign: "cloudsqladmin",
        internal: &[
            "cloudsqladmin",
            "cloudsqlagent",
            "cloudsqlimportexport",
            "cloudsqlobservability",
            "cloudsqlreplica",
        ],
        where_to_check: "high availability is enabled in the Google Cloud console (availabilityType is REGIONAL)",
    },
    Provider {
        name: "Azure Database for PostgreSQL",
        sign: "azure_pg_admin",
        internal: &["azure_maintenance", "azure_superuser", "azure_sys", "azuresu"],
        where_to_check: "high availability is enabled in the Azure portal",
    },
];

impl Provider {
    pub(super) fn owns(&self, role_or_database: &str) -> bool {
        self.internal.contains(&role_or_database)
    }
}

impl Manager {
    /// `signs` has the result of the `MANAGER_SIGNS` statement and the names of the replication clients.
    pub(super) fn detect(signs: &[&str]) -> Option<Self> {
        if signs.iter().any(|sign| ["Patroni", "Patroni heartbeat", "Patroni restapi"].contains(sign)) {
            return Some(Self::Patroni);
        }
        let mut known = PROGRAMS.into_iter().chain(PROVIDERS.iter().map(|provider| (provider.sign, provider.name)));
        let (_, name) = known.find(|(start, _)| signs.iter().any(|sign| sign.starts_with(start)))?;
        Some(Self::Other(name.to_owned()))
    }

    pub(super) fn provider(&self) -> Option<&'static Provider> {
        PROVIDERS.iter().find(|provider| matches!(self, Self::Other(name) if name == provider.name))
    }
}
