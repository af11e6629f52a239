//! Checks read-your-writes and monotonic reads.
//!
//! See Terry et al., "Session Guarantees for Weakly Consistent Replicated Data" (1994).

use hashbrown::HashMap;

use super::anomaly::{Anomaly, Tally};
use super::zones::Zones;
use crate::history::Entry;
use crate::operation::Kind;

/// Checks the successful operations on one key, sorted by start time. Returns the tallies for read-your-writes and for
/// monotonic reads.
pub(super) fn check<'a>(entries: &[&'a Entry], zones: &Zones<'a>) -> [Tally<'a>; 2] {
    let mut sessions: HashMap<u32, Session<'a>> = HashMap::new();
    let [mut own_writes, mut monotonic] = [Tally::default(); 2];
    // Instantaneous operations with the same timestamp have no known order, so they are not compared with each other.
    for tied in entries.chunk_by(|a, b| a.session == b.session && a.interval() == b.interval()) {
        let session = sessions.entry(tied[0].session).or_default();
        let mut previous_read = session.previous_read;
        for &read in tied.iter().filter(|entry| entry.kind == Kind::Read) {
            if let Some(write) = session.last_write {
                own_writes.record(zones.older_read(read, write));
            }
            previous_read = Some(read);
            if let Some(newest) = session.newest_read {
                let anomaly = zones.older_read(read, newest).or_else(|| session.reverted_read(read, zones));
                previous_read = anomaly.is_none().then_some(read);
                monotonic.record(anomaly);
            }
        }
        session.previous_read = previous_read;
        tied.iter().for_each(|entry| session.observe(entry, zones));
    }
    [own_writes, monotonic]
}

/// One session's past operations on one key.
#[derive(Default)]
struct Session<'a> {
    last_write: Option<&'a Entry>,
    /// The read that returned the most recently sent value.
    newest_read: Option<&'a Entry>,
    /// The most recent read, unless it was a violation: returning to the newer value is not a second violation.
    previous_read: Option<&'a Entry>,
    /// The first read of each value.
    first_reads: HashMap<u32, &'a Entry>,
}

impl<'a> Session<'a> {
    fn observe(&mut self, entry: &'a Entry, zones: &Zones<'a>) {
        if entry.kind == Kind::Write {
            self.last_write = Some(entry);
            return;
        }
        let sent = |read: &Entry| zones.write(read).map(|write| write.start);
        if sent(entry) > self.newest_read.and_then(sent) {
            self.newest_read = Some(entry);
        }
        self.first_reads.entry(entry.value).or_insert(entry);
    }

    /// Detects the sequence a, b, a, which goes back in time whichever of the two values is newer.
    fn reverted_read(&self, read: &'a Entry, zones: &Zones<'a>) -> Option<Anomaly<'a>> {
        let newer = self.previous_read.filter(|previous| previous.value != read.value)?;
        let first = *self.first_reads.get(&read.value).filter(|first| first.interval() < newer.interval())?;
        let writes = [zones.write(read), zones.write(newer)];
        Some(Anomaly::OldValue { read, newer, order: Some([first, newer]), writes })
    }
}
