//! Gives one grading at a time access to a set of grade files.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;

use anyhow::ensure;
use labctl_core::data::{DataError, Lock};
use labctl_core::model::sha256;
use labctl_core::output::{is_stream, remove_stale_files, target_of};
use labctl_core::paths::resolve;

use super::{NODE_PLACEHOLDER, OutputFile};

const NAME_DIGITS: usize = 12;

/// The absolute path of each output that is not a stream. Fails if two formats would overwrite each other.
pub(super) fn targets(outputs: &[OutputFile]) -> anyhow::Result<Vec<PathBuf>> {
    let mut formats = BTreeMap::new();
    for output in outputs.iter().filter(|output| !is_stream(output.path())) {
        let (path, format) = (output.path(), output.format.name);
        let target = target_of(path)?;
        let other = formats.insert(resolve(&target).unwrap_or(target), format).unwrap_or(format);
        ensure!(
            other == format,
            "--write: {other} and {format} have the same file, {}; choose another",
            path.display()
        );
    }
    Ok(formats.into_keys().collect())
}

/// Locks all outputs or none. A file is replaced by renaming, so its lock is a separate, hidden file next to it.
pub(super) fn lock(outputs: &[OutputFile]) -> anyhow::Result<Vec<Lock>> {
    let mut locks = Vec::new();
    for target in targets(outputs)? {
        let mut folders = target.ancestors().skip(1);
        let Some(folder) = folders.find(|folder| !folder.to_string_lossy().contains(NODE_PLACEHOLDER)) else {
            continue;
        };
        let name = sha256(target.strip_prefix(folder)?.as_os_str().as_encoded_bytes());
        match Lock::take_temporary(folder, &format!(".labctl-{}.lock", &name[..NAME_DIGITS])) {
            // A file can be writable although its folder is not. No copy can be made there either, so a second grading
            // fails instead of replacing the results of the first.
            Err(DataError::Io { source, .. })
                if matches!(source.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem) => {}
            lock => locks.push(lock?),
        }
        remove_stale_files(folder);
    }
    Ok(locks)
}
