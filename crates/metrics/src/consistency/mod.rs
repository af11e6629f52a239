//! Compares each follower's values with the leader's and explains the differences.
//!
//! The comparison uses values only. Versions, traces and polling are used to find the cause of a mismatch.

use std::collections::BTreeMap;

use serde::Serialize;

pub use self::cell::{Cause, CauseCounts, Cell, CellState};
use self::history::History;
pub(crate) use self::history::send_order;
pub use self::mechanism::{Mechanism, can_be_replaced};
pub use self::run::RunConsistency;
use labctl_core::collections::join_by_key;
use labctl_core::data::{RunData, Snapshot};
use labctl_core::model::{Micros, NodeId, SmolStr, Version, WriteId};

mod cell;
mod history;
mod mechanism;
mod run;
#[cfg(test)]
mod tests;

/// The time at which the stores were dumped.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Moment {
    /// When the last write completed. Followers may still be behind.
    AtLastAck,
    /// After replication finished. Any remaining difference is permanent.
    Settled,
}

/// The number of follower-key pairs in each state.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
pub struct Counts {
    /// Pairs that match.
    #[serde(rename = "match")]
    pub matching: u64,
    /// Pairs where the follower has an outdated value.
    pub stale: u64,
    /// Pairs where the follower lacks the key.
    pub missing: u64,
    /// Pairs where the follower has a value or key that the leader never had.
    pub foreign: u64,
}

impl Counts {
    /// The total number of pairs.
    pub const fn pairs(self) -> u64 {
        self.matching + self.differing()
    }

    /// Pairs that do not match.
    pub const fn differing(self) -> u64 {
        self.stale + self.missing + self.foreign
    }

    fn of<'a>(cells: impl Iterator<Item = &'a Cell>, unlisted_matches: u64) -> Self {
        let mut counts = Self { matching: unlisted_matches, ..Self::default() };
        for cell in cells {
            match cell.state {
                CellState::Match => counts.matching += 1,
                CellState::Stale => counts.stale += 1,
                CellState::Missing => counts.missing += 1,
                CellState::Foreign => counts.foreign += 1,
            }
        }
        counts
    }
}

/// How one follower compares with its leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FollowerConsistency {
    pub follower: NodeId,
    /// The number of keys in each state. `None` if the follower's or the leader's store could not be read.
    pub counts: Option<Counts>,
}

/// The comparison of all followers with the leader at one point in time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Consistency {
    pub moment: Moment,
    /// Nodes whose stores could not be read, the leader first.
    pub absent: Vec<NodeId>,
    /// The counts across all followers.
    pub total: Counts,
    /// All followers in index order, including absent ones.
    pub followers: Vec<FollowerConsistency>,
    /// The compared pairs, sorted by follower and key. [`RunConsistency::without_matches`] omits those that match.
    pub cells: Vec<Cell>,
}

impl Consistency {
    /// Whether the leader's store was read. Without it, nothing can be compared.
    pub fn has_leader(&self) -> bool {
        self.absent.first().is_none_or(|node| !node.is_leader())
    }

    /// The pairs that do not match.
    pub fn differing(&self) -> impl Iterator<Item = &Cell> {
        self.cells.iter().filter(|cell| cell.state != CellState::Match)
    }
}

/// Whether the replicas converged by the end of a run.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// Replication finished, every node responded, and all values matched.
    Consistent,
    /// Replication finished and at least one value differed.
    Inconsistent,
    /// Replication did not finish, the run's files are inconsistent, no value was compared, or a node was unreachable
    /// while all others matched.
    Unknown,
}

/// A follower, and a key that it or the leader has.
pub(crate) struct Pair<'a> {
    pub(crate) follower: NodeId,
    pub(crate) key: &'a SmolStr,
    pub(crate) matches: bool,
}

