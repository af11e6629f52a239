//! Applies the restart policies of a user's nodes while their cluster starts.
//!
//! The engine does not get the policies. It would hide a later crash, and change a node's port without notice.

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::ComposeCluster;
use super::explain::is_listening;
use super::project::Container;
use super::user_file::ResolvedFile;
use crate::ClusterError;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeAction, NodeId, ProjectSpec};

/// How long a node may keep exiting after all other nodes have begun to listen.
const GRACE: Duration = Duration::from_secs(20);
/// The pause before a restart grows by this step, up to [`MAX_PAUSE`].
const PAUSE_STEP: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct Restarts {
    /// The nodes that have a restart policy.
    allowed: BTreeSet<NodeId>,
    /// Whether other services run too. labctl cannot see when those are ready.
    has_other_services: bool,
    restarted: BTreeSet<NodeId>,
    rounds: u32,
    first_exit: Option<Instant>,
    /// The latest exit at which something else may still have been starting.
    last_excused_exit: Option<Instant>,
}

impl Restarts {
    pub(super) fn new(file: &ResolvedFile, project: &ProjectSpec) -> Self {
        let with_policy = project.services.iter().filter(|(_, name)| file.service(name).is_some_and(has_policy));
        Self {
            allowed: with_policy.map(|(node, _)| *node).collect_btree(),
            has_other_services: file.services().count() > project.services.len(),
            ..Self::default()
        }
    }

    pub(super) fn has_restarted(&self, node: NodeId) -> bool {
        self.restarted.contains(&node)
    }

    /// Records an exit, and returns whether there is time for another restart.
    fn has_time(&mut self, now: Instant, others_are_starting: bool, start_limit: Duration) -> bool {
        let first_exit = *self.first_exit.get_or_insert(now);
        if others_are_starting {
            self.last_excused_exit = Some(now);
        }
        now < first_exit + start_limit && now < self.last_excused_exit.unwrap_or(first_exit) + GRACE
    }
}

fn has_policy(service: &Value) -> bool {
    match &service["deploy"]["restart_policy"] {
        Value::Null => service["restart"].as_str().is_some_and(|policy| !["", "no"].contains(&policy)),
        policy => policy["condition"] != "none",
    }
}

impl ComposeCluster {
    /// Starts the nodes that have exited and have a restart policy. Returns false if there is none, or if their time is up.
    pub(super) fn apply_restart_policies(&mut self, cancel: &CancellationToken) -> Result<bool, ClusterError> {
        if self.restarts.allowed.is_empty() {
            return Ok(false);
        }
        let nodes = self.node_containers(cancel)?;
        let has_exited = |(node, container): &&(NodeId, Container)| {
            container.state == "exited" && !self.absent.contains(&node.to_string())
        };
        let (exited, others): (Vec<_>, Vec<_>) = nodes.iter().partition(has_exited);
        if exited.is_empty() || exited.iter().any(|(node, _)| !self.restarts.allowed.contains(node)) {
            return Ok(false);
        }
        let others_are_starting = self.restarts.has_other_services
            || others.iter().any(|(node, container)| self.is_starting(*node, container));
        let start_limit = self.start_limit();
        if !self.restarts.has_time(Instant::now(), others_are_starting, start_limit) {
            return Ok(false);
        }
        self.restarts.rounds += 1;
        thread::sleep(MAX_PAUSE.min(PAUSE_STEP * self.restarts.rounds));
        let exited_nodes: Vec<NodeId> = exited.iter().map(|(node, _)| *node).collect();
        self.containers.extend(exited.iter().map(|(node, container)| (node.to_string(), container.id.clone())));
        self.apply(&exited_nodes, NodeAction::Start, cancel)?;
        self.restarts.restarted.extend(exited_nodes);
        Ok(true)
    }

    /// Whether a node runs for the first time, and does not listen yet.
    fn is_starting(&self, node: NodeId, container: &Container) -> bool {
        container.state == "running"
            && !self.restarts.has_restarted(node)
            && !is_listening(container)
            && !self.is_reachable(node)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn both_spellings_of_a_policy_are_recognized() {
        for (service, expected) in [
            (json!({}), false),
            (json!({ "restart": "no" }), false),
            (json!({ "restart": "on-failure:3" }), true),
            (json!({ "deploy": { "restart_policy": { "delay": "1s" } } }), true),
            (json!({ "restart": "always", "deploy": { "restart_policy": { "condition": "none" } } }), false),
        ] {
            assert_eq!(has_policy(&service), expected, "{service}");
        }
    }

    #[test]
    fn restarts_continue_while_others_start_but_not_past_the_limit() {
        for (others_start_for_s, last_restart_s) in [(0, 19), (50, 68), (500, 119)] {
            let (mut restarts, start) = (Restarts::default(), Instant::now());
            let allowed = (0..1_000).take_while(|s| {
                restarts.has_time(start + Duration::from_secs(*s), *s < others_start_for_s, Duration::from_mins(2))
            });
            assert_eq!(allowed.last(), Some(last_restart_s));
        }
    }
}
