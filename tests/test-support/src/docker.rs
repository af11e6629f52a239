//! Builds test images and finds resources that labctl left on the Docker engine.

use std::path::Path;
use std::process::Command;

use crate::{program, require};

/// Builds an image from installed programs with one of the `scripts/image-from-*` scripts.
pub fn build_image(script: &str, args: &[&str]) {
    require::docker();
    let output = Command::new(program::script(script)).args(args).output().unwrap();
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
}

/// The label of all resources created by a labctl process that ran in `folder`.
pub fn folder_label(folder: &Path) -> String {
    format!("labctl.folder={}", folder.canonicalize().unwrap().display())
}

/// The label of all resources of a Compose project.
pub fn project_label(project: &str) -> String {
    format!("com.docker.compose.project={project}")
}

/// Containers, networks and volumes with this label.
pub fn left(label: &str) -> Vec<String> {
    let listed = [&["ps", "--all"][..], &["network", "ls"], &["volume", "ls"]].map(|subcommand| {
        let filter = format!("label={label}");
        let listed = Command::new("docker").args(subcommand).args(["--quiet", "--filter", &filter]).output().unwrap();
        assert!(listed.status.success(), "{}", String::from_utf8_lossy(&listed.stderr));
        String::from_utf8(listed.stdout).unwrap()
    });
    listed.iter().flat_map(|ids| ids.lines()).map(str::to_owned).collect()
}

/// Asserts that no resource has this label. A network that the engine refuses to remove is exempt, because Docker 20.10
/// sometimes counts a stale endpoint until the daemon restarts.
pub fn assert_nothing_left(label: &str) {
    let mut left = left(label);
    left.retain(|id| {
        let removed = Command::new("docker").args(["network", "rm", id]).output().unwrap();
        !String::from_utf8_lossy(&removed.stderr).contains("has active endpoints")
    });
    assert_eq!(left, Vec::<String>::new(), "{label}");
}
