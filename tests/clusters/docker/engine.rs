//! Access to the Docker engine.

use std::process::Command;
use std::sync::OnceLock;

use labctl_clusters::{ClusterError, Deployment, Docker, Isolation, OwnImage, Programs};
use labctl_run::systems::labnode::LabNode;
use labctl_test_support::{program, require};
use tokio_util::sync::CancellationToken;

/// The image of the labctl under test. The default would contain this test binary instead.
pub(crate) fn own_image() -> OwnImage {
    OwnImage::of(program::labctl().into())
}

/// The engine and the node image, prepared once, or the reason why Docker is unavailable.
pub(crate) fn try_deployment() -> &'static Result<Deployment, String> {
    static DEPLOYMENT: OnceLock<Result<Deployment, String>> = OnceLock::new();
    DEPLOYMENT.get_or_init(|| {
        let docker =
            Docker::new(Programs::default(), &CancellationToken::new()).map_err(|reason| reason.to_string())?;
        try_prepare(docker).map_err(|error| error.to_string())
    })
}

/// Prepares the node image with this client.
pub(crate) fn prepare(docker: Docker) -> Deployment {
    try_prepare(docker).unwrap()
}

fn try_prepare(docker: Docker) -> Result<Deployment, ClusterError> {
    let log = |text: &str| eprintln!("{text}");
    Deployment::prepare(
        docker,
        LabNode.containers(),
        &[],
        own_image(),
        Isolation::Partial,
        &log,
        &CancellationToken::new(),
    )
}

/// Like [`try_deployment`], but fails the test if Docker is unavailable.
pub(crate) fn deployment() -> &'static Deployment {
    try_deployment().as_ref().unwrap_or_else(|reason| require::missing("docker", reason))
}

/// Runs `docker`, asserts success and returns its standard output.
pub(crate) fn docker(args: &[&str]) -> String {
    let output = Command::new("docker").args(args).output().unwrap();
    assert!(output.status.success(), "docker {args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}
