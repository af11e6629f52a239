//! Finds acknowledged writes that are missing from the final dumps.
//!
//! Each write has a unique value, so a dump identifies its writes even without versions. Two writes to a key are
//! ordered by version if possible, and otherwise by client timing. Among concurrent unversioned writes, the leader's
//! value is taken as the newest unless the leader was terminated or restarted. In all other cases their order is
//! unknown.

use hashbrown::HashMap;
use serde::Serialize;

use crate::copies::{Terms, WrittenValues, is_gone};
use crate::statistics::bounds::Bounds;
use labctl_core::data::{FaultEvent, RunData, StoreDump, WriteOutcome, WriteRow};
use labctl_core::model::{NodeId, RestartState, Version, WriteId};

#[cfg(test)]
mod tests;

/// The maximum number of lost writes to list individually.
const MAX_LISTED: usize = 1_000;

/// The acknowledged writes that survived to the end of a run.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Survival {
    /// W.
    pub quorum: u32,
    /// Acknowledged writes.
    pub acknowledged: u64,
    /// Each node whose database could be read, the leader first.
    pub nodes: Vec<NodeSurvival>,
    /// Acknowledged writes for which no node has that value or a newer one. `None` if no node was reachable.
    pub lost: Option<Bounds<u64>>,
    /// The first 1,000 lost writes, sorted by ID.
    pub lost_writes: Vec<GoneWrite>,
    /// Whether the leader restarted empty in a system whose followers then resynchronize from it.
    pub was_leader_emptied: bool,
}

/// The writes missing from one node's final state.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct NodeSurvival {
    pub node: NodeId,
    /// Acknowledged writes for which the node has neither that value nor a newer one.
    pub lacking: Bounds<u64>,
}

/// An acknowledged write that no node holds in the end.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct GoneWrite {
    /// The write's index in the workload.
    pub write: WriteId,
    pub key: String,
    /// When the client received the acknowledgement, in milliseconds since the start of the run.
    pub acknowledged_ms: f64,
    /// False if the write may still be in flight, or a node holds a concurrent write to the same key that may be newer.
    pub is_certain: bool,
}

impl Survival {
    pub fn of(run: &RunData) -> Self {
        let written = WrittenValues::new(run, run.settled.values());
        let holders: Vec<(NodeId, StoredWrites<'_>)> =
            run.settled.iter().map(|(node, dump)| (*node, StoredWrites::new(dump, run, &written))).collect();
        let leader = holders.iter().find(|(node, _)| node.is_leader()).map(|(_, held)| held);
        let order = WriteOrder::new(run, leader);
        let is_final = is_final(run);
        let mut nodes: Vec<NodeSurvival> =
            holders.iter().map(|(node, _)| NodeSurvival { node: *node, lacking: Bounds::default() }).collect();
        let (mut acknowledged, mut lost, mut lost_writes) = (0, Bounds::<u64>::default(), Vec::new());
        for row in run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok) {
            acknowledged += 1;
            let mut gone = Bounds::exactly(true);
            for (node, (_, held)) in nodes.iter_mut().zip(&holders) {
                let lacks = held.lacks(run, row, &order);
                add(&mut node.lacking, lacks, is_final);
                gone = Bounds { lower: gone.lower && lacks.lower, upper: gone.upper && lacks.upper };
            }
            add(&mut lost, gone, is_final);
            if gone.upper && !holders.is_empty() && lost_writes.len() < MAX_LISTED {
                lost_writes.push(GoneWrite {
                    write: row.write,
                    key: row.key.to_string(),
                    acknowledged_ms: row.end().as_ms(),
                    is_certain: gone.lower && is_final,
                });
            }
        }
        Self {
            quorum: run.manifest.quorum.get(),
            acknowledged,
            nodes,
            lost: (!holders.is_empty()).then_some(lost),
            lost_writes,
            was_leader_emptied: was_leader_emptied(run),
        }
    }
}

/// Adds one write to the bounds. A loss is certain only if no more writes can arrive.
fn add(sum: &mut Bounds<u64>, is_lost: Bounds<bool>, is_final: bool) {
    sum.lower += u64::from(is_lost.lower && is_final);
    sum.upper += u64::from(is_lost.upper);
}

/// Whether no more writes can arrive, because replication finished or the leader failed permanently.
fn is_final(run: &RunData) -> bool {
    run.manifest.settled || is_gone(run, NodeId::Leader)
}

