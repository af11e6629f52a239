//! Converts a run's Compose file to a stack file.
//!
//! A swarm rejects some Compose keys and silently ignores others, so any key that is not listed here is an error.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Map, Value, json};

use super::stack::OWNER_LABEL;
use crate::Owner;
use crate::compose::words;
use labctl_core::collections::CollectBTree as _;

/// Service keys that have the same meaning in a stack.
const KEPT: &str = "cap_add cap_drop command entrypoint environment extra_hosts healthcheck hostname init logging read_only \
                    stdin_open stop_grace_period stop_signal sysctls tty ulimits user working_dir";
/// Service keys that are translated or can safely be dropped.
const REPLACED: &str = "depends_on deploy expose image labels networks ports pull_policy restart tmpfs volumes";
/// The stack's only network.
pub(super) const NETWORK: &str = "default";

/// The inputs to the conversion, other than the Compose file.
pub(super) struct StackPlan<'a> {
    /// Maps image IDs to the references that services use.
    pub(super) images: &'a BTreeMap<String, String>,
    /// Maps service names to machine IDs.
    pub(super) machines: BTreeMap<String, &'a str>,
    /// The machine for services that are not in `machines`.
    pub(super) default_machine: &'a str,
    /// Services whose stop signal must be SIGKILL.
    pub(super) stop_with_sigkill: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub(super) struct StackFile {
    services: Map<String, Value>,
    configs: Map<String, Value>,
    volumes: BTreeSet<String>,
    /// The dependencies of each service. A swarm ignores `depends_on`, so a service with dependencies is deployed with
    /// zero containers (`replicas: 0`), and labctl scales it to one container when its dependencies are up.
    pub(super) needs: BTreeMap<String, Vec<String>>,
}

impl StackFile {
    pub(super) fn from_compose(compose: &Value, plan: &StackPlan<'_>) -> Result<Self, String> {
        let mut file = Self::default();
        for (name, service) in compose["services"].as_object().into_iter().flatten() {
            file.add(name, service, plan)
                .map_err(|what| format!("the service {name} {what}, or use the `compose` backend"))?;
        }
        Ok(file)
    }

    pub(super) fn content(&self) -> Value {
        let labels = json!({ OWNER_LABEL: Owner::this().to_string() });
        let network = json!({ "driver": "overlay", "attachable": true, "internal": true, "labels": labels });
        json!({ "version": "3.8", "services": self.services, "configs": self.configs, "networks": { NETWORK: network } })
    }

