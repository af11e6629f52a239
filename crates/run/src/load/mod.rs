//! Generates the workload, injects faults and records the results of a run.

mod clients;
mod driver;
mod failover;
mod faults;
pub(crate) mod foreign_data;
mod gate;
#[cfg(test)]
mod kill_tests;
mod log_order;
mod owed;
mod plan;
mod read_back;
mod readers;
mod record;
mod settle;
mod snapshot;
mod steps;
mod traces;
pub(crate) mod unmeasured;

use std::collections::BTreeMap;

pub use faults::{Injector, NoFaults};
pub(crate) use record::record_across_machines;
pub use record::{await_ready, observe, record};
pub use settle::FollowerWait;

use serde::{Deserialize, Serialize};

use labctl_clusters::ClusterError;
use labctl_core::data::{
    ArrivalRow, ClientHistory, FailoverRecord, FaultRow, HistoryRow, Manifest, ReadRow, ReadingCost, ReplicationRow,
    RunData, Snapshot, Unreadable, WriteRow,
};
use labctl_core::model::{ClockFacts, Micros, NodeId, Packed, TimeSpan};
use labctl_systems::SessionError;

/// Receives progress events. The methods are called from the measuring loop, so they must return quickly.
pub trait Progress: Send + Sync {
    /// Called just before the first write is sent.
    fn load_begins(&self) {}
    fn write_done(&self, row: &WriteRow);
    /// Called when every follower keeps responding "not found" for the first acknowledged key, which may mean that the
    /// followers have no read endpoint.
    fn followers_show_nothing(&self) {}
    /// Called when every write has completed.
    fn load_ended(&self) {}
    /// Called while replication drains, with the number of messages still in flight.
    fn settling(&self, in_flight: u64);
    /// Replaces [`Self::settling`] if the system does not report its messages, so that labctl has to watch the nodes.
    fn awaits_followers(&self, _wait: &FollowerWait) {
        self.settling(0);
    }
    /// Called when a node has failed to return its contents, which may mean that it has crashed.
    fn request_failed(&self) {}
    /// Whether another run is being measured, so that this run must not poll its nodes.
    fn must_yield(&self) -> bool {
        false
    }
    /// Whether writes are being measured while the CPUs have little idle time, so that polling would delay them.
    fn lacks_cpu(&self) -> bool {
        false
    }
}

/// Ignores progress events.
pub struct Unwatched;

impl Progress for Unwatched {
    fn write_done(&self, _: &WriteRow) {}
    fn settling(&self, _: u64) {}
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RunRecord {
    pub writes: Vec<WriteRow>,
    /// The nodes' traces (their logs of replication messages) are too large for one JSON document, so a load generator
    /// on another machine sends them separately.
    #[serde(skip)]
    pub replication: Packed<ReplicationRow>,
    #[serde(skip)]
    pub arrivals: Packed<ArrivalRow>,
    pub reads: Vec<ReadRow>,
    /// The client operations, if the workload has reads.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub history: Vec<HistoryRow>,
    pub faults: Vec<FaultRow>,
    /// The result of the failover, if the experiment requested one.
    pub failover: Option<FailoverRecord>,
    /// Nodes without a final dump, either because of a fault or because the system cannot dump them.
    pub absent_nodes: Vec<NodeId>,
    /// Nodes that were not affected by a fault but could not be read, with the reason.
    pub unreadable: BTreeMap<NodeId, Unreadable>,
    /// The suffix that distinguishes this run's values from data left by earlier runs.
    pub run_token: Option<String>,
    /// How many keys or messages nodes held before the first write.
    pub held_before: BTreeMap<NodeId, u64>,
    /// Whether a value of another run appeared on a node during this run.
    pub has_met_another_run: bool,
    /// Whether a follower still lacked an acknowledged write at the end of the wait, without a fault to explain it.
    pub has_lost_writes: bool,
    /// The extra load on the followers from polling them to measure replication lag. `None` if they were not polled.
    pub reading: Option<ReadingCost>,
    /// The contents of each node when the last write completed.
    pub at_last_ack: Snapshot,
    /// The contents of each node after replication drained.
    pub settled: Snapshot,
    /// When the run began, on the load generator's clock.
    pub start_us: Micros,
    /// The time from the start of the run to the last response.
    pub load_us: TimeSpan,
    /// The time from the last response until replication drained.
    pub settle_us: TimeSpan,
    /// How long the dumps had to remain unchanged. `None` if the system reports its in-flight messages instead.
    pub quiet_us: Option<TimeSpan>,
    /// False if the wait timed out with messages in flight or with an unexpectedly unreachable follower.
    pub is_settled: bool,
    /// The number of trace records that nodes dropped because their buffers were full.
    pub trace_dropped: u64,
    pub clocks: BTreeMap<NodeId, ClockFacts>,
    /// The name of a node that reached a resource limit, and a description of the limit.
    pub exhausted: Option<(String, String)>,
}

impl RunRecord {
    pub fn into_run(self, manifest: Manifest, logs: BTreeMap<String, Vec<u8>>) -> RunData {
        let Self { writes, replication, arrivals, reads, faults, failover, at_last_ack, settled, .. } = self;
        let documented = clients::documented_guarantees(&manifest.config, manifest.quorum);
        let mut run = RunData {
            round: 1,
            manifest,
            writes,
            replication,
            arrivals,
            reads,
            history: ClientHistory { rows: self.history, documented },
            faults,
            failover,
            at_last_ack,
            settled,
            logs,
            contradictions: Vec::new(),
        };
        // The analysis quotes errors and values, and may alter them so that a credential is no longer recognized.
        run.redact();
        run
    }
}

/// Why a run could not be recorded.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    #[error(transparent)]
    Session(#[from] SessionError),
    /// A fault could not be injected.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The leader stopped responding although no fault was injected. `last` is the error of the last write.
    #[error("leader: none of the last {writes} writes received a response; last error: {last}")]
    Silent { writes: u64, last: String },
}
