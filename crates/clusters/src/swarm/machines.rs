//! Assigns nodes to the machines of a swarm.
//!
//! The swarm's scheduler would place the nodes differently for each W, which would make the runs incomparable.

use std::collections::BTreeMap;
use std::env::consts::ARCH;

use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::{ClusterError, Docker};
use labctl_core::config::SwarmSettings;
use labctl_core::model::{NodeId, Zones};
use labctl_core::programs::shell_word;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Machine {
    pub(super) id: String,
    pub(super) name: String,
    zone: Option<String>,
}

/// The machines that receive nodes, in round-robin order.
#[derive(Debug, Clone)]
pub(super) struct Machines {
    pub(super) all: Vec<Machine>,
    zone_label: String,
}

/// The engine's swarm node ID, or `None` if the engine is not a manager.
pub(super) fn manager_id(docker: &Docker, cancel: &CancellationToken) -> Result<Option<String>, ClusterError> {
    let output =
        docker.query().args(["info", "--format", "{{.Swarm.ControlAvailable}} {{.Swarm.NodeID}}"]).read(cancel)?;
    Ok(output.strip_prefix("true ").map(str::to_owned))
}

impl Machines {
    pub(super) fn find(
        docker: &Docker,
        manager: &str,
        settings: &SwarmSettings,
        cancel: &CancellationToken,
    ) -> Result<Self, ClusterError> {
        let ids = docker.query().args(["node", "ls", "--quiet"]).read(cancel)?;
        let output = docker.query().args(["node", "inspect"]).args(ids.lines()).read(cancel)?;
        let all =
            serde_json::from_str::<Vec<Value>>(&output).map_err(|error| format!("`docker node inspect`: {error}"));
        all.and_then(|all| Self::choose(&all, manager, settings)).map_err(ClusterError::Setup)
    }

    /// Selects the configured machines. The default is every machine that can run this executable, starting with the
    /// manager.
    fn choose(inspected: &[Value], manager: &str, settings: &SwarmSettings) -> Result<Self, String> {
        let is_usable = |node: &&Value| {
            let platform = &node["Description"]["Platform"];
            let is_ready = node["Status"]["State"] == "ready" && node["Spec"]["Availability"] == "active";
            is_ready && platform["OS"] == "linux" && platform["Architecture"] == ARCH
        };
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let machine = |node: &Value| {
            let zone = text(&node["Spec"]["Labels"][&settings.zone_label]);
            Some(Machine { id: text(&node["ID"])?, name: text(&node["Description"]["Hostname"])?, zone })
        };
        let mut all: Vec<Machine> = inspected.iter().filter(is_usable).filter_map(machine).collect();
        all.sort_by_key(|machine| (machine.id != manager, machine.name.clone()));
        let usable = Self { all, zone_label: settings.zone_label.clone() };
        let wanted = format!("ready, active and running Linux on {ARCH}");
        if usable.all.is_empty() {
            return Err(format!("no machine of the swarm is {wanted}; run `docker node ls` to list the machines"));
        }
        let named = |name: &String| {
            let found = usable.all.iter().find(|machine| machine.name == *name).cloned();
            found.ok_or_else(|| {
                format!(
                    "[swarm] machines lists {name:?}, which is not among the machines that are {wanted} ({})",
                    usable.names()
                )
            })
        };
        let all: Vec<Machine> = settings.machines.iter().map(named).collect::<Result<_, _>>()?;
        Ok(if all.is_empty() { usable } else { Self { all, ..usable } })
    }

    pub(super) fn names(&self) -> String {
        self.all.iter().map(|machine| machine.name.as_str()).collect::<Vec<_>>().join(", ")
    }

    /// Assigns nodes to machines round-robin, within each node's zone if zones are configured.
    pub(super) fn place(
        &self,
        nodes: impl Iterator<Item = NodeId>,
        zones: &Zones,
    ) -> Result<BTreeMap<NodeId, Machine>, String> {
        let mut dealt: BTreeMap<Option<&str>, usize> = BTreeMap::new();
        let place = |node| {
            let zone = zones.zone_of(node);
            let turn = *dealt.entry(zone).and_modify(|turn| *turn += 1).or_default();
            let fitting = self.all.iter().filter(|machine| zone.is_none() || machine.zone.as_deref() == zone);
            fitting.cycle().nth(turn).map(|machine| (node, machine.clone())).ok_or_else(|| {
                let (zone, label) = (zone.unwrap_or_default(), &self.zone_label);
                let label = shell_word(&format!("{label}={zone}"));
                let advice =
                    format!("to add a machine to the zone, run `docker node update --label-add {label} MACHINE`");
                format!(
                    "{node} is in zone {zone}, but none of the machines ({}) is in that zone; {advice}",
                    self.names()
                )
            })
        };
        nodes.map(place).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use labctl_core::model::Followers;

    /// The machines of a leader and three followers, in a swarm that `b` manages.
    fn placed(named: &[&str], zones: Value) -> Result<String, String> {
        let node = |(name, state, zone)| {
            let description = json!({ "Hostname": name, "Platform": { "OS": "linux", "Architecture": ARCH } });
            let spec = json!({ "Availability": "active", "Labels": { "zone": zone } });
            json!({ "ID": name, "Status": { "State": state }, "Description": description, "Spec": spec })
        };
        let all =
            [("c", "ready", "west"), ("b", "ready", "east"), ("a", "ready", "west"), ("d", "down", "north")].map(node);
        let settings =
            SwarmSettings { machines: named.iter().map(ToString::to_string).collect(), ..Default::default() };
        let followers = Followers::constant(3);
        let zones =
            serde_json::from_value(zones).map(|zones| Zones::new(zones, followers).unwrap()).unwrap_or_default();
        let placed = Machines::choose(&all, "b", &settings)?.place(NodeId::all(followers), &zones)?;
        Ok(placed.into_values().map(|machine| machine.name).collect())
    }

    #[test]
    fn nodes_are_placed_round_robin_within_their_zones() {
        assert_eq!(placed(&[], Value::Null).unwrap(), "bacb");
        assert_eq!(placed(&["c", "a"], Value::Null).unwrap(), "caca");
        assert_eq!(placed(&[], json!({ "west": ["leader", "f1", "f3"], "east": ["f2"] })).unwrap(), "acba");
    }

    #[test]
    fn an_unavailable_machine_or_zone_is_reported() {
        let error = placed(&["d"], Value::Null).unwrap_err();
        assert!(error.contains("lists \"d\", which is not among") && error.ends_with("(b, a, c)"), "{error}");
        let error = placed(&[], json!({ "west": ["leader", "f1", "f3"], "north": ["f2"] })).unwrap_err();
        assert!(
            error.starts_with("f2 is in zone north, but none of the machines (b, a, c) is in that zone;"),
            "{error}"
        );
    }
}
