//! Checks each dump against the arrivals, the writes and its own file name.

use std::collections::BTreeSet;

use hashbrown::HashMap;

use super::facts::{Contradiction, Facts, RunFile};
use crate::collections::join_by_key;
use crate::data::StoreDump;
use crate::model::{Key, Micros, NodeId, Role, SmolStr, Version};

/// The interval in which a dump was taken. `until_us` is [`Micros::MAX`] if there is no known upper bound.
struct Window {
    from_us: Micros,
    until_us: Micros,
    file: fn(NodeId) -> RunFile,
    settled: bool,
}

pub(super) fn check(facts: &Facts<'_>) -> Vec<Contradiction> {
    let manifest = &facts.run.manifest;
    let settled_us = manifest.settled_us();
    let at_last_ack = Window {
        from_us: manifest.last_ack_us() - facts.tolerance,
        until_us: settled_us + facts.tolerance,
        file: RunFile::AtLastAck,
        settled: false,
    };
    let settled =
        Window { from_us: settled_us - facts.tolerance, until_us: Micros::MAX, file: RunFile::Settled, settled: true };
    let mut found = Vec::new();
    for (snapshot, window) in [(&facts.run.at_last_ack, at_last_ack), (&facts.run.settled, settled)] {
        for (&node, dump) in snapshot {
            let contradiction = |key: Option<&str>, message: String| {
                let base = Contradiction::new((window.file)(node), None, message).with_node(node);
                key.map_or(base.clone(), |key| base.with_key(key))
            };
            if dump.node != node.to_string() {
                found.push(contradiction(None, format!("the file contains the dump of another node, `{}`", dump.node)));
            }
            let role = if node.is_leader() { Role::Leader } else { Role::Follower };
            if dump.node == node.to_string() && dump.role != role {
                found.push(contradiction(None, format!("the dump has the wrong role for this node: {}", dump.role)));
            }
            let problems = keys(facts, node, dump, &window);
            found.extend(problems.into_iter().map(|(key, message)| contradiction(Some(&key), message)));
        }
    }
    found
}

/// Returns each inconsistent key in a dump with a description of the problem.
fn keys(facts: &Facts<'_>, node: NodeId, dump: &StoreDump, window: &Window) -> Vec<(String, String)> {
    let mut expected = if node.is_leader() { leader(facts, window) } else { follower(facts, node, window) };
    let mut problems = Vec::new();
    for (key, value, version) in join_by_key(&dump.store, &dump.versions) {
        let version = version.copied().map(Version::new);
        let allowed = expected.remove(key.as_str());
        let problem = check_entry(facts, key, value.map(SmolStr::as_str), version).or_else(|| match allowed {
            Some(allowed) => allowed.check(version),
            None => unexpected(facts, node, version),
        });
        problems.extend(problem.map(|problem| (key.to_string(), problem)));
    }
    for (lacking, allowed) in expected {
        problems.extend(allowed.check(None).map(|problem| (lacking.to_string(), problem)));
    }
    problems.sort();
    problems
}

/// Checks that a key has a version if the system reports versions, and otherwise has none.
fn check_entry(facts: &Facts<'_>, key: &str, value: Option<&str>, version: Option<Version>) -> Option<String> {
    match (value, version) {
        (_, Some(_)) if !facts.has_versions() => Some(format!(
            "the dump has a version, but according to manifest.json `{}` reports no versions",
            facts.run.manifest.system_name()
        )),
        (Some(value), Some(version)) => check_value(facts, key, value, version),
        (Some(_), None) if !facts.has_versions() => None,
        _ => Some("the dump has a value without a version, or a version without a value".to_owned()),
    }
}

