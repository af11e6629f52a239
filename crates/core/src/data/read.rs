//! Loads and validates a run directory. All of its contents are treated as untrusted.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use labctl_history::Kind;

use super::files::{invalid, read_csv, read_json, read_rows};
use super::manifest::OLDEST_SCHEMA;
use super::{
    ARCHIVE_PREFIX, ArrivalRow, COMPOSE_LOG, ClientHistory, DataError, FailoverRecord, FaultRow, HistoryRow, LISTINGS,
    LISTINGS_FILE, Manifest, ReadRow, ReplicationRow, RunData, SCHEMA, Snapshot, WriteRow, at_once,
};
use crate::collections::CollectBTree as _;
use crate::model::{Micros, NodeId, Packed, Project, RowIndex, TIME_LIMIT, TimeSpan};

/// The error text for a time greater than [`TIME_LIMIT`].
const OVER_TEN_YEARS: &str = "an out-of-range time (over ten years)";

impl RunData {
    /// Reads only the run's own directory, as a run of the first round.
    pub(super) fn read_files(folder: &Path) -> Result<Self, DataError> {
        let manifest = manifest(folder)?;
        let writes = read_writes(&folder.join("writes.csv"), &manifest)?;
        let (replication, arrivals) = read_trace(folder, &manifest)?;
        let faults = read_faults(folder, &manifest)?;
        let mut run = Self {
            round: 1,
            at_last_ack: read_snapshot(&folder.join("at-last-ack"), &manifest)?,
            settled: read_snapshot(folder, &manifest)?,
            reads: read_reads(folder, &manifest)?,
            history: read_history(folder, &manifest)?,
            failover: read_failover(folder, &manifest)?,
            faults,
            manifest,
            writes,
            replication,
            arrivals,
            logs: read_listings(folder)?,
            contradictions: Vec::new(),
        };
        run.sort_rows();
        run.compare_with_checksums(folder)?;
        // Earlier releases saved credentials.
        if let Some(listing) = run.logs.get_mut(COMPOSE_LOG) {
            *listing = crate::input::masked_listing(&String::from_utf8_lossy(listing)).into_bytes();
        }
        run.remove_credentials();
        Ok(run)
    }
}

fn read_listings(folder: &Path) -> Result<BTreeMap<String, Vec<u8>>, DataError> {
    let path = folder.join(LISTINGS_FILE);
    if !path.exists() {
        return Ok(quoted_logs(folder));
    }
    let mut texts: BTreeMap<String, String> = read_json(&path)?;
    texts.retain(|name, _| LISTINGS.contains(&name.as_str()));
    Ok(texts.into_iter().map(|(name, text)| (name, text.into_bytes())).collect_btree())
}

/// labctl 0.6 and earlier saved the listings as logs. They are optional, so one that is unreadable or too large is skipped.
fn quoted_logs(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    const MAX_BYTES: u64 = 64 << 10;
    let mut logs = BTreeMap::new();
    for name in LISTINGS {
        let path = folder.join(format!("logs/{name}.log"));
        // A symbolic link could copy any file into the report.
        if fs::symlink_metadata(&path).is_ok_and(|file| file.is_file() && file.len() <= MAX_BYTES)
            && let Ok(log) = fs::read(&path)
        {
            logs.insert(name.to_owned(), log);
        }
    }
    logs
}

impl Manifest {
    /// Loads only the manifest of the run in `folder`.
    pub fn load(folder: &Path) -> Result<Self, DataError> {
        let manifest = manifest(folder)?;
        Ok(Self { config: manifest.config.masked(), ..manifest })
    }
}

/// Reads a run's manifest, including any credentials that an earlier release saved in it.
pub(super) fn manifest(folder: &Path) -> Result<Manifest, DataError> {
    let path = folder.join("manifest.json");
    // Check the schema first, because a newer manifest may not parse.
    #[derive(serde::Deserialize)]
    struct Schema {
        schema: u32,
    }
    let Schema { schema } = read_json(&path)?;
    if !(OLDEST_SCHEMA..=SCHEMA).contains(&schema) {
        let message = format!("this data has schema {schema}, but this labctl reads {OLDEST_SCHEMA} to {SCHEMA}");
        return Err(invalid(&path, 1, &message));
    }
    let mut manifest: Manifest = read_json(&path)?;
    if manifest.schema > OLDEST_SCHEMA && manifest.system.is_none() {
        let message = format!("`system` is missing: it is required in schema {schema}");
        return Err(invalid(&path, 1, &message));
    }
    if [manifest.load_us, manifest.settle_us, manifest.wall_us].iter().any(|time| *time > TIME_LIMIT) {
        return Err(invalid(&path, 1, OVER_TEN_YEARS));
    }
    #[derive(serde::Deserialize)]
    struct WithProject {
        project: Option<Project>,
    }
    let WithProject { project } = read_json(&path)?;
    if let Some(directory) = project.as_ref().and_then(|project| resolve(folder, project.directory.as_ref()?)) {
        manifest.config.system.settings.set_folder(directory);
    }
    manifest.project = project;
    Ok(manifest)
}

