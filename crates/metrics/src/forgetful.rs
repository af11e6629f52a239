//! Detects followers that lose data without a fault.
//!
//! Polling assumes that a follower keeps a write until another one replaces it. A follower that forgets may have stored a
//! write between any two polls, so a poll that finds nothing does not show that the leader responded too early.

use hashbrown::HashSet;

use labctl_core::data::{ReadOutcome, ReadPurpose, ReadRow, RunData};
use labctl_core::model::NodeId;

/// The followers that returned data to a poll, and later lacked it. A fault may erase data or roll it back, so a run with
/// faults has none.
pub(crate) fn forgetful_followers(run: &RunData) -> Vec<NodeId> {
    if run.reads.is_empty() || !run.faults.is_empty() {
        return Vec::new();
    }
    let has_forgotten = if run.manifest.capabilities().append_log { has_lost_a_message } else { has_lost_a_key };
    NodeId::followers(run.manifest.config.followers).filter(|node| has_forgotten(run, *node)).collect()
}

fn polls(run: &RunData, node: NodeId) -> impl Iterator<Item = &ReadRow> {
    run.reads.iter().filter(move |row| row.node == node && row.purpose == ReadPurpose::Probe)
}

fn has_lost_a_key(run: &RunData, node: NodeId) -> bool {
    let mut returned = HashSet::new();
    for poll in polls(run, node) {
        if poll.write.is_some() {
            returned.insert(poll.key);
        } else if poll.outcome == ReadOutcome::Absent && returned.contains(&poll.key) {
            return true;
        }
    }
    let Some((own, leaders)) = run.settled.get(&node).zip(run.settled.get(&NodeId::Leader)) else { return false };
    returned.iter().any(|key| leaders.store.contains_key(key.as_str()) && !own.store.contains_key(key.as_str()))
}

fn has_lost_a_message(run: &RunData, node: NodeId) -> bool {
    let returned: HashSet<_> = polls(run, node).filter_map(|poll| poll.write).collect();
    run.settled.get(&node).is_some_and(|dump| dump.store.len() < returned.len())
}
