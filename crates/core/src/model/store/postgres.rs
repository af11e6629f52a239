//! PostgreSQL quorum commit. See <https://www.postgresql.org/docs/current/warm-standby.html#SYNCHRONOUS-REPLICATION>.

use std::collections::BTreeSet;

use super::definition::Target::{Followers, Leader};
use super::definition::{Instructions, SettingRequest, StoreModel};
use super::rules::Rules;

pub(super) const POSTGRES: StoreModel = StoreModel {
    words: "ANY W (...)",
    remark: "a commit waits until W of the named standbys have flushed it to disk",
    successor: "promote the standby with the highest `pg_last_wal_receive_lsn()`",
    selects_followers: true,
    needs_names: true,
    tested: true,
    ..StoreModel::new("postgres", "PostgreSQL", Rules::Promotion, instructions)
};

const LIST_STANDBYS: &str = "SELECT application_name, client_addr, state FROM pg_stat_replication;";
const RELOAD: &str = "SELECT pg_reload_conf();";

fn instructions(request: &SettingRequest<'_>) -> Instructions {
    let Some(names) = request.names.filter(|names| are_usable(names)) else { return naming_instructions() };
    let list = names.iter().map(|name| identifier(name)).collect::<Vec<_>>().join(", ");
    let setting = format!("synchronous_standby_names = 'ANY {} ({})'", request.quorum, list.replace('\'', "''"));
    Instructions {
        conditions: vec![
            format!(
                "Commits block, with no timeout, unless at least {} of the named standbys can respond.",
                request.quorum
            ),
            "If Patroni or a Kubernetes operator manages this setting, change it there instead.".to_owned(),
            "The setting is not replicated. Before promoting a standby, set it there with the other names.".to_owned(),
        ],
        prepare: vec![
            Leader.step("On the primary, check that each name is listed once, as streaming:", &[LIST_STANDBYS]),
            Leader.step(
                "Note the current names, and check that synchronous_commit is on or remote_apply:",
                &["SHOW synchronous_standby_names;", "SHOW synchronous_commit;"],
            ),
        ],
        apply: vec![Leader.step("On the primary, as a superuser:", &[&format!("ALTER SYSTEM SET {setting};"), RELOAD])],
        verify: vec![Leader.step(
            "Each named standby must have the sync_state quorum:",
            &["SELECT application_name, sync_state FROM pg_stat_replication;"],
        )],
        undo: vec![Leader.step(
            "Set the names that you noted, or revert to postgresql.conf (works while commits block):",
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
            Followers.step("If a name is walreceiver or is not unique, add application_name=NAME to that standby's primary_conninfo and reload it.", &[]),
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

fn identifier(name: &str) -> String {
    let is_plain = name.starts_with(|c: char| c.is_ascii_lowercase() || c == '_')
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
        && !matches!(name, "any" | "first");
    if is_plain { name.to_owned() } else { format!("\"{}\"", name.replace('"', "\"\"")) }
}
