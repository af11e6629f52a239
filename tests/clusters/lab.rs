//! The five integration tests of the lab assignment, and one with a stopped follower.
//!
//! Each test starts its own cluster: in Docker if that works on this machine, and as local processes otherwise.

use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Once;

use labctl_clusters::{Cluster, ClusterSpec, ComposeCluster, Deployment, ProcessCluster};
use labctl_core::config::Experiment;
use labctl_core::data::WriteOutcome;
use labctl_core::model::{NodeAction, NodeId, ReplicationOrder, Version, WriteId, uniform_ms};
use labctl_network::clock::Clock;
use labctl_run::control::replicate_once;
use labctl_run::load::{NoFaults, Unwatched, await_ready, record};
use labctl_run::systems::labnode::{Client, LabNode, LabNodeClient, LabSession};
use labctl_run::systems::{PlannedWrite, System as _, WriteAnswer};
use labctl_test_support::{program, require};
use labnode::wire::Role;
use tokio::sync::OnceCell;
use tokio::task::block_in_place;
use tokio_util::sync::CancellationToken;

use crate::docker::engine::try_deployment;

/// A cluster of the lab whose delays are short enough for a test.
struct Lab {
    cluster: Box<dyn Cluster + Send>,
    client: LabNodeClient,
}

/// An experiment of five followers with delays of up to 50 ms, whose timeouts outlast a stall of the machine.
fn experiment() -> Experiment {
    let mut experiment = Experiment::default();
    experiment.network.delay = uniform_ms(0, 50).unwrap();
    experiment.network.replication_timeout_s = 10.0.try_into().unwrap();
    experiment.network.global_request_timeout_s = 20.0.try_into().unwrap();
    experiment
}

/// Prints where the tests run, unless that has been printed before. CI reads these lines.
fn announce(backend: &str, once: &Once) {
    // The test harness would capture `eprintln!`.
    once.call_once(|| writeln!(io::stderr(), "lab tests run on {backend}").unwrap());
}

/// The engine, if labnode replicates on it.
async fn working_deployment() -> Result<&'static Deployment, String> {
    static CONTROL: OnceCell<Result<(), String>> = OnceCell::const_new();
    if !cfg!(target_os = "linux") {
        return Err("building the node image from source takes minutes".to_owned());
    }
    let deployment = block_in_place(try_deployment).as_ref()?;
    let control =
        async || replicate_once(deployment, &CancellationToken::new()).await.map_err(|error| format!("{error:#}"));
    CONTROL.get_or_init(control).await.clone().map(|()| deployment)
}

impl Lab {
    /// Starts a cluster on Compose, or on local processes if the control fails, and waits until it is ready.
    async fn start(quorum: i64, experiment: &Experiment) -> Self {
        static ON_COMPOSE: Once = Once::new();
        static ON_PROCESSES: Once = Once::new();
        let quorum = quorum.try_into().unwrap();
        let nodes = LabNode.nodes(experiment, quorum);
        let spec = ClusterSpec::new(&"checks".parse().unwrap(), experiment, quorum, nodes, LabNode.dialer(), true);
        let mut cluster: Box<dyn Cluster + Send> = match working_deployment().await {
            Ok(deployment) => {
                announce("Docker Compose", &ON_COMPOSE);
                Box::new(ComposeCluster::new(deployment, spec))
            }
            Err(reason) => {
                announce(&format!("local processes ({reason})"), &ON_PROCESSES);
                Box::new(ProcessCluster::new(spec, Path::new(program::labctl()), None))
            }
        };
        let endpoints = block_in_place(|| cluster.up(&CancellationToken::new())).unwrap();
        let client = LabNodeClient::new(&endpoints, experiment.network.global_request_timeout_s.duration()).unwrap();
        let clock = Clock::monotonic();
        let session = LabSession::new(client.clone(), experiment, clock);
        await_ready(&session, experiment.followers, &clock).await.unwrap();
        Self { cluster, client }
    }

