//! The settings and replication clients of a PostgreSQL primary.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::manager::{Manager, Provider};
use super::names::{StandbyNames, WILDCARD};
use super::patroni::Patroni;
use crate::probe_user;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Description {
    pub(crate) settings: ServerSettings,
    pub(super) senders: Vec<Sender>,
    #[serde(default)]
    pub(super) logical_slots: Vec<String>,
    /// The unlogged tables in the database to which labctl connected.
    #[serde(default)]
    pub(super) unlogged: Vec<String>,
    /// Why Patroni's configuration could not be read.
    #[serde(default)]
    pub(super) patroni_problem: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ServerSettings {
    pub(super) standby_names: Setting,
    /// `synchronous_commit`. It is the server's value only if its source says so.
    pub(super) commit: Setting,
    pub(super) overrides: Vec<Override>,
    /// The role as which labctl logged in.
    pub(super) login: String,
    pub(super) manager: Option<Manager>,
    /// `None` unless Patroni is the manager and has responded.
    #[serde(default)]
    pub(super) patroni: Option<Patroni>,
    pub(super) allows_alter_system: bool,
    /// `wal_sender_timeout`, where 0 means no timeout.
    pub(super) sender_timeout_ms: u32,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Setting {
    pub(super) value: String,
    pub(super) source: Source,
}

/// Where a value comes from, in ascending order of precedence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Source {
    #[default]
    Default,
    File,
    /// Either of its neighbours. The file's name is visible only to members of `pg_read_all_settings`.
    UnknownFile,
    AlterSystem,
    CommandLine,
    Database,
    Role,
    Connection,
}

/// A value of `synchronous_commit` from `ALTER ROLE` or `ALTER DATABASE`. The names are quoted SQL identifiers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Override {
    pub(super) role: Option<String>,
    pub(super) database: Option<String>,
    pub(super) level: String,
}

/// A replication client, which need not be a standby.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sender {
    pub(super) id: String,
    pub(super) label: String,
    pub(super) name: String,
    pub(super) is_standby: bool,
    /// Whether this client confirms commits if the setting names it.
    pub(super) can_confirm: bool,
    /// Whether `FIRST` keeps this client in reserve.
    pub(super) is_potential: bool,
}

/// Whether commits at this level ignore the standbys. The catalog keeps the spelling that was used to set it.
pub(super) fn is_asynchronous(level: &str) -> bool {
    ["off", "local", "false", "no", "0"].iter().any(|word| level.eq_ignore_ascii_case(word))
}

/// A string literal in SQL.
pub(super) fn literal(value: &str) -> String {
    format!("'{}'", value.replace('\'', "''"))
}

/// The statement that creates a role for measurements. It fails if the role exists.
pub(super) fn create_role(current_role: &str) -> String {
    format!("CREATE ROLE {} LOGIN PASSWORD '...' IN ROLE pg_monitor;", probe_user::name(current_role))
}

fn identifier_as_literal(identifier: &str) -> String {
    // The prefix is U& if the name has Unicode escapes, which mean the same in a literal.
    match identifier.strip_suffix('"').and_then(|start| start.split_once('"')) {
        Some((prefix, name)) => format!("{prefix}{}", literal(&name.replace("\"\"", "\""))),
        None => literal(identifier),
    }
}

impl ServerSettings {
    pub(super) fn list(&self) -> StandbyNames {
        StandbyNames::parse(&self.standby_names.value)
    }

    pub(super) fn names_setting(&self) -> String {
        format!("synchronous_standby_names = {}", literal(&self.standby_names.value))
    }

    /// The level of a session that has no override of its own, or `None` if labctl's own override hides it.
    pub(super) fn default_level(&self) -> Option<&str> {
        match self.overrides.iter().find(|entry| entry.is_global()) {
            Some(global) => Some(&global.level),
            None => (self.commit.source <= Source::CommandLine).then_some(&self.commit.value),
        }
    }

    /// Whether the server or any override has this level.
    pub(super) fn uses_level(&self, level: &str) -> bool {
        let mut levels = self.overrides.iter().map(|entry| entry.level.as_str()).chain(self.default_level());
        levels.any(|used| used.eq_ignore_ascii_case(level))
    }

