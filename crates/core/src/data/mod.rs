//! Reads and writes run directories (`data/W<n>`). No other module accesses their files.

mod aside;
mod changes;
mod checksums;
mod conditions;
mod experiment_tests;
mod files;
mod folder;
mod grade;
mod history;
mod inputs;
mod integration;
mod lab_archive;
mod lab_sample;
mod left_out;
mod lock;
mod manifest;
mod own_files;
mod placement;
mod read;
mod requests;
mod row_order;
mod rows;
mod saved;
mod staging;
#[cfg(test)]
mod tests;
mod usability;
mod versions;
mod without_trace;
mod write;

use std::collections::BTreeMap;
use std::fs::{self, DirEntry};
use std::io::{self, ErrorKind};
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::thread;
pub use without_trace::without_trace;

pub use aside::{Archive, ArchiveRequest};
pub use changes::Contradiction;
pub use checksums::{Checksums, sha256_of_text};
pub use conditions::{Conditions, seed_of_round};
pub use experiment_tests::ExperimentTests;
pub use folder::DataFolder;
pub use grade::{GradedCheck, Points, SavedGrade};
pub use history::{ClientHistory, DocumentedGuarantees, HistoryRow};
pub use inputs::{DifferingInput, differing_inputs};
pub use integration::{IntegrationTest, IntegrationTests, OneKey, TestOutcome, TestResult};
pub use lab_archive::LabArchive;
pub use lab_sample::{KeyGroup, LabSample, Marks, QuorumSample, RunSample};
pub use left_out::LeftOut;
pub use lock::{Lock, command_line};
pub use manifest::{
    BuildProfile, GapFacts, GapKind, GitFacts, HostFacts, LeaderChangeFacts, LoadCost, Manifest, ReadingCost, SCHEMA,
    Unreadable, config_sha256,
};
pub use placement::{NewRuns, Placement};
pub use requests::{RequestKind, ServedRequests};
pub use rows::{FailoverRecord, FaultRow, ReadPurpose, ReadRow, SurvivorRow, WriteRow};
pub use saved::{SavedExperiment, SavedRun};
pub use usability::{Correlation, Exclusion, Usability};
pub use versions::OutdatedRuns;
pub use write::StagedRun;

pub use crate::config::FaultEvent;
pub use crate::model::{
    ArrivalRow, BackendFacts, ReadOutcome, ReplicationOutcome, ReplicationRow, StoreDump, WriteOutcome,
};

use crate::collections::CollectBTree as _;
use crate::config::Secrets;
use crate::model::{NodeId, Packed, RowIndex, WriteId};

/// Every node's store at one point in time. Unreachable nodes are absent.
pub type Snapshot = BTreeMap<NodeId, StoreDump>;

/// Adds a node's dump to a snapshot. A long value that equals the leader's then shares its memory.
pub fn add_dump(snapshot: &mut Snapshot, node: NodeId, mut dump: StoreDump) {
    if let Some(leader) = snapshot.get(&NodeId::Leader) {
        for (key, value) in &mut dump.store {
            if value.is_heap_allocated()
                && let Some(on_leader) = leader.store.get(key)
                && on_leader == value
            {
                *value = on_leader.clone();
            }
        }
    }
    snapshot.insert(node, dump);
}

/// The leader's name in files, services and figures.
pub const LEADER: &str = "leader";

/// The prefix of archive names. It cannot occur in an experiment name.
const ARCHIVE_PREFIX: &str = "aside.";

