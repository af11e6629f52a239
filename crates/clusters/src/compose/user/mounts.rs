//! Replaces the writable bind mounts of a user's project with copies, so that the nodes cannot modify the originals.
//!
//! Directories are copied to volumes, because files that a container creates on the host may belong to root, and labctl
//! could then not remove them.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown, symlink};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::process::geteuid;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::file::ResolvedFile;
use crate::ClusterError;
use crate::compose::bind_mount::BindMount;
use crate::compose::mount_plan::MountPoint;
use crate::compose::project::Project;
use crate::compose::run_file::escaped;
use crate::folder::OwnedFolder;
use crate::host::Host;
use labctl_text::shown_path;

const COPY_LIMIT: Duration = Duration::from_mins(5);

/// A service that mounts all copies, so that they can be filled. It is created, but never started.
const COPIER: &str = "labctl-copier";

/// A directory to copy into a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::compose) struct MountCopy {
    source: PathBuf,
    /// The volume, which the [`COPIER`] mounts at `/NAME`.
    name: String,
    mount_points: Vec<MountPoint>,
}

impl ResolvedFile {
    /// Makes the services mount copies. Single files are copied to `files` now, and directories by [`fill`]. The
    /// [`COPIER`] gets the image and the platform of the service `like`.
    pub(in crate::compose) fn replace_mounts(
        &mut self,
        files: &Path,
        like: &str,
        image: &str,
    ) -> Result<Vec<MountCopy>, ClusterError> {
        let mut copies = Vec::new();
        let mut copier_mounts = Vec::new();
        let sources = self.copied_sources()?;
        self.connect_nested_sources(&sources);
        let missing = self.missing_mount_points();
        for (index, source) in sources.into_iter().enumerate() {
            let name = format!("labctl-copy-{index}");
            let replacement = if source.is_file() {
                let copy = files.join(&name);
                copy_file(&source, &copy)?;
                json!({ "type": "bind", "source": escaped(&copy.to_string_lossy()) })
            } else {
                self.content.entry("volumes").or_insert(Value::Null)[&name] = json!({});
                json!({ "type": "volume", "source": name, "volume": { "nocopy": true } })
            };
            self.replace_source(&source, &replacement);
            let mount_points: Vec<MountPoint> =
                missing.iter().filter(|point| point.source == source).cloned().collect();
            if source.is_dir() || !source.exists() && (!mount_points.is_empty() || ignores_owners(&source)) {
                let mut mount = replacement;
                mount["target"] = json!(format!("/{name}"));
                copier_mounts.push(mount);
                copies.push(MountCopy { source, name, mount_points });
            }
        }
        if !copies.is_empty() {
            let mut copier =
                json!({ "image": image, "command": ["none"], "network_mode": "none", "volumes": copier_mounts });
            if let Some(platform) = self.service(like).and_then(|service| service.get("platform")) {
                copier["platform"] = platform.clone();
            }
            self.content["services"][COPIER] = copier;
        }
        Ok(copies)
    }

    /// Read-only mounts are replaced too, so that a service still sees what another one writes.
    fn replace_source(&mut self, source: &Path, replacement: &Value) {
        for mount in self.services_mut().filter_map(|(_, service)| service.get_mut("volumes")?.as_array_mut()).flatten()
        {
            if let Some(original) = BindMount::parse(mount).filter(|original| original.real_source() == source) {
                *mount = replacement.clone();
                mount["target"] = original.target.into();
                mount["read_only"] = original.is_read_only.into();
            }
        }
    }
}

fn unreadable(source: &Path, error: &io::Error) -> ClusterError {
    ClusterError::Unusable {
        found: format!("cannot copy the mount {}: {error}", shown_path(source)),
        advice: "make it readable, or mount it read-only (`:ro`)".to_owned(),
    }
}

