//! Do the followers hold what their leader holds, and where not, why?
//!
//! A pair of follower and key is judged by value. Versions, the trace and what readers saw only explain it.

use std::collections::BTreeSet;

use serde::Serialize;

pub use self::cell::{Cause, Cell, CellState, Overtaking, RacingCopy};
use self::history::History;
pub use self::mechanism::{Mechanism, can_be_replaced};
use labctl_core::data::{RunData, Snapshot};
use labctl_core::model::{Micros, NodeId, Version, WriteId};

mod cell;
mod history;
mod mechanism;
#[cfg(test)]
mod tests;

/// When the stores were looked at.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Moment {
    /// When the last write was answered: followers may still lag.
    AtLastAck,
    /// When nothing was in flight any more: what differs now differs for good.
    Settled,
}

/// How many pairs are in each state.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
pub struct Counts {
    /// Pairs that match.
    #[serde(rename = "match")]
    pub matching: u64,
    /// Pairs that are stale.
    pub stale: u64,
    /// Pairs that are missing.
    pub missing: u64,
    /// Pairs that are foreign.
    pub foreign: u64,
}

impl Counts {
    /// Every pair.
    pub const fn pairs(self) -> u64 {
        self.matching + self.differing()
    }

    /// Pairs that do not match.
    pub const fn differing(self) -> u64 {
        self.stale + self.missing + self.foreign
    }
}

/// How one follower compares with its leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FollowerConsistency {
    pub follower: NodeId,
    /// Its pairs by state; `None` where its store, or the leader's, could not be read.
    pub counts: Option<Counts>,
}

/// Every follower against its leader at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Consistency {
    /// When.
    pub moment: Moment,
    /// Nodes whose stores could not be read, the leader first.
    pub absent: Vec<NodeId>,
    /// All pairs that could be judged, by state.
    pub total: Counts,
    /// Each follower, by index, absent ones too.
    pub followers: Vec<FollowerConsistency>,
    /// Each pair that could be judged, by follower, then key.
    pub cells: Vec<Cell>,
}

impl Consistency {
    /// Whether the leader could be asked; without it nothing is judged.
    pub fn has_leader(&self) -> bool {
        self.absent.first().is_none_or(|node| !node.is_leader())
    }

    /// The pairs that do not match.
    pub fn differing(&self) -> impl Iterator<Item = &Cell> {
        self.cells.iter().filter(|cell| cell.state != CellState::Match)
    }
}

/// What can be said of a run's replicas once it is over.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// Nothing was in flight, every node answered, and every copy matched.
    Consistent,
    /// Nothing was in flight and some copy did not match.
    Inconsistent,
    /// Something was still in flight, a node did not answer and no other differed, or the run's
    /// files contradict each other.
    Unknown,
}

/// A run's consistency at both moments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RunConsistency {
    /// W.
    pub quorum: u32,
    /// When the last write was answered.
    pub at_last_ack: Consistency,
    /// When nothing was in flight any more.
    pub settled: Consistency,
    /// What follows from the settled stores.
    pub verdict: Verdict,
}

impl RunConsistency {
    /// Compares a run's followers with their leader.
    pub fn of(run: &RunData) -> Self {
        let history = History::new(run);
        let settled = compare(run, &history, Moment::Settled);
        Self {
            quorum: run.manifest.quorum.get(),
            at_last_ack: compare(run, &history, Moment::AtLastAck),
            verdict: verdict(run, &settled),
            settled,
        }
    }
}

/// One lost node does not undo what another was seen to hold, but no node may be presumed right.
fn verdict(run: &RunData, settled: &Consistency) -> Verdict {
    if !run.contradictions.is_empty() || !run.manifest.settled || !settled.has_leader() {
        Verdict::Unknown
    } else if settled.total.differing() > 0 {
        Verdict::Inconsistent
    } else if settled.absent.is_empty() {
        Verdict::Consistent
    } else {
        Verdict::Unknown
    }
}

