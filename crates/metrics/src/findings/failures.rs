//! Why writes failed, and whether their values remained.

use std::collections::{BTreeMap, BTreeSet};

use hashbrown::HashMap;
use serde::Serialize;

use crate::faults::{Span, fault_spans};
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{FaultEvent, ReplicationOutcome, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{FailoverKind, NodeId, WriteId};

/// Why a write was not acknowledged. If several causes apply, the one listed first is reported.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureCause {
    /// W exceeds the number of followers.
    ImpossibleQuorum,
    /// The write overlapped a fault that was injected on the leader.
    LeaderFault,
    /// Injected faults left fewer than W followers available.
    FollowerFaults,
    /// The write was still waiting when the request timeout expired.
    RequestTimeout,
    /// Too many replication messages were lost, and at least one of them timed out.
    ReplicationTimeout,
    /// Too many replication requests failed.
    ReplicationFailure,
    /// The leader returned an error that the other recorded data do not explain.
    ErrorResponse,
    /// The connection failed before the request timeout.
    ConnectionError,
}

impl FailureCause {
    /// The cause as a noun phrase.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ImpossibleQuorum => "an impossible quorum",
            Self::LeaderFault => "an unavailable leader",
            Self::FollowerFaults => "too few available followers",
            Self::RequestTimeout => "request timeouts",
            Self::ReplicationTimeout => "replication timeouts",
            Self::ReplicationFailure => "failed replication requests",
            Self::ErrorResponse => "error responses",
            Self::ConnectionError => "errors with an unknown outcome",
        }
    }
}

/// The finding on failed writes at one quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct WriteFailures {
    /// The number of failed writes with each cause that occurred.
    #[cfg_attr(feature = "schema", schemars(with = "BTreeMap<String, u64>"))]
    pub causes: BTreeMap<FailureCause, u64>,
    /// The failed writes whose value was still on some node at the end.
    pub still_stored: u64,
    /// The first error of a write that has no more specific cause.
    pub first_error: Option<String>,
}

/// A write's replication messages that were not acknowledged.
#[derive(Debug, Clone, Copy, Default)]
struct LostMessages {
    timed_out: u32,
    failed: u32,
}

impl WriteFailures {
    pub fn of(run: &RunData) -> Self {
        let mut failures = Self::default();
        let failed: Vec<&WriteRow> = run.writes.iter().filter(|write| write.outcome != WriteOutcome::Ok).collect();
        if failed.is_empty() {
            return failures;
        }
        let faults = fault_spans(run);
        let lost = lost_messages(run);
        for write in failed {
            let cause = cause(run, write, &faults, lost.get(&write.write).copied().unwrap_or_default());
            *failures.causes.entry(cause).or_default() += 1;
            if run.settled.values().any(|dump| dump.has(&write.key, &write.value)) {
                failures.still_stored += 1;
            }
            if failures.first_error.is_none() && cause >= FailureCause::ErrorResponse {
                failures.first_error = write.error.clone().or(write.http_status.map(|code| format!("status {code}")));
            }
        }
        failures
    }

    /// Adds up the failures of several runs.
    pub fn total<'a>(runs: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut total = Self::default();
        for run in runs {
            for (cause, count) in &run.causes {
                *total.causes.entry(*cause).or_default() += count;
            }
            total.still_stored += run.still_stored;
            if total.first_error.is_none() {
                total.first_error.clone_from(&run.first_error);
            }
        }
        total
    }

    pub fn count(&self) -> u64 {
        self.causes.values().sum()
    }
}

fn lost_messages(run: &RunData) -> HashMap<WriteId, LostMessages> {
    let mut lost: HashMap<WriteId, LostMessages> = HashMap::new();
    for message in run.replication.iter() {
        match message.outcome {
            ReplicationOutcome::Timeout => lost.entry(message.write).or_default().timed_out += 1,
            ReplicationOutcome::Failed => lost.entry(message.write).or_default().failed += 1,
            ReplicationOutcome::Acked | ReplicationOutcome::Pending => {}
        }
    }
    lost
}

fn cause(run: &RunData, write: &WriteRow, faults: &[Span<'_>], lost: LostMessages) -> FailureCause {
    let config = &run.manifest.config;
    let Some(spare) = config.followers.get().checked_sub(run.manifest.quorum.get()) else {
        return FailureCause::ImpossibleQuorum;
    };
    // A slow node is still available. Its effect appears as a timeout.
    let outages = faults.iter().filter(|fault| fault.row.kind != FaultEvent::Slow && fault.affects(write));
    let unavailable: BTreeSet<NodeId> = outages.map(|fault| fault.row.node).collect_btree();
    let is_quorum_lost = lost.timed_out + lost.failed > spare;
    let waited_us = write.end().since(write.start_us + write.late_by());
    // A leader that dies loses its trace. The wait then shows whether the write's messages timed out.
    let has_lost_trace = run.manifest.capabilities().trace && lost.timed_out + lost.failed == 0;
    // If another coordinator rejected the write, the failed node was only a missing replica.
    let is_leaderless = run.failover.as_ref().is_some_and(|failover| failover.facts.kind == FailoverKind::AnyNode);
    let had_coordinator = is_leaderless && write.outcome == WriteOutcome::Failed;
    // A user's node may ignore the configured timeout, so only status 504 shows that a response is due to it.
    let may_be_timeout = config.system.kind.as_str() != "http" || write.http_status.is_none_or(|status| status == 504);
    if unavailable.contains(&NodeId::Leader) && !had_coordinator {
        FailureCause::LeaderFault
    } else if unavailable.len() > spare as usize {
        FailureCause::FollowerFaults
    } else if may_be_timeout && waited_us >= config.request_timeout().span() {
        FailureCause::RequestTimeout
    } else if is_quorum_lost && lost.timed_out > 0 {
        FailureCause::ReplicationTimeout
    } else if is_quorum_lost {
        FailureCause::ReplicationFailure
    } else if has_lost_trace && waited_us >= config.network.replication_timeout_s.span() {
        FailureCause::ReplicationTimeout
    } else if write.outcome == WriteOutcome::Failed || write.http_status.is_some() {
        FailureCause::ErrorResponse
    } else {
        FailureCause::ConnectionError
    }
}
