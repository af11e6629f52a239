//! The Compose backend against a scripted `docker`: its calls, their environment, and its handling of the output.

mod exits;
#[cfg(target_os = "linux")] // Other systems build the image from source.
mod image;
mod platforms;
mod ports;
mod removal;

use std::assert_matches;
use std::time::{Duration, Instant};
use std::{fs, thread};

use labctl_clusters::{
    Backend as _, Cluster, ClusterError, ClusterSpec, ComposeCluster, Deployment, Docker, Isolation, OwnImage, Owner,
    Programs, Unavailable,
};
use labctl_core::config::Experiment;
use labctl_core::model::{NodeAction, NodeId};
use labctl_run::load::RecordError;
use labctl_run::nodes::{SharedCluster, explain};
use labctl_run::systems::{System as _, labnode::LabNode};
use labctl_test_support::fake_docker::Fake;
use serde_json::json;
use tokio_util::sync::CancellationToken;

/// Responds to version queries.
const ENGINE: &str = r#"
case "$*" in
    "version "*) echo 20.10.24; exit ;;
    "compose version "*) echo 2.26.1; exit ;;
esac
"#;

/// A listing of a leader and two followers, all running.
const RUNNING: &str = r#"
case "$*" in
    "ps --all --no-trunc "*)
        echo 'leader|c0|running|127.0.0.1:40000->8000/tcp'
        echo 'f2|c2|running|127.0.0.1:40002->8000/tcp'
        echo 'f1|c1|running|127.0.0.1:40001->8000/tcp' ;;
esac
"#;

/// A cluster of two followers at W=2.
fn cluster(fake: &Fake) -> ComposeCluster {
    ComposeCluster::new(&deployment(fake), spec(2))
}

fn deployment(fake: &Fake) -> Deployment {
    Deployment {
        docker: fake.docker(),
        folder: std::env::current_dir().unwrap(),
        containers: LabNode.containers(),
        image: "sha256:abc".into(),
        user_images: std::collections::BTreeMap::new(),
        external_images: std::collections::BTreeMap::new(),
        own_image: OwnImage::default(),
        inside: None,
        reason: Some("asked".into()),
        isolation: Isolation::Partial,
        omissions: None,
        shared_resource: None,
    }
}

/// The Compose file passed to the last `up`.
fn compose_file(fake: &Fake) -> serde_json::Value {
    serde_json::from_slice(&fs::read(fake.path("file")).unwrap()).unwrap()
}

fn spec(followers: i64) -> ClusterSpec {
    let experiment = Experiment { followers: followers.try_into().unwrap(), ..Experiment::default() };
    let quorum = 2.try_into().unwrap();
    let nodes = LabNode.nodes(&experiment, quorum);
    ClusterSpec::new(&"quorum".parse().unwrap(), &experiment, quorum, nodes, LabNode.dialer(), true)
}

#[test]
fn up_and_down_run_the_expected_docker_commands() {
    let fake = Fake::new(&[ENGINE, RUNNING]);
    let mut cluster = cluster(&fake);
    let project = cluster.project().to_owned();
    assert!(project.starts_with("labctl-quorum-w2-"), "{project}");

    let endpoints = cluster.up(&CancellationToken::new()).unwrap();
    assert_eq!(endpoints.leader, "127.0.0.1:40000");
    assert_eq!(endpoints.followers, ["127.0.0.1:40001", "127.0.0.1:40002"]);

    cluster.down().unwrap();
    cluster.down().unwrap();
    drop(cluster);
    let ours = "docker compose --env-file T/no-variables -p P -f T/P.yml --project-directory T";
    let filter = "--filter label=com.docker.compose.project=P";
    let fields = r#"{{.Label "com.docker.compose.service"}}|{{.ID}}|{{.State}}|{{.Ports}}"#;
    assert_eq!(
        fake.calls(&project),
        [
            "docker version --format {{.Server.Version}}".to_owned(),
            "docker compose version --short".to_owned(),
            format!("{ours} up --detach --no-build leader f1 f2"),
            format!("docker ps --all --no-trunc {filter} --format {fields}"),
            format!("{ours} down --volumes --remove-orphans --timeout 0"),
            format!("docker network ls --quiet {filter}"),
        ]
    );
}

