//! Which member leads: how long an election takes, what the members say, and when the leader changed.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use super::wire::StatusAnswer;
use crate::systems::delays::longest_delay;
use crate::systems::session::LeaderChange;
use labctl_core::config::Experiment;
use labctl_core::model::{Micros, NodeId, ignore_poison};

/// etcd's own default.
const HEARTBEAT: Duration = Duration::from_millis(100);

/// How long things take in a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Timing {
    /// The delay of the links.
    pub(super) delay: Duration,
    /// How often the leader tells that it is there: the time of a round trip, as etcd's guide has it.
    pub(super) heartbeat: Duration,
    /// After how long without a leader a member stands for election: ten round trips.
    pub(super) election: Duration,
}

impl Timing {
    /// Those of an experiment's cluster.
    pub(super) fn of(experiment: &Experiment) -> Self {
        let delay = longest_delay(experiment);
        let heartbeat = delay.max(HEARTBEAT);
        Self { delay, heartbeat, election: heartbeat * 10 }
    }
}

/// What those members say of themselves that answer.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Statuses(pub(super) BTreeMap<NodeId, StatusAnswer>);

impl Statuses {
    /// The member that leads, and its term. `None` if none says so. A leader that was frozen takes itself for one until it
    /// hears of the next, which has a higher term.
    pub(super) fn leader(&self) -> Option<(NodeId, u64)> {
        let leading = self.0.iter().filter(|(_, status)| status.leads());
        leading.map(|(node, status)| (*node, status.header.raft_term)).max_by_key(|(_, term)| *term)
    }

    /// How many entries of the log members still have to apply, all members together.
    pub(super) fn lag(&self) -> u64 {
        let committed = self.0.values().map(|status| status.committed).max().unwrap_or_default();
        self.0.values().map(|status| committed.saturating_sub(status.applied)).sum()
    }

    /// All of them in lines, for a log.
    pub(super) fn lines(&self) -> String {
        let line = |(node, status): (&NodeId, &StatusAnswer)| {
            let StatusAnswer { header, version, leader, committed, applied } = status;
            format!(
                "{node}: member {:x}, version {version}, leader {leader:x}, term {}, committed {committed}, applied \
                 {applied}, revision {}\n",
                header.member_id, header.raft_term, header.revision
            )
        };
        self.0.iter().map(line).collect()
    }
}

/// Which member leads, as far as it is known.
#[derive(Debug, Default)]
pub(super) struct Leadership(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// The member that leads. `None` if it has to be looked for.
    leader: Option<NodeId>,
    /// The one that led last.
    last: Option<NodeId>,
    /// The newest term of which a member has told.
    term: u64,
    changes: Vec<LeaderChange>,
}

impl Leadership {
    /// The member that leads. `None` if it has to be looked for.
    pub(super) fn leader(&self) -> Option<NodeId> {
        ignore_poison(self.0.lock()).leader
    }

    /// Has the leader looked for, since one did not answer.
    pub(super) fn doubt(&self) {
        ignore_poison(self.0.lock()).leader = None;
    }

    /// Takes note of the term in an answer: a newer one is another leader's.
    pub(super) fn heard(&self, term: u64) {
        let mut known = ignore_poison(self.0.lock());
        if term > known.term {
            known.term = term;
            known.leader = None;
        }
    }

    /// Takes note of who leads in a term. One of an earlier term leads no more, which is false.
    pub(super) fn found(&self, leader: NodeId, term: u64, at_us: Micros) -> bool {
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

    /// Forgets earlier changes: a run begins.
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
    fn members_wait_longer_for_a_leader_that_is_farther_away() {
        let timing = |delay: &str| {
            let network = Network { delay: delay.parse::<Distribution>().unwrap(), ..Network::default() };
            let Timing { heartbeat, election, .. } = Timing::of(&Experiment { network, ..Experiment::default() });
            (heartbeat.as_millis(), election.as_millis())
        };
        assert_eq!(timing("constant(0)"), (100, 1_000));
        assert_eq!(timing("constant(400)"), (400, 4_000));
    }

    fn status(member_id: u64, leader: u64, raft_term: u64, committed: u64, applied: u64) -> StatusAnswer {
        let header = Header { member_id, revision: 1, raft_term };
        StatusAnswer { header, version: "3.4.23".to_owned(), leader, committed, applied }
    }

    #[test]
    fn of_two_that_take_themselves_for_the_leader_the_later_one_is() {
        let (leader, f1, f2) = (NodeId::Leader, NodeId::Follower(0), NodeId::Follower(1));
        let mut all = Statuses([(f1, status(2, 0, 2, 5, 5)), (f2, status(3, 1, 2, 5, 5))].into());
        assert_eq!(all.leader(), None, "one that knows none, and one that names another");
        all.0.insert(leader, status(1, 1, 2, 5, 5));
        assert_eq!(all.leader(), Some((leader, 2)));
        all.0.insert(f2, status(3, 3, 3, 6, 6));
        assert_eq!(all.leader(), Some((f2, 3)));
    }

    #[test]
    fn members_lag_behind_what_any_of_them_knows_to_be_committed() {
        let (leader, f1, f2) = (NodeId::Leader, NodeId::Follower(0), NodeId::Follower(1));
        let all = [(leader, status(1, 1, 2, 9, 9)), (f1, status(2, 1, 2, 8, 7)), (f2, status(3, 1, 2, 9, 9))];
        assert_eq!(Statuses(all.into()).lag(), 2);
        assert_eq!(Statuses::default().lag(), 0);
    }

    #[test]
    fn a_newer_term_has_the_leader_looked_for_and_an_older_one_counts_no_more() {
        let (leader, f1) = (NodeId::Leader, NodeId::Follower(0));
        let known = Leadership::default();
        assert!(known.found(leader, 2, Micros::new(1)));
        known.heard(2);
        assert_eq!((known.leader(), known.changes()), (Some(leader), Vec::new()));
        known.heard(3);
        assert_eq!(known.leader(), None);
        assert!(!known.found(leader, 2, Micros::new(5)), "it was frozen, and takes itself for the leader");
        assert!(known.found(f1, 3, Micros::new(7)));
        assert_eq!(
            (known.leader(), known.changes()),
            (Some(f1), vec![LeaderChange { at_us: Micros::new(7), leader: f1 }])
        );
        known.doubt();
        assert!(known.found(f1, 4, Micros::new(9)));
        assert_eq!(known.changes().len(), 1, "the same member, elected again");
        known.begin();
        assert_eq!(known.changes(), []);
    }
}
