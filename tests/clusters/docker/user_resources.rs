//! A run must not change the user's volumes, networks or images, even if the Compose file names them.

use std::fs;
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU8, Ordering};

use labctl_clusters::Cluster;
use labctl_core::model::ProjectSpec;
use labctl_test_support::docker::{assert_nothing_left, project_label};
use tokio_util::sync::CancellationToken;

use super::engine::docker;
use super::user_project::{build_base_image, cluster_of, composes, nodes, notices, prepared, project};

/// The nodes use existing volumes and networks. One node needs a profile and is built under the name of an existing
/// image.
const FILE: &str = r#"
x-node: &node
  image: labctl-test-lab
  networks: {lab: {}, web: {ipv4_address: 10.213.7.9}}
  volumes: ["data:/data", "more:/more", "disk:/disk", "./FOLDER:/folder"]
  environment: {ROLE: follower, LISTEN_ADDR: "0.0.0.0:8000", NODE_NAME: "1234e56"}
  labels: {some.proxy: "yes"}
services:
  main:
    <<: *node
    build: .
    image: NAME-image
    profiles: [lab]
    depends_on: [helper]
    environment: {ROLE: leader, LISTEN_ADDR: "0.0.0.0:8000", FOLLOWERS: "x", MAX_DELAY_MS: 0, NODE_NAME: "0899"}
  copy-1: *node
  copy-2: {image: NAME-image, environment: {ROLE: follower, LISTEN_ADDR: "0.0.0.0:8000"}}
  helper: {image: labctl-test-lab, profiles: [lab], environment: {ROLE: follower}}
  absent: {image: labctl-no-such-image, profiles: [other]}
networks:
  lab: {name: NAME-net}
  web: {external: true, name: NAME-web}
volumes:
  data: {name: NAME-data}
  more: {external: true, name: NAME-more}
  disk: {driver_opts: {type: none, o: bind, device: DIR}}
"#;

/// Volumes, networks and an image that exist before the run. They are removed on drop.
struct UserResources {
    name: String,
    folder: tempfile::TempDir,
}

impl UserResources {
    fn new(test: &str) -> Self {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts/image-from-binary");
        let (name, folder) = (format!("users-{test}-{}", std::process::id()), tempfile::tempdir().unwrap());
        let resources = Self { name, folder };
        let built = Command::new(script).args([&resources.named("image"), "tee", "cat"]).output().unwrap();
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        for volume in ["data", "more"] {
            let (volume, image) = (resources.named(volume), resources.named("image"));
            docker(&["volume", "create", &volume]);
            let put = format!("echo kept | docker run --rm -i -v {volume}:/data {image} tee /data/file");
            assert!(Command::new("sh").args(["-c", &put]).output().unwrap().status.success(), "{put}");
        }
        docker(&["network", "create", &resources.named("net")]);
        // Tests run in parallel, and subnets must not overlap.
        static COUNT: AtomicU8 = AtomicU8::new(7);
        let subnet = format!("10.213.{}.", COUNT.fetch_add(1, Ordering::Relaxed));
        docker(&["network", "create", "--subnet", &format!("{subnet}0/24"), &resources.named("web")]);
        let file =
            FILE.replace("NAME-", &resources.named("")).replace("DIR", resources.folder.path().to_str().unwrap());
        let file = file.replace("10.213.7.", &subnet);
        fs::write(resources.folder.path().join("compose.yml"), file).unwrap();
        fs::write(resources.folder.path().join("Dockerfile"), "FROM labctl-test-lab\nENV BUILT=yes\n").unwrap();
        resources
    }

    fn named(&self, suffix: &str) -> String {
        format!("{}-{suffix}", self.name)
    }

    fn project(&self) -> ProjectSpec {
        project(self.folder.path())
    }

    /// A snapshot of the resources' identities and contents.
    fn state(&self) -> Vec<String> {
        let inspected = |kind: &str, format: &str, suffix: &str| {
            docker(&[kind, "inspect", "--format", format, &self.named(suffix)])
        };
        let contents = ["data", "more"].map(|volume| {
            let mount = format!("{}:/data:ro", self.named(volume));
            docker(&["run", "--rm", "-v", &mount, &self.named("image"), "cat", "/data/file"])
        });
        let rest = [
            inspected("volume", "{{.CreatedAt}}", "data"),
            inspected("network", "{{.Id}} {{len .Containers}}", "net"),
            inspected("network", "{{.Id}} {{len .Containers}}", "web"),
            inspected("image", "{{.Id}}", "image"),
        ];
        contents.into_iter().chain(rest).collect()
    }
}

impl Drop for UserResources {
    fn drop(&mut self) {
        let remove = |kind: &[&str], suffix: &str| {
            drop(Command::new("docker").args(kind).arg(self.named(suffix)).output());
        };
        remove(&["rm", "--force"], "app");
        ["data", "more"].iter().for_each(|volume| remove(&["volume", "rm"], volume));
        ["net", "web"].iter().for_each(|network| remove(&["network", "rm"], network));
        remove(&["image", "rm"], "image");
    }
}

