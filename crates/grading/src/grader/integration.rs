//! Runs the assignment's integration tests after the measurements of `labctl run all`.
//!
//! The tests are [checks](crate::integration), and run in the grader's lanes. They differ from a grade in what they
//! make of the verdicts: nodes that do not start fail only the first test, and make the others inconclusive.

use std::num::NonZeroU32;
use std::sync::Arc;

use async_trait::async_trait;
use futures_util::future::LocalBoxFuture;
use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{Experiment, ExperimentName, Network};
use labctl_core::data::{IntegrationTest, IntegrationTests, OneKey};
use labctl_core::model::{Hosting, NodeAction, NodeId, Quorum, QuorumControl, SystemName, uniform_ms};
use labctl_run::execute::{AfterRuns, TestSuite};
use labctl_run::nodes::{SharedCluster, are_independent};
use labctl_run::probe::PriorStarts;
use labctl_run::sim::{SimSpec, SimulatedNodes};
use labctl_run::systems::system_of;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::lanes::{Work, run_steps, stop_clusters};
use super::state::GradingRun;
use super::step::Step;
use crate::candidate::Candidate;
use crate::checks::{Check, CheckedQuorum, Delays};
use crate::finding::Finding;
use crate::integration::{ONE_KEY, PRECONDITIONS, TESTS};
use crate::mapping::is_append_log;
use crate::rules::{replication, stores};
use crate::test_cluster::{NodeControl, TestCluster};
use crate::test_results::{merge_steps, not_started, result};
use crate::verdict::CheckVerdict;

/// labnode needs so little CPU time that all of its clusters can start at once.
const LABNODE_JOBS: Option<NonZeroU32> = NonZeroU32::new(2);

/// The assignment's integration tests, for [`Plan::tests`](labctl_run::execute::Plan::tests).
pub struct AssignmentTests;

impl TestSuite for AssignmentTests {
    /// The nodes must have the settings of the tests, and must be able to exist beside other clusters. That excludes labnode
    /// at the lab's delays, which would cost its tests more time than new nodes do.
    fn reuses_nodes(&self, experiment: &Experiment, backend: &dyn Backend) -> bool {
        are_independent(experiment, backend)
            && !experiment.system.is_built_in()
            && !experiment.backend.spans_machines()
            && experiment.faults.is_empty()
            && experiment.at(Quorum::constant(1)).network == network(experiment, IntegrationTest::Healthy)
    }

    fn start<'a>(
        &'a self,
        name: &'a ExperimentName,
        experiment: &'a Experiment,
        after: AfterRuns,
        cancel: &'a CancellationToken,
    ) -> Option<LocalBoxFuture<'a, anyhow::Result<IntegrationTests>>> {
        if has_integration_tests(experiment) {
            Some(Box::pin(run_tests(name, experiment, after, cancel)))
        } else {
            None
        }
    }
}

/// The tests are for the lab's store, which is labnode or a user's HTTP node, and labctl must be able to start it on this machine
/// at any W.
pub fn has_integration_tests(experiment: &Experiment) -> bool {
    let Ok(system) = system_of(experiment) else { return false };
    matches!(experiment.system.kind.as_str(), SystemName::LABNODE | "http")
        && matches!(system.hosting(experiment), Hosting::Started { .. })
        && system.capabilities().quorum != QuorumControl::Majority
        && !experiment.backend.spans_machines()
}

/// Tests an experiment that [has integration tests](has_integration_tests). No node is running when this returns.
///
/// # Errors
/// If the backend fails, the sources are edited, or labctl is interrupted. A failed test is a result, not an error.
pub async fn run_tests(
    name: &ExperimentName,
    experiment: &Experiment,
    AfterRuns { backend, prior, nodes }: AfterRuns,
    cancel: &CancellationToken,
) -> anyhow::Result<IntegrationTests> {
    let candidate = measured_candidate(name, experiment, &prior);
    let is_simulated = backend.is_virtual_time();
    let run = GradingRun::for_tests(&candidate, &prior, backend, cancel);
    if is_simulated {
        for step in &run.plan_tests() {
            let report = step.check.report(run.simulate(step).await?);
            run.known().sheet.record(step.check, step.quorum, report);
        }
    } else {
        let mut works = [Work::new(&run)];
        let mut tested = run.prepare_tests(&mut works[0], nodes).await;
        if tested.is_ok() {
            tested = run_steps(&mut works, if candidate.is_built_in() { LABNODE_JOBS } else { None }).await;
        }
        tested.and(stop_clusters(&mut works).await)?;
    }
    if cancel.is_cancelled() {
        return Err(ClusterError::Interrupted.into());
    }
    Ok(run.test_results(experiment))
}

