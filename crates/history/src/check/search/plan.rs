//! The operations on one key, arranged for the search.

use std::collections::BTreeMap;

use super::action::{Action, Completion, Effect};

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
pub(super) struct Plan {
    /// In order of start time.
    pub(super) calls: Vec<Call>,
    /// The same operations in order of end time.
    pub(super) completions: Vec<Completion>,
    /// Sorted by effect.
    pub(super) groups: Vec<Group>,
    /// The highest number of calls in flight.
    pub(super) slots: usize,
    /// When the first operation of any group starts.
    first_unknown: Option<i64>,
}

impl Plan {
    pub(super) fn new(mut actions: Vec<Action>) -> Self {
        actions.sort_by_key(|action| action.start);
        let mut calls = Vec::with_capacity(actions.len());
        let mut ends = Vec::with_capacity(actions.len());
        let mut groups: BTreeMap<Effect, Vec<i64>> = BTreeMap::new();
        for action in actions {
            let Action { effect, start, .. } = action;
            if action.is_certain {
                ends.push((action.completion, calls.len()));
                calls.push(Call { effect, start, rank: 0, slot: 0 });
            } else {
                groups.entry(effect).or_default().push(start);
            }
        }
        ends.sort_by_key(|(completion, _)| *completion);
        let (mut free, mut slots, mut started) = (Vec::new(), 0, 0);
        for (rank, &(completion, index)) in ends.iter().enumerate() {
            while let Some(call) = calls.get_mut(started).filter(|call| call.start <= completion.end) {
                call.slot = free.pop().unwrap_or(slots);
                (slots, started) = (slots.max(call.slot + 1), started + 1);
            }
            calls[index].rank = rank;
            free.push(calls[index].slot);
        }
        let completions = ends.into_iter().map(|(completion, _)| completion).collect();
        let first_unknown = groups.values().map(|starts| starts[0]).min();
        let groups = groups.into_iter().map(|(effect, starts)| Group { effect, starts }).collect();
        Self { calls, completions, groups, slots, first_unknown }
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
