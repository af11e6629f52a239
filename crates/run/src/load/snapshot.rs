//! Snapshots of the nodes' contents, excluding data that existed before the run.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::{join_all, try_join_all};

use super::plan::{Plan, is_tagged_value};
use super::unmeasured::is_unmeasured;
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{Snapshot, StoreDump, add_dump};
use labctl_core::model::{Followers, NodeId, SmolStr};
use labctl_systems::{Session, SessionError};

/// The key written to verify a new leader after failover. It is not part of the workload and is removed from dumps.
pub(super) const PROOF_KEY: &str = "labctl-failover";

/// The maximum number of keys checked for existing data on a node that has no dump request.
const MAX_KEYS_READ: usize = 100;

/// Dumps `nodes` concurrently and removes the data that existed before the run.
pub(super) async fn snapshot(
    session: &dyn Session,
    nodes: &[NodeId],
    leftovers: &Leftovers<'_>,
) -> Result<Snapshot, SessionError> {
    Ok(leftovers.removed_from_all(dump_all(session, nodes).await?))
}

/// Like [`snapshot`], but keeps the existing data and the unmeasured writes.
pub(super) async fn dump_all(session: &dyn Session, nodes: &[NodeId]) -> Result<Snapshot, SessionError> {
    let dumps = nodes.iter().map(|node| async move { Ok::<_, SessionError>((*node, dump(session, *node).await?)) });
    let mut snapshot = Snapshot::new();
    for (node, dump) in try_join_all(dumps).await? {
        add_dump(&mut snapshot, node, dump);
    }
    Ok(snapshot)
}

/// Dumps one node, omitting [`PROOF_KEY`].
pub(super) async fn dump(session: &dyn Session, node: NodeId) -> Result<StoreDump, SessionError> {
    let mut dump = session.dump(node).await?;
    dump.store.remove(PROOF_KEY);
    dump.versions.remove(PROOF_KEY);
    Ok(dump)
}

/// One node's values by key. Log messages are all stored under the empty key, because their positions may change.
type ValuesByKey = BTreeMap<SmolStr, BTreeSet<SmolStr>>;

/// Data that the nodes contained before the first write.
#[derive(Debug)]
pub(super) struct Leftovers<'a> {
    plan: &'a Plan,
    is_log: bool,
    existing: BTreeMap<NodeId, ValuesByKey>,
}

impl<'a> Leftovers<'a> {
    /// Records the existing data if the plan has a run token, which means that the nodes may hold data from earlier
    /// runs. A node that cannot be queried is treated as empty.
    pub(super) async fn find(session: &dyn Session, plan: &'a Plan, followers: Followers, is_log: bool) -> Self {
        let mut leftovers = Self { plan, is_log, existing: BTreeMap::new() };
        if plan.token().is_some() {
            let keys: BTreeSet<&str> =
                plan.writes.iter().map(|write| write.key.as_str()).take(MAX_KEYS_READ).collect_btree();
            let keys = &keys;
            let all = NodeId::all(followers)
                .map(|node| async move { (node, stored_values(session, node, Vec::from_iter(keys.clone())).await) });
            for (node, store) in join_all(all).await {
                let existing = leftovers.existing.entry(node).or_default();
                for (key, value) in store.into_iter().filter(|(key, value)| !is_unmeasured(key, value)) {
                    existing.entry(if is_log { SmolStr::default() } else { key }).or_default().insert(value);
                }
            }
        }
        leftovers
    }

    /// The number of existing keys or messages on each non-empty node.
    pub(super) fn counts(&self) -> BTreeMap<NodeId, u64> {
        let counts = self
            .existing
            .iter()
            .map(|(node, existing)| (*node, existing.values().map(|values| values.len() as u64).sum()));
        counts.filter(|(_, count)| *count > 0).collect_btree()
    }

    /// Whether `value` predates this run.
    pub(super) fn has(&self, node: NodeId, key: &str, value: &str) -> bool {
        let name = if self.is_log { "" } else { key };
        let existing = self.existing.get(&node).and_then(|existing| existing.get(name));
        is_unmeasured(key, value)
            || self.plan.is_from_another_run(value)
            || existing.is_some_and(|values| values.contains(value))
    }

    /// Whether the dumps contain a value of another run that no node had before the first write.
    pub(super) fn has_grown(&self, dumps: &Snapshot) -> bool {
        let existing: BTreeSet<&SmolStr> = self.existing.values().flat_map(BTreeMap::values).flatten().collect_btree();
        let mut values = dumps.values().flat_map(|dump| dump.store.values());
        values.any(|value| self.plan.is_from_another_run(value) && is_tagged_value(value) && !existing.contains(value))
    }

    pub(super) fn removed_from_all(&self, dumps: Snapshot) -> Snapshot {
        dumps.into_iter().map(|(node, dump)| (node, self.removed_from(node, dump))).collect_btree()
    }

