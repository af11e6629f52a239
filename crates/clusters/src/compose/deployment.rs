//! What all clusters of a labctl have in common: the engine and the images, which are built or pulled here.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio_util::sync::CancellationToken;

use super::inside::Inside;
use super::own_image::OwnImage;
use super::project::Project;
use super::user_file::ResolvedFile;
use super::user_run;
use crate::docker::{Call, Docker, Programs};
use crate::{ClusterError, Tell};
use labctl_core::model::{ContainerSpec, ImageSource, ImageSpec, NodeId, NodeSpec, ProjectSpec, sha256};
use labctl_core::platform;

/// How long it may take to pull an image.
const PULL_LIMIT: Duration = Duration::from_mins(15);
/// How long it may take to build all images of a file.
const BUILD_LIMIT: Duration = Duration::from_mins(30);

/// The name of the Compose project in which they are built; nothing runs in it.
const BUILD_PROJECT: &str = "labctl-build";

/// Everything that a [`super::ComposeCluster`] needs besides its spec.
#[derive(Debug, Clone)]
pub struct Deployment {
    /// The engine that answers.
    pub docker: Docker,
    /// The folder in which labctl runs, with which its containers are labelled.
    pub folder: PathBuf,
    /// How the system runs in containers.
    pub containers: ContainerSpec,
    /// The id of the nodes' image, or of the leader's if they differ.
    pub image: String,
    /// The ids of the images of a user's Compose file, by service.
    pub user_images: BTreeMap<String, String>,
    /// The image of labctl itself.
    pub own_image: OwnImage,
    /// The container in which labctl runs. `None` if it runs in none.
    pub inside: Option<Inside>,
    /// Why containers were chosen. `None` if the user asked for them.
    pub reason: Option<String>,
}

impl Deployment {
    /// Has the engine pull or build the images of the nodes that it lacks; those of the lab run labctl itself, from
    /// `own_image`. `nodes` are those of some run.
    pub fn prepare(
        docker: Docker,
        containers: ContainerSpec,
        nodes: &[NodeSpec],
        own_image: OwnImage,
        tell: Tell,
        cancel: &CancellationToken,
    ) -> Result<Self, ClusterError> {
        let folder = current_folder()?;
        // Elsewhere it takes minutes, of which the user is told now.
        let own = || own_image.get(&docker, tell, cancel);
        let built = if platform::RUNS_IN_CONTAINERS { None } else { Some(own()?) };
        let inside = Inside::find(&docker, cancel);
        let mut user_images = BTreeMap::new();
        let image = match &containers {
            ContainerSpec::Image(image) if image.source == ImageSource::Labctl => built.map_or_else(own, Ok)?.id,
            ContainerSpec::Image(image) => fetch(&docker, image, tell, cancel)?,
            ContainerSpec::Project(project) => {
                let variables = user_run::variables(project, nodes, None);
                let file = ResolvedFile::read(&docker, project, BUILD_PROJECT, &variables, cancel)?;
                file.belongings.told(&docker, project, cancel)?.iter().for_each(|line| tell(line));
                user_images = user_file_images(&docker, project, &file, tell, cancel)?;
                user_images.get(&project.service(NodeId::Leader)).cloned().unwrap_or_default()
            }
        };
        Ok(Self { docker, folder, containers, image, user_images, own_image, inside, reason: None })
    }
}

/// The folder in which labctl runs.
pub(super) fn current_folder() -> Result<PathBuf, ClusterError> {
    let told = env::current_dir();
    told.map_err(|error| ClusterError::Setup(format!("cannot tell in which folder labctl runs: {error}")))
}

/// The id of an image, `sha256:...`. What the engine does not have it pulls, after the user was told.
///
/// # Errors
/// [`ClusterError`]; if it cannot be pulled, with what to do instead.
fn fetch(docker: &Docker, spec: &ImageSpec, tell: Tell, cancel: &CancellationToken) -> Result<String, ClusterError> {
    let look = |image| docker.question().args(["image", "inspect", "--format", "{{.Id}}", image]).read(cancel);
    let pulled_as = Some(spec.pulled_as()).filter(|name| *name != spec.image);
    for image in std::iter::once(&*spec.image).chain(pulled_as) {
        match look(image) {
            Err(ClusterError::Failed { stderr, .. }) if is_absent(&stderr) => {}
            found => return found,
        }
    }
    let image = spec.pulled_as();
    tell(&format!("the engine has no image {image}: pulling it"));
    let still = |elapsed: Duration| tell(&format!("pulling {image} ({} s so far)", elapsed.as_secs()));
    let pulled = docker.client(PULL_LIMIT).args(["pull", "--quiet", image]).read_telling(&still, cancel);
    match pulled {
        Ok(_) => look(image),
        Err(ClusterError::Failed { stderr, status, .. }) => {
            let said = stderr.lines().last().map_or(status, str::to_owned);
            Err(unobtainable(spec, &said))
        }
        Err(ClusterError::Deadline { limit, .. }) => {
            Err(unobtainable(spec, &format!("it was not there within {} s", limit.as_secs())))
        }
        Err(error) => Err(error),
    }
}

