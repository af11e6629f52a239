//! Support for running labctl in a container on the same engine as the nodes. labctl must then join the nodes' networks
//! and translate its file paths to host paths.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::project::Container;
use crate::docker::Docker;
use crate::host::{Host, docker_run};
use crate::{ClusterError, Owner};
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
    /// The command that runs labctl's image, if this process runs in that image.
    pub fn image_command() -> Option<&'static str> {
        if Host::this() == Host::Image { Some(docker_run!()) } else { None }
    }

    /// Returns `None` unless labctl runs in a container of this engine.
    pub(super) fn find(docker: &Docker, cancel: &CancellationToken) -> Option<Self> {
        let id = container_id(&platform::read_proc("self/mountinfo").ok()?)?;
        let query = ["inspect", "--type", "container", "--format", "{{json .Mounts}}", &id];
        let output = docker.query().args(query).read(cancel).ok()?;
        Some(Self { mounts: serde_json::from_str(&output).ok()?, id, joined: BTreeSet::new() })
    }

    /// This process, in a form that lets a later labctl ask the engine whether it still runs.
    pub(super) fn owner(&self) -> Owner {
        Owner::in_container(&self.id)
    }

    /// The host path of a file, or `None` if the file is not on a mount.
    pub(super) fn host_path(&self, path: &Path) -> Option<String> {
        let containing = self.mounts.iter().filter(|mount| path.starts_with(&mount.destination));
        let mount = containing.max_by_key(|mount| mount.destination.len())?;
        let rest = path.strip_prefix(&mount.destination).ok()?.to_str()?;
        Some(if rest.is_empty() { mount.source.clone() } else { format!("{}/{rest}", mount.source) })
    }

    /// Replaces the paths that the engine mounts for a Compose file with host paths.
    pub(super) fn translate(&self, file: &mut Value) {
        let kernel = platform::read_proc("sys/kernel/osrelease").unwrap_or_default();
        for service in entries(file, "services") {
            let volumes = service.get_mut("volumes").and_then(Value::as_array_mut).into_iter().flatten();
            for volume in volumes.filter(|volume| volume["type"] == "bind") {
                self.translate_path(&mut volume["source"], &kernel);
            }
        }
        for section in ["configs", "secrets"] {
            for path in entries(file, section).filter_map(|entry| entry.get_mut("file")) {
                self.translate_path(path, &kernel);
            }
        }
    }

    fn translate_path(&self, path: &mut Value, kernel: &str) {
        if let Some(on_host) = path.as_str().and_then(|path| self.host_path(Path::new(&path.replace("$$", "$")))) {
            *path = engine_path(&on_host, kernel).replace('$', "$$").into();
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

fn entries<'a>(file: &'a mut Value, section: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    file.get_mut(section).and_then(Value::as_object_mut).into_iter().flat_map(|entries| entries.values_mut())
}

/// Converts a path with a drive letter to its place in Docker Desktop's virtual machine, which runs `kernel`. Docker
/// Desktop reports such paths, but may reject them in a request from a container (docker/for-win#6700).
fn engine_path(on_host: &str, kernel: &str) -> String {
    let Some((drive, rest)) = on_host.split_once(':') else { return on_host.to_owned() };
    if !matches!(drive.as_bytes(), [letter] if letter.is_ascii_alphabetic()) {
        return on_host.to_owned();
    }
    let drives = if kernel.to_lowercase().contains("microsoft") { "/run/desktop/mnt/host" } else { "/host_mnt" };
    format!("{drives}/{}{}", drive.to_lowercase(), rest.replace('\\', "/"))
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

    fn container(mounts: &[(&str, &str)]) -> OwnContainer {
        let mounts = mounts.iter().map(|&(source, target)| Mount { source: source.into(), destination: target.into() });
        OwnContainer { id: String::new(), mounts: mounts.collect(), joined: BTreeSet::new() }
    }

    fn file_with_paths([mounted, config, secret]: [&str; 3]) -> Value {
        let volumes = [mounted, "/etc/localtime", "/labs"].map(|source| json!({ "type": "bind", "source": source }));
        json!({
            "services": { "f1": { "volumes": volumes }, "f2": {} },
            "configs": { "a": { "file": config }, "b": { "content": "/lab" } },
            "secrets": { "a": { "file": secret } },
        })
    }

    #[test]
    fn paths_are_translated_through_the_innermost_mount() {
        let mut file = file_with_paths(["/lab", "/lab/$$a/b", "/lab/keys/c"]);
        container(&[("/home/$me", "/lab"), ("/keys", "/lab/keys")]).translate(&mut file);
        assert_eq!(file, file_with_paths(["/home/$$me", "/home/$$me/$$a/b", "/keys/c"]));
    }

    #[test]
    fn every_spelling_of_docker_desktop_gives_a_path_that_the_engine_accepts() {
        let wsl = "6.6.87.2-microsoft-standard-WSL2";
        let linuxkit = "6.10.14-linuxkit";
        let distribution = "/run/desktop/mnt/host/wsl/docker-desktop-bind-mounts/Ubuntu/abac64";
        for (reported, kernel, expected) in [
            (r"C:\Users\Ștefan M\lab", wsl, "/run/desktop/mnt/host/c/Users/Ștefan M/lab"),
            ("d:/lab", wsl, "/run/desktop/mnt/host/d/lab"),
            (r"C:\Users\me", linuxkit, "/host_mnt/c/Users/me"),
            ("/run/desktop/mnt/host/c/Users/me", wsl, "/run/desktop/mnt/host/c/Users/me"),
            (distribution, wsl, distribution),
            ("/host_mnt/c/Users/me", linuxkit, "/host_mnt/c/Users/me"),
            ("/host_mnt/Users/Ștefan M", linuxkit, "/host_mnt/Users/Ștefan M"),
            ("/Users/me", linuxkit, "/Users/me"),
            (r"/home/a:b\c", wsl, r"/home/a:b\c"),
        ] {
            let mut path = json!("/lab/src/node.py");
            container(&[(reported, "/lab")]).translate_path(&mut path, kernel);
            assert_eq!(path, format!("{expected}/src/node.py"));
        }
    }
}
