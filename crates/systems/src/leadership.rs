//! Tracks the current leader of a system that holds elections.

use std::sync::Mutex;

use super::session::LeaderChange;
use labctl_core::model::{Micros, NodeId, ignore_poison};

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
mod tests {
    use super::*;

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
