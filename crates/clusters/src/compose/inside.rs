//! labctl in a container itself, on whose engine the nodes run: it joins their networks, and its files are elsewhere to the engine.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::project::Container;
use crate::ClusterError;
use crate::docker::Docker;
use labctl_core::platform;

/// The container in which labctl runs.
#[derive(Debug, Clone)]
pub struct Inside {
    id: String,
    mounts: Vec<Mount>,
    /// The networks of the nodes that it has joined.
    joined: BTreeSet<String>,
}

/// A folder of the host in that container.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Mount {
    /// Its path for the engine, which may be one of another system.
    source: String,
    /// Its path for labctl.
    destination: String,
}

impl Inside {
    /// `None` where labctl runs in no container, or in one of another engine.
    pub(super) fn find(docker: &Docker, cancel: &CancellationToken) -> Option<Self> {
        let id = container_id(&platform::read_proc("self/mountinfo").ok()?)?;
        let question = ["inspect", "--type", "container", "--format", "{{json .Mounts}}", &id];
        let told = docker.question().args(question).read(cancel).ok()?;
        Some(Self { mounts: serde_json::from_str(&told).ok()?, id, joined: BTreeSet::new() })
    }

    /// The path of a file of labctl's for the engine. `None` if the engine cannot see it.
    pub(super) fn outside(&self, path: &Path) -> Option<String> {
        self.mounts.iter().find_map(|mount| {
            let rest = path.strip_prefix(&mount.destination).ok()?.to_str()?;
            Some(if rest.is_empty() { mount.source.clone() } else { format!("{}/{rest}", mount.source) })
        })
    }

    /// Names the files that services of a Compose file share with the host as the engine knows them.
    pub(super) fn translate(&self, file: &mut Value) {
        let services = file["services"].as_object_mut().into_iter().flat_map(|services| services.values_mut());
        let volumes = services.filter_map(|service| service.get_mut("volumes")?.as_array_mut()).flatten();
        for volume in volumes.filter(|volume| volume["type"] == "bind") {
            if let Some(outside) = volume["source"].as_str().and_then(|source| self.outside(Path::new(source))) {
                volume["source"] = outside.into();
            }
        }
    }

    /// Joins the networks of these containers, and notes where labctl reaches them there.
    pub(super) fn join(
        &mut self,
        docker: &Docker,
        running: &mut BTreeMap<String, Container>,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        if running.is_empty() {
            return Ok(());
        }
        let question = "{{.Id}}{{range $name, $own := .NetworkSettings.Networks}} {{$name}}={{$own.IPAddress}}{{end}}";
        let ids = running.values().map(|container| container.id.clone());
        let told = docker.question().args(["inspect", "--format", question]).args(ids).read(cancel)?;
        let places: BTreeMap<&str, (&str, IpAddr)> = told.lines().filter_map(place).collect();
        let networks: BTreeSet<&str> = places.values().map(|(network, _)| *network).collect();
        for network in networks {
            if !self.joined.contains(network) {
                docker.question().args(["network", "connect", network, &self.id]).read(cancel)?;
                self.joined.insert(network.to_owned());
            }
        }
        for container in running.values_mut() {
            if let Some((_, ip)) = places.get(&*container.id) {
                container.addresses.iter_mut().for_each(|(port, address)| *address = (*ip, *port).into());
            }
        }
        Ok(())
    }

    /// Leaves the networks that [`Self::join`] has joined: the engine removes none that is in use.
    pub(super) fn leave(&mut self, docker: &Docker) {
        for network in std::mem::take(&mut self.joined) {
            let call = docker.question().args(["network", "disconnect", &network, &self.id]);
            if let Err(error) = call.read(&CancellationToken::new()) {
                tracing::debug!("cannot leave the network {network}: {error}");
            }
        }
    }
}

/// The id of the container in whose mounts a file of the engine's is, which gives each container its host's name.
fn container_id(mounts: &str) -> Option<String> {
    let folders = mounts.lines().filter_map(|line| line.split_once("/containers/")?.1.split_once("/hostname"));
    let mut ids =
        folders.map(|(id, _)| id).filter(|id| id.len() == 64 && id.bytes().all(|byte| byte.is_ascii_hexdigit()));
    ids.next().map(str::to_owned)
}

/// The container of a line such as `ID lab_default=172.18.0.2`, its first network, and its address there.
fn place(line: &str) -> Option<(&str, (&str, IpAddr))> {
    let (id, networks) = line.split_once(' ')?;
    let mut places = networks.split(' ').filter_map(|network| {
        let (name, address) = network.rsplit_once('=')?;
        Some((name, address.parse().ok()?))
    });
    Some((id, places.next()?))
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_own_container_is_told_by_its_mounts() {
        let id = "0123456789abcdef".repeat(4);
        let line = format!("9 8 254:0 /var/lib/docker/containers/{id}/hostname /etc/hostname rw - ext4 /dev/vda rw\n");
        assert_eq!(container_id(&format!("1 2 0:3 / / rw - overlay overlay rw\n{line}")), Some(id));
        assert_eq!(container_id("9 8 254:0 /containers/mine/hostname /etc/hostname rw\n"), None);
    }

    #[test]
    fn a_containers_place_is_its_first_network_with_an_address() {
        let place = place("c1 none= lab_default=172.18.0.2 z=172.19.0.2").unwrap();
        assert_eq!(place, ("c1", ("lab_default", [172, 18, 0, 2].into())));
    }

    #[test]
    fn files_below_a_mount_are_named_as_the_engine_knows_them() {
        let mount = Mount { source: "C:\\lab".to_owned(), destination: "/lab".to_owned() };
        let inside = Inside { id: String::new(), mounts: vec![mount], joined: BTreeSet::new() };
        let bind = |source: &str| json!({ "type": "bind", "source": source });
        let mut file =
            json!({ "services": { "f1": { "volumes": [bind("/lab/a/b"), bind("/etc/localtime"), bind("/lab")] } } });
        inside.translate(&mut file);
        let expected = json!([bind("C:\\lab/a/b"), bind("/etc/localtime"), bind("C:\\lab")]);
        assert_eq!(file["services"]["f1"]["volumes"], expected);
    }
}