#[test]
fn a_start_of_labnode_is_repeated_once_or_while_the_engine_finds_no_free_port() {
    let taken = "listen tcp4 127.0.0.1:33002: bind: address already in use";
    let cases = [
        ("--no-build leader", taken, true, 2),
        (" up ", taken, false, 5),
        ("--no-build leader", "network not found", true, 2),
        (" up ", "no space", false, 2),
    ];
    for (failing, reason, starts, tries) in cases {
        let fails = format!(r#"case "$*" in *"{failing}"*) echo '{reason}' >&2; exit 1 ;; esac"#);
        let fake = Fake::new(&[ENGINE, RUNNING, &fails]);
        assert_eq!(cluster(&fake).up(&CancellationToken::new()).is_ok(), starts);
        assert_eq!(fake.calls("?").iter().filter(|call| call.contains(" up ")).count(), tries);
    }
}

#[test]
fn several_nodes_are_paused_or_killed_with_one_command() {
    let (fake, cancel) = (Fake::new(&[ENGINE, RUNNING]), CancellationToken::new());
    let mut cluster = cluster(&fake);
    cluster.up(&cancel).unwrap();
    for act in [NodeAction::Freeze, NodeAction::Thaw, NodeAction::Kill] {
        cluster.inject_all(&[NodeId::Follower(0), NodeId::Follower(1)], act, &cancel).unwrap();
        cluster.inject_all(&[], act, &cancel).unwrap();
    }
    assert_eq!(fake.calls("?")[4..], ["docker pause c1 c2", "docker unpause c1 c2", "docker kill c1 c2"]);
}

#[test]
fn each_node_is_a_service_with_the_environment_of_the_experiment() {
    let fake = Fake::new(&[ENGINE, RUNNING]);
    let folder = "/a $b ${c}".into();
    let mut cluster = ComposeCluster::new(&Deployment { folder, ..deployment(&fake) }, spec(7));
    // Startup fails because f3 is not listed. Only the request matters here.
    assert_matches!(cluster.up(&CancellationToken::new()), Err(ClusterError::Node { .. }));
    assert!(fake.calls("?")[2].ends_with(" up --detach --no-build leader f1 f2 f3 f4 f5 f6 f7"));
    let services = &compose_file(&fake)["services"];
    assert_eq!(services.as_object().unwrap().len(), 8);
    let leader = &services["leader"];
    for (name, value) in [("WRITE_QUORUM", "2"), ("MAX_DELAY_MS", "1000"), ("DELAY_SEED", "42"), ("ROLE", "leader")] {
        assert_eq!(leader["environment"][name], value, "{name}");
    }
    let followers = leader["environment"]["FOLLOWERS"].as_str().unwrap();
    assert!(followers.starts_with("http://f1:8000,http://f2:8000,"), "{followers}");
    assert_eq!((&leader["image"], &leader["command"]), (&json!("sha256:abc"), &json!(["node"])));
    assert_eq!(leader["ports"], json!(["127.0.0.1::8000"]));
    assert_eq!(leader["labels"]["labctl.owner"], Owner::this().to_string());
    // Compose needs `$$` for a literal dollar sign.
    assert_eq!(leader["labels"]["labctl.folder"], "/a $$b $${c}");
    assert_eq!(services["f7"]["environment"]["NODE_NAME"], "f7");
}

#[test]
fn docker_inherits_only_the_variables_it_needs() {
    let fake = Fake::new(&[ENGINE, RUNNING]);
    cluster(&fake).up(&CancellationToken::new()).unwrap();
    let seen = fs::read_to_string(fake.path("env.up")).unwrap();
    // Cargo's variables serve as an example of variables that must not be passed on.
    assert!(std::env::var_os("CARGO_MANIFEST_DIR").is_some() && !seen.contains("CARGO"), "{seen}");
    assert_eq!(fake.env("up", "HOME"), std::env::var("HOME").ok());
    for name in ["TRACE_CAPACITY", "RUST_LOG", "COMPOSE_PARALLEL_LIMIT", "DOCKER_BUILDKIT"] {
        assert_eq!(fake.env("up", name), None, "{name}");
    }
}

#[test]
fn detached_cluster_has_fixed_ports_and_keeps_running() {
    let fake = Fake::new(&[ENGINE, RUNNING]);
    let mut cluster = deployment(&fake).play(spec(2)).unwrap().cluster;
    cluster.up(&CancellationToken::new()).unwrap();
    cluster.detach();
    let services = &compose_file(&fake)["services"];
    let ports = ["leader", "f1", "f2"].map(|node| &services[node]["ports"][0]);
    assert_eq!(ports, ["127.0.0.1:8080:8000", "127.0.0.1:8081:8000", "127.0.0.1:8082:8000"]);
    let calls = fake.calls("labctl-play");
    assert!(calls.iter().any(|call| call.contains(" up ")) && !calls.iter().any(|call| call.contains(" down ")));
    assert!(fake.calls("?").iter().any(|call| call.contains("labctl-play")));
}

#[test]
fn dropping_a_cluster_takes_it_down() {
    let fake = Fake::new(&[ENGINE, RUNNING]);
    let mut cluster = cluster(&fake);
    cluster.up(&CancellationToken::new()).unwrap();
    drop(cluster);
    assert!(fake.calls("?").iter().any(|call| call.contains(" down ")));
}

#[test]
fn a_cluster_that_was_never_up_is_not_taken_down() {
    let fake = Fake::new(&[ENGINE]);
    drop(cluster(&fake));
    assert_eq!(fake.calls("?").len(), 2);
}

#[test]
fn failed_up_shows_the_engine_error_and_cleans_up() {
    let fails = r#"
        case "$*" in *" up "*)
            echo ' Container labctl-f1-1  Creating' >&2
            echo 'Error response from daemon: no space left on device' >&2
            exit 18 ;;
        esac"#;
    let fake = Fake::new(&[ENGINE, fails]);
    let mut cluster = cluster(&fake);
    let error = cluster.up(&CancellationToken::new()).unwrap_err().to_string();
    assert!(error.starts_with("no space left on device\n    `"), "{error}");
    assert!(error.ends_with("--no-build --force-recreate leader f1 f2` failed (exit status 18)"), "{error}");
    drop(cluster);
    assert!(fake.calls("?").iter().any(|call| call.contains(" down ")));
}

