//! A bind mount in the output of `compose config`.

use std::path::PathBuf;

use serde_json::Value;

use labctl_core::paths::resolve;

/// Directories whose contents are not ordinary files.
const KERNEL_FOLDERS: [&str; 3] = ["/dev", "/proc", "/sys"];

pub(super) struct BindMount {
    pub(super) source: PathBuf,
    pub(super) target: String,
    pub(super) is_read_only: bool,
}

impl BindMount {
    /// Reads an entry of a service's `volumes`. Returns `None` for other kinds of mounts.
    pub(super) fn parse(mount: &Value) -> Option<Self> {
        let (source, target, is_read_only) = match mount.as_str() {
            // docker-compose 1.x prints the short syntax, `/source:/target:ro`.
            Some(text) if text.starts_with('/') => {
                let mut parts = text.split(':');
                (parts.next()?, parts.next()?, parts.any(|mode| mode.split(',').any(|option| option == "ro")))
            }
            None if mount["type"] == "bind" => {
                (mount["source"].as_str()?, mount["target"].as_str()?, mount["read_only"] == true)
            }
            _ => return None,
        };
        Some(Self { source: source.replace("$$", "$").into(), target: target.to_owned(), is_read_only })
    }

    /// The source without symbolic links, so that two spellings of one directory get one copy.
    pub(super) fn real_source(&self) -> PathBuf {
        resolve(&self.source).unwrap_or_else(|| self.source.clone())
    }

    /// Whether the source is a file or directory that can be copied.
    pub(super) fn is_ordinary(&self) -> bool {
        let is_kernel = KERNEL_FOLDERS.iter().any(|folder| self.source.starts_with(folder));
        !is_kernel && (self.source.is_dir() || self.source.is_file())
    }

    /// Whether the source must be replaced. The engine would create a missing source, even for a read-only mount.
    pub(super) fn needs_copy(&self) -> bool {
        !self.source.exists() || !self.is_read_only && self.is_ordinary()
    }
}

/// The path in the container of any entry of a service's `volumes`.
pub(super) fn mount_target(mount: &Value) -> Option<&str> {
    match mount.as_str() {
        Some(text) => text.split(':').take(2).last(),
        None => mount["target"].as_str(),
    }
}
