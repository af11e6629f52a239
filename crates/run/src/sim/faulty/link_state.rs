//! The fault state of a simulated node and its effect on messages.

use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use labctl_network::clock::Clock;
use tokio::sync::Notify;

use labctl_core::model::ignore_poison;

/// The state of a node and of the link to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct NodeState {
    /// The node is not running, so connections are refused.
    pub(super) down: bool,
    /// The number of times the node has stopped. When this number changes, the messages in transit are dropped, even if
    /// the node restarts before they would have arrived.
    pub(super) stops: u32,
    /// The node is paused.
    pub(super) paused: bool,
    /// Clients cannot reach the node.
    pub(super) unreachable: bool,
    pub(super) mode: LinkMode,
}

/// How a link treats messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum LinkMode {
    #[default]
    Open,
    /// Messages to the node take `added_ms` longer.
    Slow { added_ms: u32 },
    /// Messages are blocked in both directions.
    Cut,
    /// The node's responses are blocked.
    Mute,
}

impl LinkMode {
    /// The extra delay for messages to the node.
    fn added(self) -> Duration {
        match self {
            Self::Slow { added_ms } => Duration::from_millis(added_ms.into()),
            Self::Open | Self::Cut | Self::Mute => Duration::ZERO,
        }
    }
}

/// The destination was down, or stopped while the message was in transit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("connection refused")]
pub(super) struct Refused;

/// The link to one node. Clones share it.
///
/// Waiting tasks resume in FIFO order. Tokio's `watch` channel wakes tasks in random order, which would make runs
/// irreproducible.
#[derive(Debug, Clone, Default)]
pub(super) struct NodeLink(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<NodeState>,
    changed: Notify,
}

impl NodeState {
    pub(super) fn stop(&mut self) {
        self.down = true;
        self.stops = self.stops.saturating_add(1);
    }
}

impl NodeLink {
    pub(super) fn state(&self) -> NodeState {
        *ignore_poison(self.0.state.lock())
    }

    /// Updates the state and wakes the waiting tasks.
    pub(super) fn update(&self, update: impl FnOnce(&mut NodeState)) {
        let mut state = ignore_poison(self.0.state.lock());
        update(&mut state);
        drop(state);
        self.0.changed.notify_waiters();
    }

    /// Waits until a message sent now reaches the node. The node may be paused.
    ///
    /// # Errors
    /// [`Refused`] if the node is down, or goes down meanwhile.
    pub(super) async fn pass(&self, clock: &Clock) -> Result<(), Refused> {
        let NodeState { down, stops, .. } = self.state();
        if down {
            return Err(Refused);
        }
        let passed = async {
            self.healed().await?;
            clock.sleep(self.state().mode.added()).await;
            // A message that is in transit when a partition begins is held until the partition heals.
            self.healed().await
        };
        tokio::select! {
            biased;
            _ = self.until(|state| state.stops != stops) => Err(Refused),
            passed = passed => passed,
        }
    }

    /// Waits until the link is not partitioned.
    pub(super) async fn healed(&self) -> Result<(), Refused> {
        self.unless_down(|state| state.mode != LinkMode::Cut).await
    }

    /// Waits until the link delivers the node's responses.
    ///
    /// # Errors
    /// [`Refused`] if the node is down, or goes down meanwhile.
    pub(super) async fn until_responses_pass(&self) -> Result<(), Refused> {
        let NodeState { down, stops, .. } = self.state();
        let state = self
            .until(|state| down || state.stops != stops || !matches!(state.mode, LinkMode::Cut | LinkMode::Mute))
            .await;
        if down || state.stops != stops { Err(Refused) } else { Ok(()) }
    }

    /// Waits until the node is not paused.
    pub(super) async fn until_resumed(&self) -> Result<(), Refused> {
        self.unless_down(|state| !state.paused).await
    }

    /// Waits until the node is reachable by clients and not paused.
    pub(super) async fn until_serving_clients(&self) -> Result<(), Refused> {
        self.unless_down(|state| !state.unreachable && !state.paused).await
    }

    /// Waits until the node is down.
    pub(super) async fn broken(&self) {
        self.until(|state| state.down).await;
    }

    async fn unless_down(&self, predicate: impl Fn(NodeState) -> bool) -> Result<(), Refused> {
        let state = self.until(|state| state.down || predicate(state)).await;
        if state.down { Err(Refused) } else { Ok(()) }
    }

    async fn until(&self, predicate: impl Fn(NodeState) -> bool) -> NodeState {
        loop {
            let mut changed = pin!(self.0.changed.notified());
            // Register before reading the state, so that no change is missed.
            changed.as_mut().enable();
            let state = self.state();
            if predicate(state) {
                return state;
            }
            changed.await;
        }
    }
}
