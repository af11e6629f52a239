//! The operations on one key, arranged for the search.

use std::collections::BTreeMap;

use crate::history::Entry;
use crate::operation::{Kind, Outcome};

/// A read only expects a value, a write only stores one, and a compare-and-set does both.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Effect {
    pub(super) stored: Option<u32>,
    pub(super) expected: Option<u32>,
}

impl Effect {
    fn of(entry: &Entry) -> Self {
        // A compare-and-set that changes nothing is a read.
        if entry.kind == Kind::Read || entry.expected == Some(entry.value) {
            Self { stored: None, expected: Some(entry.value) }
        } else {
            Self { stored: Some(entry.value), expected: entry.expected }
        }
    }
}

/// A successful operation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Call {
    pub(super) effect: Effect,
    pub(super) start: i64,
    /// The position in [`Plan::completions`].
    pub(super) rank: usize,
    /// The operation's bit in a state. Another operation reuses it after this one has completed.
    pub(super) slot: usize,
}

/// Identical operations with an unknown outcome. Once they have started, only their number matters.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) effect: Effect,
    pub(super) starts: Vec<i64>,
}

#[derive(Debug)]
pub(super) struct Plan<'a> {
    pub(super) initial: u32,
    /// In order of start time.
    pub(super) calls: Vec<Call>,
    /// The same operations in order of end time.
    pub(super) completions: Vec<&'a Entry>,
    /// Sorted by effect.
    pub(super) groups: Vec<Group>,
    /// The highest number of calls in flight.
    pub(super) slots: usize,
    /// When the first operation of any group starts.
    first_unknown: Option<i64>,
}

impl<'a> Plan<'a> {
    /// `entries` are sorted by start time. Failed operations and unsuccessful reads are left out.
    pub(super) fn new(entries: &[&'a Entry], initial: u32) -> Self {
        let (mut calls, mut ends) = (Vec::with_capacity(entries.len()), Vec::with_capacity(entries.len()));
        let mut groups: BTreeMap<Effect, Vec<i64>> = BTreeMap::new();
        for &entry in entries {
            let effect = Effect::of(entry);
            if entry.outcome == Outcome::Ok {
                ends.push((entry, calls.len()));
                calls.push(Call { effect, start: entry.start, rank: 0, slot: 0 });
            } else if entry.outcome == Outcome::Unknown && effect.stored.is_some() {
                groups.entry(effect).or_default().push(entry.start);
            }
        }
        ends.sort_by_key(|(entry, _)| entry.end);
        let (mut free, mut slots, mut started) = (Vec::new(), 0, 0);
        for (rank, &(entry, index)) in ends.iter().enumerate() {
            while let Some(call) = calls.get_mut(started).filter(|call| call.start <= entry.end) {
                call.slot = free.pop().unwrap_or(slots);
                (slots, started) = (slots.max(call.slot + 1), started + 1);
            }
            calls[index].rank = rank;
            free.push(calls[index].slot);
        }
        let completions = ends.into_iter().map(|(entry, _)| entry).collect();
        let first_unknown = groups.values().map(|starts| starts[0]).min();
        let groups = groups.into_iter().map(|(effect, starts)| Group { effect, starts }).collect();
        Self { initial, calls, completions, groups, slots, first_unknown }
    }

    /// Whether an operation with an unknown outcome has started by the completion at `position`.
    pub(super) fn has_unknown_by(&self, position: usize) -> bool {
        self.first_unknown.is_some_and(|start| start <= self.completions[position].end)
    }

    /// The indices of the groups that store `value`.
    pub(super) fn groups_storing(&self, value: u32) -> impl Iterator<Item = usize> {
        let first = self.groups.partition_point(|group| group.effect.stored < Some(value));
        (first..self.groups.len()).take_while(move |index| self.groups[*index].effect.stored == Some(value))
    }
}
