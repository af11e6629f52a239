//! Finds the first read after which a key with unique values is no longer linearizable.
//!
//! The operations join their zones in order of end time. A new conflict always involves the read that has just ended:
//! another value was certainly written before the read started, and was still current after the read's value was written.

use std::ops::Range;

use super::anomaly::Anomaly;
use super::linearizability::old_value;
use super::zones::{Zone, Zones};
use crate::history::Entry;
use crate::operation::{Kind, Outcome};

/// `positions` is scratch space with one element per value, which no other key has used.
pub(super) fn first_anomaly<'a>(
    entries: &[&'a Entry],
    all_zones: &Zones<'a>,
    positions: &mut [Option<u32>],
) -> Option<Anomaly<'a>> {
    let successful = entries.iter().filter(|entry| entry.outcome == Outcome::Ok);
    let mut completed: Vec<(i64, &Entry)> = successful.map(|entry| (entry.end, *entry)).collect();
    completed.sort_by_key(|(end, _)| *end);
    // The zones of written values, which this order sorts by `min_end`.
    let (mut zones, mut min_ends) = (Vec::new(), Vec::new());
    let mut max_starts = MaxTree::new(entries.iter().filter(|entry| entry.may_write()).count());
    for (end, entry) in completed {
        if entry.kind == Kind::Read
            && let Some(anomaly) = all_zones.invalid_read(entry)
        {
            return Some(anomaly);
        }
        let Some(write) = all_zones.write(entry) else {
            match zones.first().filter(|first: &&Zone<'_>| first.min_end() < entry.start) {
                Some(first) => return old_value(&Zone::new(entry), first),
                None => continue,
            }
        };
        let index = *positions[entry.value as usize].get_or_insert(zones.len() as u32) as usize;
        if index == zones.len() {
            zones.push(Zone::new(write));
            min_ends.push(end);
        }
        zones[index].add(entry);
        if !max_starts.raise(index, zones[index].max_start()) || min_ends[index] == end {
            continue;
        }
        let earlier = min_ends.partition_point(|min_end| *min_end < entry.start);
        for mut others in [0..index.min(earlier), index + 1..earlier] {
            if min_ends[index] < max_starts.max(others.clone()) {
                let other = others.find(|other| min_ends[index] < zones[*other].max_start())?;
                return old_value(&zones[index], &zones[other]);
            }
        }
    }
    None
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
