use std::assert_matches;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use labctl_measure::ConnectOptions;
use labctl_test_support::servers::{PASSWORD, Redis, Site, free_port};
use labctl_test_support::wait::wait_until;

use crate::{
    assert_at_least, assert_refused, assert_reports, commands, connect, fail_during_run, measure, measure_declared,
    measure_for, passes, survive_one,
};

#[test]
#[ignore = "needs redis"]
fn a_measurement_writes_one_expiring_key_and_reports_failures() {
    let site = Site::default();
    let primary = Redis::start(&site, "");
    let ((far, link), _near) = (primary.add_replica(20), primary.add_replica(2));
    primary.cli("SET existing value");
    let (url, config) = (primary.tls_url(), primary.cli("CONFIG GET *"));

    assert_at_least(&measure(&url), &[20.0, 2.0]);
    let expiry: i64 = primary.cli(&format!("PTTL {}", primary.cli("KEYS labctl:measure:*"))).parse().unwrap();
    assert!((1..=10_000).contains(&expiry));
    assert_eq!(["DBSIZE", "GET existing", "ACL LOG"].map(|command| primary.cli(command)), ["2", "value", ""]);
    assert_eq!(primary.cli("CONFIG GET *"), config);

    let stall = link.stall();
    assert_reports(&measure(&url), &[&format!("{} is stalled", far.port)]);
    drop(stall);
    writes_that_fall_due_during_a_pause_count(&primary);
    a_minimum_of_replicas_limits_the_failures(&primary);

    drop(far);
    wait_until("the loss of a replica", || primary.cli("INFO replication").contains("connected_slaves:1"));
    primary.cli("CONFIG SET min-replicas-to-write 2");
    let command = assert_refused(&url, "or run ");
    primary.cli(command.split_once(',').unwrap().0);
    assert!(fail_during_run(&url, primary).contains("connection to the primary was lost"));
}

fn writes_that_fall_due_during_a_pause_count(primary: &Redis<'_>) {
    let mut pause = Some("CLIENT PAUSE 2500 WRITE");
    let measurement = measure_for(&primary.url(), 4.0, |_| drop(pause.take().map(|command| primary.cli(command))));
    let measurement = measurement.unwrap();
    // On an idle machine, 150 writes wait for over a second. Without the postponed writes, only one does.
    assert!(measurement.rounds.iter().filter(|round| round.local_ms > 1000.0).count() >= 10);
}

fn a_minimum_of_replicas_limits_the_failures(primary: &Redis<'_>) {
    let measure_with = |manual_restart, min_replicas| {
        measure_declared(
            &primary.url(),
            Some(1),
            &ConnectOptions { manual_restart, min_replicas, ..ConnectOptions::default() },
        )
    };
    assert_reports(&measure_with(false, None), &["is not known to meet", "without an append-only file"]);
    assert!(passes(&measure_with(true, None)));
    primary.cli("CONFIG SET min-replicas-to-write 2 min-replicas-max-lag 600");
    assert_reports(&measure_with(true, None), &["is not known to meet", "CONFIG GET"]);
    assert_reports(&measure_with(true, Some(2)), &["does not meet"]);
    primary.cli("ACL SETUSER probe +config|get");
    // The server's value takes precedence over the declared one.
    let measurement = measure_with(false, Some(1));
    assert_reports(&measurement, &["does not meet", "with min-replicas-to-write 2"]);

    let steps = survive_one(&measurement).advice.instructions.unwrap();
    assert_eq!(commands(&steps.undo), ["CONFIG SET min-replicas-to-write 2", "CONFIG SET appendonly no"]);
    for command in commands(&steps.apply) {
        primary.cli(command);
    }
    assert_reports(&measure_with(false, None), &["Keep it."]);
}

#[test]
#[ignore = "needs redis"]
fn a_client_without_a_port_affects_the_verdict_only_if_wait_counts_it() {
    let site = Site::default();
    let primary = Redis::start(&site, "");
    let _replicas = [primary.add_replica(0), primary.add_replica(0)];
    let declared = ConnectOptions { manual_restart: true, ..ConnectOptions::default() };
    let await_online = |count: usize| {
        wait_until("the client", || primary.cli("INFO replication").matches("state=online").count() == count);
    };

    let mut backup = site.command("redis-cli", &format!("-p {} --replica", primary.port));
    let _backup = site.spawn("backup", backup.env("REDISCLI_AUTH", PASSWORD));
    await_online(3);
    assert!(passes(&measure_declared(&primary.url(), Some(1), &declared)));

    let options =
        format!("--port 0 --unixsocket u.sock --masterauth {PASSWORD} --replicaof 127.0.0.1 {}", primary.port);
    let _client = site.spawn("client", &mut site.command("redis-server", &options));
    await_online(4);
    wait_until("its acknowledgement", || primary.cli("INFO replication").matches(",offset=0,").count() == 1);
    for (wait, verdict) in [(1, "is not known to meet"), (0, "Recommended: change to W=1")] {
        let measurement = measure_declared(&primary.url(), Some(wait), &declared);
        assert_reports(&measurement, &[verdict, "WAIT also counts 127.0.0.1:0", "disconnect that client"]);
    }
}

