//! Finds reads that missed an acknowledged write.

use super::anomaly::Tally;
use super::zones::Zones;
use crate::history::Entry;
use crate::operation::Kind;

/// Checks the successful operations on one key, sorted by start time.
pub(super) fn check<'a>(entries: &[&'a Entry], zones: &Zones<'a>) -> Tally<'a> {
    let (mut writes, reads): (Vec<&Entry>, Vec<&Entry>) = entries.iter().partition(|entry| entry.kind == Kind::Write);
    writes.sort_by_key(|write| write.end);
    let mut writes = writes.into_iter().peekable();
    // If a value is certainly older than any acknowledged write, it is also older than the one that started last.
    let mut latest: Option<&Entry> = None;
    let mut tally = Tally::default();
    for read in reads {
        while let Some(write) = writes.next_if(|write| write.precedes(read)) {
            latest = latest.filter(|latest| latest.start >= write.start).or(Some(write));
        }
        if let Some(write) = latest {
            tally.record(zones.older_read(read, write));
        }
    }
    tally
}
