//! Indexes a run's rows for cross-checking, and defines [`Contradiction`].

use std::fmt;

use serde::{Serialize, Serializer};

use crate::data::{FaultEvent, Manifest, ReplicationRow, RunData, WriteRow};
use crate::model::{Key, Micros, NodeId, Pack, Packed, RowIndex, TimeSpan, Version, WriteId};

/// The tolerance for rounding between two readings of the same clock.
const ROUNDING: TimeSpan = TimeSpan::new(1_000);

/// A run with indexes on its rows.
pub(super) struct Facts<'a> {
    pub(super) run: &'a RunData,
    /// The maximum difference between two nodes' timestamps for the same instant.
    pub(super) tolerance: TimeSpan,
    /// Writes by version. The version comes from the response or, failing that, from the leader's trace.
    by_version: RowIndex,
    /// Writes by ID.
    by_number: RowIndex,
    /// Writes whose version is in no file.
    pub(super) unnumbered: Vec<&'a WriteRow>,
    /// The leader's trace, indexed by message, by version and by write ID.
    copies: MessageIndex,
    traced_by_version: RowIndex,
    traced_by_number: RowIndex,
}

/// Finds rows of a trace by version and follower.
pub(in crate::data) struct MessageIndex {
    writes: usize,
    /// One index per node, the leader first. It grows on demand.
    nodes: Vec<RowIndex>,
}

impl MessageIndex {
    pub(in crate::data) fn new(manifest: &Manifest) -> Self {
        Self { writes: manifest.config.workload.writes.get() as usize, nodes: Vec::new() }
    }

    /// Returns the row previously stored for this version and follower.
    pub(in crate::data) fn insert(&mut self, version: Version, follower: NodeId, row: usize) -> Option<usize> {
        let node = position(follower);
        while self.nodes.len() <= node {
            self.nodes.push(RowIndex::up_to(if self.nodes.is_empty() { 0 } else { self.writes }));
        }
        self.nodes[node].insert(version.get(), row)
    }

    pub(super) fn get(&self, version: Version, follower: NodeId) -> Option<usize> {
        self.nodes.get(position(follower))?.get(version.get())
    }
}

fn position(node: NodeId) -> usize {
    node.follower_index().map_or(0, |index| index + 1)
}

impl<'a> Facts<'a> {
    pub(super) fn new(run: &'a RunData) -> Self {
        let [by_version, traced_by_version, traced_by_number] = [run.writes.len(); 3].map(RowIndex::up_to);
        let (by_number, copies, unnumbered) = (run.writes_by_number(), MessageIndex::new(&run.manifest), Vec::new());
        let clock_error = run.manifest.greatest_clock_error().unwrap_or_default();
        let tolerance = ROUNDING + clock_error + clock_error;
        let mut facts =
            Self { run, tolerance, by_version, by_number, unnumbered, copies, traced_by_version, traced_by_number };
        for (index, row) in run.replication.iter().enumerate() {
            facts.copies.insert(row.version, row.follower, index);
            facts.traced_by_version.insert(row.version.get(), index);
            facts.traced_by_number.insert(row.write.get(), index);
        }
        for (index, row) in run.writes.iter().enumerate() {
            match row.version.or_else(|| facts.traced_version(row.write)) {
                Some(version) => drop(facts.by_version.insert(version.get(), index)),
                None => facts.unnumbered.push(row),
            }
        }
        facts
    }

