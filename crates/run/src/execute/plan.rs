//! What to run: an experiment, and the options of `labctl run` that apply to it.

use std::num::NonZeroU32;
use std::sync::Arc;

use anyhow::Context as _;
use futures_util::future::LocalBoxFuture;
use labctl_clusters::Backend;
use labctl_core::config::{Experiment, ExperimentName, SwarmSettings};
use labctl_core::data::{DataFolder, IntegrationTests};
use labctl_core::model::Quorum;
use tokio_util::sync::CancellationToken;

use crate::machine::{Task, check_workload};
use crate::nodes::SharedCluster;
use crate::probe::PriorStarts;

/// An experiment, and how to run and save it.
#[derive(Clone)]
#[non_exhaustive]
pub struct Plan {
    pub name: ExperimentName,
    pub experiment: Experiment,
    /// The quorums to run, in this order.
    pub quorums: Vec<Quorum>,
    /// How often the experiment is run. Each round has its own seed.
    pub rounds: u32,
    /// The maximum number of runs that are measured in parallel. With `None`, all runs of a round are measured in parallel
    /// if their CPU load is low, and otherwise one at a time.
    pub jobs: Option<NonZeroU32>,
    /// The directory in which the runs are saved. Earlier results of a user's node, or with other settings, are archived there. With `None`, only
    /// the observer receives the runs.
    pub data: Option<DataFolder>,
    /// Whether to keep the results that `data` already contains. It is an error if they were made with other settings.
    pub resume: bool,
    /// The integration tests to run after the first round.
    pub tests: Option<&'static dyn TestSuite>,
    pub swarm: Option<SwarmSettings>,
    /// The name of the directory that contains the user's own node, unless the user has named the system.
    pub project_name: Option<String>,
}

impl Plan {
    /// Fails if the runs, or their report, would not fit in memory.
    pub fn check_memory(&self, has_report: bool) -> anyhow::Result<()> {
        let jobs = self.jobs.map_or(1, |jobs| jobs.get() as usize);
        let task = Task::Run { quorums: &self.quorums, jobs, has_report };
        check_workload(&self.experiment, task).with_context(|| format!("experiment {}", self.name))
    }

    /// One round at the experiment's quorums, without saving or integration tests.
    #[must_use]
    pub fn new(name: ExperimentName, experiment: Experiment) -> Self {
        Self {
            name,
            quorums: experiment.quorums.clone(),
            experiment,
            rounds: 1,
            jobs: None,
            data: None,
            resume: false,
            tests: None,
            swarm: None,
            project_name: None,
        }
    }
}

/// What the runs of a round leave to its integration tests.
pub struct AfterRuns {
    pub backend: Arc<dyn Backend>,
    pub prior: PriorStarts,
    /// The nodes of the run at W = 1; see [`TestSuite::reuses_nodes`].
    pub nodes: Option<SharedCluster>,
}

/// Integration tests. The assignment's tests are `labctl::AssignmentTests`.
pub trait TestSuite: Sync {
    /// Whether the nodes of the run at W = 1 can serve the tests. They are then paused until the tests start.
    fn reuses_nodes(&self, _experiment: &Experiment, _backend: &dyn Backend) -> bool {
        false
    }

    /// Returns `None` if the tests do not apply to the experiment. A failed test is a result, not an error.
    fn start<'a>(
        &'a self,
        name: &'a ExperimentName,
        experiment: &'a Experiment,
        after: AfterRuns,
        cancel: &'a CancellationToken,
    ) -> Option<LocalBoxFuture<'a, anyhow::Result<IntegrationTests>>>;
}
