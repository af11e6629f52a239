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
use tokio::time::{Instant, sleep_until};

use crate::load::unmeasured::UnmeasuredWrites;
use crate::test_client::{ClusterState, Reply, TestClient};
use crate::visibility::{Goal, Patience, Shown, Sought, until_shown};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::model::{NodeId, ignore_poison};
use labctl_systems::{Clock, PlannedWrite, system_of};

pub(crate) const FORMATION_LIMIT: Duration = Duration::from_secs(15);
/// The pause after a failed write. After a successful one, it follows the longest delay, so that writes do not queue up.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(400);
/// The number of writes without a pause, once the leader is seen to skip followers. If each write reaches only one of five
/// followers, all have one after this many in 99% of the starts.
const QUICK_WRITES: u64 = 30;
const ARRIVAL_POLL: Duration = Duration::from_millis(50);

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
    /// Whether one cluster has met the data or the ports of another.
    has_shared: bool,
    has_lost_writes: bool,
    unreached: BTreeSet<NodeId>,
    /// The smallest W at which no write succeeded.
    failing_quorum: Option<u32>,
    /// The longest time for which a new leader rejected writes before it accepted one.
    warm_up: Duration,
}

impl Formation {
    /// Waits for a cluster at the experiment's first W. `restart_exited` applies the nodes' restart policies.
    pub(crate) async fn wait<F: Future<Output = NodeStates>>(
        &self,
        client: &(impl TestClient + ?Sized),
        experiment: &Experiment,
        restart_exited: impl Fn() -> F,
    ) {
        let quorum = experiment.quorums.first().map_or(1, |quorum| quorum.get());
        let longest_delay = experiment.network.longest_delay(experiment.followers.get());
        let is_log = system_of(experiment).is_ok_and(|system| system.capabilities().append_log);
        let writes = UnmeasuredWrites::new();
        let mut pending = self.expected(experiment, quorum);
        let start = Instant::now();
        let mut deadline = start + FORMATION_LIMIT;
        let mut first_skip = None;
        for number in 0.. {
            let write = writes.attempt(number);
            if pending.is_empty() {
                return;
            }
            let elapsed = start.elapsed();
            let Reply { is_success: has_succeeded, is_final, .. } = client.send(&write, ClusterState::Forming).await;
            if is_final {
                return;
            }
            if has_succeeded && pending.awaits_successful_write && number > 0 {
                self.record_warm_up(elapsed);
            }
            pending.awaits_successful_write &= !has_succeeded;
            if has_succeeded && number > 0 && first_skip.is_none() && any_has(client, &pending.followers, &write).await
            {
                first_skip = Some(number);
            }
            let pause = match first_skip {
                _ if !has_succeeded => RETRY_PAUSE,
                Some(first) if number < first + QUICK_WRITES => Duration::ZERO,
                _ => longest_delay + RETRY_PAUSE,
            };
            let end = deadline.min(Instant::now() + pause);
            let sought = Sought::series_of(&write, &writes.marker);
            let patience = Patience { goal: Goal::All, limit: end - Instant::now(), poll: ARRIVAL_POLL };
            let followers = pending.followers.clone();
            let answers = until_shown(&Clock::at_zero(), followers, patience, |node| client.shows(node, sought)).await;
            ignore_poison(self.0.lock()).has_replicated |= answers.values().any(Shown::is_yes);
            pending.followers.retain(|node| answers[node].is_pending());
            // If even a store's leader does not show a successful write, reads are no evidence. A log is usually read-only
            // until its first heartbeat, and may report that with status 200.
            if pending.is_empty() || has_succeeded && !is_log && client.shows(NodeId::Leader, sought).await.is_pending()
            {
                return;
            }
            sleep_until(end).await;
            match restart_exited().await {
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

    /// Whether a run or a failed check has seen a follower lack a write for the whole of its wait.
    pub fn has_lost_writes(&self) -> bool {
        ignore_poison(self.0.lock()).has_lost_writes
    }

    pub fn record_loss(&self) {
        ignore_poison(self.0.lock()).has_lost_writes = true;
    }

    pub(crate) fn has_shared(&self) -> bool {
        ignore_poison(self.0.lock()).has_shared
    }

    pub(crate) fn record_sharing(&self) {
        ignore_poison(self.0.lock()).has_shared = true;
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

/// Whether one of the `followers`, which lack all earlier writes, has this one already. That follower was skipped, not slow,
/// so waiting for it observes nothing, and further writes cannot queue up.
async fn any_has(client: &(impl TestClient + ?Sized), followers: &BTreeSet<NodeId>, write: &PlannedWrite) -> bool {
    let answers = join_all(followers.iter().map(|node| client.shows(*node, Sought::value_of(write)))).await;
    answers.iter().any(Shown::is_yes)
}
