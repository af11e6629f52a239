//! Replaces the bind mounts of a user's project with copies, so that the nodes cannot modify the project's directory.
//!
//! The copies are volumes, because files that a container creates on the host may belong to root, and labctl could
//! then not remove them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::project::Project;
use super::user_file::ResolvedFile;
use crate::ClusterError;

const COPY_LIMIT: Duration = Duration::from_mins(2);

/// A directory to copy into a volume, through one of the services that mount the volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct MountCopy {
    source: PathBuf,
    service: String,
    target: String,
}

/// The source and target of a bind mount, and whether it is read-only.
fn bind_mount(mount: &Value) -> Option<(PathBuf, String, bool)> {
    let (source, target, is_read_only) = match mount.as_str() {
        // docker-compose 1.x prints the short syntax, `/source:/target:ro`.
        Some(text) => {
            let mut parts = text.split(':');
            (parts.next()?, parts.next()?, parts.any(|mode| mode.split(',').any(|option| option == "ro")))
        }
        None if mount["type"] == "bind" => {
            (mount["source"].as_str()?, mount["target"].as_str()?, mount["read_only"] == true)
        }
        None => return None,
    };
    Some((source.replace("$$", "$").into(), target.to_owned(), is_read_only))
}

impl ResolvedFile {
    /// Replaces each writable directory below the Compose file with a volume, and makes single files read-only.
    pub(super) fn replace_mounts(&mut self) -> Vec<MountCopy> {
        let folder = self.file.parent().unwrap_or(Path::new("/")).to_owned();
        let mut volumes: BTreeMap<PathBuf, (String, MountCopy)> = BTreeMap::new();
        for (service, settings) in self.content.get_mut("services").and_then(Value::as_object_mut).into_iter().flatten()
        {
            for mount in settings.get_mut("volumes").and_then(Value::as_array_mut).into_iter().flatten() {
                let Some((source, target, is_read_only)) = bind_mount(mount) else { continue };
                // The engine would create a missing source, even for a read-only mount.
                if !source.starts_with(&folder) || is_read_only && source.exists() {
                    continue;
                }
                if source.exists() && !source.is_dir() {
                    let source = source.to_string_lossy().replace('$', "$$");
                    *mount = json!({ "type": "bind", "source": source, "target": target, "read_only": true });
                    continue;
                }
                let name = format!("labctl-copy-{}", volumes.len());
                let copy = MountCopy { source: source.clone(), service: service.clone(), target: target.clone() };
                let (name, _) = volumes.entry(source).or_insert((name, copy));
                *mount = json!({ "type": "volume", "source": name, "target": target, "volume": { "nocopy": true } });
            }
        }
        for (name, _) in volumes.values() {
            self.content.entry("volumes").or_insert(Value::Null)[name] = json!({});
        }
        volumes.into_values().map(|(_, copy)| copy).filter(|copy| copy.source.is_dir()).collect()
    }
}

/// Creates the project's containers without starting them, and fills their volumes.
pub(super) fn fill(project: &Project, copies: &[MountCopy], cancel: &CancellationToken) -> Result<(), ClusterError> {
    if copies.is_empty() {
        return Ok(());
    }
    project.compose(COPY_LIMIT).args(["up", "--no-start", "--no-build"]).read(cancel)?;
    let containers = project.containers(cancel)?;
    for MountCopy { source, service, target } in copies {
        let Some(container) = containers.iter().find(|container| container.service == *service) else { continue };
        let call = project.docker.client(COPY_LIMIT).args(["cp", "--archive"]).args([source.join(".")]);
        call.args([format!("{}:{target}", container.id)]).read(cancel)?;
    }
    Ok(())
}
