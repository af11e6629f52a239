//! The acknowledged writes that a follower must hold eventually, however long it sleeps.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::data::{Snapshot, StoreDump, WriteOutcome, WriteRow};
use labctl_core::model::NodeId;

#[derive(Debug, Default)]
pub(super) struct Owed<'a> {
    /// The keys, or the messages of a log.
    entries: BTreeSet<&'a str>,
    is_log: bool,
    /// The followers for which no fault explains a missing write.
    followers: Vec<NodeId>,
}

impl<'a> Owed<'a> {
    pub(super) fn new(writes: &'a [WriteRow], experiment: &Experiment, is_log: bool) -> Self {
        let acknowledged = writes.iter().filter(|write| write.outcome == WriteOutcome::Ok);
        let entries = acknowledged.map(|write| if is_log { write.value.as_str() } else { write.key.as_str() });
        let mut followers: Vec<NodeId> = NodeId::followers(experiment.followers).collect();
        followers.retain(|node| experiment.faults.iter().all(|fault| fault.node != *node && !fault.node.is_leader()));
        Self { entries: entries.collect_btree(), is_log, followers }
    }

    /// The followers that have no value for an acknowledged entry that the leader still has.
    pub(super) fn lacking(&self, dumps: &Snapshot) -> Vec<NodeId> {
        let leader = dumps.get(&NodeId::Leader).map(|dump| self.held(dump));
        let owed = leader.as_ref().unwrap_or(&self.entries);
        let mut followers = self.followers.clone();
        followers.retain(|node| dumps.get(node).is_some_and(|dump| !owed.is_subset(&self.held(dump))));
        followers
    }

    fn held(&self, dump: &StoreDump) -> BTreeSet<&'a str> {
        let entries = dump.store.iter().map(|(key, value)| if self.is_log { value.as_str() } else { key.as_str() });
        entries.filter_map(|entry| self.entries.get(entry).copied()).collect_btree()
    }

    #[cfg(test)]
    pub(super) fn keys(keys: &[&'a str]) -> Self {
        Self { entries: keys.iter().copied().collect(), is_log: false, followers: vec![NodeId::Follower(0)] }
    }
}
