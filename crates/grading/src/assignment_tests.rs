//! Connects the integration tests to the run loop.

use futures_util::future::LocalBoxFuture;
use labctl_clusters::Backend;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_core::data::IntegrationTests;
use labctl_run::execute::TestSuite;
use labctl_run::nodes::SharedCluster;
use labctl_run::sources::Sources;
use tokio_util::sync::CancellationToken;

use crate::integration::{IntegrationRun, can_reuse_nodes};

/// The assignment's integration tests, for [`Plan::tests`](labctl_run::execute::Plan::tests).
pub struct AssignmentTests;

impl TestSuite for AssignmentTests {
    fn reuses_nodes(&self, experiment: &Experiment, backend: &dyn Backend) -> bool {
        can_reuse_nodes(experiment, backend)
    }

    fn start<'a>(
        &self,
        name: &'a ExperimentName,
        experiment: &'a Experiment,
        sources: Sources,
        backend: &'a dyn Backend,
        nodes: Option<SharedCluster>,
        cancel: &'a CancellationToken,
    ) -> Option<LocalBoxFuture<'a, anyhow::Result<IntegrationTests>>> {
        Some(Box::pin(IntegrationRun::new(name, experiment, sources, backend, cancel)?.run(nodes)))
    }
}
