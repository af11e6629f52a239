//! `data/W<n>`: the only reader and writer of run directories.

mod aside;
mod cross_check;
mod folder;
mod lock;
mod manifest;
mod placement;
mod read;
mod rows;
mod staging;
#[cfg(test)]
mod tests;
#[cfg(any(test, feature = "test-support"))]
mod without_trace;
mod write;

use std::collections::BTreeMap;
use std::fs::{self, DirEntry};
use std::io::{self, ErrorKind};
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::thread;
#[cfg(any(test, feature = "test-support"))]
pub use without_trace::without_trace;

pub use aside::{Earlier, SetAside};
pub use cross_check::{Contradiction, RunFile};
pub use folder::DataFolder;
pub use lock::{Lock, command_line};
pub use manifest::{
    GapFacts, GapKind, GitFacts, HostFacts, LeaderChangeFacts, LoadCost, Manifest, ReadingCost, SCHEMA, Unreadable,
    config_sha256,
};
pub use placement::{Conditions, Placement};
pub use rows::{FailoverRecord, FaultRow, ReadPurpose, ReadRow, SurvivorRow, WriteRow};
pub use staging::sync_folder;
pub use write::StagedRun;

pub use crate::config::FaultEvent;
pub use crate::model::{
    ArrivalRow, BackendFacts, ReadOutcome, ReplicationOutcome, ReplicationRow, StoreDump, WriteOutcome,
};
use crate::model::{NodeId, Packed, RowIndex, WriteId};

/// Every node's store at one moment. A node that could not be asked (it was down) is absent.
pub type Snapshot = BTreeMap<NodeId, StoreDump>;

/// The leader's name in files, services and figures.
pub const LEADER: &str = "leader";

/// One run directory, read whole or about to be written.
#[derive(Debug, Clone, PartialEq)]
pub struct RunData {
    /// Which round of its experiment it is, from 1: its folder says so.
    pub round: u32,
    pub manifest: Manifest,
    /// One row a client write, by `write`.
    pub writes: Vec<WriteRow>,
    /// One row a write and follower, by `write`, then follower; empty, without a file, of a system
    /// that keeps no trace.
    pub replication: Packed<ReplicationRow>,
    /// One row an arrival, by follower, then in order of arrival; empty likewise.
    pub arrivals: Packed<ArrivalRow>,
    /// One row a read and node that it asked, by `read`; no file where there was none.
    pub reads: Vec<ReadRow>,
    /// What was done to the cluster on purpose, in its order; no file where that is nothing.
    pub faults: Vec<FaultRow>,
    /// Which follower took the leader's place after its death; no file unless the experiment asks for that.
    pub failover: Option<FailoverRecord>,
    /// The nodes' stores the moment the last write was answered.
    pub at_last_ack: Snapshot,
    /// The nodes' stores once nothing was in flight.
    pub settled: Snapshot,
    /// Each node's log. Not read back: nothing is concluded from them.
    pub logs: BTreeMap<String, Vec<u8>>,
    /// What its files say that cannot all be true, once they were held against each other: see
    /// [`RunData::without_contradicted`].
    pub contradictions: Vec<Contradiction>,
}

impl RunData {
    /// Finds rows of `writes` by their number in the plan.
    pub fn writes_by_number(&self) -> RowIndex {
        RowIndex::new(self.writes.len(), self.writes.iter().map(|row| row.write.get()))
    }

    /// Visits each write in the leader's trace with its copies.
    pub fn for_each_traced_write(&self, mut visit: impl FnMut(WriteId, &[ReplicationRow])) {
        let mut rows = self.replication.sorted_by_key(|row| row.write).peekable();
        let mut copies = Vec::new();
        while let Some(row) = rows.next() {
            copies.push(row);
            if rows.peek().is_none_or(|next| next.write != row.write) {
                visit(row.write, &copies);
                copies.clear();
            }
        }
    }

    /// Under which name a client's value is looked for: its key, or in a list, where the key of a dump is a place, the
    /// message itself.
    pub fn name_of<'a>(&self, key: &'a str, value: &'a str) -> &'a str {
        if self.manifest.capabilities().append_log { value } else { key }
    }
}

/// What is wrong with a data folder.
#[derive(Debug, thiserror::Error)]
pub enum DataError {
    /// Something that has to be there is not; `what` also says what to do.
    #[error("{}: {what}", path.display())]
    Missing { path: PathBuf, what: String },
    /// Runs that a command of labctl can make are not there.
    #[error("{}: {what}; `{command}` makes them", path.display())]
    NoRuns { path: PathBuf, what: String, command: String },
    /// A file says something that cannot be; lines count from 1.
    #[error("{}:{line}: {message}", path.display())]
    Invalid { path: PathBuf, line: u64, message: String },
    #[error("{}: cannot {action}: {source}", path.display())]
    Io { path: PathBuf, action: &'static str, source: io::Error },
    #[error("{}: the files of this run contradict each other{}: {first}", path.display(), match .more {
        0 => String::new(),
        more => format!(" in {} places, first", more + 1),
    })]
    Contradicted { path: PathBuf, first: Box<Contradiction>, more: usize },
    /// Something that labctl did not make stands where it has to write.
    #[error("{}: a run is to be saved here, and {what}; move it away, or give --data another folder", path.display())]
    Occupied { path: PathBuf, what: &'static str },
    /// A file of another program has the name of labctl's lock.
    #[error("{}: labctl needs a file of this name, and another program has written this one; name another folder", path.display())]
    ForeignLock { path: PathBuf },
    /// Another labctl is at work in this folder, with this process id and command line.
    #[error("{}: another labctl is running in this folder: {holder}", path.display())]
    Locked { path: PathBuf, holder: String },
}

impl DataError {
    /// What becomes of an error that the system gives when labctl tries to do this with a file or folder.
    fn io(path: &Path, action: &'static str) -> impl Fn(io::Error) -> Self + Copy {
        move |source| Self::Io { path: path.to_owned(), action, source }
    }
}

/// Does two pieces of work at the same time: either takes seconds of a long run.
pub fn at_once<A, B: Send>(one: impl FnOnce() -> A, other: impl FnOnce() -> B + Send) -> (A, B) {
    thread::scope(|scope| {
        let other = scope.spawn(other);
        (one(), other.join().unwrap_or_else(|panic| resume_unwind(panic)))
    })
}

/// What a folder holds; nothing if it is not there.
fn entries(folder: &Path) -> Result<impl Iterator<Item = Result<DirEntry, DataError>>, DataError> {
    let list = DataError::io(folder, "list");
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        entries => Some(entries.map_err(list)?),
    };
    Ok(entries.into_iter().flatten().map(move |entry| entry.map_err(list)))
}
