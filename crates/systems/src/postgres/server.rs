//! Builds each server's command line and the steps that create its data directory.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use super::programs::{self, INITDB, PG_BASEBACKUP, PG_ISREADY, SERVER};
use super::settings::PostgresSettings;
use crate::delays::{link_timeout_s, longest_delay};
use crate::server_program::server_node;
use labctl_core::config::Experiment;
use labctl_core::model::{
    Lifecycle, NodeId, NodeSpec, NodeUser, Place, Quorum, SetupStep, StopRequest, StopSignal, Text,
};

/// The role used by labctl and the standbys. It can replicate and read statistics. Superusers cannot connect, because
/// they could run programs on this machine.
pub(super) const DATABASE_USER: &str = "labctl";
pub(super) const DATABASE: &str = "postgres";

/// The OS user that runs the servers in containers, or locally when labctl runs as root.
const USER: &str = "postgres";
/// This timeout includes creating the data directory, which can be slow.
const START_TIMEOUT: Duration = Duration::from_mins(2);
/// The time allowed for a fast shutdown, excluding the time to send the remaining WAL to standbys.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// Connections reserved for reads, monitoring and PostgreSQL's superuser slots.
const SPARE_CONNECTIONS: u32 = 50;
/// Extra connection slots for timed-out writes, whose backends keep waiting for their quorum.
const MAX_TIMED_OUT_WRITES: u32 = 1_000;

const HBA_FILE: &str = "hba.conf";
/// The SQL that initializes a new database. Single-user mode requires one statement per line.
const SQL_FILE: &str = "first.sql";

pub(super) fn spec(node: NodeId, settings: &PostgresSettings, experiment: &Experiment, quorum: Quorum) -> NodeSpec {
    let longest_s = longest_delay(experiment).as_secs();
    let mut arguments = vec![Text::from("-D"), data()];
    for (name, value) in server_settings(node, settings, experiment, quorum) {
        arguments.extend([Text::from("-c"), Text::joined([Text::from(format!("{name}=")), value], "")]);
    }
    let user = settings.run_as.as_ref().map_or(USER, |user| user.as_str()).to_owned();
    let lifecycle = Lifecycle {
        setup: if node.is_leader() { make_database(settings) } else { copy_database(settings) },
        storage: Some(settings.storage.storage()),
        user: Some(NodeUser { name: user, is_required: settings.run_as.is_some() }),
        // SIGINT requests a fast shutdown, which does not wait for clients to disconnect.
        stop: StopRequest {
            signal: StopSignal::Interrupt,
            limit: STOP_TIMEOUT + Duration::from_secs(longest_s.saturating_mul(4)),
        },
        ..Lifecycle::default()
    };
    NodeSpec { arguments, files: files(), lifecycle, ..server_node(node, program(settings, SERVER), START_TIMEOUT) }
}

/// The path of a PostgreSQL program. Falls back to the bare name, which is sufficient in containers.
fn program(settings: &PostgresSettings, name: &str) -> PathBuf {
    programs::folder(settings).map_or_else(|| name.into(), |folder| folder.join(name))
}

/// The data directory. It is not named `data`, because images up to version 17 contain a world-writable directory of
/// that name. `pg_basebackup` would keep its mode, and the server would refuse to start.
fn data() -> Text {
    Text::new().place(Place::Storage).text("/database")
}

/// Each server's configuration files, which let anyone who can reach the port connect as the unprivileged role without
/// a password.
fn files() -> BTreeMap<String, Text> {
    let hba = format!("host all {DATABASE_USER} all trust\nhost replication {DATABASE_USER} all trust\n");
    let sql = [
        format!("CREATE ROLE {DATABASE_USER} LOGIN REPLICATION;"),
        format!("GRANT pg_monitor TO {DATABASE_USER};"),
        format!("GRANT EXECUTE ON FUNCTION pg_promote(boolean, integer) TO {DATABASE_USER};"),
        "CREATE TABLE store (key text PRIMARY KEY, value text NOT NULL);".to_owned(),
        format!("ALTER TABLE store OWNER TO {DATABASE_USER};\n"),
    ];
    [(HBA_FILE, hba), (SQL_FILE, sql.join("\n"))].map(|(name, text)| (name.to_owned(), Text::from(text))).into()
}

