//! The verdicts of `replication` on scripted nodes, in virtual time.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::FutureExt as _;
use futures_util::future::pending;
use labctl_core::config::{Config, Experiment, SystemConfig};
use labctl_core::model::{Endpoints, Followers, NodeAction, NodeId, Quorum, StoreDump, WriteOutcome};
use labctl_run::systems::{
    Clock, Found, KINDS, PendingCopies, PlannedWrite, Session, SessionError, SettleLimits, WriteAnswer,
};

use super::batch::concurrent_writes;
use super::leader::WRITES;
use super::replication::sequential_writes;
use crate::finding::Finding;
use crate::test_cluster::{NodeControl, TestCluster};

const INCONCLUSIVE: &str = "inconclusive";
const NEVER: Duration = Duration::from_hours(1);

#[derive(Clone, Copy)]
enum Request {
    Succeeds,
    Fails,
    Hangs,
}

/// The behaviour of a leader and two followers. All fields but the first apply only to the batch.
#[derive(Clone, Copy)]
struct Script {
    sequential_latency: Duration,
    /// The fate of each write, by its position in the batch.
    write: fn(usize) -> Request,
    /// The fate of each read, by the node and the position of the write.
    read: fn(NodeId, usize) -> Request,
    /// The time that a write takes to reach f2, by its position. It reaches f1 at once.
    lag: fn(usize) -> Duration,
}

const SOUND: Script = Script {
    sequential_latency: Duration::ZERO,
    write: |_| Request::Succeeds,
    read: |_, _| Request::Succeeds,
    lag: |_| Duration::ZERO,
};

/// Loses the writes at positions 3 and 7.
const LOSSY: Script = Script { lag: |position| if position % 4 == 3 { NEVER } else { Duration::ZERO }, ..SOUND };

#[derive(Clone)]
struct Received {
    value: String,
    position_in_batch: Option<usize>,
    at_us: u64,
}

struct Nodes {
    script: Script,
    clock: Clock,
    received: Mutex<BTreeMap<String, Received>>,
}

#[async_trait]
impl Session for Nodes {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        let position_in_batch = self.received.lock().unwrap().len().checked_sub(WRITES);
        let entry = Received { value: write.value.clone(), position_in_batch, at_us: self.clock.now_us() };
        let is_new = self.received.lock().unwrap().insert(write.key.to_string(), entry).is_none();
        assert!(is_new, "{} is overwritten", write.key);
        match position_in_batch.map(self.script.write) {
            None => self.clock.sleep(self.script.sequential_latency).map(|()| WriteAnswer::ok()).await,
            Some(Request::Succeeds) => WriteAnswer::ok(),
            Some(Request::Fails) => WriteAnswer { outcome: WriteOutcome::Failed, ..WriteAnswer::ok() },
            Some(Request::Hangs) => pending().await,
        }
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let received = self.received.lock().unwrap()[key].clone();
        let found = Some(Found { value: received.value.clone(), version: None });
        let Some(position) = received.position_in_batch else { return Ok(found) };
        let age = Duration::from_micros(self.clock.now_us() - received.at_us);
        let is_missing = node == NodeId::Follower(1) && age < (self.script.lag)(position);
        match (self.script.read)(node, position) {
            Request::Succeeds => Ok(if is_missing { None } else { found }),
            Request::Fails => Err(SessionError::new(node, "read", "status 500")),
            Request::Hangs => pending().await,
        }
    }

    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        Err(SessionError::new(node, "dump", "status 500"))
    }

    async fn ready(&self, _: NodeId) -> Result<(), SessionError> {
        pending().await
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        pending().await
    }

    fn settle_limits(&self) -> SettleLimits {
        SettleLimits { step: Duration::ZERO, notice: None }
    }

    fn redirect(&self, _: &Endpoints) {}
}

#[async_trait]
impl NodeControl for Nodes {
    async fn apply(&self, _: NodeId, _: NodeAction) -> Result<(), String> {
        pending().await
    }
}

/// The observation if the check fails, the number of writes, and the duration in whole seconds.
fn run(script: Script) -> (Option<String>, usize, u64) {
    run_on(SystemConfig::default(), script)
}

