//! What clients wrote and read: `writes.csv` against `manifest.json`, the leader's trace and itself, and `reads.csv` against both.

use hashbrown::HashMap;

use super::facts::{Contradiction, Facts, RunFile, lines_of};
use crate::data::{ReadRow, WriteOutcome, WriteRow};
use crate::model::{NodeId, Version, WriteId};

pub(super) fn check_writes(facts: &Facts<'_>) -> Vec<Contradiction> {
    let mut found = manifest(facts);
    // A system without a trace may number the writes of each key on their own.
    let has_trace = facts.has_trace();
    let mut numbered: HashMap<(&str, Version), WriteId> = HashMap::new();
    let rows = lines_of(&facts.run.writes, |row| [Some(row.key.as_str()), Some(&row.value), row.error.as_deref()]);
    for (line, row) in rows {
        let counted = if has_trace { "" } else { row.key.as_str() };
        let mut tell = |message: String| {
            let message = format!("write {} {message}", row.write);
            found.push(Contradiction::new(RunFile::Writes, Some(line), message).of_key(&row.key));
        };
        own(facts, row).into_iter().for_each(&mut tell);
        // A leader that was restarted begins to number anew.
        if facts.was_restarted(NodeId::Leader) {
            continue;
        }
        against_trace(facts, row).into_iter().for_each(&mut tell);
        if let Some(other) = row.version.and_then(|version| numbered.insert((counted, version), row.write)) {
            tell(format!("has the version of write {other}"));
        }
    }
    found
}

/// What a manifest says twice, and not alike.
fn manifest(facts: &Facts<'_>) -> Vec<Contradiction> {
    let manifest = &facts.run.manifest;
    let (measured, configured) = (manifest.system_name(), &manifest.config.system);
    let seed = (manifest.seed != manifest.config.seed)
        .then(|| format!("the seed is {}, and {} in the configuration", manifest.seed, manifest.config.seed));
    // A system goes by the name of its table, and the lab's node by that of its kind.
    let is_other = [&configured.name, &configured.kind].iter().all(|name| name.as_str() != measured);
    let system =
        is_other.then(|| format!("the system is `{measured}`, and `{}` in the configuration", configured.name));
    seed.into_iter().chain(system).map(|message| Contradiction::new(RunFile::Manifest, None, message)).collect()
}

/// What a row says of itself that cannot be under this manifest.
fn own(facts: &Facts<'_>, row: &WriteRow) -> Vec<String> {
    let manifest = &facts.run.manifest;
    let (required, followers) = (manifest.quorum.get(), manifest.config.followers.get());
    let mut wrong = Vec::new();
    let end_us = row.end();
    if end_us > manifest.last_ack_us() {
        wrong.push(format!("ended at {end_us} us, and the load was over at {} us by manifest.json", manifest.load_us));
    }
    if let Some(acks) = row.acks.filter(|acks| *acks > followers) {
        wrong.push(format!("has {acks} acknowledgements of {followers} followers"));
    }
    if row.version.is_some() && !facts.has_versions() {
        wrong.push(format!("has a version, and by manifest.json `{}` tells none", manifest.system_name()));
    }
    if row.outcome == WriteOutcome::Ok {
        match row.acks {
            Some(acks) if acks < required => {
                wrong.push(format!("is `ok` with {acks} acknowledgements where W = {required}"));
            }
            None if facts.has_trace() => wrong.push("is `ok` and has no number of acknowledgements".to_owned()),
            _ => {}
        }
        if row.version.is_none() && facts.has_trace() {
            wrong.push("is `ok` and has no version".to_owned());
        }
    }
    wrong
}

/// What the leader's trace says otherwise.
fn against_trace(facts: &Facts<'_>, row: &WriteRow) -> Option<String> {
    let version = row.version?;
    match (facts.traced_version(row.write), facts.traced_key(version)) {
        (Some(traced), _) if traced != version => {
            Some(format!("has version {version}, and {traced} in replication.csv"))
        }
        (_, Some(key)) if row.key != key => {
            Some(format!("wrote key {}, and version {version} is of key {key} in replication.csv", row.key))
        }
        (None, _) if facts.has_whole_leader_trace() => {
            Some(format!("has version {version}, and is not in replication.csv"))
        }
        _ => None,
    }
}

pub(super) fn check_reads(facts: &Facts<'_>) -> Vec<Contradiction> {
    let rows = lines_of(&facts.run.reads, |row| [Some(row.key.as_str()), row.error.as_deref()]);
    let wrong = rows.filter_map(|(line, row)| {
        let message = format!("read {} {}", row.read, refuse_read(facts, row)?);
        Some(Contradiction::new(RunFile::Reads, Some(line), message).at(row.node, &row.key))
    });
    wrong.collect()
}

/// What the other files rule out of a read.
fn refuse_read(facts: &Facts<'_>, row: &ReadRow) -> Option<String> {
    if row.version.is_some() && !facts.has_versions() {
        return Some(format!("has a version, and by manifest.json `{}` tells none", facts.run.manifest.system_name()));
    }
    let write = row.write?;
    // Every write of the plan has a row.
    let written = facts.write(write)?;
    if written.key != row.key {
        return Some(format!("found write {write}, which wrote key {}", written.key));
    }
    if row.end() < written.start_us {
        return Some(format!(
            "found write {write} at {} us, which was sent at {} us by writes.csv",
            row.end(),
            written.start_us
        ));
    }
    match (row.version, written.version) {
        (Some(read), Some(version)) if read != version && !facts.was_restarted(NodeId::Leader) => {
            Some(format!("found version {read} of write {write}, which has version {version} by writes.csv"))
        }
        _ => None,
    }
}