/// Compares at one moment.
fn compare(run: &RunData, history: &History<'_>, moment: Moment) -> Consistency {
    let (snapshot, moment_us) = match moment {
        Moment::AtLastAck => (&run.at_last_ack, run.manifest.last_ack_us()),
        Moment::Settled => (&run.settled, run.manifest.settled_us()),
    };
    let later = (moment == Moment::AtLastAck).then_some(&run.settled);
    let judge = Judge { snapshot, later, history, moment_us };
    let nodes = NodeId::all(run.manifest.config.followers);
    let by_follower: Vec<(NodeId, Option<Vec<Cell>>)> =
        NodeId::followers(run.manifest.config.followers).map(|follower| (follower, judge.cells(follower))).collect();
    let follower = |(follower, cells): &(NodeId, Option<Vec<Cell>>)| FollowerConsistency {
        follower: *follower,
        counts: cells.as_deref().map(count),
    };
    let followers = by_follower.iter().map(follower).collect();
    let cells: Vec<Cell> = by_follower.into_iter().filter_map(|(_, cells)| cells).flatten().collect();
    let absent = nodes.filter(|node| !snapshot.contains_key(node)).collect();
    Consistency { moment, absent, total: count(&cells), followers, cells }
}

/// Counts cells by state.
fn count(cells: &[Cell]) -> Counts {
    let of = |state| cells.iter().filter(|cell| cell.state == state).count() as u64;
    Counts {
        matching: of(CellState::Match),
        stale: of(CellState::Stale),
        missing: of(CellState::Missing),
        foreign: of(CellState::Foreign),
    }
}

/// Everything one snapshot is judged by.
struct Judge<'a> {
    snapshot: &'a Snapshot,
    /// What the nodes held in the end, if that is later.
    later: Option<&'a Snapshot>,
    history: &'a History<'a>,
    moment_us: Micros,
}

impl Judge<'_> {
    /// A follower's cells by key; `None` where its store or the leader's is not there.
    fn cells(&self, follower: NodeId) -> Option<Vec<Cell>> {
        let leader = self.snapshot.get(&NodeId::Leader)?;
        let own = self.snapshot.get(&follower)?;
        let keys: BTreeSet<&String> = leader.store.keys().chain(own.store.keys()).collect();
        Some(keys.into_iter().map(|key| self.cell(follower, key)).collect())
    }

    fn cell(&self, follower: NodeId, key: &str) -> Cell {
        let (leader, own) = (self.held(NodeId::Leader, key), self.held(follower, key));
        let state = match (leader.value, own.value) {
            (Some(leader), Some(own)) if leader == own => CellState::Match,
            (Some(_), Some(_)) if own.write.is_some() => CellState::Stale,
            (_, Some(_)) => CellState::Foreign,
            (_, None) => CellState::Missing,
        };
        let mut cell = Cell {
            follower,
            key: key.to_owned(),
            state,
            follower_version: own.version,
            leader_version: leader.version,
            follower_write: own.write,
            leader_write: leader.write,
            cause: None,
        };
        let lagging = || {
            let is_there_later = self.later?.get(&follower)?.store.get(key).map(String::as_str) == leader.value;
            is_there_later.then_some(Cause::Lagging { version: leader.version, arrived_us: None })
        };
        cell.cause = match state {
            CellState::Match => None,
            CellState::Foreign => Some(Cause::Unknown),
            CellState::Stale | CellState::Missing => {
                Some(self.history.cause(&cell, self.moment_us).or_else(lagging).unwrap_or(Cause::Unknown))
            }
        };
        cell
    }

    fn held(&self, node: NodeId, key: &str) -> Held<'_> {
        let dump = self.snapshot.get(&node);
        let Some((dump, value)) = dump.and_then(|dump| Some((dump, dump.store.get(key)?))) else {
            return Held::default();
        };
        let row = self.history.write(key, value);
        let known = row.and_then(|row| self.history.version_of(row));
        let version = known.or_else(|| dump.versions.get(key).copied().map(Version::new));
        Held { value: Some(value), write: row.map(|row| row.write), version }
    }
}

/// What a node holds for a key.
#[derive(Default)]
struct Held<'a> {
    value: Option<&'a str>,
    /// The write of this value, if some client made it.
    write: Option<WriteId>,
    /// By the client's own record of that value, else as the node numbers it.
    version: Option<Version>,
}
