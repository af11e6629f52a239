//! Finds reads that missed an acknowledged write.

use super::anomaly::Tally;
use super::zones::{Sourced, Zones};
use crate::history::Entry;

/// Checks the operations on one key, sorted by start time.
pub(super) fn check<'a>(operations: &[Sourced<'a>], zones: &Zones<'a>) -> Tally<'a> {
    let mut writes: Vec<&Entry> = operations.iter().map(|operation| operation.entry).collect();
    writes.retain(|entry| entry.is_acknowledged_write());
    writes.sort_by_key(|write| write.end);
    let mut writes = writes.into_iter().peekable();
    // If a value is certainly older than any acknowledged write, it is also older than the one that started last.
    let mut latest: Option<&Entry> = None;
    let mut tally = Tally::default();
    for operation in operations {
        let Some(source) = operation.valid_source() else { continue };
        let read = operation.entry;
        while let Some(write) = writes.next_if(|write| write.precedes(read)) {
            latest = latest.filter(|latest| latest.start >= write.start).or(Some(write));
        }
        if let Some(write) = latest {
            tally.record(zones.older_read(read, source, write, write));
        }
    }
    tally
}
