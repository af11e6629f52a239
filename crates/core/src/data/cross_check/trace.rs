//! Checks the leader's and the followers' traces against each other and against the manifest.

use hashbrown::HashMap;

use super::facts::{Contradiction, Facts, MessageIndex, RunFile, lines};
use crate::data::{ArrivalRow, ReplicationOutcome, ReplicationRow, at_once};
use crate::model::{CatchUp, Key, Micros, NodeId, ReplicationOrder, Version};

pub(super) fn check(facts: &Facts<'_>) -> Vec<Contradiction> {
    if !facts.has_trace() || facts.was_restarted(NodeId::Leader) {
        return Vec::new();
    }
    let (in_messages, in_arrivals) = at_once(|| check_messages(facts), || arrivals(facts));
    in_messages.into_iter().chain(in_arrivals).collect()
}

/// Checks the leader's trace.
fn check_messages(facts: &Facts<'_>) -> Vec<Contradiction> {
    let rows = &facts.run.arrivals;
    let mut first_arrivals = MessageIndex::new(&facts.run.manifest);
    for (index, row) in rows.iter().enumerate() {
        if first_arrivals.get(row.version, row.follower).is_none_or(|other| row.at_us < rows.at(other).at_us) {
            first_arrivals.insert(row.version, row.follower, index);
        }
    }
    let mut found = Vec::new();
    for (line, row) in lines(&facts.run.replication) {
        let contradiction = |message: String| {
            let message = format!("version {} {message}", row.version);
            Contradiction::new(RunFile::Replication, Some(line), message).at(row.follower, &row.key)
        };
        found.extend(check_message(facts, &row, &first_arrivals).map(contradiction));
    }
    found.extend(missing_messages(facts));
    found
}

/// Describes the first contradiction in one row of the leader's trace.
fn check_message(facts: &Facts<'_>, row: &ReplicationRow, arrived: &MessageIndex) -> Option<String> {
    let manifest = &facts.run.manifest;
    let Some(write) = facts.write(row.write) else {
        return Some(format!("belongs to write {}, which is not in writes.csv", row.write));
    };
    if let Some(sent_us) = row.sent_us
        && sent_us < write.start_us - facts.tolerance
    {
        return Some(format!("was sent at {sent_us} us, before the client's request at {} us", write.start_us));
    }
    if (row.outcome == ReplicationOutcome::Acked) != row.acked_us.is_some() {
        return Some("has inconsistent `outcome` and `acked_us` columns".to_owned());
    }
    let had_fault = facts.run.faults.iter().any(|fault| fault.node == row.follower || fault.node.is_leader());
    if row.outcome == ReplicationOutcome::Pending && manifest.settled && !had_fault {
        return Some("is still pending, but according to manifest.json nothing was in flight".to_owned());
    }
    let acked_us = row.acked_us?;
    if let Some(sent_us) = row.sent_us.filter(|sent_us| *sent_us > acked_us) {
        return Some(format!("was acknowledged at {acked_us} us, before it was sent at {sent_us} us"));
    }
    // The arrival record may have been lost when the follower died.
    if facts.lost_trace_since(row.follower, acked_us) || !facts.run.settled.contains_key(&row.follower) {
        return None;
    }
    match arrived.get(row.version, row.follower).map(|index| facts.run.arrivals.at(index).at_us) {
        Some(at_us) if at_us > acked_us + facts.tolerance => Some(format!(
            "was acknowledged at {acked_us} us, before it arrived at {at_us} us according to arrivals.csv"
        )),
        None if manifest.trace_dropped == 0 => {
            Some("was acknowledged, but according to arrivals.csv it never arrived".to_owned())
        }
        _ => None,
    }
}