/// The nodes of the experiment that has just been measured.
pub(super) fn measured_candidate(name: &ExperimentName, experiment: &Experiment, prior: &PriorStarts) -> Candidate {
    Candidate {
        name: name.clone(),
        experiment: settings(experiment),
        long_delay: Some(network(experiment, IntegrationTest::Healthy).delay),
        formation: prior.formation.clone(),
        ..Candidate::default()
    }
}

impl<'a> GradingRun<'a> {
    pub(super) fn for_tests(
        candidate: &'a Candidate,
        prior: &'a PriorStarts,
        backend: Arc<dyn Backend>,
        cancel: &CancellationToken,
    ) -> Self {
        let run = Self::new(candidate, &prior.sources, candidate.experiment.seed, |_| {}, cancel.child_token());
        run.known().has_started = prior.has_started;
        run.backend.get_or_init(|| backend);
        run
    }

    /// Each test that applies to the system, with its W.
    fn tests(&self) -> impl Iterator<Item = (&'static Check, IntegrationTest, Quorum)> {
        let experiment = &self.candidate.experiment;
        let tests =
            TESTS.iter().filter_map(|check| Some((check, check.test?, check.at.of(experiment.followers.get())?)));
        tests.filter(|(_, test, _)| {
            !experiment.system.is_built_in() || !matches!(test, IntegrationTest::NotLate | IntegrationTest::OwnCopies)
        })
    }

    fn tests_one_key(&self) -> bool {
        let system = &self.candidate.experiment.system;
        !system.is_built_in() && !is_append_log(system)
    }

    fn plan_tests(&self) -> Vec<Step> {
        let mut steps: Vec<Step> =
            self.tests().map(|(check, _, quorum)| Step::new(check, quorum, check.delays)).collect();
        steps.retain(|step| system_of(&self.experiment_at(step.quorum)).is_ok());
        steps.sort_by_key(|step| step.check.at);
        steps
    }

    /// Runs the tests that all others depend on. If they pass, `work` gets the other tests.
    pub(super) async fn prepare_tests(&self, work: &mut Work<'_>, nodes: Option<SharedCluster>) -> anyhow::Result<()> {
        if let Some(nodes) = nodes {
            // Only new nodes can confirm a loss.
            work.main.adopt(nodes, Delays::Long, !self.is_loss_known()).await;
        }
        let mut steps = self.plan_tests();
        let mut later = steps.split_off(PRECONDITIONS.min(steps.len()));
        for step in steps {
            let check = step.check;
            work.main.run(vec![step]).await?;
            if !self.known().sheet.report(check).passes() {
                return work.main.stop_cluster().await;
            }
        }
        if self.tests_one_key() {
            let position = later.partition_point(|step| step.check.at == CheckedQuorum::One);
            later.insert(position, Step::new(&ONE_KEY, Quorum::constant(1), ONE_KEY.delays));
        }
        work.steps = later;
        Ok(())
    }

    /// Runs a test on new nodes in virtual time, which needs a thread without a runtime.
    async fn simulate(&self, &Step { check, quorum, .. }: &Step) -> anyhow::Result<CheckVerdict> {
        let (name, settings) = (self.candidate.name.clone(), self.experiment_at(quorum));
        let simulation = spawn_blocking(move || {
            let test = async |nodes: &SimulatedNodes| {
                check.judge(&TestCluster::new(nodes.session(), &settings, quorum, nodes, nodes.clock())).await
            };
            SimulatedNodes::ask(&SimSpec::new(&name, &settings, quorum), test)
        });
        Ok(simulation.await??)
    }

