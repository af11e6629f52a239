//! Decides when a key is polled again.

use std::collections::BTreeSet;

use labctl_core::model::{Micros, TimeSpan, WriteId};

/// The minimum interval between polls of a key is 1% of the age of the key's newest unseen write, so polling backs off
/// for late or lost writes. With the default interval, the backoff begins at twice the maximum delay.
const BACKOFF_DIVISOR: i64 = 100;

/// The writes to one key that a follower has not yet returned.
#[derive(Debug, Default)]
pub(super) struct Unseen {
    pub(super) writes: BTreeSet<WriteId>,
    /// The times at which the poller learned of the writes, in that order, which need not be the order of their IDs. The
    /// last entry is always in `writes`.
    noticed: Vec<(WriteId, Micros)>,
    /// When the key was last polled.
    pub(super) polled: Option<Micros>,
}

impl Unseen {
    pub(super) fn insert(&mut self, write: WriteId, now: Micros) {
        self.writes.insert(write);
        self.noticed.push((write, now));
    }

    pub(super) fn remove(&mut self, write: WriteId) {
        self.writes.remove(&write);
        while self.noticed.last().is_some_and(|(newest, _)| !self.writes.contains(newest)) {
            self.noticed.pop();
        }
    }

    /// Whether a write may still arrive and the backoff interval has elapsed.
    pub(super) fn is_due(&self, now: Micros, timeout: TimeSpan) -> bool {
        let Some(&(_, newest)) = self.noticed.last() else { return false };
        let age = (now - newest).get();
        newest + timeout > now && self.polled.is_none_or(|polled| (now - polled).get() * BACKOFF_DIVISOR >= age)
    }
}
