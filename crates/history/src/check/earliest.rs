//! Finds the first read at which the zones of a key conflict.
//!
//! The operations join their zones in order of end time. A new conflict always involves the read that has just ended:
//! another value was certainly written before the read started, and was still current after the read's value was written.

use std::ops::Range;

use super::anomaly::Anomaly;
use super::linearizability::old_value;
use super::zones::{Source, Sourced, Zone, Zones};
use crate::history::Entry;
use crate::operation::Outcome;

/// `positions` is scratch space with one element per value, which no other key has used.
pub(super) fn first_anomaly<'a>(
    operations: &[Sourced<'a>],
    all_zones: &Zones<'a>,
    positions: &mut [Option<u32>],
) -> Option<Anomaly<'a>> {
    let successful = operations.iter().filter(|operation| operation.entry.outcome == Outcome::Ok);
    let mut completed: Vec<(i64, &Sourced<'_>)> =
        successful.map(|operation| (operation.entry.end, operation)).collect();
    completed.sort_by_key(|(end, _)| *end);
    let mut sweep = Sweep {
        zones: Vec::new(),
        min_ends: Vec::new(),
        max_starts: MaxTree::new(operations.iter().filter(|operation| operation.entry.may_write()).count()),
    };
    for (end, &Sourced { entry, source }) in completed {
        let anomaly = match source {
            Some(Source::Missing) => Some(Anomaly::InvalidRead { read: entry }),
            Some(Source::Initial) => sweep.add_initial_read(entry),
            Some(Source::One(write)) => {
                let index = *positions[write.value as usize].get_or_insert_with(|| sweep.add_write(write, end));
                sweep.add_read(index as usize, entry)
            }
            Some(Source::Several(_)) | None => None,
        };
        if anomaly.is_some() {
            return anomaly;
        }
        if entry.may_write() {
            if all_zones.is_first_write(entry) {
                positions[entry.value as usize].get_or_insert_with(|| sweep.add_write(entry, end));
            } else {
                sweep.add_write(entry, end);
            }
        }
    }
    None
}

/// The zones of the writes that have been acknowledged or read so far, sorted by `min_end`.
struct Sweep<'a> {
    zones: Vec<Zone<'a>>,
    min_ends: Vec<i64>,
    max_starts: MaxTree,
}

impl<'a> Sweep<'a> {
    /// Returns the index of the new zone.
    fn add_write(&mut self, write: &'a Entry, now: i64) -> u32 {
        let index = self.zones.len();
        self.zones.push(Zone::of_write(write));
        self.min_ends.push(now);
        self.max_starts.raise(index, write.start);
        index as u32
    }

    fn add_initial_read(&self, read: &'a Entry) -> Option<Anomaly<'a>> {
        let first = self.zones.first().filter(|first| first.min_end() < read.start)?;
        old_value(&Zone::of_initial(read), first)
    }

    fn add_read(&mut self, index: usize, read: &'a Entry) -> Option<Anomaly<'a>> {
        self.zones[index].add(read);
        let written_by = self.min_ends[index];
        if !self.max_starts.raise(index, read.start) || written_by == read.end {
            return None;
        }
        let earlier = self.min_ends.partition_point(|min_end| *min_end < read.start);
        for mut others in [0..index.min(earlier), index + 1..earlier] {
            if written_by < self.max_starts.max(others.clone()) {
                let other = others.find(|other| written_by < self.zones[*other].max_start())?;
                return old_value(&self.zones[index], &self.zones[other]);
            }
        }
        None
    }
}

/// A segment tree that returns the latest time in a range of indices.
struct MaxTree(Vec<i64>);

impl MaxTree {
    fn new(length: usize) -> Self {
        Self(vec![i64::MIN; 2 * length])
    }

    /// Returns whether the time at `index` has increased.
    fn raise(&mut self, index: usize, time: i64) -> bool {
        let leaf = self.0.len() / 2 + index;
        let mut node = leaf;
        while node > 0 && self.0[node] < time {
            self.0[node] = time;
            node /= 2;
        }
        node != leaf
    }

    fn max(&self, range: Range<usize>) -> i64 {
        let (mut low, mut high) = (self.0.len() / 2 + range.start, self.0.len() / 2 + range.end);
        let mut max = i64::MIN;
        while low < high {
            max = max.max(self.0[low]).max(self.0[high - 1]);
            (low, high) = (low.div_ceil(2), high / 2);
        }
        max
    }
}
