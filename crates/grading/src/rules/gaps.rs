//! A follower of a log may store a message, but hide it until every earlier message has arrived. Reads then miss a write
//! that the leader was right to acknowledge.

use futures_util::future::join_all;
use labctl_core::model::{NodeId, StoreDump};

use crate::test_cluster::TestCluster;

/// The lists at the moment of a miss. Later, the followers may have sorted theirs.
pub(super) enum ListsAtMiss {
    /// The leader's list is omitted, because its order says nothing about the quorum.
    OfFollowers(Vec<StoreDump>),
    /// Only one follower can be dumped.
    WithLeader(Vec<StoreDump>),
}

impl ListsAtMiss {
    /// Returns `None` unless the system is a log whose mapping provides two lists to compare.
    pub(super) async fn dump(cluster: &TestCluster<'_>) -> Option<Self> {
        let followers = cluster.followers().into_iter().filter(|node| cluster.session.can_dump(*node)).count();
        if !cluster.is_append_log() || followers + usize::from(cluster.session.can_dump(NodeId::Leader)) < 2 {
            return None;
        }
        let mut lists = dump_followers(cluster).await;
        if followers >= 2 {
            return Some(Self::OfFollowers(lists));
        }
        // The leader is read last, so that its list covers the follower's positions.
        lists.extend(cluster.session.dump(NodeId::Leader).await);
        Some(Self::WithLeader(lists))
    }

    /// Whether a gap can explain the miss, once the message has appeared. Followers that append messages in order of
    /// arrival disagree, and have no gap that could hide a message.
    pub(super) async fn allow_gap(self, cluster: &TestCluster<'_>) -> bool {
        let lists = match self {
            // A follower that shows the messages behind a gap moves them to other positions when the gap closes.
            Self::OfFollowers(mut lists) => {
                lists.extend(dump_followers(cluster).await);
                lists
            }
            // A leader that lists a message only after its quorum would disagree with its own earlier list.
            Self::WithLeader(lists) => lists,
        };
        lists.iter().all(|a| lists.iter().all(|b| agree(a, b)))
    }
}

/// A dump that fails is no evidence of a fault.
async fn dump_followers(cluster: &TestCluster<'_>) -> Vec<StoreDump> {
    join_all(cluster.followers().into_iter().map(|node| cluster.session.dump(node)))
        .await
        .into_iter()
        .flatten()
        .collect()
}

/// Whether two lists have the same message at every position that both have.
fn agree(a: &StoreDump, b: &StoreDump) -> bool {
    a.store.iter().all(|(position, message)| b.store.get(position).is_none_or(|other| other == message))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::time::Duration;

    use futures_util::FutureExt as _;
    use futures_util::future::{BoxFuture, pending, ready};
    use labctl_core::config::{Experiment, SystemSettings};
    use labctl_core::model::{Endpoints, NodeAction, Quorum, Role};
    use labctl_run::systems::{
        Clock, Found, PendingCopies, PlannedWrite, Session, SessionError, SettleLimits, WriteAnswer,
    };

    use super::*;
    use crate::test_cluster::NodeControl;

    type Response<'a, T> = BoxFuture<'a, Result<T, SessionError>>;

    /// Serves only dumps. Each string is a list with one character per message, and the leader's comes first.
    struct Log {
        at_miss: &'static [&'static str],
        later: &'static [&'static str],
        has_appeared: AtomicBool,
    }

    impl Session for Log {
        fn dump(&self, node: NodeId) -> Response<'_, StoreDump> {
            let lists = if self.has_appeared.load(Ordering::Relaxed) { self.later } else { self.at_miss };
            let list = if let NodeId::Follower(index) = node { lists[index as usize + 1] } else { lists[0] };
            let store = list.char_indices().map(|(position, message)| (position.to_string(), message.into())).collect();
            ready(Ok(StoreDump { node: node.to_string(), role: Role::Follower, store, versions: [].into() })).boxed()
        }

        fn write<'a>(&'a self, _: &'a PlannedWrite) -> BoxFuture<'a, WriteAnswer> {
            pending().boxed()
        }

        fn read<'a>(&'a self, _: NodeId, _: &'a str) -> Response<'a, Option<Found>> {
            pending().boxed()
        }

        fn ready(&self, _: NodeId) -> Response<'_, ()> {
            pending().boxed()
        }

        fn in_flight(&self) -> Response<'_, PendingCopies> {
            pending().boxed()
        }

        fn settle_limits(&self) -> SettleLimits {
            SettleLimits { step: Duration::ZERO, notice: None }
        }

        fn redirect(&self, _: &Endpoints) {}
    }

    impl NodeControl for Log {
        fn apply(&self, _: NodeId, _: NodeAction) -> BoxFuture<'_, Result<(), String>> {
            pending().boxed()
        }
    }

    async fn allows_gap(at_miss: &'static [&'static str], later: &'static [&'static str]) -> bool {
        let log = Log { at_miss, later, has_appeared: AtomicBool::new(false) };
        let mut experiment =
            Experiment { followers: (at_miss.len() as i64 - 1).try_into().unwrap(), ..Experiment::default() };
        experiment.system.kind = "http".to_owned().try_into().unwrap();
        experiment.system.settings = SystemSettings::of(&serde_json::json!({ "state": "log" }));
        let cluster = TestCluster {
            session: &log,
            experiment: &experiment,
            quorum: Quorum::constant(1),
            power: &log,
            clock: Clock::monotonic(),
            acks_unseen: false,
            seed: 0,
            written: 0.into(),
            has_shown: false.into(),
        };
        let lists = ListsAtMiss::dump(&cluster).await.unwrap();
        log.has_appeared.store(true, Ordering::Relaxed);
        lists.allow_gap(&cluster).await
    }

    #[tokio::test]
    async fn two_followers_are_compared_with_each_other_before_and_after_the_message_appears() {
        assert!(allows_gap(&["acb", "a", "ab"], &["acb", "abc", "abc"]).await);
        assert!(!allows_gap(&["abc", "ab", "ac"], &["abc", "abc", "abc"]).await);
        assert!(!allows_gap(&["abc", "ac", "ac"], &["abc", "abc", "abc"]).await);
    }

    #[tokio::test]
    async fn a_single_follower_is_compared_with_the_leader_only_at_the_miss() {
        assert!(allows_gap(&["ac", "a"], &["abc", "abc"]).await);
        assert!(!allows_gap(&["abc", "ac"], &["abc", "abc"]).await);
    }
}