/// Compose's own message names only a container ID, which no longer exists when the user reads it.
#[test]
fn failed_health_check_shows_the_service_and_output() {
    let fails = r#"
        case "$*" in
            *" up "*) echo 'ERROR: for leader  Container "4d7bde598447" is unhealthy.' >&2; exit 1 ;;
            "inspect "*c1) echo '[{"Status":"unhealthy","Log":[{"ExitCode":127,"Output":"sh: curl: not found"}]},
                                  {"Test":["CMD-SHELL","curl -f localhost"]}]' ;;
            "inspect "*) echo '[null, null]' ;;
        esac"#;
    let fake = Fake::new(&[ENGINE, RUNNING, fails]);
    let error = cluster(&fake).up(&CancellationToken::new()).unwrap_err().to_string();
    let expected = "f1: Compose cannot start the services that wait for it, because its health check fails: \
                    `curl -f localhost` (exit code 127): sh: curl: not found";
    assert_eq!(error, expected);
}

#[test]
fn a_node_that_died_is_named_with_its_log() {
    let dead = r#"
        case "$*" in
            "ps --all --no-trunc "*)
                echo 'leader|c0|running|127.0.0.1:40000->8000/tcp'
                echo 'f1|c1|exited|'
                echo 'f2|c2|running|127.0.0.1:40002->8000/tcp' ;;
            "logs c1") echo 'ROLE="x" is not accepted: expected leader or follower' >&2 ;;
        esac"#;
    let fake = Fake::new(&[ENGINE, dead]);
    let error = cluster(&fake).up(&CancellationToken::new()).unwrap_err().to_string();
    let expected =
        "f1: its container is not running (exited)\n    ROLE=\"x\" is not accepted: expected leader or follower";
    assert_eq!(error, expected);
}

