//! Checks read-your-writes and monotonic reads.
//!
//! See Terry et al., "Session Guarantees for Weakly Consistent Replicated Data" (1994).

use hashbrown::HashMap;

use super::anomaly::{Anomaly, Tally};
use super::zones::{Source, Sourced, Zones};
use crate::history::{Entry, History};

/// The past operations of each session on the key that is being checked.
pub(super) struct Sessions<'a> {
    by_session: Vec<Session<'a>>,
}

impl<'a> Sessions<'a> {
    pub(super) fn new(history: &History) -> Self {
        Self { by_session: vec![Session::default(); history.sessions.len()] }
    }

    /// Checks the operations on one key, sorted by start time. Returns the tallies for read-your-writes and for
    /// monotonic reads.
    pub(super) fn check(&mut self, operations: &[Sourced<'a>], zones: &Zones<'a>) -> [Tally<'a>; 2] {
        let [mut own_writes, mut monotonic] = [Tally::default(); 2];
        let mut first_reads = FirstReads::new();
        // Instantaneous operations with the same timestamp have no known order, so they are not compared with each other.
        for tied in operations.chunk_by(|a, b| is_tied(a.entry, b.entry)) {
            let session = &mut self.by_session[tied[0].entry.session as usize];
            let before = *session;
            for operation in tied {
                let entry = operation.entry;
                if entry.is_acknowledged_write() {
                    session.last_write = Some(entry);
                }
                let Some(source) = operation.valid_source() else { continue };
                if let Some(write) = before.last_write {
                    own_writes.record(zones.older_read(entry, source, write, write));
                }
                if let Source::One(write) = source {
                    session.observe(Attributed { read: entry, write });
                    // Only a later read of the same value can need this one, and most reads have none.
                    if zones.get(write.value).is_some_and(|zone| entry.end <= zone.max_start()) {
                        first_reads.entry((entry.session, write.value)).or_insert(entry);
                    }
                }
                if let Some(newest) = before.newest_read {
                    let older = zones.older_read(entry, source, newest.read, newest.write);
                    let anomaly = older.or_else(|| before.reverted_read(entry, source, &first_reads));
                    if anomaly.is_some() {
                        session.previous_read = None;
                    }
                    monotonic.record(anomaly);
                }
            }
        }
        for operation in operations {
            self.by_session[operation.entry.session as usize] = Session::default();
        }
        [own_writes, monotonic]
    }
}

fn is_tied(a: &Entry, b: &Entry) -> bool {
    a.session == b.session && a.interval() == b.interval()
}

/// The first read of each pair of session and value.
type FirstReads<'a> = HashMap<(u32, u32), &'a Entry>;

/// A read and the only write that can explain it.
#[derive(Clone, Copy)]
struct Attributed<'a> {
    read: &'a Entry,
    write: &'a Entry,
}

#[derive(Default, Clone, Copy)]
struct Session<'a> {
    last_write: Option<&'a Entry>,
    /// The read that returned the most recently sent value.
    newest_read: Option<Attributed<'a>>,
    /// The most recent read, unless it was a violation: returning to the newer value is not a second violation.
    previous_read: Option<Attributed<'a>>,
}

impl<'a> Session<'a> {
    fn observe(&mut self, read: Attributed<'a>) {
        self.previous_read = Some(read);
        if self.newest_read.is_none_or(|newest| read.write.start > newest.write.start) {
            self.newest_read = Some(read);
        }
    }

    /// Detects the sequence a, b, a, which goes back in time whichever of the two values is newer.
    fn reverted_read(&self, read: &'a Entry, source: Source<'a>, first_reads: &FirstReads<'a>) -> Option<Anomaly<'a>> {
        let Source::One(write) = source else { return None };
        let Attributed { read: newer, write: newer_write } = self.previous_read.filter(|it| !it.write.is(write))?;
        let first =
            *first_reads.get(&(read.session, write.value)).filter(|first| first.interval() < newer.interval())?;
        Some(Anomaly::OldValue { read, newer, order: Some([first, newer]), write: Some(write), newer_write })
    }
}
