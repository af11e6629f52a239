//! Simulation errors.

use std::io;

use crate::load::RecordError;
use labctl_clusters::ClusterError;
use labctl_core::model::{NodeId, SystemName};
use labctl_systems::SessionError;

/// The reason that a simulation failed.
#[derive(Debug, thiserror::Error)]
pub enum SimError {
    /// A node rejected its configuration or did not respond.
    #[error("{node}: {reason}")]
    Node { node: NodeId, reason: String },
    /// The experiment's system cannot be simulated.
    #[error("system {0} cannot run in virtual time")]
    System(SystemName),
    /// A fault names a node that is not in the cluster.
    #[error("there is no node {0}")]
    UnknownNode(NodeId),
    /// A fault could not be injected.
    #[error(transparent)]
    Fault(ClusterError),
    /// The Tokio runtime could not be created.
    #[error("cannot start virtual time: {0}")]
    Runtime(#[source] io::Error),
    /// The run's configuration could not be written to `manifest.json`.
    #[error("cannot write the configuration as JSON: {0}")]
    Configuration(#[source] serde_json::Error),
    /// The user asked to stop.
    #[error("interrupted")]
    Interrupted,
}

impl From<RecordError> for SimError {
    fn from(error: RecordError) -> Self {
        match error {
            RecordError::Session(SessionError { node, question, reason, .. }) => {
                Self::Node { node, reason: format!("{question}: {reason}") }
            }
            RecordError::Cluster(error) => Self::Fault(error),
            RecordError::Silent { .. } => Self::Node { node: NodeId::Leader, reason: error.to_string() },
        }
    }
}

/// Converts a failed fault injection to the error type that the load generator expects.
impl From<SimError> for ClusterError {
    fn from(error: SimError) -> Self {
        match error {
            SimError::Fault(error) => error,
            SimError::Node { node, reason } => Self::Node { node: node.to_string(), reason, log: String::new() },
            SimError::Interrupted => Self::Interrupted,
            SimError::System(_) | SimError::UnknownNode(_) | SimError::Runtime(_) | SimError::Configuration(_) => {
                Self::Setup(error.to_string())
            }
        }
    }
}
