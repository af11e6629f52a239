//! What can be done to nodes and links on purpose: each kind of fault, with its settings, its words and its acts.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::event::FaultEvent;
use crate::config::setting::choice;
use crate::model::Act;

/// A kind of fault with its settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", try_from = "FaultKeys")]
pub enum FaultKind {
    /// The node dies (SIGKILL) and comes back empty.
    Kill(Kill),
    /// The node is stopped (SIGTERM) and comes back empty.
    Stop(Stop),
    /// The node is frozen (SIGSTOP, or the control group's freezer) and keeps what it holds.
    Pause(Pause),
    /// The node runs on, but no message gets through.
    Partition(Partition),
    /// What the leader sends to the node takes longer.
    Slow(Slow),
    /// Writes reach the node, and nothing that it sends gets back to the leader: a partition in one direction.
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
    /// Whom the node cannot reach.
    pub from: CutFrom,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Slow {
    /// Added delay in milliseconds, 1 to an hour.
    pub delay_ms: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Mute {}

/// Whom a partitioned node cannot reach, nor be reached by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CutFrom {
    /// The leader; clients still read the follower.
    Leader,
    /// Everyone, clients too.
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
    /// If it lacks a key.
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

    /// What its beginning is called in `faults.csv`.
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

    /// What is done to the node when it begins, in this order. At its end that is undone, the last first.
    pub fn acts(&self) -> Vec<Act> {
        match *self {
            Self::Kill(_) => vec![Act::Kill],
            Self::Stop(_) => vec![Act::Stop],
            Self::Pause(_) => vec![Act::Freeze],
            Self::Partition(Partition { from: CutFrom::Leader }) => vec![Act::Cut],
            // First the link to the leader: a cut network is silent, while a container that was taken off its network
            // refuses connections.
            Self::Partition(Partition { from: CutFrom::All }) => vec![Act::Cut, Act::Hide],
            Self::Slow(Slow { delay_ms }) => vec![Act::Slow { added_ms: delay_ms }],
            Self::Mute(_) => vec![Act::Mute],
        }
    }

    /// The settings in words, to follow the node's name: ` by 20 ms`.
    pub(super) fn in_words(&self) -> String {
        match self {
            Self::Partition(Partition { from }) => format!(" from {from}"),
            Self::Slow(Slow { delay_ms }) => format!(" by {delay_ms} ms"),
            Self::Kill(_) | Self::Stop(_) | Self::Pause(_) | Self::Mute(_) => String::new(),
        }
    }

    /// How it is done, for `faults.csv`.
    pub(super) fn detail(&self) -> Option<String> {
        match self {
            Self::Kill(_) => Some("SIGKILL".to_owned()),
            Self::Stop(_) => Some("SIGTERM".to_owned()),
            Self::Partition(Partition { from }) => Some(format!("from {from}")),
            Self::Slow(Slow { delay_ms }) => Some(format!("+{delay_ms} ms")),
            Self::Pause(_) | Self::Mute(_) => None,
        }
    }

    /// How it ends, for `faults.csv`.
    pub(super) fn end_detail(&self) -> Option<String> {
        match self {
            Self::Kill(_) | Self::Stop(_) => Some("empty".to_owned()),
            Self::Partition(_) => self.detail(),
            Self::Pause(_) | Self::Slow(_) | Self::Mute(_) => None,
        }
    }

    /// Why it cannot be done to a leader, to follow the key `node`. `None` if it can.
    pub(super) fn refusal_of_leader(&self) -> Option<&'static str> {
        match self {
            Self::Partition(Partition { from: CutFrom::Leader }) => Some(": to cut off the leader, set from = \"all\""),
            Self::Slow(_) => Some(
                " must be a follower: what the leader sends to it is slowed. To slow every follower, set the delay of the \
                 network",
            ),
            Self::Mute(_) => Some(" must be a follower: what it sends to the leader is held back"),
            Self::Partition(_) | Self::Kill(_) | Self::Stop(_) | Self::Pause(_) => None,
        }
    }

    /// Whether the node loses what it holds.
    pub fn ends_the_node(&self) -> bool {
        self.acts().iter().any(|act| matches!(act, Act::Kill | Act::Stop))
    }

    /// Whether clients get no answer from the node while it lasts.
    pub fn hides_the_node(&self) -> bool {
        Act::leave_reachable(&self.acts()) == Some(false)
    }

    /// Whether it is done to links, which then lead through proxies.
    pub fn works_on_links(&self) -> bool {
        self.acts().iter().any(|act| act.undone_by() == Some(Act::Pass))
    }

    /// The milliseconds it adds to all that the leader sends to the node. `None` if it does something else.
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