/// Whether the directory is named like an archive of earlier results.
pub fn is_archive(folder: &std::path::Path) -> bool {
    let number = folder.file_name().and_then(|name| name.to_str()?.strip_prefix(ARCHIVE_PREFIX));
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// The log with an excerpt of a user's Compose file, which the report quotes.
pub const COMPOSE_LOG: &str = "compose-excerpt";

/// The log with one write to a user's node and its response, which the report quotes.
pub const EXAMPLE_WRITE_LOG: &str = "example-write";

/// The logs that are inputs of the report. They are saved in [`LISTINGS_FILE`], because Git often ignores logs.
const LISTINGS: [&str; 3] = [COMPOSE_LOG, EXAMPLE_WRITE_LOG, ServedRequests::LOG];
const LISTINGS_FILE: &str = "listings.json";

/// The contents of one run directory.
#[derive(Debug, Clone, PartialEq)]
pub struct RunData {
    /// The round number, starting at 1. A saved run's round follows from its path.
    pub round: u32,
    pub manifest: Manifest,
    /// One row per client write, sorted by `write`.
    pub writes: Vec<WriteRow>,
    /// One row per write and follower, sorted in that order. Empty for a system without tracing.
    pub replication: Packed<ReplicationRow>,
    /// One row per arrival, sorted by follower and then by time. Empty for a system without tracing.
    pub arrivals: Packed<ArrivalRow>,
    /// One row per read and queried node, sorted by `read`.
    pub reads: Vec<ReadRow>,
    /// The operations of the client sessions, if the workload has reads.
    pub history: ClientHistory,
    /// The injected faults, in chronological order.
    pub faults: Vec<FaultRow>,
    /// The failover, if the experiment includes one.
    pub failover: Option<FailoverRecord>,
    /// The nodes' stores immediately after the last write completed.
    pub at_last_ack: Snapshot,
    /// The nodes' stores after replication finished.
    pub settled: Snapshot,
    /// Each node's log. Logs are saved but not loaded, except for those that the report quotes.
    pub logs: BTreeMap<String, Vec<u8>>,
    /// The files that have changed since the run was saved.
    pub contradictions: Vec<Contradiction>,
}

impl RunData {
    /// Masks the credentials in the manifest, and removes their values from all text that came from the nodes.
    fn remove_credentials(&mut self) {
        self.redact();
        self.manifest.config = self.manifest.config.masked();
    }

    /// Removes the values of credentials and variables from error messages, logs and the nodes' data.
    pub fn redact(&mut self) {
        let secrets = self.manifest.config.system.settings.secrets();
        if secrets.is_empty() {
            return;
        }
        let mut errors: Vec<&mut Option<String>> = self.writes.iter_mut().map(|row| &mut row.error).collect();
        errors.extend(self.reads.iter_mut().map(|row| &mut row.error));
        for row in &mut self.history.rows {
            errors.push(&mut row.error);
            row.value = row.value.as_deref().map(|value| secrets.redact(value));
        }
        let mut dumps: Vec<&mut StoreDump> = self.at_last_ack.values_mut().chain(self.settled.values_mut()).collect();
        if let Some(failover) = &mut self.failover {
            errors.push(&mut failover.error);
            dumps.extend(&mut failover.held);
        }
        for error in errors.into_iter().flatten() {
            *error = secrets.redact_output(error);
        }
        for StoreDump { store, versions, .. } in dumps {
            *store = store
                .iter()
                .map(|(key, value)| (secrets.redact(key).into(), secrets.redact(value).into()))
                .collect_btree();
            *versions = versions.iter().map(|(key, version)| (secrets.redact(key).into(), *version)).collect_btree();
        }
        for (name, log) in &mut self.logs {
            // The other logs are labctl's own records, in which a word such as `postgres` is not the password.
            let is_output = name.parse::<NodeId>().is_ok() || name == "adapter" || name == EXAMPLE_WRITE_LOG;
            *log = if is_output { secrets.redact_log(log) } else { secrets.redact_bytes(log) };
        }
    }

    /// Removes further values from the logs that no report quotes.
    pub fn redact_logs(&mut self, secrets: &Secrets) {
        for (name, log) in &mut self.logs {
            if !secrets.is_empty() && !LISTINGS.contains(&name.as_str()) {
                *log = secrets.redact_log(log);
            }
        }
    }

    /// Indexes `writes` by write ID.
    pub fn writes_by_number(&self) -> RowIndex {
        RowIndex::new(self.writes.len(), self.writes.iter().map(|row| row.write.get()))
    }

    /// Calls `visit` for each write in the leader's trace, with its replication messages.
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

    /// The name under which to look up a write: its key or, in an append-only log whose dumps are keyed by position,
    /// its value.
    pub fn name_of<'a>(&self, key: &'a str, value: &'a str) -> &'a str {
        if self.manifest.capabilities().append_log { value } else { key }
    }
}

/// An error in reading or writing a data directory.
#[derive(Debug, thiserror::Error)]
pub enum DataError {
    /// A required file is missing. `what` includes a suggested fix.
    #[error("{}: {what}", path.display())]
    Missing { path: PathBuf, what: String },
    /// Required runs are missing. `command` creates them.
    #[error("{}: {what}; `{command}` creates them", path.display())]
    NoRuns { path: PathBuf, what: String, command: String },
    /// A file contains invalid data. Line numbers start at 1.
    #[error("{}:{line}: {message}", path.display())]
    Invalid { path: PathBuf, line: u64, message: String },
    #[error("{}: cannot {action}: {source}", path.display())]
    Io { path: PathBuf, action: &'static str, source: io::Error },
    /// These files no longer have the values that labctl saved.
    #[error("{} changed after labctl saved {}; restore the saved data, or repeat the measurement",
        crate::paths::list(files), if files.len() == 1 { "it" } else { "them" })]
    Changed { files: Vec<PathBuf> },
    /// The output path contains something that labctl did not create.
    #[error("{}: cannot save a run here because {what}; move the existing file or folder elsewhere, or pass another \
         folder to --data", path.display())]
    Occupied { path: PathBuf, what: &'static str },
    /// Another program's file has the same name as labctl's lock file.
    #[error("{}: cannot create the lock file because another program's file has the same name; choose another folder", path.display())]
    ForeignLock { path: PathBuf },
    /// Another labctl process holds the lock. `holder` gives its process ID and command line.
    #[error("{}: another labctl is running in this folder: {holder}; wait for it to finish, or resume it with `fg` in \
         its terminal if you suspended it with Ctrl-Z", path.display())]
    Locked { path: PathBuf, holder: String },
}

impl DataError {
    /// The `what` of [`Self::Missing`] if repeating the run would replace the file.
    pub(crate) const MISSING_FROM_RUN: &str = "missing; repeat the run at this W";

    /// Fails if any files have changed.
    fn unless_empty(files: Vec<PathBuf>) -> Result<(), Self> {
        if files.is_empty() { Ok(()) } else { Err(Self::Changed { files }) }
    }

    /// Adds a remedy to the message about a file with invalid data.
    fn with_remedy(self, remedy: &str) -> Self {
        match self {
            Self::Invalid { path, line, message } => {
                Self::Invalid { path, line, message: format!("{message}; {remedy}") }
            }
            other => other,
        }
    }

    /// Returns a function that adds the path and the attempted action to an I/O error.
    pub fn io(path: &Path, action: &'static str) -> impl Fn(io::Error) -> Self + Copy {
        move |source| Self::Io { path: path.to_owned(), action, source }
    }
}

/// Runs two closures in parallel and returns both results.
pub fn at_once<A, B: Send>(first: impl FnOnce() -> A, second: impl FnOnce() -> B + Send) -> (A, B) {
    thread::scope(|scope| {
        let second = scope.spawn(second);
        (first(), second.join().unwrap_or_else(|panic| resume_unwind(panic)))
    })
}

/// Lists a directory. A missing directory is treated as empty.
fn entries(folder: &Path) -> Result<impl Iterator<Item = Result<DirEntry, DataError>>, DataError> {
    let list = DataError::io(folder, "list");
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        entries => Some(entries.map_err(list)?),
    };
    Ok(entries.into_iter().flatten().map(move |entry| entry.map_err(list)))
}