    async fn write(&self, id: u64) -> WriteAnswer {
        let write = PlannedWrite { id: WriteId::new(id), key: format!("k{id}").into(), value: format!("v{id}") };
        self.client.put(&write).await
    }

    /// Waits until no replication is in flight.
    async fn settle(&self) {
        while self.client.health(NodeId::Leader).await.unwrap().in_flight > 0 {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_becomes_healthy() {
    let lab = Lab::start(3, &experiment()).await;
    let leader = lab.client.health(NodeId::Leader).await.unwrap();
    assert_eq!((leader.role, leader.write_quorum, leader.followers.len()), (Role::Leader, 3, 5));
    for node in (0..5).map(NodeId::Follower) {
        let follower = lab.client.health(node).await.unwrap();
        assert_eq!((follower.role, follower.node), (Role::Follower, node.to_string()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_accepts_writes() {
    let lab = Lab::start(2, &experiment()).await;
    for id in 0..5 {
        let response = lab.write(id).await;
        assert_eq!((response.outcome, response.http_status, response.error), (WriteOutcome::Ok, Some(200), None));
        assert_eq!(response.version, Some(Version::new(id + 1)));
        assert!(response.acks >= Some(2), "{:?}", response.acks);
    }
    let store = lab.client.store(NodeId::Leader).await.unwrap();
    assert_eq!(store.store.len(), 5);
    assert_eq!((store.store["k3"].as_str(), store.versions["k3"]), ("v3", 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn followers_apply_replication() {
    let lab = Lab::start(1, &experiment()).await;
    assert_eq!(lab.write(7).await.outcome, WriteOutcome::Ok);
    lab.settle().await;
    for name in (0..5).map(NodeId::Follower) {
        let store = lab.client.store(name).await.unwrap();
        assert_eq!((store.store["k7"].as_str(), store.versions["k7"]), ("v7", 1), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn impossible_quorum_fails_the_write() {
    let lab = Lab::start(6, &experiment()).await;
    let response = lab.write(0).await;
    assert_eq!((response.outcome, response.http_status), (WriteOutcome::Failed, Some(503)));
    assert!(response.acks < Some(6), "{:?}", response.acks);
    assert!(response.error.unwrap().contains("quorum"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs docker"]
async fn stopped_follower_fails_w5_but_not_w4() {
    require::docker();
    for (quorum, expected) in [(5, WriteOutcome::Failed), (4, WriteOutcome::Ok)] {
        let mut lab = Lab::start(quorum, &experiment()).await;
        assert_eq!(lab.write(0).await.outcome, WriteOutcome::Ok);
        block_in_place(|| lab.cluster.inject(NodeId::Follower(2), &[NodeAction::Stop], &CancellationToken::new()))
            .unwrap();
        let response = lab.write(1).await;
        assert_eq!(response.outcome, expected, "W = {quorum}: {response:?}");
        // The write fails as soon as the quorum is unreachable, possibly before the other four followers respond.
        assert!(response.acks <= Some(4), "W = {quorum}: {response:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn followers_match_the_leader_after_many_writes() {
    let mut experiment = experiment();
    experiment.network.order = ReplicationOrder::Version;
    let lab = Lab::start(1, &experiment).await;
    let clock = Clock::monotonic();
    let recorded =
        record(&LabSession::new(lab.client.clone(), &experiment, clock), &experiment, &NoFaults, &clock, &Unwatched)
            .await
            .unwrap();
    assert!(recorded.is_settled);
    assert_eq!(recorded.writes.iter().filter(|write| write.outcome == WriteOutcome::Ok).count(), 100);
    assert_eq!(recorded.replication.len(), 500);
    assert_eq!(recorded.settled.len(), 6);
    let leader = &recorded.settled[&NodeId::Leader];
    assert_eq!(leader.store.len(), 10);
    assert!(recorded.settled.values().all(|node| node.store == leader.store && node.versions == leader.versions));
}
