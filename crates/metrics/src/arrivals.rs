//! The metrics that need arrival times, which are the slowest to compute.

use labctl_core::data::RunData;
use labctl_core::model::SystemName;
use serde::Serialize;

use crate::copies::Copies;
use crate::evidence::Need;
use crate::loss::durability::Durability;
use crate::staleness::Staleness;
use crate::staleness::lag::Lag;

/// Whether the run measured labnode. The model simulates labnode's followers, so it says nothing about another system.
pub(crate) fn is_labnode(run: &RunData) -> bool {
    run.manifest.system_name() == SystemName::LABNODE
}

/// The metrics that depend on when writes arrived at followers.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ArrivalFigures {
    /// How long followers lagged behind acknowledgements.
    pub lag: Lag,
    /// How stale reads from followers are.
    pub staleness: Staleness,
    /// The estimated loss from a leader failure. `None` if polling cannot determine which writes followers have
    /// received.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub durability: Option<Durability>,
}

impl ArrivalFigures {
    /// Uses the nodes' traces, or polling results if the system has no trace.
    pub fn of(run: &RunData) -> Self {
        Self::from_copies(&Copies::new(run))
    }

    pub(crate) fn from_copies(copies: &Copies<'_>) -> Self {
        Self {
            lag: Lag::from_copies(copies),
            staleness: Staleness::from_copies(copies),
            durability: Need::Received.is_met(copies.run).then(|| Durability::from_copies(copies)),
        }
    }

    /// Adds the model's estimate of failover loss across different seeds, if the system is labnode.
    pub(crate) fn with_model(self, run: &RunData) -> Self {
        if !is_labnode(run) {
            return self;
        }
        Self { durability: self.durability.map(|durability| durability.with_model(run)), ..self }
    }
}
