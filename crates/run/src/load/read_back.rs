//! Whether reads show what was written.
//!
//! A mapping whose `value` finds nothing in an answer makes every follower look as if it had nothing, so the first write that was
//! acknowledged is read back, once. And a node says 404 of a path that it lacks as of a key that it lacks, so a run in which no
//! follower ever shows any key does not tell whether they have anything.

use std::time::Duration;

use tokio::sync::watch;

use super::faults::LoadState;
use super::plan::Plan;
use crate::systems::{Clock, Explained, PlannedWrite, ProbeStep, Session, SessionError};
use labctl_core::config::Experiment;
use labctl_core::data::{ReadOutcome, ReadRow, Snapshot};
use labctl_core::model::{Capabilities, Followers, Key, NodeId};

/// How much longer than the longest delay a write may stay unseen.
const MARGIN: Duration = Duration::from_secs(2);
/// How often the nodes are asked meanwhile.
const POLL: Duration = Duration::from_millis(20);
/// How often followers are asked that may have no path for reads.
const PATH_POLL: Duration = Duration::from_millis(200);

/// Whether a run that makes reads has to try what they give: not of a system that tells by a trace what it holds, of a log,
/// which has no keys, or where the experiment breaks the leader.
pub(super) fn applies(capabilities: &Capabilities, experiment: &Experiment) -> bool {
    let is_sound = experiment.faults.iter().all(|fault| !fault.node.is_leader());
    !capabilities.trace && !capabilities.append_log && is_sound
}

/// Waits for the first acknowledged write of the load, and reads its key until a node shows a value of the plan. The leader is
/// asked first, and usually shows one at once. Returns the key; `None` if nothing was acknowledged. An error when no node shows
/// one in time: with the leader's last answer, and what was made of it.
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
    let limit = limit(experiment);
    for _ in 0..limit.as_millis().div_ceil(POLL.as_millis()) {
        for node in NodeId::all(experiment.followers) {
            if session.read(node, &write.key).await.is_ok_and(|found| found.is_some_and(|f| is_planned(plan, &f.value)))
            {
                return Ok(Some(write.key));
            }
        }
        clock.sleep(POLL).await;
    }
    Err(unseen(session, write).await)
}

pub(super) fn limit(experiment: &Experiment) -> Duration {
    experiment.network.longest_delay(experiment.followers.get()) + MARGIN
}

fn is_planned(plan: &Plan, value: &str) -> bool {
    plan.write_of(value).is_some()
}

/// Why a write was not seen, by one more answer of the leader.
async fn unseen(session: &dyn Session, write: &PlannedWrite) -> SessionError {
    let (leader, key) = (NodeId::Leader, write.key.as_str());
    let (question, why) = match session.explain(ProbeStep::Read(leader, key)).await {
        Some(explained) => (explained.request.clone(), in_words(explained)),
        None => (format!("read {key}"), what_came(session, key).await),
    };
    let reason = format!("{:?} was written to {key} and acknowledged, and no read shows it: {why}", write.value);
    SessionError::new(leader, question, reason).lasting()
}

/// An answer, and what each rule made of it.
fn in_words(explained: Explained) -> String {
    let told = match explained.result {
        // It quotes rule and answer.
        Err(reason) => return reason,
        Ok(told) => told,
    };
    let mut parts: Vec<String> = explained.rules.iter().map(ToString::to_string).collect();
    if parts.is_empty() {
        parts.push(told);
    }
    format!("{}; the answer was: {}", parts.join("; "), explained.answer)
}

/// The answer of a system that does not take its requests apart.
async fn what_came(session: &dyn Session, key: &str) -> String {
    match session.read(NodeId::Leader, key).await {
        Ok(Some(found)) => format!("it gives {:?}", found.value),
        Ok(None) => "it gives nothing".to_owned(),
        Err(error) => error.reason,
    }
}

/// Whether all followers say for so long that they do not have a key, by a status that says the same of a path.
pub(super) async fn may_lack_path(
    session: &dyn Session,
    followers: Followers,
    key: &str,
    limit: Duration,
    clock: &Clock,
) -> bool {
    for _ in 0..limit.as_millis().div_ceil(PATH_POLL.as_millis()) {
        for follower in NodeId::followers(followers) {
            let answer = session.explain(ProbeStep::Read(follower, key)).await;
            if !answer.is_some_and(|answer| answer.is_absent_by_status()) {
                return false;
            }
        }
        clock.sleep(PATH_POLL).await;
    }
    true
}

