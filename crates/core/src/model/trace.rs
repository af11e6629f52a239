//! The nodes' records of replication messages. Times are microseconds since the start of the run, on the load
//! generator's clock.

use super::columns::boolean;
use super::{Key, Micros, NodeId, ReplicationOutcome, TimeSpan, Version, WriteId, csv_row};

csv_row! {
    /// A row of `replication.csv`, the leader's trace: the replication of one write to one follower.
    packed struct ReplicationRow, optional columns "ack_delay_us" {
        /// The write's index in the workload.
        write: WriteId,
        /// The version assigned by the leader.
        version: Version,
        key: Key,
        follower: NodeId,
        /// The injected delay drawn for the write.
        delay_us: TimeSpan,
        /// The injected delay of the acknowledgement, or 0 if there is none. `None` in older files that lack the
        /// column.
        ack_delay_us: Option<TimeSpan>,
        /// When the request left the leader, after the delay.
        sent_us: Option<Micros>,
        /// When the leader received the follower's response.
        acked_us: Option<Micros>,
        outcome: ReplicationOutcome,
    }
}

csv_row! {
    /// A row of `arrivals.csv`, the followers' traces: the arrival of one replication request. Rows are sorted by
    /// follower, then by arrival time.
    packed struct ArrivalRow, optional columns "catch_up" {
        follower: NodeId,
        /// The version assigned by the leader.
        version: Version,
        key: Key,
        /// False if the follower kept a newer value (`version` order).
        #[serde(deserialize_with = "boolean")]
        applied: bool,
        at_us: Micros,
        /// Whether this is a catch-up message, which does not count towards any write's quorum. False in older files
        /// that lack the column.
        #[serde(default, deserialize_with = "boolean")]
        catch_up: bool,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arrival_is_read_back_from_json() {
        let (follower, version, key) = (NodeId::Follower(0), Version::new(1), Key::from("k0"));
        let row = ArrivalRow { follower, version, key, applied: true, at_us: Micros::new(5), catch_up: false };
        assert_eq!(serde_json::from_str::<ArrivalRow>(&serde_json::to_string(&row).unwrap()).unwrap(), row);
    }
}
