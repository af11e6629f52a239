//! Restores the order in which labctl saved a run's rows, since a spreadsheet may have sorted them by another column.

use super::{ArrivalRow, FaultRow, RunData, Snapshot};
use crate::model::ReplicationOrder;

impl RunData {
    pub(super) fn sort_rows(&mut self) {
        self.writes.sort_by_key(|row| row.write);
        self.reads.sort_by_key(|row| (row.read, row.node));
        self.history.rows.sort_by_key(|row| (row.start_us, row.session));
        if !self.replication.is_sorted_by_key(|row| (row.write, row.follower)) {
            self.replication = self.replication.sorted_by_key(|row| (row.write, row.follower, row.version)).collect();
        }
        // Only the file's order shows which of two events in one microsecond came first, so a chronological file is
        // left as it is. Otherwise, simultaneous events are given an order in which they
        // could have happened.
        if !self.faults.is_sorted_by_key(|row| row.begun_us) {
            self.faults.sort_by_key(|row| (row.begun_us, row.ended_us, is_recovery(row), row.node));
        }
        if !self.arrivals.is_sorted_by_key(|row| (row.follower, row.at_us)) {
            self.sort_arrivals();
        }
    }

    pub(super) fn sort_arrivals(&mut self) {
        self.arrivals = self
            .arrivals
            .sorted_by_key(|row| (row.follower, row.at_us, !row.applied, self.survival(&row), row.version))
            .collect();
    }

    /// Ranks an arrival by the last dump that contains it. If followers apply writes in arrival order, the write that
    /// survived arrived last.
    fn survival(&self, row: &ArrivalRow) -> (bool, bool) {
        if self.manifest.config.network.order == ReplicationOrder::Version {
            return (false, false);
        }
        (contains(&self.settled, row), contains(&self.at_last_ack, row))
    }
}

fn contains(snapshot: &Snapshot, row: &ArrivalRow) -> bool {
    snapshot.get(&row.follower).is_some_and(|dump| dump.versions.get(row.key.as_str()) == Some(&row.version.get()))
}

fn is_recovery(row: &FaultRow) -> bool {
    row.kind.ended_by().is_none()
}