/// Finds versions that the leader's trace records for only some of the followers.
fn missing_messages(facts: &Facts<'_>) -> Vec<Contradiction> {
    if !facts.has_complete_leader_trace() {
        return Vec::new();
    }
    let followers = NodeId::followers(facts.run.manifest.config.followers);
    let mut found = Vec::new();
    for version in facts.traced_versions() {
        for follower in followers.clone().filter(|node| facts.copy(version, *node).is_none()) {
            let message = format!("version {version} was sent to other followers, but has no row for this follower");
            found.push(Contradiction::new(RunFile::Replication, None, message).with_node(follower));
        }
    }
    found
}

/// Checks each follower's arrivals in order.
fn arrivals(facts: &Facts<'_>) -> Vec<Contradiction> {
    let mut followers: HashMap<NodeId, Follower> = HashMap::new();
    let mut found = Vec::new();
    for (line, row) in lines(&facts.run.arrivals) {
        let follower = followers.entry(row.follower).or_default();
        let problem = against_leader(facts, &row).or_else(|| follower.arrive(facts, &row));
        found.extend(problem.map(|message| {
            let message = format!("version {} {message}", row.version);
            Contradiction::new(RunFile::Arrivals, Some(line), message).at(row.follower, &row.key)
        }));
    }
    found
}

/// Checks an arrival against the leader's trace and the client writes.
fn against_leader(facts: &Facts<'_>, row: &ArrivalRow) -> Option<String> {
    match facts.key_of(row.version) {
        Some(key) if key != row.key => return Some(format!("arrived for this key, but was written to key {key}")),
        None if facts.has_complete_leader_trace() || facts.unnumbered.is_empty() => {
            return Some("arrived, but no write has this version".to_owned());
        }
        _ => {}
    }
    // Catch-up and read repair messages are sent in addition to those in the leader's trace.
    let config = &facts.run.manifest.config;
    if config.network.catch_up != CatchUp::Off || config.clients.read_repair && row.catch_up {
        return None;
    }
    let message = facts.copy(row.version, row.follower)?;
    match message.sent_us {
        Some(sent_us) if row.at_us < sent_us - facts.tolerance => Some(format!(
            "arrived at {} us, before it was sent at {sent_us} us according to replication.csv",
            row.at_us
        )),
        None => Some("arrived, but according to replication.csv it was never sent".to_owned()),
        _ => None,
    }
}

/// A follower's state, reconstructed from its arrivals so far.
#[derive(Default)]
struct Follower {
    last_us: Option<Micros>,
    stored: HashMap<Key, Version>,
}

impl Follower {
    /// Stores the arrival's version if it was applied. Returns the version that was stored before.
    fn store(&mut self, row: &ArrivalRow) -> Option<Version> {
        if row.applied { self.stored.insert(row.key, row.version) } else { self.stored.get(&row.key).copied() }
    }

    /// Applies an arrival and checks it against the earlier arrivals.
    fn arrive(&mut self, facts: &Facts<'_>, row: &ArrivalRow) -> Option<String> {
        let network = &facts.run.manifest.config.network;
        let before_us = self.last_us.replace(row.at_us);
        let stored = if network.order == ReplicationOrder::Version { self.store(row) } else { None };
        if let Some(before_us) = before_us.filter(|before_us| *before_us > row.at_us) {
            return Some(format!("arrived at {} us, earlier than the previous row at {before_us} us", row.at_us));
        }
        match network.order {
            ReplicationOrder::Arrival if network.catch_up == CatchUp::Off && !row.applied => {
                Some("was not applied, although followers apply writes in arrival order".to_owned())
            }
            ReplicationOrder::Version if facts.run.manifest.trace_dropped == 0 => {
                let newer = stored.is_none_or(|stored| row.version > stored);
                let stored = stored.map_or(0, Version::get);
                match (newer, row.applied) {
                    (true, false) => Some(format!(
                        "was not applied, although the follower had the older version {stored} and must keep the \
                         newest version"
                    )),
                    (false, true) => Some(format!(
                        "was applied, although the follower already had version {stored} and must apply only newer \
                         versions"
                    )),
                    _ => None,
                }
            }
            _ => None,
        }
    }
}
