//! Summarizes the operations on each value as a time interval, called its zone.

use super::anomaly::Anomaly;
use crate::history::{Entry, History};
use crate::operation::{Kind, Outcome};

/// The extremes among the write of one value and the reads that returned it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Zone<'a> {
    /// `None` for the initial state, which behaves like a write that precedes every operation.
    pub(super) write: Option<&'a Entry>,
    pub(super) first_to_end: &'a Entry,
    pub(super) last_to_start: &'a Entry,
}

impl<'a> Zone<'a> {
    pub(super) fn new(entry: &'a Entry) -> Self {
        Self { write: (entry.kind == Kind::Write).then_some(entry), first_to_end: entry, last_to_start: entry }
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

/// The zones of the keys with unique values.
pub(super) struct Zones<'a> {
    by_value: Vec<Option<Zone<'a>>>,
    /// For each key, whether every write that may have taken effect is unconditional and stores a new value.
    is_unique: Vec<bool>,
}

impl<'a> Zones<'a> {
    pub(super) fn new(history: &'a History) -> Self {
        let mut zones = Self { by_value: vec![None; history.values.len()], is_unique: vec![true; history.keys.len()] };
        for write in history.entries.iter().filter(|entry| entry.kind == Kind::Write) {
            if !zones.has_unique_values(write.key) {
                continue;
            }
            let is_repeated = write.is_initial || zones.write(write).is_some_and(Entry::may_write);
            let is_new_value = !is_repeated && !history.value(write.value).is_absent();
            if is_new_value {
                // A failed write explains a read of its value, unless a retry replaces it.
                zones.by_value[write.value as usize] = Some(Zone::new(write));
            }
            zones.is_unique[write.key as usize] = !write.may_write() || is_new_value && write.expected.is_none();
        }
        for read in history.entries.iter().filter(|entry| entry.is_ok(Kind::Read)) {
            if zones.has_unique_values(read.key) && zones.invalid_read(read).is_none() {
                zones.by_value[read.value as usize].get_or_insert_with(|| Zone::new(read)).add(read);
            }
        }
        zones
    }

    pub(super) fn has_unique_values(&self, key: u32) -> bool {
        self.is_unique[key as usize]
    }

    /// The zone of the value that `entry` wrote or returned.
    pub(super) fn get(&self, entry: &Entry) -> Option<&Zone<'a>> {
        self.by_value[entry.value as usize].as_ref()
    }

    /// The write of the value that `entry` wrote or returned.
    pub(super) fn write(&self, entry: &Entry) -> Option<&'a Entry> {
        self.get(entry)?.write
    }

    /// Reports a read whose value cannot have been in the store.
    pub(super) fn invalid_read(&self, read: &'a Entry) -> Option<Anomaly<'a>> {
        let write = self.write(read);
        let is_valid =
            read.is_initial || write.is_some_and(|write| write.outcome != Outcome::Fail && !read.precedes(write));
        (!is_valid).then_some(Anomaly::InvalidRead { read, write })
    }

    /// Reports `read` if its value is certainly older than that of the earlier operation `newer`. This is the case if the
    /// value was acknowledged or read before the other value was even sent.
    pub(super) fn older_read(&self, read: &'a Entry, newer: &'a Entry) -> Option<Anomaly<'a>> {
        let (zone, newer_write) = (self.get(read)?, self.write(newer)?);
        let order = match zone.write {
            Some(_) => Some([zone.entries().find(|entry| entry.precedes(newer_write))?, newer_write]),
            None => None,
        };
        Some(Anomaly::OldValue { read, newer, order, writes: [zone.write, Some(newer_write)] })
    }
}
