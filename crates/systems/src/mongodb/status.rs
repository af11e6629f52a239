//! Finds the primary and measures replication progress with `replSetGetStatus`.
//!
//! Each member is asked for its own position, because the primary's view of the others lags by a heartbeat or more.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use serde::Deserialize;

use super::bson::Timestamp;
use super::client::{Client, Command};
use crate::session::{PendingCopies, SessionError};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{Followers, NodeId};

const PRIMARY: i64 = 1;
const SECONDARY: i64 = 2;
/// Short, so that a paused member does not hold up the search for a new primary.
const TIMEOUT: Duration = Duration::from_secs(1);

/// An oplog position. The term is compared first, so entries that will be rolled back rank below the new primary's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub(super) struct OpTime {
    #[serde(rename = "t")]
    pub(super) term: i64,
    pub(super) ts: Timestamp,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct MemberStatus {
    my_state: i64,
    term: i64,
    sync_source_id: i64,
    optimes: OpTimes,
    /// This member's view of all members, in configuration order.
    members: Vec<Peer>,
    /// A newly elected primary rejects writes until it has caught up with the other members.
    #[serde(skip)]
    is_writable: bool,
}

#[derive(Debug, Deserialize)]
struct OpTimes {
    #[serde(rename = "appliedOpTime")]
    applied: OpTime,
}

#[derive(Debug, Deserialize)]
struct Peer {
    health: f64,
}

impl MemberStatus {
    pub(super) async fn fetch(client: &Client, node: NodeId) -> Result<Self, SessionError> {
        let status: Self = client.query(node, &Command::admin("replSetGetStatus").within(TIMEOUT)).await?;
        let is_writable = status.my_state == PRIMARY && is_writable(client, node).await?;
        Ok(Self { is_writable, ..status })
    }

    pub(super) const fn is_primary(&self) -> bool {
        self.is_writable
    }

    /// Whether the member is a secondary that replicates directly from the node named `leader`.
    pub(super) const fn follows_leader(&self) -> bool {
        self.my_state == SECONDARY && self.sync_source_id == 0
    }

    pub(super) const fn applied(&self) -> OpTime {
        self.optimes.applied
    }

    fn reaches_majority(&self) -> bool {
        2 * self.members.iter().filter(|peer| peer.health > 0.0).count() > self.members.len()
    }
}

/// Whether the member is a primary that accepts writes.
pub(super) async fn is_writable(client: &Client, node: NodeId) -> Result<bool, SessionError> {
    let hello: serde_json::Value = client.query(node, &Command::admin("hello").within(TIMEOUT)).await?;
    Ok(hello["isWritablePrimary"] == true)
}

/// The status of each member, or `None` if it did not respond.
#[derive(Debug)]
pub(super) struct SetStatus(BTreeMap<NodeId, Option<MemberStatus>>);

impl SetStatus {
    pub(super) async fn fetch(client: &Client, followers: Followers) -> Self {
        let fetch = |node| async move { (node, MemberStatus::fetch(client, node).await.ok()) };
        Self(join_all(NodeId::all(followers).map(fetch)).await.into_iter().collect_btree())
    }

    /// The primary and its term. During a partition two members may claim the role, and the higher term wins.
    pub(super) fn primary(&self) -> Option<(NodeId, u64)> {
        let claims = self.0.iter().filter_map(|(node, status)| {
            let status = status.as_ref().filter(|status| status.is_primary())?;
            Some((*node, u64::try_from(status.term).ok()?))
        });
        claims.max_by_key(|(_, term)| *term)
    }

    /// Counts the members that are still catching up or rolling back.
    pub(super) fn pending(&self) -> PendingCopies {
        let absent = self.0.iter().filter(|(_, status)| status.is_none());
        let mut pending =
            PendingCopies { copies: 0, unreachable: absent.map(|(node, _)| node.to_string()).collect_btree() };
        let Some(primary) = self.primary().and_then(|(node, _)| self.0[&node].as_ref()) else {
            // If a majority is connected, it will elect a primary and resume replication.
            pending.copies = self.0.values().flatten().any(MemberStatus::reaches_majority).into();
            return pending;
        };
        for ((node, status), peer) in self.0.iter().zip(&primary.members) {
            let is_behind = status.as_ref().is_some_and(|status| {
                status.applied() < primary.applied() || ![PRIMARY, SECONDARY].contains(&status.my_state)
            });
            if is_behind && peer.health > 0.0 {
                pending.copies += 1;
            } else if is_behind {
                pending.unreachable.insert(node.to_string());
            }
        }
        pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(my_state: i64, term: i64, position: u64, health: [u8; 3]) -> Option<MemberStatus> {
        let optimes = OpTimes { applied: OpTime { term, ts: Timestamp { value: position } } };
        let members = health.map(|health| Peer { health: health.into() }).into();
        Some(MemberStatus { my_state, term, sync_source_id: 0, optimes, members, is_writable: my_state == PRIMARY })
    }

    fn set(members: [Option<MemberStatus>; 3]) -> SetStatus {
        SetStatus(NodeId::all(Followers::constant(2)).zip(members).collect())
    }

    #[test]
    fn a_deposed_primary_is_pending_until_it_has_rolled_back() {
        let status =
            set([member(PRIMARY, 1, 9, [1; 3]), member(PRIMARY, 2, 5, [1; 3]), member(SECONDARY, 2, 5, [1; 3])]);
        assert_eq!((status.primary(), status.pending().copies), (Some((NodeId::Follower(0), 2)), 1));
    }

    #[test]
    fn a_partitioned_member_is_unreachable_instead_of_pending() {
        let behind = || member(SECONDARY, 1, 5, [1; 3]);
        let pending = set([member(PRIMARY, 1, 9, [1, 1, 0]), behind(), behind()]).pending();
        assert_eq!(pending, PendingCopies { copies: 1, unreachable: ["f2".to_owned()].into() });
    }

    #[test]
    fn only_a_majority_is_expected_to_elect_a_primary() {
        let survivor = |health| member(SECONDARY, 1, 5, health);
        assert_eq!(set([None, survivor([0, 1, 1]), survivor([0, 1, 1])]).pending().copies, 1);
        assert_eq!(set([None, None, survivor([0, 0, 1])]).pending().copies, 0);
    }
}
