//! Faulty leaders are detected both by the conformance checks and by the report's diagnosis.
//!
//! All of them run in virtual time. One also runs on real processes.

mod designs;
#[path = "../../node/examples/known-bad-node/mistakes.rs"]
mod mistakes;
#[path = "../../node/examples/known-bad-node/parts.rs"]
mod parts;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use labctl_clusters::{Cluster, ClusterSpec, ProcessCluster};
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::{BackendFacts, Manifest, RunData};
use labctl_core::model::{Quorum, ReplicationOrder, uniform_ms};
use labctl_grading::{CHECKS, Check, CheckVerdict, TestCluster};
use labctl_metrics::{
    AnalyzedRuns, ExperimentAnalysis, Latency, LeaderDefect, LeaderEvidence, ReplicationHistory, RunAnalysis, diagnose,
};
use labctl_network::clock::Clock;
use labctl_report::warnings;
use labctl_run::load::{NoFaults, RunRecord, Unwatched, await_ready, record};
use labctl_run::sim::{SimSpec, SimulatedNodes, simulate};
use labctl_run::systems::System as _;
use labctl_run::systems::labnode::LabNode;
use labnode::program::AlterLeader;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use self::designs::DESIGNS;
use self::mistakes::{MISTAKES, Mistake};

/// The lab's experiment with shorter delays.
fn experiment() -> Experiment {
    let mut experiment = Experiment::default();
    experiment.network.delay = uniform_ms(0, 300).unwrap();
    experiment
}

fn name() -> ExperimentName {
    "quorum".parse().unwrap()
}

/// The faulty node. `cargo test --workspace` builds it, but `cargo test --test known_bad` does not.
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

/// The report's diagnoses and warnings.
fn report_findings(runs: &[RunData]) -> (Vec<LeaderDefect>, Vec<String>) {
    // The loader would refuse real runs with the manifest of a simulation.
    let runs = runs.iter().map(RunAnalysis::for_report).collect();
    let report = ExperimentAnalysis::new(AnalyzedRuns { runs, ..AnalyzedRuns::default() }).unwrap();
    (report.diagnoses.iter().map(|diagnosis| diagnosis.fault).collect(), warnings(&report))
}

/// Each check that a leader fails, with the lowest W at which it does. Every attempt gets new simulated nodes.
fn failures(alter: AlterLeader, order: ReplicationOrder, seed: u64) -> String {
    let fails = |check: &Check, quorum: Quorum| {
        let mut experiment = check.experiment_at(quorum, Experiment { seed, ..Experiment::default() }).unwrap();
        experiment.network.order = order;
        let mut spec = SimSpec::new(&name(), &experiment, quorum);
        spec.alter = alter;
        let verdict = SimulatedNodes::ask(&spec, async |nodes| {
            check.judge(&TestCluster::new(nodes.session(), &experiment, quorum, nodes, nodes.clock())).await
        });
        let verdict = verdict.unwrap();
        assert!(!matches!(verdict, CheckVerdict::NotJudged { .. }), "{verdict:?}");
        matches!(verdict, CheckVerdict::Fails(_))
    };
    let first_failure = |check: &Check| {
        let quorum = check.quorums(5).into_iter().find(|quorum| fails(check, *quorum))?;
        Some(format!("{}@{quorum}", check.name))
    };
    CHECKS.iter().filter_map(first_failure).collect::<Vec<_>>().join(" ")
}

/// The defects that the report diagnoses from runs at W = 1 to 5.
fn diagnosed(alter: AlterLeader) -> Vec<LeaderDefect> {
    let evidence = quorums().map(|quorum| {
        let mut spec = SimSpec::new(&name(), &experiment(), quorum);
        spec.alter = alter;
        let run = spec.simulate(&Unwatched, &CancellationToken::new()).unwrap();
        LeaderEvidence::of(&ReplicationHistory::of(&run), &Latency::of(&run))
    });
    diagnose(&experiment(), &evidence.collect::<Vec<_>>()).iter().map(|diagnosis| diagnosis.fault).collect()
}

