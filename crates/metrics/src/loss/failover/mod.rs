//! What the leader's death cost: acknowledged writes that no survivor holds; and once a follower had taken its place, those that
//! it does not hold, and the time without a leader.

use hashbrown::HashSet;
use serde::Serialize;

use crate::copies::{Copies, WrittenValues};
use crate::loss::survival::{Held, WriteOrder};
use crate::statistics::bounds::Bounds;
use labctl_core::config::Experiment;
use labctl_core::data::{FailoverRecord, FaultEvent, RunData, StoreDump, WriteOutcome, WriteRow};
use labctl_core::model::{FailoverFacts, FailoverKind, LinkDelays, LinkOrder, Micros, NodeId, Version, WriteId};

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests;

/// What the leader's death cost one run.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FailoverFigures {
    /// W.
    pub quorum: u32,
    /// How the system has a leader again, and what it promises of that.
    #[serde(flatten)]
    pub facts: FailoverFacts,
    /// Followers that could be asked after the death.
    pub survivors: Vec<NodeId>,
    /// The one that took the leader's place, or was read in its stead. `None` if none could be asked.
    pub chosen: Option<NodeId>,
    /// Writes that were acknowledged before the new leader was read: what an elected leader acknowledges afterwards is
    /// not among them.
    pub acknowledged: u64,
    /// Writes that were under way when the leader died: sent before, and without an answer until then.
    pub waiting: u64,
    /// Acknowledged writes that the chosen node holds neither, nor a newer one of their key. `None` if what it holds is not
    /// known.
    pub lost: Option<Bounds<u64>>,
    /// These writes, by number.
    pub lost_writes: Vec<FailoverLoss>,
    /// Writes without an answer that the chosen node holds all the same. `None` if it could not be asked.
    pub turned_up: Option<u64>,
    /// From the order to end the leader until a follower had been promoted or elected, in milliseconds.
    pub promoted_after_ms: Option<f64>,
    /// From that order until the new leader had acknowledged its first write, in milliseconds.
    pub leaderless_ms: Option<f64>,
    /// What readers of the survivors do not find. `None` of a system with a leader, where they ask that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<MissedByReaders>,
    /// Why there is no more to tell.
    pub error: Option<String>,
}

/// Acknowledged writes that readers do not find once the node that took them is dead.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct MissedByReaders {
    /// Who asks one survivor, on average.
    pub one: f64,
    /// Who asks the survivor that lacks most.
    pub worst: u64,
    /// Who asks the worst majority of all nodes. `None` if too few survive.
    pub quorum: Option<u64>,
}

/// An acknowledged write that the new leader does not hold.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FailoverLoss {
    /// Its number in the plan.
    pub write: WriteId,
    pub key: String,
    /// When its client heard of the quorum, in milliseconds from the run's start.
    pub acknowledged_ms: f64,
    /// False if the node holds a write of the key that was under way together with this one: that may be the newer one.
    pub is_certain: bool,
}

impl FailoverFigures {
    /// Of one run. `None` if no leader died in it for whom a follower was to step in.
    pub fn of(run: &RunData) -> Option<Self> {
        let FailoverRecord { died_us, facts, survivors, chosen, promoted_us, first_ack_us, held, error } =
            run.failover.as_ref()?;
        let rows = |outcome| run.writes.iter().filter(move |row| row.outcome == outcome);
        // It was read right after its first acknowledgement.
        let acknowledged: Vec<&WriteRow> =
            rows(WriteOutcome::Ok).filter(|row| first_ack_us.is_none_or(|read_us| row.end() <= read_us)).collect();
        let has_leader = facts.kind != FailoverKind::AnyNode;
        // Without a leader a write is lost only if no survivor holds it.
        let dumps: Vec<&StoreDump> = match has_leader {
            true => held.iter().collect(),
            false => run.settled.iter().filter(|(node, _)| !node.is_leader()).map(|(_, dump)| dump).collect(),
        };
        let holds: Vec<Held<'_>> =
            dumps.iter().map(|dump| Held::of(dump, run, &WrittenValues::of(run, [*dump]))).collect();
        let order = WriteOrder::of(run, None);
        let lost = |row: &&WriteRow| {
            let lacking = holds.iter().map(|holds| holds.lacks(run, row, &order));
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
        let is_held = |row: &&WriteRow| {
            held.as_ref().is_some_and(|dump| {
                dump.store.get(run.name_of(&row.key, &row.value)).is_some_and(|value| *value == row.value)
            })
        };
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
            missed: (!has_leader).then(|| missed(run, &acknowledged, &holds, &order)).flatten(),
            error: error.clone(),
        })
    }

    /// Whether the system promises that no acknowledged write is lost at this W.
    pub fn promises_none_lost(&self) -> bool {
        self.facts.none_lost_from.is_some_and(|least| self.quorum >= least)
    }

    /// Whether the system has a new leader, and was not only read.
    pub fn has_new_leader(&self) -> bool {
        self.facts.kind != FailoverKind::ReadBack && self.chosen.is_some()
    }
}

