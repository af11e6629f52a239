//! Brings the images of a run from the manager to the other machines.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::machines::Machines;
use crate::{ClusterError, Docker, Tell};
use labctl_core::config::SwarmSettings;

/// How long it may take to send one image.
const TRANSFER_LIMIT: Duration = Duration::from_mins(15);

/// Fails if images cannot get to some machine.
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
    let id = |engine: &String| {
        docker.question().args(["--host", engine, "info", "--format", "{{.Swarm.NodeID}}"]).read(cancel)
    };
    let reached: Vec<String> = settings.engines.iter().map(id).collect::<Result<_, _>>()?;
    let lacking = machines.all.iter().find(|machine| machine.id != manager && !reached.contains(&machine.id));
    lacking.map_or(Ok(()), |machine| {
        let name = &machine.name;
        Err(ClusterError::Setup(format!(
            "nothing says how images get to the machine {name}; in a table [swarm] of experiments.toml, set registry = \
             \"HOST:PORT\", or engines = [\"ssh://{name}\", ...]"
        )))
    })
}

/// Pushes images to the registry, or loads them on each engine that lacks them. Returns by id what a service calls each.
pub(super) fn distribute(
    docker: &Docker,
    settings: &SwarmSettings,
    ids: &BTreeSet<&String>,
    tell: Tell,
    cancel: &CancellationToken,
) -> Result<BTreeMap<String, String>, ClusterError> {
    let still = |elapsed: Duration| tell(&format!("sending an image to the machines ({} s so far)", elapsed.as_secs()));
    let run = |words: &[&str]| docker.client(TRANSFER_LIMIT).args(words).read_telling(&still, cancel);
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
        // An engine tries to pull any name, but no id.
        Ok(id.to_owned())
    };
    ids.iter().map(|id| Ok(((*id).clone(), send(id)?))).collect()
}
