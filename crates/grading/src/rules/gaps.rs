//! A follower of a log may store a message, but hide it until every earlier message has arrived. Reads then miss a write
//! that the leader was right to acknowledge.

use futures_util::future::join_all;
use labctl_core::model::{NodeId, StoreDump};

use crate::test_cluster::TestCluster;

/// Whether the nodes' lists agree at every position that both have. Followers that append messages in order of arrival
/// disagree, and have no gap that could hide a message. A dump that fails is no evidence of a fault, but the mapping
/// must provide two lists to compare.
pub(super) async fn lists_agree(cluster: &TestCluster<'_>) -> bool {
    if NodeId::all(cluster.experiment.followers).filter(|node| cluster.session.can_dump(*node)).count() < 2 {
        return false;
    }
    let mut dumps = join_all(cluster.followers().into_iter().map(|node| cluster.session.dump(node))).await;
    // The leader is read last, so that its list covers the followers' positions.
    dumps.push(cluster.session.dump(NodeId::Leader).await);
    let lists: Vec<StoreDump> = dumps.into_iter().flatten().collect();
    lists.iter().all(|a| lists.iter().all(|b| agree(a, b)))
}

fn agree(a: &StoreDump, b: &StoreDump) -> bool {
    a.store.iter().all(|(position, message)| b.store.get(position).is_none_or(|other| other == message))
}
