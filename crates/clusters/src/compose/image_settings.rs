//! Reads the settings that the services of a user's project get from their images.

use std::collections::BTreeMap;
use std::path::Path;

use super::user::config::ProjectReader;
use super::user::file::ResolvedFile;
use super::user::images::{BUILD_PROJECT, image_settings, user_file_images};
use super::user::services::Service;
use crate::Isolation;
use crate::{ClusterError, Notify};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeId, ProjectSpec};

impl ProjectReader {
    /// Builds or pulls the images of the services in `nodes`, and sets [`Service::image_settings`] for them.
    ///
    /// # Errors
    /// If the project is invalid, or an image is unavailable.
    pub fn add_images(
        &self,
        file: &Path,
        nodes: &[String],
        services: &mut [Service],
        notify: Notify,
    ) -> Result<(), ClusterError> {
        let Self { docker, cancel } = self;
        let project = ProjectSpec {
            file: file.to_owned(),
            // The roles do not affect the images.
            services: (0..).map(NodeId::Follower).zip(nodes.iter().cloned()).collect_btree(),
            ..ProjectSpec::default()
        };
        let variables = BTreeMap::new();
        let file = ResolvedFile::read(docker, &project, BUILD_PROJECT, &variables, Isolation::Full, cancel)?;
        let images = user_file_images(docker, &file, &variables, notify, cancel)?;
        for service in services.iter_mut().filter(|service| nodes.contains(&service.name)) {
            let Some(image) = images.get(&service.name) else { continue };
            service.image_settings = Some(Box::new(image_settings(docker, &image.id, cancel)?));
        }
        Ok(())
    }
}