    fn add(&mut self, name: &str, compose: &Value, plan: &StackPlan<'_>) -> Result<(), String> {
        // Set the host name, because a node may look up its own name at startup, before the swarm's DNS has an entry
        // for it.
        let mut service = json!({ "hostname": name });
        for (key, value) in compose.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
            let is_in = |keys: &str| keys.split(' ').any(|known| known == key);
            if is_in(KEPT) {
                service[key] = value.clone();
            } else if !is_in(REPLACED) && !key.starts_with("x-") {
                return Err(format!("has `{key}`, which is not supported on a swarm; remove that key"));
            }
        }
        let needs = words(&compose["depends_on"]);
        let machine = plan.machines.get(name).unwrap_or(&plan.default_machine);
        let networks = compose["networks"].as_object().into_iter().flatten();
        let aliases: BTreeSet<String> = networks.flat_map(|(_, network)| words(&network["aliases"])).collect_btree();
        service["image"] = json!(compose["image"].as_str().and_then(|id| plan.images.get(id)));
        service["networks"] = json!({ NETWORK: { "aliases": aliases } });
        service["deploy"] = json!({
            "replicas": u32::from(needs.is_empty()),
            // Resolve the name to the container instead of a load balancer.
            "endpoint_mode": "dnsrr",
            "restart_policy": { "condition": "none" },
            "placement": { "constraints": [format!("node.id=={machine}")] },
            "resources": compose["deploy"].get("resources").unwrap_or(&json!({})),
        });
        if plan.stop_with_sigkill.contains(name) {
            service["stop_signal"] = json!("SIGKILL");
        }
        self.convert_mounts(compose, &mut service)?;
        self.services.insert(name.to_owned(), service);
        self.needs.insert(name.to_owned(), needs);
        Ok(())
    }

    /// Converts bind-mounted files to configs. Volumes become anonymous, so that they are removed with their
    /// containers.
    fn convert_mounts(&mut self, compose: &Value, service: &mut Value) -> Result<(), String> {
        let in_memory = |place: String| json!({ "type": "tmpfs", "target": place.split(':').next() });
        let (mut volumes, mut configs): (Vec<Value>, _) =
            (words(&compose["tmpfs"]).into_iter().map(in_memory).collect(), Vec::new());
        for volume in compose["volumes"].as_array().into_iter().flatten() {
            let (source, target) = match volume.as_str().map(|short| short.split(':').collect::<Vec<_>>()).as_deref() {
                Some(&[source, target, ..]) => (Some(source), Some(target)),
                Some(only) => (None, only.first().copied()),
                None => (volume["source"].as_str(), volume["target"].as_str()),
            };
            match source {
                Some(file) if file.starts_with('/') && Path::new(&file.replace("$$", "$")).is_file() => {
                    let name = format!("file{}", self.configs.len());
                    configs.push(json!({ "source": name, "target": target, "mode": 0o555 }));
                    self.configs.insert(name, json!({ "file": file }));
                }
                Some(folder) if folder.starts_with('/') => {
                    return Err(format!(
                        "mounts {folder}, a local path that the swarm's other machines cannot access; copy its \
                         contents into the service's image"
                    ));
                }
                Some(name) if !self.volumes.insert(name.to_owned()) => {
                    return Err(format!(
                        "shares the volume {name} with another service, but a volume cannot be shared across \
                         machines; give each service a separate volume"
                    ));
                }
                _ => volumes.push(json!({ "type": volume["type"].as_str().unwrap_or("volume"), "target": target })),
            }
        }
        (service["volumes"], service["configs"]) = (volumes.into(), configs.into());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translated(f1: &Value) -> Result<Value, String> {
        let images = &BTreeMap::from([("sha256:1".to_owned(), "there/node:1".to_owned())]);
        let plan = StackPlan {
            images,
            machines: [("f1".to_owned(), "b")].into(),
            default_machine: "a",
            stop_with_sigkill: ["f1".to_owned()].into(),
        };
        let compose = json!({ "services": { "db": { "volumes": ["shared:/db:rw"] }, "f1": f1 } });
        Ok(StackFile::from_compose(&compose, &plan)?.content())
    }

    #[test]
    fn services_have_no_published_ports_persistent_data_or_restarts() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
        let volumes = json!([{ "type": "bind", "source": file, "target": "/conf" }, "own:/data"]);
        let f1 = json!({ "image": "sha256:1", "ports": ["80"], "restart": "always", "depends_on": ["db"], "volumes": volumes });
        let stack = translated(&f1).unwrap();
        let (f1, deploy) = (&stack["services"]["f1"], &stack["services"]["f1"]["deploy"]);
        assert_eq!(json!([f1["image"], f1["ports"], f1["stop_signal"]]), json!(["there/node:1", null, "SIGKILL"]));
        assert_eq!(json!([deploy["replicas"], deploy["restart_policy"]["condition"]]), json!([0, "none"]));
        assert_eq!(deploy["placement"]["constraints"], json!(["node.id==b"]));
        assert_eq!(f1["volumes"], json!([{ "type": "volume", "target": "/data" }]));
        assert_eq!(stack["configs"][f1["configs"][0]["source"].as_str().unwrap()]["file"], file);
    }

    #[test]
    fn unsupported_settings_are_rejected_by_name() {
        for (f1, expected) in [
            (json!({ "security_opt": ["no-new-privileges"] }), "the service f1 has `security_opt`"),
            (json!({ "volumes": ["/:/app"] }), "the service f1 mounts /,"),
            (json!({ "volumes": ["shared:/x"] }), "the service f1 shares the volume shared"),
        ] {
            assert!(translated(&f1).unwrap_err().starts_with(expected), "{f1}");
        }
    }
}
