//! The kinds of fault, their settings, and the primitive actions that implement them.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::event::FaultEvent;
use crate::config::setting::choice;
use crate::model::NodeAction;

/// A kind of fault with its settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", try_from = "FaultKeys")]
pub enum FaultKind {
    /// Kills the node with SIGKILL, discarding its in-memory state.
    Kill(Kill),
    /// Stops the node gracefully, discarding its in-memory state.
    Stop(Stop),
    /// Suspends the node with SIGSTOP or the cgroup freezer, preserving its state.
    Pause(Pause),
    /// Blocks the node's network traffic while it keeps running.
    Partition(Partition),
    /// Delays messages from the leader to the node.
    Slow(Slow),
    /// Blocks messages from the node to the leader: a one-way partition.
    Mute(Mute),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Kill {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Stop {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Pause {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Partition {
    pub from: CutFrom,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Slow {
    /// Added delay in milliseconds, from 1 ms to one hour.
    pub delay_ms: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Mute {}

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

/// The keys of a fault that depend on its kind.
#[derive(Deserialize)]
struct FaultKeys {
    kind: String,
    from: Option<CutFrom>,
    delay_ms: Option<u32>,
}

impl TryFrom<FaultKeys> for FaultKind {
    type Error = String;

    fn try_from(FaultKeys { kind, from, delay_ms }: FaultKeys) -> Result<Self, String> {
        Self::new(FaultEvent::beginning(&kind)?, from, delay_ms)
    }
}

impl FaultKind {
    /// The kind that begins with `event`.
    ///
    /// # Errors
    /// If a required key is missing.
    pub(super) fn new(event: FaultEvent, from: Option<CutFrom>, delay_ms: Option<u32>) -> Result<Self, String> {
        Ok(match event {
            FaultEvent::Kill => Self::Kill(Kill {}),
            FaultEvent::Stop => Self::Stop(Stop {}),
            FaultEvent::Pause => Self::Pause(Pause {}),
            FaultEvent::Partition => Self::Partition(Partition { from: from.ok_or("missing field `from`")? }),
            FaultEvent::Slow => Self::Slow(Slow { delay_ms: delay_ms.ok_or("missing field `delay_ms`")? }),
            FaultEvent::Mute => Self::Mute(Mute {}),
            FaultEvent::Restart | FaultEvent::Resume | FaultEvent::Heal => return Err(format!("{event} ends a fault")),
        })
    }

    /// The event that records the start of this fault.
    pub const fn event(&self) -> FaultEvent {
        match self {
            Self::Kill(_) => FaultEvent::Kill,
            Self::Stop(_) => FaultEvent::Stop,
            Self::Pause(_) => FaultEvent::Pause,
            Self::Partition(_) => FaultEvent::Partition,
            Self::Slow(_) => FaultEvent::Slow,
            Self::Mute(_) => FaultEvent::Mute,
        }
    }

    /// The actions that start the fault. Ending the fault undoes them in reverse order.
    pub fn acts(&self) -> Vec<NodeAction> {
        match *self {
            Self::Kill(_) => vec![NodeAction::Kill],
            Self::Stop(_) => vec![NodeAction::Stop],
            Self::Pause(_) => vec![NodeAction::Freeze],
            Self::Partition(Partition { from: CutFrom::Leader }) => vec![NodeAction::Cut],
            // Cut the leader's link first. A partition should drop traffic silently, but a container that has been
            // disconnected from its network refuses connections.
            Self::Partition(Partition { from: CutFrom::All }) => vec![NodeAction::Cut, NodeAction::Hide],
            Self::Slow(Slow { delay_ms }) => vec![NodeAction::Slow { added_ms: delay_ms }],
            Self::Mute(_) => vec![NodeAction::Mute],
        }
    }

    /// The text that follows the node's name in a description, such as ` by 20 ms`.
    pub(super) fn in_words(&self) -> String {
        match self {
            Self::Partition(Partition { from }) => format!(" from {from}"),
            Self::Slow(Slow { delay_ms }) => format!(" by {delay_ms} ms"),
            Self::Kill(_) | Self::Stop(_) | Self::Pause(_) | Self::Mute(_) => String::new(),
        }
    }

    /// The `detail` column of `faults.csv` for the start of the fault.
    pub(super) fn detail(&self) -> Option<String> {
        match self {
            Self::Kill(_) => Some("SIGKILL".to_owned()),
            Self::Stop(_) => Some("SIGTERM".to_owned()),
            Self::Partition(Partition { from }) => Some(format!("from {from}")),
            Self::Slow(Slow { delay_ms }) => Some(format!("+{delay_ms} ms")),
            Self::Pause(_) | Self::Mute(_) => None,
        }
    }

    /// The `detail` column of `faults.csv` for the end of the fault.
    pub(super) fn end_detail(&self) -> Option<String> {
        match self {
            Self::Kill(_) | Self::Stop(_) => Some("empty".to_owned()),
            Self::Partition(_) => self.detail(),
            Self::Pause(_) | Self::Slow(_) | Self::Mute(_) => None,
        }
    }

    /// If this fault cannot target the leader, the error text to print after the key `node`.
    pub(super) fn refusal_of_leader(&self) -> Option<&'static str> {
        match self {
            Self::Partition(Partition { from: CutFrom::Leader }) => Some(": to cut off the leader, set from = \"all\""),
            Self::Slow(_) => Some(
                " must be a follower, because `slow` delays the leader's messages to that node. To slow every \
                 follower, increase the network delay",
            ),
            Self::Mute(_) => Some(" must be a follower, because `mute` blocks that node's messages to the leader"),
            Self::Partition(_) | Self::Kill(_) | Self::Stop(_) | Self::Pause(_) => None,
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
            Self::Slow(Slow { delay_ms }) => Some(*delay_ms),
            _ => None,
        }
    }
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for FaultKind {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "FaultKind".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "description": "The name of a kind of fault, and its settings.",
            "type": "object",
            "required": ["kind"],
            "properties": { "kind": { "type": "string" } },
            "additionalProperties": true
        })
    }
}
