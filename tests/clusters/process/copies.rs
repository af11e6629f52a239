//! Nodes that run in their own copies of a directory.

use std::fs;
use std::path::Path;

use labctl_clusters::Cluster;
use labctl_core::model::{NodeAction, NodeId, NodeSpec};
use tokio_util::sync::CancellationToken;

use super::nodes::{F1, LEADER, Scripts, cluster};

/// A node that appends its name to a file in its working directory, and logs that file and the directory.
fn appending(scripts: &Scripts, node: NodeId, project: &Path) -> NodeSpec {
    let mut spec = scripts.listening(node, &format!("printf {node}, >>store; echo \"store=$(cat store);\"; pwd"));
    spec.start_in = Some(project.to_owned());
    spec.lifecycle.copied_folder = Some(project.to_owned());
    spec
}

#[test]
fn a_copy_belongs_to_one_node_of_one_cluster_and_survives_a_restart() {
    let (scripts, project, cancel) = (Scripts::new(), tempfile::tempdir().unwrap(), CancellationToken::new());
    fs::write(project.path().join("store"), "mine,").unwrap();
    for _ in 0..2 {
        let mut cluster = cluster([F1, LEADER].map(|node| appending(&scripts, node, project.path())).to_vec(), true);
        cluster.up(&cancel).unwrap();
        cluster.inject(LEADER, &[NodeAction::Kill, NodeAction::Start], &cancel).unwrap();
        super::wait_for_log(&mut cluster, "leader", "store=mine,leader,leader,;");
        let log = super::wait_for_log(&mut cluster, "f1", "store=mine,f1,;\n/");
        let copy = Path::new(log.lines().nth(1).unwrap());
        assert!(copy.exists());
        cluster.down().unwrap();
        assert!(!copy.exists());
    }
    assert_eq!(fs::read_to_string(project.path().join("store")).unwrap(), "mine,");
}
