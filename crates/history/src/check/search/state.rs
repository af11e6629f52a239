//! What the future needs to know about one way of ordering the past.

use std::cmp::Reverse;

/// A set of slots, with 64 per word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Slots<const WORDS: usize>([u64; WORDS]);

impl<const WORDS: usize> Slots<WORDS> {
    pub(super) const EMPTY: Self = Self([0; WORDS]);

    pub(super) fn contains(&self, slot: usize) -> bool {
        self.0[slot / 64] & (1 << (slot % 64)) != 0
    }

    pub(super) fn insert(&mut self, slot: usize) {
        self.0[slot / 64] |= 1 << (slot % 64);
    }

    pub(super) fn remove(&mut self, slot: usize) {
        self.0[slot / 64] &= !(1 << (slot % 64));
    }

    pub(super) fn remove_all(&mut self, other: &Self) {
        self.0.iter_mut().zip(&other.0).for_each(|(word, other)| *word &= !other);
    }

    pub(super) fn intersects(&self, other: &Self) -> bool {
        self.0.iter().zip(&other.0).any(|(a, b)| a & b != 0)
    }

    fn is_subset(&self, other: &Self) -> bool {
        self.0.iter().zip(&other.0).all(|(a, b)| a & !b == 0)
    }

    fn len(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }
}

#[derive(Debug, Clone)]
pub(super) struct State<const WORDS: usize> {
    pub(super) value: u32,
    /// The operations in flight that must still take effect.
    pub(super) required: Slots<WORDS>,
    /// The writes in flight that may still take effect. A write is available but not required if it could have been
    /// overwritten before anybody saw it.
    pub(super) available: Slots<WORDS>,
    /// The group of each unknown operation that this state has used, sorted, apart from uses that all states share.
    pub(super) used: Vec<usize>,
}

impl<const WORDS: usize> State<WORDS> {
    pub(super) fn new(value: u32, available: Slots<WORDS>) -> Self {
        Self { value, required: Slots::EMPTY, available, used: Vec::new() }
    }

    pub(super) fn uses(&self, group: usize) -> usize {
        self.used.iter().filter(|used| **used == group).count()
    }

    /// Whether the operation in `slot` must or may still take effect.
    pub(super) fn is_pending(&self, slot: usize) -> bool {
        self.required.contains(slot) || self.available.contains(slot)
    }

    /// Whether every future that is possible from `other` is also possible from this state.
    pub(super) fn dominates(&self, other: &Self) -> bool {
        let mut other_used = other.used.iter();
        self.dominates_in_flight(other) && self.used.iter().all(|group| other_used.any(|other| other == group))
    }

    fn dominates_in_flight(&self, other: &Self) -> bool {
        self.value == other.value
            && self.required.is_subset(&other.required)
            && other.available.is_subset(&self.available)
    }

    /// A state with a lower cost is more likely to have a future.
    fn cost(&self) -> (usize, u32, Reverse<u32>) {
        (self.used.len(), self.required.len(), Reverse(self.available.len()))
    }
}

/// Adds a state to a set in which no state dominates another.
pub(super) fn insert<const WORDS: usize>(states: &mut Vec<State<WORDS>>, new: State<WORDS>) {
    if !states.iter().any(|state| state.dominates(&new)) {
        states.retain(|state| !new.dominates(state));
        states.push(new);
    }
}

/// Keeps the `width` most promising states.
///
/// The best state of each value comes first. States that differ from a better one only in their unknown operations
/// come last.
pub(super) fn trim<const WORDS: usize>(states: &mut Vec<State<WORDS>>, width: usize) {
    states.sort_by_key(State::cost);
    let mut tiers: [Vec<State<WORDS>>; 3] = Default::default();
    for state in states.drain(..) {
        let is_new_value = tiers[0].iter().all(|better| better.value != state.value);
        let is_variant = !is_new_value && tiers[..2].iter().flatten().any(|better| better.dominates_in_flight(&state));
        tiers[usize::from(!is_new_value) + usize::from(is_variant)].push(state);
    }
    states.extend(tiers.into_iter().flatten().take(width));
}