/// Whether the engine says that it does not have an image.
fn is_absent(said: &str) -> bool {
    said.to_lowercase().contains("no such image")
}

fn unobtainable(spec: &ImageSpec, why: &str) -> ClusterError {
    let (image, setting) = (spec.pulled_as(), &spec.setting);
    ClusterError::Unusable {
        found: format!("the image {image} is not on this machine and cannot be pulled: {why}"),
        advice: format!(
            "build one from a program of this machine (`scripts/image-from-binary NAME PROGRAM`) or load one, and name it \
             in experiments.toml ({setting} = \"NAME\")"
        ),
    }
}

/// The id of the image of each service, `sha256:...`. Those that the file says how to build are built under names of
/// labctl's: the names that the file gives them may be those of images that the user needs as they are. What the engine
/// lacks of the others is pulled.
///
/// # Errors
/// [`ClusterError`]; with the builder's last words if an image cannot be built.
fn user_file_images(
    docker: &Docker,
    project: &ProjectSpec,
    file: &ResolvedFile,
    tell: Tell,
    cancel: &CancellationToken,
) -> Result<BTreeMap<String, String>, ClusterError> {
    let is_base = |image: &str| file.built().any(|(_, build, _)| is_named_in_dockerfile(build, image));
    // By the name that the file gives an image: other services may run from it, too.
    let mut renamed = BTreeMap::new();
    let mut names = BTreeMap::new();
    let mut builds = Map::new();
    for (service, build, image) in file.built() {
        let name = match image.filter(|image| is_base(image)) {
            // Another Dockerfile finds it by no other name.
            Some(image) => image.to_owned(),
            None => image_name(&project.file, service),
        };
        renamed.extend(image.map(|image| (image, name.clone())));
        let mut build = build.clone();
        // More names, and places where a cache is written to.
        build.as_object_mut().into_iter().for_each(|build| build.retain(|key, _| key != "tags" && key != "cache_to"));
        builds.insert(service.to_owned(), json!({ "build": build, "image": name }));
        names.insert(service, name);
    }
    if !builds.is_empty() {
        build(docker, builds, tell, cancel)?;
    }
    for (service, image) in file.images() {
        names.insert(service, renamed.get(image).cloned().unwrap_or_else(|| image.to_owned()));
    }
    let mut ids = BTreeMap::new();
    for (service, image) in names {
        let setting = format!("the service {service} of {}: image", project.file.display());
        let spec = ImageSpec { image, source: ImageSource::Engine, command: Vec::new(), port: 0, storage: "", setting };
        ids.insert(service.to_owned(), fetch(docker, &spec, tell, cancel)?);
    }
    Ok(ids)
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
    tell: Tell,
    cancel: &CancellationToken,
) -> Result<(), ClusterError> {
    let project = Project::new(docker.clone(), BUILD_PROJECT);
    fs::write(&project.file, json!({ "services": services }).to_string()).map_err(ClusterError::temporary)?;
    let still = |elapsed: Duration| tell(&format!("building the nodes' images ({} s so far)", elapsed.as_secs()));
    project.compose(BUILD_LIMIT).args(["build"]).merged().read_telling(&still, cancel).map(drop)
}

/// How long the engine may take to list or to remove images.
const IMAGES_LIMIT: Duration = Duration::from_secs(30);

/// The images that labctl has built out of users' Compose files. None without an engine.
#[must_use]
pub fn built_images() -> BTreeSet<String> {
    // As `image_name` calls them.
    let listed = ["image", "ls", "--format", "{{.Repository}}", "--filter", "reference=labctl-????????-*"];
    let names = Call::new(Programs::default().docker, IMAGES_LIMIT).args(listed).read(&CancellationToken::new());
    names.unwrap_or_default().lines().map(str::to_owned).collect()
}

/// The images that labctl has built from one Compose file.
#[must_use]
pub fn images_built_from(compose_file: &Path) -> BTreeSet<String> {
    let prefix = image_name(compose_file, "");
    built_images().into_iter().filter(|name| name.starts_with(&prefix)).collect()
}

/// Removes images. One that a container uses stays.
pub fn remove_images<'a>(names: impl Iterator<Item = &'a String>) {
    for name in names {
        let remove = Call::new(Programs::default().docker, IMAGES_LIMIT).args(["image", "rm", name]);
        let _ = remove.read(&CancellationToken::new());
    }
}

/// The name of an image of a service: the same each time, so that no build leaves another behind.
fn image_name(file: &Path, service: &str) -> String {
    let file = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let digest = sha256(file.as_os_str().as_encoded_bytes());
    format!("labctl-{}-{}", &digest[..8], service.to_lowercase())
}