/// What readers of these survivors do not find. `None` without any.
fn missed(
    run: &RunData,
    acknowledged: &[&WriteRow],
    survivors: &[Held<'_>],
    order: &WriteOrder<'_>,
) -> Option<MissedByReaders> {
    let lacks = |holds: &Held<'_>, row: &WriteRow| holds.lacks(run, row, order).upper;
    let count = |holds| acknowledged.iter().filter(|row| lacks(holds, row)).count() as u64;
    let missing: Vec<u64> = survivors.iter().map(count).collect();
    let majority = (run.manifest.config.followers.get() as usize).div_ceil(2) + 1;
    // All that such a reader asks may be those that lack the write.
    let is_missed = |row: &&&WriteRow| survivors.iter().filter(|holds| lacks(holds, row)).count() >= majority;
    Some(MissedByReaders {
        one: missing.iter().sum::<u64>() as f64 / missing.len() as f64,
        worst: missing.iter().copied().max()?,
        quorum: (survivors.len() >= majority).then(|| acknowledged.iter().filter(is_missed).count() as u64),
    })
}

/// Whether the follower that is read in the leader's stead has all before the newest write it has.
fn is_read_in_order(run: &RunData, kind: FailoverKind) -> bool {
    kind == FailoverKind::ReadBack
        && keeps_order(&run.manifest.config)
        && run.faults.iter().all(|row| row.node.is_leader())
}

/// Whether a follower of the lab that has a write has all before it, too: links are ordered, and lose nothing.
pub fn keeps_order(config: &Experiment) -> bool {
    let limit_ms = config.network.replication_timeout_s.secs() * 1000.0;
    let is_in_time = |link: &LinkDelays| match link.write.upper_bound_ms() {
        Some(most_ms) => most_ms < limit_ms,
        // Not once in the life of a cluster.
        None => link.write.survival(limit_ms) < 1e-15,
    };
    config.link_order() == LinkOrder::Ordered && config.network.links(config.followers.get()).iter().all(is_in_time)
}

/// What the leader's death cost: acknowledged writes that its successor does not hold, once
/// everything that was sent has arrived, and before any leader writes again.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LeaderLoss {
    /// Acknowledged writes whose version is known.
    pub acknowledged: u64,
    /// Followers that could be asked then.
    pub survivors: Vec<NodeId>,
    /// Lost if the survivor that has received the newest write is promoted, the first by name of
    /// several.
    pub most_advanced: Bounds<f64>,
    /// Lost on average if a random survivor is promoted.
    pub random: Bounds<f64>,
    /// Lost if what all followers hold is put together.
    pub union: Bounds<u64>,
    /// Acknowledged writes that no follower is known to hold, nor a newer one of the same key; by
    /// number.
    pub lost: Vec<LostWrite>,
    /// Writes without an answer that some survivor holds all the same in the end.
    pub turned_up: u64,
}

/// An acknowledged write that went with the leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LostWrite {
    /// Its number in the plan.
    pub write: WriteId,
    pub key: String,
    /// The leader's number.
    pub version: Version,
    /// When its client heard of the quorum, in milliseconds from the run's start.
    pub acknowledged_ms: f64,
    /// Followers on which it had arrived before it was replaced there, or they died.
    pub arrived: u64,
    /// Whether it is certain that no follower holds it.
    pub is_certain: bool,
}

impl LeaderLoss {
    /// Of a run whose leader died at this moment.
    pub(crate) fn of(run: &RunData, died_us: Micros) -> Self {
        // What it had sent may arrive until it is started again, or for good.
        let restarts = run.faults.iter().filter(|row| row.node.is_leader() && row.kind == FaultEvent::Restart);
        let until_us = restarts.map(|row| row.begun_us).find(|begun_us| *begun_us >= died_us).unwrap_or(Micros::MAX);
        let copies = Copies::of(run);
        let mut replay = copies.replay();
        for (at_us, event) in copies.events().take_while(|(at_us, _)| *at_us < until_us) {
            replay.play(at_us, event);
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
        let held: HashSet<&String> = followers.flat_map(|(_, dump)| dump.store.values()).collect();
        let unanswered = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Unknown);
        Self {
            acknowledged: replay.acknowledged,
            survivors: replay.survivors().collect(),
            most_advanced: losses.most_advanced,
            random: losses.random,
            union: Bounds {
                lower: lost.iter().filter(|write| write.is_certain).count() as u64,
                upper: lost.len() as u64,
            },
            lost,
            turned_up: unanswered.filter(|row| held.contains(&row.value)).count() as u64,
        }
    }
}
