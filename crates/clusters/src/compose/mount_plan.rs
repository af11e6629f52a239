//! Decides which bind mounts of a user's project are copied, and how the copies stay connected.
//!
//! Each source gets its own copy. If one source is inside another, as `./data` is inside `.`, the inner copy is also
//! mounted at its place in the outer one, so that both paths still lead to the same files.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::bind_mount::{BindMount, mount_target};
use super::run_file::escaped;
use super::user::file::ResolvedFile;
use super::user::hosts::words;
use super::user::inputs::entries;
use crate::ClusterError;
use crate::folder::{MAX_COPIED_FILES, MAX_COPIED_MIB};
use labctl_core::collections::CollectBTree as _;
use labctl_core::input::MIB;
use labctl_core::paths::resolve;
use labctl_text::shown_path;

/// A place in a mounted directory at which a service mounts something else, and which does not exist yet.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MountPoint {
    pub(super) source: PathBuf,
    /// Relative to `source`.
    pub(super) path: PathBuf,
    pub(super) is_file: bool,
}

impl ResolvedFile {
    /// The files and directories that runs replace with copies, without symbolic links in their paths.
    ///
    /// # Errors
    /// If they exceed the limits.
    pub(super) fn copied_sources(&self) -> Result<BTreeSet<PathBuf>, ClusterError> {
        let mounts: Vec<BindMount> = self.services().flat_map(|(_, service)| bind_mounts(service)).collect();
        let written: BTreeSet<PathBuf> =
            mounts.iter().filter(|mount| mount.needs_copy()).map(BindMount::real_source).collect_btree();
        let project = self.file.parent().and_then(resolve).unwrap_or_default();
        let mut sources = written.clone();
        for source in mounts.iter().filter(|mount| mount.is_ordinary()).map(BindMount::real_source) {
            let is_written = written.iter().any(|outer| source.starts_with(outer));
            // Compose would create the missing source, and a read-only mount around it would show that.
            let lacks_source = written.iter().any(|inner| inner.starts_with(&source) && !inner.exists());
            if is_written || lacks_source && source.starts_with(&project) && fits(&sources, &source) {
                sources.insert(source);
            }
        }
        // The engine cannot create a mount point in a read-only mount.
        sources.extend(self.missing_mount_points().into_iter().map(|point| point.source));
        check_size(&sources, MAX_COPIED_MIB * MIB, MAX_COPIED_FILES)?;
        Ok(sources)
    }

    /// Mounts each of the `copied` sources wherever a service would see it through the mount of a directory around it.
    pub(super) fn connect_nested_sources(&mut self, copied: &BTreeSet<PathBuf>) {
        for (_, service) in self.services_mut() {
            let mut added = Vec::new();
            // With Docker Desktop, `/` is the root of a virtual machine, which has other directories.
            for outer in bind_mounts(service).into_iter().filter(|outer| outer.source != Path::new("/")) {
                let source = outer.real_source();
                for inner in copied.iter().filter(|inner| inner.exists() || copied.contains(&source)) {
                    let Ok(path) = inner.strip_prefix(&source) else { continue };
                    let target = Path::new(&outer.target).join(escaped(&path.to_string_lossy()));
                    if *inner != source && enclosing_target(service, &target).as_ref() == Some(&outer.target) {
                        added.push(json!({
                            "type": "bind",
                            "source": escaped(&inner.to_string_lossy()),
                            "target": target,
                            "read_only": outer.is_read_only,
                        }));
                    }
                }
            }
            if let Some(mounts) = service.get_mut("volumes").and_then(Value::as_array_mut) {
                mounts.extend(added);
            }
        }
    }

    pub(super) fn missing_mount_points(&self) -> BTreeSet<MountPoint> {
        let mut points = BTreeSet::new();
        for (_, service) in self.services() {
            let mounts = bind_mounts(service);
            for target in targets(service) {
                let enclosing = Path::new(&target).parent().and_then(|parent| enclosing_target(service, parent));
                let Some(outer) = mounts.iter().find(|mount| Some(&mount.target) == enclosing.as_ref()) else {
                    continue;
                };
                let Ok(path) = Path::new(&target).strip_prefix(&outer.target) else { continue };
                let path = PathBuf::from(path.to_string_lossy().replace("$$", "$"));
                if (outer.is_ordinary() || outer.needs_copy()) && outer.source.join(&path).symlink_metadata().is_err() {
                    let inner = mounts.iter().find(|mount| mount.target == target);
                    let is_file = inner.is_some_and(|inner| inner.source.exists() && !inner.source.is_dir());
                    points.insert(MountPoint { source: outer.real_source(), path, is_file });
                }
            }
        }
        points
    }
}

