//! How the nodes' image is built.

use std::collections::BTreeSet;
use std::fs;

use labctl_clusters::{
    BuiltImage, Cluster, ClusterError, ClusterSpec, ComposeCluster, Deployment, Isolation, OwnImage,
};
use labctl_core::config::Experiment;
use labctl_core::model::{ContainerSpec, Dialer, ImageSource, ImageSpec};
use labctl_run::systems::System as _;
use labctl_run::systems::labnode::LabNode;
use labctl_test_support::fake_docker::Fake;
use tokio_util::sync::CancellationToken;

use super::ENGINE;

/// Simulates a successful build.
const BUILDS: &str = r#"
case "$*" in "build "*) echo sha256:abc >"$iidfile" ;; esac
"#;

/// Builds an image of a file that contains `abc`.
fn build(fake: &Fake) -> Result<BuiltImage, ClusterError> {
    fs::write(fake.path("program"), "abc").unwrap();
    OwnImage::of(fake.path("program")).get(&fake.docker(), &|_| {}, &CancellationToken::new())
}

#[test]
fn image_contains_only_the_program() {
    let fake = Fake::new(&[ENGINE, BUILDS]);
    let image = build(&fake).unwrap();
    assert_eq!(image.id, "sha256:abc");
    // FIPS 180-2, appendix B.1.
    let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    assert_eq!(image.program_sha256.as_deref(), Some(abc));
    assert_eq!(fake.calls("?").last().unwrap(), "docker build --tag labctl-node --iidfile T/image-id .");
    let sent = |folder: &str| {
        let entries = fs::read_dir(fake.path(folder)).unwrap();
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect::<BTreeSet<_>>()
    };
    assert_eq!(sent("context"), ["Dockerfile", "root"].map(str::to_owned).into());
    assert_eq!(sent("context/root"), ["labctl".to_owned()].into());
    assert_eq!(fs::read(fake.path("context/root/labctl")).unwrap(), b"abc");
    // The classic builder needs no plugin, so it overrides the user's `DOCKER_BUILDKIT`.
    assert_eq!(fake.env("build", "DOCKER_BUILDKIT").as_deref(), Some("0"));
    assert_eq!(fake.env("build", "BUILDX_BAKE_ENTITLEMENTS_FS").as_deref(), Some("0"));
    assert_eq!(fake.env("build", "BUILDX_NO_DEFAULT_ATTESTATIONS").as_deref(), Some("1"));
}

#[test]
fn an_image_is_built_again_only_for_another_program() {
    let lists_labelled_image = r#"
        case "$*" in "images "*) grep -qs "LABEL ${5#label=}" "$here/context/Dockerfile" && echo sha256:kept; exit 0 ;; esac"#;
    let fake = Fake::new(&[ENGINE, lists_labelled_image, BUILDS]);
    assert_eq!(build(&fake).unwrap().id, "sha256:abc");
    assert_eq!(build(&fake).unwrap().id, "sha256:kept");
    fs::write(fake.path("other"), "abd").unwrap();
    let other = OwnImage::of(fake.path("other")).get(&fake.docker(), &|_| {}, &CancellationToken::new());
    assert_eq!(other.unwrap().id, "sha256:abc");
}

#[test]
fn build_falls_back_to_buildkit() {
    let only_plug_in = r#"
        case "$DOCKER_BUILDKIT $*" in
            "0 build "*) echo 'ERROR: the legacy builder has been removed: use BuildKit' >&2; exit 1 ;;
        esac"#;
    let fake = Fake::new(&[ENGINE, only_plug_in, BUILDS]);
    assert_eq!(build(&fake).unwrap().id, "sha256:abc");
    assert_eq!(fake.env("build", "DOCKER_BUILDKIT"), None);
}

#[test]
fn a_failed_build_shows_the_last_lines_of_either_stream() {
    let fails = r#"
        case "$*" in "build "*)
            for line in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do echo "step $line"; done
            echo 'COPY failed: no source files were specified' >&2
            exit 1 ;;
        esac"#;
    let error = build(&Fake::new(&[ENGINE, fails])).unwrap_err().to_string();
    assert!(error.starts_with("COPY failed: no source files were specified\n"), "{error}");
    assert!(error.contains("\n    step 20\n    `"), "{error}");
    assert!(!error.contains("step 1\n"), "{error}");
}

/// The `docker build` calls made while starting a third-party image. Without `own_delays`, proxies are needed.
fn build_calls(own_delays: bool) -> Vec<String> {
    let fake = Fake::new(&[ENGINE, BUILDS]);
    let image = ImageSpec {
        image: "store:1".into(),
        source: ImageSource::Engine,
        command: Vec::new(),
        port: 8000,
        setting: "[system.x] image".into(),
        storage: "",
    };
    let containers = ContainerSpec::Image(image);
    let deployment = Deployment { containers, image: "sha256:def".into(), ..super::deployment(&fake) };
    let (experiment, quorum) = (Experiment::default(), 2.try_into().unwrap());
    let nodes = LabNode.nodes(&experiment, quorum);
    let spec = ClusterSpec::new(&"x".parse().unwrap(), &experiment, quorum, nodes, Dialer::Leader, own_delays);
    // Startup fails because the scripted engine lists no containers.
    ComposeCluster::new(&deployment, spec).up(&CancellationToken::new()).unwrap_err();
    fake.calls("?").into_iter().filter(|call| call.starts_with("docker build ")).collect()
}

#[test]
fn labctl_image_is_built_only_for_proxies() {
    assert_eq!(build_calls(true), [""; 0]);
    let call = "docker build --tag labctl-node --iidfile T/image-id .";
    assert_eq!(build_calls(false), [call]);
}

/// The image-related calls made when the engine has the image `present` and can pull any other.
fn image_calls(present: &str) -> Vec<String> {
    let images = format!(
        r#"
        case "$*" in
            "image inspect "*"{present}") echo sha256:abc ;;
            "image inspect "*) [ -e "$here/pulled" ] && echo sha256:def || {{ echo 'No such image' >&2; exit 1; }} ;;
            "pull "*) : >"$here/pulled" ;;
        esac"#
    );
    let fake = Fake::new(&[ENGINE, &images]);
    let image = ImageSpec {
        image: "store:1".into(),
        source: ImageSource::PulledAs("registry.test/store:1.2"),
        command: Vec::new(),
        port: 8000,
        setting: "[system.x] image".into(),
        storage: "",
    };
    let containers = ContainerSpec::Image(image);
    let never = CancellationToken::new();
    let prepared =
        Deployment::prepare(fake.docker(), containers, &[], OwnImage::default(), Isolation::Partial, &|_| {}, &never)
            .unwrap();
    assert_eq!(prepared.image, if present == "none" { "sha256:def" } else { "sha256:abc" });
    let about_images = |call: &String| call.contains("store:1");
    let last_word = |call: String| call.replace("image inspect --format {{.Id}} ", "").replace("docker ", "");
    fake.calls("?").into_iter().filter(about_images).map(last_word).collect()
}

#[test]
fn image_is_pulled_only_if_both_names_are_missing() {
    let source = "registry.test/store:1.2";
    assert_eq!(image_calls(" store:1"), ["store:1"]);
    assert_eq!(image_calls(source), ["store:1", source]);
    assert_eq!(image_calls("none"), ["store:1", source, &format!("pull --quiet {source}"), source]);
}
