//! Fault injection primitives.

use serde::{Deserialize, Serialize};

/// An action on a node or its links. Faults are composed of these actions, and every backend implements all of them,
/// including the simulator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeAction {
    /// Kill the process with SIGKILL. Its messages still queued in proxies are dropped.
    Kill,
    /// Send the stop signal (SIGTERM by default) and wait for the process to exit. Its queued messages are dropped.
    Stop,
    /// Restart the process at the same address. It starts empty unless it has durable storage.
    Start,
    /// Suspend the process.
    Freeze,
    /// Resume the process.
    Thaw,
    /// Block all traffic on the node's links. For the leader, this means every link, including the clients' link.
    Cut,
    /// Block traffic from the node. Messages from the leader still reach it.
    Mute,
    /// Delay messages from the leader to the node.
    Slow {
        /// Milliseconds to add, at most an hour.
        added_ms: u32,
    },
    /// Restore the node's links and remove any added delay.
    Pass,
    /// Make the node unreachable for clients. For the leader, cutting its links has the same effect.
    Hide,
    /// Make the node reachable for clients again.
    Show,
}

impl NodeAction {
    /// The action that reverses this one, or `None` if this is itself a recovery action.
    pub(crate) const fn undone_by(self) -> Option<Self> {
        match self {
            Self::Kill | Self::Stop => Some(Self::Start),
            Self::Freeze => Some(Self::Thaw),
            Self::Cut | Self::Mute | Self::Slow { .. } => Some(Self::Pass),
            Self::Hide => Some(Self::Show),
            Self::Start | Self::Thaw | Self::Pass | Self::Show => None,
        }
    }

    /// Whether clients can reach the node after this action, or `None` if reachability is unchanged.
    pub const fn leaves_reachable(self) -> Option<bool> {
        match self {
            Self::Kill | Self::Stop | Self::Freeze | Self::Hide => Some(false),
            Self::Start | Self::Thaw | Self::Show => Some(true),
            Self::Cut | Self::Mute | Self::Slow { .. } | Self::Pass => None,
        }
    }

    /// Whether clients can reach the node after a sequence of actions, or `None` if reachability is unchanged.
    pub fn leave_reachable(acts: &[Self]) -> Option<bool> {
        acts.iter().rev().find_map(|act| act.leaves_reachable())
    }
}
