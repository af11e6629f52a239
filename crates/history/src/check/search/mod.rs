//! Decides linearizability for a key with compare-and-set, deletes or repeated values, which is NP-complete.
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

mod frontier;
mod limits;
mod moves;
mod plan;
mod state;
mod step;
#[cfg(test)]
mod tests;

use std::time::Duration;

use self::frontier::{Frontier, MAX_USED};
use self::limits::Deadline;
pub use self::limits::Limit;
use self::plan::Plan;
use self::state::State;
use self::step::{Effort, Stepper};
use crate::history::Entry;

const MAX_CHECKPOINTS: usize = 32;
/// The memory of a search, in sets of states of the full width: the checkpoints and the buffers of a step.
const SETS_IN_MEMORY: usize = MAX_CHECKPOINTS + 2 * VISITED_SETS;
const VISITED_SETS: usize = 16;

#[derive(Debug, Clone, Copy)]
pub(super) struct Settings {
    time_limit: Duration,
    memory_limit_bytes: usize,
    /// The number of states that the first sweep keeps.
    width: usize,
    /// The number of completions between checkpoints, and the length of the first window.
    window: usize,
}

impl Settings {
    pub(super) fn new(time_limit: Duration, memory_limit_bytes: usize) -> Self {
        Self { time_limit, memory_limit_bytes, width: 8, window: 16 }
    }
}

/// A read or compare-and-set that fits no order of the operations that started before it ended.
#[derive(Debug, Clone)]
pub(super) struct Unplaced<'a> {
    pub(super) entry: &'a Entry,
    /// Includes every value that the register can have held when the operation ended.
    pub(super) possible_values: Vec<u32>,
    /// False if the search reached a limit on an earlier part of the history.
    pub(super) is_earliest: bool,
}

/// Checks one key's entries, which are sorted by start time. Returns `None` if they are linearizable.
pub(super) fn find_violation<'a>(
    entries: &[&'a Entry],
    initial: u32,
    settings: Settings,
) -> Result<Option<Unplaced<'a>>, Limit> {
    let plan = Plan::new(entries, initial);
    match plan.slots {
        0..=64 => Search::<1>::new(&plan, settings).decide(),
        65..=1024 => Search::<16>::new(&plan, settings).decide(),
        _ => Err(Limit::Concurrency),
    }
}

struct Search<'p, 'a, const WORDS: usize> {
    plan: &'p Plan<'a>,
    settings: Settings,
    max_width: usize,
    stepper: Stepper<'p, WORDS>,
    frontier: Frontier<WORDS>,
    /// Earlier frontiers, sorted by position. The first is the start of the history.
    checkpoints: Vec<Frontier<WORDS>>,
}

impl<'p, 'a, const WORDS: usize> Search<'p, 'a, WORDS> {
    fn new(plan: &'p Plan<'a>, settings: Settings) -> Self {
        let used_bytes = if plan.groups.is_empty() { 0 } else { MAX_USED * size_of::<usize>() };
        let max_width = settings.memory_limit_bytes / SETS_IN_MEMORY / (size_of::<State<WORDS>>() + used_bytes);
        // The last quarter of the time is reserved for `find_later_violation`.
        let stepper = Stepper::new(plan, Deadline::after(settings.time_limit / 4 * 3), VISITED_SETS * max_width);
        let frontier = Frontier::new(plan);
        Self { plan, settings, max_width, stepper, checkpoints: vec![frontier.clone()], frontier }
    }

    fn decide(mut self) -> Result<Option<Unplaced<'a>>, Limit> {
        self.find_earliest_violation().or_else(|limit| self.find_later_violation().map(Some).ok_or(limit))
    }

    fn find_earliest_violation(&mut self) -> Result<Option<Unplaced<'a>>, Limit> {
        let narrow = Effort { width: self.settings.width, is_frugal: true };
        while !self.sweep(self.plan.completions.len(), narrow)? {
            if let Some(violation) = self.resolve(narrow)? {
                return Ok(Some(violation));
            }
        }
        Ok(None)
    }

    /// Either gets past the completion at which the frontier is stuck, or proves that no order does.
    fn resolve(&mut self, mut effort: Effort) -> Result<Option<Unplaced<'a>>, Limit> {
        let (stuck, mut window) = (self.frontier.position, self.settings.window);
        let (entry, recent_values) = (self.plan.completions[stuck], self.frontier.recent_values(self.plan));
        loop {
            if let Some(violation) = self.violation(&self.frontier) {
                return Ok(Some(violation));
            }
            if effort.width >= self.max_width && self.stepper.has_dropped {
                return Err(Limit::Memory);
            }
            if self.stepper.has_dropped {
                effort.width = self.max_width.min(4 * effort.width);
            }
            effort.is_frugal = window == self.settings.window;
            self.rewind(stuck.saturating_sub(window));
            if let Some(violation) = self.refute(stuck, effort.width)? {
                return Ok(Some(violation));
            }
            if entry.observed().is_some_and(|value| !recent_values.contains(&value)) {
                return Ok(Some(Unplaced { entry, possible_values: recent_values, is_earliest: true }));
            }
            if self.sweep(stuck + 1, effort)? {
                return Ok(None);
            }
            window = window.saturating_mul(2);
        }
    }

    /// Looks for a violation after the part of the history that could not be decided.
    fn find_later_violation(&mut self) -> Option<Unplaced<'a>> {
        self.stepper.deadline = Deadline::after(self.settings.time_limit / 4);
        self.rewind(self.frontier.position);
        let violation = self.refute(self.plan.completions.len() - 1, self.max_width.max(1)).ok()??;
        Some(Unplaced { is_earliest: false, ..violation })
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

    /// Runs a relaxed sweep from the frontier through the completion `last`.
    fn refute(&mut self, last: usize, width: usize) -> Result<Option<Unplaced<'a>>, Limit> {
        let mut relaxed = self.frontier.relaxed(self.plan, last);
        self.stepper.has_dropped = false;
        while relaxed.position <= last && relaxed.is_complete {
            if !self.stepper.advance(&mut relaxed, Effort { width, is_frugal: false })? {
                return Ok(self.violation(&relaxed));
            }
        }
        Ok(None)
    }

    /// The violation that a stuck frontier proves, if it has kept every state.
    fn violation(&self, stuck: &Frontier<WORDS>) -> Option<Unplaced<'a>> {
        let possible_values = stuck.is_complete.then(|| stuck.possible_values(self.plan))??;
        Some(Unplaced { entry: self.plan.completions[stuck.position], possible_values, is_earliest: true })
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
