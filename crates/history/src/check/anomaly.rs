//! The evidence for a violation, and its explanation in words.

use crate::counterexample::Counterexample;
use crate::history::{Entry, History};
use crate::operation::Outcome;

/// Which of several violations becomes the counterexample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Example {
    /// One with few operations, which illustrates the guarantee.
    Shortest,
    /// The one whose violating operation ends first, which shows where the trouble starts.
    Earliest,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Anomaly<'a> {
    /// A read returned a value whose write does not exist, failed, or had not started.
    InvalidRead { read: &'a Entry, write: Option<&'a Entry> },
    /// A read returned an old value after an operation on a newer value had finished.
    OldValue {
        read: &'a Entry,
        newer: &'a Entry,
        /// An operation on the old value, followed by one on the newer value. `None` for the initial value.
        order: Option<[&'a Entry; 2]>,
        /// The writes of the two values.
        writes: [Option<&'a Entry>; 2],
    },
}

impl<'a> Anomaly<'a> {
    pub(super) fn read(self) -> &'a Entry {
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

    /// The shortest example has the lowest rank: the fewest operations, then the earliest read.
    pub(super) fn rank(&self) -> (usize, i64) {
        (self.entries().count(), self.read().start)
    }

    pub(super) fn explain(self, history: &History) -> Counterexample {
        let entries: Vec<&Entry> = self.entries().collect();
        let mut example = Counterexample::new(history, entries.clone(), self.read());
        example.explanation = self.sentences(history, |entry| Counterexample::number(&entries, entry));
        example
    }

    fn sentences(self, history: &History, number: impl Fn(&Entry) -> usize) -> Vec<String> {
        let (read, returned) = (number(self.read()), history.value(self.read().value));
        match self {
            Self::InvalidRead { .. } if returned.is_absent() => {
                let initial = &history.initial;
                vec![format!("Read {read} found the key absent, but it starts with {initial} and was never deleted.")]
            }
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
                let (witness, expected) = (number(newer), history.value(newer.value));
                let rule = format!(
                    "Read {read} started after operation {witness} ended, so it must return {expected} or a newer value."
                );
                let Some([first, second]) = order.map(|pair| pair.map(&number)) else {
                    if returned.is_absent() {
                        return vec![rule, "Instead, it found the key absent.".to_owned()];
                    }
                    return vec![rule, format!("Instead, it returned the initial value {returned}.")];
                };
                let reason = format!("operation {first} ended before operation {second} started");
                vec![rule, format!("Instead, it returned {returned}, which is older because {reason}.")]
            }
        }
    }
}

/// Counts the violations of one guarantee and keeps the best examples.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Tally<'a> {
    pub(super) violations: usize,
    pub(super) eligible_reads: usize,
    pub(super) shortest: Option<Anomaly<'a>>,
    pub(super) earliest: Option<Anomaly<'a>>,
}

impl<'a> Tally<'a> {
    /// The tally of one read that could have shown a violation.
    pub(super) fn of(example: Option<Anomaly<'a>>) -> Self {
        Self { violations: usize::from(example.is_some()), eligible_reads: 1, shortest: example, earliest: example }
    }

    pub(super) fn record(&mut self, example: Option<Anomaly<'a>>) {
        if example.is_some() { self.merge(Self::of(example)) } else { self.eligible_reads += 1 }
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.violations += other.violations;
        self.eligible_reads += other.eligible_reads;
        if other.shortest.is_some_and(|new| self.shortest.is_none_or(|best| new.rank() < best.rank())) {
            self.shortest = other.shortest;
        }
        if other.earliest.is_some_and(|new| self.earliest.is_none_or(|best| new.read().end < best.read().end)) {
            self.earliest = other.earliest;
        }
    }

    pub(super) fn example(&self, choice: Example) -> Option<Anomaly<'a>> {
        match choice {
            Example::Shortest => self.shortest,
            Example::Earliest => self.earliest,
        }
    }
}
