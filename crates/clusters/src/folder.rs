//! Temporary directories that the next labctl process removes if their owner is killed.

use std::env;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use rustix::process::geteuid;
use tempfile::TempPath;

use super::{Owner, OwnerStatus};
use labctl_core::platform;

const PREFIX: &str = "labctl-";
/// The file extension of an ownership marker.
const MARK: &str = "owner";
/// Removal is retried, because a process that was just killed may still be writing.
const TRIES: u32 = 20;
const PAUSE: Duration = Duration::from_millis(20);

/// The limits for all copies of a user's files in one cluster.
pub(super) const MAX_COPIED_MIB: u64 = 1_024;
pub(super) const MAX_COPIED_FILES: usize = 100_000;

/// A temporary directory that is removed on drop.
///
/// Next to it is a marker: a symbolic link whose target identifies the owner. Unlike a file, a link is created
/// atomically with its content. The marker is created before the directory and removed after it.
#[derive(Debug)]
pub struct OwnedFolder {
    path: PathBuf,
    /// Removed after the folder.
    _mark: TempPath,
}

impl OwnedFolder {
    /// Creates a directory with mode 0700 in the system's temporary directory.
    pub fn new() -> io::Result<Self> {
        Self::new_in(&env::temp_dir())
    }

    /// Like [`Self::new`], but inside `place`.
    pub(super) fn new_in(place: &Path) -> io::Result<Self> {
        let (suffix, owner) = (format!(".{MARK}"), Owner::this().to_string());
        let mark =
            tempfile::Builder::new().prefix(PREFIX).suffix(&suffix).make_in(place, |path| symlink(&owner, path))?;
        let mark = mark.into_temp_path();
        let path = mark.with_extension("");
        DirBuilder::new().mode(0o700).create(&path)?;
        Ok(Self { path, _mark: mark })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether the path is such a directory of any labctl process, or its marker.
    pub(super) fn is_one(path: &Path) -> bool {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PREFIX))
            && path.with_extension(MARK).is_symlink()
    }
}

impl Drop for OwnedFolder {
    fn drop(&mut self) {
        if let Err(error) = remove(&self.path) {
            tracing::warn!("cannot remove {}: {error}", self.path.display());
        }
    }
}

/// Removes an [`orphaned`] directory and its marker. Another labctl process may be removing them at the same time.
pub(super) fn remove_orphaned(folder: &Path) -> io::Result<()> {
    remove(folder)?;
    match fs::remove_file(folder.with_added_extension(MARK)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        done => done,
    }
}

/// The current user's directories whose owner is known to have exited. Some may already have been removed.
pub(super) fn orphaned() -> Vec<PathBuf> {
    let places = Vec::from_iter(std::iter::once(env::temp_dir()).chain(platform::memory_dir().map(PathBuf::from)));
    let entries = places.iter().flat_map(fs::read_dir).flatten().flatten();
    let marks = entries.map(|entry| entry.path()).filter(|path| {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        name.starts_with(PREFIX) && path.extension().is_some_and(|extension| extension == MARK)
    });
    let orphaned = marks.filter(|mark| {
        let is_own = fs::symlink_metadata(mark).is_ok_and(|meta| meta.uid() == geteuid().as_raw());
        let owner = fs::read_link(mark).ok().filter(|_| is_own);
        owner.is_some_and(|owner| Owner::from(&*owner.to_string_lossy()).fate() == OwnerStatus::Gone)
    });
    orphaned.map(|mark| mark.with_extension("")).collect()
}

/// Writes a file that a node can read as any user, regardless of the umask. The enclosing directory restricts access.
pub(super) fn write_node_file(path: &Path, contents: &str) -> io::Result<()> {
    fs::write(path, contents)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o644))
}

/// Removes a directory recursively. A missing directory is not an error.
fn remove(folder: &Path) -> io::Result<()> {
    let mut tries = 0;
    loop {
        match fs::remove_dir_all(folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(_) if tries < TRIES => tries += 1,
            done => return done,
        }
        thread::sleep(PAUSE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_orphaned(folder: &Path) -> bool {
        orphaned().iter().any(|orphan| orphan == folder)
    }

    #[test]
    fn drop_removes_the_directory_and_its_marker() {
        let folder = OwnedFolder::new().unwrap();
        let (path, mark) = (folder.path().to_owned(), folder.path().with_extension(MARK));
        fs::create_dir(path.join("a")).unwrap();
        fs::write(path.join("a/b"), "c").unwrap();
        assert_eq!(path.metadata().unwrap().mode() & 0o777, 0o700);
        assert_eq!(fs::read_link(&mark).unwrap().to_str(), Some(&*Owner::this().to_string()));
        assert!(!is_orphaned(&path), "its labctl runs");
        drop(folder);
        assert!(!path.exists() && fs::symlink_metadata(mark).is_err());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn only_orphaned_directories_are_removed() {
        let this = Owner::this().to_string();
        let (_, place) = this.split_once('/').unwrap();
        let base = tempfile::Builder::new().prefix(PREFIX).tempdir().unwrap();
        // Markers must be directly in the temporary directory.
        let marked = |name: &str, owner: &str| {
            let path = PathBuf::from(format!("{}-{name}", base.path().display()));
            symlink(owner, path.with_extension(MARK)).unwrap();
            path
        };
        let gone = marked("gone", &format!("4194304@1/{place}"));
        let elsewhere = marked("elsewhere", "4194304@1/1/elsewhere/other");
        fs::create_dir(&gone).unwrap();
        fs::write(gone.join("file"), "").unwrap();
        assert!(is_orphaned(&gone) && !is_orphaned(&elsewhere));
        remove_orphaned(&gone).unwrap();
        assert!(!gone.exists() && !is_orphaned(&gone));
        // A second process that found the same directory has nothing left to remove.
        remove_orphaned(&gone).unwrap();
        fs::remove_file(elsewhere.with_extension(MARK)).unwrap();
    }

    #[test]
    fn node_files_are_readable_by_other_users() {
        // The umask is shared by all test threads, so start from a file with mode 0600 instead.
        let file = tempfile::NamedTempFile::new().unwrap();
        write_node_file(file.path(), "SELECT 1").unwrap();
        assert_eq!(file.path().metadata().unwrap().mode() & 0o777, 0o644);
    }
}
