//! The record types of `writes.csv`, `reads.csv`, `faults.csv` and `failover.json`.
//!
//! Times are microseconds since the start of the run, on one monotonic clock. They are signed because warm-up precedes
//! the start.

use serde::{Deserialize, Serialize};

use crate::config::{FaultEvent, is_default};
use crate::model::{
    FailoverFacts, Key, Micros, NodeId, Plain, ReadOutcome, StoreDump, TimeSpan, Version, WriteId, WriteOutcome,
    csv_row,
};

csv_row! {
    /// One line of `writes.csv`: one client write.
    pub struct WriteRow, optional columns "sent_us" {
        /// The write's zero-based index in the workload, sent as `x-write-id`.
        write: WriteId,
        key: Key,
        /// The value written, unique to this write.
        value: String,
        /// When the request started or, in an open loop, when it was scheduled to start.
        start_us: Micros,
        /// The time from `start_us` to the last byte of the response, or to the error.
        latency_us: TimeSpan,
        outcome: WriteOutcome,
        /// The response's status code, if there was a response.
        http_status: Option<u16>,
        /// The version assigned by the leader, if reported.
        version: Option<Version>,
        /// The number of acknowledgements that the leader had received when it responded.
        acks: Option<u32>,
        /// The error code and message, if any.
        error: Option<String>,
        /// When the request actually started. Only open-loop runs have this column.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sent_us: Option<Micros>,
    }
}

impl WriteRow {
    /// Creates a row for a write that has no response yet.
    pub const fn unanswered(write: WriteId, key: Key, value: String, start_us: Micros) -> Self {
        Self {
            write,
            key,
            value,
            start_us,
            latency_us: TimeSpan::ZERO,
            outcome: WriteOutcome::Unknown,
            http_status: None,
            version: None,
            acks: None,
            error: None,
            sent_us: None,
        }
    }

    /// How much later than intended the request began; zero in a closed loop.
    pub fn late_by(&self) -> TimeSpan {
        self.sent_us.map_or(TimeSpan::ZERO, |sent_us| sent_us.since(self.start_us))
    }

    /// When the write completed.
    #[inline]
    pub fn end(&self) -> Micros {
        self.start_us + self.latency_us
    }
}