/// The settings that differ from PostgreSQL's defaults.
fn server_settings(
    node: NodeId,
    settings: &PostgresSettings,
    experiment: &Experiment,
    quorum: Quorum,
) -> Vec<(&'static str, Text)> {
    let workload = &experiment.workload;
    let connections = workload.concurrency.get() + workload.writes.get().min(MAX_TIMED_OUT_WRITES) + SPARE_CONNECTIONS;
    let senders = experiment.followers.get() * 2 + 4;
    let timeout_s = link_timeout_s(experiment);
    let on_or_off = |is_on: bool| if is_on { "on" } else { "off" };
    let mut all = vec![
        ("listen_addresses", Text::new().place(Place::Host)),
        ("port", Text::new().place(Place::Port)),
        ("unix_socket_directories", Text::new()),
        ("hba_file", Text::new().place(Place::Folder).text(format!("/{HBA_FILE}"))),
        ("cluster_name", Text::from(node.to_string())),
        ("max_connections", Text::from(connections.to_string())),
        ("max_wal_senders", Text::from(senders.to_string())),
        // Retain enough WAL for a disconnected standby to catch up.
        ("wal_keep_size", Text::from("1GB")),
        ("wal_sender_timeout", Text::from(format!("{timeout_s}s"))),
        ("wal_receiver_timeout", Text::from(format!("{timeout_s}s"))),
        // labctl uses these status messages to detect unreachable standbys.
        ("wal_receiver_status_interval", Text::from("1s")),
        ("wal_retrieve_retry_interval", Text::from("100ms")),
        ("synchronous_commit", Text::from(settings.synchronous_commit.to_string())),
        ("fsync", Text::from(on_or_off(settings.fsync))),
        // Keep shared memory in the data directory, which is removed after the run. Files in /dev/shm would leak after
        // SIGKILL.
        ("dynamic_shared_memory_type", Text::from("mmap")),
        ("lc_messages", Text::from("C")),
    ];
    if node.is_leader() {
        all.push(("synchronous_standby_names", Text::from(synchronous_standbys(experiment, quorum))));
    } else {
        let leader = Text::from("host=").place(Place::HostOf(NodeId::Leader));
        let leader = leader.text(" port=").place(Place::PortOf(NodeId::Leader));
        let options = format!(" user={DATABASE_USER} application_name={node} sslmode=disable gssencmode=disable");
        all.push(("primary_conninfo", leader.text(options)));
    }
    all
}

/// The value of `synchronous_standby_names`: any W standbys, or empty at W=0.
fn synchronous_standbys(experiment: &Experiment, quorum: Quorum) -> String {
    let names: Vec<String> = NodeId::followers(experiment.followers).map(|node| node.to_string()).collect();
    if quorum.get() == 0 { String::new() } else { format!("ANY {quorum} ({})", names.join(", ")) }
}

/// Creates the primary's data directory, role and table.
fn make_database(settings: &PostgresSettings) -> Vec<SetupStep> {
    let words = |words: &[&str]| words.iter().map(|word| Text::from(*word)).collect::<Vec<Text>>();
    let mut initdb = words(&["--username=postgres", "--auth=trust", "--encoding=UTF8", "--no-locale", "--no-sync"]);
    // Use small WAL segments, because a base backup fetches the whole last segment.
    initdb.extend([Text::from("--wal-segsize=1"), Text::from("-D"), data()]);
    let mut single_user = words(&["--single", "-D"]);
    single_user.extend([data(), Text::from(DATABASE)]);
    let input = Some(SQL_FILE.to_owned());
    vec![step(settings, INITDB, initdb), SetupStep { input, ..step(settings, SERVER, single_user) }]
}

/// Waits for the primary, then takes a base backup that bypasses the proxies. Only the wait is retried.
fn copy_database(settings: &PostgresSettings) -> Vec<SetupStep> {
    let primary = [
        Text::from("--host=").place(Place::DirectHostOf(NodeId::Leader)),
        Text::from("--port=").place(Place::DirectPortOf(NodeId::Leader)),
        Text::from(format!("--username={DATABASE_USER}")),
    ];
    let words =
        ["--no-password", "--write-recovery-conf", "--checkpoint=fast", "--wal-method=fetch", "--no-sync", "-D"];
    let copy = primary.iter().cloned().chain(words.map(Text::from)).chain([data()]).collect();
    let wait = SetupStep { is_retried: true, ..step(settings, PG_ISREADY, primary.into()) };
    vec![wait, step(settings, PG_BASEBACKUP, copy)]
}

fn step(settings: &PostgresSettings, name: &str, arguments: Vec<Text>) -> SetupStep {
    SetupStep { program: program(settings, name), arguments, input: None, is_retried: false }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_waits_for_any_w_of_the_standbys() {
        let experiment = Experiment { followers: 3.try_into().unwrap(), ..Experiment::default() };
        assert_eq!(synchronous_standbys(&experiment, Quorum::constant(2)), "ANY 2 (f1, f2, f3)");
        assert_eq!(synchronous_standbys(&experiment, Quorum::constant(0)), "");
    }

    #[test]
    fn wal_uses_the_proxy_and_the_base_backup_bypasses_it() {
        let spec = spec(NodeId::Follower(0), &PostgresSettings::default(), &Experiment::default(), Quorum::constant(1));
        let fill = |text: &Text| {
            text.fill(|place| match place {
                Place::PortOf(NodeId::Leader) => "9001".to_owned(),
                Place::DirectPortOf(NodeId::Leader) => "5432".to_owned(),
                Place::Storage => "/s".to_owned(),
                _ => "h".to_owned(),
            })
        };
        let arguments: Vec<String> = spec.arguments.iter().map(fill).collect();
        let conninfo = arguments.iter().find(|argument| argument.starts_with("primary_conninfo=")).unwrap();
        assert!(
            conninfo.starts_with("primary_conninfo=host=h port=9001 user=labctl application_name=f1 "),
            "{conninfo}"
        );
        assert_eq!(arguments[..2], ["-D", "/s/database"]);
        let copy: Vec<String> = spec.lifecycle.setup[1].arguments.iter().map(fill).collect();
        assert!(copy.contains(&"--port=5432".to_owned()), "{copy:?}");
    }
}
