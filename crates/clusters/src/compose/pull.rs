//! Finds an image on the engine, or pulls it.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::docker::Docker;
use crate::{ClusterError, Notify};
use labctl_core::model::ImageSpec;

const PULL_LIMIT: Duration = Duration::from_mins(15);
const ID: &str = "{{.Id}}";

/// Returns the ID of an image, `sha256:...`, and pulls the image first if necessary.
///
/// # Errors
/// If the image cannot be pulled. The message suggests alternatives.
pub(super) fn fetch(
    docker: &Docker,
    spec: &ImageSpec,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<String, ClusterError> {
    let pulled_as = Some(spec.pulled_as()).filter(|name| *name != spec.image);
    for image in std::iter::once(&*spec.image).chain(pulled_as) {
        if let Some(id) = inspect(docker, image, ID, cancel)? {
            return Ok(id);
        }
    }
    pull(docker, spec, None, notify, cancel)
}

/// Like [`fetch`], for a service with a `platform` such as `linux/arm64`. If the pull replaces the user's image, or its
/// architecture differs from the engine's, the image is named `own_name` instead, so that other projects do not use it.
pub(super) fn fetch_for_platform(
    docker: &Docker,
    spec: &ImageSpec,
    platform: &str,
    own_name: &str,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<String, ClusterError> {
    let image = &spec.image;
    let previous = inspect(docker, image, ID, cancel)?;
    if let Some(id) = &previous
        && inspect(docker, id, "{{.Architecture}}", cancel)?.is_some_and(|found| is_for(platform, &found))
    {
        return Ok(id.clone());
    }
    let native = docker.query().args(["version", "--format", "{{.Server.Arch}}"]).read(cancel)?;
    let pulled = pull(docker, spec, Some(platform), notify, cancel);
    // An interrupted pull may have finished, so the name is restored in any case.
    let never = CancellationToken::new();
    let current = inspect(docker, image, ID, &never)?;
    if let Some(id) = &current
        && current != previous
        && (previous.is_some() || !is_for(platform, &native))
    {
        docker.query().args(["tag", id, own_name]).read(&never)?;
        let restore = previous.as_ref().map_or(["image", "rm", image], |previous| ["tag", previous, image]);
        docker.query().args(restore).read(&never)?;
    }
    match (pulled, previous) {
        // With the containerd store, an image can contain more platforms than the one that `inspect` shows.
        (Err(ClusterError::Unusable { .. }), Some(id)) => Ok(id),
        (pulled, _) => pulled,
    }
}

fn is_for(platform: &str, architecture: &str) -> bool {
    let platform = platform.replace("x86_64", "amd64").replace("aarch64", "arm64");
    platform == "linux" || platform.split('/').any(|part| part == architecture)
}

/// A field of an image. `None` if the engine does not have the image.
fn inspect(
    docker: &Docker,
    image: &str,
    field: &str,
    cancel: &CancellationToken,
) -> Result<Option<String>, ClusterError> {
    match docker.query().args(["image", "inspect", "--format", field, image]).read(cancel) {
        Err(ClusterError::Failed { stderr, .. }) if is_absent(&stderr) => Ok(None),
        found => found.map(Some),
    }
}

fn pull(
    docker: &Docker,
    spec: &ImageSpec,
    platform: Option<&str>,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<String, ClusterError> {
    let image = spec.pulled_as();
    notify(&format!("pulling the image {image}, which the Docker engine does not have yet"));
    let progress = |elapsed: Duration| notify(&format!("pulling {image} ({} s so far)", elapsed.as_secs()));
    let mut call = docker.client(PULL_LIMIT).args(["pull", "--quiet"]);
    if let Some(platform) = platform {
        call = call.args(["--platform", platform]);
    }
    match call.args([image]).read_with_progress(&progress, cancel) {
        Ok(_) => inspect(docker, image, ID, cancel)?.ok_or_else(|| unobtainable(spec, "it was removed after the pull")),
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
             then set its name ({setting} = \"NAME\")"
        ),
    }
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
