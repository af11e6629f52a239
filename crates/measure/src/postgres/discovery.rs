//! Decides which of the primary's replication clients are standbys that could be promoted.

use labctl_core::model::store::check_standby_name;
use tokio_postgres::SimpleQueryRow;

use super::policy::{Sender, policy};
use crate::error::Error;
use crate::measurement::{Cluster, Standby};

/// The text of a column, which is empty for NULL.
pub(super) fn cell<'a>(row: &'a SimpleQueryRow, column: &str) -> &'a str {
    row.try_get(column).ok().flatten().unwrap_or_default()
}

/// Interprets the results of the `SETTINGS` and `SENDERS` statements.
pub(super) fn cluster(address: String, settings: &SimpleQueryRow, rows: &[SimpleQueryRow]) -> Result<Cluster, Error> {
    if cell(settings, "in_recovery") == "t" {
        return Err(Error::invalid("this server is a standby; give the URL of the primary (see its primary_conninfo)"));
    }
    // Without the privilege, the server returns NULL instead of an error.
    if rows.iter().any(|row| cell(row, "state").is_empty()) {
        let role = cell(settings, "role");
        return Err(Error::Invalid(format!(
            "role {role} cannot see the standbys' progress; ask an administrator to run: GRANT pg_read_all_stats TO {role};"
        )));
    }

    let (mut standbys, mut excluded, mut senders) = (Vec::new(), Vec::new(), Vec::new());
    for row in rows {
        let (standby, exclusion) = (identify(row, rows), exclusion(row));
        let priority = cell(row, "sync_priority").parse().unwrap_or(0);
        senders.push(Sender {
            label: standby.label.clone(),
            name: cell(row, "application_name").to_owned(),
            is_standby: exclusion.is_none(),
            priority: (priority > 0 && cell(row, "state") == "streaming").then_some(priority),
            is_potential: cell(row, "sync_state") == "potential",
        });
        match exclusion {
            Some(reason) => excluded.push(format!("{} is not counted as a replica: it is {reason}.", standby.label)),
            None => standbys.push(standby),
        }
    }
    Ok(Cluster {
        store: "postgres".to_owned(),
        version: cell(settings, "version").split(' ').next().unwrap_or_default().to_owned(),
        address,
        standbys,
        excluded,
        policy: policy(cell(settings, "standby_names"), cell(settings, "commit_level"), &senders),
        notes: vec![
            "Lock waits are not included: writers of the same row queue behind each other's commits.".to_owned(),
            "synchronous_commit was read for this role and database; applications can override it.".to_owned(),
        ],
    })
}

fn exclusion(row: &SimpleQueryRow) -> Option<&'static str> {
    match cell(row, "state") {
        "backup" => Some("a base backup"),
        _ if cell(row, "slot_type") == "logical" => Some("a logical subscriber"),
        "streaming" if cell(row, "replay_lsn").is_empty() => Some("an archiver or backup that does not replay WAL"),
        "streaming" => None,
        "catchup" => Some("still catching up"),
        _ => Some("not streaming"),
    }
}

/// Labels a client by its name, address or process ID, whichever is the first to be unique.
fn identify(row: &SimpleQueryRow, all: &[SimpleQueryRow]) -> Standby {
    let unique = |column| {
        let value = cell(row, column);
        let uses = all.iter().filter(|other| cell(other, column).eq_ignore_ascii_case(value)).count();
        (uses == 1 && !value.is_empty()).then_some(value)
    };
    let name = unique("application_name").filter(|name| check_standby_name(name).is_ok());
    // A label must work in `--zone LABEL=ZONE`, and must not look like a formula to a spreadsheet.
    let is_label = |name: &&str| name.starts_with(char::is_alphanumeric) && !name.contains('=') && *name != "leader";
    let label = name.filter(is_label).or_else(|| unique("client_addr"));
    let id = cell(row, "pid").to_owned();
    Standby { label: label.map_or_else(|| format!("pid-{id}"), str::to_owned), name: name.map(str::to_owned), id }
}

/// The statement that allows the probe write. The function gained a fourth parameter in PostgreSQL 17.
pub(super) fn write_grant(settings: &SimpleQueryRow) -> String {
    let major =
        cell(settings, "version").split(|c: char| !c.is_ascii_digit()).next().and_then(|major| major.parse().ok());
    let flush = if major >= Some(17_u32) { ", boolean" } else { "" };
    format!(
        "GRANT EXECUTE ON FUNCTION pg_logical_emit_message(boolean, text, text{flush}) TO {};",
        cell(settings, "role")
    )
}
