//! Finds values that only the initial state of their key can explain.

use std::collections::BTreeMap;

use crate::history::{Entry, History};
use crate::operation::{Kind, Outcome};

impl History {
    /// Lets a key start with a value that nothing else can explain, for a history whose initial state is unknown. Such a key
    /// is violated if it has a violation even then, and is otherwise undecided.
    pub fn assume_initial_values(&mut self) {
        self.assumed_initial = first_observers(self).into_iter().map(|(key, entry)| (key, entry.needed())).collect();
        if !self.assumed_initial.is_empty() {
            self.mark_initial_values();
        }
    }
}

/// For each key that has one, the first operation that found a value before any operation on the key had succeeded, and
/// before any attempt to write that value.
pub(crate) fn first_observers(history: &History) -> BTreeMap<u32, &Entry> {
    let mut first_success = vec![i64::MAX; history.keys.len()];
    let mut first_attempt = vec![i64::MAX; history.values.len()];
    for entry in &history.entries {
        if entry.outcome == Outcome::Ok {
            first_success[entry.key as usize] = first_success[entry.key as usize].min(entry.end);
        }
        // A write that is recorded as failed is a likelier source than the initial state, unless it is a compare-and-set.
        if entry.may_write() || entry.kind == Kind::Write && entry.expected.is_none() {
            first_attempt[entry.value as usize] = first_attempt[entry.value as usize].min(entry.start);
        }
    }
    let mut observers: BTreeMap<u32, &Entry> = BTreeMap::new();
    for entry in &history.entries {
        let Some(value) = entry.observed() else { continue };
        let is_first = entry.start <= first_success[entry.key as usize] && entry.end < first_attempt[value as usize];
        if is_first && !history.value(value).is_absent() {
            let first = observers.entry(entry.key).or_insert(entry);
            *first = if entry.end < first.end { entry } else { first };
        }
    }
    observers
}
