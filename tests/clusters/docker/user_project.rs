//! Nodes that are services of a user's own Compose file.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::OnceLock;
use std::time::{Duration, Instant};
use std::{fs, thread};

use labctl_clusters::{Cluster, ClusterError, ClusterSpec, ComposeCluster, Deployment, Docker, Isolation, Programs};
use labctl_core::config::Experiment;
use labctl_core::model::{
    ContainerSpec, Dialer, Lifecycle, NodeAction, NodeId, NodeProgram, NodeSpec, Place, ProjectSpec, Readiness, Text,
    uniform_ms,
};
use labctl_test_support::docker::{assert_nothing_left, project_label};
use tokio_util::sync::CancellationToken;

use super::engine::{deployment, docker, own_image};

/// Has fixed names, ports and networks, a restart policy that would undo a kill, and a service that is not a node.
const FILE: &str = r#"
version: "3.8"
x-node: &node
  build: .
  restart: always
  networks: [lab]
  volumes: ["data:/data"]
services:
  main:
    <<: *node
    container_name: labctl-test-main
    ports: ["8080:8000", "9999:9999"]
    environment:
      - ROLE=leader
      - LISTEN_ADDR=0.0.0.0:8000
      - FOLLOWERS=http://copy-1:8000,http://copy-2:8000
      - WRITE_QUORUM=${WRITE_QUORUM:?say how many}
      - NODE_NAME=${NAMED}
      - MAX_DELAY_MS=0
    depends_on: [copy-1, copy-2]
  copy-1: &copy
    <<: *node
    ports: ["8081:8000"]
    deploy: {replicas: 2, resources: {limits: {cpus: "0.5"}}}
    environment: {ROLE: follower, LISTEN_ADDR: "0.0.0.0:8000", NODE_NAME: "a$$b"}
  copy-2: *copy
  ui:
    image: labctl-test-lab
    environment: {ROLE: follower, LISTEN_ADDR: "0.0.0.0:8000"}
    ports: ["8090:8000"]
networks: {lab: {}}
volumes: {data: {}}
"#;

pub(crate) const LEADER: NodeId = NodeId::Leader;
pub(crate) const F1: NodeId = NodeId::Follower(0);
pub(crate) const F2: NodeId = NodeId::Follower(1);

/// Builds `labctl-test-lab`, an image of labnode that stands in for a user's image. No test removes it.
pub(crate) fn build_base_image() {
    static BUILT: OnceLock<String> = OnceLock::new();
    BUILT.get_or_init(|| {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("Dockerfile"), format!("FROM {}\nCMD [\"node\"]\n", deployment().image)).unwrap();
        docker(&["build", "--tag", "labctl-test-lab", folder.path().to_str().unwrap()])
    });
}

/// A folder with the user's files.
fn files(compose: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("compose.yml"), compose).unwrap();
    fs::write(folder.path().join(".env"), "NAMED=by-env-file\n").unwrap();
    fs::write(folder.path().join("Dockerfile"), "FROM labctl-test-lab\nENV BUILT=yes\n").unwrap();
    folder
}

pub(crate) fn project(folder: &Path) -> ProjectSpec {
    let services = [(LEADER, "main"), (F1, "copy-1"), (F2, "copy-2")];
    ProjectSpec {
        file: folder.join("compose.yml"),
        services: services.map(|(node, service)| (node, service.to_owned())).into(),
        ports: [LEADER, F1, F2].map(|node| (node, 8000)).into(),
        keep_volumes: BTreeSet::new(),
        keep_networks: BTreeSet::new(),
        setting: "[system.mine.start] compose".to_owned(),
    }
}

