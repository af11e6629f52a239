//! Waits for a user's nodes to form a cluster.
//!
//! Nodes that respond may still be loading, or looking for each other. So labctl repeats an unmeasured write until one has
//! succeeded and every readable follower has stored one. It continues after 15 s in any case, because the
//! checks and the report explain a node that does not replicate.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep};

use crate::load::unmeasured::UnmeasuredWrites;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::model::{NodeId, ignore_poison};
use labctl_systems::PlannedWrite;

pub(crate) const FORMATION_LIMIT: Duration = Duration::from_secs(15);
/// The pause after a failed write. After a successful one, it follows the longest delay, so that writes do not queue up.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(400);
const ARRIVAL_POLL: Duration = Duration::from_millis(50);

/// Access to nodes that have just started.
pub(crate) trait NewNodes {
    async fn write(&self, write: &PlannedWrite) -> Attempt;

    /// Whether the node's value for the key of `write` contains `marker`. `None` if no request can read this node.
    async fn shows(&self, node: NodeId, write: &PlannedWrite, marker: &str) -> Option<bool>;

    /// Starts the nodes that have exited again, if they have a restart policy.
    async fn restart_exited(&self) -> NodeStates;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attempt {
    Succeeded,
    Failed,
    /// The request itself is wrong, so waiting cannot help.
    Unsupported,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NodeStates {
    Running,
    Restarted,
    Crashed,
}

/// The observations that would show a cluster to have formed, and that are still missing.
struct Pending {
    awaits_successful_write: bool,
    followers: BTreeSet<NodeId>,
}

impl Pending {
    fn is_empty(&self) -> bool {
        !self.awaits_successful_write && self.followers.is_empty()
    }
}

/// Waits for the clusters of one program, and remembers what they never achieve. Clones share that memory.
#[derive(Debug, Clone, Default)]
pub struct Formation(Arc<Mutex<Shortfalls>>);

#[derive(Debug, Default)]
struct Shortfalls {
    has_replicated: bool,
    has_timed_out: bool,
    unreached: BTreeSet<NodeId>,
    /// The smallest W at which no write succeeded.
    failing_quorum: Option<u32>,
    /// The longest time for which a new leader rejected writes before it accepted one.
    warm_up: Duration,
}

impl Formation {
    /// Waits for a cluster at the experiment's first W.
    pub(crate) async fn wait(&self, nodes: &impl NewNodes, experiment: &Experiment) {
        let quorum = experiment.quorums.first().map_or(1, |quorum| quorum.get());
        let longest_delay = experiment.network.longest_delay(experiment.followers.get());
        let writes = UnmeasuredWrites::new();
        let mut pending = self.expected(experiment, quorum);
        let start = Instant::now();
        let mut deadline = start + FORMATION_LIMIT;
        for number in 0.. {
            let write = writes.attempt(number);
            if pending.is_empty() {
                return;
            }
            let elapsed = start.elapsed();
            let has_succeeded = match nodes.write(&write).await {
                Attempt::Succeeded => true,
                Attempt::Failed => false,
                Attempt::Unsupported => return,
            };
            if has_succeeded && pending.awaits_successful_write && number > 0 {
                self.record_warm_up(elapsed);
            }
            pending.awaits_successful_write &= !has_succeeded;
            let pause = if has_succeeded { longest_delay + RETRY_PAUSE } else { RETRY_PAUSE };
            let end = deadline.min(Instant::now() + pause);
            if poll_followers(nodes, &mut pending, &write, &writes.marker, end).await {
                ignore_poison(self.0.lock()).has_replicated = true;
            }
            // If even the leader does not show a successful write, reads are no evidence.
            if pending.is_empty()
                || has_succeeded && nodes.shows(NodeId::Leader, &write, &writes.marker).await == Some(false)
            {
                return;
            }
            match nodes.restart_exited().await {
                NodeStates::Running if Instant::now() >= deadline => return self.record_timeout(pending, quorum),
                NodeStates::Running => {}
                NodeStates::Restarted => {
                    pending = self.expected(experiment, quorum);
                    deadline = Instant::now() + FORMATION_LIMIT;
                }
                NodeStates::Crashed => return,
            }
        }
    }

    /// Whether a follower of any cluster has shown a write.
    pub fn has_replicated(&self) -> bool {
        ignore_poison(self.0.lock()).has_replicated
    }

    /// The time after which a new leader has stopped rejecting all writes, with a margin for a slower start. It is zero
    /// if every leader so far accepted its first write.
    pub fn warm_up(&self) -> Duration {
        ignore_poison(self.0.lock()).warm_up * 3 / 2
    }

    pub(crate) fn record_warm_up(&self, elapsed: Duration) {
        let mut known = ignore_poison(self.0.lock());
        known.warm_up = known.warm_up.max(elapsed);
    }

    fn expected(&self, experiment: &Experiment, quorum: u32) -> Pending {
        // The test of an impossible W needs only a leader that accepts writes at W = 1.
        if quorum > experiment.followers.get() {
            return Pending { awaits_successful_write: true, followers: BTreeSet::new() };
        }
        let known = ignore_poison(self.0.lock());
        let mut followers: BTreeSet<NodeId> = NodeId::followers(experiment.followers).collect_btree();
        followers.retain(|node| !known.unreached.contains(node));
        // If no follower ever shows a write, they may all be unreadable, and a write can still succeed.
        let lacks_followers = !followers.is_empty() && followers.len() < quorum as usize;
        let awaits_successful_write = !lacks_followers && known.failing_quorum.is_none_or(|failing| quorum < failing);
        Pending { awaits_successful_write, followers }
    }

    /// The machine may have caused the first timeout, so only later ones lower the expectations.
    fn record_timeout(&self, pending: Pending, quorum: u32) {
        let mut known = ignore_poison(self.0.lock());
        if !std::mem::replace(&mut known.has_timed_out, true) {
            return;
        }
        known.unreached.extend(pending.followers);
        if pending.awaits_successful_write {
            known.failing_quorum = Some(known.failing_quorum.map_or(quorum, |failing| failing.min(quorum)));
        }
    }
}

/// Reads the pending followers until nothing is pending, or until `end`. Returns whether any showed the write.
async fn poll_followers(
    nodes: &impl NewNodes,
    pending: &mut Pending,
    write: &PlannedWrite,
    marker: &str,
    end: Instant,
) -> bool {
    let mut has_shown = false;
    loop {
        let shown = join_all(pending.followers.iter().map(|node| nodes.shows(*node, write, marker))).await;
        has_shown |= shown.contains(&Some(true));
        let mut shown = shown.into_iter();
        pending.followers.retain(|_| shown.next() == Some(Some(false)));
        if pending.is_empty() || Instant::now() >= end {
            return has_shown;
        }
        sleep(ARRIVAL_POLL).await;
    }
}
