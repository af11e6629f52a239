//! The writes that are worth applying when an operation completes.

use super::action::Effect;
use super::plan::Call;
use super::state::{Slots, State};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// A successful operation in flight.
    Call { slot: usize },
    /// An operation with an unknown outcome, of which each state may use `supply`.
    Group { index: usize, supply: usize },
    /// An operation with an unknown outcome that may take effect any number of times.
    Unlimited,
}

/// A write or compare-and-set, and its relation to the operations in flight.
#[derive(Debug, Clone)]
pub(super) struct Move<const WORDS: usize> {
    pub(super) source: Source,
    pub(super) expected: Option<u32>,
    pub(super) stored: u32,
    /// Whether the move is worth making even if no operation in flight expects its value.
    pub(super) is_useful: bool,
    /// The reads and compare-and-sets that expect its value.
    observers: Slots<WORDS>,
    /// The reads of its value and, unless it is a compare-and-set, the writes that it may have overwritten unseen.
    satisfied: Slots<WORDS>,
    /// Identical operations that end earlier, and should therefore be applied first.
    twins: Slots<WORDS>,
}

impl<const WORDS: usize> Move<WORDS> {
    /// Returns `None` for a read. `open` is in order of end time, so its first operation is the one that completes.
    pub(super) fn new(effect: Effect, source: Source, open: &[Call]) -> Option<Self> {
        let Effect { stored, expected } = effect;
        let is_call = matches!(source, Source::Call { .. });
        let is_useful = is_call && expected.is_some() || source == Source::Call { slot: open.first()?.slot };
        let [observers, satisfied, twins] = [Slots::EMPTY; 3];
        let mut new = Self { source, expected, stored: stored?, is_useful, observers, satisfied, twins };
        let mut ends_earlier = true;
        for call in open {
            let is_observer = call.effect.expected == stored;
            if is_observer {
                new.observers.insert(call.slot);
            }
            if is_observer && call.effect.stored.is_none() || expected.or(call.effect.expected).is_none() {
                new.satisfied.insert(call.slot);
            }
            ends_earlier &= source != Source::Call { slot: call.slot };
            if ends_earlier && call.effect == effect {
                new.twins.insert(call.slot);
            }
        }
        Some(new)
    }

    /// Whether the state has not used up this operation.
    pub(super) fn is_available(&self, state: &State<WORDS>) -> bool {
        match self.source {
            Source::Call { slot } => state.available.contains(slot),
            Source::Group { index, supply } => state.uses(index) < supply,
            Source::Unlimited => true,
        }
    }

    /// The state after the move, or `None` if the move is impossible or another move is at least as good.
    pub(super) fn apply(&self, state: &State<WORDS>) -> Option<State<WORDS>> {
        let is_wanted =
            self.is_useful || self.observers.intersects(&state.required) || self.observers.intersects(&state.available);
        let (is_legal, twins_first) = match self.expected {
            Some(expected) => (expected == state.value, &state.required),
            None => (true, &state.available),
        };
        if !is_legal || !is_wanted || self.twins.intersects(twins_first) || !self.is_available(state) {
            return None;
        }
        let mut next = State { value: self.stored, ..state.clone() };
        next.required.remove_all(&self.satisfied);
        match self.source {
            Source::Call { slot } => {
                next.required.remove(slot);
                next.available.remove(slot);
            }
            Source::Group { index, .. } => next.used.insert(state.used.partition_point(|used| *used < index), index),
            Source::Unlimited => {}
        }
        Some(next)
    }
}
