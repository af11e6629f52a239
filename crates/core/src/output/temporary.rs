//! The temporary files in which new content is prepared. Each is locked while it is in use, so an unlocked one was left by
//! a labctl that was killed.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;

use tempfile::NamedTempFile;

const PREFIX: &str = ".labctl-";
const RANDOM_CHARS: usize = 6;

pub(super) fn create(folder: &Path, mode: u32) -> io::Result<NamedTempFile> {
    // `tempfile_in` would hide the error number, which determines labctl's exit code.
    tempfile::Builder::new().prefix(PREFIX).rand_bytes(RANDOM_CHARS).make_in(folder, |path| create_locked(path, mode))
}

/// `AlreadyExists` makes the caller try another name.
fn create_locked(path: &Path, mode: u32) -> io::Result<File> {
    if !is_temporary(path) {
        return Err(ErrorKind::AlreadyExists.into());
    }
    let file = File::options().write(true).create_new(true).mode(mode).open(path)?;
    // On a file system without locks, `remove_stale_files` removes nothing.
    let _ = file.lock();
    // Another labctl may have removed the file before it was locked.
    if file.metadata()?.nlink() == 0 { Err(ErrorKind::AlreadyExists.into()) } else { Ok(file) }
}

/// A word, as in `.labctl-backup`, is never used, because a user might choose it.
fn is_temporary(path: &Path) -> bool {
    let Some(random) = path.file_name().and_then(|name| name.to_str()?.strip_prefix(PREFIX)) else { return false };
    random.len() == RANDOM_CHARS
        && random.chars().all(|c| c.is_ascii_alphanumeric())
        && !random.chars().all(|c| c.is_ascii_lowercase())
}

/// Removes the temporary files that a killed labctl left in `folder`. Errors are ignored, because a stale file does no harm.
pub fn remove_stale_files(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if is_temporary(&path)
            && entry.file_type().is_ok_and(|kind| kind.is_file())
            && let Ok(file) = File::open(&path)
            && file.try_lock().is_ok()
        {
            let _ = fs::remove_file(&path);
        }
    }
}
