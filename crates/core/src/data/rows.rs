//! The raw facts of a run, as rows: `writes.csv`, `reads.csv`, `faults.csv`; and `failover.json`.
//!
//! Times are microseconds from the run's start on one monotonic clock. They are signed
//! where another node's clock is read, since warm-up lies before the start.

use serde::{Deserialize, Serialize};

use crate::config::{FaultEvent, is_default};
use crate::model::{
    FailoverFacts, Key, Micros, NodeId, Plain, ReadOutcome, StoreDump, TimeSpan, Version, WriteId, WriteOutcome,
    csv_row,
};

csv_row! {
    /// One line of `writes.csv`: one client write.
    pub struct WriteRow, a file may lack "sent_us" {
        /// The write's number in the plan, from 0; its `x-write-id`.
        write: WriteId,
        key: Key,
        /// The value written, unique to this write.
        value: String,
        /// When the request began; in an open loop, when it was to begin.
        start_us: Micros,
        /// From then to the last byte of the answer (or the error).
        latency_us: TimeSpan,
        outcome: WriteOutcome,
        /// The answer's status, where one came.
        http_status: Option<u16>,
        /// The leader's number for it, where it said so.
        version: Option<Version>,
        /// Acknowledgements the leader counted when it answered.
        acks: Option<u32>,
        /// The error's code and message, where there was one.
        error: Option<String>,
        /// When the request really began. Only in an open loop, and a column only of its files.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sent_us: Option<Micros>,
    }
}

impl WriteRow {
    /// A write that has no answer yet.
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

    /// When the answer was there.
    pub fn end(&self) -> Micros {
        self.start_us + self.latency_us
    }
}

csv_row! {
    /// One line of `faults.csv`: one thing that was done to the cluster on purpose, in their order.
    pub struct FaultRow {
        begun_us: Micros,
        ended_us: Micros,
        node: NodeId,
        kind: FaultEvent,
        /// How: the signal, from whom the node was cut off, or what was added.
        detail: Option<String>,
    }
}

/// What a read was made for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReadPurpose {
    /// To find out which writes a follower has.
    Probe,
    Load,
}

impl Plain for ReadPurpose {}
impl Plain for FaultEvent {}

csv_row! {
    /// One line of `reads.csv`: one node that a read asked.
    pub struct ReadRow {
        /// The read's number, from 0; a read that asks several nodes has a row for each.
        read: u64,
        purpose: ReadPurpose,
        /// Who read: the number of a session, which asks for a key anew only once it has its answer.
        session: u32,
        node: NodeId,
        key: Key,
        start_us: Micros,
        /// From the request's begin to the last byte of the answer (or the error).
        latency_us: TimeSpan,
        outcome: ReadOutcome,
        /// The write whose value was found, by its number in the plan; `None` if nothing was found, or the value is of
        /// no write of the run.
        write: Option<WriteId>,
        /// The leader's number of the write found, where the node said so.
        version: Option<Version>,
        /// What went wrong, where something did.
        error: Option<String>,
    }
}

impl ReadRow {
    /// When the answer was there.
    pub fn end(&self) -> Micros {
        self.start_us + self.latency_us
    }

    /// What is wrong with its fields, which do not fit each other; `None` if they do.
    pub(super) fn refuse(&self) -> Option<String> {
        let found = self.write.is_some() || self.version.is_some();
        match self.outcome {
            ReadOutcome::Absent | ReadOutcome::Failed if found => {
                Some(format!("read {} has a write or a version, and found no value", self.read))
            }
            ReadOutcome::Failed if self.error.is_none() => {
                Some(format!("read {} failed, and does not say why", self.read))
            }
            _ => None,
        }
    }
}

/// `failover.json`. Times are microseconds from the run's start, on labctl's clock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailoverRecord {
    /// When the fault began that ended the leader: it was dead at some moment from then on.
    pub died_us: Micros,
    /// How the system has a leader again, and what it promises of that.
    #[serde(flatten)]
    pub facts: FailoverFacts,
    /// Followers that could be asked after the death, and how far each had come.
    pub survivors: Vec<SurvivorRow>,
    /// The follower that took the leader's place, or was read in its stead. `None` if none could be asked.
    pub chosen: Option<NodeId>,
    /// When it had been promoted, or elected.
    pub promoted_us: Option<Micros>,
    /// When it had acknowledged its first write, which labctl sent and no figure counts.
    pub first_ack_us: Option<Micros>,
    /// What it held then, without that write.
    pub held: Option<StoreDump>,
    /// Why there is no more to tell.
    pub error: Option<String>,
}

/// A follower that outlived the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SurvivorRow {
    pub node: NodeId,
    /// Which of the leader's logs it had, where each start of the leader begins a new one; otherwise 0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub log: u32,
    /// How much it had of what the leader replicated: greater of one that is more advanced, if it is of the same log. What
    /// it counts is the system's: bytes of a log, or the newest version.
    pub position: u64,
}

impl FailoverRecord {
    /// What in it contradicts the faults of the run, or itself. `None` if nothing does.
    pub(super) fn contradicts(&self, faults: &[FaultRow]) -> Option<String> {
        let killed = |row: &FaultRow| row.node.is_leader() && row.kind.ends_the_node() && row.begun_us == self.died_us;
        if !faults.iter().any(killed) {
            return Some(format!("the leader died at {} us, and by faults.csv nothing ended it then", self.died_us));
        }
        let chosen = self.chosen?;
        let times = [Some(self.died_us), self.promoted_us, self.first_ack_us];
        if !times.iter().flatten().is_sorted() {
            return Some(format!("{chosen} was promoted before the leader died, or wrote before it was promoted"));
        }
        (!self.survivors.iter().any(|row| row.node == chosen))
            .then(|| format!("{chosen} took the leader's place, and is not among the survivors"))
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use std::fmt::Debug;

    use serde::de::DeserializeOwned;

    use super::*;
    use crate::model::{ArrivalRow, Columns, Keys, ReplicationRow};

    /// Which of these lines are read plainly. Those are the same as serde reads.
    fn plainly<T: Columns + DeserializeOwned + Debug + PartialEq>(lines: &[&str]) -> Vec<bool> {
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
    fn a_row_that_is_read_plainly_is_what_serde_reads() {
        let writes = [
            "0,k0,v0,0,120,ok,200,1,3,",
            "1,\"k,0\",v1,5,120,unknown,,,,no answer within 3 s",
            "2,k0,v2,5,120,failed,503,,2,\"a, b\",7",
            "3,k0,v3,-5,120,ok,200,1,3,",
            "4,k0,v4,5,120,fine,200,1,3,",
        ];
        assert_eq!(plainly::<WriteRow>(&writes), [true, true, true, false, false]);
        let copies = [
            "0,1,k0,f1,500,0,620,700,acked",
            "0,1,k0,f99,500,,,,acked",
            "0,1,k0,f1,500,0,620,,timeout",
            "0,1,k0,f1,500,0,-620,700,acked",
            "0,1,k0,f0,500,0,620,700,acked",
            "0,1,k0,f1,500,620,700,acked",
        ];
        assert_eq!(plainly::<ReplicationRow>(&copies), [true, true, false, false, false, false]);
        let arrivals =
            ["f1,1,k0,true,650,false", "f1,1,k0,false,650,true", "f1,1,k0,true,650", "f1,1,k0,yes,650,false"];
        assert_eq!(plainly::<ArrivalRow>(&arrivals), [true, true, false, false]);
    }
}