#[test]
#[ignore = "slow"]
fn each_mistake_fails_the_expected_checks() {
    let row =
        |Mistake { name, alter }: &Mistake| format!("{name}: {}\n", failures(*alter, ReplicationOrder::Version, 1));
    insta::assert_snapshot!("matrix", MISTAKES.iter().map(row).collect::<String>());
}

#[test]
#[ignore = "slow"]
fn the_report_diagnoses_mistakes_that_show_in_measurements() {
    // The diagnosis looks for patterns across all W, so mistakes at particular values are left to the checks.
    for Mistake { name, alter } in MISTAKES.iter().take_while(|mistake| mistake.name != "one-or-all") {
        let expected = match *name {
            "waits-for-all" => Some(LeaderDefect::WaitsForAll),
            "waits-for-none" => Some(LeaderDefect::WaitsForNone),
            "counts-itself" | "counts-twice" | "cancels-and-counts-itself" => Some(LeaderDefect::FewerThanW),
            "cancels-at-quorum" => Some(LeaderDefect::CancelsAtQuorum),
            _ => None,
        };
        assert_eq!(diagnosed(*alter), expected.as_slice(), "{name}");
    }
}

fn assert_a_correct_leader_passes(seeds: Range<u64>) {
    for seed in seeds {
        assert_eq!(failures(|_, _, http| http, ReplicationOrder::Version, seed), "", "seed {seed}");
    }
}

#[test]
#[ignore = "slow: grades a leader 66 times"]
fn a_correct_leader_passes_with_more_seeds() {
    assert_a_correct_leader_passes(4..70);
}

#[test]
fn a_correct_leader_always_passes() {
    assert_a_correct_leader_passes(0..4);
    // The lab lets followers apply writes in arrival order, which fails only an advisory check.
    assert_eq!(failures(|_, _, http| http, ReplicationOrder::Arrival, 1), "one-key@1");
    assert_eq!(diagnosed(|_, _, http| http), []);
}

#[test]
fn other_correct_designs_pass() {
    for (name, alter) in DESIGNS {
        for seed in 0..3 {
            assert_eq!(failures(alter, ReplicationOrder::Version, seed), "", "{name}, seed {seed}");
        }
    }
}

#[test]
fn a_momentary_match_does_not_pass_one_key() {
    // The last follower receives a burst in reverse order, so it holds the newest value for 100 ms.
    let reverses: AlterLeader = |config, clock, http| {
        parts::delayed(config, clock, http, |_, request| {
            let position = request.version() % 8;
            Duration::from_millis(if request.follower == 4 { 900 - 100 * position } else { position })
        })
    };
    assert!(failures(reverses, ReplicationOrder::Arrival, 1).contains("one-key"));
    assert!(!failures(reverses, ReplicationOrder::Version, 1).contains("one-key"));
}

#[test]
fn a_slow_but_correct_leader_passes() {
    let slow: AlterLeader = |config, _, http| {
        config.links.iter_mut().for_each(|link| link.ack = Some(uniform_ms(900, 900).unwrap()));
        http
    };
    assert_eq!(failures(slow, ReplicationOrder::Version, 1), "");
}

#[test]
#[ignore = "needs the known-bad-node example"]
fn cancelled_replication_is_diagnosed_on_real_processes() {
    let node = known_bad_node();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let run = |quorum| {
        let (recorded, backend) = runtime.block_on(on_processes(quorum, &node));
        // The rest of the manifest is the same as for a simulated run.
        let manifest = simulate(&name(), &experiment(), quorum, &CancellationToken::new()).unwrap().manifest;
        recorded.into_run(Manifest { backend, ..manifest }, BTreeMap::new())
    };
    let runs: Vec<RunData> = quorums().map(run).collect();
    let (faults, warnings) = report_findings(&runs);
    assert_eq!(faults, [LeaderDefect::CancelsAtQuorum]);
    assert!(warnings.iter().any(|warning| warning.contains("cancels replication")), "{warnings:?}");
}
