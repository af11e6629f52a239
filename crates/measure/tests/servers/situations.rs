//! Everyday states of a PostgreSQL cluster. Each check starts and ends with `ANY 1 (a, b)`.

use std::process::Stdio;

use labctl_test_support::servers::{PASSWORD, Postgres, free_port};
use labctl_test_support::wait::wait_until;

use crate::{assert_refused, assert_reports, commands, measure, measure_for, passes, survive_one};

const NAMES: &str = "synchronous_standby_names";

pub(crate) fn check(primary: &Postgres<'_>) {
    the_catalog_reveals_slots_and_unlogged_tables(primary);
    apply_disconnects_only_the_sessions_with_the_override(primary);
    a_blocked_commit_gets_no_steps(primary);
    a_replica_outside_the_quorum_may_disconnect(primary);
}

fn apply(primary: &Postgres<'_>) {
    let measurement = measure(&primary.url());
    primary.script(commands(&survive_one(&measurement).advice.instructions.unwrap().apply));
}

fn has_session(primary: &Postgres<'_>, condition: &str) -> bool {
    !primary.sql(&format!("SELECT pid FROM pg_stat_activity WHERE {condition}")).is_empty()
}

fn the_catalog_reveals_slots_and_unlogged_tables(primary: &Postgres<'_>) {
    primary.script(["CREATE UNLOGGED TABLE jobs ()", "SELECT pg_create_logical_replication_slot('feed', 'pgoutput')"]);
    let measurement = measure(&primary.url());
    assert_reports(&measurement, &["Keep it.", "empty after a failover: jobs."]);
    assert!(measurement.cluster.side_effects.concat().contains("slot feed can receive each probe"));
    primary.set(NAMES, "ANY 1 (*)");
    assert_reports(&measure(&primary.url()), &["does not meet", "logical slot feed", "'ANY 1 (a, b)'"]);
    primary.script(["DROP TABLE jobs", "SELECT pg_drop_replication_slot('feed')"]);
    primary.set(NAMES, "ANY 1 (a, b)");
}

fn apply_disconnects_only_the_sessions_with_the_override(primary: &Postgres<'_>) {
    primary.script(["CREATE ROLE app LOGIN", "ALTER ROLE app SET synchronous_commit = off"]);
    primary.script(["CREATE DATABASE jobs", "ALTER ROLE admin IN DATABASE jobs SET synchronous_commit = off"]);
    let sessions = ["-X -U app", "-X -d dbname=jobs", "-X -d dbname=postgres"]
        .map(|options| primary.client("psql", options).env("PGAPPNAME", "pool").stdin(Stdio::piped()).spawn().unwrap());
    let [app, jobs, unaffected] = [("app", "postgres"), ("admin", "jobs"), ("admin", "postgres")]
        .map(|(role, database)| format!("application_name = 'pool' AND usename = '{role}' AND datname = '{database}'"));
    wait_until("the sessions", || [&app, &jobs, &unaffected].iter().all(|session| has_session(primary, session)));
    apply(primary);
    wait_until("the disconnection", || !has_session(primary, &app) && !has_session(primary, &jobs));
    assert!(has_session(primary, &unaffected));
    for session in sessions {
        session.wait_with_output().unwrap();
    }
}

fn a_blocked_commit_gets_no_steps(primary: &Postgres<'_>) {
    primary.set(NAMES, "ANY 3 (a, b, gone)");
    primary.wait_for_sender("application_name = 'a' AND sync_state = 'quorum'");
    let mut commit = primary.client("psql", "-Xqc").arg("CREATE TABLE blocked ()").spawn().unwrap();
    wait_until("the blocked commit", || has_session(primary, "wait_event = 'SyncRep'"));
    let measurement = measure(&primary.url());
    let assessment = survive_one(&measurement);
    assert!(assessment.current.is_blocked && assessment.advice.instructions.is_none(), "{}", assessment.to_text());
    primary.set(NAMES, "ANY 1 (a, b)");
    // A lower quorum releases a waiting commit only with a standby's next reply.
    primary.sql("CREATE TABLE released ()");
    assert!(commit.wait().unwrap().success());
}

fn a_replica_outside_the_quorum_may_disconnect(primary: &Postgres<'_>) {
    let (reports, _link) = primary.add_standby("reports", 0);
    let url = |ports: &[u16]| {
        let hosts: Vec<String> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        format!("postgres://probe:{PASSWORD}@{}/postgres?target_session_attrs=read-write", hosts.join(","))
    };
    assert_refused(&url(&[free_port(), reports.port]), "none of the hosts is a running primary");

    let mut disconnect = Some("SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE sync_state = 'async'");
    let hosts = url(&[free_port(), reports.port, primary.port]);
    let measurement = measure_for(&hosts, 1.0, |_| drop(disconnect.take().map(|statement| primary.sql(statement))));
    let measurement = measurement.unwrap();
    assert_eq!(measurement.cluster.address, format!("127.0.0.1:{}", primary.port));
    assert!(passes(&measurement), "{}", survive_one(&measurement).to_text());
    drop(reports);
    wait_until("the end of the replica", || !has_session(primary, "application_name = 'reports'"));
}
