//! Protects the existing volumes, networks and directories that a user's Compose file refers to.
//!
//! Compose treats a volume or network with a `name:` as part of the project even if it already existed, and `down
//! --volumes` removes it. Each run therefore gets new ones. Those that the user asks to keep are marked `external`,
//! which Compose never removes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};
use tokio_util::sync::CancellationToken;

use crate::ClusterError;
use crate::compose::bind_mount::BindMount;
use crate::docker::Docker;
use labctl_core::model::ProjectSpec;
use labctl_core::paths::resolve;

/// The user's resources that a Compose file refers to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct UserResources {
    /// Volumes and networks that each run replaces with new ones.
    replaced: Vec<String>,
    /// The replaced volumes and networks that exist outside the project, and may have contents that the nodes need.
    pub(super) external: Vec<String>,
    /// The engine's names for the volumes listed in `keep_volumes`.
    volumes: BTreeSet<String>,
    /// The engine's names for the networks listed in `keep_networks`.
    networks: BTreeSet<String>,
    /// Writable bind mounts.
    written: BTreeSet<String>,
    /// Read-only mounts.
    read: BTreeSet<String>,
}

impl UserResources {
    /// Rewrites a file that Compose has resolved as project `name`, so that runs do not modify the user's resources.
    ///
    /// # Errors
    /// If a volume or network that the user wants to keep is unused or has no name.
    pub(super) fn separate(
        content: &mut Map<String, Value>,
        name: &str,
        project: &ProjectSpec,
    ) -> Result<Self, String> {
        let mut found = Self::default();
        for (section, kind, kept) in
            [("volumes", "volume", &project.keep_volumes), ("networks", "network", &project.keep_networks)]
        {
            let mut entries =
                content.remove(section).and_then(|entries| entries.as_object().cloned()).unwrap_or_default();
            if let Some(unused) = kept.iter().find(|key| !entries.contains_key(*key)) {
                return Err(format!("keep_{section} names {unused}, but no service uses a {kind} of that name"));
            }
            for (key, entry) in &mut entries {
                let external_name = name_of_users(entry, &format!("{name}_{key}"));
                if kept.contains(key) {
                    let external_name = external_name.ok_or_else(|| {
                        format!(
                            "keep_{section} names {key}, which has no `name:` in the Compose file; add the name of your {kind}, which `docker {kind} \
                             ls` lists"
                        )
                    })?;
                    *entry = json!({ "external": true, "name": external_name });
                    if kind == "volume" { &mut found.volumes } else { &mut found.networks }.insert(external_name);
                } else if let Some(external_name) = external_name.or_else(|| place_of_data(entry)) {
                    if is_external(entry) {
                        free_addresses(content, key);
                    }
                    if is_external(entry) || place_of_data(entry).is_some() {
                        found.external.push(format!("the {kind} {external_name}"));
                    }
                    *entry = renewed(entry, kind);
                    found.replaced.push(format!("{kind} {key} ({external_name})"));
                }
            }
            content.insert(section.to_owned(), Value::Object(entries));
        }
        let services = content.get_mut("services").and_then(Value::as_object_mut);
        for service in services.into_iter().flat_map(Map::values_mut) {
            found.add_mounts(service);
        }
        Ok(found)
    }

    /// Forgets the mounts that runs replace with copies.
    pub(super) fn exclude_copies(&mut self, copied: &BTreeSet<PathBuf>) {
        for sources in [&mut self.written, &mut self.read] {
            sources.retain(|source| resolve(Path::new(source)).is_none_or(|source| !copied.contains(&source)));
        }
    }