#[test]
#[ignore = "needs redis"]
fn connections_follow_redis_cli() {
    let site = Site::default();
    let primary = Redis::start(&site, "");
    assert_refused(&primary.url(), "no replicas");
    let (replica, _link) = primary.add_replica(0);
    assert_refused(&replica.url(), "is a replica of 127.0.0.1");

    let url = |credentials: &str| format!("redis://{credentials}127.0.0.1:{}", primary.port);
    measure(&url(&format!("{PASSWORD}@")));
    for url in [url(""), url("probe@"), format!("redis+unix://{}{}.sock", site.path(""), primary.port)] {
        connect(&url, &[("REDISCLI_AUTH", PASSWORD)]).unwrap();
    }
    assert_refused(&url(""), "set REDISCLI_AUTH");
    assert_refused(&url("probe:wrong-horse@"), "authentication failed");
    assert_refused(&format!("redis://127.0.0.1:{}", primary.tls_port), "use rediss://");

    for rule in ["-select", "-info", "-wait", "resetkeys ~app:*", "allkeys -set"] {
        primary.cli(&format!("ACL SETUSER probe resetkeys ~labctl:* +select +info +set +wait {rule}"));
        let rights = primary.cli("ACL GETUSER probe");
        measure(&create_advised_user(&primary, &(primary.url() + "/3")));
        assert_eq!(primary.cli("ACL GETUSER probe"), rights);
    }
}

#[test]
#[ignore = "needs redis"]
fn a_full_server_is_not_mistaken_for_a_wrong_password() {
    let site = Site::default();
    let primary = Redis::start(&site, "");
    let _client = std::net::TcpStream::connect(("127.0.0.1", primary.port)).unwrap();
    primary.cli("CONFIG SET maxclients 1");
    for url in [primary.url(), primary.tls_url()] {
        let error = connect(&url, &[]).err();
        assert_matches!(&error, Some(labctl_measure::Error::Unavailable(text)) if text.contains("maxclients"));
    }
}

/// Follows the advice for a URL whose user lacks a privilege, and returns the URL of the new user.
fn create_advised_user(primary: &Redis<'_>, url: &str) -> String {
    assert_eq!(primary.cli(&assert_refused(url, "to run: ").replace("...", PASSWORD)), "OK");
    url.replace("//probe:", "//labctl_probe:")
}

#[test]
#[ignore = "needs redis"]
fn a_sentinel_is_refused() {
    let (site, port) = (Site::default(), free_port());
    site.write("redis.conf", &format!("bind 127.0.0.1\nport {port}\n"));
    fs::set_permissions(site.path("redis.conf"), Permissions::from_mode(0o666)).unwrap();
    let _server = site.serve("redis", port, &mut site.command("redis-server", "redis.conf --sentinel"));
    for credentials in ["", ":unneeded-horse@", "probe:unneeded-horse@"] {
        assert_refused(&format!("redis://{credentials}127.0.0.1:{port}"), "is a Sentinel");
    }
}

#[test]
#[ignore = "needs redis"]
fn a_cluster_primary_gets_a_key_in_its_own_slots() {
    let site = Site::default();
    let options = format!("--cluster-enabled yes --cluster-port {} --cluster-require-full-coverage no", free_port());
    let primary = Redis::start(&site, &options);
    let url = create_advised_user(&primary, &primary.url());
    assert_refused(&url, "owns no slots");
    primary.cli("CLUSTER ADDSLOTS 4711");
    wait_until("the cluster", || primary.cli("CLUSTER INFO").contains("cluster_state:ok"));
    assert_eq!(measure_declared(&url, None, &ConnectOptions::default()).rounds.len(), 1);
    assert!(primary.cli("INFO commandstats").contains("cmdstat_set:calls=1,"));
}

#[test]
#[ignore = "needs redis"]
fn a_cluster_replica_that_cannot_be_promoted_does_not_protect_a_write() {
    let site = Site::default();
    let bus_ports = [(); 3].map(|()| free_port());
    let [primary, flagged, other] = bus_ports.map(|port| {
        let files = format!("--cluster-config-file {port}.nodes --appendonly yes --appenddirname {port}.aof");
        Redis::start(&site, &format!("--cluster-enabled yes --cluster-port {port} {files}"))
    });
    primary.cli("CLUSTER ADDSLOTSRANGE 0 16383");
    flagged.cli("CONFIG SET cluster-replica-no-failover yes");
    let id = primary.cli("CLUSTER MYID");
    for replica in [&flagged, &other] {
        replica.cli(&format!("CLUSTER MEET 127.0.0.1 {} {}", primary.port, bus_ports[0]));
        wait_until("the handshake", || replica.cli("CLUSTER NODES").contains(&id));
        replica.cli(&format!("CLUSTER REPLICATE {id}"));
    }
    wait_until("the shard", || {
        primary.cli("INFO replication").matches("state=online").count() == 2
            && primary.cli("CLUSTER NODES").matches("slave").count() == 2
            && primary.cli("CLUSTER INFO").contains("cluster_state:ok")
    });
    let url = create_advised_user(&primary, &primary.url());
    let measurement = measure_declared(&url, Some(1), &ConnectOptions::default());
    assert_reports(&measurement, &["does not meet", &format!("{}, which cannot be promoted", flagged.port)]);

    for command in commands(&survive_one(&measurement).advice.instructions.unwrap().apply) {
        flagged.cli(command);
    }
    wait_until("the cleared flag", || !primary.cli("CLUSTER NODES").contains("nofailover"));
    // Only the doubt about an election with a single shard remains.
    assert_reports(&measure_declared(&url, Some(1), &ConnectOptions::default()), &["is not known to meet", "1 shard"]);
}

#[test]
#[ignore = "needs redis"]
fn an_unneeded_password_is_ignored_unless_a_user_is_named() {
    let (site, port) = (Site::default(), free_port());
    let _server =
        site.serve("redis", port, &mut site.command("redis-server", &format!("--bind 127.0.0.1 --port {port}")));
    assert_refused(&format!("redis://:unneeded-horse@127.0.0.1:{port}"), "no replicas");
    assert_refused(&format!("redis://probe:unneeded-horse@127.0.0.1:{port}"), "authentication failed");
}
