//! Runs `compose build`, and decides whether the project or the machine made it fail.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::names::image_name;
use crate::compose::build_log::{BuildFault, diagnose, quote};
use crate::compose::project::Project;
use crate::compose::run_file::escaped;
use crate::docker::{Docker, Programs, tail};
use crate::error::indented;
use crate::folder::OwnedFolder;
use crate::{ClusterError, Notify};

/// The timeout for building the images of one `compose build`.
const BUILD_LIMIT: Duration = Duration::from_mins(30);
const TRIVIAL_BUILD_LIMIT: Duration = Duration::from_mins(2);
/// The time for a short outage to pass.
const REBUILD_PAUSE: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(200);

/// The Compose project used for builds. No container runs in it.
pub(in crate::compose) const BUILD_PROJECT: &str = "labctl-build";

/// Builds some services of a project whose file has been written. `contexts` has the user's source files.
///
/// # Errors
/// [`ClusterError::Build`] only if the project is at fault. A build that may have failed for a transient reason is
/// repeated once.
pub(super) fn build(
    project: &Project,
    services: &[String],
    contexts: &BTreeSet<PathBuf>,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<(), ClusterError> {
    let progress = |elapsed: Duration| notify(&format!("building the nodes' images ({} s so far)", elapsed.as_secs()));
    let call = project.compose(BUILD_LIMIT).args(["build"]).args(services).merged().with_full_error();
    let is_submitted = |name: &str| contexts.iter().any(|context| contains_file(context, name));
    let mut built = call.read_with_progress(&progress, cancel);
    if let Err(ClusterError::Failed { stderr, .. }) = &built
        && matches!(diagnose(stderr, &is_submitted), BuildFault::Network(_) | BuildFault::Unknown(_))
    {
        notify(&format!("the build failed; building again in {} s", REBUILD_PAUSE.as_secs()));
        let end = Instant::now() + REBUILD_PAUSE;
        while Instant::now() < end && !cancel.is_cancelled() {
            thread::sleep(POLL);
        }
        built = call.read_with_progress(&progress, cancel);
    }
    let Err(ClusterError::Failed { command, status, stderr: log }) = built else { return built.map(drop) };
    build_trivial_service(&project.docker, cancel)?;
    let end_of_log = tail(log.as_bytes());
    let (cause, evidence, remedy) = match diagnose(&log, &is_submitted) {
        BuildFault::Project(evidence) => {
            let stderr = format!("{end_of_log}\nthe image does not build: {}", quote(evidence, &log));
            return Err(ClusterError::Build(Box::new(ClusterError::Failed { command, status, stderr })));
        }
        BuildFault::Network(evidence) => ("the network failed during the build", evidence, "try again later"),
        BuildFault::Machine(evidence) => {
            ("this machine could not build the images", evidence, "check Docker's resources and version")
        }
        BuildFault::Unknown(evidence) => (
            "the build failed, and its output shows no compile error or missing file in the project",
            evidence,
            "find the cause in the builder's output",
        ),
    };
    Err(ClusterError::Unusable {
        found: format!("{cause}: {}", quote(evidence, &log)),
        advice: format!("{remedy}{}", indented(&end_of_log)),
    })
}

/// Whether a file with this name is in or below `folder`. Symbolic links are not followed.
fn contains_file(folder: &Path, name: &str) -> bool {
    let mut entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.any(|entry| {
        entry.file_name() == name
            || entry.file_type().is_ok_and(|kind| kind.is_dir()) && contains_file(&entry.path(), name)
    })
}

/// Builds a service that needs no network, in the same way as a user's services, and removes its image.
fn build_trivial_service(docker: &Docker, cancel: &CancellationToken) -> Result<(), ClusterError> {
    let context = OwnedFolder::new().map_err(ClusterError::temporary)?;
    // The name and the contents are unique, so that concurrent tests share no image and no cached step.
    let image = image_name(context.path(), "build-test");
    let recipe = format!("FROM scratch\nCOPY Dockerfile /{image}\n");
    fs::write(context.path().join("Dockerfile"), recipe).map_err(ClusterError::temporary)?;
    let service = json!({ "build": escaped(&context.path().to_string_lossy()), "image": image });
    let project = Project::new(docker.clone(), BUILD_PROJECT);
    fs::write(&project.file, json!({ "services": { "test": service } }).to_string())
        .map_err(ClusterError::temporary)?;
    match project.compose(TRIVIAL_BUILD_LIMIT).args(["build"]).merged().read(cancel) {
        Ok(_) => {
            let _ = docker.query().args(["image", "rm", &image]).read(&CancellationToken::new());
            Ok(())
        }
        Err(ClusterError::Failed { stderr, status, .. }) => Err(ClusterError::Unusable {
            found: format!(
                "Docker Compose cannot build even a trivial image on this machine: {}",
                stderr.lines().last().unwrap_or(&status)
            ),
            advice: "repair or update Docker and its buildx plug-in".to_owned(),
        }),
        Err(error) => Err(error),
    }
}

/// Tests whether Compose can build images on this machine.
///
/// # Errors
/// [`ClusterError::Unusable`] if it cannot.
pub fn check_builder() -> Result<(), ClusterError> {
    let never = CancellationToken::new();
    build_trivial_service(&Docker::with_engine(Programs::default(), String::new(), &never)?, &never)
}
