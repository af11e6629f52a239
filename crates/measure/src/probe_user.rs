//! Advises a separate user when a privilege is missing.
//!
//! A grant to the current user could give it far more than labctl needs. In Redis, `+set` applies to all of a user's key
//! patterns. In PostgreSQL, `pg_monitor` reveals every session's queries, and `INHERIT` activates all other memberships.

/// The name of the new user.
pub(crate) fn name(current_user: &str) -> &'static str {
    if current_user == "labctl_probe" { "labctl_probe2" } else { "labctl_probe" }
}

const REQUEST: &str = "replace the dots with a password, and ask an administrator to run";

/// A clause that ends with the `commands` that create the user. They have three dots in place of the password.
pub(crate) fn advice(commands: &str) -> String {
    format!("measure as a separate user; {REQUEST}: {commands}")
}

/// Like [`advice`]. Redis neither replicates nor saves a user, so a failover or a restart would lose it.
pub(crate) fn redis_advice(command: &str) -> String {
    format!(
        "measure as a separate user, which must be created on the primary and on every replica, and saved on each with \
         CONFIG REWRITE, or with ACL SAVE if the server has an ACL file; {REQUEST}: {command}"
    )
}