/// Containers that use one of the user's volumes.
fn users_of(volume: &str) -> usize {
    docker(&["ps", "--all", "--quiet", "--filter", &format!("volume={volume}")]).lines().count()
}

#[test]
#[ignore = "needs docker"]
fn existing_resources_are_unchanged_by_a_run() {
    build_base_image();
    let (resources, tools, cancel) =
        (UserResources::new("stay"), tempfile::tempdir().unwrap(), CancellationToken::new());
    let before = resources.state();
    assert_eq!(before[..2], ["kept", "kept"]);
    for programs in composes(tools.path()) {
        let deployment = prepared(programs, resources.project()).unwrap();
        let mut cluster = cluster_of(&deployment, nodes());
        cluster.up(&cancel).unwrap();
        assert_eq!(users_of(&resources.named("data")) + users_of(&resources.named("more")), 0);
        assert_eq!(resources.state(), before, "during the run");
        let filter = format!("label={}", project_label(cluster.project()));
        let services = docker(&["ps", "--filter", &filter, "--format", "{{.Label \"com.docker.compose.service\"}}"]);
        let mut services: Vec<&str> = services.lines().collect();
        services.sort_unstable();
        assert_eq!(services, ["copy-1", "copy-2", "helper", "link-f1", "link-f2", "main"]);
        assert_eq!(docker(&["ps", "--quiet", "--filter", &filter, "--filter", "label=some.proxy"]), "");
        let main = docker(&["ps", "--quiet", "--filter", &filter, "--filter", "label=com.docker.compose.service=main"]);
        let environment = docker(&["inspect", "--format", "{{json .Config.Env}}", &main]);
        assert!(environment.contains("\"NODE_NAME=0899\"") && environment.contains("\"BUILT=yes\""), "{environment}");
        cluster.down().unwrap();
        assert_nothing_left(&project_label(cluster.project()));
        assert_eq!(resources.state(), before, "after the run");
        assert!(resources.folder.path().join("compose.yml").exists());
    }
}

#[test]
#[ignore = "needs docker"]
fn kept_volumes_are_used_only_if_no_other_container_uses_them() {
    build_base_image();
    let (resources, tools, cancel) =
        (UserResources::new("kept"), tempfile::tempdir().unwrap(), CancellationToken::new());
    let before = resources.state();
    let mut project = resources.project();
    project.keep_volumes.extend(["data".to_owned(), "more".to_owned()]);
    project.keep_networks.insert("lab".to_owned());
    for programs in composes(tools.path()) {
        let deployment = prepared(programs.clone(), project.clone()).unwrap();
        let mut cluster = cluster_of(&deployment, nodes());
        cluster.up(&cancel).unwrap();
        assert_eq!([users_of(&resources.named("data")), users_of(&resources.named("more"))], [2, 2]);
        let refused = prepared(programs.clone(), project.clone()).unwrap_err().to_string();
        let volume = format!("the volume {} (in keep_volumes of [system.mine.start] compose)", resources.named("data"));
        assert!(refused.starts_with(&volume), "{refused}");
        assert!(refused.contains(" is in use by the container labctl-mine-"), "{refused}");
        cluster.down().unwrap();
        assert_nothing_left(&project_label(cluster.project()));
        assert_eq!(resources.state(), before);

        let mut wrong = project.clone();
        wrong.keep_volumes.insert("dota".to_owned());
        let refused = prepared(programs, wrong).unwrap_err().to_string();
        assert!(refused.ends_with("keep_volumes names dota, but no service uses a volume of that name"), "{refused}");
    }
}

#[test]
#[ignore = "needs docker"]
fn mounts_that_cannot_be_copied_are_listed_before_the_run() {
    build_base_image();
    let (resources, tools) = (UserResources::new("told"), tempfile::tempdir().unwrap());
    let _socket = UnixListener::bind(resources.folder.path().join("FOLDER")).unwrap();
    let mount = format!("{}:/socket", resources.folder.path().join("FOLDER").display());
    docker(&[
        "run",
        "--detach",
        "-i",
        "--name",
        &resources.named("app"),
        "-v",
        &mount,
        &resources.named("image"),
        "cat",
    ]);
    for programs in composes(tools.path()) {
        let name = &resources.name;
        let expected = [
            format!(
                "because of the mounts in compose.yml, each run will write to ./FOLDER (as does the container \
                 {name}-app)"
            ),
            format!(
                "these volumes and networks stay unchanged, because each run uses temporary replacements: volume \
                 data ({name}-data), volume disk ({}), volume more ({name}-more), network lab ({name}-net), network \
                 web ({name}-web); to use the originals, list them in keep_volumes or keep_networks of \
                 [system.mine.start] compose",
                resources.folder.path().display()
            ),
        ];
        assert_eq!(notices(programs, resources.project())[..2], expected);
    }
}
