//! Keeps the addresses at which a user's nodes reach each other, and finds those that lead to other containers.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use serde_json::{Value, json};

use super::file::{ResolvedFile, network_keys};
use super::hosts::{Address, addresses, host_names, is_generated_name, words};
use super::services::Service;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeSpec, ProjectSpec};

/// Names by which a container reaches the machine that runs it.
const MACHINE_NAMES: [&str; 3] = ["host.docker.internal", "gateway.docker.internal", "host.containers.internal"];

/// The host ports in a service's `ports`.
fn published_ports(service: &Value) -> Vec<u16> {
    let mut ports = Vec::new();
    for port in service["ports"].as_array().into_iter().flatten() {
        // docker-compose 1.x may print the short syntax, `127.0.0.1:80:8000/tcp`.
        let short = port.as_str().and_then(|text| text.rsplit(':').nth(1));
        let published = short.map_or_else(|| port["published"].to_string(), str::to_owned);
        ports.extend(published.trim_matches('"').parse::<u16>());
    }
    ports
}

impl ResolvedFile {
    /// Adds the names of the user's containers as network aliases, because labctl's containers have other names.
    pub(super) fn keep_container_names(&mut self) {
        let used: Vec<Address> =
            self.services().flat_map(|(name, service)| addresses(&Service::new(name, service))).collect();
        let declared: BTreeSet<String> = self.services().flat_map(|(name, one)| host_names(name, one)).collect_btree();
        for (name, service) in self.services_mut().filter(|(_, service)| service["network_mode"].is_null()) {
            let generated = used.iter().map(|address| &address.host);
            let generated = generated.filter(|host| is_generated_name(host, name) && !declared.contains(*host));
            let names: BTreeSet<String> = generated.cloned().chain(words(&service["container_name"])).collect_btree();
            if names.is_empty() {
                continue;
            }
            let mut networks = json!({});
            for key in network_keys(service) {
                let mut network = service["networks"][&key].clone();
                let aliases = words(&network["aliases"]).into_iter().chain(names.clone());
                network["aliases"] = json!(aliases.collect_btree::<BTreeSet<_>>());
                networks[key] = network;
            }
            service["networks"] = networks;
        }
    }

    /// Describes how a node would reach a container that labctl does not start, if its settings show that it would.
    pub(super) fn foreign_container(&self, project: &ProjectSpec, nodes: &[NodeSpec]) -> Option<String> {
        let all = self.services().chain(self.left_out.iter().map(|(name, service)| (name.as_str(), service)));
        let published: Vec<u16> = all.flat_map(|(_, service)| published_ports(service)).collect();
        let own: BTreeSet<String> =
            self.services().flat_map(|(name, service)| host_names(name, service)).collect_btree();
        for spec in nodes {
            let name = project.service(spec.node);
            let settings = self.service(&name)?;
            let mut service = Service::new(&name, settings);
            service.environment.retain(|variable, _| !spec.environment.contains_key(variable));
            let extra_hosts = words(&settings["extra_hosts"]);
            for Address { host, port, is_certain } in addresses(&service) {
                let is_machine = MACHINE_NAMES.contains(&host.as_str())
                    || extra_hosts.iter().any(|entry| entry.split([':', '=']).next() == Some(&host));
                let is_outside = host.parse::<Ipv4Addr>().is_ok_and(|ip| !ip.is_loopback() && !ip.is_unspecified());
                let uses_published = match port {
                    Some(port) => (is_machine || is_outside) && published.contains(&port),
                    // The port is in another variable or in the code.
                    None => is_machine && is_certain && published.len() > 1,
                };
                if uses_published && !own.contains(&host) {
                    let port = port.map(|port| format!(":{port}")).unwrap_or_default();
                    return Some(format!("the service {name} connects to a published port ({host}{port})"));
                }
            }
        }
        for (name, service) in self.services() {
            let joined = service["network_mode"].as_str().and_then(|mode| mode.strip_prefix("container:"));
            if let Some(container) = joined {
                return Some(format!("the service {name} shares the network of the container {container}"));
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::super::file::tests::{file, project};
    use super::*;
    use labctl_core::model::{Lifecycle, NodeId, NodeProgram, Readiness, Text};

    #[test]
    fn container_names_become_aliases_on_every_network() {
        let mut file = file(json!({
            "leader": { "environment": { "PEERS": "http://lab4-b-1:80" } },
            "a": { "container_name": "kv-a", "networks": { "x": null, "y": { "aliases": ["old"] } } },
            "b": {},
        }));
        file.keep_container_names();
        let aliases = |service| file.networks(service, "p").into_iter().map(|network| network.aliases.join(" "));
        assert_eq!(Vec::from_iter(aliases("a")), ["a kv-a", "a kv-a old"]);
        assert_eq!(Vec::from_iter(aliases("b")), ["b lab4-b-1"]);
    }

    #[test]
    fn only_addresses_of_published_ports_are_foreign() {
        for (variable, value, is_foreign) in [
            ("PEERS", "http://host.docker.internal:8001", true),
            ("PEERS", "172.17.0.1:8001", true),
            ("PEERS", "machine:8002", true),
            ("PEER_HOST", "host.docker.internal", true),
            ("PEERS", "http://a:8001,10.0.0.2:8001", false),
            ("LISTEN", "0.0.0.0:8001 http://localhost:8001", false),
            ("TRACES", "http://host.docker.internal:4317", false),
            ("REPLACED", "http://host.docker.internal:8001", false),
        ] {
            let file = file(json!({
                "leader": { "environment": { variable: value }, "extra_hosts": ["machine=host-gateway"] },
                "a": { "ports": [{ "published": "8001" }], "networks": { "x": { "ipv4_address": "10.0.0.2" } } },
                "b": { "ports": ["127.0.0.1:8002:80/tcp"] },
            }));
            let leader = NodeSpec {
                node: NodeId::Leader,
                program: NodeProgram::Labctl,
                arguments: Vec::new(),
                environment: [("REPLACED".to_owned(), Text::new())].into(),
                files: [].into(),
                start_in: None,
                readiness: Readiness::Accepts,
                start_limit: std::time::Duration::ZERO,
                lifecycle: Lifecycle::default(),
            };
            assert_eq!(file.foreign_container(&project(), &[leader]).is_some(), is_foreign, "{value}");
        }
    }
}
