//! Determines whether replication has finished, from `pg_stat_replication` and `pg_stat_activity` on the primary.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio_postgres::Row;
use tokio_postgres::types::PgLsn;

use super::connection::WRITER;
use crate::session::PendingCopies;
use labctl_core::model::{Followers, NodeId, Quorum};

/// Lists each connected standby: its name, whether it has replayed the WAL up to `$1`, and the seconds since its last
/// reply. A standby that has reconnected may briefly appear twice.
pub(super) const STANDBYS: &str = "SELECT application_name, \
     coalesce(replay_lsn >= $1, false), \
     coalesce(extract(epoch FROM clock_timestamp() - reply_time), 0)::float8 \
     FROM pg_stat_replication WHERE state IN ('catchup', 'streaming')";

/// A standby as reported by the primary.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Standby {
    is_caught_up: bool,
    silent_s: f64,
}

/// Indexes the rows of [`STANDBYS`] by name, merging duplicates.
pub(super) fn standbys(rows: &[Row]) -> BTreeMap<String, Standby> {
    let mut standbys: BTreeMap<String, Standby> = BTreeMap::new();
    for row in rows {
        let (name, standby) = (row.get(0), Standby { is_caught_up: row.get(1), silent_s: row.get(2) });
        let known = standbys.entry(name).or_insert(standby);
        known.is_caught_up |= standby.is_caught_up;
        known.silent_s = known.silent_s.min(standby.silent_s);
    }
    standbys
}

/// The query that counts active writes by wait event, including writes whose client has timed out.
pub(super) fn writers_query() -> String {
    format!(
        "SELECT count(*), count(*) FILTER (WHERE wait_event = 'SyncRep'), count(*) FILTER (WHERE wait_event_type = 'Lock') \
         FROM pg_stat_activity WHERE application_name = '{WRITER}' AND state = 'active'"
    )
}

/// The writes in progress on the primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Writers {
    all: i64,
    /// Writes that are in the WAL and are waiting for their quorum.
    for_standbys: i64,
    /// Writes that are waiting for a row lock.
    for_a_lock: i64,
}

impl Writers {
    /// Parses the result of [`writers_query`].
    pub(super) fn from_row(row: &Row) -> Self {
        Self { all: row.get(0), for_standbys: row.get(1), for_a_lock: row.get(2) }
    }

    /// The writes that can still reach the WAL even if no standby makes progress.
    const fn runnable(self) -> i64 {
        // If any write is waiting for standbys, the lock waiters are blocked behind it.
        if self.for_standbys > 0 { self.all - self.for_standbys - self.for_a_lock } else { self.all }
    }

    /// The writes that can still reach the WAL when `complete` standbys have caught up.
    fn pending(self, complete: u32, quorum: Quorum) -> u64 {
        // Once a quorum has caught up, waiting writes finish and release their locks.
        let pending = if complete >= quorum.get() { self.all } else { self.runnable() };
        u64::try_from(pending).unwrap_or_default()
    }
}

/// A sample of the primary's WAL position.
#[derive(Debug, Clone, Copy)]
pub(super) struct LogEnd {
    /// The number of writes sent before the sample.
    pub(super) sent: u64,
    /// The writes in progress at the time of the sample.
    pub(super) writers: Writers,
    pub(super) lsn: PgLsn,
}

impl LogEnd {
    /// Whether the sample still covers every write. Sampling adds a WAL record, so the standbys would never catch up if
    /// each poll took a new sample.
    pub(super) fn is_after_all(&self, sent: u64, writers: Writers) -> bool {
        self.sent == sent && self.writers == writers && writers.runnable() == 0
    }
}

/// Counts pending replication. A lagging standby that has not replied for `silent` counts as unreachable.
pub(super) fn pending(
    followers: Followers,
    quorum: Quorum,
    standbys: &BTreeMap<String, Standby>,
    writers: Writers,
    silent: Duration,
) -> PendingCopies {
    let (mut copies, mut complete, mut unreachable) = (0, 0, BTreeSet::new());
    for follower in NodeId::followers(followers) {
        let name = follower.to_string();
        match standbys.get(&name) {
            Some(standby) if standby.is_caught_up => complete += 1,
            Some(standby) if standby.silent_s <= silent.as_secs_f64() => copies += 1,
            _ => drop(unreachable.insert(name)),
        }
    }
    PendingCopies { copies: copies + writers.pending(complete, quorum), unreachable }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONE: Writers = Writers { all: 0, for_standbys: 0, for_a_lock: 0 };

    /// Pending replication at W=2 with three followers.
    fn pending_for(standbys: &[(&str, bool, f64)], writers: Writers) -> (u64, Vec<String>) {
        let standbys = standbys.iter().map(|(name, is_caught_up, silent_s)| {
            ((*name).to_owned(), Standby { is_caught_up: *is_caught_up, silent_s: *silent_s })
        });
        let limit = Duration::from_secs(3);
        let pending = pending(3.try_into().unwrap(), Quorum::constant(2), &standbys.collect(), writers, limit);
        (pending.copies, pending.unreachable.into_iter().collect())
    }

    #[test]
    fn a_lagging_standby_is_pending_or_unreachable() {
        assert_eq!(pending_for(&[("f1", true, 0.1), ("f2", true, 0.1), ("f3", true, 9.0)], NONE), (0, vec![]));
        assert_eq!(
            pending_for(&[("f1", true, 0.1), ("f2", false, 2.9), ("f3", false, 3.1)], NONE),
            (1, vec!["f3".to_owned()])
        );
        assert_eq!(pending_for(&[("pg_basebackup", true, 0.0)], NONE).1, ["f1", "f2", "f3"]);
    }

    #[test]
    fn writes_blocked_on_an_unreachable_quorum_are_not_pending() {
        let cut_off = [("f1", true, 0.1), ("f2", false, 9.0), ("f3", false, 9.0)];
        let away = vec!["f2".to_owned(), "f3".to_owned()];
        // One write waits for its quorum, and two wait for its row lock.
        assert_eq!(pending_for(&cut_off, Writers { all: 3, for_standbys: 1, for_a_lock: 2 }), (0, away.clone()));
        // One more write has not reached the WAL yet.
        assert_eq!(pending_for(&cut_off, Writers { all: 4, for_standbys: 1, for_a_lock: 2 }), (1, away.clone()));
        assert_eq!(pending_for(&cut_off, Writers { all: 1, for_standbys: 0, for_a_lock: 1 }), (1, away));
    }

    #[test]
    fn blocked_writes_do_not_invalidate_the_wal_sample() {
        let waiting = Writers { all: 3, for_standbys: 1, for_a_lock: 2 };
        let end = |writers| LogEnd { sent: 23, writers, lsn: PgLsn::from(0) };
        assert!(end(NONE).is_after_all(23, NONE) && end(waiting).is_after_all(23, waiting));
        assert!(!end(waiting).is_after_all(24, waiting));
        // The first write has committed, and the second has reached the WAL.
        assert!(!end(waiting).is_after_all(23, Writers { all: 2, for_standbys: 1, for_a_lock: 1 }));
        // Another write is about to reach the WAL.
        let runnable = Writers { all: 4, ..waiting };
        assert!(!end(runnable).is_after_all(23, runnable));
    }

    #[test]
    fn blocked_writes_are_pending_once_the_quorum_returns() {
        let back = [("f1", true, 0.1), ("f2", true, 0.1), ("f3", true, 0.1)];
        assert_eq!(pending_for(&back, Writers { all: 3, for_standbys: 1, for_a_lock: 2 }), (3, vec![]));
    }
}