    /// The overrides that bypass the quorum, apart from those of the provider and of labctl's own role.
    pub(super) fn weak_overrides(&self) -> impl Iterator<Item = &Override> {
        self.overrides.iter().filter(|entry| {
            let is_internal = self
                .provider()
                .is_some_and(|provider| entry.role.iter().chain(&entry.database).any(|name| provider.owns(name)));
            is_asynchronous(&entry.level) && !self.is_own(entry) && !is_internal
        })
    }

    pub(super) fn provider(&self) -> Option<&'static Provider> {
        self.manager.as_ref()?.provider()
    }

    /// The provider, if any synchronous replication that it offers happens outside PostgreSQL.
    pub(crate) fn external_replication(&self) -> Option<&'static Provider> {
        if self.list().quorum == 0 { self.provider() } else { None }
    }

    /// A clause on how to get a role that can see which file sets a value.
    pub(super) fn role_advice(&self) -> String {
        probe_user::advice(&create_role(&self.login))
    }

    pub(super) fn is_own(&self, entry: &Override) -> bool {
        entry.role.as_ref() == Some(&self.login)
    }
}

impl Description {
    /// The clients that the setting allows to confirm a commit, with the highest priority first.
    pub(super) fn eligible(&self) -> Vec<&Sender> {
        let list = self.settings.list();
        let mut eligible: Vec<&Sender> =
            self.senders.iter().filter(|sender| sender.can_confirm && list.priority(&sender.name).is_some()).collect();
        eligible.sort_by_key(|sender| (list.priority(&sender.name), sender.is_potential));
        eligible
    }

    /// A logical slot whose subscriber could confirm commits through this name, although nobody chose it for that.
    /// By default, a subscription, its slot and its connection have the same name.
    pub(super) fn slot_behind(&self, name: &str) -> Option<&String> {
        let is_absent = self.absent().iter().any(|absent| absent == name);
        self.logical_slots.iter().find(|slot| name == WILDCARD || (is_absent && slot.eq_ignore_ascii_case(name)))
    }

    /// The names in the setting that match no streaming client.
    pub(super) fn absent(&self) -> Vec<String> {
        let (mut names, eligible) = (self.settings.list().names, self.eligible());
        names.retain(|name| name != WILDCARD && !eligible.iter().any(|sender| sender.name.eq_ignore_ascii_case(name)));
        names
    }
}

impl Override {
    /// The argument of `--exclude` that selects this override.
    pub(super) fn selector(&self) -> Option<String> {
        match (&self.role, &self.database) {
            (Some(role), _) => Some(format!("role={role}")),
            (None, Some(database)) => Some(format!("database={database}")),
            (None, None) => None,
        }
    }

    /// The condition on `pg_stat_activity` for the sessions to which this override applied when they logged in.
    pub(super) fn sessions(&self) -> String {
        let mut conditions = Vec::new();
        for (column, identifier) in [("usename", &self.role), ("datname", &self.database)] {
            if let Some(identifier) = identifier {
                conditions.push(format!("{column} = {}", identifier_as_literal(identifier)));
            }
        }
        if conditions.is_empty() { "true".to_owned() } else { conditions.join(" AND ") }
    }

    /// Whether it comes from `ALTER ROLE ALL`, and so replaces the server's value everywhere.
    pub(super) fn is_global(&self) -> bool {
        self.role.is_none() && self.database.is_none()
    }

    /// The statement that sets this override to a level, or removes it.
    pub(super) fn statement(&self, level: Option<&str>) -> String {
        let target = match (&self.role, &self.database) {
            (Some(role), Some(database)) => format!("ROLE {role} IN DATABASE {database}"),
            (Some(role), None) => format!("ROLE {role}"),
            (None, Some(database)) => format!("DATABASE {database}"),
            (None, None) => "ROLE ALL".to_owned(),
        };
        match level {
            Some(level) => format!("ALTER {target} SET synchronous_commit = {};", literal(level)),
            None => format!("ALTER {target} RESET synchronous_commit;"),
        }
    }
}

impl fmt::Display for Override {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.role, &self.database) {
            (Some(role), Some(database)) => write!(formatter, "role {role} in database {database}"),
            (Some(role), None) => write!(formatter, "role {role}"),
            (None, Some(database)) => write!(formatter, "database {database}"),
            (None, None) => formatter.write_str("every role"),
        }
    }
}
