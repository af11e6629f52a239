//! Measures the lost writes and the downtime caused by an actual leader failure.

use hashbrown::HashSet;
use serde::Serialize;

use crate::copies::{Copies, WrittenValues};
use crate::loss::survival::{StoredWrites, WriteOrder};
use crate::statistics::bounds::Bounds;
use labctl_core::config::Experiment;
use labctl_core::data::{FailoverRecord, FaultEvent, RunData, StoreDump, WriteOutcome, WriteRow};
use labctl_core::model::{FailoverFacts, FailoverKind, LinkDelays, LinkOrder, Micros, NodeId, Version, WriteId};

#[cfg(test)]
mod tests;

/// The effects of a failover in one run.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FailoverFigures {
    /// W.
    pub quorum: u32,
    /// The system's failover mechanism and documented guarantee.
    #[serde(flatten)]
    pub facts: FailoverFacts,
    /// Followers that were reachable after the leader failed.
    pub survivors: Vec<NodeId>,
    /// The follower that became the leader, or whose data were read instead of the failed leader's. `None` if no
    /// follower was reachable.
    pub chosen: Option<NodeId>,
    /// The number of writes acknowledged before the new leader's store was read.
    pub acknowledged: u64,
    /// Writes in flight when the leader failed.
    pub waiting: u64,
    /// Acknowledged writes for which the new leader has neither that value nor a newer one. `None` if its store could
    /// not be read.
    pub lost: Option<Bounds<u64>>,
    /// The lost writes, sorted by ID.
    pub lost_writes: Vec<FailoverLoss>,
    /// Writes that got no response but are present on the new leader. `None` if its store could not be read.
    pub turned_up: Option<u64>,
    /// The time from injecting the fault to the promotion or election, in milliseconds.
    pub promoted_after_ms: Option<f64>,
    /// The time from injecting the fault to the new leader's first acknowledgement, in milliseconds.
    pub leaderless_ms: Option<f64>,
    /// Writes missed by reads from the surviving nodes. Only set for leaderless systems.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<MissedByReaders>,
    /// The reason that the results are incomplete.
    pub error: Option<String>,
}

/// The number of acknowledged writes that reads miss after the coordinator has failed.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct MissedByReaders {
    /// The mean when reading from one survivor.
    pub one: f64,
    /// The maximum when reading from one survivor.
    pub worst: u64,
    /// The worst case when reading from a majority of all nodes. `None` if no majority survives.
    pub quorum: Option<u64>,
}

/// An acknowledged write that the new leader does not hold.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FailoverLoss {
    /// The write's index in the workload.
    pub write: WriteId,
    pub key: String,
    /// When the client received the acknowledgement, in milliseconds since the start of the run.
    pub acknowledged_ms: f64,
    /// False if the node holds a concurrent write to the same key, which may be newer.
    pub is_certain: bool,
}

