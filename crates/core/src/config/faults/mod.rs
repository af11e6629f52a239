//! The faults to inject during an experiment.
//!
//! Each [`FaultKind`] expands to primitive actions ([`NodeAction`]). Backends and the simulator implement only those actions,
//! so a new kind of fault does not require changes to them.

mod event;
mod kinds;
mod moment;
mod overlaps;
mod read;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::model::{NodeAction, NodeId};

pub use event::FaultEvent;
pub use kinds::{CutFrom, FaultKind};
pub use moment::{Elapsed, Trigger};

/// One table of the array `experiment.NAME.fault`.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    /// When the fault starts.
    pub at: Trigger,
    /// The target node.
    pub node: NodeId,
    /// The kind of fault and its settings.
    #[serde(flatten)]
    pub kind: FaultKind,
    /// When the fault ends. If omitted, the fault is permanent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Trigger>,
}

/// The beginning or the end of a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultAction {
    pub node: NodeId,
    pub event: FaultEvent,
    /// The `detail` column of `faults.csv`.
    pub detail: Option<String>,
    /// The actions to perform, in order.
    pub acts: Vec<NodeAction>,
}

impl Fault {
    pub fn beginning(&self) -> FaultAction {
        FaultAction { node: self.node, event: self.kind.event(), detail: self.kind.detail(), acts: self.kind.acts() }
    }

    /// The action that ends the fault by undoing its steps in reverse order.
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