/// Takes back what followers said of keys, if it is always that they have none: reads, and dumps, if those were made of reads.
/// Returns the followers of which nothing is known then.
pub(super) fn take_back(reads: &mut [ReadRow], dumps: [&mut Snapshot; 2], are_dumps_of_reads: bool) -> Vec<NodeId> {
    let is_follower = |node: &NodeId| !node.is_leader();
    let is_shown = |dumps: &Snapshot| dumps.iter().any(|(node, dump)| is_follower(node) && !dump.store.is_empty());
    let has_shown = reads.iter().any(|row| row.outcome == ReadOutcome::Found);
    if has_shown || are_dumps_of_reads && dumps.iter().any(|dumps| is_shown(dumps)) {
        return Vec::new();
    }
    for row in reads.iter_mut().filter(|row| row.outcome == ReadOutcome::Absent) {
        row.outcome = ReadOutcome::Failed;
        row.error = Some("no follower ever showed any key: they may have no such path".to_owned());
    }
    let followers = dumps[1].keys().copied().filter(is_follower).collect();
    if are_dumps_of_reads {
        dumps.into_iter().for_each(|dumps| dumps.retain(|node, _| node.is_leader()));
    }
    followers
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::record::tests::OneStore;
    use labctl_core::data::{ReadPurpose, StoreDump};
    use labctl_core::model::{Micros, Role, TimeSpan, WriteId};

    /// What reading back comes to where a write is acknowledged, and how long it takes.
    async fn told(session: &OneStore, acknowledged: Option<WriteId>) -> (Option<String>, u64) {
        let (clock, experiment) = (Clock::at_zero(), Experiment::default());
        let plan = Plan::new(&experiment.workload, experiment.seed);
        session.write(&plan.writes[3]).await;
        let (load, state) = watch::channel(LoadState { over: true, acknowledged, ..LoadState::default() });
        let read = read_back(session, &plan, &experiment, &clock, state).await;
        drop(load);
        (read.err().map(|error| error.to_string()), clock.now_us())
    }

    #[tokio::test(start_paused = true)]
    async fn a_write_that_a_read_shows_takes_one_read() {
        assert_eq!(told(&OneStore::default(), Some(WriteId::new(3))).await, (None, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_load_of_which_nothing_was_acknowledged_has_nothing_to_read_back() {
        assert_eq!(told(&OneStore { is_blind: true, ..OneStore::default() }, None).await, (None, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_write_that_no_read_shows_is_told_once_a_copy_had_the_time_to_arrive() {
        let (told, waited_us) = told(&OneStore { is_blind: true, ..OneStore::default() }, Some(WriteId::new(3))).await;
        let expected =
            "leader: read k3: \"v3\" was written to k3 and acknowledged, and no read shows it: it gives nothing";
        assert_eq!(told.as_deref(), Some(expected));
        assert_eq!(waited_us, 3_000_000);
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

    fn dumps(of_follower: &[(&str, &str)]) -> Snapshot {
        let dump = |node: NodeId, held: &[(&str, &str)]| {
            let store = held.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
            (node, StoreDump { node: node.to_string(), role: Role::Follower, store, versions: Default::default() })
        };
        [dump(NodeId::Leader, &[("k0", "v0")]), dump(NodeId::Follower(0), of_follower)].into()
    }

    #[test]
    fn what_followers_without_a_path_said_is_no_evidence() {
        let (mut reads, mut first, mut last) = ([row(None)], dumps(&[]), dumps(&[]));
        assert_eq!(take_back(&mut reads, [&mut first, &mut last], true), [NodeId::Follower(0)]);
        assert_eq!((reads[0].outcome, reads[0].write), (ReadOutcome::Failed, None));
        assert_eq!((first.len(), last.len()), (1, 1), "the leader's stay");
        // A dump by a request of its own says what is there.
        let (mut first, mut last) = (dumps(&[]), dumps(&[("k0", "v0")]));
        assert_eq!(take_back(&mut [row(None)], [&mut first, &mut last], false), [NodeId::Follower(0)]);
        assert_eq!(last.len(), 2);
    }

    #[test]
    fn one_key_that_was_shown_proves_the_path() {
        let (mut first, mut last) = (dumps(&[]), dumps(&[]));
        assert!(take_back(&mut [row(None), row(Some(0))], [&mut first, &mut last], true).is_empty());
        let (mut first, mut last) = (dumps(&[]), dumps(&[("k0", "v0")]));
        assert!(take_back(&mut [row(None)], [&mut first, &mut last], true).is_empty());
        assert_eq!(last.len(), 2);
    }
}
