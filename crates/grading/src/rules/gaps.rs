//! A follower of a log may store a message, but hide it until every earlier message has arrived. Reads then miss a write
//! that the leader was right to acknowledge.
//!
//! A miss is evidence only if the follower showed every earlier message at that moment. Which messages are earlier is known
//! afterwards, from the follower's list and the leader's. Nothing is assumed about when a follower shows a gap.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::NodeId;
use labctl_run::systems::PlannedWrite;

use crate::test_cluster::{SCHEDULING_MARGIN, TestCluster};

/// The messages that each follower showed while it lacked an acknowledged one.
pub(super) struct ListsAtMiss(BTreeMap<NodeId, BTreeSet<String>>);

impl ListsAtMiss {
    /// Returns `None` unless the system is a log whose followers can be dumped. A request that fails is no evidence.
    pub(super) async fn dump(cluster: &TestCluster<'_>, missing: &[NodeId], write: &PlannedWrite) -> Option<Self> {
        if !cluster.is_append_log() || !missing.iter().all(|node| cluster.session.can_dump(*node)) {
            return None;
        }
        let lists = join_all(missing.iter().map(|node| shown_without(cluster, *node, write))).await;
        Some(Self(missing.iter().zip(lists).filter_map(|(node, list)| Some((*node, list?))).collect_btree()))
    }

    /// Finds the followers that lack a write with one request each, which can catch a brief miss.
    pub(super) async fn dump_all(cluster: &TestCluster<'_>, write: &PlannedWrite) -> Self {
        let followers = cluster.followers();
        let lists = join_all(followers.iter().map(|node| list_of(cluster, *node))).await;
        let lists = followers.into_iter().zip(lists).filter_map(|(node, list)| Some((node, list?)));
        let lacking = lists.filter(|(_, list)| !list.contains(&write.value));
        Self(lacking.map(|(node, list)| (node, list.into_iter().collect_btree())).collect_btree())
    }

    pub(super) fn followers(&self) -> Vec<NodeId> {
        self.0.keys().copied().collect()
    }

    /// Whether a follower has shown any message, and may therefore be waiting for a late one.
    pub(super) fn has_messages(&self) -> bool {
        self.0.values().any(|shown| !shown.is_empty())
    }

    /// Whether gaps can explain the miss, once the message has appeared.
    pub(super) async fn allow_gap(&self, cluster: &TestCluster<'_>, write: &PlannedWrite) -> bool {
        if self.count_without_gap(cluster, write).await <= cluster.spare_followers() {
            return true;
        }
        // A follower may have stopped hiding the message although an earlier one is still in transit.
        cluster.clock.sleep(cluster.longest_delay() + SCHEDULING_MARGIN).await;
        self.count_without_gap(cluster, write).await <= cluster.spare_followers()
    }

    async fn count_without_gap(&self, cluster: &TestCluster<'_>, write: &PlannedWrite) -> usize {
        if self.0.is_empty() {
            return 0;
        }
        let of_leader = list_of(cluster, NodeId::Leader).await.unwrap_or_default();
        let mut count = 0;
        for (node, shown) in &self.0 {
            let Some(later) = list_of(cluster, *node).await else { continue };
            count += usize::from(!had_gap(&write.value, shown, &later, &of_leader));
        }
        count
    }
}

async fn list_of(cluster: &TestCluster<'_>, node: NodeId) -> Option<Vec<String>> {
    Some(cluster.session.dump(node).await.ok()?.store.into_values().map(String::from).collect())
}

/// The messages that `node` shows, if it still lacks the write afterwards. A follower may reveal hidden messages one by one.
async fn shown_without(cluster: &TestCluster<'_>, node: NodeId, write: &PlannedWrite) -> Option<BTreeSet<String>> {
    let shown = list_of(cluster, node).await?;
    if cluster.holds(node, write).await.ok()? { None } else { Some(shown.into_iter().collect_btree()) }
}

/// Whether the follower's `later` list has a message that was not `shown`, and that precedes `message` in either list.
fn had_gap(message: &str, shown: &BTreeSet<String>, later: &[String], of_leader: &[String]) -> bool {
    let mut earlier = [later, of_leader].into_iter().flat_map(|list| list.iter().take_while(|other| *other != message));
    earlier.any(|other| !shown.contains(other) && later.contains(other))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each string is a list with one character per message.
    fn list(messages: &str) -> Vec<String> {
        messages.chars().map(String::from).collect()
    }

    #[test]
    fn a_miss_is_excused_only_if_an_earlier_message_was_missing_too() {
        for (case, shown, later, of_leader, expected) in [
            ("a hidden gap", "a", "abm", "abm", true),
            ("the leader lists messages when it responds", "a", "abm", "amb", true),
            ("the follower gave up on the gap", "a", "amb", "abm", true),
            ("the leader cannot be dumped", "a", "abm", "", true),
            ("no gap", "ab", "abmc", "abmc", false),
            ("a later message was counted", "ac", "acm", "amc", false),
            ("the follower never gets the earlier message", "a", "am", "abm", false),
        ] {
            let shown = list(shown).into_iter().collect_btree();
            assert_eq!(had_gap("m", &shown, &list(later), &list(of_leader)), expected, "{case}");
        }
    }
}
