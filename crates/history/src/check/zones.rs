//! Attributes reads to writes, and summarizes a write and its reads as a time interval, called a zone.

use super::anomaly::Anomaly;
use crate::history::{Entry, History};
use crate::operation::Outcome;

/// The extremes among one write and the reads that only this write can explain.
#[derive(Debug, Clone, Copy)]
pub(super) struct Zone<'a> {
    /// `None` for the initial state, which behaves like a write that precedes every operation.
    pub(super) write: Option<&'a Entry>,
    pub(super) first_to_end: &'a Entry,
    pub(super) last_to_start: &'a Entry,
}

impl<'a> Zone<'a> {
    pub(super) fn of_write(write: &'a Entry) -> Self {
        Self { write: Some(write), first_to_end: write, last_to_start: write }
    }

    pub(super) fn of_initial(read: &'a Entry) -> Self {
        Self { write: None, first_to_end: read, last_to_start: read }
    }

    pub(super) fn add(&mut self, read: &'a Entry) {
        if read.end < self.first_to_end.deadline() {
            self.first_to_end = read;
        }
        if read.start > self.last_to_start.start {
            self.last_to_start = read;
        }
    }

    /// The value was written no later than this time.
    pub(super) fn min_end(&self) -> i64 {
        self.write.map_or(i64::MIN, |_| self.first_to_end.deadline())
    }

    /// The value was overwritten no earlier than this time.
    pub(super) fn max_start(&self) -> i64 {
        self.last_to_start.start
    }

    /// The operations that determine the zone, starting with the write.
    pub(super) fn entries(&self) -> impl Iterator<Item = &'a Entry> + use<'a> {
        self.write.into_iter().chain([self.first_to_end, self.last_to_start])
    }
}

/// The writes that can explain a read: those of its value that started before it ended and did not fail.
#[derive(Debug, Clone, Copy)]
pub(super) enum Source<'a> {
    Missing,
    Initial,
    One(&'a Entry),
    /// The one of them that ends last.
    Several(&'a Entry),
}

/// An operation that succeeded or may have taken effect. A successful compare-and-set counts as a read of the value
/// that it expected, and as a write.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sourced<'a> {
    pub(super) entry: &'a Entry,
    /// `None` unless the operation is a successful read or compare-and-set.
    pub(super) source: Option<Source<'a>>,
}

impl<'a> Sourced<'a> {
    /// The session guarantees compare the ages of values, which is meaningless for a value without a valid write.
    pub(super) fn valid_source(&self) -> Option<Source<'a>> {
        self.source.filter(|source| !matches!(source, Source::Missing))
    }
}

/// A write of a value that the key may have held before.
#[derive(Debug, Clone, Copy)]
struct Rewrite<'a> {
    value: u32,
    start: i64,
    /// The write that ends last among this one and the earlier writes of the value.
    last_to_end: &'a Entry,
}

pub(super) struct Zones<'a> {
    /// The zone of each value's first write.
    by_value: Vec<Option<Zone<'a>>>,
}

impl<'a> Zones<'a> {
    pub(super) fn new(history: &'a History) -> Self {
        Self { by_value: vec![None; history.values.len()] }
    }

    /// Adds the entries of one key, which are sorted by start time, and returns them with their sources.
    pub(super) fn add_key(&mut self, entries: &[&'a Entry]) -> Vec<Sourced<'a>> {
        let rewrites = self.add_writes(entries);
        let mut operations = Vec::with_capacity(entries.len());
        for &entry in entries.iter().filter(|entry| entry.outcome == Outcome::Ok || entry.may_write()) {
            let source = entry.observed().map(|_| self.source(entry, &rewrites));
            if let Some(Source::Initial | Source::One(_)) = source {
                self.by_value[entry.needed() as usize].get_or_insert_with(|| Zone::of_initial(entry)).add(entry);
            }
            operations.push(Sourced { entry, source });
        }
        operations
    }

    /// Opens a zone for each new value. Returns the other writes, sorted by value and start time.
    fn add_writes(&mut self, entries: &[&'a Entry]) -> Vec<Rewrite<'a>> {
        let mut rewrites = Vec::new();
        for &write in entries.iter().filter(|entry| entry.may_write()) {
            match &mut self.by_value[write.value as usize] {
                first @ None if !write.is_initial => *first = Some(Zone::of_write(write)),
                _ => rewrites.push(Rewrite { value: write.value, start: write.start, last_to_end: write }),
            }
        }
        rewrites.sort_by_key(|rewrite| rewrite.value);
        for same_value in rewrites.chunk_by_mut(|a, b| a.value == b.value) {
            let mut last = self.get(same_value[0].value).and_then(|zone| zone.write);
            for rewrite in same_value {
                if let Some(earlier) = last.filter(|last| last.deadline() > rewrite.last_to_end.deadline()) {
                    rewrite.last_to_end = earlier;
                }
                last = Some(rewrite.last_to_end);
            }
        }
        rewrites
    }

    fn source(&self, read: &Entry, rewrites: &[Rewrite<'a>]) -> Source<'a> {
        let value = read.needed();
        let started = rewrites.partition_point(|rewrite| (rewrite.value, rewrite.start) <= (value, read.end));
        if let Some(rewrite) = rewrites[..started].last().filter(|rewrite| rewrite.value == value) {
            return Source::Several(rewrite.last_to_end);
        }
        match self.get(value).and_then(|zone| zone.write) {
            _ if read.needs_initial => Source::Initial,
            Some(write) if !read.precedes(write) => Source::One(write),
            _ => Source::Missing,
        }
    }

    /// The zone of the first write of a value.
    pub(super) fn get(&self, value: u32) -> Option<&Zone<'a>> {
        self.by_value[value as usize].as_ref()
    }

    pub(super) fn is_first_write(&self, write: &Entry) -> bool {
        self.get(write.value).and_then(|zone| zone.write).is_some_and(|first| first.is(write))
    }

    /// The zone of a write. No read is attributed to a write that repeats a value.
    pub(super) fn of_write(&self, write: &'a Entry) -> Zone<'a> {
        match self.get(write.value) {
            Some(zone) if self.is_first_write(write) => *zone,
            _ => Zone::of_write(write),
        }
    }

    /// Reports `read` if its value is certainly older than `newer_write`, which the earlier operation `newer` performed
    /// or saw. This is the case if each possible source was acknowledged or read before that write was even sent.
    pub(super) fn older_read(
        &self,
        read: &'a Entry,
        source: Source<'a>,
        newer: &'a Entry,
        newer_write: &'a Entry,
    ) -> Option<Anomaly<'a>> {
        let (write, proof_of_age) = match source {
            Source::Missing => return None,
            Source::Initial => (None, None),
            Source::One(write) => {
                (Some(write), Some(self.get(write.value)?.entries().find(|entry| entry.precedes(newer_write))?))
            }
            Source::Several(last) if last.precedes(newer_write) => (Some(last), Some(last)),
            Source::Several(_) => return None,
        };
        let order = proof_of_age.map(|earlier| [earlier, newer_write]);
        Some(Anomaly::OldValue { read, newer, order, write, newer_write })
    }
}