impl FailoverFigures {
    /// Returns `None` if the run had no failover.
    pub fn of(run: &RunData) -> Option<Self> {
        let FailoverRecord { died_us, facts, survivors, chosen, promoted_us, first_ack_us, held, error } =
            run.failover.as_ref()?;
        let rows = |outcome| run.writes.iter().filter(move |row| row.outcome == outcome);
        // The new leader's store was read immediately after its first acknowledgement.
        let acknowledged: Vec<&WriteRow> =
            rows(WriteOutcome::Ok).filter(|row| first_ack_us.is_none_or(|read_us| row.end() <= read_us)).collect();
        let has_leader = facts.kind != FailoverKind::AnyNode;
        // Without a leader a write is lost only if no survivor holds it.
        let dumps: Vec<&StoreDump> = match has_leader {
            true => held.iter().collect(),
            false => run.settled.iter().filter(|(node, _)| !node.is_leader()).map(|(_, dump)| dump).collect(),
        };
        let stored: Vec<StoredWrites<'_>> =
            dumps.iter().map(|dump| StoredWrites::new(dump, run, &WrittenValues::new(run, [*dump]))).collect();
        let order = WriteOrder::new(run, None);
        let lost = |row: &&WriteRow| {
            let lacking = stored.iter().map(|stored| stored.lacks(run, row, &order));
            let is_missing = lacking.reduce(|a, b| Bounds { lower: a.lower && b.lower, upper: a.upper && b.upper })?;
            is_missing.upper.then(|| FailoverLoss {
                write: row.write,
                key: row.key.to_string(),
                acknowledged_ms: row.end().as_ms(),
                is_certain: is_missing.lower,
            })
        };
        let lost_writes: Vec<FailoverLoss> = acknowledged.iter().filter_map(lost).collect();
        let after_ms = |at_us: &Option<Micros>| at_us.map(|at_us| at_us.since(*died_us).as_ms());
        let is_held =
            |row: &&WriteRow| held.as_ref().is_some_and(|dump| dump.has(run.name_of(&row.key, &row.value), &row.value));
        Some(Self {
            quorum: run.manifest.quorum.get(),
            facts: FailoverFacts {
                none_lost_from: facts.none_lost_from.or_else(|| is_read_in_order(run, facts.kind).then_some(1)),
                ..facts.clone()
            },
            survivors: survivors.iter().map(|row| row.node).collect(),
            chosen: *chosen,
            acknowledged: acknowledged.len() as u64,
            waiting: run.writes.iter().filter(|row| row.start_us < *died_us && row.end() >= *died_us).count() as u64,
            lost: held.as_ref().map(|_| Bounds {
                lower: lost_writes.iter().filter(|write| write.is_certain).count() as u64,
                upper: lost_writes.len() as u64,
            }),
            turned_up: held.as_ref().map(|_| rows(WriteOutcome::Unknown).filter(is_held).count() as u64),
            promoted_after_ms: after_ms(promoted_us),
            leaderless_ms: after_ms(first_ack_us),
            lost_writes,
            missed: (!has_leader).then(|| missed(run, &acknowledged, &stored, &order)).flatten(),
            error: error.clone(),
        })
    }

    /// Whether the system promises that no acknowledged write is lost at this W.
    pub fn promises_none_lost(&self) -> bool {
        self.facts.none_lost_from.is_some_and(|minimum| self.quorum >= minimum)
    }
}

/// Counts the writes that reads from the survivors miss. `None` if there are no survivors.
fn missed(
    run: &RunData,
    acknowledged: &[&WriteRow],
    survivors: &[StoredWrites<'_>],
    order: &WriteOrder<'_>,
) -> Option<MissedByReaders> {
    let lacks = |stored: &StoredWrites<'_>, row: &WriteRow| stored.lacks(run, row, order).upper;
    let count = |stored| acknowledged.iter().filter(|row| lacks(stored, row)).count() as u64;
    let missing: Vec<u64> = survivors.iter().map(count).collect();
    let majority = (run.manifest.config.followers.get() as usize).div_ceil(2) + 1;
    // In the worst case, every node in the read quorum lacks the write.
    let is_missed = |row: &&&WriteRow| survivors.iter().filter(|stored| lacks(stored, row)).count() >= majority;
    Some(MissedByReaders {
        one: missing.iter().sum::<u64>() as f64 / missing.len() as f64,
        worst: missing.iter().copied().max()?,
        quorum: (survivors.len() >= majority).then(|| acknowledged.iter().filter(is_missed).count() as u64),
    })
}

/// Whether the follower that is read in place of the leader has a gap-free prefix of the writes.
fn is_read_in_order(run: &RunData, kind: FailoverKind) -> bool {
    kind == FailoverKind::ReadBack
        && keeps_order(&run.manifest.config)
        && run.faults.iter().all(|row| row.node.is_leader())
}

/// Whether links are ordered and lossless, so that a labnode follower with one write also has all earlier writes.
pub(crate) fn keeps_order(config: &Experiment) -> bool {
    let limit_ms = config.network.replication_timeout_s.secs() * 1000.0;
    config.link_order() == LinkOrder::Ordered
        && config.network.links(config.followers.get()).iter().all(|link| delivers_within(link, limit_ms))
}

/// Whether every write crosses the link before a timeout of `limit_ms`.
pub fn delivers_within(link: &LinkDelays, limit_ms: f64) -> bool {
    match link.write.upper_bound_ms() {
        Some(max_ms) => max_ms < limit_ms,
        // A timeout with this probability is too rare to be expected in a cluster's lifetime.
        None => link.write.survival(limit_ms) < 1e-15,
    }
}

/// The acknowledged writes lost in a leader failure. They are counted after all sent messages have arrived and before
/// any leader accepts new writes.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LeaderLoss {
    /// Acknowledged writes. The upper bounds count those of unknown version as lost.
    pub acknowledged: u64,
    /// Followers that were reachable at that time.
    pub survivors: Vec<NodeId>,
    /// The loss if the survivor with the newest write is promoted. Ties go to the lowest-numbered follower.
    pub most_advanced: Bounds<f64>,
    /// The mean loss if a random survivor is promoted.
    pub random: Bounds<f64>,
    /// The loss if all followers' data are merged.
    pub union: Bounds<u64>,
    /// Acknowledged writes for which no follower is known to have that value or a newer one, sorted by ID.
    pub lost: Vec<LostWrite>,
    /// Writes that got no response but are present on a survivor.
    pub turned_up: u64,
}

