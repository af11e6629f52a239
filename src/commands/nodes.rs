//! Connects [`labctl_run::nodes`] to the terminal.

use std::sync::Arc;

use labctl_clusters::Backend;
use labctl_core::config::{Experiment, SwarmSettings};
use labctl_core::model::NodeSpec;
use labctl_run::systems::System;
use tokio_util::sync::CancellationToken;

use crate::terminal::output::{self, note_once};

pub(super) use labctl_run::nodes::end_processes;

/// Chooses the experiment's backend, printing progress on stderr. From now on, the terminal hides the system's
/// credentials, because errors may quote the nodes' logs.
pub(super) async fn choose_backend(
    system: &dyn System,
    experiment: &Experiment,
    nodes: &[NodeSpec],
    swarm: Option<SwarmSettings>,
    cancel: &CancellationToken,
) -> anyhow::Result<Arc<dyn Backend>> {
    output::hide_credentials(experiment);
    labctl_run::nodes::choose_backend(system, experiment, nodes, swarm, note_once, cancel).await
}
