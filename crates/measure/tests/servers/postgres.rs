//! Starting a PostgreSQL cluster takes seconds, so each test runs several checks on one cluster.

use std::assert_matches;
use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::sync::mpsc::{self, Receiver};
use std::thread;

use labctl_measure::{ConnectOptions, database};
use labctl_metrics::LimitVerdict;
use labctl_test_support::require;
use labctl_test_support::servers::{PASSWORD, Postgres, Site, free_port};

use crate::{
    assert_at_least, assert_refused, assert_reports, commands, connect, fail_during_run, measure, measure_declared,
    measure_for, situations, survive_one,
};

#[test]
#[ignore = "needs postgres"]
fn settings_and_failures_are_reported() {
    let site = Site::default();
    let primary = Postgres::primary(&site);
    let (_a, (b, link_b)) = (primary.add_standby("a", 2), primary.add_standby("b", 20));
    only_the_listed_statements_are_sent(&site, &primary);
    the_advice_for_an_https_api_works(&site, &primary);
    the_recommendation_passes_once_applied(&primary);
    overrides_and_changes_prevent_a_pass(&primary);
    a_paused_standby_blocks_remote_apply(&primary, &b);
    situations::check(&primary);
    archivers_and_subscribers_are_not_replicas(&site, &primary);

    let url = primary.url();
    primary.set("synchronous_standby_names", "FIRST 1 (gone, B, a)");
    primary.wait_for_sender("application_name = 'a' AND sync_priority = 3");
    primary.wait_for_sender("application_name = 'b' AND sync_priority = 2");
    assert_reports(&measure(&url), &["waits for b.", "The setting names gone", "wal_sender_timeout of 60 s"]);

    let stall = link_b.stall();
    let stalled = measure(&url);
    assert_eq!(stalled.down, ["b"]);
    assert!(survive_one(&stalled).current.is_blocked);
    drop(stall);

    assert!(fail_during_run(&url, b).contains("replica b disconnected"));
    assert!(fail_during_run(&url, primary).contains("connection to the primary was lost"));
}

fn only_the_listed_statements_are_sent(site: &Site, primary: &Postgres<'_>) {
    let state = || primary.sql("SHOW ALL") + &primary.sql("SELECT oid, relname FROM pg_class ORDER BY oid");
    let before = state();
    assert_at_least(&measure(&primary.url()), &[2.0, 20.0]);
    let (address, requests) = serve_another_cluster();
    let declared = ConnectOptions { patroni: Some(address), ..ConnectOptions::default() };
    let measurement = measure_declared(&primary.url(), None, &declared);
    assert_reports(&measurement, &["describes another cluster", "No change can be recommended"]);
    assert_eq!(state(), before);

    let log = site.read("primary.log");
    let logged = log.lines().filter_map(|line| line.strip_prefix("probe LOG:  statement: "));
    let mut logged: BTreeSet<_> = logged.flat_map(|batch| batch.split("; ")).map(|sql| format!("{sql};")).collect();
    logged.extend(requests.try_iter());
    let listed = database(&primary.url(), &declared).unwrap().statements();
    assert_eq!(logged, listed.into_iter().flatten().collect());
}

/// Imitates the API of an unrelated Patroni. Returns its URL, and the method and URL of each request.
fn serve_another_cluster() -> (String, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let (sender, receiver) = mpsc::channel();
    let base = address.clone();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let (method, path) = head[0].trim_end_matches(" HTTP/1.1").split_once(' ').unwrap();
            sender.send(format!("{method} {base}{path}")).unwrap();
            stream.write_all(b"HTTP/1.0 200 OK\r\n\r\n{\"database_system_identifier\": \"1\"}").unwrap();
        }
    });
    (address, receiver)
}

/// OpenSSL's status page stands in for Patroni's API, so the last error shows that a request succeeded.
fn the_advice_for_an_https_api_works(site: &Site, primary: &Postgres<'_>) {
    site.issue("api-client", "probe", "");
    let port = free_port();
    let options =
        format!("s_server -www -accept 127.0.0.1:{port} -cert server.crt -key server.key -Verify 1 -CAfile ca.crt");
    let _server = site.serve("api", port, &mut site.command("openssl", &options));
    let trusted = format!("sslrootcert={}", site.path("ca.crt"));
    let client = site.path("api-client");
    site.self_sign("unrelated", "Unrelated-CA");
    for (parameters, expected) in [
        (format!("sslrootcert={}", site.path("unrelated.crt")), "as sslrootcert=FILE in this server's URL"),
        (trusted.clone(), "add ?sslcert=FILE&sslkey=FILE to the URL"),
        (format!("{trusted}&sslcert={client}.crt&sslkey={client}.key"), "/patroni did not return a JSON object."),
    ] {
        let patroni = Some(format!("https://localhost:{port}?{parameters}"));
        let measurement =
            measure_declared(&primary.url(), None, &ConnectOptions { patroni, ..ConnectOptions::default() });
        assert_reports(&measurement, &[expected]);
    }
}

