//! Staging directories for atomic saves, and their cleanup after a crash.

use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::{DataError, entries};

/// Follows the run's name in the name of a staging directory. It distinguishes labctl's directories from a user's
/// hidden copies, such as `.W3-backup`.
const MARKER: &str = "-labctl-staging-";

/// The suffix of a replaced run's backup on file systems without atomic exchange.
const BACKUP_SUFFIX: &str = ".old";

/// Creates a staging directory next to `path`. It is removed when dropped.
pub(super) fn create_next_to(path: &Path) -> io::Result<TempDir> {
    tempfile::Builder::new()
        .prefix(&format!(".{}{MARKER}", path.file_name().unwrap_or_default().display()))
        .permissions(fs::Permissions::from_mode(0o755))
        .tempdir_in(path.parent().unwrap_or(Path::new(".")))
}

/// The temporary location of the previous run while `staged` replaces it.
pub(super) fn backup_path(staged: &Path) -> PathBuf {
    let mut name = staged.as_os_str().to_owned();
    name.push(BACKUP_SUFFIX);
    name.into()
}

/// Removes unfinished runs in `folder` and restores any backup whose replacement was interrupted. Returns the removed
/// paths. The caller must hold the lock.
pub(super) fn clear(folder: &Path) -> Result<Vec<PathBuf>, DataError> {
    let mut removed = Vec::new();
    for path in entries(folder)?.filter_map(Result::ok).map(|entry| entry.path()) {
        let Some(run) = run_of(&path) else { continue };
        let run = folder.join(run);
        if path.to_string_lossy().ends_with(BACKUP_SUFFIX) && !run.exists() {
            fs::rename(&path, &run).map_err(DataError::io(&path, "restore the previous run"))?;
            continue;
        }
        fs::remove_dir_all(&path).map_err(DataError::io(&path, "remove"))?;
        removed.push(path);
    }
    removed.sort();
    Ok(removed)
}

/// The run that a staging directory belongs to: `W3` for `.W3-labctl-staging-x7Yz12`.
fn run_of(path: &Path) -> Option<&str> {
    let (run, _) = path.file_name()?.to_str()?.strip_prefix('.')?.split_once(MARKER)?;
    let digits = run.strip_prefix('W')?;
    (!digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) && path.is_dir()).then_some(run)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_only_unfinished_runs() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let unfinished = [create_next_to(&path("W12")).unwrap().keep(), create_next_to(&path("W3")).unwrap().keep()];
        let backup = backup_path(&unfinished[1]);
        for name in [".W3-backup", ".W3-abc.old", "W3", ".Wx-labctl-staging-1", "barrier", ".git"] {
            fs::create_dir(path(name)).unwrap();
        }
        fs::create_dir(&backup).unwrap();
        fs::write(path(".W4-labctl-staging-file"), "").unwrap();
        fs::write(unfinished[1].join("writes.csv"), "half").unwrap();
        assert_eq!(clear(folder.path()).unwrap(), [&unfinished[..], &[backup]].concat());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 7);
        assert!(clear(&path("nowhere")).unwrap().is_empty());
    }

    #[test]
    fn preserves_non_utf8_names() {
        use std::os::unix::ffi::OsStrExt as _;
        let staged = Path::new(std::ffi::OsStr::from_bytes(b"x\xff/.W3-abc"));
        assert_eq!(backup_path(staged).as_os_str().as_bytes(), b"x\xff/.W3-abc.old");
    }

    #[test]
    fn restores_the_backup_after_an_interrupted_replacement() {
        let folder = tempfile::tempdir().unwrap();
        let staged = folder.path().join(".W3-labctl-staging-abc");
        fs::create_dir(backup_path(&staged)).unwrap();
        fs::write(backup_path(&staged).join("manifest.json"), "whole").unwrap();
        assert!(clear(folder.path()).unwrap().is_empty());
        assert_eq!(fs::read_to_string(folder.path().join("W3/manifest.json")).unwrap(), "whole");
    }
}
