//! A bind mount in the output of `compose config`.

use std::path::PathBuf;

use serde_json::Value;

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

    /// Whether the source must be replaced. The engine would create a missing source, even for a read-only mount.
    pub(super) fn needs_copy(&self) -> bool {
        let Ok(source) = self.source.metadata() else { return true };
        let is_kernel = KERNEL_FOLDERS.iter().any(|folder| self.source.starts_with(folder));
        !self.is_read_only && !is_kernel && (source.is_dir() || source.is_file())
    }
}
