//! Decides the history of one key, and finds its earliest violation.

use super::action::{self, Action, Completion};
use super::chains;
use super::limits::{Budget, Limit};
use super::plan::Plan;
use super::sweeps::{self, Settings, Stuck};
use crate::history::Entry;

/// An upper estimate for the actions, the chains, the plan and the proof of a key.
pub(crate) const BYTES_PER_OPERATION: usize = 600;
/// The cost of preparing one action for the search, in comparisons of states.
pub(super) const WORK_PER_ACTION: usize = 20;

/// A read or compare-and-set at whose end the operations have no valid order.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Unplaced<'a> {
    pub(crate) entry: &'a Entry,
    /// False if the search reached a limit on an earlier part of the history.
    pub(crate) is_earliest: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Verdict {
    Valid,
    Violated(Stuck),
    /// The violation involves a chain, so the time at which it becomes certain is at best known approximately.
    ViolatedNear(Option<i64>),
}

/// The history of one key.
pub(crate) struct Register<'e, 'a> {
    /// Sorted by start time.
    pub(crate) entries: &'e [&'a Entry],
    pub(crate) initial: u32,
    pub(crate) settings: Settings,
}

impl<'a> Register<'_, 'a> {
    /// Returns `None` if the history is linearizable up to the time `until`.
    pub(crate) fn first_violation(&self, until: i64, budget: &mut Budget<'_>) -> Result<Option<Unplaced<'a>>, Limit> {
        if self.settings.memory_limit_bytes == 0 {
            return Err(Limit::Memory);
        }
        let last = Completion { end: until, position: usize::MAX };
        let stuck = match self.decide(self.known_at(last), budget)? {
            Verdict::Valid => return Ok(None),
            Verdict::Violated(stuck) => stuck,
            Verdict::ViolatedNear(time) => self.bisect(last, time, budget),
        };
        Ok(Some(Unplaced { entry: self.entries[stuck.completion.position], is_earliest: stuck.is_earliest }))
    }

    /// Finds the shortest violated prefix of a history that is violated at `last`.
    fn bisect(&self, last: Completion, estimate: Option<i64>, budget: &mut Budget<'_>) -> Stuck {
        let observers = self.known_at(last).into_iter().filter(Action::is_observer);
        let mut candidates: Vec<Completion> = observers.map(|action| action.completion).collect();
        candidates.sort_unstable();
        let estimate = estimate.map_or(0, |time| candidates.partition_point(|candidate| candidate.end < time));
        let mut guesses = [estimate, estimate.saturating_sub(1)].into_iter();
        let (mut low, mut high) = (0, candidates.len() - 1);
        while low < high {
            let middle = guesses.find(|guess| (low..high).contains(guess)).unwrap_or(low.midpoint(high));
            match self.decide(self.known_at(candidates[middle]), budget) {
                Ok(Verdict::Valid) => low = middle + 1,
                Ok(Verdict::Violated(stuck)) => return stuck,
                Ok(Verdict::ViolatedNear(_)) => high = middle,
                Err(_) => break,
            }
        }
        Stuck { completion: candidates[high], is_earliest: low == high }
    }

    pub(super) fn known_at(&self, last: Completion) -> Vec<Action> {
        action::known_at(last, self.entries, self.initial)
    }

    pub(super) fn decide(&self, actions: Vec<Action>, budget: &mut Budget<'_>) -> Result<Verdict, Limit> {
        budget.spend(WORK_PER_ACTION * actions.len())?;
        let Some(merged) = chains::merge(actions) else { return Ok(Verdict::ViolatedNear(None)) };
        let Some(stuck) = sweeps::search(&Plan::new(merged.actions), self.settings, budget)? else {
            return Ok(Verdict::Valid);
        };
        let time = stuck.completion.end;
        let is_in_chain = merged.periods.iter().any(|period| period.contains(&time));
        Ok(if is_in_chain { Verdict::ViolatedNear(Some(time)) } else { Verdict::Violated(stuck) })
    }
}
