//! Recognizes nodes that run in copies of the user's project, where a tool that depends on the project's path fails.

use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{BackendChoice, Experiment};
use labctl_core::model::Quorum;
use labctl_systems::{SessionError, system_of};

/// The context of an error about nodes that did not start in their copies.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error(
    "each node started in a copy of the project; if the command works only in the project's own directory, \
    as with Poetry, set start.in_place = true"
)]
pub struct StartedInCopy;

/// Whether each node is a local process with its own copy of the user's project.
pub fn runs_in_copies(experiment: &Experiment, backend: &dyn Backend) -> bool {
    let Ok(system) = system_of(experiment) else { return false };
    backend.name() == BackendChoice::Process.to_string()
        && system.nodes(experiment, Quorum::ZERO).iter().any(|node| node.lifecycle.copied_folder.is_some())
}

/// Whether the nodes might have started in the user's own directory. `error` is that of a failed start.
pub fn may_need_project(error: &anyhow::Error, experiment: &Experiment, backend: &dyn Backend) -> bool {
    let is_of_node = matches!(error.downcast_ref(), Some(ClusterError::Node { .. } | ClusterError::Program(_)));
    (is_of_node || error.is::<SessionError>()) && runs_in_copies(experiment, backend)
}

/// Adds [`StartedInCopy`] to the error of a failed start, if that may be the cause.
pub fn explain_start(error: anyhow::Error, experiment: &Experiment, backend: &dyn Backend) -> anyhow::Error {
    if may_need_project(&error, experiment, backend) { error.context(StartedInCopy) } else { error }
}
