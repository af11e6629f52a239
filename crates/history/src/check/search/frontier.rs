//! The states that the operations up to one point in time can lead to.

use std::collections::BTreeSet;

use super::action::OTHER_VALUE;
use super::moves::{Move, Source};
use super::plan::{Call, Plan};
use super::state::{Slots, State, trim};

/// Bounds the size of a state.
pub(super) const MAX_USED: usize = 32;

#[derive(Debug, Clone)]
pub(super) struct Frontier<const WORDS: usize> {
    /// The rank of the next call to complete.
    pub(super) position: usize,
    /// The number of calls that have started.
    started: usize,
    /// The calls in flight, in order of end time.
    pub(super) open: Vec<Call>,
    pub(super) states: Vec<State<WORDS>>,
    /// The number of operations of each group that all states have used. `None` if they may be reused.
    spent: Option<Vec<usize>>,
    /// Whether no state has been dropped, so that the end of all states proves a violation.
    pub(super) is_complete: bool,
}

impl<const WORDS: usize> Frontier<WORDS> {
    pub(super) fn new(plan: &Plan) -> Self {
        let (states, spent) = (vec![State::new(OTHER_VALUE, Slots::EMPTY)], Some(vec![0; plan.groups.len()]));
        Self { position: 0, started: 0, open: Vec::new(), states, spent, is_complete: true }
    }

    /// A frontier at the same point that allows at least every future that the true one allows, up to the completion
    /// `last`. The register may hold any value, the calls in flight are optional, and unknown operations may be reused.
    pub(super) fn relaxed(&self, plan: &Plan, last: usize) -> Self {
        let mut available = Slots::EMPTY;
        self.open.iter().filter(|call| call.effect.stored.is_some()).for_each(|call| available.insert(call.slot));
        let later = plan.calls[self.started..].iter().take_while(|call| call.start <= plan.completions[last].end);
        let effects = self.open.iter().chain(later).map(|call| call.effect);
        let effects = effects.chain(plan.groups.iter().map(|group| group.effect));
        let values: BTreeSet<u32> = effects.filter_map(|effect| effect.expected).chain([OTHER_VALUE]).collect();
        let states = values.into_iter().map(|value| State::new(value, available)).collect();
        Self { states, spent: None, is_complete: true, open: self.open.clone(), ..*self }
    }

    /// Adds the calls that start before the next one completes. A read of the current value takes effect at once.
    pub(super) fn start_calls(&mut self, plan: &Plan) {
        let now = plan.completions[self.position].end;
        while let Some(call) = plan.calls.get(self.started).filter(|call| call.start <= now) {
            self.started += 1;
            self.open.insert(self.open.partition_point(|other| other.rank < call.rank), *call);
            for state in &mut self.states {
                if call.effect.stored.is_some() {
                    state.available.insert(call.slot);
                }
                if call.effect.stored.is_some() || call.effect.expected != Some(state.value) {
                    state.required.insert(call.slot);
                }
            }
        }
    }

    pub(super) fn call_moves(&self) -> impl Iterator<Item = Move<WORDS>> {
        self.open.iter().filter_map(|call| Move::new(call.effect, Source::Call { slot: call.slot }, &self.open))
    }

    /// The move of a group, unless none of its operations is left.
    fn group_move(&self, plan: &Plan, index: usize) -> Option<Move<WORDS>> {
        let (group, now) = (&plan.groups[index], plan.completions[self.position].end);
        let started = group.starts.partition_point(|start| *start <= now);
        let (source, supply) = match &self.spent {
            Some(spent) => (Source::Group { index, supply: started - spent[index] }, started - spent[index]),
            None => (Source::Unlimited, started),
        };
        if supply == 0 { None } else { Move::new(group.effect, source, &self.open) }
    }

    /// Adds the unknown operations that store a value that a call expects, directly or through a chain of unknown
    /// compare-and-sets.
    pub(super) fn add_group_moves(&self, plan: &Plan, moves: &mut Vec<Move<WORDS>>) {
        let mut wanted: Vec<u32> = self.open.iter().filter_map(|call| call.effect.expected).collect();
        let (mut visited, mut chained) = (Vec::new(), Vec::new());
        while let Some(value) = wanted.pop() {
            if visited.contains(&value) {
                continue;
            }
            visited.push(value);
            for new in plan.groups_storing(value).filter_map(|index| self.group_move(plan, index)) {
                wanted.extend(new.expected);
                chained.extend(new.expected);
                moves.push(new);
            }
        }
        for next in moves {
            next.is_useful |= chained.contains(&next.stored);
        }
    }

    /// Moves the uses of unknown operations that all states share into `spent`. Returns whether states had to be
    /// dropped, because they differed in too many uses.
    pub(super) fn settle_uses(&mut self) -> bool {
        let count = self.states.len();
        loop {
            while let Some(group) = self.shared_use() {
                self.spend(group);
            }
            if self.states.iter().all(|state| state.used.len() <= MAX_USED) {
                return self.states.len() < count;
            }
            let half = self.states.len() / 2;
            trim(&mut self.states, half);
            self.is_complete = false;
        }
    }

    fn shared_use(&self) -> Option<usize> {
        let mut candidates = self.states.first()?.used.iter().copied();
        candidates.find(|group| self.states.iter().all(|state| state.used.contains(group)))
    }

    fn spend(&mut self, group: usize) {
        for state in &mut self.states {
            state.used.remove(state.used.partition_point(|used| *used < group));
        }
        if let Some(spent) = &mut self.spent {
            spent[group] += 1;
        }
    }
}
