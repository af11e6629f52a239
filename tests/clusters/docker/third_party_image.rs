//! Systems that run from a third-party image, for which labctl generates the Compose file.

use std::assert_matches;
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use labctl_clusters::{Cluster, ClusterError, ClusterSpec, ComposeCluster, Deployment, Isolation};
use labctl_core::config::Experiment;
use labctl_core::model::{
    ContainerSpec, Dialer, ImageSource, ImageSpec, Lifecycle, NodeAction, NodeId, NodeProgram, NodeSpec, Place,
    Readiness, Text, uniform_ms,
};
use labctl_test_support::docker::{assert_nothing_left, build_image, project_label};
use labctl_test_support::require;
use tokio_util::sync::CancellationToken;

use super::engine::{deployment, docker, own_image};

const F1: NodeId = NodeId::Follower(0);

fn with_image(deployment: &Deployment, image: &str, command: &[&str], port: u16) -> Deployment {
    let command = command.iter().map(|word| (*word).to_owned()).collect();
    let spec = ImageSpec {
        image: image.to_owned(),
        source: ImageSource::Engine,
        command,
        port,
        storage: "",
        setting: "[system.x] image".to_owned(),
    };
    let id = docker(&["image", "inspect", "--format", "{{.Id}}", image]);
    Deployment { containers: ContainerSpec::Image(spec), image: id, ..deployment.clone() }
}

fn node(node: NodeId, environment: &[(&str, Text)], arguments: Vec<Text>) -> NodeSpec {
    NodeSpec {
        node,
        // Containers ignore this field.
        program: NodeProgram::Executable("/no/such".into()),
        arguments,
        environment: environment.iter().map(|(name, text)| ((*name).to_owned(), text.clone())).collect(),
        files: BTreeMap::new(),
        start_in: None,
        readiness: Readiness::Accepts,
        start_limit: Duration::from_secs(60),
        lifecycle: Lifecycle::default(),
    }
}

fn cluster(deployment: &Deployment, nodes: Vec<NodeSpec>, dialer: Dialer) -> ComposeCluster {
    let mut experiment = Experiment { followers: 1.try_into().unwrap(), ..Experiment::default() };
    experiment.network.delay = uniform_ms(0, 1).unwrap();
    let spec = ClusterSpec::new(&"image".parse().unwrap(), &experiment, 1.try_into().unwrap(), nodes, dialer, false);
    ComposeCluster::new(deployment, spec)
}

/// Repeats a raw TCP request until `is_expected` accepts the response.
fn poll(address: &str, request: &str, is_expected: impl Fn(&str) -> bool) -> String {
    let send = || -> std::io::Result<String> {
        let mut stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(Duration::from_secs(5)))?;
        stream.write_all(request.as_bytes())?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok(response)
    };
    let started = Instant::now();
    loop {
        match send() {
            Ok(response) if is_expected(&response) => return response,
            other => assert!(started.elapsed() < Duration::from_secs(60), "{address}: {other:?}"),
        }
        thread::sleep(Duration::from_millis(20));
    }
}

#[test]
#[ignore = "needs docker"]
fn nodes_and_proxies_start_accept_faults_and_are_removed() {
    let deployment = deployment();
    // Treat labnode's image as a third-party image.
    let deployment = with_image(deployment, &deployment.image, &["node"], 8000);
    let listen = || ("LISTEN_ADDR", Text::new().place(Place::Host).text(":").place(Place::Port));
    let role = |role: &str| ("ROLE", Text::from(role));
    let followers = ("FOLLOWERS", Text::new().url_of(F1));
    let nodes = vec![
        node(NodeId::Leader, &[listen(), role("leader"), followers, ("WRITE_QUORUM", Text::from("1"))], Vec::new()),
        node(F1, &[listen(), role("follower")], Vec::new()),
    ];
    let mut cluster = cluster(&deployment, nodes, Dialer::Leader);
    let cancel = CancellationToken::new();
    let endpoints = cluster.up(&cancel).unwrap();
    let health = "GET /health HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    let body = |response: &str| response.contains("\"followers\":[\"http://link-f1:8000\"]");
    poll(&endpoints.leader, health, body);
    poll(&endpoints.followers[0], health, |response| response.contains("\"role\":\"follower\""));
    let put = "PUT /kv/k HTTP/1.1\r\nhost: x\r\ncontent-type: application/json\r\nconnection: close\r\ncontent-length: 13\r\n\r\n{\"value\":\"1\"}";
    poll(&endpoints.leader, put, |response| response.starts_with("HTTP/1.1 200 "));
    cluster.start_epoch().unwrap();
    cluster.inject(F1, &[NodeAction::Cut, NodeAction::Pass, NodeAction::Kill], &cancel).unwrap();
    let endpoints = cluster.inject(F1, &[NodeAction::Start], &cancel).unwrap();
    poll(&endpoints.followers[0], health, |response| response.contains("\"role\":\"follower\""));
    cluster.check(&cancel).unwrap();
    assert_eq!(cluster.logs().keys().collect::<Vec<_>>(), ["f1", "leader", "link-f1"]);
    cluster.down().unwrap();
    assert_nothing_left(&project_label(cluster.project()));
}