/// Resolves a path that is relative to a run, or to the place from which the run was archived.
fn resolve(run: &Path, relative: &str) -> Option<PathBuf> {
    let run = std::path::absolute(run).ok()?;
    let mut path: PathBuf = run.iter().filter(|name| !name.to_string_lossy().starts_with(ARCHIVE_PREFIX)).collect();
    for name in relative.split('/') {
        if name == ".." {
            path.pop();
        } else {
            path.push(name);
        }
    }
    Some(path)
}

/// Returns an error message if any time exceeds [`TIME_LIMIT`].
fn check_times(times: impl IntoIterator<Item = TimeSpan>) -> Option<String> {
    let is_out_of_range = times.into_iter().any(|time| time > TIME_LIMIT);
    is_out_of_range.then(|| OVER_TEN_YEARS.to_owned())
}

fn read_writes(path: &Path, manifest: &Manifest) -> Result<Vec<WriteRow>, DataError> {
    let planned = u64::from(manifest.config.workload.writes.get());
    let mut seen = RowIndex::up_to(planned as usize);
    let (rows, last_line): (Vec<_>, _) = read_csv(path, |row: &WriteRow| {
        let write = row.write;
        if write.get() >= planned {
            Some(format!("write {write} is not among the {planned} planned writes (0 to {})", planned - 1))
        } else if seen.insert(write.get(), 0).is_some() {
            Some(format!("write {write} appears twice"))
        } else if row.start_us < Micros::ZERO {
            Some(format!("column `start_us`: write {write} begins before the run, at {} us", row.start_us))
        } else if row.sent_us.is_some_and(|sent_us| sent_us < row.start_us) {
            Some(format!("column `sent_us`: write {write} was sent before its scheduled start"))
        } else if row.latency_us > TIME_LIMIT || row.start_us.abs() > TIME_LIMIT || row.late_by() > TIME_LIMIT {
            Some(format!("write {write} has {OVER_TEN_YEARS}"))
        } else {
            None
        }
    })?;
    let missing = planned - rows.len() as u64;
    if missing > 0 {
        let message = format!("{missing} of the {planned} planned writes are missing");
        return Err(invalid(path, last_line + 1, &message));
    }
    Ok(rows)
}

/// Reads the leader's and the followers' traces. A system without tracing has neither file.
fn read_trace(folder: &Path, manifest: &Manifest) -> Result<(Packed<ReplicationRow>, Packed<ArrivalRow>), DataError> {
    let [replication, arrivals] = ["replication.csv", "arrivals.csv"].map(|name| folder.join(name));
    if manifest.capabilities().trace {
        let (replication, arrivals) =
            at_once(|| read_replication(&replication, manifest), || read_arrivals(&arrivals, manifest));
        return Ok((replication?, arrivals?));
    }
    let Some(path) = [replication, arrivals].into_iter().find(|path| path.exists()) else {
        return Ok(Default::default());
    };
    let message = format!(
        "unexpected trace: according to manifest.json, the system `{}` keeps no trace; remove this file if it belongs \
         to another run",
        manifest.system_name()
    );
    Err(invalid(&path, 1, &message))
}

fn read_replication(path: &Path, manifest: &Manifest) -> Result<Packed<ReplicationRow>, DataError> {
    let planned = manifest.config.workload.writes.get() as usize;
    let mut seen = BTreeMap::new();
    read_rows(path, |row: &ReplicationRow| {
        let versions = seen.entry(row.follower).or_insert_with(|| RowIndex::up_to(planned));
        if versions.insert(row.version.get(), 0).is_some() {
            return Some(format!("version {} to {} appears twice", row.version, row.follower));
        }
        let delays = [Some(row.delay_us), row.ack_delay_us];
        let times = delays.into_iter().chain([row.sent_us, row.acked_us].map(|time| time.map(Micros::abs))).flatten();
        check_follower(row.follower, manifest).or_else(|| check_times(times))
    })
}