fn copy_file(source: &Path, copy: &Path) -> Result<(), ClusterError> {
    let original =
        fs::copy(source, copy).and_then(|_| source.metadata()).map_err(|error| unreadable(source, &error))?;
    // Only root can give a file away. Other users usually own the original anyway.
    let _ = chown(copy, Some(original.uid()), Some(original.gid()));
    if ignores_owners(source) {
        allow_writes(copy, &original).map_err(ClusterError::temporary)?;
    }
    Ok(())
}

/// Copies a directory so that any user can write to it. `docker cp --archive` would give the files to the container's user
/// instead, but many engines cannot look that user up.
fn copy_writable(source: &Path, copy: &Path) -> io::Result<()> {
    let original = source.symlink_metadata()?;
    if original.is_symlink() {
        return symlink(fs::read_link(source)?, copy);
    } else if original.is_dir() {
        fs::create_dir(copy)?;
        for entry in fs::read_dir(source)? {
            let name = entry?.file_name();
            copy_writable(&source.join(&name), &copy.join(&name))?;
        }
    } else if original.is_file() {
        fs::copy(source, copy)?;
    } else {
        return Ok(());
    }
    allow_writes(copy, &original)
}

fn allow_writes(copy: &Path, original: &fs::Metadata) -> io::Result<()> {
    let is_executable = original.mode() & 0o100 != 0;
    fs::set_permissions(copy, fs::Permissions::from_mode(if is_executable { 0o777 } else { 0o666 }))
}

/// Creates the volumes and copies the directories into them.
pub(in crate::compose) fn fill(
    project: &Project,
    copies: &[MountCopy],
    cancel: &CancellationToken,
) -> Result<(), ClusterError> {
    if copies.is_empty() {
        return Ok(());
    }
    project.compose(COPY_LIMIT).args(["up", "--no-start", "--no-build", COPIER]).read(cancel)?;
    let copier = project.containers(cancel)?.into_iter().find(|container| container.service == COPIER);
    let copier = copier.ok_or_else(|| ClusterError::Setup(format!("no container found for {COPIER}")))?;
    for MountCopy { source, name, mount_points } in copies {
        // The source comes second, so that its directories keep their modes.
        if !mount_points.is_empty() || !source.exists() {
            let staging = OwnedFolder::new().map_err(ClusterError::temporary)?;
            let staged = staging.path().join(name);
            let mode = if ignores_owners(source) { 0o777 } else { 0o755 };
            create_missing(&staged, mount_points, mode).map_err(ClusterError::temporary)?;
            copy_to_root(project, &staged, &copier.id, cancel)?;
        }
        if source.exists() {
            let staging = OwnedFolder::new().map_err(ClusterError::temporary)?;
            let staged = staging.path().join(name);
            if ignores_owners(source) {
                copy_writable(source, &staged).map_err(|error| unreadable(source, &error))?;
            } else {
                symlink(source, &staged).map_err(ClusterError::temporary)?;
            }
            copy_to_root(project, &staged, &copier.id, cancel)?;
        }
    }
    Ok(())
}

/// Creates a directory and its mount points, as the engine would. The nodes may run as any user, so `mode` overrides
/// labctl's umask.
fn create_missing(folder: &Path, points: &[MountPoint], mode: u32) -> io::Result<()> {
    fs::create_dir(folder)?;
    fs::set_permissions(folder, fs::Permissions::from_mode(mode))?;
    for point in points {
        let path = folder.join(&point.path);
        if point.is_file {
            fs::create_dir_all(path.parent().unwrap_or(folder))?;
            fs::write(&path, "")?;
        } else {
            fs::create_dir_all(&path)?;
        }
        for created in path.ancestors().take_while(|created| created.starts_with(folder)) {
            fs::set_permissions(created, fs::Permissions::from_mode(mode))?;
        }
    }
    Ok(())
}

/// Copies a directory, or the one that a link names, to `/NAME`. The engine rejects a link inside it that leads out of the
/// destination, and no link leads out of `/`. `cp` keeps the files' owners and modes, as a bind mount does on Linux.
fn copy_to_root(
    project: &Project,
    staged: &Path,
    container: &str,
    cancel: &CancellationToken,
) -> Result<(), ClusterError> {
    let call = project.docker.client(COPY_LIMIT).args(["cp", "--follow-link"]).args([staged]);
    call.args([format!("{container}:/")]).read(cancel).map(drop)
}

