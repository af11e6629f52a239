//! The engine and images that all clusters of one labctl process share. Images are built or pulled here.

use std::collections::BTreeMap;
use std::env;
use std::path::PathBuf;

use tokio_util::sync::CancellationToken;

use super::inside::OwnContainer;
use super::own_image::OwnImage;
use super::pull::fetch;
use super::user;
use super::user::file::ResolvedFile;
use super::user::images::{BUILD_PROJECT, user_file_images};
use crate::docker::{Docker, Programs};
use crate::{ClusterError, Notify};
use crate::{Isolation, Omissions};
use labctl_core::model::{ContainerSpec, ImageSource, NodeId, NodeSpec, ProjectSpec};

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
    /// See [`crate::Backend::external_images`].
    pub external_images: BTreeMap<String, String>,
    pub own_image: OwnImage,
    /// The container in which labctl itself runs, if any.
    pub inside: Option<OwnContainer>,
    /// Why `auto` chose this backend. `None` if the user selected it.
    pub reason: Option<String>,
    /// Which services of a user's project start.
    pub isolation: Isolation,
    /// See [`crate::Backend::omissions`].
    pub omissions: Option<Omissions>,
    /// See [`crate::Backend::only_one_at_a_time`].
    pub shared_resource: Option<&'static str>,
}

impl Deployment {
    /// Pulls or builds the images that the nodes need. labnode runs from `own_image`. `nodes` can be those of any W.
    pub fn prepare(
        docker: Docker,
        containers: ContainerSpec,
        nodes: &[NodeSpec],
        own_image: OwnImage,
        isolation: Isolation,
        notify: Notify,
        cancel: &CancellationToken,
    ) -> Result<Self, ClusterError> {
        let folder = current_folder()?;
        let inside = OwnContainer::find(&docker, cancel);
        let mut user_images = BTreeMap::new();
        let mut external_images = BTreeMap::new();
        let mut omissions = None;
        let mut shared_resource = None;
        let image = match &containers {
            ContainerSpec::Image(image) if image.source == ImageSource::Labctl => {
                own_image.get(&docker, notify, cancel)?.id
            }
            ContainerSpec::Image(image) => {
                let id = fetch(&docker, image, notify, cancel)?;
                external_images.insert(image.image.clone(), id.clone());
                id
            }
            ContainerSpec::Project(project) => {
                let variables = user::run::variables(project, nodes, None);
                let mut file = ResolvedFile::read(&docker, project, BUILD_PROJECT, &variables, isolation, cancel)?;
                if let Some(container) = &inside {
                    file.check_build_contexts(container)?;
                }
                file.review(&docker, project, nodes, isolation, cancel)?.iter().for_each(|line| notify(line));
                for (service, image) in user_file_images(&docker, &file, &variables, notify, cancel)? {
                    if let Some(name) = image.external_name
                        && project.services.values().any(|node| *node == service)
                    {
                        external_images.insert(name, image.id.clone());
                    }
                    user_images.insert(service, image.id);
                }
                if isolation == Isolation::Full {
                    omissions = file.omissions();
                    shared_resource = file.shared_resource();
                } else {
                    // A user's Compose file may use names or ports that are unique per machine.
                    shared_resource = Some("the nodes are services of one Compose file");
                }
                user_images.get(&project.service(NodeId::Leader)).cloned().unwrap_or_default()
            }
        };
        Ok(Self {
            docker,
            folder,
            containers,
            image,
            user_images,
            external_images,
            own_image,
            inside,
            reason: None,
            isolation,
            omissions,
            shared_resource,
        })
    }
}

/// Whether the project itself is at fault: its file is missing, Compose rejects it, or it lacks a node's service.
pub fn is_invalid_project(project: &ProjectSpec, nodes: &[NodeSpec]) -> bool {
    let never = CancellationToken::new();
    let Ok(docker) = Docker::with_engine(Programs::default(), String::new(), &never) else { return false };
    let variables = user::run::variables(project, nodes, None);
    let read = ResolvedFile::read(&docker, project, BUILD_PROJECT, &variables, Isolation::Partial, &never);
    matches!(read, Err(ClusterError::Setup(_) | ClusterError::Utf16(_)))
}

pub(super) fn current_folder() -> Result<PathBuf, ClusterError> {
    let current = env::current_dir();
    current.map_err(|error| ClusterError::Setup(format!("cannot determine the working directory: {error}")))
}