    /// Removes the existing data from a dump, and renumbers the remaining messages of a log.
    pub(super) fn removed_from(&self, node: NodeId, mut dump: StoreDump) -> StoreDump {
        if self.plan.token().is_none() {
            return dump;
        }
        dump.store.retain(|key, value| !self.has(node, key, value));
        dump.versions.retain(|key, _| dump.store.contains_key(key));
        if self.is_log {
            let mut messages: Vec<_> = std::mem::take(&mut dump.store).into_iter().collect();
            messages.sort_by(|(first, _), (second, _)| (first.len(), first).cmp(&(second.len(), second)));
            dump.store = (1..)
                .zip(messages)
                .map(|(position, (_, message))| (format!("#{position:04}").into(), message))
                .collect_btree();
        }
        dump
    }
}

/// Returns as much of a node's contents as can be retrieved. `keys` are read unless the node has a dump of its own.
pub(super) async fn stored_values(session: &dyn Session, node: NodeId, keys: Vec<&str>) -> BTreeMap<SmolStr, SmolStr> {
    let can_dump = session.can_dump(node);
    let dumped = if can_dump { session.dump(node).await.ok() } else { None };
    // A follower's read may begin with a dump, which would fail again for every key.
    let is_read_instead = dumped.is_none() && (node.is_leader() || !can_dump);
    let mut store = dumped.map(|dump| dump.store).unwrap_or_default();
    // A dump assembled from reads covers only the keys written so far.
    if is_read_instead || session.dumps_by_reads() {
        for key in keys {
            match session.read(node, key).await {
                Ok(Some(found)) => drop(store.insert(key.into(), found.value.into())),
                Ok(None) => {}
                Err(_) => break,
            }
        }
    }
    store
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::record::tests::OneStore;
    use labctl_core::config::Workload;
    use labctl_core::model::Role;

    async fn leftovers_with<'a>(plan: &'a Plan, existing: &[(&str, &str)], is_log: bool) -> Leftovers<'a> {
        let session = OneStore::default();
        let existing = existing.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        session.held.lock().unwrap().extend(existing);
        Leftovers::find(&session, plan, Followers::constant(1), is_log).await
    }

    fn filtered(leftovers: &Leftovers<'_>, entries: &[(&str, &str)]) -> Vec<(String, String)> {
        let store = entries.iter().map(|&(key, value)| (key.into(), value.into())).collect();
        let dump = StoreDump { node: "f1".to_owned(), role: Role::Follower, store, versions: BTreeMap::new() };
        leftovers
            .removed_from(NodeId::Follower(0), dump)
            .store
            .into_iter()
            .map(|(key, value)| (key.into(), value.into()))
            .collect()
    }

    fn plan(token: Option<&str>) -> Plan {
        Plan::new(&Workload::default(), 42, token.map(str::to_owned))
    }

    #[tokio::test]
    async fn dumps_exclude_existing_data() {
        let plan = plan(Some("kqzmbd"));
        let leftovers = leftovers_with(&plan, &[("k1", "v1"), ("k2", "v2"), ("name", "Ada")], false).await;
        assert_eq!(leftovers.counts(), [(NodeId::Leader, 3), (NodeId::Follower(0), 3)].into());
        let now = [("k1", "v1kqzmbd"), ("k2", "v2"), ("k3", "v3bcdfgh"), ("k4", "lost"), ("name", "Ada")];
        // k3 is a late write from an earlier run. No client wrote k4's value, so the report must show it.
        let expected = [("k1", "v1kqzmbd"), ("k4", "lost")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        assert_eq!(filtered(&leftovers, &now), expected);
    }

    #[tokio::test]
    async fn only_a_new_value_of_another_run_shows_a_shared_store() {
        let plan = plan(Some("kqzmbd"));
        let leftovers = leftovers_with(&plan, &[("k1", "v1bcdfgh")], false).await;
        for (value, expected) in [("v1bcdfgh", false), ("v1kqzmbd", false), ("v57", false), ("v11bcdfgh", true)] {
            let store = [("k1".into(), value.into())].into();
            let dump = StoreDump { node: "f1".to_owned(), role: Role::Follower, store, versions: BTreeMap::new() };
            assert_eq!(leftovers.has_grown(&[(NodeId::Follower(0), dump)].into()), expected, "{value}");
        }
    }

    #[tokio::test]
    async fn log_is_renumbered_after_removing_existing_messages() {
        let plan = plan(Some("kqzmbd"));
        let leftovers = leftovers_with(&plan, &[("#0001", "v0"), ("#0002", "hello")], true).await;
        let now = [("#0001", "v0"), ("#0002", "hello"), ("#0003", "v1kqzmbd"), ("#0004", "v0kqzmbd")];
        let expected = [("#0001", "v1kqzmbd"), ("#0002", "v0kqzmbd")];
        assert_eq!(filtered(&leftovers, &now), expected.map(|(key, value)| (key.to_owned(), value.to_owned())));
    }

    #[tokio::test]
    async fn existing_data_is_not_checked_without_a_token() {
        let plan = plan(None);
        let leftovers = leftovers_with(&plan, &[("k1", "v1")], false).await;
        assert!(leftovers.counts().is_empty());
        assert_eq!(filtered(&leftovers, &[("k1", "v1")]).len(), 1);
    }
}
