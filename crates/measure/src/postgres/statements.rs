//! All the SQL that a measurement can send.
//!
//! The statements use the simple query protocol and leave no session state, so they are safe through a pooler in
//! transaction mode. In particular, a session-level `SET` would disable synchronous commits for the pooler's next client.

pub(super) const SETTINGS: &str = "SELECT pg_is_in_recovery() AS in_recovery, quote_ident(current_user) AS role, \
    current_setting('server_version') AS version, current_setting('synchronous_commit') AS commit_level, \
    current_setting('synchronous_standby_names') AS standby_names";

pub(super) const SENDERS: &str = "SELECT pid, application_name, client_addr, state, sync_state, sync_priority, \
    replay_lsn, slot_type FROM pg_stat_replication LEFT JOIN pg_replication_slots ON active_pid = pid \
    ORDER BY application_name, client_addr, pid";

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
pub(super) const POLL: &str = "SELECT pid, flush_lsn - '0/0' AS flushed FROM pg_stat_get_wal_senders()";
