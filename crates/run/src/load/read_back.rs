//! Detects a misconfigured read or dump request.
//!
//! If the `read.value` filter of an `http` system never matches, every follower appears to be empty. The first
//! acknowledged write is therefore read back once. In addition, status 404 can mean either a missing key or a missing
//! endpoint, so a run in which no follower ever returns a value does not prove that the followers are empty. Nor does a
//! dump prove a loss, if the leader's read contradicts it.

use std::time::Duration;

use tokio::sync::watch;

use super::RunRecord;
use super::faults::LoadState;
use super::plan::Plan;
use crate::visibility::{Goal, Patience, Shown, until_shown};
use labctl_core::config::Experiment;
use labctl_core::data::{HistoryRow, ReadOutcome, ReadRow, Snapshot, WriteOutcome};
use labctl_core::model::{Capabilities, Followers, Key, NodeId};
use labctl_history::Outcome;
use labctl_systems::{Clock, Explained, PlannedWrite, ProbeStep, Session, SessionError};

/// Time allowed for a write to become visible, in addition to the maximum delay.
const MARGIN: Duration = Duration::from_secs(2);
/// The interval between attempts to read the write back.
const POLL: Duration = Duration::from_millis(20);
/// The polling interval for followers that may have no read endpoint.
const PATH_POLL: Duration = Duration::from_millis(200);
const NO_ENDPOINT: &str = "no follower returned any key; the read endpoint may be missing";

/// Whether the check applies. It is skipped for systems whose nodes trace their replication messages, for logs (which
/// have no keys), and for experiments with a leader fault.
pub(super) fn applies(capabilities: &Capabilities, experiment: &Experiment) -> bool {
    let leader_is_healthy = experiment.faults.iter().all(|fault| !fault.node.is_leader());
    !capabilities.trace && !capabilities.append_log && leader_is_healthy
}

/// Reads the key of the first acknowledged write until some node returns a value from this run. The leader is tried
/// first. Returns the key, or `None` if no write was acknowledged. On timeout, the error contains the leader's response
/// and how it was interpreted.
pub(super) async fn read_back(
    session: &dyn Session,
    plan: &Plan,
    experiment: &Experiment,
    clock: &Clock,
    mut load: watch::Receiver<LoadState>,
) -> Result<Option<Key>, SessionError> {
    let reached = load.wait_for(|state| state.over || state.acknowledged.is_some()).await;
    let acknowledged = reached.ok().and_then(|state| state.acknowledged);
    let index = acknowledged.and_then(|write| usize::try_from(write.get()).ok());
    let Some(write) = index.and_then(|index| plan.writes.get(index)) else { return Ok(None) };
    let patience = Patience { goal: Goal::Any, limit: limit(experiment), poll: POLL };
    // The leader nearly always has the value, and the followers should not be disturbed without need.
    if read_shows(session, plan, NodeId::Leader, &write.key).await.is_yes() {
        return Ok(Some(write.key));
    }
    let nodes = NodeId::all(experiment.followers);
    let answers = until_shown(clock, nodes, patience, |node| read_shows(session, plan, node, &write.key)).await;
    if answers.values().any(Shown::is_yes) {
        Ok(Some(write.key))
    } else {
        Err(invisible_write_error(session, write).await)
    }
}

/// Whether the node's read request returns a value from this run. A value from a dump does not show that it works.
async fn read_shows(session: &dyn Session, plan: &Plan, node: NodeId, key: &str) -> Shown {
    match session.read(node, key).await {
        Ok(_) if !node.is_leader() && session.reads_from_dumps() => Shown::No,
        Ok(found) => found.is_some_and(|found| is_planned(plan, &found.value)).into(),
        Err(error) => Shown::Failed(error),
    }
}

pub(super) fn limit(experiment: &Experiment) -> Duration {
    experiment.network.longest_delay(experiment.followers.get()) + MARGIN
}

fn is_planned(plan: &Plan, value: &str) -> bool {
    plan.write_of(value).is_some()
}

/// Queries the leader once more to explain why the write is not visible.
async fn invisible_write_error(session: &dyn Session, write: &PlannedWrite) -> SessionError {
    let (leader, key) = (NodeId::Leader, write.key.as_str());
    let (request, why) = match session.explain(ProbeStep::Read(leader, key)).await {
        Some(explained) => (explained.request.clone(), describe(explained)),
        None => (format!("read {key}"), describe_read(session, key).await),
    };
    let reason =
        format!("{:?} was written to {key} and acknowledged, but no read returns that value: {why}", write.value);
    SessionError::new(leader, request, reason).lasting()
}

