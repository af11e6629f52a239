//! The load: what is written, when the next write starts, and what is kept of it.

mod driver;
mod failover;
mod faults;
mod plan;
mod read_back;
mod readers;
mod record;
mod settle;
mod snapshot;
mod steps;
mod traces;

use std::collections::BTreeMap;

pub use faults::{Injector, NoFaults};
pub use record::{await_ready, observe, record, record_across_machines};

use serde::{Deserialize, Serialize};

use crate::systems::SessionError;
use labctl_clusters::ClusterError;
use labctl_core::data::{
    ArrivalRow, FailoverRecord, FaultRow, Manifest, ReadRow, ReadingCost, ReplicationRow, RunData, Snapshot,
    Unreadable, WriteRow,
};
use labctl_core::model::{ClockFacts, Micros, NodeId, Packed, TimeSpan};

/// Who wants to know how a run is getting on. Called from within the measurement: an
/// implementation notes what it is told, and does nothing else.
pub trait Progress: Send + Sync {
    /// The first write may be sent from now on.
    fn load_begins(&self) {}
    fn write_done(&self, row: &WriteRow);
    /// Followers still say of the first key that was acknowledged that they do not have it, by a status that a path has too
    /// which they lack.
    fn followers_show_nothing(&self) {}
    /// Every write was answered.
    fn load_ended(&self) {}
    /// So much may still change a follower.
    fn settling(&self, in_flight: u64);
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RunRecord {
    pub writes: Vec<WriteRow>,
    /// The traces are too long for one document, and are sent in parts.
    #[serde(skip)]
    pub replication: Packed<ReplicationRow>,
    #[serde(skip)]
    pub arrivals: Packed<ArrivalRow>,
    pub reads: Vec<ReadRow>,
    pub faults: Vec<FaultRow>,
    /// Which follower took the leader's place after its death. `None` unless the experiment asks for that.
    pub failover: Option<FailoverRecord>,
    /// Nodes that could not be dumped afterwards: because of that, or because the system cannot.
    pub absent_nodes: Vec<NodeId>,
    /// Nodes that could not be read though no fault had taken them away, and why.
    pub unreadable: BTreeMap<NodeId, Unreadable>,
    /// What the values of this run have and those of no other, where a store may hold others.
    pub run_token: Option<String>,
    /// How many keys or messages nodes held before the first write.
    pub held_before: BTreeMap<NodeId, u64>,
    /// What probing took of the followers. `None` if they were not probed.
    pub reading: Option<ReadingCost>,
    /// The stores the moment the last write was answered.
    pub at_last_ack: Snapshot,
    /// The stores once the run had settled.
    pub settled: Snapshot,
    /// When the run began, on the load's clock.
    pub start_us: Micros,
    /// From the start to the last answer.
    pub load_us: TimeSpan,
    /// From the last answer until the run had settled.
    pub settle_us: TimeSpan,
    /// How long dumps had to stay equal for that. `None` if the system tells what is in flight.
    pub quiet_us: Option<TimeSpan>,
    /// False if something was still in flight, or a follower out of reach that nothing was done
    /// to, when waiting for it was given up.
    pub is_settled: bool,
    /// Trace records that nodes had to forget.
    pub trace_dropped: u64,
    pub clocks: BTreeMap<NodeId, ClockFacts>,
    /// A node that met a limit of its machine, and which.
    pub exhausted: Option<(String, String)>,
}

impl RunRecord {
    pub fn into_run(self, manifest: Manifest, logs: BTreeMap<String, Vec<u8>>) -> RunData {
        let Self { writes, replication, arrivals, reads, faults, failover, at_last_ack, settled, .. } = self;
        RunData {
            round: 1,
            manifest,
            writes,
            replication,
            arrivals,
            reads,
            faults,
            failover,
            at_last_ack,
            settled,
            logs,
            contradictions: Vec::new(),
        }
    }
}

/// Why a run could not be recorded.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    #[error(transparent)]
    Session(#[from] SessionError),
    /// A fault could not be brought about.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The leader has stopped answering, and nothing was done to it; `last` is what came of the last write.
    #[error("leader: none of the last {writes} writes was answered; of the last: {last}")]
    Silent { writes: u64, last: String },
}