/// A busy engine lists a container as running for seconds after its processes have exited.
#[tokio::test]
async fn a_silent_leader_is_called_running_unless_its_processes_have_exited() {
    let exited = "leader: its container is not running (exited)";
    let running = "leader: the node is running, but none of the last 20 writes received a response; last error: reset";
    let cases = [
        ("echo 'Error response from daemon: container c0 is not running' >&2; exit 1", exited),
        ("echo 'UID PID CMD'", exited),
        ("echo 'UID PID CMD'; echo 'root 7 python3'", running),
        ("echo 'Error response from daemon: ps: executable file not found' >&2; exit 1", running),
    ];
    for (top, expected) in cases {
        let lagging = format!(
            r#"case "$*" in
                "top c0") touch "$here/asked"; {top} ;;
                "ps --all --no-trunc "*) if [ -e "$here/asked" ]; then echo 'leader|c0|exited|'; exit; fi ;;
            esac"#
        );
        let (fake, cancel) = (Fake::new(&[ENGINE, &lagging, RUNNING]), CancellationToken::new());
        let cluster = SharedCluster::new(Box::new(cluster(&fake)));
        cluster.up(&cancel).await.unwrap();
        let silent = RecordError::Silent { writes: 20, last: "reset".to_owned() };
        let error = explain(silent.into(), &cluster, &cancel).await.to_string();
        assert_eq!(error.lines().next(), Some(expected), "{top}");
    }
}

#[test]
fn a_node_that_labctl_killed_has_not_crashed() {
    let stopped = r#"case "$*" in "top "*) echo "container $2 is not running" >&2; exit 1 ;; esac"#;
    let (fake, cancel) = (Fake::new(&[ENGINE, RUNNING, stopped]), CancellationToken::new());
    let mut cluster = cluster(&fake);
    cluster.up(&cancel).unwrap();
    cluster.inject_all(&[NodeId::Follower(0)], NodeAction::Kill, &cancel).unwrap();
    assert!(!cluster.has_exited(NodeId::Follower(0)));
    assert!(cluster.has_exited(NodeId::Follower(1)));
}

#[test]
fn logs_are_separated_by_node() {
    let logs = r#"case "$*" in "logs "*) echo "out of $2"; echo "err of $2" >&2 ;; esac"#;
    let fake = Fake::new(&[ENGINE, RUNNING, logs]);
    let mut cluster = cluster(&fake);
    cluster.up(&CancellationToken::new()).unwrap();
    let logs = cluster.logs();
    assert_eq!(logs.keys().collect::<Vec<_>>(), ["f1", "f2", "leader"]);
    assert_eq!(logs["f2"], b"out of c2\nerr of c2\n");
}

#[test]
fn a_hung_start_can_be_cancelled_and_cleaned_up() {
    // `up` creates a marker file and then hangs.
    let hangs = r#"case "$*" in *" up "*) touch "$here/hangs"; sleep 600 ;; esac"#;
    let fake = Fake::new(&[ENGINE, hangs]);
    let mut cluster = cluster(&fake);
    let cancel = CancellationToken::new();
    let started = Instant::now();
    let error = thread::scope(|scope| {
        let up = scope.spawn(|| cluster.up(&cancel));
        while !fake.path("hangs").exists() && !up.is_finished() {
            thread::sleep(Duration::from_millis(5));
        }
        cancel.cancel();
        up.join().unwrap().unwrap_err()
    });
    assert_matches!(error, ClusterError::Interrupted);
    assert!(started.elapsed() < Duration::from_secs(60));
    cluster.down().unwrap();
    assert!(fake.calls("?").iter().any(|call| call.contains(" down ")));
}