/// Node specifications that supply the file's variables and the followers' addresses.
pub(crate) fn nodes() -> Vec<NodeSpec> {
    let followers = Text::joined([F1, F2].map(|follower| Text::new().url_of(follower)), ",");
    let environment = [
        ("FOLLOWERS", followers),
        ("WRITE_QUORUM", Text::from("2")),
        ("LISTEN_ADDR", Text::new().place(Place::Host).text(":").place(Place::Port)),
    ];
    let node = |node| NodeSpec {
        node,
        program: NodeProgram::Executable("/no/such".into()),
        arguments: Vec::new(),
        environment: environment.iter().map(|(name, text)| ((*name).to_owned(), text.clone())).collect(),
        files: std::collections::BTreeMap::new(),
        start_in: None,
        readiness: Readiness::Accepts,
        start_limit: Duration::from_secs(60),
        lifecycle: Lifecycle::default(),
    };
    [F1, F2, LEADER].map(node).into()
}

pub(crate) fn prepared(programs: Programs, project: ProjectSpec) -> Result<Deployment, ClusterError> {
    prepare_with_log(programs, project, &|text| eprintln!("{text}"))
}

fn prepare_with_log(programs: Programs, project: ProjectSpec, log: &dyn Fn(&str)) -> Result<Deployment, ClusterError> {
    let cancel = CancellationToken::new();
    let docker = Docker::new(programs, &cancel).unwrap();
    Deployment::prepare(
        docker,
        ContainerSpec::Project(project),
        &nodes(),
        own_image(),
        Isolation::Partial,
        log,
        &cancel,
    )
}

/// The notices printed before the first run.
pub(crate) fn notices(programs: Programs, project: ProjectSpec) -> Vec<String> {
    let notices = RefCell::new(Vec::new());
    prepare_with_log(programs, project, &|text| notices.borrow_mut().push(text.to_owned())).unwrap();
    notices.into_inner()
}

fn cluster(deployment: &Deployment) -> ComposeCluster {
    cluster_of(deployment, nodes())
}

pub(crate) fn cluster_of(deployment: &Deployment, nodes: Vec<NodeSpec>) -> ComposeCluster {
    let mut experiment = Experiment { followers: 2.try_into().unwrap(), ..Experiment::default() };
    experiment.network.delay = uniform_ms(0, 1).unwrap();
    let (name, quorum) = ("mine".parse().unwrap(), 2.try_into().unwrap());
    ComposeCluster::new(deployment, ClusterSpec::new(&name, &experiment, quorum, nodes, Dialer::Leader, false))
}

/// Repeats an HTTP request until `is_wanted` accepts the response.
fn poll(address: &str, request: &str, is_wanted: impl Fn(&str) -> bool) -> String {
    let send = || -> std::io::Result<String> {
        let mut stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(Duration::from_secs(5)))?;
        write!(stream, "{request} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n")?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok(response)
    };
    let started = Instant::now();
    loop {
        let response = send();
        if let Some(response) = response.as_ref().ok().filter(|response| is_wanted(response)) {
            return response.clone();
        }
        assert!(started.elapsed() < Duration::from_secs(60), "{address}: {response:?}");
        thread::sleep(Duration::from_millis(20));
    }
}

/// The installed versions of Compose: the plugin, the standalone program, or both.
pub(crate) fn composes(folder: &Path) -> Vec<Programs> {
    // A client without the plug-in.
    let client = folder.join("docker");
    fs::write(&client, "#!/bin/sh\n[ \"$1\" = compose ] && exit 1\nexec docker \"$@\"\n").unwrap();
    fs::set_permissions(&client, fs::Permissions::from_mode(0o755)).unwrap();
    let both = [Programs::default(), Programs { docker: client.into(), ..Programs::default() }];
    both.into_iter().filter(|programs| labctl_clusters::probe(programs, &CancellationToken::new()).is_ok()).collect()
}

