//! Support for running labctl in a container on the same engine as the nodes. labctl must then join the nodes' networks
//! and translate its file paths to host paths.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::project::Container;
use crate::ClusterError;
use crate::docker::Docker;
use labctl_core::collections::CollectBTree as _;
use labctl_core::platform;

/// The container in which labctl runs.
#[derive(Debug, Clone)]
pub struct OwnContainer {
    id: String,
    mounts: Vec<Mount>,
    /// The node networks that the container has joined.
    joined: BTreeSet<String>,
}

/// A host directory mounted in labctl's container.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Mount {
    /// The host path, which may use another operating system's syntax.
    source: String,
    /// The path inside the container.
    destination: String,
}

impl OwnContainer {
    /// Returns `None` unless labctl runs in a container of this engine.
    pub(super) fn find(docker: &Docker, cancel: &CancellationToken) -> Option<Self> {
        let id = container_id(&platform::read_proc("self/mountinfo").ok()?)?;
        let query = ["inspect", "--type", "container", "--format", "{{json .Mounts}}", &id];
        let output = docker.query().args(query).read(cancel).ok()?;
        Some(Self { mounts: serde_json::from_str(&output).ok()?, id, joined: BTreeSet::new() })
    }

    /// The host path of a file, or `None` if the file is not on a mount.
    pub(super) fn host_path(&self, path: &Path) -> Option<String> {
        self.mounts.iter().find_map(|mount| {
            let rest = path.strip_prefix(&mount.destination).ok()?.to_str()?;
            Some(if rest.is_empty() { mount.source.clone() } else { format!("{}/{rest}", mount.source) })
        })
    }

    /// Replaces the sources of bind mounts in a Compose file with host paths.
    pub(super) fn translate(&self, file: &mut Value) {
        let services = file["services"].as_object_mut().into_iter().flat_map(|services| services.values_mut());
        let volumes = services.filter_map(|service| service.get_mut("volumes")?.as_array_mut()).flatten();
        for volume in volumes.filter(|volume| volume["type"] == "bind") {
            if let Some(host_path) = volume["source"].as_str().and_then(|source| self.host_path(Path::new(source))) {
                volume["source"] = host_path.into();
            }
        }
    }

    /// Joins the containers' networks, and replaces their published addresses with their addresses on those networks.
    pub(super) fn join(
        &mut self,
        docker: &Docker,
        running: &mut BTreeMap<String, Container>,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        if running.is_empty() {
            return Ok(());
        }
        let query = "{{.Id}}{{range $name, $own := .NetworkSettings.Networks}} {{$name}}={{$own.IPAddress}}{{end}}";
        let ids = running.values().map(|container| container.id.clone());
        let output = docker.query().args(["inspect", "--format", query]).args(ids).read(cancel)?;
        let endpoints: BTreeMap<&str, (&str, IpAddr)> = output.lines().filter_map(first_address).collect_btree();
        let networks: BTreeSet<&str> = endpoints.values().map(|(network, _)| *network).collect_btree();
        for network in networks {
            if !self.joined.contains(network) {
                docker.query().args(["network", "connect", network, &self.id]).read(cancel)?;
                self.joined.insert(network.to_owned());
            }
        }
        for container in running.values_mut() {
            if let Some((_, ip)) = endpoints.get(&*container.id) {
                container.addresses.iter_mut().for_each(|(port, address)| *address = (*ip, *port).into());
            }
        }
        Ok(())
    }

    /// Undoes [`Self::join`], because the engine cannot remove a network that is in use.
    pub(super) fn leave(&mut self, docker: &Docker) {
        for network in std::mem::take(&mut self.joined) {
            let call = docker.query().args(["network", "disconnect", &network, &self.id]);
            if let Err(error) = call.read(&CancellationToken::new()) {
                tracing::debug!("cannot leave the network {network}: {error}");
            }
        }
    }
}

/// Extracts the container ID from mountinfo. The engine mounts `containers/ID/hostname` into every container.
fn container_id(mounts: &str) -> Option<String> {
    let folders = mounts.lines().filter_map(|line| line.split_once("/containers/")?.1.split_once("/hostname"));
    let mut ids =
        folders.map(|(id, _)| id).filter(|id| id.len() == 64 && id.bytes().all(|byte| byte.is_ascii_hexdigit()));
    ids.next().map(str::to_owned)
}

/// Parses a line such as `ID lab_default=172.18.0.2` into the container ID, its first network and its address.
fn first_address(line: &str) -> Option<(&str, (&str, IpAddr))> {
    let (id, networks) = line.split_once(' ')?;
    let mut endpoints = networks.split(' ').filter_map(|network| {
        let (name, address) = network.rsplit_once('=')?;
        Some((name, address.parse().ok()?))
    });
    Some((id, endpoints.next()?))
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "tests may panic")]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_container_id_is_read_from_mountinfo() {
        let id = "0123456789abcdef".repeat(4);
        let line = format!("9 8 254:0 /var/lib/docker/containers/{id}/hostname /etc/hostname rw - ext4 /dev/vda rw\n");
        assert_eq!(container_id(&format!("1 2 0:3 / / rw - overlay overlay rw\n{line}")), Some(id));
        assert_eq!(container_id("9 8 254:0 /containers/mine/hostname /etc/hostname rw\n"), None);
    }

    #[test]
    fn the_first_network_with_an_address_is_used() {
        let first_address = first_address("c1 none= lab_default=172.18.0.2 z=172.19.0.2").unwrap();
        assert_eq!(first_address, ("c1", ("lab_default", [172, 18, 0, 2].into())));
    }

    #[test]
    fn mounted_paths_are_translated_to_host_paths() {
        let mount = Mount { source: "C:\\lab".to_owned(), destination: "/lab".to_owned() };
        let inside = OwnContainer { id: String::new(), mounts: vec![mount], joined: BTreeSet::new() };
        let bind = |source: &str| json!({ "type": "bind", "source": source });
        let mut file =
            json!({ "services": { "f1": { "volumes": [bind("/lab/a/b"), bind("/etc/localtime"), bind("/lab")] } } });
        inside.translate(&mut file);
        let expected = json!([bind("C:\\lab/a/b"), bind("/etc/localtime"), bind("C:\\lab")]);
        assert_eq!(file["services"]["f1"]["volumes"], expected);
    }
}
