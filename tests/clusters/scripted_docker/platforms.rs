//! The pull of an image for a service that has a `platform`.

use std::fs;

use labctl_clusters::{Deployment, Isolation, OwnImage};
use labctl_core::model::ContainerSpec;
use labctl_test_support::fake_docker::Fake;
use tokio_util::sync::CancellationToken;

use super::ENGINE;
use crate::docker::user_project::project;

/// An amd64 engine. The file `id` has the ID of its image `store`, if there is one.
const IMAGES: &str = r#"
case "$*" in
    *Server.Arch*) echo amd64; exit ;;
    *" config") echo "services: {main: {image: store, platform: linux/$(cat "$here/wanted")}, copy-1: {}, copy-2: {}}" ;;
    *Architecture*) echo amd64 ;;
    "image inspect "*) cat "$here/id" || { echo 'No such image' >&2; exit 1; } ;;
    "pull "*) echo new >"$here/id" ;;
esac
"#;

#[test]
fn an_image_for_another_platform_does_not_keep_the_users_name() {
    for (wanted, present, image, expected) in [
        ("amd64", Some("old"), "old", ""),
        ("amd64", None, "new", "pull --quiet --platform linux/amd64 store"),
        ("arm64", None, "new", "pull --quiet --platform linux/arm64 store; tag new; image rm store"),
        ("arm64", Some("old"), "new", "pull --quiet --platform linux/arm64 store; tag new; tag old store"),
    ] {
        let fake = Fake::new(&[IMAGES, ENGINE]);
        fs::write(fake.path("compose.yml"), "").unwrap();
        fs::write(fake.path("wanted"), wanted).unwrap();
        if let Some(id) = present {
            fs::write(fake.path("id"), id).unwrap();
        }
        let (containers, never) = (ContainerSpec::Project(project(&fake.path(""))), CancellationToken::new());
        let prepared = Deployment::prepare(
            fake.docker(),
            containers,
            &[],
            OwnImage::default(),
            Isolation::Partial,
            &|_| {},
            &never,
        );
        assert_eq!(prepared.unwrap().image, image);
        let calls = fake.calls("?");
        let calls = calls.iter().filter_map(|call| call.strip_prefix("docker ")?.split(" labctl-").next());
        let changes = calls.filter(|call| ["pull", "tag", "image rm"].iter().any(|verb| call.starts_with(verb)));
        assert_eq!(Vec::from_iter(changes).join("; "), expected);
    }
}
