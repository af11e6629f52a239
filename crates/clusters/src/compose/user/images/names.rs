//! The names of images: those that labctl gives, and the spellings of a user's.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::docker::{Call, Programs};
use crate::host::Host;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::sha256;

const IMAGES_LIMIT: Duration = Duration::from_secs(30);

/// The images that labctl has built from users' Compose files. Empty if no engine responds.
pub(crate) fn built_images() -> BTreeSet<String> {
    // The pattern matches the names from `image_name`.
    let listed = ["image", "ls", "--format", "{{.Repository}}", "--filter", "reference=labctl-????????-*"];
    let names = Call::new(Programs::default().docker, IMAGES_LIMIT).args(listed).read(&CancellationToken::new());
    names.unwrap_or_default().lines().map(str::to_owned).collect_btree()
}

/// The images that labctl has built from one Compose file.
pub fn images_built_from(compose_file: &Path) -> BTreeSet<String> {
    let prefix = prefix(compose_file);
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
pub(super) fn image_name(file: &Path, service: &str) -> String {
    let mut name = service.to_lowercase();
    // A service may be called `_base`, but an image's name has letters or digits on both sides of a separator.
    if name.replace("--", "-").replace("__", "_").split(['-', '_', '.']).any(str::is_empty) {
        name = sha256(service.as_bytes())[..8].to_owned();
    }
    prefix(file) + &name
}

pub(super) fn prefix(file: &Path) -> String {
    let file = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let mut identity = file.as_os_str().as_encoded_bytes().to_vec();
    // In labctl's image, every project has the same path.
    if Host::this() == Host::Image
        && let Ok(folder) = file.with_file_name(".").metadata()
    {
        identity.extend(folder.ino().to_le_bytes());
    }
    let digest = sha256(&identity);
    format!("labctl-{}-", &digest[..8])
}

/// The shortest spelling of a name, so that `kv` and `docker.io/library/kv:latest` are equal.
pub(super) fn shortest(image: &str) -> &str {
    let image = ["docker.io/", "index.docker.io/"].iter().find_map(|hub| image.strip_prefix(hub)).unwrap_or(image);
    let image = image.strip_prefix("library/").filter(|rest| !rest.contains('/')).unwrap_or(image);
    image.strip_suffix(":latest").unwrap_or(image)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_service_gets_a_valid_image_name() {
        let file = Path::new("compose.yml");
        assert_eq!(image_name(file, "KV_follower-1"), prefix(file) + "kv_follower-1");
        for service in ["_base", "base.", "a-_b"] {
            assert!(image_name(file, service).chars().all(|c| c == '-' || c.is_ascii_alphanumeric()), "{service}");
        }
    }
}
