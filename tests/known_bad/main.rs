//! Leaders with one known mistake each are recognised: by the checks of `labctl conformance`, and by what a report says of measured
//! runs. In virtual time all of them, on real processes one.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

#[path = "../../node/examples/known-bad-node/mistakes.rs"]
mod mistakes;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicU64};

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, ready};
use labctl::clusters::{Cluster, ClusterSpec, ProcessCluster};
use labctl::config::{CheckName, Experiment, ExperimentName};
use labctl::conformance::{Bench, CHECKS, CheckVerdict, NodePower};
use labctl::data::{BackendFacts, Manifest, RunData, WriteRow};
use labctl::load::{NoFaults, Progress, RunRecord, await_ready, record};
use labctl::metrics::{Latency, LeaderDefect, LeaderEvidence, RunConsistency, diagnose};
use labctl::model::{Act, NodeId, Quorum, ReplicationOrder, uniform_ms};
use labctl::report::{Report, ReportedRuns, warnings};
use labctl::sim::{SimulatedNodes, simulate, simulate_altered};
use labctl::systems::System as _;
use labctl::systems::labnode::LabNode;
use labnode::clock::Clock;
use labnode::program::AlterLeader;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use self::mistakes::{MISTAKES, Mistake};

struct Unwatched;

impl Progress for Unwatched {
    fn write_done(&self, _: &WriteRow) {}
    fn settling(&self, _: u64) {}
}

/// The lab, three times as fast.
fn experiment() -> Experiment {
    let mut experiment = Experiment::default();
    experiment.network.delay = uniform_ms(0, 300).unwrap();
    experiment
}

fn name() -> ExperimentName {
    "quorum".parse().unwrap()
}

/// The node with the mistakes. Cargo builds it before it runs all tests, but not for this file alone.
fn known_bad_node() -> PathBuf {
    let path = Path::new(env!("CARGO_BIN_EXE_labctl")).with_file_name("examples").join("known-bad-node");
    if !path.is_file() {
        let built = Command::new(env!("CARGO"))
            .args(["build", "--quiet", "--package", "labnode", "--example", "known-bad-node"])
            .status();
        assert!(built.unwrap().success());
    }
    path
}

async fn on_processes(quorum: Quorum, program: &Path) -> (RunRecord, BackendFacts) {
    let experiment = experiment();
    let mut nodes = LabNode.nodes(&experiment, quorum);
    nodes.iter_mut().for_each(|node| drop(node.environment.insert("MISTAKE".to_owned(), "cancels-at-quorum".into())));
    let spec = ClusterSpec::new(&name(), &experiment, quorum, nodes, LabNode.dialer(), true);
    let mut cluster = ProcessCluster::new(spec, program, None);
    let (endpoints, mut cluster) =
        spawn_blocking(move || (cluster.up(&CancellationToken::new()).unwrap(), cluster)).await.unwrap();
    let clock = Clock::monotonic();
    let session = LabNode.connect(&endpoints, &experiment, quorum, clock).unwrap();
    await_ready(session.as_ref(), experiment.followers, &clock).await.unwrap();
    let recorded = record(session.as_ref(), &experiment, &NoFaults, &clock, &Unwatched).await.unwrap();
    let facts = cluster.facts();
    spawn_blocking(move || cluster.down()).await.unwrap().unwrap();
    (recorded, facts)
}

fn quorums() -> impl Iterator<Item = Quorum> {
    (1..=5).map(|quorum| Quorum::try_from(quorum).unwrap())
}

/// What the report says is wrong.
fn judged(runs: &[RunData]) -> (Vec<LeaderDefect>, Vec<String>) {
    let report = Report::of(ReportedRuns::new(runs, &[])).unwrap();
    (report.diagnoses.iter().map(|diagnosis| diagnosis.fault).collect(), warnings(&report))
}

/// Lets a check break nodes in virtual time.
struct Power<'a>(&'a SimulatedNodes);

impl NodePower for Power<'_> {
    fn apply(&self, node: NodeId, act: Act) -> BoxFuture<'_, Result<(), String>> {
        ready(self.0.apply(node, act).map_err(|error| error.to_string())).boxed()
    }
}

/// The rules that a leader breaks with this seed, in virtual time. Each check starts new nodes.
fn broken_rules(alter: AlterLeader, order: ReplicationOrder, seed: u64) -> Vec<CheckName> {
    let mut experiment = Experiment { followers: 3.try_into().unwrap(), seed, ..Experiment::default() };
    experiment.network.delay = uniform_ms(0, 200).unwrap();
    experiment.network.order = order;
    let fails = |check: &&labctl::conformance::Check| {
        let quorum = check.at.of(experiment.followers.get()).unwrap();
        let verdict = SimulatedNodes::ask(&name(), &experiment, quorum, alter, async |nodes| {
            let bench = Bench {
                session: nodes.session(),
                experiment: &experiment,
                quorum,
                power: &Power(nodes),
                clock: nodes.clock(),
                acks_unseen: false,
                seed,
                written: AtomicU64::new(0),
                has_shown: AtomicBool::new(false),
            };
            check.judge(&bench).await
        });
        matches!(verdict.unwrap(), CheckVerdict::Fails(_))
    };
    CHECKS.iter().filter(fails).map(|check| check.name).collect()
}

