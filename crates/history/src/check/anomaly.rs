//! The evidence for a violation that needs no search.

use crate::history::Entry;

/// Which of several violations becomes the counterexample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Example {
    /// One with few operations, which illustrates the guarantee.
    Shortest,
    /// The one whose violating operation ends first, which shows where the trouble starts.
    Earliest,
}

/// A successful compare-and-set counts as a read of the value that it expected.
#[derive(Debug, Clone, Copy)]
pub(super) enum Anomaly<'a> {
    /// A read returned a value whose writes do not exist, failed, or had not started.
    InvalidRead { read: &'a Entry },
    /// A read returned an old value after an operation on a newer value had finished.
    OldValue {
        read: &'a Entry,
        newer: &'a Entry,
        /// An operation on the old value, followed by one on the newer value. `None` for the initial value.
        order: Option<[&'a Entry; 2]>,
        /// The last write of the old value.
        write: Option<&'a Entry>,
        newer_write: &'a Entry,
    },
}

impl<'a> Anomaly<'a> {
    pub(super) fn read(self) -> &'a Entry {
        let (Self::InvalidRead { read } | Self::OldValue { read, .. }) = self;
        read
    }

    /// The distinct operations involved.
    pub(super) fn entries(self) -> impl Iterator<Item = &'a Entry> {
        let all = match self {
            Self::InvalidRead { read } => [Some(read), None, None, None, None, None],
            Self::OldValue { read, newer, order, write, newer_write } => [
                write,
                Some(newer_write),
                order.map(|pair| pair[0]),
                order.map(|pair| pair[1]),
                Some(newer),
                Some(read),
            ],
        };
        (0..all.len()).filter(move |index| !all[..*index].contains(&all[*index])).filter_map(move |index| all[index])
    }

    /// The shortest example has the lowest rank: the fewest operations, then the earliest read.
    pub(super) fn rank(&self) -> (usize, i64) {
        (self.entries().count(), self.read().start)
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
