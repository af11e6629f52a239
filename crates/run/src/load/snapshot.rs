//! What nodes hold at one moment, without what they held before the first write of the run.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::{join_all, try_join_all};

use super::plan::Plan;
use crate::systems::{Session, SessionError};
use labctl_core::data::{Snapshot, StoreDump};
use labctl_core::model::{Followers, NodeId};

/// The key of the write that proves that there is a leader again. It is no write of the plan and in no dump.
pub(super) const PROOF_KEY: &str = "labctl-failover";

/// Most keys that are read of a node which tells what it holds by reads alone.
const MAX_KEYS_READ: usize = 100;

/// What these nodes hold of a run, asked for all at once.
pub(super) async fn snapshot(
    session: &dyn Session,
    nodes: &[NodeId],
    leftovers: &Leftovers<'_>,
) -> Result<Snapshot, SessionError> {
    let dumps =
        nodes.iter().map(|node| async move { Ok((*node, leftovers.removed_from(*node, dump(session, *node).await?))) });
    Ok(try_join_all(dumps).await?.into_iter().collect())
}

/// One node's store.
pub(super) async fn dump(session: &dyn Session, node: NodeId) -> Result<StoreDump, SessionError> {
    let mut dump = session.dump(node).await?;
    dump.store.remove(PROOF_KEY);
    dump.versions.remove(PROOF_KEY);
    Ok(dump)
}

/// The values of one node by their keys. The messages of a log are all under one name, since their places may change.
type Held = BTreeMap<String, BTreeSet<String>>;

/// What nodes held before the first write. Nothing where stores begin empty.
#[derive(Debug)]
pub(super) struct Leftovers<'a> {
    plan: &'a Plan,
    is_log: bool,
    held: BTreeMap<NodeId, Held>,
}

impl<'a> Leftovers<'a> {
    /// Asks all nodes what they hold, if the plan's values have a token. What cannot be asked yet counts as nothing.
    pub(super) async fn find(session: &dyn Session, plan: &'a Plan, followers: Followers, is_log: bool) -> Self {
        let mut leftovers = Self { plan, is_log, held: BTreeMap::new() };
        if plan.token().is_some() {
            let all = NodeId::all(followers).map(|node| async move { (node, store(session, plan, node).await) });
            for (node, store) in join_all(all).await {
                let held = leftovers.held.entry(node).or_default();
                for (key, value) in store {
                    held.entry(if is_log { String::new() } else { key }).or_default().insert(value);
                }
            }
        }
        leftovers
    }

    /// How many keys or messages each node held. Nodes that were empty are left out.
    pub(super) fn counts(&self) -> BTreeMap<NodeId, u64> {
        let counts = self.held.iter().map(|(node, held)| (*node, held.values().map(|of| of.len() as u64).sum()));
        counts.filter(|(_, count)| *count > 0).collect()
    }

    /// Whether a node that shows this value for a key shows what was there before.
    pub(super) fn has(&self, node: NodeId, key: &str, value: &str) -> bool {
        let name = if self.is_log { "" } else { key };
        let held = self.held.get(&node).and_then(|held| held.get(name));
        self.plan.is_of_another_run(value) || held.is_some_and(|values| values.contains(value))
    }

    /// A dump without what was there before. The messages that remain of a log move up to the places of those.
    pub(super) fn removed_from(&self, node: NodeId, mut dump: StoreDump) -> StoreDump {
        if self.plan.token().is_none() {
            return dump;
        }
        dump.store.retain(|key, value| !self.has(node, key, value));
        dump.versions.retain(|key, _| dump.store.contains_key(key));
        if self.is_log {
            let mut messages: Vec<(String, String)> = std::mem::take(&mut dump.store).into_iter().collect();
            messages.sort_by(|(one, _), (other, _)| (one.len(), one).cmp(&(other.len(), other)));
            dump.store = (1..).zip(messages).map(|(place, (_, message))| (format!("#{place:04}"), message)).collect();
        }
        dump
    }
}

/// What a node holds, as far as it tells.
async fn store(session: &dyn Session, plan: &Plan, node: NodeId) -> BTreeMap<String, String> {
    let mut store = match session.can_dump(node) {
        true => session.dump(node).await.map_or_else(|_| BTreeMap::new(), |dump| dump.store),
        false => BTreeMap::new(),
    };
    if session.dumps_by_reads() {
        // Such a dump has only keys that were written.
        let keys: BTreeSet<&str> = plan.writes.iter().map(|write| write.key.as_str()).take(MAX_KEYS_READ).collect();
        for key in keys {
            match session.read(node, key).await {
                Ok(Some(found)) => drop(store.insert(key.to_owned(), found.value)),
                Ok(None) => {}
                Err(_) => break,
            }
        }
    }
    store
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;
    use crate::load::record::tests::OneStore;
    use labctl_core::config::Workload;
    use labctl_core::model::Role;

    async fn left<'a>(plan: &'a Plan, held: &[(&str, &str)], is_log: bool) -> Leftovers<'a> {
        let session = OneStore::default();
        let held = held.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        session.held.lock().unwrap().extend(held);
        Leftovers::find(&session, plan, Followers::constant(1), is_log).await
    }

    fn rest(leftovers: &Leftovers<'_>, entries: &[(&str, &str)]) -> Vec<(String, String)> {
        let store = entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let dump = StoreDump { node: "f1".to_owned(), role: Role::Follower, store, versions: BTreeMap::new() };
        leftovers.removed_from(NodeId::Follower(0), dump).store.into_iter().collect()
    }

    fn plan(token: Option<&str>) -> Plan {
        Plan::with_token(&Workload::default(), 42, token.map(str::to_owned))
    }

    #[tokio::test]
    async fn what_was_there_before_the_first_write_is_no_part_of_a_dump() {
        let plan = plan(Some("kqzmbd"));
        let leftovers = left(&plan, &[("k1", "v1"), ("k2", "v2"), ("name", "Ada")], false).await;
        assert_eq!(leftovers.counts(), [(NodeId::Leader, 3), (NodeId::Follower(0), 3)].into());
        let now = [("k1", "v1kqzmbd"), ("k2", "v2"), ("k3", "v3bcdfgh"), ("k4", "lost"), ("name", "Ada")];
        // k3 came late from an earlier run; k4 has a value that no client wrote, which the report is to show.
        let own = [("k1", "v1kqzmbd"), ("k4", "lost")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        assert_eq!(rest(&leftovers, &now), own);
    }

    #[tokio::test]
    async fn messages_of_a_log_take_the_places_of_those_that_were_there_before() {
        let plan = plan(Some("kqzmbd"));
        let leftovers = left(&plan, &[("#0001", "v0"), ("#0002", "hello")], true).await;
        let now = [("#0001", "v0"), ("#0002", "hello"), ("#0003", "v1kqzmbd"), ("#0004", "v0kqzmbd")];
        let own = [("#0001", "v1kqzmbd"), ("#0002", "v0kqzmbd")];
        assert_eq!(rest(&leftovers, &now), own.map(|(key, value)| (key.to_owned(), value.to_owned())));
    }

    #[tokio::test]
    async fn nobody_is_asked_where_stores_begin_empty() {
        let plan = plan(None);
        let leftovers = left(&plan, &[("k1", "v1")], false).await;
        assert!(leftovers.counts().is_empty());
        assert_eq!(rest(&leftovers, &[("k1", "v1")]).len(), 1);
    }
}