/// Checks that some write produced this combination of key, value and version.
fn check_value(facts: &Facts<'_>, key: &str, value: &str, version: Version) -> Option<String> {
    if facts.was_restarted(NodeId::Leader) || !facts.has_trace() {
        return None;
    }
    match facts.write_of_version(version) {
        Some(row) if row.key != key => {
            Some(format!("the dump holds version {version}, which belongs to key {}", row.key))
        }
        Some(row) if row.value != value => {
            Some(format!("the value differs from the one written as version {version} (write {})", row.write))
        }
        Some(_) => None,
        None if facts.unnumbered.iter().any(|row| row.key == key && row.value == value) => None,
        None => Some(format!("the dump holds version {version} with a value that was never written to this key")),
    }
}

/// Checks a key that the node is not recorded as having received.
fn unexpected(facts: &Facts<'_>, node: NodeId, version: Option<Version>) -> Option<String> {
    let is_known =
        if node.is_leader() { facts.has_complete_leader_trace() } else { facts.run.manifest.trace_dropped == 0 };
    (is_known && facts.has_trace() && !facts.was_restarted(NodeId::Leader)).then(|| {
        let source = if node.is_leader() {
            "this key was never written"
        } else {
            "according to arrivals.csv this key never arrived"
        };
        format!("the dump holds version {}, but {source}", version.map_or(0, Version::get))
    })
}

/// The versions that a dump may contain for one key.
#[derive(Default)]
struct AllowedVersions {
    /// The version stored at the start of the window, if any.
    before: Option<Version>,
    /// Versions applied during the window.
    later: BTreeSet<Version>,
    /// The line of the last applied write in `arrivals.csv`. `None` for the leader, whose writes are in other files.
    line: Option<u64>,
    /// Whether writes without a known version may have followed.
    open: bool,
}

impl AllowedVersions {
    /// Describes the contradiction if the dump's version is not one of those allowed.
    fn check(&self, version: Option<Version>) -> Option<String> {
        let fits = self.open || version == self.before || version.is_some_and(|version| self.later.contains(&version));
        let last = self.later.last().copied().or(self.before)?;
        (!fits).then(|| {
            let holds =
                version.map_or_else(|| "lacks this key".to_owned(), |version| format!("holds version {version}"));
            let source = match self.line {
                Some(line) => format!("arrivals.csv:{line}"),
                None => "writes.csv and replication.csv".to_owned(),
            };
            format!("the dump {holds}, but according to {source} version {last} was the last to be applied")
        })
    }
}

/// The versions that a follower may hold for each key, according to its arrivals.
fn follower(facts: &Facts<'_>, node: NodeId, window: &Window) -> HashMap<Key, AllowedVersions> {
    let mut allowed: HashMap<Key, AllowedVersions> = HashMap::new();
    let received = facts.run.arrivals.matching(|row| row.follower == node);
    for (index, row) in received.filter(|(_, row)| row.applied && row.at_us <= window.until_us) {
        let key = allowed.entry(row.key).or_default();
        key.line = Some(index as u64 + 2);
        if row.at_us < window.from_us {
            key.before = Some(row.version);
        } else {
            key.later.insert(row.version);
        }
    }
    allowed
}

/// The versions that the leader may hold for each key: normally the latest that it assigned.
fn leader(facts: &Facts<'_>, window: &Window) -> HashMap<Key, AllowedVersions> {
    let mut allowed: HashMap<Key, AllowedVersions> = HashMap::new();
    if facts.was_restarted(NodeId::Leader) || !facts.has_trace() {
        return allowed;
    }
    let is_complete = facts.has_complete_leader_trace();
    for (version, row) in facts.numbered() {
        let key = allowed.entry(row.key).or_default();
        // A write without a response may have been applied after the last write that got one.
        if row.version.is_some() || window.settled {
            (key.before, key.later) = (Some(version), BTreeSet::new());
        } else {
            key.later.insert(version);
        }
    }
    for row in facts.unnumbered.iter().filter(|_| !is_complete) {
        if let Some(key) = allowed.get_mut(row.key.as_str()) {
            key.open = true;
        }
    }
    allowed
}
