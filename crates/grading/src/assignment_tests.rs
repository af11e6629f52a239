//! Connects the integration tests to the run loop.

use futures_util::future::LocalBoxFuture;
use labctl_clusters::Backend;
use labctl_core::config::{Experiment, ExperimentName};
use labctl_run::execute::{TestResults, TestSuite};
use tokio_util::sync::CancellationToken;

use crate::integration::IntegrationRun;

/// The assignment's integration tests, for [`Plan::tests`](labctl_run::execute::Plan::tests).
pub struct AssignmentTests;

impl TestSuite for AssignmentTests {
    fn start<'a>(
        &self,
        name: &'a ExperimentName,
        experiment: &'a Experiment,
        backend: &'a dyn Backend,
        cancel: &'a CancellationToken,
    ) -> Option<LocalBoxFuture<'a, anyhow::Result<TestResults>>> {
        Some(Box::pin(IntegrationRun::new(name, experiment, backend, cancel)?.run_with_one_key()))
    }
}