#[test]
#[ignore = "needs docker"]
fn files_arguments_and_environment_are_passed_verbatim() {
    let deployment = deployment();
    build_image("image-from-binary", &["labctl-test-tail", "tail"]);
    let deployment = with_image(deployment, "labctl-test-tail", &["tail", "-f"], 8000);
    let mut leader =
        node(NodeId::Leader, &[("A", Text::from("${A} $b"))], vec![Text::new().place(Place::Folder).text("/a $file")]);
    leader.files.insert("a $file".to_owned(), Text::from("$1 ${x} f1=").address_of(F1).text("\n"));
    let f1 = node(F1, &[], vec![Text::from("/no/such/file")]);
    let mut cluster = cluster(&deployment, vec![leader, f1], Dialer::Leader);
    // The follower exits immediately.
    let error = cluster.up(&CancellationToken::new()).and_then(|_| {
        let started = Instant::now();
        while started.elapsed() < Duration::from_secs(60) {
            cluster.check(&CancellationToken::new())?;
            thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    });
    let error = error.unwrap_err();
    assert_matches!(&error, ClusterError::Node { node, .. } if node == "f1");
    assert!(error.to_string().contains("cannot open '/no/such/file'"), "{error}");
    let leader = docker(&[
        "ps",
        "--quiet",
        "--filter",
        &format!("label=com.docker.compose.project={}", cluster.project()),
        "--filter",
        "label=com.docker.compose.service=leader",
    ]);
    let started = Instant::now();
    // Output reaches the log asynchronously.
    while docker(&["logs", &leader]) != "$1 ${x} f1=link-f1:8000" {
        assert!(started.elapsed() < Duration::from_secs(60), "{}", docker(&["logs", &leader]));
        thread::sleep(Duration::from_millis(20));
    }
    let environment = docker(&["inspect", "--format", "{{json .Config.Env}}", &leader]);
    assert!(environment.contains("\"A=${A} $b\""), "{environment}");
    cluster.down().unwrap();
    assert_nothing_left(&project_label(cluster.project()));
    docker(&["image", "rm", "labctl-test-tail"]);
}

#[test]
#[ignore = "needs docker"]
fn unavailable_image_gives_a_one_line_error() {
    let deployment = deployment();
    let spec = ImageSpec {
        // No registry listens on this port.
        image: "127.0.0.1:1/labctl/none:1".to_owned(),
        source: ImageSource::Engine,
        command: Vec::new(),
        port: 1,
        storage: "",
        setting: "[system.redis] image".to_owned(),
    };
    let messages = std::cell::RefCell::new(Vec::new());
    let log = |text: &str| messages.borrow_mut().push(text.to_owned());
    let docker = deployment.docker.clone();
    let prepared = Deployment::prepare(
        docker,
        ContainerSpec::Image(spec),
        &[],
        own_image(),
        Isolation::Partial,
        &log,
        &CancellationToken::new(),
    );
    let error = prepared.unwrap_err().to_string();
    assert_eq!(
        messages.borrow()[0],
        "pulling the image 127.0.0.1:1/labctl/none:1, which the Docker engine does not have yet"
    );
    assert!(error.starts_with("the image 127.0.0.1:1/labctl/none:1 is not on this machine and cannot be pulled: "));
    assert!(error.contains("scripts/image-from-binary NAME PROGRAM"), "{error}");
    assert!(error.ends_with("set its name ([system.redis] image = \"NAME\")"), "{error}");
    assert_eq!(error.lines().count(), 1, "{error}");
}

#[test]
#[ignore = "needs docker and redis"]
fn redis_replicates_through_a_proxy() {
    let deployment = deployment();
    require::redis();
    build_image("image-from-binary", &["labctl-test-redis", "redis-server"]);
    let deployment = with_image(deployment, "labctl-test-redis", &["redis-server"], 6379);
    let common = |more: Vec<Text>| {
        let plain = ["--save", "", "--appendonly", "no", "--protected-mode", "no", "--repl-diskless-sync-delay", "0"];
        let own = [
            Text::from("--port"),
            Text::new().place(Place::Port),
            Text::from("--dir"),
            Text::new().place(Place::Folder),
        ];
        plain.into_iter().map(Text::from).chain(own).chain(more).collect::<Vec<_>>()
    };
    let to_leader = vec![
        Text::from("--replicaof"),
        Text::new().place(Place::HostOf(NodeId::Leader)).text(" ").place(Place::PortOf(NodeId::Leader)),
    ];
    let nodes = vec![node(NodeId::Leader, &[], common(Vec::new())), node(F1, &[], common(to_leader))];
    let mut cluster = cluster(&deployment, nodes, Dialer::Follower);
    let cancel = CancellationToken::new();
    let endpoints = cluster.up(&cancel).unwrap();
    let (leader, f1) = (&endpoints.leader, &endpoints.followers[0]);
    poll(leader, "INFO replication\r\nQUIT\r\n", |response| response.contains("state=online"));
    poll(leader, "SET k v\r\nWAIT 1 9000\r\nQUIT\r\n", |response| response == "+OK\r\n:1\r\n+OK\r\n");
    poll(f1, "GET k\r\nQUIT\r\n", |response| response.starts_with("$1\r\nv\r\n"));
    cluster.inject(F1, &[NodeAction::Cut], &cancel).unwrap();
    poll(leader, "SET k w\r\nWAIT 1 200\r\nQUIT\r\n", |response| response == "+OK\r\n:0\r\n+OK\r\n");
    poll(f1, "GET k\r\nQUIT\r\n", |response| response.starts_with("$1\r\nv\r\n"));
    cluster.inject(F1, &[NodeAction::Pass], &cancel).unwrap();
    poll(f1, "GET k\r\nQUIT\r\n", |response| response.starts_with("$1\r\nw\r\n"));
    cluster.down().unwrap();
    assert_nothing_left(&project_label(cluster.project()));
    docker(&["image", "rm", "labctl-test-redis"]);
}