    /// A running container on a kept network that has one of the `names` of the project's services.
    pub(super) fn namesake(
        &self,
        docker: &Docker,
        names: &BTreeSet<String>,
        cancel: &CancellationToken,
    ) -> Result<Option<String>, ClusterError> {
        for network in &self.networks {
            let call = docker.query().args(["ps", "--filter", &format!("network={network}"), "--format"]);
            let listing = call.args([r#"{{.Names}} {{.Label "com.docker.compose.service"}}"#]).read(cancel)?;
            if let Some(name) = listing.split_whitespace().find(|name| names.contains(*name)) {
                return Ok(Some(format!("another container has the name {name} on the network {network}")));
            }
        }
        Ok(None)
    }

    /// Whether all runs use some of the same resources.
    pub(super) fn is_shared(&self) -> bool {
        !self.volumes.is_empty() || !self.networks.is_empty() || !self.written.is_empty()
    }

    /// Records a service's mounts. Volumes borrowed from a container outside the project are made read-only.
    fn add_mounts(&mut self, service: &mut Value) {
        for mount in service["volumes"].as_array().into_iter().flatten().filter_map(BindMount::parse) {
            if mount.is_read_only { &mut self.read } else { &mut self.written }
                .insert(mount.source.display().to_string());
        }
        for source in service.get_mut("volumes_from").and_then(Value::as_array_mut).into_iter().flatten() {
            let container = source.as_str().and_then(|source| source.strip_prefix("container:")?.split(':').next());
            if let Some(container) = container.map(str::to_owned) {
                *source = json!(format!("container:{container}:ro"));
                self.read.insert(format!("the volumes of the container {container}"));
            }
        }
        self.read.retain(|source| !self.written.contains(source));
    }

    /// Notices to show before the first run.
    ///
    /// # Errors
    /// If a container is using a kept volume, because two servers would then write to the same files.
    pub(super) fn notices(
        &self,
        docker: &Docker,
        project: &ProjectSpec,
        cancel: &CancellationToken,
    ) -> Result<Vec<String>, ClusterError> {
        let users_of = |source: &str| {
            let call = docker.query().args(["ps", "--format", "{{.Names}}", "--filter"]);
            let users = call.args([format!("volume={source}")]).read(cancel)?;
            Ok::<_, ClusterError>(users.lines().collect::<Vec<_>>().join(", "))
        };
        let (file, setting) = (project.file.file_name().unwrap_or_default().to_string_lossy(), &project.setting);
        let mut written = Vec::new();
        for volume in &self.volumes {
            let users = users_of(volume)?;
            if !users.is_empty() {
                return Err(ClusterError::Setup(format!(
                    "the volume {volume} (in keep_volumes of {setting}) is in use by the container \
                     {users}: stop that container first"
                )));
            }
            written.push(format!("the volume {volume}"));
        }
        let folder = std::path::absolute(&project.file).unwrap_or_default();
        let shown = |source: &String| match Path::new(source).strip_prefix(folder.parent().unwrap_or(&folder)) {
            Ok(inside) => format!("./{}", inside.display()),
            Err(_) => source.clone(),
        };
        for source in &self.written {
            let users = users_of(source)?;
            let also = if users.is_empty() { users } else { format!(" (as does the container {users})") };
            written.push(shown(source) + &also);
        }
        let read: Vec<String> = self.read.iter().map(shown).collect();
        let uses = [("write to", written), ("read", read)].into_iter().filter(|(_, what)| !what.is_empty());
        let uses: Vec<String> = uses.map(|(verb, what)| format!("{verb} {}", what.join(", "))).collect();
        let used = (!uses.is_empty())
            .then(|| format!("because of the mounts in {file}, each run will {}", uses.join("; and ")));
        let replaced = (!self.replaced.is_empty()).then(|| {
            format!(
                "these volumes and networks stay unchanged, because each run uses temporary replacements: {}; to use \
                 the originals, list them in keep_volumes or keep_networks of {setting}",
                self.replaced.join(", ")
            )
        });
        Ok(used.into_iter().chain(replaced).collect())
    }
}

/// The name of a volume or network, unless it is `in_project`, the name that Compose generates.
fn name_of_users(entry: &Value, in_project: &str) -> Option<String> {
    entry["name"].as_str().filter(|name| *name != in_project).map(str::to_owned)
}

/// The device of a volume whose data is stored outside the engine.
fn place_of_data(entry: &Value) -> Option<String> {
    entry["driver_opts"]["device"].as_str().filter(|_| !is_in_memory(entry)).map(str::to_owned)
}

fn is_external(entry: &Value) -> bool {
    entry["external"] == json!(true)
}

fn is_in_memory(entry: &Value) -> bool {
    entry["driver_opts"]["type"] == json!("tmpfs")
}

/// The definition of a replacement volume or network. The options of an external resource are dropped because they were
/// never applied, and those of a volume because they may point to the user's data.
fn renewed(entry: &Value, kind: &str) -> Value {
    let keeps = |key: &str| if kind == "volume" { key == "driver_opts" && is_in_memory(entry) } else { key != "name" };
    let entries = entry.as_object().into_iter().flatten().filter(|(key, _)| !is_external(entry) && keeps(key));
    Value::Object(entries.map(|(key, value)| (key.clone(), value.clone())).collect())
}

/// Removes static addresses on a replaced network, whose subnet will be different.
fn free_addresses(content: &mut Map<String, Value>, network: &str) {
    let services = content.get_mut("services").and_then(Value::as_object_mut);
    for service in services.into_iter().flat_map(Map::values_mut) {
        let joined = service.get_mut("networks").and_then(|networks| networks.get_mut(network)?.as_object_mut());
        if let Some(joined) = joined {
            joined.retain(|key, _| !["ipv4_address", "ipv6_address", "link_local_ips"].contains(&key.as_str()));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn keeping(volumes: &[&str]) -> ProjectSpec {
        ProjectSpec {
            file: "/home/me/compose.yml".into(),
            services: BTreeMap::new(),
            ports: BTreeMap::new(),
            keep_volumes: volumes.iter().map(|name| (*name).to_owned()).collect(),
            keep_networks: BTreeSet::new(),
            setting: "compose".to_owned(),
        }
    }

    /// The output of Compose 2 for project `p`, with additional mounts in the syntax of docker-compose 1.x.
    fn file() -> Map<String, Value> {
        let volumes = json!({
            "own": { "name": "p_own" }, "named": { "name": "company-data" },
            "external": { "name": "real", "external": true, "driver_opts": { "x": "y" } },
            "disk": { "name": "p_disk", "driver_opts": { "type": "nfs", "device": "server:/data" } },
            "memory": { "name": "fast", "driver_opts": { "type": "tmpfs", "device": "tmpfs" } },
        });
        let networks = json!({
            "lab": { "name": "company-net", "ipam": { "config": [{ "subnet": "10.0.0.0/24" }] } },
            "web": { "name": "web", "external": true }, "default": { "name": "p_default" },
        });
        let joined =
            json!({ "lab": { "ipv4_address": "10.0.0.9" }, "web": { "ipv4_address": "10.1.0.9", "aliases": ["x"] } });
        let services = json!({ "a": {
            "networks": joined,
            "volumes": [
                { "type": "volume", "source": "named", "target": "/a" }, { "type": "bind", "source": "/srv", "target": "/b" },
                { "type": "bind", "source": "/etc/x", "target": "/c", "read_only": true },
                "/old:/d:rw", "/old/read:/e:ro,z", "named:/f:rw", "/anonymous",
            ],
            "volumes_from": ["container:db:rw", "b:ro"],
        } });
        let content = json!({ "services": services, "volumes": volumes, "networks": networks });
        content.as_object().unwrap().clone()
    }

    #[test]
    fn existing_volumes_and_networks_are_replaced() {
        let mut content = file();
        let found = UserResources::separate(&mut content, "p", &keeping(&["external"])).unwrap();
        let volumes = json!({
            "own": { "name": "p_own" }, "named": {}, "external": { "name": "real", "external": true }, "disk": {},
            "memory": { "driver_opts": { "type": "tmpfs", "device": "tmpfs" } },
        });
        assert_eq!(content["volumes"], volumes);
        let subnet = json!({ "ipam": { "config": [{ "subnet": "10.0.0.0/24" }] } });
        assert_eq!(content["networks"], json!({ "lab": subnet, "web": {}, "default": { "name": "p_default" } }));
        let joined = json!({ "lab": { "ipv4_address": "10.0.0.9" }, "web": { "aliases": ["x"] } });
        assert_eq!(content["services"]["a"]["networks"], joined);
        assert_eq!(content["services"]["a"]["volumes_from"], json!(["container:db:ro", "b:ro"]));
        let replaced = [
            "volume disk (server:/data)",
            "volume memory (fast)",
            "volume named (company-data)",
            "network lab (company-net)",
            "network web (web)",
        ];
        assert_eq!(found.replaced, replaced);
        assert_eq!(Vec::from_iter(found.volumes), ["real"]);
        assert_eq!(Vec::from_iter(found.written), ["/old", "/srv"]);
        assert_eq!(Vec::from_iter(found.read), ["/etc/x", "/old/read", "the volumes of the container db"]);
    }

    #[test]
    fn a_kept_volume_must_be_used_and_named() {
        let refused = |name| UserResources::separate(&mut file(), "p", &keeping(&[name])).unwrap_err();
        assert_eq!(refused("nmaed"), "keep_volumes names nmaed, but no service uses a volume of that name");
        assert_eq!(
            refused("own"),
            "keep_volumes names own, which has no `name:` in the Compose file; add the name of your volume, which `docker volume ls` lists"
        );
    }
}