fn run_on(system: SystemConfig, script: Script) -> (Option<String>, usize, u64) {
    let check = async |clock| {
        let nodes = Nodes { script, clock, received: Mutex::default() };
        let experiment = Experiment { system, followers: Followers::constant(2), ..Experiment::default() };
        let cluster = TestCluster::new(&nodes, &experiment, Quorum::constant(1), &nodes, clock);
        sequential_writes(&cluster).await.unwrap();
        let failure = concurrent_writes(&cluster, &mut false).await.err().map(|finding| match finding {
            Finding::NotJudged(_) => INCONCLUSIVE.to_owned(),
            finding => finding.observation().to_owned(),
        });
        (failure, nodes.received.lock().unwrap().len(), cluster.now().as_secs())
    };
    Clock::simulate(check).unwrap()
}

fn lost_on_f2(count: usize) -> Option<String> {
    Some(format!("successful writes that were still missing after 45 s: {count} on f2"))
}

#[test]
fn an_acknowledged_concurrent_write_must_arrive_within_45_s() {
    assert_eq!(run(SOUND), (None, 22, 0));
    assert_eq!(run(Script { lag: |_| Duration::from_secs(44), ..SOUND }), (None, 22, 44));
    assert_eq!(run(LOSSY), (lost_on_f2(2), 22, 45));
}

#[test]
fn a_follower_that_is_still_gaining_writes_has_lost_nothing() {
    let backoff = |position| Duration::from_secs((1_u64 << position) - 1);
    assert_eq!(run(Script { lag: backoff, ..SOUND }), (None, 22, 80));
    let some_fail = |position| if (4..=6).contains(&position) { Request::Fails } else { Request::Succeeds };
    assert_eq!(run(Script { lag: backoff, write: some_fail, ..SOUND }), (None, 22, 80));
    let slow_and_lossy = |position| if position == 3 { NEVER } else { Duration::from_secs(3 * position as u64) };
    assert_eq!(run(Script { lag: slow_and_lossy, ..SOUND }), (lost_on_f2(1), 22, 72));
}

#[test]
fn a_failed_or_unanswered_write_need_not_arrive() {
    let fails = |position| if position % 4 == 3 { Request::Fails } else { Request::Succeeds };
    assert_eq!(run(Script { write: fails, ..LOSSY }), (None, 22, 0));
    assert_eq!(run(Script { write: |_| Request::Hangs, ..LOSSY }), (None, 22, 30));
    let one_hangs = |position| if position == 3 { Request::Hangs } else { Request::Succeeds };
    assert_eq!(run(Script { write: one_hangs, ..LOSSY }), (lost_on_f2(1), 22, 75));
}

#[test]
fn only_a_successful_read_shows_a_loss() {
    assert_eq!(run(Script { read: |_, _| Request::Fails, ..LOSSY }), (Some(INCONCLUSIVE.into()), 22, 80));
    assert_eq!(run(Script { read: |_, _| Request::Hangs, ..LOSSY }), (Some(INCONCLUSIVE.into()), 22, 94));
    let others_hang =
        |node, position| if node == NodeId::Follower(1) && position < 5 { Request::Succeeds } else { Request::Hangs };
    assert_eq!(run(Script { read: others_hang, ..LOSSY }), (lost_on_f2(1), 22, 94));
}

#[test]
fn the_nodes_serve_further_checks_only_after_a_complete_batch() {
    let is_spent = |script| {
        let check = async |clock| {
            let nodes = Nodes { script, clock, received: Mutex::default() };
            let experiment = Experiment { followers: Followers::constant(2), ..Experiment::default() };
            let cluster = TestCluster::new(&nodes, &experiment, Quorum::constant(1), &nodes, clock);
            let mut is_spent = false;
            sequential_writes(&cluster).await.unwrap();
            concurrent_writes(&cluster, &mut is_spent).await.unwrap();
            is_spent
        };
        Clock::simulate(check).unwrap()
    };
    assert!(!is_spent(SOUND));
    assert!(is_spent(Script { lag: |position| Duration::from_secs((1 << position) - 1), ..SOUND }));
    assert!(is_spent(Script {
        write: |position| if position == 3 { Request::Hangs } else { Request::Succeeds },
        ..SOUND
    }));
}

#[test]
fn a_very_slow_leader_receives_the_batch_too() {
    assert_eq!(run(Script { sequential_latency: Duration::from_secs(2), ..LOSSY }), (lost_on_f2(2), 22, 69));
}

#[test]
fn nodes_that_labctl_did_not_start_receive_no_batch() {
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/adapter/experiments.toml");
    let (_, experiment) = Config::read(&example, &KINDS).unwrap().experiments.into_iter().next().unwrap();
    assert_eq!(run_on(experiment.system, LOSSY), (None, 12, 0));
}
