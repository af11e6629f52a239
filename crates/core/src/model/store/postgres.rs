//! PostgreSQL quorum commit. See <https://www.postgresql.org/docs/current/warm-standby.html#SYNCHRONOUS-REPLICATION>.

use std::collections::BTreeSet;

use super::definition::Target::{Followers, Leader};
use super::definition::{Instructions, SettingRequest, StoreModel};
use super::rules::Rules;

pub(super) const POSTGRES: StoreModel = StoreModel {
    remark: "a commit waits until W of the named standbys have flushed it to disk",
    // After a restart, the receive position falls back to the start of the WAL segment.
    successor: "promote the standby with the highest `greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())`, \
                after any restarted standby has replayed its WAL",
    selects_followers: true,
    needs_names: true,
    holds_row_locks: true,
    tested: true,
    term: |quorum, _| {
        Some(if quorum == 0 { "synchronous_standby_names = ''".to_owned() } else { format!("ANY {quorum} (...)") })
    },
    ..StoreModel::new("postgres", "PostgreSQL", Rules::Promotion, instructions)
};

const LIST_STANDBYS: &str = "SELECT application_name, client_addr, state FROM pg_stat_replication;";
const LIST_OVERRIDES: &str = "SELECT * FROM pg_db_role_setting WHERE setconfig::text LIKE '%synchronous_commit%';";
const PRINT_UNDO: &str = "SELECT format('ALTER SYSTEM SET %s = %L;', name, setting) FROM pg_settings \
                          WHERE name = 'synchronous_standby_names' AND sourcefile LIKE '%.auto.conf';";
const RELOAD: &str = "SELECT pg_reload_conf();";

fn instructions(request: &SettingRequest<'_>) -> Instructions {
    let Some(names) = request.names.filter(|names| are_usable(names)) else { return naming_instructions() };
    let list = names.iter().map(|name| quote_standby_name(name)).collect::<Vec<_>>().join(", ");
    let setting = format!("synchronous_standby_names = 'ANY {} ({})'", request.quorum, list.replace('\'', "''"));
    Instructions {
        conditions: vec![
            format!(
                "Commits block, with no timeout, unless at least {} of the named standbys can respond.",
                request.quorum
            ),
            "If Patroni or an operator manages the cluster, do not run these steps: ALTER SYSTEM can disable its \
             failover. Use `labctl measure`, which detects the manager."
                .to_owned(),
            "The setting is not replicated. Before promoting a standby, set it there with the other names.".to_owned(),
        ],
        prepare: vec![
            Leader.step("On the primary, check that each name is listed once, as streaming:", &[LIST_STANDBYS]),
            Leader.step(
                "Check that synchronous_commit is on, also for each role and database (remote_apply is safe, but slower than estimated):",
                &["SHOW synchronous_commit;", LIST_OVERRIDES],
            ),
            Leader.step("As a superuser, run this query, and keep any statement that it prints:", &[PRINT_UNDO]),
        ],
        apply: vec![Leader.step("On the primary, as a superuser:", &[&format!("ALTER SYSTEM SET {setting};"), RELOAD])],
        verify: vec![Leader.step(
            "Each named standby must have the sync_state quorum:",
            &["SELECT application_name, sync_state FROM pg_stat_replication;"],
        )],
        undo: vec![Leader.step(
            "If Prepare printed a statement, run it in place of the RESET. This works while commits block:",
            &["ALTER SYSTEM RESET synchronous_standby_names;", RELOAD],
        )],
        setting: Some(setting),
    }
}

fn naming_instructions() -> Instructions {
    Instructions {
        conditions: vec!["The setting needs a distinct application_name for each standby. A wrong name blocks all commits.".to_owned()],
        prepare: vec![
            Leader.step("On the primary, look up the names:", &[LIST_STANDBYS]),
            Followers.step("If a name is walreceiver or is not unique, add application_name=NAME to that standby's primary_conninfo. Then reload the standby, or restart it on PostgreSQL 12 and older.", &[]),
        ],
        ..Instructions::default()
    }
}

/// Checks that a name can identify one standby in `synchronous_standby_names`.
///
/// # Errors
/// Returns the reason why it cannot.
pub fn check_standby_name(name: &str) -> Result<(), &'static str> {
    // The server truncates longer names and rewrites other characters. A backslash means different things in SQL and in
    // postgresql.conf.
    let is_allowed = |c: char| matches!(c, ' '..='~') && c != '\\';
    if name == "*" || name.eq_ignore_ascii_case("walreceiver") {
        Err("this name matches any unnamed standby; set a distinct application_name in primary_conninfo")
    } else if !(1..=63).contains(&name.len()) || !name.chars().all(is_allowed) {
        Err("an application_name must have 1 to 63 printable ASCII characters and no backslash")
    } else {
        Ok(())
    }
}

/// The server compares standby names case-insensitively, even if they are quoted.
fn are_usable(names: &[String]) -> bool {
    let mut seen = BTreeSet::new();
    names.iter().all(|name| check_standby_name(name).is_ok() && seen.insert(name.to_ascii_lowercase()))
}

/// A name as it is written in `synchronous_standby_names`, quoted if necessary.
pub fn quote_standby_name(name: &str) -> String {
    let is_plain = name.starts_with(|c: char| c.is_ascii_lowercase() || c == '_')
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
        && !matches!(name, "any" | "first");
    if is_plain { name.to_owned() } else { format!("\"{}\"", name.replace('"', "\"\"")) }
}