/// The pairs of a snapshot, sorted by follower and key. There are none without the leader's dump.
pub(crate) fn pairs(snapshot: &Snapshot) -> impl Iterator<Item = Pair<'_>> {
    let leader = snapshot.get(&NodeId::Leader);
    let followers = snapshot.iter().filter(|(node, _)| !node.is_leader());
    followers.filter_map(move |(node, own)| Some((*node, leader?, own))).flat_map(|(follower, leader, own)| {
        join_by_key(&leader.store, &own.store).map(move |(key, leader, own)| Pair {
            follower,
            key,
            matches: leader == own,
        })
    })
}

/// The pairs of a snapshot that get a cell.
#[derive(Default)]
struct Selection<'a> {
    listed: Vec<Pair<'a>>,
    /// The number of other pairs of each follower. They all match.
    unlisted: BTreeMap<NodeId, u64>,
}

impl<'a> Selection<'a> {
    fn of(snapshot: &'a Snapshot, is_listed: fn(&Pair<'_>) -> bool) -> Self {
        let mut selection = Self::default();
        for pair in pairs(snapshot) {
            if is_listed(&pair) {
                selection.listed.push(pair);
            } else {
                *selection.unlisted.entry(pair.follower).or_default() += 1;
            }
        }
        selection
    }
}

fn compare(run: &RunData, history: &History<'_>, moment: Moment, selection: &Selection<'_>) -> Consistency {
    let (snapshot, moment_us) = match moment {
        Moment::AtLastAck => (&run.at_last_ack, run.manifest.last_ack_us()),
        Moment::Settled => (&run.settled, run.manifest.settled_us()),
    };
    let later = (moment == Moment::AtLastAck).then_some(&run.settled);
    let checker = Checker { snapshot, later, history, moment_us };
    let cells: Vec<Cell> = selection.listed.iter().map(|pair| checker.cell(pair.follower, pair.key)).collect();
    let absent: Vec<NodeId> =
        NodeId::all(run.manifest.config.followers).filter(|node| !snapshot.contains_key(node)).collect();
    let mut followers = Vec::new();
    for follower in NodeId::followers(run.manifest.config.followers) {
        let own = cells.iter().filter(|cell| cell.follower == follower);
        let counts = Counts::of(own, selection.unlisted.get(&follower).copied().unwrap_or_default());
        let is_compared = !absent.contains(&NodeId::Leader) && !absent.contains(&follower);
        followers.push(FollowerConsistency { follower, counts: is_compared.then_some(counts) });
    }
    let total = Counts::of(cells.iter(), selection.unlisted.values().sum());
    Consistency { moment, absent, total, followers, cells }
}

/// The context needed to check one snapshot.
struct Checker<'a> {
    snapshot: &'a Snapshot,
    /// The final snapshot, when checking an earlier one.
    later: Option<&'a Snapshot>,
    history: &'a History<'a>,
    moment_us: Micros,
}

impl Checker<'_> {
    fn cell(&self, follower: NodeId, key: &str) -> Cell {
        let (leader, own) = (self.stored(NodeId::Leader, key), self.stored(follower, key));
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
            let arrives_later = self.later?.get(&follower)?.store.get(key).map(SmolStr::as_str) == leader.value;
            arrives_later.then_some(Cause::Lagging { version: leader.version, arrived_us: None })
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

    fn stored(&self, node: NodeId, key: &str) -> StoredValue<'_> {
        let dump = self.snapshot.get(&node);
        let Some((dump, value)) = dump.and_then(|dump| Some((dump, dump.store.get(key)?))) else {
            return StoredValue::default();
        };
        let row = self.history.write(key, value);
        let known = row.and_then(|row| self.history.version_of(row));
        let version = known.or_else(|| dump.versions.get(key).copied().map(Version::new));
        StoredValue { value: Some(value), write: row.map(|row| row.write), version }
    }
}

/// A node's value for one key.
#[derive(Default)]
struct StoredValue<'a> {
    value: Option<&'a str>,
    /// The write that produced this value, or `None` if no client wrote it.
    write: Option<WriteId>,
    /// The version from the client's record of the write, or else from the dump.
    version: Option<Version>,
}