#[test]
fn the_stand_alone_compose_is_used_where_the_plug_in_is_missing() {
    let no_plugin = r#"
        case "$program $*" in
            "docker version "*) echo 20.10.24; exit ;;
            "docker compose "*) echo 'docker: unknown command: docker compose' >&2; exit 1 ;;
            "docker-compose version "*) echo 1.29.2 ;;
        esac"#;
    let fake = Fake::new(&[no_plugin, RUNNING]);
    let mut cluster = cluster(&fake);
    cluster.up(&CancellationToken::new()).unwrap();
    let calls = fake.calls(cluster.project());
    let expected = "docker-compose --env-file T/no-variables -p P -f T/P.yml --project-directory T up \
                    --detach --no-build leader f1 f2";
    assert_eq!(calls[3], expected);
    assert_eq!(cluster.facts().compose.as_deref(), Some("1.29.2"));
}

#[test]
fn probe_reports_the_missing_component() {
    let missing = Programs { docker: "/nowhere/docker".into(), standalone: "/nowhere/docker-compose".into() };
    let error = Docker::new(missing, &CancellationToken::new()).unwrap_err();
    assert_matches!(error, Unavailable::NoClient(_));

    let denied = "echo 'permission denied while trying to connect to the Docker daemon socket' >&2; exit 1";
    assert_matches!(Fake::new(&[denied]).probe(), Unavailable::Denied(_));

    let old = "echo 'Error response from daemon: client version 1.52 is too new. Maximum supported API version is 1.41' >&2; exit 1";
    assert_matches!(Fake::new(&[old]).probe(), Unavailable::Mismatch(_));

    let down = "echo; echo 'Cannot connect to the Docker daemon at tcp://127.0.0.1:1.' >&2; exit 1";
    let error = Fake::new(&[down]).probe();
    assert_eq!(
        error.to_string(),
        "cannot reach a Docker engine: Cannot connect to the Docker daemon at tcp://127.0.0.1:1."
    );

    let old_standalone = r#"
        case "$program $*" in
            "docker version "*) echo 20.10.24 ;;
            "docker compose "*) echo 'docker: unknown command: docker compose' >&2; exit 1 ;;
            *) echo 1.25.0 ;;
        esac"#;
    let error = Fake::new(&[old_standalone]).probe();
    assert_matches!(&error, Unavailable::NoCompose { detail, .. } if detail == "version 1.25.0 is too old");
    let setup = ClusterError::from(error).to_string();
    assert!(setup.contains("; install the Compose plug-in"), "{setup}");
}

#[test]
fn exhausted_address_pool_gives_advice() {
    let messages = [
        "could not find an available, non-overlapping IPv4 address pool among the defaults to assign to the network",
        "all predefined address pools have been fully subnetted",
    ];
    for message in messages {
        let fails = format!("case \"$*\" in *\" up \"*) echo '{message}' >&2; exit 1 ;; esac");
        let fake = Fake::new(&[ENGINE, &fails]);
        let error = cluster(&fake).up(&CancellationToken::new()).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
        assert!(error.contains("docker network prune") && error.contains("default-address-pools"), "{error}");
    }
}

#[test]
fn unreadable_log_is_replaced_by_the_reason() {
    let no_logs =
        r#"case "$*" in "logs c1") echo 'configured logging driver does not support reading' >&2; exit 1 ;; esac"#;
    let fake = Fake::new(&[ENGINE, RUNNING, no_logs]);
    let mut cluster = cluster(&fake);
    cluster.up(&CancellationToken::new()).unwrap();
    let log = String::from_utf8(cluster.logs()["f1"].clone()).unwrap();
    assert!(log.starts_with("labctl: the log is unavailable: configured logging driver does not"), "{log}");
}