/// Fails if the leader's dump omits a key for which its read returns a value from this run. A database passes, because its
/// dump is labctl's own, and its session explains no request.
pub(super) async fn check_dumps(session: &dyn Session, plan: &Plan, record: &RunRecord) -> Result<(), SessionError> {
    let leader = NodeId::Leader;
    let Some(key) = omitted_key(record) else { return Ok(()) };
    let Some(explained) = session.explain(ProbeStep::Dump(leader)).await else { return Ok(()) };
    // An adapter's client uses the processes of the workload, whereas its session may have to start another.
    let read = session.client_read(leader, &key).await;
    let Some(found) = read.ok().flatten().filter(|found| is_planned(plan, &found.value)) else { return Ok(()) };
    // The write may have been applied after the final dump.
    if session.dump(leader).await?.store.contains_key(key.as_str()) {
        return Ok(());
    }
    let request = explained.request.clone();
    let omission = match record.settled.values().all(|dump| dump.store.is_empty()) {
        true => "no node's dump contains a value from this run",
        false => "the dump omits that key, although it must list all keys",
    };
    let reason = format!("a read of {key} returns {:?}, but {omission}: {}", found.value, describe(explained));
    Err(SessionError::new(leader, request, reason).lasting())
}

/// A written key that the leader's final dump lacks, preferably one with an acknowledged write.
fn omitted_key(record: &RunRecord) -> Option<Key> {
    let dump = record.settled.get(&NodeId::Leader)?;
    let omitted = record.writes.iter().filter(|row| !dump.store.contains_key(row.key.as_str()));
    omitted.max_by_key(|row| row.outcome == WriteOutcome::Ok).map(|row| row.key)
}

/// Describes a response and the result of each configured rule that was applied to it.
fn describe(explained: Explained) -> String {
    let outcome = match explained.result {
        // The error already quotes the rule and the response.
        Err(reason) => return reason,
        Ok(outcome) => outcome,
    };
    let mut parts: Vec<String> = explained.rules.iter().map(ToString::to_string).collect();
    if parts.is_empty() {
        parts.push(outcome);
    }
    format!("{}; the response was: {}", parts.join("; "), explained.answer)
}

/// Describes the result of a read for a system that cannot explain its requests.
async fn describe_read(session: &dyn Session, key: &str) -> String {
    match session.read(NodeId::Leader, key).await {
        Ok(Some(found)) => format!("the read returned {:?}", found.value),
        Ok(None) => "the read returned no value".to_owned(),
        Err(error) => error.reason,
    }
}

/// Whether every follower responds with a "not found" status for the whole of `limit`.
pub(super) async fn may_lack_endpoint(
    session: &dyn Session,
    followers: Followers,
    key: &str,
    limit: Duration,
    clock: &Clock,
) -> bool {
    let patience = Patience { goal: Goal::Any, limit, poll: PATH_POLL };
    let answers = until_shown(clock, NodeId::followers(followers), patience, |node| shows_endpoint(session, node, key));
    !answers.await.values().any(Shown::is_yes)
}

async fn shows_endpoint(session: &dyn Session, node: NodeId, key: &str) -> Shown {
    let response = session.explain(ProbeStep::Read(node, key)).await;
    response.is_none_or(|response| !response.is_absent_by_status()).into()
}

/// If no follower ever returned a value, marks their reads as failed and removes any dumps assembled from reads.
/// Returns the affected followers.
pub(super) fn discard_follower_results(
    reads: &mut [ReadRow],
    dumps: [&mut Snapshot; 2],
    dumps_use_reads: bool,
) -> Vec<NodeId> {
    let is_follower = |node: &NodeId| !node.is_leader();
    let has_follower_data =
        |dumps: &Snapshot| dumps.iter().any(|(node, dump)| is_follower(node) && !dump.store.is_empty());
    let found_value = reads.iter().any(|row| row.outcome == ReadOutcome::Found);
    if found_value || dumps_use_reads && dumps.iter().any(|dumps| has_follower_data(dumps)) {
        return Vec::new();
    }
    for row in reads.iter_mut().filter(|row| row.outcome == ReadOutcome::Absent) {
        row.outcome = ReadOutcome::Failed;
        row.error = Some(NO_ENDPOINT.to_owned());
    }
    let followers = dumps[1].keys().copied().filter(is_follower).collect();
    if dumps_use_reads {
        dumps.into_iter().for_each(|dumps| dumps.retain(|node, _| node.is_leader()));
    }
    followers
}

