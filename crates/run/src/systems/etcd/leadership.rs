//! Raft timing settings and leader tracking.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use super::wire::StatusReply;
use crate::systems::delays::longest_delay;
use crate::systems::session::LeaderChange;
use labctl_core::config::Experiment;
use labctl_core::model::{Micros, NodeId, ignore_poison};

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

/// The session's current knowledge of the leader.
#[derive(Debug, Default)]
pub(super) struct Leadership(Mutex<LeaderState>);

#[derive(Debug, Default)]
struct LeaderState {
    /// `None` if the leader must be rediscovered.
    leader: Option<NodeId>,
    /// The most recent known leader.
    last: Option<NodeId>,
    /// The highest term seen in any response.
    term: u64,
    changes: Vec<LeaderChange>,
}

impl Leadership {
    /// The current leader, or `None` if it must be rediscovered.
    pub(super) fn leader(&self) -> Option<NodeId> {
        ignore_poison(self.0.lock()).leader
    }

    /// Forces rediscovery after a failed request.
    pub(super) fn invalidate(&self) {
        ignore_poison(self.0.lock()).leader = None;
    }

    /// Records the term of a response. A higher term means that there was an election.
    pub(super) fn observe_term(&self, term: u64) {
        let mut known = ignore_poison(self.0.lock());
        if term > known.term {
            known.term = term;
            known.leader = None;
        }
    }

    /// Records the leader of a term. Returns false and ignores the claim if the term is outdated.
    pub(super) fn observe_leader(&self, leader: NodeId, term: u64, at_us: Micros) -> bool {
        let mut known = ignore_poison(self.0.lock());
        if term < known.term {
            return false;
        }
        known.term = term;
        known.leader = Some(leader);
        if known.last.replace(leader).is_some_and(|last| last != leader) {
            known.changes.push(LeaderChange { at_us, leader });
        }
        true
    }

    /// Clears the list of changes at the start of a run.
    pub(super) fn begin(&self) {
        ignore_poison(self.0.lock()).changes.clear();
    }

    /// Every change since the run began.
    pub(super) fn changes(&self) -> Vec<LeaderChange> {
        ignore_poison(self.0.lock()).changes.clone()
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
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

    #[test]
    fn a_higher_term_invalidates_the_leader() {
        let (leader, f1) = (NodeId::Leader, NodeId::Follower(0));
        let known = Leadership::default();
        assert!(known.observe_leader(leader, 2, Micros::new(1)));
        known.observe_term(2);
        assert_eq!((known.leader(), known.changes()), (Some(leader), Vec::new()));
        known.observe_term(3);
        assert_eq!(known.leader(), None);
        assert!(!known.observe_leader(leader, 2, Micros::new(5)), "a paused leader's claim is outdated");
        assert!(known.observe_leader(f1, 3, Micros::new(7)));
        assert_eq!(
            (known.leader(), known.changes()),
            (Some(f1), vec![LeaderChange { at_us: Micros::new(7), leader: f1 }])
        );
        known.invalidate();
        assert!(known.observe_leader(f1, 4, Micros::new(9)));
        assert_eq!(known.changes().len(), 1, "the same member, elected again");
        known.begin();
        assert_eq!(known.changes(), []);
    }
}
