//! Raft timing settings and member status.

use std::collections::BTreeMap;
use std::time::Duration;

use super::wire::StatusReply;
use crate::delays::longest_delay;
use labctl_core::config::Experiment;
use labctl_core::model::NodeId;

/// etcd's default heartbeat interval.
const HEARTBEAT: Duration = Duration::from_millis(100);

/// Raft timing derived from the network delay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Timing {
    /// The link delay.
    pub(super) delay: Duration,
    /// The heartbeat interval: one round trip, as etcd's tuning guide recommends.
    pub(super) heartbeat: Duration,
    /// The election timeout: ten heartbeat intervals.
    pub(super) election: Duration,
}

impl Timing {
    pub(super) fn new(experiment: &Experiment) -> Self {
        let delay = longest_delay(experiment);
        let heartbeat = delay.max(HEARTBEAT);
        Self { delay, heartbeat, election: heartbeat * 10 }
    }
}

/// The status of each member that responded.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Statuses(pub(super) BTreeMap<NodeId, StatusReply>);

impl Statuses {
    /// The leader and its term, if any member claims to lead. The highest term wins, because a leader that was paused
    /// keeps its claim until it learns of its replacement.
    pub(super) fn leader(&self) -> Option<(NodeId, u64)> {
        let leading = self.0.iter().filter(|(_, status)| status.leads());
        leading.map(|(node, status)| (*node, status.header.raft_term)).max_by_key(|(_, term)| *term)
    }

    /// The number of committed entries not yet applied, summed over all members.
    pub(super) fn lag(&self) -> u64 {
        let committed = self.0.values().map(|status| status.committed).max().unwrap_or_default();
        self.0.values().map(|status| committed.saturating_sub(status.applied)).sum()
    }

    /// Formats one log line per member.
    pub(super) fn lines(&self) -> String {
        let line = |(node, status): (&NodeId, &StatusReply)| {
            let StatusReply { header, version, leader, committed, applied } = status;
            format!(
                "{node}: member {:x}, version {version}, leader {leader:x}, term {}, committed {committed}, applied \
                 {applied}, revision {}\n",
                header.member_id, header.raft_term, header.revision
            )
        };
        self.0.iter().map(line).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::wire::Header;
    use super::*;
    use labctl_core::config::Network;
    use labctl_core::model::Distribution;

    #[test]
    fn timeouts_grow_with_the_delay() {
        let timing = |delay: &str| {
            let network = Network { delay: delay.parse::<Distribution>().unwrap(), ..Network::default() };
            let Timing { heartbeat, election, .. } = Timing::new(&Experiment { network, ..Experiment::default() });
            (heartbeat.as_millis(), election.as_millis())
        };
        assert_eq!(timing("constant(0)"), (100, 1_000));
        assert_eq!(timing("constant(400)"), (400, 4_000));
    }

    fn status(member_id: u64, leader: u64, raft_term: u64, committed: u64, applied: u64) -> StatusReply {
        let header = Header { member_id, revision: 1, raft_term };
        StatusReply { header, version: "3.4.23".to_owned(), leader, committed, applied }
    }

    #[test]
    fn the_leader_with_the_highest_term_wins() {
        let (leader, f1, f2) = (NodeId::Leader, NodeId::Follower(0), NodeId::Follower(1));
        let mut all = Statuses([(f1, status(2, 0, 2, 5, 5)), (f2, status(3, 1, 2, 5, 5))].into());
        assert_eq!(all.leader(), None, "neither member claims to lead");
        all.0.insert(leader, status(1, 1, 2, 5, 5));
        assert_eq!(all.leader(), Some((leader, 2)));
        all.0.insert(f2, status(3, 3, 3, 6, 6));
        assert_eq!(all.leader(), Some((f2, 3)));
    }

    #[test]
    fn lag_is_relative_to_the_highest_commit_index() {
        let (leader, f1, f2) = (NodeId::Leader, NodeId::Follower(0), NodeId::Follower(1));
        let all = [(leader, status(1, 1, 2, 9, 9)), (f1, status(2, 1, 2, 8, 7)), (f2, status(3, 1, 2, 9, 9))];
        assert_eq!(Statuses(all.into()).lag(), 2);
        assert_eq!(Statuses::default().lag(), 0);
    }
}
