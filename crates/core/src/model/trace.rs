//! What nodes record of each copy. Times are microseconds from the run's start, on the clock of the load.

use super::{Key, Micros, NodeId, ReplicationOutcome, TimeSpan, Version, WriteId, csv_row};

csv_row! {
    /// One line of `replication.csv`: one write on its way to one follower (the leader's trace).
    packed struct ReplicationRow, a file may lack "ack_delay_us" {
        /// The write's number in the plan.
        write: WriteId,
        /// The leader's number.
        version: Version,
        key: Key,
        follower: NodeId,
        /// The injected delay drawn for the write.
        delay_us: TimeSpan,
        /// The injected delay drawn for its acknowledgement, 0 if none is injected; `None` in a file
        /// from before it was kept.
        ack_delay_us: Option<TimeSpan>,
        /// When the request left the leader, after the delay.
        sent_us: Option<Micros>,
        /// When the leader had the follower's answer.
        acked_us: Option<Micros>,
        outcome: ReplicationOutcome,
    }
}

csv_row! {
    /// One line of `arrivals.csv`: one replicate request reaching a follower (the followers' traces).
    /// Rows are grouped by follower and within one are in order of arrival.
    packed struct ArrivalRow, a file may lack "catch_up" {
        follower: NodeId,
        /// The leader's number.
        version: Version,
        key: Key,
        /// False when the follower kept something newer (`version` order).
        applied: bool,
        at_us: Micros,
        /// Whether the leader sent it to bring the follower up to date: no write's acknowledgement
        /// follows from it. False in a file from before it was kept.
        #[serde(default)]
        catch_up: bool,
    }
}
