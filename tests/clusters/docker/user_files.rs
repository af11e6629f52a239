//! The containers of a user's project have the files that `docker compose up --build` would give them.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use labctl_clusters::{Cluster, ComposeCluster, Programs, images_built_from, remove_images};
use labctl_core::config::Secrets;
use labctl_test_support::docker::project_label;
use tokio_util::sync::CancellationToken;

use super::engine::docker;
use super::user_project::{build_base_image, cluster_of, composes, nodes, prepared, project};

/// The leader is built on the image of `base`, and each follower has another name for the leader's image.
const BUILDS: &str = r#"
x-node: &node {environment: {ROLE: follower}}
services:
  base: {build: {context: ., dockerfile: base.Dockerfile}, image: NAME-base, command: [--version]}
  main: {<<: *node, build: {context: ., args: {BASE: "NAME-base:latest"}}}
  copy-1: {<<: *node, image: NAME-main}
  copy-2: {<<: *node, image: "docker.io/library/NAME-main:latest"}
"#;

const MOUNTS: &str = r#"
x-node: &node {image: labctl-test-lab, environment: {ROLE: follower}}
services:
  main: {<<: *node, volumes: ["./code:/code:ro", "./code/data:/code/data"]}
  copy-1: {<<: *node, volumes: ["./code/data:/data"], secrets: [token]}
  copy-2: {<<: *node, volumes: ["./linked:/linked", "./code:/code:ro"]}
secrets: {token: {environment: TOKEN}}
"#;

/// `CONTAINER:PATH`, for `docker cp`.
fn path_in(cluster: &ComposeCluster, service: &str, path: &str) -> String {
    let project = format!("label={}", project_label(cluster.project()));
    let service = format!("label=com.docker.compose.service={service}");
    format!("{}:{path}", docker(&["ps", "--all", "--quiet", "--filter", &project, "--filter", &service]))
}

fn read(path_in_container: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let copy = folder.path().join("copy");
    docker(&["cp", "--follow-link", path_in_container, copy.to_str().unwrap()]);
    fs::read_to_string(copy).unwrap()
}

/// Docker lists the tags of one image in any order.
fn sorted_lines(text: &str) -> BTreeSet<String> {
    text.lines().map(str::to_owned).collect()
}

fn start(programs: Programs, folder: &Path) -> ComposeCluster {
    let mut cluster = cluster_of(&prepared(programs, project(folder)).unwrap(), nodes());
    cluster.up(&CancellationToken::new()).unwrap();
    cluster
}

#[test]
#[ignore = "needs docker"]
fn all_nodes_run_the_present_code_and_the_users_images_stay() {
    build_base_image();
    let (folder, name) = (tempfile::tempdir().unwrap(), format!("users-builds-{}", std::process::id()));
    let path = |file: &str| folder.path().join(file);
    fs::write(path("compose.yml"), BUILDS.replace("NAME", &name)).unwrap();
    fs::write(path(".env"), format!("COMPOSE_PROJECT_NAME={name}\n")).unwrap();
    fs::write(path("base.Dockerfile"), "FROM labctl-test-lab\nCOPY source /source\n").unwrap();
    fs::write(path("Dockerfile"), "ARG BASE\nFROM ${BASE}\nENV BUILT=yes\n").unwrap();
    let old_images = [format!("{name}-base"), format!("{name}-main")];
    for image in &old_images {
        docker(&["tag", "labctl-test-lab", image]);
    }
    let listing = ["images", "--format", "{{.Repository}} {{.ID}}", "--filter", &format!("reference={name}*")];
    let before = sorted_lines(&docker(&listing));
    let tools = tempfile::tempdir().unwrap();
    for (version, programs) in composes(tools.path()).into_iter().enumerate() {
        fs::write(path("source"), version.to_string()).unwrap();
        let cluster = start(programs, folder.path());
        for service in ["main", "copy-1", "copy-2"] {
            assert_eq!(read(&path_in(&cluster, service, "/source")), version.to_string(), "{service}");
        }
        assert_eq!(sorted_lines(&docker(&listing)), before);
    }
    remove_images(images_built_from(&path("compose.yml")).iter().chain(&old_images));
}

#[test]
#[ignore = "needs docker"]
fn the_credentials_that_a_node_inherits_from_a_base_image_are_masked() {
    build_base_image();
    let (folder, name) = (tempfile::tempdir().unwrap(), format!("users-tokens-{}", std::process::id()));
    let path = |file: &str| folder.path().join(file);
    fs::write(path("compose.yml"), BUILDS.replace("NAME", &name)).unwrap();
    fs::write(path(".env"), format!("COMPOSE_PROJECT_NAME={name}\n")).unwrap();
    fs::write(path("base.Dockerfile"), "FROM labctl-test-lab\nENV API_TOKEN=Qi7inherited STYLE=Qi7ordinary\n").unwrap();
    fs::write(path("Dockerfile"), "ARG BASE\nFROM ${BASE}\n").unwrap();
    prepared(Programs::default(), project(folder.path())).unwrap();
    remove_images(images_built_from(&path("compose.yml")).iter());
    assert_eq!(Secrets::of_projects().redact("Qi7inherited Qi7ordinary"), "*** Qi7ordinary");
}

#[test]
#[ignore = "needs docker"]
fn nested_mounts_links_and_secrets_work_on_copies() {
    build_base_image();
    let folder = tempfile::tempdir().unwrap();
    let path = |file: &str| folder.path().join(file);
    fs::write(path("compose.yml"), MOUNTS).unwrap();
    fs::write(path(".env"), "TOKEN='a$b #c'\n").unwrap();
    fs::create_dir(path("code")).unwrap();
    fs::create_dir(path("linked")).unwrap();
    fs::write(path("code/source"), "mine").unwrap();
    symlink("../code/source", path("linked/source")).unwrap();
    let cluster = start(Programs::default(), folder.path());
    assert_eq!(read(&path_in(&cluster, "copy-1", "/run/secrets/token")), "a$b #c");
    assert_eq!(read(&path_in(&cluster, "copy-2", "/linked/source")), "mine");
    docker(&["cp", path("code/source").to_str().unwrap(), &path_in(&cluster, "copy-1", "/data/written")]);
    for service in ["main", "copy-2"] {
        assert_eq!(read(&path_in(&cluster, service, "/code/data/written")), "mine", "{service}");
    }
    assert!(!path("code/data").exists());
}