fn the_recommendation_passes_once_applied(primary: &Postgres<'_>) {
    primary.set("synchronous_commit", "off");
    let measurement = measure(&primary.url());
    let before = survive_one(&measurement);
    assert_matches!(before.current.verdict(), Some(LimitVerdict::Fails(_)));
    primary.script(commands(&before.advice.instructions.unwrap().apply));
    for name in ["a", "b"] {
        primary.wait_for_sender(&format!("application_name = '{name}' AND sync_state = 'quorum'"));
    }
    primary.sql("CREATE TABLE commits_still_work ()");
    assert_eq!(survive_one(&measure(&primary.url())).current.verdict(), Some(LimitVerdict::Passes));
}

fn overrides_and_changes_prevent_a_pass(primary: &Postgres<'_>) {
    let url = primary.url();
    primary.script(["CREATE ROLE \"a\nb\" LOGIN", "ALTER ROLE \"a\nb\" SET synchronous_commit = 'No'"]);
    let measurement = measure(&url);
    assert_reports(&measurement, &["does not meet", r#"No for role U&"a\000ab" bypasses"#]);
    primary.script(commands(&survive_one(&measurement).advice.instructions.unwrap().apply));

    // The server's own value is then read from another database.
    primary.script(["CREATE DATABASE shop", "ALTER DATABASE shop SET synchronous_commit = on"]);
    assert_reports(&measure(&url.replace("/postgres?", "/shop?")), &["Keep it."]);
    assert_reports(&measure(&format!("{url}&options=-csynchronous_commit=on")), &["hides the server's value"]);

    let mut change = Some("ALTER DATABASE shop SET synchronous_commit = off");
    let changed = measure_for(&url, 0.05, |_| drop(change.take().map(|statement| primary.sql(statement))));
    assert_reports(&changed.unwrap(), &["is not known to meet", "changed during the run"]);
    primary.sql("ALTER DATABASE shop RESET ALL");
}

fn a_paused_standby_blocks_remote_apply(primary: &Postgres<'_>, standby: &Postgres<'_>) {
    primary.set("synchronous_commit", "remote_apply");
    standby.sql("SELECT pg_wal_replay_pause()");
    assert_reports(&measure(&primary.url()), &["does not meet", "b did not replay"]);
    standby.sql("SELECT pg_wal_replay_resume()");
    primary.set("synchronous_commit", "on");
}

fn archivers_and_subscribers_are_not_replicas(site: &Site, primary: &Postgres<'_>) {
    let mut subscriber = primary.client("pg_recvlogical", "-d postgres -S cdc --create-slot --start -f -");
    let _subscriber = site.spawn("subscriber", &mut subscriber);
    primary.wait_for_sender("application_name = 'pg_recvlogical'");
    let _archiver = site.spawn("archiver", &mut primary.client("pg_receivewal", "-D . --synchronous"));
    primary.set("synchronous_standby_names", "ANY 1 (*)");
    primary.wait_for_sender("application_name = 'pg_receivewal' AND sync_state = 'quorum'");

    let measurement = measure(&primary.url());
    assert_eq!((measurement.cluster.standbys.len(), measurement.cluster.policy.quorum), (2, 0));
    let text = survive_one(&measurement).to_text();
    for expected in ["an archiver", "a logical subscriber", "pg_receivewal can confirm a commit", "does not meet"] {
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
#[ignore = "needs postgres and pgbouncer"]
fn connections_follow_libpq() {
    let site = Site::default();
    let primary = Postgres::primary(&site);
    let url = primary.url();
    assert_refused(&url, "no replicas");
    let (standby, _link) = primary.add_standby("a", 0);
    assert_refused(&standby.url(), "is a standby");
    assert_refused(&url.replace(PASSWORD, "wrong-horse"), "password authentication failed");
    assert_refused(&url.replace(PASSWORD, ""), "set PGPASSWORD");

    a_missing_privilege_leads_to_a_separate_role(&site, &primary);
    a_failed_statement_is_not_a_lost_connection(&primary);
    credentials_come_from_the_environment(&site, &primary);
    no_setting_leaks_through_pgbouncer(&site, &primary);
    each_sslmode_keeps_its_meaning(&site, &primary);
}

fn a_missing_privilege_leads_to_a_separate_role(site: &Site, primary: &Postgres<'_>) {
    let rules = site.read("primary/pg_hba.conf") + "host all labctl_probe 127.0.0.1/32 scram-sha-256\n";
    site.write("primary/pg_hba.conf", &rules);
    primary.sql("SELECT pg_reload_conf()");
    let flush = if primary.sql("SHOW server_version_num").as_str() >= "170000" { ", boolean" } else { "" };
    let function = format!("ALL ON FUNCTION pg_logical_emit_message(boolean, text, text{flush})");
    for (privilege, grantee) in [("pg_read_all_stats", "probe"), (&function, "PUBLIC")] {
        primary.sql(&format!("REVOKE {privilege} FROM {grantee}"));
        primary.sql(&assert_refused(&primary.url(), "to run: ").replace("...", PASSWORD));
        measure(&primary.url().replace("//probe:", "//labctl_probe:"));
        assert_refused(&primary.url(), "a separate user");
        primary.sql(&format!("GRANT {privilege} TO {grantee}; DROP OWNED BY labctl_probe; DROP ROLE labctl_probe"));
    }
}

fn a_failed_statement_is_not_a_lost_connection(primary: &Postgres<'_>) {
    primary.sql("CREATE FUNCTION public.pg_is_in_recovery() RETURNS bool LANGUAGE sql AS 'SELECT 1 / 0 = 0'");
    let url = format!("{}&options=-csearch_path=public,pg_catalog", primary.url());
    assert_refused(&url, "a statement failed: division by zero");
}

fn credentials_come_from_the_environment(site: &Site, primary: &Postgres<'_>) {
    let (port, directory) = (primary.port.to_string(), site.path(""));
    let variables = [("PGHOST", &*directory), ("PGPORT", &port), ("PGUSER", "probe"), ("PGPASSWORD", PASSWORD)];
    connect("postgres:///postgres", &variables).unwrap();
    connect("host=127.0.0.1 dbname='postgres' keepalives=1 sslcert=/missing.crt", &variables).unwrap();

    site.write(".pgpass", &format!("localhost:{port}:*:probe:{PASSWORD}\n"));
    let with_permissions = |mode| {
        fs::set_permissions(site.path(".pgpass"), Permissions::from_mode(mode)).unwrap();
        connect(&primary.url().replace(PASSWORD, ""), &[("HOME", &directory)]).err()
    };
    assert_eq!(with_permissions(0o600), None);
    assert!(with_permissions(0o644).unwrap().to_string().contains("0600"));
}

fn no_setting_leaks_through_pgbouncer(site: &Site, primary: &Postgres<'_>) {
    let port = free_port();
    let config = format!(
        "[databases]\npostgres = host=127.0.0.1 port={}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n\
         unix_socket_dir =\nauth_type = scram-sha-256\nauth_file = users.txt\npool_mode = transaction\n\
         default_pool_size = 1\nserver_tls_sslmode = require\n",
        primary.port
    );
    site.write("pgbouncer.ini", &config);
    site.write("users.txt", &format!("\"probe\" \"{PASSWORD}\"\n"));
    let _pooler = site.serve("pgbouncer", port, &mut site.command("pgbouncer", "pgbouncer.ini"));
    let url = format!("postgres://probe:{PASSWORD}@127.0.0.1:{port}/postgres");
    let mut psql = site.command(require::postgres().join("psql"), &format!("{url} -XAtc"));
    psql.arg("SELECT pg_backend_pid(), current_setting('synchronous_commit')");

    let before = psql.output().unwrap().stdout;
    assert!(before.ends_with(b"|on\n"));
    measure(&url);
    assert_eq!(psql.output().unwrap().stdout, before);
    // This pooler offers no TLS to its clients.
    assert_refused(&format!("{url}?sslmode=require"), "does not offer it");
    assert_refused(&format!("{url}?channel_binding=require"), "channel binding");
}

fn each_sslmode_keeps_its_meaning(site: &Site, primary: &Postgres<'_>) {
    site.self_sign("other", "Other-CA");
    let url = |mode: &str| format!("postgres://probe:{PASSWORD}@127.0.0.1:{}/postgres?sslmode={mode}", primary.port);
    let with_ca = |mode, file| format!("{}&sslrootcert={}", url(mode), site.path(file));
    for url in [url("allow"), url("prefer"), url("require&channel_binding=require"), with_ca("verify-ca", "ca.crt")] {
        assert_eq!(connect(&url, &[]).err(), None, "{url}");
    }
    assert_refused(&url("disable"), "no pg_hba.conf entry");
    assert_refused(&with_ca("verify-full", "ca.crt"), "does not match");
    for mode in ["prefer", "require", "verify-ca", "verify-full"] {
        assert_refused(&with_ca(mode, "other.crt"), "not trusted");
    }
}