/// An acknowledged write that was lost with the leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LostWrite {
    /// The write's index in the workload.
    pub write: WriteId,
    pub key: String,
    /// The version assigned by the leader.
    pub version: Version,
    /// When the client received the acknowledgement, in milliseconds since the start of the run.
    pub acknowledged_ms: f64,
    /// The number of followers that received the write and then lost it to an overwrite or a crash.
    pub arrived: u64,
    /// Whether it is certain that no follower holds it.
    pub is_certain: bool,
}

impl LeaderLoss {
    pub(crate) fn new(run: &RunData, died_us: Micros) -> Self {
        // Count arrivals until the leader restarts, if it does.
        let restarts = run.faults.iter().filter(|row| row.node.is_leader() && row.kind == FaultEvent::Restart);
        let until_us = restarts.map(|row| row.begun_us).find(|begun_us| *begun_us >= died_us).unwrap_or(Micros::MAX);
        let copies = Copies::new(run);
        let mut replay = copies.replay();
        for (at_us, event) in copies.events().take_while(|(at_us, _)| *at_us < until_us) {
            replay.apply(at_us, event);
        }
        let losses = replay.losses();
        let lost = replay.unprotected().filter_map(|(key, place, held)| {
            let write = copies.write(key, place)?;
            Some(LostWrite {
                write: write.row.write,
                key: write.row.key.to_string(),
                version: write.version?,
                acknowledged_ms: write.row.end().as_ms(),
                arrived: write.reached(until_us).0.into(),
                is_certain: held.upper == 0,
            })
        });
        let mut lost: Vec<LostWrite> = lost.collect();
        lost.sort_by_key(|write| write.write);
        let followers = run.settled.iter().filter(|(node, _)| !node.is_leader());
        let held: HashSet<&str> =
            followers.flat_map(|(_, dump)| dump.store.values()).map(|value| value.as_str()).collect();
        let unanswered = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Unknown);
        let unordered = copies.unordered_writes();
        Self {
            acknowledged: replay.acknowledged + unordered,
            survivors: replay.survivors().collect(),
            most_advanced: Bounds { upper: losses.most_advanced.upper + unordered as f64, ..losses.most_advanced },
            random: Bounds { upper: losses.random.upper + unordered as f64, ..losses.random },
            union: Bounds {
                lower: lost.iter().filter(|write| write.is_certain).count() as u64,
                upper: lost.len() as u64 + unordered,
            },
            lost,
            turned_up: unanswered.filter(|row| held.contains(row.value.as_str())).count() as u64,
        }
    }
}
