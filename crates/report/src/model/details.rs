//! Per-run data that the summary and the value tables need in addition to the `RunReport`.

use std::collections::{BTreeMap, BTreeSet};

use labctl_core::collections::CollectBTree as _;
use labctl_core::data::OneKey;
use labctl_core::data::{Manifest, ReplicationOutcome, ReplicationRow, RunData, WriteOutcome, WriteRow};
use labctl_core::model::{CatchUp, NodeId, ReplicationOrder};
use labctl_metrics::{ClientReads, LastWrites, RunFigures, Spacing, WriteFailures};
use labctl_text::truncated;

use super::listings::Listings;
use super::race::Race;
use super::traced_write::TracedWrite;

/// Size limits of a value table. The node dumps contain the rest.
const MAX_KEYS: usize = 12;
const MAX_NODES: usize = 10;
const MAX_CHARACTERS: usize = 24;

#[derive(Debug, Default)]
pub(crate) struct RunDetails {
    pub(crate) failures: WriteFailures,
    pub(crate) spacing: Spacing,
    /// Whether the followers check versions, but the trace shows that no older write arrived after a newer one.
    pub(crate) has_idle_versions: bool,
    pub(crate) last_writes: LastWrites,
    /// The number of traced replication messages, and of those that timed out.
    pub(crate) messages: u64,
    pub(crate) timed_out_messages: u64,
    /// Messages to readable followers that never arrived, and whose write a later one replaced on the leader.
    pub(crate) replaced_messages: u64,
    /// Whether the trace shows a write that arrived through the leader's catch-up.
    pub(crate) has_resent_writes: bool,
    /// Writes that started while an earlier write to their key was in flight. Counted only if such writes wait for a lock.
    pub(crate) blocked_writes: u64,
    /// Whether the leader failed, but only after it had acknowledged every write.
    pub(crate) ended_before_failure: bool,
    pub(crate) values: FinalValues,
    pub(crate) race: Option<Race>,
    pub(crate) first_writes: Vec<TracedWrite>,
    pub(crate) listings: Listings,
    pub(crate) one_key: Option<OneKey>,
    pub(crate) reads: Vec<ClientReads>,
}

/// A size-limited excerpt of the final node dumps. Divergent keys and the keys of lost writes are included first.
#[derive(Debug, Default)]
pub(crate) struct FinalValues {
    pub(crate) nodes: Vec<NodeId>,
    /// Each key with one value per node.
    pub(crate) rows: Vec<(String, Vec<FinalValue>)>,
    pub(crate) total_keys: usize,
    pub(crate) total_nodes: usize,
}

#[derive(Debug)]
pub(crate) struct FinalValue {
    /// `None` if the node does not have the key.
    pub(crate) value: Option<String>,
    pub(crate) is_divergent: bool,
}

impl RunDetails {
    pub(super) fn new(run: &RunData, figures: &RunFigures) -> Self {
        let settled = &figures.consistency.settled;
        let timed_out = run.replication.iter().filter(|row| row.outcome == ReplicationOutcome::Timeout);
        Self {
            failures: WriteFailures::of(run),
            spacing: Spacing::of(run),
            has_idle_versions: run.manifest.config.network.order == ReplicationOrder::Version
                && is_traced_in_order(run),
            last_writes: LastWrites::of(run, settled),
            messages: run.replication.len() as u64,
            timed_out_messages: timed_out.count() as u64,
            replaced_messages: replaced_messages(run),
            has_resent_writes: run.manifest.config.network.catch_up != CatchUp::Off
                && run.arrivals.iter().any(|arrival| arrival.catch_up),
            blocked_writes: if has_row_locks(&run.manifest) { overlapping_writes(&run.writes) } else { 0 },
            ended_before_failure: ended_before_failure(run),
            values: FinalValues::new(run, figures),
            race: Race::of(run, settled),
            first_writes: TracedWrite::first_of(run),
            listings: Listings::of(run),
            one_key: None,
            reads: ClientReads::from_run(run),
        }
    }
}

/// Unlike [`Spacing`], this includes catch-up and read repair, whose messages also pass the version check.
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

impl FinalValues {
    fn new(run: &RunData, figures: &RunFigures) -> Self {
        let settled = &figures.consistency.settled;
        let mut lost_keys: Vec<&str> = figures.survival.lost_writes.iter().map(|lost| lost.key.as_str()).collect();
        lost_keys
            .extend(figures.failover.iter().flat_map(|failover| &failover.lost_writes).map(|lost| lost.key.as_str()));
        if run.manifest.capabilities().append_log {
            // The workload's keys are not positions in the dumps.
            lost_keys.clear();
        }
        let mut all_keys: BTreeSet<&str> = lost_keys.iter().copied().collect_btree();
        all_keys.extend(run.settled.values().flat_map(|dump| dump.store.keys().map(String::as_str)));
        let divergent_keys = settled.differing().map(|cell| cell.key.as_str());
        let mut keys = first_distinct(divergent_keys.chain(lost_keys).chain(all_keys.iter().copied()), MAX_KEYS);
        // Sorting by length puts k9 before k10.
        keys.sort_by_key(|key| (key.len(), *key));
        let divergent = settled.differing().map(|cell| (cell.follower, cell.key.as_str()));
        let divergent: BTreeSet<_> = divergent.filter(|(_, key)| keys.contains(key)).collect_btree();
        let dumps = run.settled.iter().take(MAX_NODES);
        // Every value ends with the run's token, which would make the tables too wide to share a row.
        let token = run.manifest.run_token.as_deref().unwrap_or_default();
        let mut rows = Vec::new();
        for key in keys {
            let values = dumps.clone().map(|(node, dump)| FinalValue {
                value: dump
                    .store
                    .get(key)
                    .map(|value| truncated(value.strip_suffix(token).unwrap_or(value), MAX_CHARACTERS)),
                is_divergent: divergent.contains(&(*node, key)),
            });
            rows.push((truncated(key, MAX_CHARACTERS), values.collect()));
        }
        Self {
            nodes: dumps.map(|(node, _)| *node).collect(),
            rows,
            total_keys: all_keys.len(),
            total_nodes: run.settled.len(),
        }
    }
}

fn first_distinct<'a>(keys: impl Iterator<Item = &'a str>, limit: usize) -> Vec<&'a str> {
    let mut seen = BTreeSet::new();
    keys.filter(|key| seen.insert(*key)).take(limit).collect()
}
