//! The state of PostgreSQL between the warm-up and the first write.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use labctl_clusters::{Cluster as _, ClusterSpec, ProcessCluster};
use labctl_core::config;
use labctl_core::model::{NodeAction, NodeId, Quorum};
use labctl_network::clock::Clock;
use labctl_run::load::await_ready;
use labctl_run::systems::{KINDS, system_of};
use labctl_test_support::{program, require};
use tokio::task::block_in_place;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

const CONFIG: &str = r#"
default = "postgres"
[experiment.postgres]
system = "postgres"
followers = 1
quorums = [1]
network.delay = { kind = "constant", ms = 300 }
"#;

fn query(address: &str, sql: &str) -> String {
    let mut psql = Command::new(require::postgres().join("psql"));
    let output = psql.args(["-XAt", "-c", sql, &format!("postgresql://labctl@{address}/postgres")]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs postgres"]
async fn every_connection_commits_without_a_quorum_and_leaves_no_row() {
    require::postgres();
    let (name, experiment) =
        config::parse(CONFIG, &|_| Ok(Vec::new()), &KINDS).unwrap().experiments.pop_first().unwrap();
    let (system, impossible) = (system_of(&experiment).unwrap(), Quorum::constant(2));
    let nodes = system.nodes(&experiment, impossible);
    let spec = ClusterSpec::new(&name, &experiment, impossible, nodes, system.dialer(), false);
    let mut cluster = ProcessCluster::new(spec, Path::new(program::labctl()), None);
    let (cancel, clock) = (CancellationToken::new(), Clock::monotonic());
    let endpoints = block_in_place(|| cluster.up(&cancel)).unwrap();
    let session = system.connect(&endpoints, &experiment, impossible, clock).unwrap();
    await_ready(session.as_ref(), experiment.followers, &clock).await.unwrap();

    session.warm_up(5).await.unwrap();
    // The table has a page only if a row was inserted.
    for address in [&endpoints.followers[0], &endpoints.leader] {
        assert_eq!(query(address, "SELECT count(*), pg_relation_size('store') > 0 FROM store"), "0|t");
    }
    let committed = "SELECT count(*) FROM pg_stat_activity \
        WHERE application_name = 'labctl-writer' AND state = 'idle' AND query LIKE '%COMMIT'";
    assert_eq!(query(&endpoints.leader, committed), "5");

    // This standby keeps replying without catching up, so only the time limit can end the wait. The session is new,
    // because the first one would reuse a WAL position that the standby already has.
    block_in_place(|| cluster.inject(NodeId::Follower(0), &[NodeAction::Slow { added_ms: 600_000 }], &cancel)).unwrap();
    let second = system.connect(&endpoints, &experiment, impossible, clock).unwrap();
    let started = Instant::now();
    timeout(Duration::from_secs(30), second.warm_up(2)).await.unwrap().unwrap();
    assert!(started.elapsed() >= Duration::from_secs(3), "{:?}", started.elapsed());
    assert_eq!(query(&endpoints.leader, committed), "7");
    block_in_place(|| cluster.down()).unwrap();
}
