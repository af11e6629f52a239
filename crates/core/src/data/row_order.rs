//! Restores the order in which labctl saved a run's rows, since a spreadsheet may have sorted them by another column.

use super::{FaultRow, RunData};

impl RunData {
    pub(super) fn sort_rows(&mut self) {
        self.writes.sort_by_key(|row| row.write);
        self.reads.sort_by_key(|row| (row.read, row.node));
        self.history.rows.sort_by_key(|row| (row.start_us, row.session));
        if !self.replication.is_sorted_by_key(|row| (row.write, row.follower)) {
            self.replication = self.replication.sorted_by_key(|row| (row.write, row.follower, row.version)).collect();
        }
        // Only the file's order shows which of two events in one microsecond came first, so a chronological file is
        // left as it is. Otherwise, simultaneous events are given an order in which they could have happened.
        if !self.arrivals.is_sorted_by_key(|row| (row.follower, row.at_us)) {
            self.arrivals =
                self.arrivals.sorted_by_key(|row| (row.follower, row.at_us, !row.applied, row.version)).collect();
        }
        if !self.faults.is_sorted_by_key(|row| row.begun_us) {
            self.faults.sort_by_key(|row| (row.begun_us, row.ended_us, is_recovery(row), row.node));
        }
    }
}

fn is_recovery(row: &FaultRow) -> bool {
    row.kind.ended_by().is_none()
}
