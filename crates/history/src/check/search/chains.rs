//! Removes the choices that values with one writer leave no room for, before the search starts.
//!
//! In every valid order, the only write of a value is followed by all reads of that value, and then by the
//! compare-and-set that expects it, if there is one. These operations form a *chain*, which continues as long as the new
//! value also has one writer. No other operation can come between them, so the rest of the history depends only on the
//! chain's first end, its last start, and the values before and after it. One or two operations can express that.

use std::ops::RangeInclusive;

use hashbrown::HashMap;

use super::action::{Action, Completion, Effect, OTHER_VALUE};

/// Actions that have a valid order exactly if the original ones do.
#[derive(Debug, Default)]
pub(super) struct Merged {
    pub(super) actions: Vec<Action>,
    /// The period of each chain. Within it, a violation may appear earlier or later than in the original history.
    pub(super) periods: Vec<RangeInclusive<i64>>,
}

/// The extremes among the times of some operations.
#[derive(Debug, Clone, Copy)]
struct Times {
    min_end: i64,
    max_start: i64,
    /// Excludes unknown outcomes.
    max_end: i64,
}

impl Times {
    fn of(action: &Action) -> Self {
        let max_end = if action.end() == i64::MAX { action.start } else { action.end() };
        Self { min_end: action.end(), max_start: action.start, max_end }
    }

    fn union(self, other: Self) -> Self {
        Self {
            min_end: self.min_end.min(other.min_end),
            max_start: self.max_start.max(other.max_start),
            max_end: self.max_end.max(other.max_end),
        }
    }

    /// Adds operations that must take effect after these. Returns `None` if real time forbids that.
    fn followed_by(self, later: Self) -> Option<Self> {
        (self.max_start <= later.min_end).then(|| self.union(later))
    }
}

/// The operations on one value. `reads` and `successor` are set only if it has one writer.
#[derive(Debug, Default)]
struct Uses {
    writers: usize,
    /// The index of the last writer.
    writer: usize,
    reads: Option<Times>,
    /// The index of the compare-and-set that certainly replaced the value.
    successor: Option<usize>,
    /// Whether an operation outside the value's chain expects it.
    is_expected: bool,
}

/// Returns `None` if a chain has no valid order in itself.
pub(super) fn merge(mut actions: Vec<Action>) -> Option<Merged> {
    let mut values: HashMap<u32, Uses> = HashMap::new();
    for (index, action) in actions.iter().enumerate() {
        if let Some(value) = action.effect.stored {
            let uses = values.entry(value).or_default();
            uses.writers += 1;
            uses.writer = index;
        }
    }
    if actions.iter().any(|action| !action.is_certain) {
        confirm_observed_writes(&mut actions, &values);
    }
    let heads = link(&actions, &mut values)?;

    let mut merged = Merged { actions: Vec::with_capacity(heads.len()), periods: Vec::new() };
    let mut unreached = values.values().filter(|uses| uses.successor.is_some()).count();
    for head in heads {
        let Some(mut value) = head.effect.stored else {
            merged.actions.push(*head);
            continue;
        };
        let mut times = Times::of(head);
        let mut uses = &values[&value];
        let is_chain = uses.reads.is_some() || uses.successor.is_some();
        loop {
            if let Some(reads) = uses.reads {
                times = times.followed_by(reads)?;
            }
            let Some(successor) = uses.successor else { break };
            times = times.followed_by(Times::of(&actions[successor]))?;
            value = actions[successor].effect.stored?;
            uses = &values[&value];
            unreached -= 1;
        }
        let result = if uses.is_expected { value } else { OTHER_VALUE };
        if is_chain {
            merged.add_chain(head, times, result);
        } else if head.is_certain || uses.is_expected {
            merged.actions.push(Action { effect: Effect::new(head.effect.expected, result), ..*head });
        }
    }
    // A compare-and-set that no chain reaches is part of a cycle.
    (unreached == 0).then_some(merged)
}

/// An operation with an unknown outcome took effect if it is the only source of a value that was certainly found.
fn confirm_observed_writes(actions: &mut [Action], values: &HashMap<u32, Uses>) {
    for mut index in 0..actions.len() {
        while actions[index].is_certain
            && let Some(uses) = actions[index].effect.expected.and_then(|value| values.get(&value))
            && uses.writers == 1
            && !actions[uses.writer].is_certain
        {
            index = uses.writer;
            actions[index].is_certain = true;
        }
    }
}

/// Attaches each operation that found a value with one writer to that value, and returns the other operations.
/// Returns `None` if two compare-and-sets replaced the same write.
fn link<'a>(actions: &'a [Action], values: &mut HashMap<u32, Uses>) -> Option<Vec<&'a Action>> {
    let mut heads = Vec::with_capacity(actions.len());
    for (index, action) in actions.iter().enumerate() {
        let Some(uses) = action.effect.expected.and_then(|value| values.get_mut(&value)) else {
            heads.push(action);
            continue;
        };
        if uses.writers > 1 || !action.is_certain {
            uses.is_expected = true;
            heads.push(action);
        } else if action.effect.stored.is_none() {
            let times = Times::of(action);
            uses.reads = Some(uses.reads.map_or(times, |reads| reads.union(times)));
        } else if uses.successor.replace(index).is_some() {
            return None;
        }
    }
    Some(heads)
}

impl Merged {
    fn add_chain(&mut self, head: &Action, times: Times, result: u32) {
        let Times { min_end, max_start, max_end } = times;
        self.periods.push(head.start..=if min_end == i64::MAX { min_end } else { max_end });
        if max_start <= min_end {
            // The whole chain can take effect at one instant.
            self.add(head, Effect::new(head.effect.expected, result), max_start, min_end);
        } else {
            // The chain occupies the register between these two instants.
            self.add(head, head.effect, min_end, min_end);
            self.add(head, Effect::new(head.effect.stored, result), max_start, max_start);
        }
    }

    fn add(&mut self, head: &Action, effect: Effect, start: i64, end: i64) {
        self.actions.push(Action {
            effect,
            start,
            completion: Completion { end, ..head.completion },
            is_certain: true,
        });
    }
}
