//! Advises a separate user when a privilege is missing.
//!
//! A grant to the current user could give it far more than labctl needs. In Redis, `+set` applies to all of a user's key
//! patterns. In PostgreSQL, `pg_monitor` reveals every session's queries, and `INHERIT` activates all other memberships.

/// The name of the new user.
pub(crate) fn name(current_user: &str) -> &'static str {
    if current_user == "labctl_probe" { "labctl_probe2" } else { "labctl_probe" }
}

/// A clause that ends with the `commands` that create the user. They have three dots in place of the password.
pub(crate) fn advice(commands: &str) -> String {
    format!("measure as a separate user; replace the dots with a password, and ask an administrator to run: {commands}")
}