#[test]
#[ignore = "needs docker"]
fn unmodified_compose_file_runs_with_proxies() {
    build_base_image();
    let (folder, tools, cancel) = (files(FILE), tempfile::tempdir().unwrap(), CancellationToken::new());
    for programs in composes(tools.path()) {
        let deployment = prepared(programs, project(folder.path())).unwrap();
        // Two concurrent clusters must not compete for names or ports.
        let mut clusters = [cluster(&deployment), cluster(&deployment)];
        for cluster in &mut clusters {
            let endpoints = cluster.up(&cancel).unwrap();
            let health = poll(&endpoints.leader, "GET /health", |text| text.contains("by-env-file"));
            assert!(health.contains(r#""followers":["http://link-f1:8000","http://link-f2:8000"]"#), "{health}");
            assert!(health.contains(r#""write_quorum":2"#), "{health}");
            poll(&endpoints.followers[0], "GET /health", |text| text.contains(r#""node":"a$b""#));
            assert_eq!(cluster.logs().keys().collect::<Vec<_>>(), ["f1", "f2", "leader", "link-f1", "link-f2"]);
            let filter = format!("label=com.docker.compose.project={}", cluster.project());
            // The nodes, their proxies and the user interface.
            assert_eq!(docker(&["ps", "--quiet", "--filter", &filter]).lines().count(), 6);
            let ports = docker(&["ps", "--filter", &filter, "--format", "{{.Ports}}"]);
            assert!(ports.contains("127.0.0.1:") && !ports.contains("0.0.0.0:"), "{ports}");
            cluster.start_epoch().unwrap();
        }
        let cluster = &mut clusters[0];
        cluster
            .inject(
                F1,
                &[NodeAction::Cut, NodeAction::Hide, NodeAction::Show, NodeAction::Pass, NodeAction::Kill],
                &cancel,
            )
            .unwrap();
        // Give the file's restart policy time to act, in case labctl failed to disable it.
        thread::sleep(Duration::from_secs(1));
        cluster.inject(F1, &[NodeAction::Start], &cancel).unwrap();
        let endpoints = cluster.inject(F2, &[NodeAction::Pass], &cancel).unwrap();
        poll(&endpoints.followers[0], "GET /health", |text| text.contains(r#""node":"a$b""#));
        cluster.check(&cancel).unwrap();
        for mut cluster in clusters {
            cluster.down().unwrap();
            assert_nothing_left(&project_label(cluster.project()));
        }
    }
}

#[test]
#[ignore = "needs docker"]
fn invalid_compose_file_gives_a_one_line_error() {
    build_base_image();
    let tools = tempfile::tempdir().unwrap();
    for programs in composes(tools.path()) {
        let error_for = |file: &str, change: &dyn Fn(&mut ProjectSpec)| {
            let folder = files(file);
            let mut project = project(folder.path());
            change(&mut project);
            let error = prepared(programs.clone(), project).unwrap_err().to_string();
            let shown = error.replace(folder.path().to_str().unwrap(), "DIR");
            assert_eq!(shown.lines().count(), 1, "{shown}");
            shown
        };
        assert_eq!(
            error_for(FILE, &|project| project.file.set_file_name("docker-compose.yml")),
            "cannot find DIR/docker-compose.yml (set in [system.mine.start] compose); its directory contains compose.yml"
        );
        assert_eq!(
            error_for(FILE, &|project| drop(project.services.insert(F2, "copy-3".to_owned()))),
            "DIR/compose.yml has no service copy-3 (set in [system.mine.start] compose); its services are copy-1, \
             copy-2, main, ui"
        );
        assert_eq!(
            error_for(
                &FILE.replace("  copy-2: *copy", "  copy-2: {image: labctl-test-lab, network_mode: host}"),
                &|_| {}
            ),
            "the service copy-2 of DIR/compose.yml has network_mode host, which prevents publishing its ports; remove network_mode"
        );
        let prefix = "Compose cannot parse DIR/compose.yml (set in [system.mine.start] compose): ";
        for (file, text) in [("services: [", ""), ("services: {main: {imgae: x}}", "imgae"), ("", "")] {
            let refused = error_for(file, &|_| {});
            assert!(refused.starts_with(prefix) && refused.contains(text), "{refused}");
        }
        let unset = error_for(&FILE.replace("{WRITE_QUORUM:?", "{OTHER:?"), &|_| {});
        assert!(unset.starts_with(prefix) && unset.contains("say how many"), "{unset}");
        let missing = error_for(&FILE.replace("image: labctl-test-lab", "image: 127.0.0.1:1/labctl/none:1"), &|_| {});
        assert!(missing.contains("the image 127.0.0.1:1/labctl/none:1 is not on this machine"), "{missing}");
    }
}
