//! The operations on one key, reduced to their times and effects.

use crate::history::Entry;
use crate::operation::{Kind, Outcome};

/// Stands for every value that no operation expects.
pub(super) const OTHER_VALUE: u32 = u32::MAX;

/// A read only expects a value, a write only stores one, and a compare-and-set does both.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Effect {
    pub(super) stored: Option<u32>,
    pub(super) expected: Option<u32>,
}

impl Effect {
    /// A compare-and-set that changes nothing is a read.
    pub(super) fn new(expected: Option<u32>, stored: u32) -> Self {
        Self { stored: (expected != Some(stored)).then_some(stored), expected }
    }
}

/// The end of an operation. The position breaks ties, so that all completions have one order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Completion {
    pub(super) end: i64,
    /// The position of the operation among the entries of its key.
    pub(super) position: usize,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Action {
    pub(super) effect: Effect,
    pub(super) start: i64,
    /// Ends at `i64::MAX` if the outcome is unknown.
    pub(super) completion: Completion,
    /// Whether the operation must take effect.
    pub(super) is_certain: bool,
}

impl Action {
    /// The position of the write that stands for the initial state.
    pub(super) const INITIAL: usize = usize::MAX;

    pub(super) fn end(&self) -> i64 {
        self.completion.end
    }

    pub(super) fn is_observer(&self) -> bool {
        self.is_certain && self.effect.expected.is_some()
    }
}

/// The history as it was known just after the completion `last`, when later outcomes were still unknown. The first
/// action writes the initial value. Failed operations and unsuccessful reads are left out.
pub(super) fn known_at(last: Completion, entries: &[&Entry], initial: u32) -> Vec<Action> {
    let started = &entries[..entries.partition_point(|entry| entry.start <= last.end)];
    let mut actions = Vec::with_capacity(started.len() + 1);
    let completion = Completion { end: i64::MIN, position: Action::INITIAL };
    actions.push(Action { effect: Effect::new(None, initial), start: i64::MIN, completion, is_certain: true });
    for (position, entry) in started.iter().enumerate() {
        let expected = if entry.kind == Kind::Read { Some(entry.value) } else { entry.expected };
        let effect = Effect::new(expected, entry.value);
        let completion = Completion { end: entry.end, position };
        if entry.outcome == Outcome::Ok && completion <= last {
            actions.push(Action { effect, start: entry.start, completion, is_certain: true });
        } else if entry.outcome != Outcome::Fail && effect.stored.is_some() {
            let completion = Completion { end: i64::MAX, position };
            actions.push(Action { effect, start: entry.start, completion, is_certain: false });
        }
    }
    actions
}
