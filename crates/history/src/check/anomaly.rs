//! The evidence for a violation, and its explanation in words.

use crate::counterexample::Counterexample;
use crate::error::quoted;
use crate::history::{Entry, History};
use crate::operation::Outcome;

#[derive(Debug, Clone, Copy)]
pub(super) enum Anomaly<'a> {
    /// A read returned a value whose write does not exist, failed, or had not started.
    InvalidRead { read: &'a Entry, write: Option<&'a Entry> },
    /// A read returned an old value after an operation on a newer value had finished.
    OldValue {
        read: &'a Entry,
        newer: &'a Entry,
        /// An operation on the old value, followed by one on the newer value. `None` if the read found the key absent.
        order: Option<[&'a Entry; 2]>,
        /// The writes of the two values.
        writes: [Option<&'a Entry>; 2],
    },
}

impl<'a> Anomaly<'a> {
    fn read(self) -> &'a Entry {
        let (Self::InvalidRead { read, .. } | Self::OldValue { read, .. }) = self;
        read
    }

    /// The distinct operations involved.
    fn entries(self) -> impl Iterator<Item = &'a Entry> {
        let all = match self {
            Self::InvalidRead { read, write } => [write, Some(read), None, None, None, None],
            Self::OldValue { read, newer, order, writes } => {
                [writes[0], writes[1], order.map(|pair| pair[0]), order.map(|pair| pair[1]), Some(newer), Some(read)]
            }
        };
        (0..all.len()).filter(move |index| !all[..*index].contains(&all[*index])).filter_map(move |index| all[index])
    }

    /// The best example has the lowest rank: the fewest operations, then the earliest read.
    pub(super) fn rank(&self) -> (usize, i64) {
        (self.entries().count(), self.read().start)
    }

    pub(super) fn explain(self, history: &History) -> Counterexample {
        let mut entries: Vec<&Entry> = self.entries().collect();
        entries.sort_by_key(|entry| entry.interval());
        let number = |entry: &Entry| 1 + entries.iter().take_while(|other| **other != entry).count();
        Counterexample {
            key: history.keys.get(self.read().key).to_owned(),
            time_unit: history.time_unit,
            operations: entries.iter().map(|entry| history.resolve(entry).into_owned()).collect(),
            violating_operation: number(self.read()),
            explanation: self.sentences(history, number),
        }
    }

    fn sentences(self, history: &History, number: impl Fn(&Entry) -> usize) -> Vec<String> {
        let value = |entry: &Entry| quoted(history.values.get(entry.value));
        let (read, returned) = (number(self.read()), value(self.read()));
        match self {
            Self::InvalidRead { write: None, .. } => {
                vec![format!("Read {read} returned {returned}, but no operation wrote that value to this key.")]
            }
            Self::InvalidRead { write: Some(write), .. } if write.outcome == Outcome::Fail => vec![
                format!("Read {read} returned {returned}, but the write of that value failed."),
                "If a failed write can still take effect, record its outcome as unknown.".to_owned(),
            ],
            Self::InvalidRead { .. } => {
                vec![format!("Read {read} returned {returned} before the write of that value started.")]
            }
            Self::OldValue { newer, order, .. } => {
                let (witness, expected) = (number(newer), value(newer));
                let rule = format!(
                    "Read {read} started after operation {witness} ended, so it must return {expected} or a newer value."
                );
                let Some([first, second]) = order.map(|pair| pair.map(&number)) else {
                    return vec![rule, "Instead, it found the key absent.".to_owned()];
                };
                let reason = format!("operation {first} ended before operation {second} started");
                vec![rule, format!("Instead, it returned {returned}, which is older because {reason}.")]
            }
        }
    }
}

/// Counts the violations of one guarantee and keeps the best example.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Tally<'a> {
    pub(super) violations: usize,
    pub(super) eligible_reads: usize,
    pub(super) example: Option<Anomaly<'a>>,
}

impl<'a> Tally<'a> {
    /// Counts a read that could have shown a violation.
    pub(super) fn record(&mut self, example: Option<Anomaly<'a>>) {
        self.merge(Self { violations: usize::from(example.is_some()), eligible_reads: 1, example });
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.violations += other.violations;
        self.eligible_reads += other.eligible_reads;
        if other.example.is_some_and(|new| self.example.is_none_or(|best| new.rank() < best.rank())) {
            self.example = other.example;
        }
    }
}