/// Marks the empty client reads from `followers` as failed, so that a missing endpoint is not reported as staleness.
pub(super) fn discard_client_reads(history: &mut [HistoryRow], followers: &[NodeId]) {
    let is_affected = |node: &str| node.parse().is_ok_and(|node| followers.contains(&node));
    for row in history.iter_mut().filter(|row| row.value.is_none() && row.nodes.split(' ').any(is_affected)) {
        (row.outcome, row.error) = (Outcome::Fail, Some(NO_ENDPOINT.to_owned()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::record::tests::OneStore;
    use labctl_core::data::{ReadPurpose, StoreDump};
    use labctl_core::model::{Micros, Role, TimeSpan, WriteId};

    /// Returns the error of the check, if any, and its duration.
    async fn outcome(session: &OneStore, acknowledged: Option<WriteId>) -> (Option<String>, u64) {
        let (clock, experiment) = (Clock::at_zero(), Experiment::default());
        let plan = Plan::new(&experiment.workload, experiment.seed, None);
        session.write(&plan.writes[3]).await;
        let (load, state) = watch::channel(LoadState { over: true, acknowledged, ..LoadState::default() });
        let read = read_back(session, &plan, &experiment, &clock, state).await;
        drop(load);
        (read.err().map(|error| error.to_string()), clock.now_us())
    }

    #[tokio::test(start_paused = true)]
    async fn visible_write_passes_immediately() {
        assert_eq!(outcome(&OneStore::default(), Some(WriteId::new(3))).await, (None, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn check_is_skipped_without_an_acknowledged_write() {
        assert_eq!(outcome(&OneStore { is_blind: true, ..OneStore::default() }, None).await, (None, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn invisible_write_fails_after_the_maximum_delay() {
        let (outcome, waited_us) =
            outcome(&OneStore { is_blind: true, ..OneStore::default() }, Some(WriteId::new(3))).await;
        let expected = "leader: read k3: \"v3\" was written to k3 and acknowledged, but no read returns that value: \
            the read returned no value";
        assert_eq!(outcome.as_deref(), Some(expected));
        assert_eq!(waited_us / 200_000, 15);
    }

    fn row(write: Option<u64>) -> ReadRow {
        ReadRow {
            read: 0,
            purpose: ReadPurpose::Probe,
            session: 0,
            node: NodeId::Follower(0),
            key: "k0".into(),
            start_us: Micros::ZERO,
            latency_us: TimeSpan::ZERO,
            outcome: if write.is_some() { ReadOutcome::Found } else { ReadOutcome::Absent },
            write: write.map(WriteId::new),
            version: None,
            error: None,
        }
    }

    fn dumps(follower_entries: &[(&str, &str)]) -> Snapshot {
        let dump = |node: NodeId, held: &[(&str, &str)]| {
            let store = held.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
            (node, StoreDump { node: node.to_string(), role: Role::Follower, store, versions: Default::default() })
        };
        [dump(NodeId::Leader, &[("k0", "v0")]), dump(NodeId::Follower(0), follower_entries)].into()
    }

    #[test]
    fn discards_results_of_followers_without_a_read_endpoint() {
        let (mut reads, mut first, mut last) = ([row(None)], dumps(&[]), dumps(&[]));
        assert_eq!(discard_follower_results(&mut reads, [&mut first, &mut last], true), [NodeId::Follower(0)]);
        assert_eq!((reads[0].outcome, reads[0].write), (ReadOutcome::Failed, None));
        assert_eq!((first.len(), last.len()), (1, 1), "the leader's dumps are kept");
        // A dump from a dedicated endpoint remains valid.
        let (mut first, mut last) = (dumps(&[]), dumps(&[("k0", "v0")]));
        assert_eq!(discard_follower_results(&mut [row(None)], [&mut first, &mut last], false), [NodeId::Follower(0)]);
        assert_eq!(last.len(), 2);
    }

    #[test]
    fn one_returned_value_confirms_the_endpoint() {
        let (mut first, mut last) = (dumps(&[]), dumps(&[]));
        assert!(discard_follower_results(&mut [row(None), row(Some(0))], [&mut first, &mut last], true).is_empty());
        let (mut first, mut last) = (dumps(&[]), dumps(&[("k0", "v0")]));
        assert!(discard_follower_results(&mut [row(None)], [&mut first, &mut last], true).is_empty());
        assert_eq!(last.len(), 2);
    }
}
