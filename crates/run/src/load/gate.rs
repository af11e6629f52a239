//! Holds new writes while the leader is being killed.
//!
//! A kill takes time, so labctl first holds the data on the leader's links. Until it dies, the leader would keep
//! acknowledging writes that can never be replicated, and each of them would count as lost.

use tokio::sync::{Mutex, MutexGuard};
use tokio::task::coop::unconstrained;

use labctl_core::config::FaultAction;
use labctl_core::model::NodeAction;

/// Every write passes this gate before it starts. The mutex is fair, so held writes start in their original order.
pub(super) struct WriteGate(Option<Mutex<()>>);

impl WriteGate {
    /// The gate closes only if the kill holds the links. Otherwise the system keeps replicating during the kill, so holding
    /// the writes would let its replication drain.
    pub(super) fn new(kill_holds_links: bool) -> Self {
        Self(if kill_holds_links { Some(Mutex::new(())) } else { None })
    }

    /// If `action` kills the leader, closes the gate until the result is dropped.
    pub(super) async fn close_for(&self, action: &FaultAction) -> Option<MutexGuard<'_, ()>> {
        if action.node.is_leader() && action.acts.contains(&NodeAction::Kill) { self.lock().await } else { None }
    }

    pub(super) async fn pass(&self) {
        drop(self.lock().await);
    }

    async fn lock(&self) -> Option<MutexGuard<'_, ()>> {
        // A write that yielded to Tokio's scheduler here would lose its place in the queue.
        Some(unconstrained(self.0.as_ref()?.lock()).await)
    }
}