fn was_leader_emptied(run: &RunData) -> bool {
    run.manifest.capabilities().restart == RestartState::Resync
        && run.faults.iter().any(|row| row.node.is_leader() && row.kind == FaultEvent::Restart)
}

/// The writes that one node holds.
pub(crate) struct StoredWrites<'a> {
    /// Keyed by [`RunData::name_of`]. The entry is `None` if no client wrote the value.
    writes: HashMap<&'a str, Option<&'a WriteRow>>,
    dump: &'a StoreDump,
}

impl<'a> StoredWrites<'a> {
    /// `written` must index the values of this dump.
    pub(crate) fn new(dump: &'a StoreDump, run: &'a RunData, written: &WrittenValues<'a>) -> Self {
        let writes = dump.store.iter().map(|(key, value)| (run.name_of(key, value), written.find(key, value)));
        Self { writes: writes.collect(), dump }
    }

    /// Whether the node certainly (`lower`) or possibly (`upper`) has neither this write nor a newer one for its key.
    pub(crate) fn lacks(&self, run: &RunData, row: &WriteRow, order: &WriteOrder<'_>) -> Bounds<bool> {
        match self.writes.get(run.name_of(&row.key, &row.value)) {
            Some(Some(held)) if held.write == row.write => Bounds::exactly(false),
            Some(Some(held)) => match order.number(row, None).zip(order.number(held, Some(self.dump))) {
                Some((number, held)) => Bounds::exactly(held < number),
                None => order.is_newer_or_may_be(row, held),
            },
            Some(None) | None => Bounds::exactly(true),
        }
    }
}

/// The known partial order of the writes to each key.
pub(crate) struct WriteOrder<'a> {
    /// The last write that the leader applied to each key.
    newest: HashMap<&'a str, WriteId>,
    terms: Terms,
}

impl<'a> WriteOrder<'a> {
    /// Takes the leader's values as the newest, except where a later write was acknowledged, which shows that the
    /// leader lost data.
    pub(crate) fn new(run: &RunData, leader: Option<&StoredWrites<'a>>) -> Self {
        let ends = |kind: FaultEvent| kind.ends_the_node() || kind == FaultEvent::Restart;
        let was_ended = run.faults.iter().any(|row| row.node.is_leader() && ends(row.kind));
        let held = leader.filter(|_| !was_ended).into_iter().flat_map(|held| &held.writes);
        let held = held.filter_map(|(key, row)| Some((*key, (*row)?)));
        let mut last: HashMap<&str, &WriteRow> = HashMap::new();
        for row in run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok) {
            let last = last.entry(row.key.as_str()).or_insert(row);
            *last = if row.start_us > last.start_us { row } else { last };
        }
        let is_last = |held: &WriteRow| {
            let last = last.get(held.key.as_str()).filter(|last| last.write != held.write);
            last.is_none_or(|last| !began_after(last, held))
        };
        let newest = held.filter(|(_, row)| is_last(row)).map(|(key, row)| (key, row.write)).collect();
        Self { newest, terms: Terms::new(run) }
    }

    /// A write's term and version, from its response or from the dump of a node that holds it.
    fn number(&self, row: &WriteRow, holder: Option<&StoreDump>) -> Option<(u32, Version)> {
        let reported = row.version.map(|version| (self.terms.at(row.end()), version));
        // A dump does not record the term, so its version is usable only if the leader never restarted.
        let held = || Some((0, Version::new(*holder?.versions.get(row.key.as_str())?)));
        reported.or_else(|| held().filter(|_| self.terms.last() == 0))
    }

    /// Whether `row` is certainly (`lower`) or possibly (`upper`) newer than `other`.
    fn is_newer_or_may_be(&self, row: &WriteRow, other: &WriteRow) -> Bounds<bool> {
        let newest = self.newest.get(row.key.as_str()).copied();
        Bounds { lower: is_newer(row, other, newest), upper: !is_newer(other, row, newest) }
    }
}

/// Whether `newer` is certainly newer than `older`. `newest` is the last write applied to their key, if known.
fn is_newer(newer: &WriteRow, older: &WriteRow, newest: Option<WriteId>) -> bool {
    match newest {
        Some(newest) if newest == newer.write => true,
        Some(newest) if newest == older.write => false,
        _ => began_after(newer, older),
    }
}

/// Whether `newer` started after `older` completed. An unacknowledged write may take effect at any time after its
/// start.
fn began_after(newer: &WriteRow, older: &WriteRow) -> bool {
    let has_ended = older.outcome == WriteOutcome::Ok;
    has_ended && newer.start_us >= older.end()
}
