//! Distributes images from the manager to the other machines.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::machines::Machines;
use crate::{ClusterError, Docker, Notify};
use labctl_core::config::SwarmSettings;

/// The timeout for transferring one image.
const TRANSFER_LIMIT: Duration = Duration::from_mins(15);

/// Checks that images can be delivered to every machine.
pub(super) fn check_route(
    docker: &Docker,
    settings: &SwarmSettings,
    machines: &Machines,
    manager: &str,
    cancel: &CancellationToken,
) -> Result<(), ClusterError> {
    if settings.registry.is_some() {
        return Ok(());
    }
    let id =
        |engine: &String| docker.query().args(["--host", engine, "info", "--format", "{{.Swarm.NodeID}}"]).read(cancel);
    let reached: Vec<String> = settings.engines.iter().map(id).collect::<Result<_, _>>()?;
    let lacking = machines.all.iter().find(|machine| machine.id != manager && !reached.contains(&machine.id));
    lacking.map_or(Ok(()), |machine| {
        let name = &machine.name;
        Err(ClusterError::Setup(format!(
            "cannot deliver images to the machine {name}; in the [swarm] table of experiments.toml, set registry = \
             \"HOST:PORT\", or engines = [\"ssh://{name}\", ...]"
        )))
    })
}

/// Pushes the images to the registry, or loads them into each engine that lacks them. Returns the reference that
/// services must use for each image ID.
pub(super) fn distribute(
    docker: &Docker,
    settings: &SwarmSettings,
    ids: &BTreeSet<&String>,
    notify: Notify,
    cancel: &CancellationToken,
) -> Result<BTreeMap<String, String>, ClusterError> {
    let progress =
        |elapsed: Duration| notify(&format!("sending an image to the machines ({} s so far)", elapsed.as_secs()));
    let run = |arguments: &[&str]| docker.client(TRANSFER_LIMIT).args(arguments).read_with_progress(&progress, cancel);
    let send = |id: &str| {
        if let Some(registry) = &settings.registry {
            let place = registry.rsplit("://").next().unwrap_or(registry).trim_end_matches('/');
            let name = format!("{place}/labctl-node:{:.12}", id.trim_start_matches("sha256:"));
            run(&["tag", id, &name])?;
            return run(&["push", &name]).map(|_| name);
        }
        let archive = docker.file("image.tar").to_string_lossy().into_owned();
        let lacking =
            settings.engines.iter().filter(|engine| run(&["--host", engine, "image", "inspect", id]).is_err());
        for (number, engine) in lacking.enumerate() {
            if number == 0 {
                run(&["save", "--output", &archive, id])?;
            }
            run(&["--host", engine, "load", "--input", &archive])?;
        }
        // Refer to the image by ID: given a name, a Docker engine would try to pull the image.
        Ok(id.to_owned())
    };
    ids.iter().map(|id| Ok(((*id).clone(), send(id)?))).collect()
}
