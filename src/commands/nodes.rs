//! Connects [`labctl_run::nodes`] to the terminal.

use std::sync::Arc;

pub(super) use labctl_run::nodes::end_processes;
use tokio_util::sync::CancellationToken;

use super::output::{self, note_once};
use crate::clusters::Backend;
use crate::config::{Experiment, SwarmSettings};
use crate::model::NodeSpec;
use crate::systems::System;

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