    pub(super) fn write(&self, number: WriteId) -> Option<&'a WriteRow> {
        self.run.writes.get(self.by_number.get(number.get())?)
    }

    pub(super) fn write_of_version(&self, version: Version) -> Option<&'a WriteRow> {
        self.run.writes.get(self.by_version.get(version.get())?)
    }

    /// The writes whose version is known, oldest first.
    pub(super) fn numbered(&self) -> impl Iterator<Item = (Version, &'a WriteRow)> {
        self.by_version.iter().map(|(version, index)| (Version::new(version), &self.run.writes[index]))
    }

    #[inline(always)]
    pub(super) fn copy(&self, version: Version, follower: NodeId) -> Option<ReplicationRow> {
        Some(self.run.replication.at(self.copies.get(version, follower)?))
    }

    /// The versions in the leader's trace, ascending.
    pub(super) fn traced_versions(&self) -> impl Iterator<Item = Version> {
        self.traced_by_version.iter().map(|(version, _)| Version::new(version))
    }

    pub(super) fn traced_version(&self, write: WriteId) -> Option<Version> {
        Some(self.run.replication.at(self.traced_by_number.get(write.get())?).version)
    }

    pub(super) fn traced_key(&self, version: Version) -> Option<Key> {
        Some(self.run.replication.at(self.traced_by_version.get(version.get())?).key)
    }

    /// Whether the nodes kept a trace at all.
    pub(super) fn has_trace(&self) -> bool {
        !self.run.replication.is_empty() || !self.run.arrivals.is_empty()
    }

    /// Whether the system reports the version of each write.
    pub(super) fn has_versions(&self) -> bool {
        self.run.manifest.capabilities().versions
    }

    /// Whether the leader's trace covers the entire run.
    pub(super) fn has_complete_leader_trace(&self) -> bool {
        self.has_trace() && self.run.settled.contains_key(&NodeId::Leader) && self.has_complete_trace(NodeId::Leader)
    }

    /// Whether the node lost no trace records to overflow or a restart.
    pub(super) fn has_complete_trace(&self, node: NodeId) -> bool {
        self.run.manifest.trace_dropped == 0 && !self.was_restarted(node)
    }

    pub(super) fn was_restarted(&self, node: NodeId) -> bool {
        self.run.faults.iter().any(|row| row.node == node && row.kind == FaultEvent::Restart)
    }

    /// Whether a node lost its trace at `at_us` or later.
    pub(super) fn lost_trace_since(&self, node: NodeId, at_us: Micros) -> bool {
        let ends = |kind: FaultEvent| kind.ends_the_node() || kind == FaultEvent::Restart;
        self.run.faults.iter().any(|row| row.node == node && ends(row.kind) && row.ended_us >= at_us - self.tolerance)
    }

    pub(super) fn key_of(&self, version: Version) -> Option<Key> {
        self.write_of_version(version).map(|row| row.key).or_else(|| self.traced_key(version))
    }
}

/// Pairs CSV rows with their line numbers, assuming that no field contains a line break.
pub(super) fn lines<T: Pack>(rows: &Packed<T>) -> impl Iterator<Item = (u64, T)> {
    (2..).zip(rows.iter())
}

/// Pairs CSV rows with their line numbers. `texts` returns the fields that may contain line breaks.
pub(super) fn lines_of<T, const N: usize>(
    rows: &[T],
    texts: impl Fn(&T) -> [Option<&str>; N],
) -> impl Iterator<Item = (u64, &T)> {
    rows.iter().scan(2, move |next, row| {
        let line = *next;
        let breaks = texts(row).into_iter().flatten().map(|text| text.matches('\n').count() as u64);
        *next += 1 + breaks.sum::<u64>();
        Some((line, row))
    })
}

/// A file of a run directory.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RunFile {
    Manifest,
    Writes,
    Reads,
    Replication,
    Arrivals,
    Failover,
    AtLastAck(NodeId),
    Settled(NodeId),
}

impl fmt::Display for RunFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Manifest => f.write_str("manifest.json"),
            Self::Writes => f.write_str("writes.csv"),
            Self::Reads => f.write_str("reads.csv"),
            Self::Replication => f.write_str("replication.csv"),
            Self::Arrivals => f.write_str("arrivals.csv"),
            Self::Failover => f.write_str("failover.json"),
            Self::AtLastAck(node) => write!(f, "at-last-ack/{node}.json"),
            Self::Settled(node) => write!(f, "{node}.json"),
        }
    }
}

impl Serialize for RunFile {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// An inconsistency between the files of one run.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Contradiction {
    /// The inconsistent file, relative to the run directory.
    #[cfg_attr(feature = "schema", schemars(with = "String"))]
    pub file: RunFile,
    /// The line number, starting at 1. Not set for JSON files.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub line: Option<u64>,
    /// The affected node, if any.
    pub node: Option<NodeId>,
    /// The affected key, if any.
    pub key: Option<String>,
    /// A description of the inconsistency.
    pub message: String,
}

impl fmt::Display for Contradiction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.file)?;
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        f.write_str(": ")?;
        match (&self.node, &self.key) {
            (Some(node), Some(key)) => write!(f, "{node}, key {key}: ")?,
            (Some(node), None) => write!(f, "{node}: ")?,
            (None, Some(key)) => write!(f, "{key}: ")?,
            (None, None) => {}
        }
        f.write_str(&self.message)
    }
}

impl Contradiction {
    pub(super) fn new(file: RunFile, line: Option<u64>, message: String) -> Self {
        Self { file, line, node: None, key: None, message }
    }

    pub(super) fn at(mut self, node: NodeId, key: &str) -> Self {
        (self.node, self.key) = (Some(node), Some(key.to_owned()));
        self
    }

    pub(super) fn with_node(mut self, node: NodeId) -> Self {
        self.node = Some(node);
        self
    }

    pub(super) fn with_key(mut self, key: &str) -> Self {
        self.key = Some(key.to_owned());
        self
    }
}
