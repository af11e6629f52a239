//! The engine and images that all clusters of one labctl process share. Images are built or pulled here.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio_util::sync::CancellationToken;

use super::inside::OwnContainer;
use super::own_image::OwnImage;
use super::project::Project;
use super::user_file::ResolvedFile;
use super::user_run;
use crate::docker::{Call, Docker, Programs};
use crate::{ClusterError, Notify};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{ContainerSpec, ImageSource, ImageSpec, NodeId, NodeSpec, ProjectSpec, sha256};
use labctl_core::platform;

const PULL_LIMIT: Duration = Duration::from_mins(15);
/// The timeout for building all images of one Compose file.
const BUILD_LIMIT: Duration = Duration::from_mins(30);
const LOCK_POLL: Duration = Duration::from_millis(200);

/// The Compose project used for builds. No container runs in it.
const BUILD_PROJECT: &str = "labctl-build";

/// Everything that a [`super::ComposeCluster`] needs besides its spec.
#[derive(Debug, Clone)]
pub struct Deployment {
    pub docker: Docker,
    /// labctl's working directory, which is recorded in a label on each container.
    pub folder: PathBuf,
    pub containers: ContainerSpec,
    /// The id of the nodes' image, or of the leader's if they differ.
    pub image: String,
    /// The ids of the images of a user's Compose file, by service.
    pub user_images: BTreeMap<String, String>,
    pub own_image: OwnImage,
    /// The container in which labctl itself runs, if any.
    pub inside: Option<OwnContainer>,
    /// Why `auto` chose this backend. `None` if the user selected it.
    pub reason: Option<String>,
}

impl Deployment {
    /// Pulls or builds the images that the nodes need. labnode runs from `own_image`. `nodes` can be those of any W.
    pub fn prepare(
        docker: Docker,
        containers: ContainerSpec,
        nodes: &[NodeSpec],
        own_image: OwnImage,
        notify: Notify,
        cancel: &CancellationToken,
    ) -> Result<Self, ClusterError> {
        let folder = current_folder()?;
        // On macOS the build takes minutes, so run it now, while progress can be reported.
        let own = || own_image.get(&docker, notify, cancel);
        let built = if platform::RUNS_IN_CONTAINERS { None } else { Some(own()?) };
        let inside = OwnContainer::find(&docker, cancel);
        let mut user_images = BTreeMap::new();
        let image = match &containers {
            ContainerSpec::Image(image) if image.source == ImageSource::Labctl => built.map_or_else(own, Ok)?.id,
            ContainerSpec::Image(image) => fetch(&docker, image, notify, cancel)?,
            ContainerSpec::Project(project) => {
                let variables = user_run::variables(project, nodes, None);
                let file = ResolvedFile::read(&docker, project, BUILD_PROJECT, &variables, cancel)?;
                file.user_resources.notices(&docker, project, cancel)?.iter().for_each(|line| notify(line));
                user_images = user_file_images(&docker, project, &file, notify, cancel)?;
                user_images.get(&project.service(NodeId::Leader)).cloned().unwrap_or_default()
            }
        };
        Ok(Self { docker, folder, containers, image, user_images, own_image, inside, reason: None })
    }
}

pub(super) fn current_folder() -> Result<PathBuf, ClusterError> {
    let current = env::current_dir();
    current.map_err(|error| ClusterError::Setup(format!("cannot determine the working directory: {error}")))
}

/// Returns the ID of an image, `sha256:...`, and pulls the image first if necessary.
///
/// # Errors
/// If the image cannot be pulled. The message suggests alternatives.
fn fetch(
    docker: &Docker,
    spec: &ImageSpec,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<String, ClusterError> {
    let inspect = |image| docker.query().args(["image", "inspect", "--format", "{{.Id}}", image]).read(cancel);
    let pulled_as = Some(spec.pulled_as()).filter(|name| *name != spec.image);
    for image in std::iter::once(&*spec.image).chain(pulled_as) {
        match inspect(image) {
            Err(ClusterError::Failed { stderr, .. }) if is_absent(&stderr) => {}
            found => return found,
        }
    }
    let image = spec.pulled_as();
    notify(&format!("pulling the image {image}, which the Docker engine does not have yet"));
    let progress = |elapsed: Duration| notify(&format!("pulling {image} ({} s so far)", elapsed.as_secs()));
    let pulled = docker.client(PULL_LIMIT).args(["pull", "--quiet", image]).read_with_progress(&progress, cancel);
    match pulled {
        Ok(_) => inspect(image),
        Err(ClusterError::Failed { stderr, status, .. }) => {
            let output = stderr.lines().last().map_or(status, str::to_owned);
            Err(unobtainable(spec, &output))
        }
        Err(ClusterError::Deadline { limit, .. }) => {
            Err(unobtainable(spec, &format!("timed out after {} s", limit.as_secs())))
        }
        Err(error) => Err(error),
    }
}

/// Whether the client's error message means that the image does not exist locally.
fn is_absent(output: &str) -> bool {
    // The second form is Podman's.
    ["no such image", "image not known"].iter().any(|text| output.to_lowercase().contains(text))
}

fn unobtainable(spec: &ImageSpec, why: &str) -> ClusterError {
    let (image, setting) = (spec.pulled_as(), &spec.setting);
    ClusterError::Unusable {
        found: format!("the image {image} is not on this machine and cannot be pulled: {why}"),
        advice: format!(
            "build an image from a local program (`scripts/image-from-binary NAME PROGRAM`) or load an image, and \
             then set its name in experiments.toml ({setting} = \"NAME\")"
        ),
    }
}

/// Builds or pulls the image of each service, and returns the image IDs. Built images get new names, so that they do
/// not overwrite the user's images.
///
/// # Errors
/// If a build or pull fails. The message ends with the builder's output.
fn user_file_images(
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
        let name = match image.filter(|image| is_base(image)) {
            // Another Dockerfile refers to this image by name, so the name must stay.
            Some(image) => image.to_owned(),
            None => image_name(&project.file, service),
        };
        renamed.extend(image.map(|image| (image, name.clone())));
        let mut build = build.clone();
        // Extra tags and cache exports would also modify the user's images.
        build.as_object_mut().into_iter().for_each(|build| build.retain(|key, _| key != "tags" && key != "cache_to"));
        builds.insert(service.to_owned(), json!({ "build": build, "image": name }));
        names.insert(service, name);
    }
    // The lock is held until the names have been resolved to IDs.
    let _lock = if renamed.iter().any(|(image, name)| image == name) { lock_base_images(cancel)? } else { None };
    if !builds.is_empty() {
        build(docker, builds, notify, cancel)?;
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
        thread::sleep(LOCK_POLL);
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

fn build(
    docker: &Docker,
    services: Map<String, Value>,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<(), ClusterError> {
    let project = Project::new(docker.clone(), BUILD_PROJECT);
    fs::write(&project.file, json!({ "services": services }).to_string()).map_err(ClusterError::temporary)?;
    let progress = |elapsed: Duration| notify(&format!("building the nodes' images ({} s so far)", elapsed.as_secs()));
    project.compose(BUILD_LIMIT).args(["build"]).merged().read_with_progress(&progress, cancel).map(drop)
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
    let digest = sha256(file.as_os_str().as_encoded_bytes());
    format!("labctl-{}-{}", &digest[..8], service.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::is_absent;

    #[test]
    fn a_missing_image_is_recognized_with_docker_and_podman() {
        assert!(is_absent("Error response from daemon: No such image: redis:7"));
        assert!(is_absent("Error: redis:7: image not known"));
        assert!(!is_absent("permission denied"));
    }
}
