//! Determines why a follower's value differs from the leader's.

use hashbrown::{HashMap, HashSet};

use super::cell::{Cause, Cell};
use crate::copies::WrittenValues;
use crate::early::EarlyFollower;
use labctl_core::data::{ArrivalRow, FaultEvent, ReadRow, ReplicationOutcome, ReplicationRow, RunData, WriteRow};
use labctl_core::model::{Micros, NodeId, RestartState, SmolStr, Version, WriteId};

/// The order in which the client sent its writes.
pub(crate) fn send_order(write: &WriteRow) -> (Micros, WriteId) {
    (write.start_us + write.late_by(), write.write)
}

/// Indexes on a run's writes, traces and reads. The order of the hash tables does not affect the output.
/// To save memory, only the writes that a dump has for the given keys are indexed.
pub(super) struct History<'a> {
    run: &'a RunData,
    /// The writes whose values appear in either snapshot.
    writes: WrittenValues<'a>,
    /// The [`send_order`] of those writes.
    sent: HashMap<WriteId, (Micros, WriteId)>,
    /// The version of each write, according to the leader's trace.
    versions: HashMap<WriteId, Version>,
    /// By follower and version.
    replications: HashMap<(NodeId, Version), ReplicationRow>,
    /// The last arrival and its row index, by follower, key and version.
    arrivals: HashMap<(NodeId, &'a str, Version), (usize, ArrivalRow)>,
    /// Reads in order, by follower and key. Reads from an [`EarlyFollower`] are excluded.
    reads: HashMap<(NodeId, &'a str), Vec<&'a ReadRow>>,
}

impl<'a> History<'a> {
    pub(super) fn new(run: &'a RunData, keys: &HashSet<&SmolStr>) -> Self {
        let early = EarlyFollower::all(run);
        let mut reads: HashMap<_, Vec<&ReadRow>> = HashMap::new();
        for row in run.reads.iter().filter(|row| early.iter().all(|early| early.follower != row.node)) {
            reads.entry((row.node, row.key.as_str())).or_default().push(row);
        }
        let dumps = || run.at_last_ack.values().chain(run.settled.values());
        let entries = || dumps().flat_map(|dump| keys.iter().filter_map(|key| dump.store.get_key_value(*key)));
        let writes = WrittenValues::of_entries(run, entries());
        let held = entries().filter_map(|(key, value)| writes.find(key, value));
        let held: HashMap<WriteId, &WriteRow> = held.map(|row| (row.write, row)).collect();
        let traced = run.replication.matching(|row| held.contains_key(&row.write));
        let versions: HashMap<WriteId, Version> = traced.map(|(_, row)| (row.write, row.version)).collect();
        let numbered = dumps().flat_map(|dump| keys.iter().filter_map(|key| dump.versions.get(*key)));
        let numbered = numbered.map(|version| Version::new(*version));
        let known: HashSet<Version> =
            held.values().filter_map(|row| row.version).chain(versions.values().copied()).chain(numbered).collect();
        let copies = run.replication.matching(|row| known.contains(&row.version));
        let arrivals = run.arrivals.matching(|row| known.contains(&row.version));
        Self {
            replications: copies.map(|(_, row)| ((row.follower, row.version), row)).collect(),
            arrivals: arrivals
                .map(|(index, row)| ((row.follower, row.key.as_str(), row.version), (index, row)))
                .collect(),
            sent: held.values().map(|row| (row.write, send_order(row))).collect(),
            run,
            writes,
            versions,
            reads,
        }
    }

    /// The write that stored this value under this key, or `None` if no client wrote the value.
    pub(super) fn write(&self, key: &str, value: &str) -> Option<&'a WriteRow> {
        self.writes.find(key, value)
    }

    /// The write's version, from its response or else from the leader's trace.
    pub(super) fn version_of(&self, row: &WriteRow) -> Option<Version> {
        row.version.or_else(|| self.versions.get(&row.write).copied())
    }

    /// The cause of a mismatch at `moment_us`, or `None` if neither the trace nor polling explains it.
    pub(super) fn cause(&self, cell: &Cell, moment_us: Micros) -> Option<Cause> {
        self.traced_cause(cell, moment_us).or_else(|| self.polled_cause(cell, moment_us))
    }

    fn traced_cause(&self, cell: &Cell, moment_us: Micros) -> Option<Cause> {
        let newest = cell.leader_version?;
        let arrival = |version: Version| self.arrivals.get(&(cell.follower, cell.key.as_str(), version)).copied();
        let Some((newest_index, newer)) = arrival(newest) else {
            return self.cause_without_arrival(self.replications.get(&(cell.follower, newest))?, moment_us);
        };
        if let Some((own_index, older)) = cell.follower_version.and_then(arrival)
            && own_index > newest_index
            && older.applied
            && newer.applied
        {
            return Some(Cause::Overtaken {
                older_version: Some(older.version),
                newer_version: Some(newest),
                older_at_us: older.at_us,
                newer_at_us: newer.at_us,
                gap_us: older.at_us - newer.at_us,
                seen_from_outside: false,
            });
        }
        let arrived_later = newer.at_us + self.run.manifest.clock_error(cell.follower) >= moment_us;
        arrived_later.then_some(Cause::Lagging { version: Some(newest), arrived_us: Some(newer.at_us) })
    }

    /// The cause of a mismatch if no arrival of the leader's version was recorded.
    fn cause_without_arrival(&self, replication: &ReplicationRow, moment_us: Micros) -> Option<Cause> {
        let ReplicationRow { version, outcome, follower, acked_us, .. } = *replication;
        let lagging = Cause::Lagging { version: Some(version), arrived_us: None };
        match outcome {
            ReplicationOutcome::Timeout | ReplicationOutcome::Failed => Some(Cause::Lost { version, outcome }),
            ReplicationOutcome::Pending => Some(lagging),
            ReplicationOutcome::Acked => {
                let acked_us = acked_us?;
                if acked_us + self.run.manifest.clock_error(NodeId::Leader) >= moment_us {
                    return Some(lagging);
                }
                let restarted_us = self.restarted_after(follower, acked_us)?;
                Some(Cause::Erased { version: Some(version), acked_us, restarted_us, seen_from_outside: false })
            }
        }
    }

    /// Infers the cause when polling observed the leader's value on the follower before that value disappeared.
    fn polled_cause(&self, cell: &Cell, moment_us: Micros) -> Option<Cause> {
        // A restarted leader may not hold the newest value.
        if self.restarted_after(NodeId::Leader, Micros::MIN).is_some() {
            return None;
        }
        let reads = self.reads.get(&(cell.follower, cell.key.as_str()))?;
        let with = |write: WriteId| reads.iter().filter(move |row| row.write == Some(write));
        let mut with_newest = with(cell.leader_write?).filter(|row| row.end() <= moment_us);
        let first = with_newest.next()?;
        let (first_us, last_polled_us) = (first.end(), with_newest.next_back().unwrap_or(first).start_us);
        if self.may_have_died_after(cell.follower, first_us) {
            let is_emptied = self.run.manifest.capabilities().restart == RestartState::Empty;
            let restarted_us = self.restarted_after(cell.follower, first_us).filter(|_| is_emptied)?;
            let (version, acked_us) = (cell.leader_version, first_us);
            return Some(Cause::Erased { version, acked_us, restarted_us, seen_from_outside: true });
        }
        // If the follower's write was sent later, the leader may be the node that holds the older one.
        if self.sent.get(&cell.follower_write?) > self.sent.get(&cell.leader_write?) {
            return None;
        }
        let older_us = with(cell.follower_write?).map(|row| row.end()).find(|end_us| *end_us > last_polled_us);
        let older_at_us = older_us.unwrap_or(moment_us).min(moment_us);
        Some(Cause::Overtaken {
            older_version: cell.follower_version,
            newer_version: cell.leader_version,
            older_at_us,
            newer_at_us: first_us,
            gap_us: older_at_us - first_us,
            seen_from_outside: true,
        })
    }

    /// The completion time of the node's first restart at or after `at_us`.
    fn restarted_after(&self, node: NodeId, at_us: Micros) -> Option<Micros> {
        let restarts = self.run.faults.iter().filter(|row| row.kind == FaultEvent::Restart && row.node == node);
        restarts.map(|row| row.ended_us).find(|ended_us| *ended_us >= at_us)
    }

    fn may_have_died_after(&self, follower: NodeId, at_us: Micros) -> bool {
        let ends = |kind: FaultEvent| kind.ends_the_node() || kind == FaultEvent::Restart;
        self.run.faults.iter().any(|row| row.node == follower && ends(row.kind) && row.ended_us >= at_us)
    }
}
