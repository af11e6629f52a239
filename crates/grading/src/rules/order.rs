//! Checks that every node of a log lists concurrent messages once each, and in the same order.
//!
//! Only the batch of `replication` counts, because labctl repeats other writes after a failure. A follower may hide a message
//! behind a gap, or sort its list a moment later, so the lists are compared only when all messages have arrived, and until
//! they agree.

use labctl_core::model::NodeId;
use labctl_run::systems::PlannedWrite;
use labctl_run::visibility::Shown;

use crate::finding::{Checked, Finding};
use crate::test_cluster::TestCluster;

const RULE: &str = "every node must list each message once, and in the same order";

/// The numbers of the batch's messages in the order in which a node lists them, starting at 1.
type Order = Vec<usize>;

/// All followers but the `late` ones have shown all `messages`. `sent` describes the batch.
pub(super) async fn is_shared(
    cluster: &TestCluster<'_>,
    late: &[NodeId],
    messages: &[PlannedWrite],
    sent: &str,
) -> Checked {
    let nodes = complete_nodes(cluster, late, messages).await;
    let [first, ..] = nodes[..] else { return Ok(()) };
    let answers =
        cluster.until_shown(&nodes, cluster.arrival_deadline(), |node| agrees(cluster, first, node, messages));
    let Some((node, answer)) = answers.await.into_iter().find(|(_, answer)| answer.is_pending()) else { return Ok(()) };
    let lists = (order_on(cluster, first, messages).await, order_on(cluster, node, messages).await);
    let (Shown::No, (Ok(expected), Ok(found))) = (answer, lists) else {
        return Err(Finding::NotJudged(format!("{node} could not be compared with {first} after {sent}")));
    };
    if found.len() > messages.len() {
        let got = format!("{node} lists them as {found:?}, so some appear more than once");
        return Err(Finding::proven(sent, got, RULE)
            .hint("the leader sends a message again, and the followers do not recognize its number"));
    }
    if found == expected {
        return Ok(());
    }
    let position = expected.iter().zip(&found).take_while(|(a, b)| a == b).count() + 1;
    let got =
        format!("{first} lists them as {expected:?} and {node} as {found:?}, which differ from position {position}");
    Err(Finding::proven(sent, got, RULE).hint(
        "the followers append messages as they arrive, instead of at the position that the leader assigned; or the leader \
         lists a message only when it responds",
    ))
}

async fn agrees(cluster: &TestCluster<'_>, first: NodeId, node: NodeId, messages: &[PlannedWrite]) -> Shown {
    match (order_on(cluster, first, messages).await, order_on(cluster, node, messages).await) {
        (Ok(expected), Ok(found)) => (found.len() == messages.len() && found == expected).into(),
        (Err(failed), _) | (_, Err(failed)) => failed,
    }
}

async fn order_on(cluster: &TestCluster<'_>, node: NodeId, messages: &[PlannedWrite]) -> Result<Order, Shown> {
    let dump = cluster.session.dump(node).await.map_err(Shown::Failed)?;
    let positions = dump.store.values().filter_map(|listed| messages.iter().position(|write| write.value == *listed));
    Ok(positions.map(|position| position + 1).collect())
}

/// The nodes whose lists can be compared, starting with the leader. Other checks report a leader that lacks a message.
async fn complete_nodes(cluster: &TestCluster<'_>, late: &[NodeId], messages: &[PlannedWrite]) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = NodeId::all(cluster.experiment.followers).collect();
    nodes.retain(|node| cluster.session.can_dump(*node) && !late.contains(node));
    if !order_on(cluster, NodeId::Leader, messages).await.is_ok_and(|order| order.len() >= messages.len()) {
        nodes.retain(|node| !node.is_leader());
    }
    nodes
}