fn read_arrivals(path: &Path, manifest: &Manifest) -> Result<Packed<ArrivalRow>, DataError> {
    read_rows(path, |row: &ArrivalRow| {
        check_follower(row.follower, manifest).or_else(|| check_times([row.at_us.abs()]))
    })
}

/// Returns an error message unless the node is one of the run's followers.
fn check_follower(node: NodeId, manifest: &Manifest) -> Option<String> {
    let followers = manifest.config.followers;
    let is_known = !node.is_leader() && node.is_in(followers);
    (!is_known).then(|| format!("`{node}` is not among the followers f1 to f{followers}"))
}

/// Reads `reads.csv`, which is absent if the run made no reads.
fn read_reads(folder: &Path, manifest: &Manifest) -> Result<Vec<ReadRow>, DataError> {
    let path = folder.join("reads.csv");
    if !path.exists() {
        return Ok(Vec::new());
    }
    let planned = u64::from(manifest.config.workload.writes.get());
    let mut seen = BTreeSet::new();
    read_rows(&path, |row: &ReadRow| {
        if !row.node.is_in(manifest.config.followers) {
            Some(format!("there is no node `{}`", row.node))
        } else if !seen.insert((row.read, row.node)) {
            Some(format!("read {} of {} appears twice", row.read, row.node))
        } else if let Some(write) = row.write.filter(|write| write.get() >= planned) {
            Some(format!("write {write} is not among the {planned} planned writes (0 to {})", planned - 1))
        } else {
            row.inconsistency().or_else(|| check_times([row.start_us.abs(), row.latency_us]))
        }
    })
}

fn read_history(folder: &Path, manifest: &Manifest) -> Result<ClientHistory, DataError> {
    if !manifest.config.clients.has_reads() {
        return Ok(ClientHistory::default());
    }
    let path = folder.join("history.csv");
    let (rows, last_line): (Vec<_>, _) =
        read_csv(&path, |row: &HistoryRow| check_times([row.start_us.abs(), row.end_us.abs()]))?;
    let (writes, planned) = (rows.iter().filter(|row| row.op == Kind::Write).count(), manifest.config.workload.writes);
    if writes != planned.get() as usize {
        let message = format!("expected {planned} writes but found {writes}; the file may be truncated");
        return Err(invalid(&path, last_line, &message));
    }
    let history = ClientHistory { rows, documented: read_json(&folder.join("guarantees.json"))? };
    history.select(|_| true).map_err(|error| invalid(&path, error.line as u64, &error.message))?;
    Ok(history)
}

/// Reads `faults.csv`, which is absent if no faults were injected.
fn read_faults(folder: &Path, manifest: &Manifest) -> Result<Vec<FaultRow>, DataError> {
    let path = folder.join("faults.csv");
    if !path.exists() {
        return Ok(Vec::new());
    }
    read_rows(&path, |row: &FaultRow| {
        if !row.node.is_in(manifest.config.followers) {
            Some(format!("there is no node `{}`", row.node))
        } else if row.ended_us < row.begun_us {
            Some("the fault ended before it began".to_owned())
        } else {
            check_times([row.begun_us, row.ended_us].map(Micros::abs))
        }
    })
}

/// Reads `failover.json`, which is absent unless the experiment includes a failover.
fn read_failover(folder: &Path, manifest: &Manifest) -> Result<Option<FailoverRecord>, DataError> {
    let path = folder.join("failover.json");
    if !path.exists() {
        return Ok(None);
    }
    let failover: FailoverRecord = read_json(&path)?;
    let nodes = failover.survivors.iter().map(|row| row.node).chain(failover.chosen);
    let times = [Some(failover.died_us), failover.promoted_us, failover.first_ack_us];
    let problem = nodes.filter_map(|node| check_follower(node, manifest)).next();
    match problem.or_else(|| check_times(times.into_iter().flatten().map(Micros::abs))) {
        Some(message) => Err(invalid(&path, 1, &message)),
        None => Ok(Some(failover)),
    }
}

/// Reads the dump of every node that the manifest does not list as absent.
fn read_snapshot(folder: &Path, manifest: &Manifest) -> Result<Snapshot, DataError> {
    let mut snapshot = Snapshot::new();
    for node in NodeId::all(manifest.config.followers).filter(|node| !manifest.absent_nodes.contains(node)) {
        super::add_dump(&mut snapshot, node, read_json(&folder.join(format!("{node}.json")))?);
    }
    Ok(snapshot)
}