csv_row! {
    /// One line of `faults.csv`: one fault injection or recovery event. Rows are in chronological order.
    pub struct FaultRow {
        begun_us: Micros,
        ended_us: Micros,
        node: NodeId,
        kind: FaultEvent,
        /// The signal sent, the peers that the node was partitioned from, or the delay added.
        detail: Option<String>,
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReadPurpose {
    /// A poll that determines which writes a follower has.
    Probe,
    Load,
}

impl Plain for ReadPurpose {}
impl Plain for FaultEvent {}

csv_row! {
    /// One line of `reads.csv`: one node's response to a read.
    pub struct ReadRow {
        /// The read's zero-based ID. A read that queries several nodes has one row per node.
        read: u64,
        purpose: ReadPurpose,
        /// The client session. A session has at most one outstanding read per key.
        session: u32,
        node: NodeId,
        key: Key,
        start_us: Micros,
        /// The time from `start_us` to the last byte of the response, or to the error.
        latency_us: TimeSpan,
        outcome: ReadOutcome,
        /// The write whose value was returned. `None` if there was no value or this run did not write it.
        write: Option<WriteId>,
        /// The version returned, if the node reported one.
        version: Option<Version>,
        error: Option<String>,
    }
}

impl ReadRow {
    /// When the read completed.
    #[inline]
    pub fn end(&self) -> Micros {
        self.start_us + self.latency_us
    }

    /// Returns an error message if the row's fields contradict each other.
    pub(super) fn inconsistency(&self) -> Option<String> {
        let found = self.write.is_some() || self.version.is_some();
        match self.outcome {
            ReadOutcome::Absent | ReadOutcome::Failed if found => {
                Some(format!("read {} has a write ID or a version, but returned no value", self.read))
            }
            ReadOutcome::Failed if self.error.is_none() => {
                Some(format!("read {} failed, but has no error message", self.read))
            }
            _ => None,
        }
    }
}

/// `failover.json`. Times are microseconds from the run's start, on labctl's clock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailoverRecord {
    /// The start time of the fault that terminated the leader. The leader died at or after this time.
    pub died_us: Micros,
    /// The system's failover mechanism and documented guarantee.
    #[serde(flatten)]
    pub facts: FailoverFacts,
    /// The followers that were reachable after the leader failed, with their replication positions.
    pub survivors: Vec<SurvivorRow>,
    /// The follower that became the leader, or was read in its place. `None` if no follower was reachable.
    pub chosen: Option<NodeId>,
    /// When the promotion or election completed.
    pub promoted_us: Option<Micros>,
    /// When the new leader acknowledged a probe write from labctl. The probe is excluded from all metrics.
    pub first_ack_us: Option<Micros>,
    /// The new leader's store at that time, excluding the probe write.
    pub held: Option<StoreDump>,
    /// The reason that the record is incomplete.
    pub error: Option<String>,
}

/// A follower that outlived the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SurvivorRow {
    pub node: NodeId,
    /// Identifies the follower's log in systems where each leader restart begins a new log. Otherwise 0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub log: u32,
    /// The replication position, which is comparable only within one log. Depending on the system, it is a byte offset
    /// or the latest version.
    pub position: u64,
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use serde::de::DeserializeOwned;

    use super::*;
    use crate::model::{ArrivalRow, Columns, Keys, ReplicationRow};

    /// Returns whether the fast path parses each line, and asserts that its results match serde's.
    fn uses_fast_path<T: Columns + DeserializeOwned + Debug + PartialEq>(lines: &[&str]) -> Vec<bool> {
        let mut keys = Keys::default();
        let mut is_plain = |line: &&str| {
            let mut csv = csv::ReaderBuilder::new().has_headers(false).from_reader(line.as_bytes());
            let record = csv.records().next().unwrap().unwrap();
            let headers = csv::StringRecord::from(T::COLUMNS[..record.len().min(T::COLUMNS.len())].to_vec());
            let row = T::from_plain(&record, &mut keys);
            if let Some(row) = &row {
                assert_eq!(*row, record.deserialize(Some(&headers)).unwrap(), "{line}");
            }
            row.is_some()
        };
        lines.iter().map(&mut is_plain).collect()
    }

    #[test]
    fn the_fast_path_agrees_with_serde() {
        let writes = [
            "0,k0,v0,0,120,ok,200,1,3,",
            "1,\"k,0\",v1,5,120,unknown,,,,no answer within 3 s",
            "2,k0,v2,5,120,failed,503,,2,\"a, b\",7",
            "3,k0,v3,-5,120,ok,200,1,3,",
            "4,k0,v4,5,120,fine,200,1,3,",
        ];
        assert_eq!(uses_fast_path::<WriteRow>(&writes), [true, true, true, false, false]);
        let copies = [
            "0,1,k0,f1,500,0,620,700,acked",
            "0,1,k0,f99,500,,,,acked",
            "0,1,k0,f1,500,0,620,,timeout",
            "0,1,k0,f1,500,0,-620,700,acked",
            "0,1,k0,f0,500,0,620,700,acked",
            "0,1,k0,f1,500,620,700,acked",
        ];
        assert_eq!(uses_fast_path::<ReplicationRow>(&copies), [true, true, false, false, false, false]);
        let arrivals =
            ["f1,1,k0,true,650,false", "f1,1,k0,false,650,true", "f1,1,k0,true,650", "f1,1,k0,yes,650,false"];
        assert_eq!(uses_fast_path::<ArrivalRow>(&arrivals), [true, true, false, false]);
    }
}
