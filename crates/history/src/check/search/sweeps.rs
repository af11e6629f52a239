//! Searches for a valid order of the operations in a plan.
//!
//! The search sweeps through the completions and tracks the states that the register can be in. Tracking all of them is
//! rarely necessary, so it uses two cheaper bounds:
//!
//! - A sweep that keeps only a few states finds only valid orders. If it reaches the end, the key is linearizable.
//! - A relaxed sweep over a short window allows at least every valid order. If it cannot place an operation, the key is
//!   not linearizable.
//!
//! Where the first sweep is stuck and the second is not, both are repeated from further back with more states, until
//! they agree or the first has kept every state. They then stop at the earliest violation.

use super::action::Completion;
use super::frontier::{Frontier, MAX_USED};
use super::limits::{Budget, Limit};
use super::plan::Plan;
use super::state::State;
use super::step::{Effort, Stepper};

const MAX_CHECKPOINTS: usize = 32;
/// The memory of a search, in sets of states of the full width: the checkpoints and the buffers of a step.
const SETS_IN_MEMORY: usize = MAX_CHECKPOINTS + 2 * VISITED_SETS;
const VISITED_SETS: usize = 16;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Settings {
    pub(crate) memory_limit_bytes: usize,
    /// The number of states that the first sweep keeps.
    pub(crate) width: usize,
    /// The number of completions between checkpoints, and the length of the first window.
    pub(crate) window: usize,
}

impl Settings {
    pub(crate) fn new(memory_limit_bytes: usize) -> Self {
        Self { memory_limit_bytes, width: 8, window: 16 }
    }
}

/// A completion that no order of the operations gets past.
#[derive(Debug, Clone, Copy)]
pub(super) struct Stuck {
    pub(super) completion: Completion,
    /// False if the search reached a limit on an earlier part of the plan.
    pub(super) is_earliest: bool,
}

/// Returns `None` if the plan has a valid order.
pub(super) fn search(plan: &Plan, settings: Settings, budget: &mut Budget<'_>) -> Result<Option<Stuck>, Limit> {
    match plan.slots {
        0..=64 => Search::<1>::new(plan, settings, budget).decide(),
        65..=1024 => Search::<16>::new(plan, settings, budget).decide(),
        _ => Err(Limit::Concurrency),
    }
}

struct Search<'p, 'k, const WORDS: usize> {
    plan: &'p Plan,
    settings: Settings,
    max_width: usize,
    stepper: Stepper<'p, 'k, WORDS>,
    frontier: Frontier<WORDS>,
    /// Earlier frontiers, sorted by position. The first is the start of the history.
    checkpoints: Vec<Frontier<WORDS>>,
}

impl<'p, 'k, const WORDS: usize> Search<'p, 'k, WORDS> {
    fn new(plan: &'p Plan, settings: Settings, budget: &'p mut Budget<'k>) -> Self {
        let used_bytes = if plan.groups.is_empty() { 0 } else { MAX_USED * size_of::<usize>() };
        let max_width = settings.memory_limit_bytes / SETS_IN_MEMORY / (size_of::<State<WORDS>>() + used_bytes);
        let stepper = Stepper::new(plan, budget, VISITED_SETS * max_width);
        let frontier = Frontier::new(plan);
        Self { plan, settings, max_width, stepper, checkpoints: vec![frontier.clone()], frontier }
    }

    fn decide(mut self) -> Result<Option<Stuck>, Limit> {
        // The last quarter of the time is reserved for `find_later_violation`.
        let time_limit = self.stepper.budget.limit;
        self.stepper.budget.limit = time_limit / 4 * 3;
        let earliest = self.find_earliest_violation();
        self.stepper.budget.limit = time_limit;
        let position = match earliest {
            Ok(position) => position,
            Err(limit) => Some(self.find_later_violation().ok_or(limit)?),
        };
        Ok(position
            .map(|position| Stuck { completion: self.plan.completions[position], is_earliest: earliest.is_ok() }))
    }

    fn find_earliest_violation(&mut self) -> Result<Option<usize>, Limit> {
        let narrow = Effort { width: self.settings.width, is_frugal: true, slack: 0 };
        while !self.sweep(self.plan.completions.len(), narrow)? {
            let stuck = self.frontier.position;
            if !self.get_past(stuck, narrow)? {
                return Ok(Some(stuck));
            }
        }
        Ok(None)
    }

    /// Either gets past the completion at which the frontier is stuck, or proves that no order does.
    fn get_past(&mut self, stuck: usize, mut effort: Effort) -> Result<bool, Limit> {
        let mut window = self.settings.window;
        while !self.frontier.is_complete {
            if effort.width >= self.max_width && self.stepper.has_dropped {
                return Err(Limit::Memory);
            }
            if self.stepper.has_dropped {
                effort.width = self.max_width.min(4 * effort.width);
            }
            effort.is_frugal = window == self.settings.window;
            effort.slack = window / self.settings.window / 2;
            self.rewind(stuck.saturating_sub(window));
            if self.refute(stuck, effort.width)?.is_some() {
                return Ok(false);
            }
            if self.sweep(stuck + 1, effort)? {
                return Ok(true);
            }
            window = window.saturating_mul(2);
        }
        Ok(false)
    }

    /// Looks for a violation after the part of the history that could not be decided.
    fn find_later_violation(&mut self) -> Option<usize> {
        self.rewind(self.frontier.position);
        self.refute(self.plan.completions.len() - 1, self.max_width.max(1)).ok()?
    }

    /// Advances to the position `end`. Returns false if the frontier is stuck before it.
    fn sweep(&mut self, end: usize, effort: Effort) -> Result<bool, Limit> {
        self.stepper.has_dropped = false;
        while self.frontier.position < end {
            if !self.stepper.advance(&mut self.frontier, effort)? {
                return Ok(false);
            }
            if self.frontier.position.is_multiple_of(self.settings.window) {
                self.save_checkpoint();
            }
        }
        Ok(true)
    }

    /// Runs a relaxed sweep from the frontier through the completion `last`. Returns the position of a violation.
    fn refute(&mut self, last: usize, width: usize) -> Result<Option<usize>, Limit> {
        let mut relaxed = self.frontier.relaxed(self.plan, last);
        self.stepper.has_dropped = false;
        while relaxed.position <= last && relaxed.is_complete {
            if !self.stepper.advance(&mut relaxed, Effort { width, is_frugal: false, slack: 0 })? {
                return Ok(relaxed.is_complete.then_some(relaxed.position));
            }
        }
        Ok(None)
    }

    /// Older checkpoints are thinned out, so that their spacing grows with their age.
    fn save_checkpoint(&mut self) {
        if self.checkpoints.len() == MAX_CHECKPOINTS {
            let surplus = (1..MAX_CHECKPOINTS - 1).min_by_key(|index| {
                let [before, after] = [index - 1, index + 1].map(|index| self.checkpoints[index].position);
                1024 * (after - before) / (self.frontier.position - after)
            });
            self.checkpoints.remove(surplus.unwrap_or(1));
        }
        self.checkpoints.push(self.frontier.clone());
    }

    /// Returns to the last checkpoint at or before `position`.
    fn rewind(&mut self, position: usize) {
        let count = self.checkpoints.partition_point(|checkpoint| checkpoint.position <= position);
        self.checkpoints.truncate(count);
        self.frontier = self.checkpoints[count - 1].clone();
    }
}
