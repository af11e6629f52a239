//! Diagnostics for user-defined Compose services that fail to start or are unreachable.

use std::fs;
use std::path::Path;
use std::time::Duration;

use labctl_clusters::{Cluster, Deployment};
use labctl_test_support::wait::wait_until;
use tokio_util::sync::CancellationToken;

use super::user_project::{F1, F2, LEADER, build_base_image, cluster_of, composes, nodes, prepared, project};

/// One deployment of `file` per installed version of Compose.
fn deployments(folder: &Path, file: &str) -> Vec<Deployment> {
    fs::write(folder.join("compose.yml"), file).unwrap();
    composes(folder).into_iter().map(|programs| prepared(programs, project(folder)).unwrap()).collect()
}

#[test]
#[ignore = "needs docker"]
fn failed_health_check_shows_the_service_and_output() {
    build_base_image();
    let folder = tempfile::tempdir().unwrap();
    let file = r#"
services:
  main: {image: labctl-test-lab, environment: {ROLE: follower}, depends_on: {db: {condition: service_healthy}}}
  db:
    image: labctl-test-lab
    environment: {ROLE: follower}
    healthcheck: {test: [CMD, no-such-curl, "http://localhost:8000"], interval: 1s, retries: 1}
  copy-1: {image: labctl-test-lab, environment: {ROLE: follower}}
  copy-2: {image: labctl-test-lab, environment: {ROLE: follower}}
"#;
    for deployment in deployments(folder.path(), file) {
        let error = cluster_of(&deployment, nodes()).up(&CancellationToken::new()).unwrap_err().to_string();
        let check = "db: Compose cannot start the services that wait for it, because its health check fails: \
                     `no-such-curl http://localhost";
        assert!(error.starts_with(check) && error.contains("executable file not found"), "{error}");
    }
}

#[test]
#[ignore = "needs docker"]
fn an_open_port_does_not_replace_a_nodes_failing_health_test() {
    build_base_image();
    let folder = tempfile::tempdir().unwrap();
    let file = r#"
services:
  main: {image: labctl-test-lab, environment: {ROLE: follower}, depends_on: {copy-1: {condition: service_healthy}}}
  copy-1:
    image: labctl-test-lab
    environment: {ROLE: follower}
    healthcheck: {test: [CMD, /labctl, no-such-command], interval: 1s}
  copy-2: {image: labctl-test-lab, environment: {ROLE: follower}}
"#;
    let mut nodes = nodes();
    for node in &mut nodes {
        node.environment.clear();
        node.start_limit = Duration::from_secs(1);
    }
    for deployment in deployments(folder.path(), file) {
        let mut cluster = cluster_of(&deployment, nodes.clone());
        let error = cluster.up(&CancellationToken::new()).unwrap_err().to_string();
        assert!(error.starts_with("copy-1: Compose cannot start"), "{error}");
        assert!(error.contains("(exit code 2)") && error.contains("unrecognized subcommand"), "{error}");
    }
}

#[test]
#[ignore = "needs docker"]
fn unreachable_container_port_is_explained() {
    build_base_image();
    let folder = tempfile::tempdir().unwrap();
    let file = r#"
services:
  main: {image: labctl-test-lab, environment: {ROLE: follower, LISTEN_ADDR: "127.0.0.1:8000"}}
  copy-1: {image: labctl-test-lab, environment: {ROLE: follower, LISTEN_ADDR: "0.0.0.0:8000"}}
  copy-2: {image: labctl-test-lab, environment: {ROLE: follower, LISTEN_ADDR: "0.0.0.0:8001"}}
"#;
    let mut nodes = nodes();
    nodes.iter_mut().for_each(|node| node.environment.clear());
    for deployment in deployments(folder.path(), file) {
        let mut cluster = cluster_of(&deployment, nodes.clone());
        cluster.up(&CancellationToken::new()).unwrap();
        wait_until("f1 listens", || cluster.unreachable(F1).is_none());
        let message = cluster.unreachable(LEADER).unwrap();
        assert!(message.starts_with("nothing is reachable on port 8000 of its container"), "{message}");
        assert!(cluster.unreachable(F2).is_some());
        cluster.down().unwrap();
    }
}