fn bind_mounts(service: &Value) -> Vec<BindMount> {
    entries(&service["volumes"]).filter_map(BindMount::parse).collect()
}

/// The paths in a service's container at which something is mounted.
fn targets(service: &Value) -> Vec<String> {
    let in_memory = words(&service["tmpfs"]);
    let in_memory = in_memory.iter().filter_map(|mount| mount.split(':').next());
    entries(&service["volumes"]).filter_map(mount_target).chain(in_memory).map(str::to_owned).collect()
}

/// The target of the mount that provides a path of the container.
fn enclosing_target(service: &Value, path: &Path) -> Option<String> {
    targets(service).into_iter().filter(|target| path.starts_with(target)).max_by_key(String::len)
}

fn fits(sources: &BTreeSet<PathBuf>, more: &Path) -> bool {
    let mut all = sources.clone();
    all.insert(more.to_owned());
    check_size(&all, MAX_COPIED_MIB * MIB, MAX_COPIED_FILES).is_ok()
}

/// Stops at the first file beyond a limit, so that a huge directory is refused quickly.
fn check_size(sources: &BTreeSet<PathBuf>, max_bytes: u64, max_files: usize) -> Result<(), ClusterError> {
    let (mut bytes, mut files) = (0, 0);
    for source in sources {
        let mut pending = Vec::from_iter(source.canonicalize());
        while let Some(path) = pending.pop() {
            let Ok(metadata) = path.symlink_metadata() else { continue };
            if metadata.is_dir() {
                pending.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
            } else {
                bytes += metadata.len();
            }
            files += 1;
            if bytes > max_bytes || files > max_files {
                return Err(ClusterError::Unusable {
                    found: format!(
                        "with {}, the mounts exceed the limit for copies, {} MiB or {max_files} files",
                        shown_path(source),
                        max_bytes / MIB
                    ),
                    advice:
                        "mount only the directory that the nodes need, or mount it read-only (`:ro`) and create the \
                             directories that are mounted inside it"
                            .to_owned(),
                });
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::user::file::tests::file;
    use super::*;

    #[test]
    fn nested_sources_stay_connected_and_get_their_mount_points() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        let mount = |source: &str, rest: &str| format!("{}:{rest}", root.join(source).display());
        fs::create_dir_all(root.join("shared/out")).unwrap();
        fs::create_dir(root.join("code")).unwrap();
        fs::create_dir(root.join("whole")).unwrap();
        let mut file = file(json!({
            "leader": { "volumes": [mount("code", "/srv:ro"), mount("code/data", "/srv/data"), mount("whole", "/w:ro")] },
            "writer": { "volumes": [mount("shared", "/s")] },
            "hidden": { "volumes": [mount("shared", "/s"), "/s/out"] },
            "reader": { "volumes": [mount("shared/out", "/out:ro")] },
        }));
        let copied = file.copied_sources().unwrap();
        assert_eq!(copied, ["code", "code/data", "shared", "shared/out"].map(|name| root.join(name)).into());
        file.connect_nested_sources(&copied);
        let targets = ["leader", "writer", "hidden"].map(|name| targets(file.service(name).unwrap()).join(" "));
        assert_eq!(targets, ["/srv /srv/data /w", "/s /s/out", "/s /s/out"]);
        let point = MountPoint { source: root.join("code"), path: "data".into(), is_file: false };
        assert_eq!(file.missing_mount_points(), [point].into());
    }

    #[test]
    fn mounts_beyond_a_limit_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("a"), "12345").unwrap();
        for (max_bytes, max_files, fits) in [(5, 2, true), (4, 2, false), (5, 1, false)] {
            assert_eq!(check_size(&[folder.path().to_owned()].into(), max_bytes, max_files).is_ok(), fits);
        }
    }
}
