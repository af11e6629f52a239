//! The events in `faults.csv`.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::model::one_of;

/// The start or end of an injected fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", try_from = "String")]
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
    const ENDS: [Self; 3] = [Self::Restart, Self::Resume, Self::Heal];

    /// The event that starts a fault of the named kind.
    pub(super) fn beginning(kind: &str) -> Result<Self, String> {
        let event = Self::BEGINNINGS.into_iter().find(|event| event.name() == kind);
        event.ok_or_else(|| format!("the kind of a fault must be {}, not `{kind}`", Self::kinds()))
    }

    /// The accepted fault kinds, for error messages.
    pub(super) fn kinds() -> String {
        one_of(&Self::BEGINNINGS.map(Self::name))
    }

    /// The name used in files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Stop => "stop",
            Self::Pause => "pause",
            Self::Partition => "partition",
            Self::Slow => "slow",
            Self::Mute => "mute",
            Self::Restart => "restart",
            Self::Resume => "resume",
            Self::Heal => "heal",
        }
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

impl fmt::Display for FaultEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for FaultEvent {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let mut all = Self::BEGINNINGS.into_iter().chain(Self::ENDS);
        all.find(|event| event.name() == name).ok_or_else(|| format!("unknown fault event `{name}`"))
    }
}

impl TryFrom<String> for FaultEvent {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        name.parse()
    }
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for FaultEvent {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "FaultEvent".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "description": "The kind of fault that started, or `restart`, `resume` or `heal` if a fault ended.",
            "type": "string"
        })
    }
}
