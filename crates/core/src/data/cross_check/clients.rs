//! Checks `writes.csv` and `reads.csv` against each other, the manifest and the leader's trace.

use hashbrown::HashMap;

use super::facts::{Contradiction, Facts, RunFile, lines_of};
use crate::data::{ReadRow, WriteOutcome, WriteRow};
use crate::model::{NodeId, Version, WriteId};

pub(super) fn check_writes(facts: &Facts<'_>) -> Vec<Contradiction> {
    let mut found = manifest(facts);
    // A system without a trace may keep a separate version sequence for each key.
    let has_trace = facts.has_trace();
    let mut numbered: HashMap<(&str, Version), WriteId> = HashMap::new();
    let rows = lines_of(&facts.run.writes, |row| [Some(row.key.as_str()), Some(&row.value), row.error.as_deref()]);
    for (line, row) in rows {
        let scope = if has_trace { "" } else { row.key.as_str() };
        let mut report = |message: String| {
            let message = format!("write {} {message}", row.write);
            found.push(Contradiction::new(RunFile::Writes, Some(line), message).with_key(&row.key));
        };
        against_manifest(facts, row).into_iter().for_each(&mut report);
        // A restarted leader starts its version sequence again.
        if facts.was_restarted(NodeId::Leader) {
            continue;
        }
        against_trace(facts, row).into_iter().for_each(&mut report);
        if let Some(other) = row.version.and_then(|version| numbered.insert((scope, version), row.write)) {
            report(format!("has the same version as write {other}"));
        }
    }
    found
}

/// Checks that values recorded twice in the manifest agree.
fn manifest(facts: &Facts<'_>) -> Vec<Contradiction> {
    let manifest = &facts.run.manifest;
    let (measured, configured) = (manifest.system_name(), &manifest.config.system);
    let seed = (manifest.seed != manifest.config.seed).then(|| {
        format!("the recorded seed is {}, but the configuration has seed {}", manifest.seed, manifest.config.seed)
    });
    // The recorded name is that of the system's table, except for labnode, where it is the kind.
    let is_other = [&configured.name, &configured.kind].iter().all(|name| name.as_str() != measured);
    let system = is_other.then(|| {
        format!("the recorded system is `{measured}`, but the configuration has system `{}`", configured.name)
    });
    seed.into_iter().chain(system).map(|message| Contradiction::new(RunFile::Manifest, None, message)).collect()
}

fn against_manifest(facts: &Facts<'_>, row: &WriteRow) -> Vec<String> {
    let manifest = &facts.run.manifest;
    let (required, followers) = (manifest.quorum.get(), manifest.config.followers.get());
    let mut problems = Vec::new();
    let end_us = row.end();
    if end_us > manifest.last_ack_us() {
        problems.push(format!(
            "ended at {end_us} us, but the workload ended at {} us according to manifest.json",
            manifest.load_us
        ));
    }
    if let Some(acks) = row.acks.filter(|acks| *acks > followers) {
        problems.push(format!("has {acks} acknowledgements from only {followers} followers"));
    }
    if row.version.is_some() && !facts.has_versions() {
        problems.push(format!(
            "has a version, but according to manifest.json `{}` reports no versions",
            manifest.system_name()
        ));
    }
    if row.outcome == WriteOutcome::Ok {
        match row.acks {
            Some(acks) if acks < required => {
                problems.push(format!("is `ok` with {acks} acknowledgements, fewer than W = {required}"));
            }
            None if facts.has_trace() => problems.push("is `ok` but has no acknowledgement count".to_owned()),
            _ => {}
        }
        if row.version.is_none() && facts.has_trace() {
            problems.push("is `ok` but has no version".to_owned());
        }
    }
    problems
}

fn against_trace(facts: &Facts<'_>, row: &WriteRow) -> Option<String> {
    let version = row.version?;
    match (facts.traced_version(row.write), facts.traced_key(version)) {
        (Some(traced), _) if traced != version => {
            Some(format!("has version {version}, but replication.csv gives it version {traced}"))
        }
        (_, Some(key)) if row.key != key => {
            Some(format!("wrote key {}, but version {version} belongs to key {key} in replication.csv", row.key))
        }
        (None, _) if facts.has_complete_leader_trace() => {
            Some(format!("has version {version}, but is not in replication.csv"))
        }
        _ => None,
    }
}

pub(super) fn check_reads(facts: &Facts<'_>) -> Vec<Contradiction> {
    let rows = lines_of(&facts.run.reads, |row| [Some(row.key.as_str()), row.error.as_deref()]);
    let problems = rows.filter_map(|(line, row)| {
        let message = format!("read {} {}", row.read, check_read(facts, row)?);
        Some(Contradiction::new(RunFile::Reads, Some(line), message).at(row.node, &row.key))
    });
    problems.collect()
}

/// Checks a read against the manifest and the writes.
fn check_read(facts: &Facts<'_>, row: &ReadRow) -> Option<String> {
    if row.version.is_some() && !facts.has_versions() {
        return Some(format!(
            "has a version, but according to manifest.json `{}` reports no versions",
            facts.run.manifest.system_name()
        ));
    }
    let write = row.write?;
    // Every write in the workload has a row.
    let written = facts.write(write)?;
    if written.key != row.key {
        return Some(format!("returned the value of write {write}, which wrote a different key, {}", written.key));
    }
    if row.end() < written.start_us {
        return Some(format!(
            "returned the value of write {write} at {} us, but according to writes.csv that write was not sent until \
             {} us",
            row.end(),
            written.start_us
        ));
    }
    match (row.version, written.version) {
        (Some(read), Some(version)) if read != version && !facts.was_restarted(NodeId::Leader) => {
            Some(format!("found version {read} of write {write}, which has version {version} in writes.csv"))
        }
        _ => None,
    }
}
