//! Builds or pulls the images of a user's Compose project, without changing the user's own images.
//!
//! Every build gets a name of labctl's, so labctl must itself connect the places that refer to an image of the project.
//! Suppose that the service `base` builds `kv-base`, `leader` builds `kv` with `FROM kv-base`, and the followers have
//! `image: kv:latest`. `plan.rs` finds these references. labctl builds `labctl-DIGEST-base`, and then
//! `labctl-DIGEST-leader` from a copy of the Dockerfile that names the new base (`build_file.rs`). The leader and the
//! followers run that image by its ID.

mod build_file;
mod builder;
mod names;
mod plan;
mod recipe;
mod temporary;

use std::collections::BTreeMap;
use std::fs;

use serde_json::{Map, Value, json};
use tokio_util::sync::CancellationToken;

use self::build_file::BuildFiles;
pub(in crate::compose) use self::builder::BUILD_PROJECT;
pub use self::builder::check_builder;
use self::names::image_name;
pub use self::names::{images_built_from, remove_images};
use self::plan::Plan;
pub use self::temporary::TemporaryImages;
pub(crate) use self::temporary::remove_recorded_images;
use super::config::own_config;
use super::file::ResolvedFile;
use super::hosts::words;
use super::inputs::build_context;
use super::services::Service;
use crate::compose::project::Project;
use crate::compose::pull::{fetch, fetch_for_platform};
use crate::docker::Docker;
use crate::{ClusterError, Notify};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Secrets;
use labctl_core::model::{ImageSource, ImageSpec};
use labctl_text::shown_path;

pub(in crate::compose) struct ServiceImage {
    pub(in crate::compose) id: String,
    /// The image's name, unless the project builds it.
    pub(in crate::compose) external_name: Option<String>,
}

/// Returns the image of each service that runs, and remembers the credentials in those images. `variables` are those
/// with which `file` was resolved.
///
/// # Errors
/// If a build or pull fails. The message ends with the builder's output.
pub(in crate::compose) fn user_file_images(
    docker: &Docker,
    file: &ResolvedFile,
    variables: &BTreeMap<String, String>,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<BTreeMap<String, ServiceImage>, ClusterError> {
    let mut active = file.left_out.clone();
    active.extend(file.services().map(|(name, service)| (name.to_owned(), service.clone())));
    let mut config = own_config(docker, &file.file, variables, cancel)?;
    for (name, service) in &active {
        if config["services"][name].is_null() {
            config["services"][name] = service.clone();
        }
    }
    let plan = Plan::new(&config, active.keys().map(String::as_str).collect_btree());
    let mut sources = BTreeMap::new();
    for (name, _) in file.services() {
        let source = plan.source_of(name, config["services"][name]["image"].as_str());
        sources.insert(name, source.map(|source| plan.first_equal(source)));
    }
    let rounds = plan.rounds(sources.values().flatten().copied().collect())?;
    build_all(docker, file, &plan, &rounds, notify, cancel)?;

    let mut images: BTreeMap<String, ServiceImage> = BTreeMap::new();
    for (name, source) in sources {
        let service: &Value = &config["services"][name];
        let built = source.map(|source| image_name(&file.file, source));
        let Some(image) = built.or_else(|| service["image"].as_str().map(str::to_owned)) else { continue };
        let setting = format!("the service {name} of {}: image", shown_path(&file.file));
        let spec = ImageSpec { image, source: ImageSource::Engine, command: Vec::new(), port: 0, storage: "", setting };
        let id = match (source, service["platform"].as_str()) {
            (None, Some(platform)) => {
                fetch_for_platform(docker, &spec, platform, &image_name(&file.file, name), notify, cancel)?
            }
            _ => fetch(docker, &spec, notify, cancel)?,
        };
        if !images.values().any(|known| known.id == id) {
            Secrets::inherited(&image_settings(docker, &id, cancel)?.environment).remember();
        }
        let external_name = if source.is_none() { Some(spec.image) } else { None };
        images.insert(name.to_owned(), ServiceImage { id, external_name });
    }
    Ok(images)
}

/// The variables, ports and command that a container inherits from an image.
pub(in crate::compose) fn image_settings(
    docker: &Docker,
    id: &str,
    cancel: &CancellationToken,
) -> Result<Service, ClusterError> {
    let config = docker.query().args(["image", "inspect", "--format", "{{json .Config}}", id]).read(cancel)?;
    let config: Value = serde_json::from_str(&config).unwrap_or_default();
    let settings = json!({
        "environment": config["Env"],
        "expose": words(&config["ExposedPorts"]),
        "command": [config["Entrypoint"], config["Cmd"]],
    });
    Ok(Service::new(id, &settings))
}

fn build_all(
    docker: &Docker,
    file: &ResolvedFile,
    plan: &Plan<'_>,
    rounds: &[Vec<String>],
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<(), ClusterError> {
    let mut files = BuildFiles::new(&file.file, docker.folder()).map_err(ClusterError::temporary)?;
    let mut services = Map::new();
    for name in rounds.iter().flatten() {
        services.insert(name.clone(), files.service(plan, name).map_err(ClusterError::temporary)?);
    }
    let contexts =
        services.keys().filter_map(|name| build_context(plan.recipes[name.as_str()].service)).collect_btree();
    let secrets = file.content.get("secrets").cloned().unwrap_or_else(|| json!({}));
    let mut project = Project::new(docker.clone(), BUILD_PROJECT);
    project.environment = file.secret_values.clone();
    let content = json!({ "services": services, "secrets": secrets });
    fs::write(&project.file, content.to_string()).map_err(ClusterError::temporary)?;
    for round in rounds {
        builder::build(&project, round, &contexts, notify, cancel)?;
    }
    Ok(())
}
