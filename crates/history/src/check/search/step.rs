//! Advances a frontier past one completion.
//!
//! Operations take effect as late as possible: only when one of them completes, and only in a sequence that ends with
//! that operation. See Lowe, "Testing for Linearizability" (2017).

use std::mem;

use super::frontier::Frontier;
use super::limits::{Budget, Limit};
use super::moves::Move;
use super::plan::Plan;
use super::state::{State, insert, trim};

/// How many of the possible states a step keeps.
#[derive(Debug, Clone, Copy)]
pub(super) struct Effort {
    pub(super) width: usize,
    /// Whether unknown operations are used only if no state can continue without them.
    pub(super) is_frugal: bool,
    /// How many more unknown operations a state may use than the thriftiest state that has placed the operation.
    pub(super) slack: usize,
}

/// Holds the buffers that all steps share.
#[derive(Debug)]
pub(super) struct Stepper<'p, 'k, const WORDS: usize> {
    plan: &'p Plan,
    pub(super) budget: &'p mut Budget<'k>,
    /// The most states that one step may visit.
    max_visited: usize,
    moves: Vec<Move<WORDS>>,
    /// States in which the completing operation is pending, before and after they are expanded.
    layer: Vec<State<WORDS>>,
    visited: Vec<State<WORDS>>,
    finished: Vec<State<WORDS>>,
    /// Whether a step has dropped a state since this field was last cleared.
    pub(super) has_dropped: bool,
    /// Whether the current step has exceeded its slack, which more width would not have prevented.
    lacks_slack: bool,
}

impl<'p, 'k, const WORDS: usize> Stepper<'p, 'k, WORDS> {
    pub(super) fn new(plan: &'p Plan, budget: &'p mut Budget<'k>, max_visited: usize) -> Self {
        let [layer, visited, finished] = Default::default();
        Self {
            plan,
            budget,
            max_visited,
            moves: Vec::new(),
            layer,
            visited,
            finished,
            has_dropped: false,
            lacks_slack: false,
        }
    }

    /// Returns false, and stays before the completion, if no state can place the completing operation.
    pub(super) fn advance(&mut self, frontier: &mut Frontier<WORDS>, effort: Effort) -> Result<bool, Limit> {
        frontier.start_calls(self.plan);
        let slot = frontier.open[0].slot;
        if frontier.states.iter().any(|state| state.is_pending(slot)) {
            self.place(frontier, effort)?;
            frontier.is_complete &= !self.has_dropped && !self.lacks_slack;
            if self.finished.is_empty() {
                return Ok(false);
            }
            mem::swap(&mut frontier.states, &mut self.finished);
            self.has_dropped |= frontier.settle_uses();
        }
        frontier.open.remove(0);
        frontier.position += 1;
        Ok(true)
    }

    fn place(&mut self, frontier: &Frontier<WORDS>, effort: Effort) -> Result<(), Limit> {
        self.lacks_slack = false;
        self.moves.clear();
        self.moves.extend(frontier.call_moves());
        if effort.is_frugal {
            self.explore(frontier, effort, false)?;
            self.has_dropped |= self.plan.has_unknown_by(frontier.position);
            if !self.finished.is_empty() {
                return Ok(());
            }
        }
        frontier.add_group_moves(self.plan, &mut self.moves);
        self.explore(frontier, effort, effort.is_frugal)
    }

    /// Collects in `finished` the states after each sequence of moves that places the completing operation.
    fn explore(&mut self, frontier: &Frontier<WORDS>, effort: Effort, only_shortest: bool) -> Result<(), Limit> {
        let width = effort.width;
        let slot = frontier.open[0].slot;
        self.layer.clear();
        self.visited.clear();
        self.finished.clear();
        for state in &frontier.states {
            self.budget.spend(self.finished.len())?;
            if state.is_pending(slot) {
                self.layer.push(state.clone());
            }
            if !state.required.contains(slot) {
                let mut skipped = state.clone();
                skipped.available.remove(slot);
                insert(&mut self.finished, skipped);
            }
        }
        while !self.layer.is_empty() {
            let first = self.visited.len();
            self.visited.append(&mut self.layer);
            if self.visited.len() > self.max_visited {
                return Err(Limit::Memory);
            }
            for index in first..self.visited.len() {
                self.expand(index, slot)?;
                self.trim_above(2 * width, width);
            }
            self.drop_wasteful(effort.slack);
            self.trim_above(width, width);
            if only_shortest && !self.finished.is_empty() {
                self.has_dropped |= !self.layer.is_empty();
                break;
            }
        }
        self.trim_above(width, width);
        Ok(())
    }

    fn expand(&mut self, index: usize, slot: usize) -> Result<(), Limit> {
        let state = &self.visited[index];
        for next in self.moves.iter().filter_map(|next| next.apply(state)) {
            self.budget.spend(self.visited.len() + self.layer.len() + self.finished.len())?;
            if !next.is_pending(slot) {
                insert(&mut self.finished, next);
            } else if !self.visited.iter().any(|state| state.dominates(&next)) {
                insert(&mut self.layer, next);
            }
        }
        self.budget.spend(self.moves.len())
    }

    /// Unknown compare-and-sets can connect two values in exponentially many ways, and the long ways are rarely needed.
    fn drop_wasteful(&mut self, slack: usize) {
        let Some(fewest) = self.finished.iter().map(|state| state.used.len()).min() else { return };
        let count = self.layer.len();
        self.layer.retain(|state| state.used.len() <= fewest + slack);
        self.lacks_slack |= self.layer.len() < count;
    }

    fn trim_above(&mut self, threshold: usize, width: usize) {
        for states in [&mut self.layer, &mut self.finished] {
            if states.len() > threshold {
                trim(states, width);
                self.has_dropped = true;
            }
        }
    }
}
