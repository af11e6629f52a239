//! Reads the primary's catalog into a description, and decides which replication clients could be promoted.

use labctl_core::input::excerpt;
use labctl_core::model::store::check_standby_name;
use tokio_postgres::SimpleQueryRow;

use super::description::{Description, Override, Sender, ServerSettings, Setting, Source, create_role};
use super::manager::Manager;
use super::policy::policy;
use crate::configuration::Configuration;
use crate::error::Error;
use crate::measurement::{Cluster, Standby};
use crate::probe_user;

/// The text of a column, which is empty for NULL.
pub(super) fn cell<'a>(row: &'a SimpleQueryRow, column: &str) -> &'a str {
    row.try_get(column).ok().flatten().unwrap_or_default()
}

/// The results of the statements that describe a primary.
pub(super) struct Catalog {
    pub(super) server: SimpleQueryRow,
    pub(super) settings: Vec<SimpleQueryRow>,
    pub(super) overrides: Vec<SimpleQueryRow>,
    pub(super) manager_signs: Vec<SimpleQueryRow>,
    pub(super) senders: Vec<SimpleQueryRow>,
    pub(super) logical_slots: Vec<SimpleQueryRow>,
    pub(super) unlogged: Vec<SimpleQueryRow>,
}

pub(super) fn is_standby(server: &SimpleQueryRow) -> bool {
    cell(server, "in_recovery") == "t"
}

pub(super) fn check_access(catalog: &Catalog) -> Result<(), Error> {
    let Catalog { server, senders: rows, .. } = catalog;
    if is_standby(server) {
        return Err(Error::invalid(
            "this server is a standby; give the primary, or list every host as in postgres://db1,db2",
        ));
    }
    // Without the privilege, the server returns NULL instead of an error.
    if rows.iter().any(|row| cell(row, "state").is_empty()) {
        return Err(Error::Invalid(format!(
            "role {} cannot see the standbys' progress; {}",
            cell(server, "role"),
            probe_user::advice(&create_role(cell(server, "login")))
        )));
    }
    Ok(())
}

/// `commit` is the server's `synchronous_commit`, as far as it can be seen.
pub(super) fn description(catalog: &Catalog, commit: Setting) -> Description {
    let mut senders = Vec::new();
    for row in &catalog.senders {
        let Standby { id, label, .. } = identify(row, &catalog.senders);
        senders.push(Sender {
            id,
            label,
            name: cell(row, "application_name").to_owned(),
            is_standby: exclusion(row).is_none(),
            can_confirm: cell(row, "state") == "streaming" && !cell(row, "flush_lsn").is_empty(),
            is_potential: cell(row, "sync_state") == "potential",
        });
    }
    Description {
        settings: server_settings(catalog, commit),
        senders,
        logical_slots: catalog.logical_slots.iter().map(|row| cell(row, "slot_name").to_owned()).collect(),
        unlogged: catalog.unlogged.iter().map(|row| excerpt(cell(row, "name"))).collect(),
        patroni_problem: None,
    }
}

pub(super) fn cluster(address: String, catalog: &Catalog, description: Description) -> Cluster {
    let mut standbys = Vec::new();
    let mut excluded = Vec::new();
    for row in &catalog.senders {
        let standby = identify(row, &catalog.senders);
        match exclusion(row) {
            Some(reason) => excluded.push(format!("{} is not counted as a replica: it is {reason}.", standby.label)),
            None => standbys.push(standby),
        }
    }
    let mut side_effects = Vec::new();
    for row in catalog.logical_slots.iter().filter(|row| cell(row, "gets_probes") == "t") {
        side_effects.push(format!(
            "the consumer of the logical slot {} can receive each probe as a message; to avoid that, give another \
             database in the URL",
            excerpt(cell(row, "slot_name"))
        ));
    }
    Cluster {
        store: "postgres".to_owned(),
        version: cell(&catalog.server, "version").split(' ').next().unwrap_or_default().to_owned(),
        address,
        standbys,
        excluded,
        policy: policy(&description),
        notes: Vec::new(),
        side_effects,
        configuration: Some(Configuration::Postgres(Box::new(description))),
    }
}

fn server_settings(catalog: &Catalog, commit: Setting) -> ServerSettings {
    let signs = catalog.manager_signs.iter().map(|row| cell(row, "sign"));
    let signs: Vec<&str> = signs.chain(catalog.senders.iter().map(|row| cell(row, "application_name"))).collect();
    let overrides = catalog.overrides.iter().map(|row| Override {
        role: identifier(cell(row, "role")),
        database: identifier(cell(row, "database")),
        level: cell(row, "level").to_owned(),
    });
    ServerSettings {
        standby_names: setting(&catalog.settings, "synchronous_standby_names"),
        commit,
        overrides: overrides.collect(),
        login: identifier(cell(&catalog.server, "login")).unwrap_or_default(),
        manager: Manager::detect(&signs),
        patroni: None,
        allows_alter_system: setting(&catalog.settings, "allow_alter_system").value != "off",
        sender_timeout_ms: setting(&catalog.settings, "wal_sender_timeout").value.parse().unwrap_or_default(),
    }
}

/// One row of the `SETTINGS` statement. A setting that this version lacks is empty.
pub(super) fn setting(rows: &[SimpleQueryRow], name: &str) -> Setting {
    let Some(row) = rows.iter().find(|row| cell(row, "name") == name) else { return Setting::default() };
    let source = match (cell(row, "source"), cell(row, "sourcefile")) {
        ("default", _) => Source::Default,
        ("configuration file", "") => Source::UnknownFile,
        ("configuration file", file) if file.ends_with("postgresql.auto.conf") => Source::AlterSystem,
        ("configuration file", _) => Source::File,
        ("command line", _) => Source::CommandLine,
        ("database", _) => Source::Database,
        ("global" | "user" | "database user", _) => Source::Role,
        _ => Source::Connection,
    };
    Setting { value: cell(row, "setting").to_owned(), source }
}

/// Escapes the control characters in a quoted identifier, so that it is safe both to print and to run.
fn identifier(quoted: &str) -> Option<String> {
    if !quoted.contains(char::is_control) {
        return (!quoted.is_empty()).then(|| quoted.to_owned());
    }
    let escaped =
        quoted.chars().map(|c| if c.is_control() || c == '\\' { format!("\\{:04x}", c as u32) } else { c.into() });
    Some(format!("U&{}", escaped.collect::<String>()))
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

fn major_version(server: &SimpleQueryRow) -> u32 {
    let digits = cell(server, "version").split(|c: char| !c.is_ascii_digit()).next();
    digits.and_then(|major| major.parse().ok()).unwrap_or_default()
}

/// The statements that create a role that may make the probe write. The function gained a parameter in PostgreSQL 17.
pub(super) fn write_grant(server: &SimpleQueryRow) -> String {
    let flush = if major_version(server) >= 17 { ", boolean" } else { "" };
    let login = cell(server, "login");
    format!(
        "{} GRANT EXECUTE ON FUNCTION pg_logical_emit_message(boolean, text, text{flush}) TO {};",
        create_role(login),
        probe_user::name(login)
    )
}
