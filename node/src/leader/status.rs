//! The leader's state as `GET /health` and `GET /debug/trace` report it.

use std::fmt;
use std::sync::atomic::Ordering;

use super::Leader;
use crate::trace::{Sending, Trace};
use crate::wire::LeaderRecord;

impl Leader {
    /// Returns the number of unfinished replications and pending catch-up entries.
    ///
    /// Catch-up entries for [unreachable](Self::unreachable) followers are excluded, so the count reaches zero despite
    /// failures. That takes up to about `CATCH_UP_ATTEMPTS` + 1 replication timeouts after the last write. On an
    /// ordered link, a sent message counts until its response arrives, which can add one more timeout.
    pub fn in_flight(&self) -> u64 {
        // Read the counter first. A failed replication updates the backlog before it decrements the counter, so reading
        // in this order cannot miss the failure.
        let replications = self.replicator.in_flight.load(Ordering::Acquire);
        replications + self.replicator.backlogs.iter().map(|backlog| backlog.pending()).sum::<u64>()
    }

    /// Returns the followers for which catch-up has failed `CATCH_UP_ATTEMPTS` times in a row. The leader keeps
    /// retrying them, and their entries count as in flight again once they respond. The list is empty if catch-up is
    /// disabled.
    pub fn unreachable(&self) -> Vec<String> {
        let followers = self.config.followers.iter().zip(&self.replicator.backlogs);
        followers.filter(|(_, backlog)| backlog.is_unreachable()).map(|(url, _)| url.to_string()).collect()
    }

    /// Returns the first sequence number and up to `limit` trace records in `from..end`; see [`Trace::read`].
    pub fn records(&self, from: u64, end: u64, limit: usize) -> (u64, Vec<LeaderRecord>) {
        let (first, records) = self.replicator.trace.read(from, end, limit);
        let keys = self.store.keys(records.iter().map(|record| record.key));
        let records = records.iter().zip(keys).map(|(record, key)| LeaderRecord {
            write: record.write,
            version: record.version,
            key: key.as_ref().to_owned(),
            follower: u32::from(record.follower),
            delay_us: u64::from(record.delay_us),
            ack_delay_us: u64::from(record.ack_delay_us),
            sent_us: record.sent_us(),
            acked_us: record.acked_us(),
            outcome: record.outcome,
        });
        (first, records.collect())
    }

    /// The trace of replication messages.
    pub fn trace(&self) -> &Trace<Sending> {
        &self.replicator.trace
    }
}

impl fmt::Debug for Leader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leader").field("config", &self.config).finish_non_exhaustive()
    }
}
