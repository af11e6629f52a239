//! All the SQL that a measurement can send.
//!
//! The statements use the simple query protocol and leave no session state, so they are safe through a pooler in
//! transaction mode. In particular, a session-level `SET` would disable synchronous commits for the pooler's next client.

pub(super) const SERVER: &str = "SELECT pg_is_in_recovery() AS in_recovery, current_setting('server_version') AS version, \
    quote_ident(current_user) AS role, quote_ident(session_user) AS login";

/// `sourcefile` is NULL unless the role is a member of `pg_read_all_settings`.
pub(super) const SETTINGS: &str = "SELECT name, setting, source, sourcefile FROM pg_settings WHERE name IN \
    ('synchronous_standby_names', 'synchronous_commit', 'wal_sender_timeout', 'allow_alter_system')";

/// Overrides take effect at login, so those of group roles and closed databases never apply.
pub(super) const OVERRIDES: &str = "SELECT quote_ident(rolname) AS role, quote_ident(datname) AS database, \
    split_part(entry, '=', 2) AS level FROM pg_db_role_setting CROSS JOIN unnest(setconfig) AS entry \
    LEFT JOIN pg_roles ON pg_roles.oid = setrole LEFT JOIN pg_database ON pg_database.oid = setdatabase \
    WHERE entry ILIKE 'synchronous_commit=%' AND rolcanlogin IS NOT FALSE AND datallowconn IS NOT FALSE ORDER BY 1, 2";

/// The sessions, roles and settings by which `manager.rs` recognizes a cluster manager.
pub(super) const MANAGER_SIGNS: &str = "SELECT application_name AS sign FROM pg_stat_activity \
    WHERE application_name LIKE 'Patroni%' UNION SELECT rolname::text FROM pg_roles \
    WHERE rolname IN ('pgautofailover_replicator', 'rdsadmin', 'cloudsqladmin', 'azure_pg_admin') \
    UNION SELECT 'cnpg' WHERE current_setting('cnpg.config_sha256', true) <> ''";

/// Sent only to confirm that Patroni's response describes this cluster.
pub(super) const IDENTITY: &str =
    "SELECT system_identifier, pg_current_wal_lsn() - '0/0' AS position FROM pg_control_system()";

/// A slot outlives its subscriber's connection.
pub(super) const LOGICAL_SLOTS: &str = "SELECT slot_name, database = current_database() AS gets_probes FROM pg_replication_slots \
     WHERE slot_type = 'logical' ORDER BY 1";

/// The catalog lists only the tables of the current database.
pub(super) const UNLOGGED: &str = "SELECT oid::regclass::text AS name FROM pg_class \
    WHERE relpersistence = 'u' AND relkind = 'r' ORDER BY 1 LIMIT 1000";

pub(super) const SENDERS: &str = "SELECT pid, application_name, client_addr, state, sync_state, flush_lsn, \
    replay_lsn, slot_type FROM pg_stat_replication LEFT JOIN pg_replication_slots ON active_pid = pid \
    ORDER BY application_name, client_addr, pid";

/// An archiver replays nothing, so its flush position counts instead.
pub(super) const APPLIED: &str =
    "SELECT pid, coalesce(replay_lsn, flush_lsn) - '0/0' AS position FROM pg_stat_get_wal_senders()";

/// A transactional logical message is flushed and replicated like any commit, but needs no table.
pub(super) const WRITE: &[&str] = &[
    "BEGIN",
    "SET LOCAL synchronous_commit = local",
    "SELECT pg_logical_emit_message(true, 'labctl', ''::text)",
    "COMMIT",
    "SELECT pg_current_wal_flush_lsn() - '0/0' AS written",
    POLL,
];

/// This function is the source of `pg_stat_replication`. The view would also copy the status of every backend per poll.
pub(super) const POLL: &str = "SELECT pid, flush_lsn - '0/0' AS position FROM pg_stat_get_wal_senders()";
