//! What happened to a run's replication messages and writes, beyond their latency.

use std::collections::{BTreeMap, BTreeSet};

use labctl_core::data::{Manifest, ReplicationOutcome, ReplicationRow, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{CatchUp, NodeId, ReplicationOrder};

#[derive(Debug, Clone, Copy, Default)]
pub struct Messages {
    /// Whether the followers check versions, but the trace shows that no older write arrived after a newer one.
    pub(crate) has_idle_versions: bool,
    /// The number of traced replication messages, and of those that timed out.
    pub(crate) sent: u64,
    pub timed_out: u64,
    /// Messages to readable followers that never arrived, and whose write a later one replaced on the leader.
    pub(crate) replaced: u64,
    /// Whether the trace shows a write that arrived through the leader's catch-up.
    pub(crate) has_resent_writes: bool,
    /// Writes that started while an earlier write to their key was in flight. Counted only if such writes wait for a lock.
    pub(crate) blocked_writes: u64,
    /// Whether the leader failed, but only after it had acknowledged every write.
    pub(crate) ended_before_failure: bool,
}

impl Messages {
    pub(super) fn of(run: &RunData) -> Self {
        let network = &run.manifest.config.network;
        let timed_out = run.replication.iter().filter(|row| row.outcome == ReplicationOutcome::Timeout);
        Self {
            has_idle_versions: network.order == ReplicationOrder::Version && is_traced_in_order(run),
            sent: run.replication.len() as u64,
            timed_out: timed_out.count() as u64,
            replaced: replaced_messages(run),
            has_resent_writes: network.catch_up != CatchUp::Off && run.arrivals.iter().any(|arrival| arrival.catch_up),
            blocked_writes: if has_row_locks(&run.manifest) { overlapping_writes(&run.writes) } else { 0 },
            ended_before_failure: ended_before_failure(run),
        }
    }
}

/// Unlike [`Spacing`](crate::Spacing), this includes catch-up and read repair, whose messages also pass the version check.
fn is_traced_in_order(run: &RunData) -> bool {
    let mut newest = BTreeMap::new();
    for arrival in run.arrivals.iter() {
        if newest.insert((arrival.follower, arrival.key), arrival.version) > Some(arrival.version) {
            return false;
        }
    }
    !newest.is_empty()
}

fn replaced_messages(run: &RunData) -> u64 {
    let Some(leader) = run.settled.get(&NodeId::Leader) else { return 0 };
    let mut replaced = BTreeSet::new();
    for message in run.replication.iter() {
        if matches!(message.outcome, ReplicationOutcome::Failed | ReplicationOutcome::Timeout)
            && run.settled.contains_key(&message.follower)
            && !may_have_arrived_untraced(run, &message)
            && leader.versions.get(message.key.as_str()) > Some(&message.version.get())
        {
            replaced.insert((message.follower, message.version));
        }
    }
    // A message also times out if only its acknowledgement is late or lost.
    for arrival in run.arrivals.iter() {
        replaced.remove(&(arrival.follower, arrival.version));
    }
    replaced.len() as u64
}

/// Whether a message timed out, and its follower lost its trace after the message was sent.
fn may_have_arrived_untraced(run: &RunData, message: &ReplicationRow) -> bool {
    let Some(sent_us) = message.sent_us else { return false };
    let mut exits = run.faults.iter().filter(|fault| fault.node == message.follower && fault.kind.ends_the_node());
    message.outcome == ReplicationOutcome::Timeout && exits.any(|fault| fault.ended_us > sent_us)
}

/// A write that succeeded after the fault had taken effect was acknowledged by a successor, or after a restart.
fn ended_before_failure(run: &RunData) -> bool {
    let failure = run.faults.iter().find(|fault| fault.node.is_leader() && fault.kind.ends_the_node());
    let Some(failure) = failure else { return false };
    run.writes.iter().all(|write| write.outcome == WriteOutcome::Ok && write.end() <= failure.ended_us)
}

/// Whether a write locks its key until the quorum responds, as PostgreSQL's row lock does.
fn has_row_locks(manifest: &Manifest) -> bool {
    manifest.config.system.kind.as_str() == "postgres"
        && manifest.quorum.get() > 0
        && !manifest.capabilities().ignores_quorum
}

/// Counts the writes that started while an earlier write to the same key was in flight.
fn overlapping_writes(writes: &[WriteRow]) -> u64 {
    let mut in_order: Vec<&WriteRow> = writes.iter().collect();
    in_order.sort_by_key(|row| (row.start_us, row.write));
    let mut busy_until = BTreeMap::new();
    let mut overlapping = 0;
    for row in in_order {
        let until = busy_until.entry(row.key).or_insert(row.start_us);
        overlapping += u64::from(row.start_us < *until);
        *until = row.end().max(*until);
    }
    overlapping
}
