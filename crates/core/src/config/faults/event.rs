//! The events in `faults.csv`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::config::setting::choice;
use crate::model::one_of;

/// The kind of fault that started, or `restart`, `resume` or `heal` if a fault ended.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(with = "String"))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultEvent {
    Kill,
    Stop,
    Pause,
    Partition,
    Slow,
    Mute,
    /// The node was restarted. The event ends when the node responds.
    Restart,
    /// The paused node was resumed.
    Resume,
    /// The node's network was restored.
    Heal,
}

impl FaultEvent {
    /// The events that start a fault, in the order in which error messages list them.
    const BEGINNINGS: [Self; 6] = [Self::Kill, Self::Stop, Self::Pause, Self::Partition, Self::Slow, Self::Mute];
    /// The event that starts a fault of the named kind.
    pub(super) fn beginning(kind: &str) -> Option<Self> {
        Self::BEGINNINGS.into_iter().find(|event| event.to_string() == kind)
    }

    /// The accepted fault kinds, for error messages.
    pub(super) fn kinds() -> String {
        one_of(&Self::BEGINNINGS.map(|event| event.to_string()))
    }

    /// The event that ends this fault, or `None` if this event is itself an end.
    pub const fn ended_by(self) -> Option<Self> {
        match self {
            Self::Kill | Self::Stop => Some(Self::Restart),
            Self::Pause => Some(Self::Resume),
            Self::Partition | Self::Slow | Self::Mute => Some(Self::Heal),
            Self::Restart | Self::Resume | Self::Heal => None,
        }
    }

    /// Whether the event terminates the node.
    pub fn ends_the_node(self) -> bool {
        self.ended_by() == Some(Self::Restart)
    }

    /// Whether this fault makes the node unreachable for clients. `detail` is the column of `faults.csv`.
    pub fn hides_the_node(self, detail: Option<&str>) -> bool {
        match self {
            Self::Kill | Self::Stop | Self::Pause => true,
            Self::Partition => detail == Some("from all"),
            Self::Slow | Self::Mute | Self::Restart | Self::Resume | Self::Heal => false,
        }
    }
}

choice!(FaultEvent);