    pub(super) fn test_results(&self, experiment: &Experiment) -> IntegrationTests {
        let secrets = experiment.system.settings.secrets();
        let mut results = Vec::new();
        let mut can_write = true;
        let mut followers_match = false;
        for (position, (check, test, quorum)) in self.tests().enumerate() {
            // Nodes that reject every write would pass the test of an impossible quorum.
            let verdict = match can_write {
                true => self.test_verdict(check, quorum, test.delay_in_words(experiment)),
                false => CheckVerdict::not_judged("the test needs a cluster that accepts writes"),
            };
            can_write &= position >= PRECONDITIONS || verdict == CheckVerdict::Passes;
            followers_match |= test == IntegrationTest::FollowersMatch && verdict == CheckVerdict::Passes;
            // A listed failure of this test voids the comparison of the followers, which only a shared store may do.
            let is_shared = matches!(&verdict, CheckVerdict::Fails(broken) if broken.rule == stores::RULE);
            if test != IntegrationTest::OwnCopies || is_shared {
                results.push(result(test, quorum, verdict, &secrets));
            }
        }
        let one_key = match self.known().sheet.report(&ONE_KEY).verdict {
            _ if !followers_match => OneKey::Inconclusive,
            CheckVerdict::Passes => OneKey::Converged,
            CheckVerdict::Fails(broken) if broken.rule == replication::NEWEST_WRITE_RULE => OneKey::Diverged,
            _ => OneKey::Inconclusive,
        };
        IntegrationTests { results: merge_steps(results.into_iter()), one_key: self.tests_one_key().then_some(one_key) }
    }

    fn test_verdict(&self, check: &Check, quorum: Quorum, delay: Option<String>) -> CheckVerdict {
        if system_of(&self.experiment_at(quorum)).is_err() {
            return CheckVerdict::does_not_apply(format!("this system cannot run at W = {quorum}"));
        }
        let verdict = self.known().sheet.report(check).verdict;
        let Some(failed_start) = self.failed_start(check, quorum) else { return verdict };
        // Refusing to start is a correct way to reject an impossible W, provided that the nodes started for the other tests.
        let mut others = self.tests().filter(|(other, ..)| other.at != CheckedQuorum::TooMany);
        let is_refusal = check.at == CheckedQuorum::TooMany
            && verdict == CheckVerdict::Passes
            && others.all(|(other, _, quorum)| self.failed_start(other, quorum).is_none());
        if is_refusal || check.test == Some(IntegrationTest::Healthy) {
            verdict
        } else {
            not_started(quorum, delay, &failed_start)
        }
    }

    /// Why the nodes for the last attempt at a test did not start. A pass at W = 1 can precede a failed start.
    fn failed_start(&self, check: &Check, quorum: Quorum) -> Option<Finding> {
        let known = self.known();
        let report = known.sheet.report(check);
        if report.passes() && check.at != CheckedQuorum::TooMany {
            return None;
        }
        known.starts.get(&(quorum, *report.seeds.last()?))?.clone().err()
    }
}

/// The experiment without the faults, slow links and short timeouts that would make a correct node fail.
fn settings(experiment: &Experiment) -> Experiment {
    Experiment {
        system: experiment.system.clone(),
        followers: experiment.followers,
        seed: experiment.seed,
        backend: experiment.backend,
        network: network(experiment, IntegrationTest::NotLate),
        ..Experiment::default()
    }
}

fn network(experiment: &Experiment, test: IntegrationTest) -> Network {
    let Network { order, link, .. } = &experiment.network;
    let defaults = Network::default();
    let delay = uniform_ms(0, test.max_delay_ms(experiment)).unwrap_or(defaults.delay.clone());
    Network { delay, order: *order, link: *link, ..defaults }
}

#[async_trait]
impl NodeControl for SimulatedNodes {
    async fn apply(&self, node: NodeId, act: NodeAction) -> Result<(), String> {
        Self::apply(self, node, act).map_err(|error| error.to_string())
    }
}
