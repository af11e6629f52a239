//! Both comparisons of one run, with the decision on whether its followers converged.

use hashbrown::HashSet;
use serde::Serialize;

use super::history::History;
use super::{Consistency, Moment, Pair, Selection, Verdict, compare};
use crate::findings::Convergence;
use labctl_core::data::RunData;
use labctl_core::model::SmolStr;

/// A run's consistency at the last acknowledgement and in the final state.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RunConsistency {
    /// W.
    pub quorum: u32,
    /// When the last write completed.
    pub at_last_ack: Consistency,
    /// After replication finished.
    pub settled: Consistency,
    /// The verdict on the final state.
    pub verdict: Verdict,
    /// The decision that `verdict` abbreviates.
    #[serde(skip)]
    pub finding: Convergence,
}

impl RunConsistency {
    /// Compares a run's followers with their leader.
    pub fn of(run: &RunData) -> Self {
        Self::listing(run, |_| true)
    }

    /// Like [`Self::of`], but only counts the pairs that match. With many keys, this saves most of the time and memory.
    pub fn without_matches(run: &RunData) -> Self {
        Self::listing(run, |pair| !pair.matches)
    }

    fn listing(run: &RunData, is_listed: fn(&Pair<'_>) -> bool) -> Self {
        let at_last_ack = Selection::of(&run.at_last_ack, is_listed);
        let settled = Selection::of(&run.settled, is_listed);
        let keys: HashSet<&SmolStr> = at_last_ack.listed.iter().chain(&settled.listed).map(|pair| pair.key).collect();
        let history = History::new(run, &keys);
        let settled = compare(run, &history, Moment::Settled, &settled);
        let at_last_ack = compare(run, &history, Moment::AtLastAck, &at_last_ack);
        let finding = Convergence::of_run(run, &at_last_ack, &settled);
        Self { quorum: finding.quorum, at_last_ack, settled, verdict: finding.verdict(), finding }
    }
}
