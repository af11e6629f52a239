//! The restart policies of a user's nodes, which labctl applies only while their cluster starts.
//!
//! The engine does not get the policies. It would hide a later crash, and change a node's port without notice.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::user::file::ResolvedFile;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeId, ProjectSpec};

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
    were_cut_short: bool,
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

    pub(super) fn has_policies(&self) -> bool {
        !self.allowed.is_empty()
    }

    /// Decides whether to restart the nodes that have exited, and returns the pause before that.
    pub(super) fn grant(
        &mut self,
        exited: &[NodeId],
        nodes_are_starting: bool,
        start_limit: Duration,
    ) -> Option<Duration> {
        let are_allowed = !exited.is_empty() && exited.iter().all(|node| self.allowed.contains(node));
        if !are_allowed || !self.has_time(Instant::now(), nodes_are_starting || self.has_other_services, start_limit) {
            return None;
        }
        self.restarted.extend(exited);
        self.rounds += 1;
        Some(MAX_PAUSE.min(PAUSE_STEP * self.rounds))
    }

    pub(super) fn has_restarted(&self, node: NodeId) -> bool {
        self.restarted.contains(&node)
    }

    /// Whether the restarts ended at the start limit, while something that the node may need was still starting.
    pub(super) const fn were_cut_short(&self) -> bool {
        self.were_cut_short
    }

    /// Records an exit, and returns whether there is time for another restart.
    fn has_time(&mut self, now: Instant, others_are_starting: bool, start_limit: Duration) -> bool {
        let first_exit = *self.first_exit.get_or_insert(now);
        if others_are_starting {
            self.last_excused_exit = Some(now);
        }
        let is_within_grace = now < self.last_excused_exit.unwrap_or(first_exit) + GRACE;
        self.were_cut_short = is_within_grace && now >= first_exit + start_limit;
        is_within_grace && !self.were_cut_short
    }
}

fn has_policy(service: &Value) -> bool {
    match &service["deploy"]["restart_policy"] {
        Value::Null => service["restart"].as_str().is_some_and(|policy| !["", "no"].contains(&policy)),
        policy => policy["condition"] != "none",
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
            assert_eq!(restarts.were_cut_short(), last_restart_s == 119);
        }
    }
}
