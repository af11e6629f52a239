//! Unusual working directories on a real engine.

use labctl_clusters::{Cluster, ClusterSpec, ComposeCluster, Deployment};
use labctl_core::config::Experiment;
use labctl_run::systems::System as _;
use labctl_run::systems::labnode::LabNode;
use tokio_util::sync::CancellationToken;

use super::engine::deployment;

#[test]
#[ignore = "needs docker"]
fn working_directory_may_contain_a_dollar_sign() {
    let deployment = deployment();
    let (experiment, quorum) = (Experiment::default(), 1.try_into().unwrap());
    let nodes = LabNode.nodes(&experiment, quorum);
    let spec = ClusterSpec::new(&"paths".parse().unwrap(), &experiment, quorum, nodes, LabNode.dialer(), true);
    let folder = "/a $b ${c} 'd'".into();
    let mut cluster = ComposeCluster::new(&Deployment { folder, ..deployment.clone() }, spec);
    assert_eq!(cluster.up(&CancellationToken::new()).unwrap().followers.len(), 5);
    cluster.down().unwrap();
}
