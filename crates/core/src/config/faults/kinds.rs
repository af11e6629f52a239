//! The kinds of fault, their settings, and the primitive actions that implement them.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::event::FaultEvent;
use crate::config::setting::choice;
use crate::model::NodeAction;

/// The name of a kind of fault, and its settings.
#[cfg_attr(
    feature = "schema",
    derive(schemars::JsonSchema),
    schemars(schema_with = "crate::model::schema::fault_kind")
)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum FaultKind {
    /// Kills the node with SIGKILL, discarding its in-memory state.
    Kill,
    /// Stops the node gracefully, discarding its in-memory state.
    Stop,
    /// Suspends the node with SIGSTOP or the cgroup freezer, preserving its state.
    Pause,
    /// Blocks the node's network traffic while it keeps running.
    Partition { from: CutFrom },
    /// Delays messages from the leader to the node by `delay_ms`, from 1 ms to one hour.
    Slow { delay_ms: u32 },
    /// Blocks messages from the node to the leader: a one-way partition.
    Mute,
}

/// The peers from which a partitioned node is isolated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CutFrom {
    /// The leader; clients still read the follower.
    Leader,
    /// All nodes and clients.
    All,
}

choice!(CutFrom);

impl FaultKind {
    /// The kind that begins with `event`. `None` if the event ends a fault, or a required key is missing.
    pub(super) fn new(event: FaultEvent, from: CutFrom, delay_ms: Option<u32>) -> Option<Self> {
        Some(match event {
            FaultEvent::Kill => Self::Kill,
            FaultEvent::Stop => Self::Stop,
            FaultEvent::Pause => Self::Pause,
            FaultEvent::Partition => Self::Partition { from },
            FaultEvent::Slow => Self::Slow { delay_ms: delay_ms? },
            FaultEvent::Mute => Self::Mute,
            FaultEvent::Restart | FaultEvent::Resume | FaultEvent::Heal => return None,
        })
    }

    /// The event that records the start of this fault.
    pub const fn event(&self) -> FaultEvent {
        match self {
            Self::Kill => FaultEvent::Kill,
            Self::Stop => FaultEvent::Stop,
            Self::Pause => FaultEvent::Pause,
            Self::Partition { .. } => FaultEvent::Partition,
            Self::Slow { .. } => FaultEvent::Slow,
            Self::Mute => FaultEvent::Mute,
        }
    }

    /// The actions that start the fault. Ending the fault undoes them in reverse order.
    pub fn acts(&self) -> Vec<NodeAction> {
        match *self {
            Self::Kill => vec![NodeAction::Kill],
            Self::Stop => vec![NodeAction::Stop],
            Self::Pause => vec![NodeAction::Freeze],
            Self::Partition { from: CutFrom::Leader } => vec![NodeAction::Cut],
            // Cut the leader's link first. A partition should drop traffic silently, but a container that has been
            // disconnected from its network refuses connections.
            Self::Partition { from: CutFrom::All } => vec![NodeAction::Cut, NodeAction::Hide],
            Self::Slow { delay_ms } => vec![NodeAction::Slow { added_ms: delay_ms }],
            Self::Mute => vec![NodeAction::Mute],
        }
    }

    /// The text that follows the node's name in a description, such as ` by 20 ms`.
    pub(super) fn in_words(&self) -> String {
        match self {
            Self::Partition { from } => format!(" from {from}"),
            Self::Slow { delay_ms } => format!(" by {delay_ms} ms"),
            Self::Kill | Self::Stop | Self::Pause | Self::Mute => String::new(),
        }
    }

    /// The `detail` column of `faults.csv` for the start of the fault.
    pub(super) fn detail(&self) -> Option<String> {
        match self {
            Self::Kill => Some("SIGKILL".to_owned()),
            Self::Stop => Some("SIGTERM".to_owned()),
            Self::Partition { from } => Some(format!("from {from}")),
            Self::Slow { delay_ms } => Some(format!("+{delay_ms} ms")),
            Self::Pause | Self::Mute => None,
        }
    }

    /// The `detail` column of `faults.csv` for the end of the fault.
    pub(super) fn end_detail(&self) -> Option<String> {
        match self {
            Self::Kill | Self::Stop => Some("empty".to_owned()),
            Self::Partition { .. } => self.detail(),
            Self::Pause | Self::Slow { .. } | Self::Mute => None,
        }
    }

    /// If this fault cannot target the leader, the error text to print after the key `node`.
    pub(super) fn refusal_of_leader(&self) -> Option<&'static str> {
        match self {
            Self::Partition { from: CutFrom::Leader } => Some(": to cut off the leader, set from = \"all\""),
            Self::Slow { .. } => Some(
                " must be a follower, because `slow` delays the leader's messages to that node. To slow every \
                 follower, increase the network delay",
            ),
            Self::Mute => Some(" must be a follower, because `mute` blocks that node's messages to the leader"),
            Self::Partition { .. } | Self::Kill | Self::Stop | Self::Pause => None,
        }
    }

    /// Whether the fault terminates the node.
    pub fn ends_the_node(&self) -> bool {
        self.acts().iter().any(|act| matches!(act, NodeAction::Kill | NodeAction::Stop))
    }

    /// Whether the fault makes the node unreachable for clients.
    pub fn hides_the_node(&self) -> bool {
        NodeAction::leave_reachable(&self.acts()) == Some(false)
    }

    /// Whether the fault affects links, which must then be routed through proxies.
    pub fn works_on_links(&self) -> bool {
        self.acts().iter().any(|act| act.undone_by() == Some(NodeAction::Pass))
    }

    /// The delay added by a `slow` fault, or `None` for other kinds.
    pub const fn added_delay_ms(&self) -> Option<u32> {
        match self {
            Self::Slow { delay_ms } => Some(*delay_ms),
            _ => None,
        }
    }
}
