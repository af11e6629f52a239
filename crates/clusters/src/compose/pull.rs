//! Finds an image on the engine, or pulls it.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::docker::Docker;
use crate::{ClusterError, Notify};
use labctl_core::model::ImageSpec;

const PULL_LIMIT: Duration = Duration::from_mins(15);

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
