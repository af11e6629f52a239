//! Replaces the health checks of a user's nodes with an order of starting.
//!
//! Nodes run without health checks, because pausing a container during one can hang the Docker engine. labctl itself waits
//! for a node on which a service depends with `service_healthy`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::user_file::{Isolation, ResolvedFile};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeId, ProjectSpec};

/// Services that must not start until some nodes respond.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Barrier {
    pub(super) nodes: Vec<NodeId>,
    pub(super) waiting: BTreeSet<String>,
}

impl ResolvedFile {
    /// Disables the nodes' health checks, including those of their images. Returns the barriers that replace them, in order.
    pub(super) fn replace_health_checks(&mut self, project: &ProjectSpec) -> Vec<Barrier> {
        // Each pair is a service and a node whose health it waits for.
        let mut waits: Vec<(String, NodeId)> = Vec::new();
        for (name, service) in self.services_mut() {
            for (node, node_service) in &project.services {
                if name == node_service {
                    service["healthcheck"] = json!({ "disable": true });
                }
                if service["depends_on"][node_service]["condition"] == "service_healthy" {
                    service["depends_on"][node_service]["condition"] = Value::from("service_started");
                    waits.push((name.to_owned(), *node));
                }
            }
        }
        let mut barriers = Vec::new();
        loop {
            let waiting = self.with_dependents(&waits.iter().map(|(name, _)| name.clone()).collect_btree());
            let due = waits.extract_if(.., |(_, node)| !waiting.contains(&project.service(*node)));
            let nodes: BTreeSet<NodeId> = due.map(|(_, node)| node).collect_btree();
            if nodes.is_empty() {
                return barriers;
            }
            barriers.push(Barrier { nodes: nodes.into_iter().collect(), waiting });
        }
    }

    /// Adds the services for which Compose would start one of `names`.
    fn with_dependents(&self, names: &BTreeSet<String>) -> BTreeSet<String> {
        let all = self.services().map(|(name, _)| name.to_owned());
        all.filter(|name| !self.with_dependencies(vec![name.clone()], Isolation::Partial).is_disjoint(names))
            .collect_btree()
    }
}

#[cfg(test)]
mod tests {
    use super::super::user_file::tests::{file, project};
    use super::*;

    #[test]
    fn barriers_replace_only_the_health_checks_of_nodes() {
        let (healthy, check) = (json!({ "condition": "service_healthy" }), json!({ "test": ["CMD", "true"] }));
        let mut file = file(json!({
            "db": { "healthcheck": check },
            "f1": { "healthcheck": check, "depends_on": { "db": healthy } },
            "leader": { "depends_on": { "f1": healthy } },
            "ui": { "links": ["leader"] },
            "bench": { "depends_on": { "leader": healthy } },
        }));
        let mut project = project();
        project.services.insert(NodeId::Follower(0), "f1".to_owned());
        let barrier = |node, names: &str| Barrier {
            nodes: vec![node],
            waiting: names.split(' ').map(str::to_owned).collect_btree(),
        };
        let expected = [barrier(NodeId::Follower(0), "bench leader ui"), barrier(NodeId::Leader, "bench")];
        assert_eq!(file.replace_health_checks(&project), expected);
        let (services, disabled) = (&file.content["services"], json!({ "disable": true }));
        assert_eq!(["db", "f1", "leader"].map(|name| &services[name]["healthcheck"]), [&check, &disabled, &disabled]);
        assert_eq!(services["f1"]["depends_on"]["db"], healthy);
        assert_eq!(services["leader"]["depends_on"]["f1"]["condition"], "service_started");
    }
}