/// Whether any user of a container could write to the original mount, as in Docker Desktop's shared folders. In labctl's
/// image, those folders appear to belong to root, so labctl has remained root.
fn ignores_owners(source: &Path) -> bool {
    match Host::this() {
        Host::MacOs => true,
        Host::Image => geteuid().is_root(),
        Host::Wsl => is_on_windows_drive(source),
        Host::Linux => false,
    }
}

/// WSL mounts the drive `C:` at `/mnt/c`.
fn is_on_windows_drive(path: &Path) -> bool {
    path.strip_prefix("/mnt").is_ok_and(|rest| rest.iter().next().is_some_and(|drive| drive.len() == 1))
}

#[cfg(test)]
mod tests {
    use super::super::file::tests::file;
    use super::*;

    #[test]
    fn writable_files_and_directories_are_replaced_wherever_they_are_mounted() {
        let (project, files) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let path = |name: &str| project.path().join(name).display().to_string();
        fs::create_dir(path("data")).unwrap();
        fs::write(path("store.json"), "mine").unwrap();
        let mut file = file(json!({
            "leader": { "volumes": [path("data") + ":/a", path("store.json") + ":/b", "/dev/null:/c", "named:/d"] },
            "reader": { "volumes": [path("data") + ":/a:ro", path("") + ":/b:ro"] },
        }));
        assert_eq!(file.replace_mounts(files.path(), "leader", "image").unwrap().len(), 1);
        let [leader, reader] = ["leader", "reader"].map(|name| &file.service(name).unwrap()["volumes"]);
        assert_eq!([&leader[0]["source"], &reader[0]["source"]], ["labctl-copy-0"; 2]);
        assert_eq!([&leader[0]["read_only"], &leader[1]["read_only"], &reader[0]["read_only"]], [false, false, true]);
        assert_eq!(leader[1]["source"], files.path().join("labctl-copy-1").to_str().unwrap());
        assert_eq!(fs::read_to_string(files.path().join("labctl-copy-1")).unwrap(), "mine");
        assert_eq!([&leader[2], &leader[3], &reader[1]], ["/dev/null:/c", "named:/d", &(path("") + ":/b:ro")]);
    }

    #[test]
    fn a_missing_source_and_its_mount_points_get_the_mode() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let point = MountPoint { source: PathBuf::new(), path: "a/b".into(), is_file: false };
        create_missing(&path("empty"), &[], 0o777).unwrap();
        create_missing(&path("shared"), std::slice::from_ref(&point), 0o777).unwrap();
        create_missing(&path("linux"), &[point], 0o755).unwrap();
        let modes =
            ["empty", "shared/a", "linux", "linux/a/b"].map(|name| path(name).metadata().unwrap().mode() & 0o777);
        assert_eq!(modes, [0o777, 0o777, 0o755, 0o755]);
        assert_eq!(
            ["/mnt/c/lab", "/mnt/wsl/lab", "/c"].map(|path| is_on_windows_drive(Path::new(path))),
            [true, false, false]
        );
    }

    #[test]
    fn any_user_can_write_to_a_writable_copy_and_links_are_not_followed() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let mode = |name: &str| path(name).metadata().unwrap().mode() & 0o777;
        fs::create_dir_all(path("data/logs")).unwrap();
        fs::write(path("data/logs/a"), "mine").unwrap();
        fs::set_permissions(path("data/logs/a"), fs::Permissions::from_mode(0o600)).unwrap();
        symlink(path("data/logs/a"), path("data/link")).unwrap();
        copy_writable(&path("data"), &path("copy")).unwrap();
        assert_eq!(["copy", "copy/logs", "copy/logs/a", "data/logs/a"].map(mode), [0o777, 0o777, 0o666, 0o600]);
        assert_eq!(fs::read_to_string(path("copy/logs/a")).unwrap(), "mine");
        assert!(path("copy/link").is_symlink());
    }
}
