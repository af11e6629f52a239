//! Builds and removes the images of a user's Compose project.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs::{self, File, TryLockError};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Map, Value, json};
use tokio_util::sync::CancellationToken;

use super::build_log::{BuildFault, diagnose, quote};
use super::project::Project;
use super::pull::fetch;
use super::run_file::escaped;
use super::user_file::ResolvedFile;
use super::user_inputs::{build_context, entries};
use crate::docker::{Call, Docker, Programs, tail};
use crate::error::indented;
use crate::folder::OwnedFolder;
use crate::host::Host;
use crate::{ClusterError, Notify};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{ImageSource, ImageSpec, ProjectSpec, sha256};

/// The timeout for building all images of one Compose file.
const BUILD_LIMIT: Duration = Duration::from_mins(30);
const TRIVIAL_BUILD_LIMIT: Duration = Duration::from_mins(2);
/// The time for a short outage to pass.
const REBUILD_PAUSE: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(200);

/// The Compose project used for builds. No container runs in it.
pub(super) const BUILD_PROJECT: &str = "labctl-build";

/// Builds or pulls the image of each service, and returns the image IDs. Built images get new names, so that they do
/// not overwrite the user's images.
///
/// # Errors
/// If a build or pull fails. The message ends with the builder's output.
pub(super) fn user_file_images(
    docker: &Docker,
    project: &ProjectSpec,
    file: &ResolvedFile,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<BTreeMap<String, String>, ClusterError> {
    let is_base = |image: &str| file.built().any(|(_, build, _)| is_named_in_dockerfile(build, image));
    // Maps original image names to new ones, because other services may use the same image.
    let mut renamed = BTreeMap::new();
    let mut names = BTreeMap::new();
    let mut builds = Map::new();
    for (service, build, image) in file.built() {
        // A service that is left out may still provide the image of one that runs.
        let is_used = image.is_some_and(|image| is_base(image) || file.images().any(|(_, used)| used == image));
        if file.left_out.contains_key(service) && !is_used {
            continue;
        }
        let name = match image.filter(|image| is_base(image)) {
            // Another Dockerfile refers to this image by name, so the name must stay.
            Some(image) => image.to_owned(),
            None => image_name(&project.file, service),
        };
        renamed.extend(image.map(|image| (image, name.clone())));
        let mut build = build.clone();
        // Extra tags and cache exports would also modify the user's images.
        build.as_object_mut().into_iter().for_each(|build| build.retain(|key, _| key != "tags" && key != "cache_to"));
        let mut built = json!({ "build": build, "image": name });
        if let Some(platform) = file.service(service).or(file.left_out.get(service)).and_then(|own| own.get("platform"))
        {
            built["platform"] = platform.clone();
        }
        builds.insert(service.to_owned(), built);
        names.insert(service, name);
    }
    // The lock is held until the names have been resolved to IDs.
    let _lock = if renamed.iter().any(|(image, name)| image == name) { lock_base_images(cancel)? } else { None };
    if !builds.is_empty() {
        let secrets = file.content.get("secrets").cloned().unwrap_or_else(|| json!({}));
        build(docker, &json!({ "services": builds, "secrets": secrets }), notify, cancel)?;
    }
    for (service, image) in file.images() {
        names.insert(service, renamed.get(image).cloned().unwrap_or_else(|| image.to_owned()));
    }
    let mut ids = BTreeMap::new();
    for (service, image) in names {
        let setting = format!("the service {service} of {}: image", project.file.display());
        let spec = ImageSpec { image, source: ImageSource::Engine, command: Vec::new(), port: 0, storage: "", setting };
        ids.insert(service.to_owned(), fetch(docker, &spec, notify, cancel)?);
    }
    Ok(ids)
}

/// Waits until no other process of this labctl executable is building a base image. Two submissions that are graded in
/// parallel may use the same name for theirs, and one would then run the other's code.
fn lock_base_images(cancel: &CancellationToken) -> Result<Option<File>, ClusterError> {
    let Ok(program) = env::current_exe().and_then(File::open) else { return Ok(None) };
    while let Err(TryLockError::WouldBlock) = program.try_lock() {
        if cancel.is_cancelled() {
            return Err(ClusterError::Interrupted);
        }
        thread::sleep(POLL);
    }
    Ok(Some(program))
}

/// Whether the Dockerfile of a service names an image: `FROM company/base`, `COPY --from=company/base`.
fn is_named_in_dockerfile(build: &Value, image: &str) -> bool {
    let file = build["dockerfile"].as_str().unwrap_or("Dockerfile");
    let read = || fs::read_to_string(Path::new(build["context"].as_str()?).join(file)).ok();
    let text = build["dockerfile_inline"].as_str().map(str::to_owned).or_else(read).unwrap_or_default();
    let plain = |name: &str| name.strip_suffix(":latest").unwrap_or(name).to_owned();
    text.split(|c: char| c.is_whitespace() || c == '=').any(|word| plain(word) == plain(image))
}

/// A failed build is [`ClusterError::Failed`] only if the project is at fault. A build that may have failed for a transient
/// reason is repeated once.
fn build(docker: &Docker, file: &Value, notify: Notify, cancel: &CancellationToken) -> Result<(), ClusterError> {
    let progress = |elapsed: Duration| notify(&format!("building the nodes' images ({} s so far)", elapsed.as_secs()));
    let call = build_call(docker, file, BUILD_LIMIT)?.with_full_error();
    let contexts: BTreeSet<_> = entries(&file["services"]).filter_map(build_context).collect_btree();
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
    build_trivial_service(docker, cancel)?;
    let end_of_log = tail(log.as_bytes());
    let (cause, evidence, remedy) = match diagnose(&log, &is_submitted) {
        BuildFault::Project(evidence) => {
            let stderr = format!("{end_of_log}\nthe image does not build: {}", quote(evidence, &log));
            return Err(ClusterError::Failed { command, status, stderr });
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

fn build_call(docker: &Docker, file: &Value, limit: Duration) -> Result<Call, ClusterError> {
    let project = Project::new(docker.clone(), BUILD_PROJECT);
    fs::write(&project.file, file.to_string()).map_err(ClusterError::temporary)?;
    Ok(project.compose(limit).args(["build"]).merged())
}

/// Builds a service that needs no network, in the same way as a user's services, and removes its image.
fn build_trivial_service(docker: &Docker, cancel: &CancellationToken) -> Result<(), ClusterError> {
    let context = OwnedFolder::new().map_err(ClusterError::temporary)?;
    // The name and the contents are unique, so that concurrent tests share no image and no cached step.
    let image = image_name(context.path(), "build-test");
    let recipe = format!("FROM scratch\nCOPY Dockerfile /{image}\n");
    fs::write(context.path().join("Dockerfile"), recipe).map_err(ClusterError::temporary)?;
    let service = json!({ "build": escaped(&context.path().to_string_lossy()), "image": image });
    match build_call(docker, &json!({ "services": { "test": service } }), TRIVIAL_BUILD_LIMIT)?.read(cancel) {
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
#[doc(hidden)]
pub fn check_builder() -> Result<(), ClusterError> {
    let never = CancellationToken::new();
    build_trivial_service(&Docker::with_engine(Programs::default(), String::new(), &never)?, &never)
}

const IMAGES_LIMIT: Duration = Duration::from_secs(30);

/// The images that labctl has built from users' Compose files. Empty if no engine responds.
#[must_use]
pub fn built_images() -> BTreeSet<String> {
    // The pattern matches the names from `image_name`.
    let listed = ["image", "ls", "--format", "{{.Repository}}", "--filter", "reference=labctl-????????-*"];
    let names = Call::new(Programs::default().docker, IMAGES_LIMIT).args(listed).read(&CancellationToken::new());
    names.unwrap_or_default().lines().map(str::to_owned).collect_btree()
}

/// The images that labctl has built from one Compose file.
#[must_use]
pub fn images_built_from(compose_file: &Path) -> BTreeSet<String> {
    let prefix = image_name(compose_file, "");
    built_images().into_iter().filter(|name| name.starts_with(&prefix)).collect_btree()
}

/// Removes images, except those that a container is using.
pub fn remove_images<'a>(names: impl Iterator<Item = &'a String>) {
    for name in names {
        let remove = Call::new(Programs::default().docker, IMAGES_LIMIT).args(["image", "rm", name]);
        let _ = remove.read(&CancellationToken::new());
    }
}

/// A stable name for a service's image, so that repeated builds do not accumulate tags.
fn image_name(file: &Path, service: &str) -> String {
    let file = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let mut identity = file.as_os_str().as_encoded_bytes().to_vec();
    // In labctl's image, every project has the same path.
    if Host::this() == Host::Image
        && let Ok(folder) = file.with_file_name(".").metadata()
    {
        identity.extend(folder.ino().to_le_bytes());
    }
    let digest = sha256(&identity);
    format!("labctl-{}-{}", &digest[..8], service.to_lowercase())
}
