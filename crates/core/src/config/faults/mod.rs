//! The faults of an experiment: what breaks, when, and whether it recovers.
//!
//! A kind of fault says in [`FaultKind`] what it does in acts ([`Act`]), which every cluster and the simulation can do, so
//! that nothing else has to know it.

mod event;
mod kinds;
mod moment;
mod read;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::model::{Act, NodeId};

pub use event::FaultEvent;
pub use kinds::{CutFrom, FaultKind, Kill, Partition, Pause, Slow, Stop};
pub use moment::{Elapsed, Trigger};

/// `[[experiment.NAME.fault]]`.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    /// When it begins.
    pub at: Trigger,
    /// The node it is done to.
    pub node: NodeId,
    /// What is done.
    #[serde(flatten)]
    pub kind: FaultKind,
    /// When it ends. `None`: it lasts to the end of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Trigger>,
}

/// The beginning or the end of a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultAction {
    /// The node it is done to.
    pub node: NodeId,
    /// What it is called.
    pub event: FaultEvent,
    /// How it is done, for `faults.csv`.
    pub detail: Option<String>,
    /// What is done, in this order.
    pub acts: Vec<Act>,
}

impl Fault {
    pub fn beginning(&self) -> FaultAction {
        FaultAction { node: self.node, event: self.kind.event(), detail: self.kind.detail(), acts: self.kind.acts() }
    }

    /// What ends it: its acts are undone, the last first.
    pub fn ending(&self) -> FaultAction {
        let event = self.kind.event();
        let acts = self.kind.acts().iter().rev().filter_map(|act| act.undone_by()).collect();
        FaultAction { node: self.node, event: event.ended_by().unwrap_or(event), detail: self.kind.end_detail(), acts }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}{} at {}", self.kind.event(), self.node, self.kind.in_words(), self.at)?;
        self.until.map_or(Ok(()), |until| write!(f, " until {until}"))
    }
}

impl fmt::Display for FaultAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.event, self.node)
    }
}