use CheckName as Rule;
use LeaderDefect as Defect;

/// The rules that each mistake breaks, and what a report of runs at W = 1 to 5 makes of it.
const FOUND: &[(&str, &[Rule], &[Defect])] = &[
    // A follower that does not answer holds up every write.
    ("waits-for-all", &[Rule::NotLate, Rule::SlowFollower, Rule::SpareFollower], &[Defect::WaitsForAll]),
    ("waits-for-none", &[Rule::NotEarly, Rule::NoQuorum, Rule::ImpossibleQuorum], &[Defect::WaitsForNone]),
    ("counts-itself", &[Rule::NotEarly, Rule::NoQuorum, Rule::ImpossibleQuorum], &[Defect::FewerThanW]),
    ("counts-twice", &[Rule::NotEarly, Rule::NoQuorum, Rule::ImpossibleQuorum], &[Defect::FewerThanW]),
    ("caps-w", &[Rule::ImpossibleQuorum], &[]),
    ("counts-failures", &[Rule::NoQuorum], &[]),
    // No write succeeds, so each rule that begins with one is broken.
    ("loses-answers", NO_WRITE, &[]),
    ("forgets-f2", &[Rule::Replication, Rule::OneKey, Rule::NotEarly], &[]),
    ("cancels-at-quorum", &[Rule::Replication, Rule::OneKey], &[Defect::CancelsAtQuorum]),
    // One that does not answer holds up those behind it.
    ("one-after-the-other", &[Rule::AtOnce, Rule::SlowFollower], &[]),
    ("one-write-at-a-time", &[Rule::SideBySide], &[]),
    ("one-delay-a-follower", &[Rule::AtOnce], &[]),
    (
        "cancels-and-counts-itself",
        &[Rule::Replication, Rule::OneKey, Rule::NotEarly, Rule::NoQuorum, Rule::ImpossibleQuorum],
        &[Defect::FewerThanW],
    ),
];

const NO_WRITE: &[Rule] = &[
    Rule::ReadAfterWrite,
    Rule::UnknownKey,
    Rule::Replication,
    Rule::NotLate,
    Rule::AtOnce,
    Rule::HangUp,
    Rule::Values,
    Rule::Keys,
    Rule::SideBySide,
    Rule::SlowFollower,
    Rule::SpareFollower,
    Rule::NotEarly,
    Rule::NoQuorum,
    Rule::OwnCopies,
];

/// What is wrong with a leader by its runs at W = 1 to 5.
fn diagnosed(alter: AlterLeader) -> Vec<LeaderDefect> {
    let evidence = quorums().map(|quorum| {
        let run = simulate_altered(&name(), &experiment(), quorum, &CancellationToken::new(), alter).unwrap();
        LeaderEvidence::of(&run, &Latency::of(&run), &RunConsistency::of(&run))
    });
    diagnose(&experiment(), &evidence.collect::<Vec<_>>()).iter().map(|diagnosis| diagnosis.fault).collect()
}

#[test]
fn each_mistake_breaks_its_own_rules_and_runs_tell_of_it() {
    let found = MISTAKES
        .iter()
        .map(|Mistake { name, alter }| (*name, broken_rules(*alter, ReplicationOrder::Version, 1), diagnosed(*alter)));
    let expected = FOUND.iter().map(|(name, rules, defects)| (*name, rules.to_vec(), defects.to_vec()));
    assert_eq!(found.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
}

#[test]
fn a_sound_leader_is_never_accused() {
    for seed in 0..200 {
        assert_eq!(broken_rules(|_, _, http| http, ReplicationOrder::Version, seed), [], "seed {seed}");
    }
    // By the lab's own order a follower keeps what came last, which is advice.
    assert_eq!(broken_rules(|_, _, http| http, ReplicationOrder::Arrival, 1), [CheckName::OneKey]);
    assert_eq!(diagnosed(|_, _, http| http), []);
}

#[test]
fn real_processes_show_it() {
    let node = known_bad_node();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let run = |quorum| {
        let (recorded, backend) = runtime.block_on(on_processes(quorum, &node));
        // All else that matters of a manifest is as in the simulation.
        let manifest = simulate(&name(), &experiment(), quorum, &CancellationToken::new()).unwrap().manifest;
        recorded.into_run(Manifest { backend, ..manifest }, BTreeMap::new())
    };
    let runs: Vec<RunData> = quorums().map(run).collect();
    let (faults, warnings) = judged(&runs);
    assert_eq!(faults, [LeaderDefect::CancelsAtQuorum]);
    assert!(warnings.iter().any(|warning| warning.contains("cancels replication")), "{warnings:?}");
}
