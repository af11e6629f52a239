//! The assignment's five integration tests, which `labctl run all` runs after its measurements. They use the rules of the
//! conformance checks, but each runs at only one W, so that they need few clusters.

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, join, join_all, ready};
use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{Experiment, ExperimentName, MAX_SEED, Network};
use labctl_core::data::{IntegrationTest, IntegrationTests, OneKey};
use labctl_core::model::{Hosting, NodeAction, NodeId, Quorum, QuorumControl, SystemName, uniform_ms};
use labctl_run::nodes::{SharedCluster, are_independent};
use labctl_run::probe::PriorStarts;
use labctl_run::sim::SimulatedNodes;
use labctl_run::sources::{Edited, Sources};
use labctl_run::systems::system_of;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use crate::checks::CheckedQuorum;
use crate::finding::{Attempts, Checked, Finding};
use crate::live_cluster::LiveCluster;
use crate::mapping::is_append_log;
use crate::rules::integration::{converges, followers_apply, followers_match, healthy};
use crate::rules::{Observed, Part, client, quorum, refusals, replication, stores};
use crate::schedule::has_room;
use crate::startup::diagnose;
use crate::test_cluster::{End, NodeControl, TestCluster};
use crate::test_results::{merge_steps, not_started, result};
use crate::verdict::CheckVerdict;

struct Test {
    name: IntegrationTest,
    at: CheckedQuorum,
    part: Part,
}

/// How far an attempt at a test got.
enum Attempt {
    Ran(Checked),
    NotStarted(Finding),
}

/// The number of leading [`TESTS`] that all later ones depend on.
const PRECONDITIONS: usize = 2;

/// The tests in the order in which they are reported. The leader's read is a separate step of its test, because no other
/// test depends on it.
const TESTS: [Test; 8] = [
    Test {
        name: IntegrationTest::Healthy,
        at: CheckedQuorum::One,
        part: Part::Rule(|cluster| Box::pin(healthy(cluster))),
    },
    Test {
        name: IntegrationTest::AcceptsWrite,
        at: CheckedQuorum::One,
        part: Part::Rule(|cluster| Box::pin(client::serves_writes(cluster))),
    },
    Test {
        name: IntegrationTest::AcceptsWrite,
        at: CheckedQuorum::One,
        part: Part::Rule(|cluster| Box::pin(client::round_trip(cluster, cluster.new_write()))),
    },
    Test {
        name: IntegrationTest::FollowersApply,
        at: CheckedQuorum::One,
        part: Part::Rule(|cluster| Box::pin(followers_apply(cluster))),
    },
    Test {
        name: IntegrationTest::ImpossibleQuorum,
        at: CheckedQuorum::TooMany,
        part: Part::Rule(|cluster| Box::pin(refusals::impossible_quorum(cluster))),
    },
    Test { name: IntegrationTest::OwnCopies, at: CheckedQuorum::One, part: Part::SeparateStores },
    Test {
        name: IntegrationTest::FollowersMatch,
        at: CheckedQuorum::One,
        part: Part::Rule(|cluster| Box::pin(followers_match(cluster))),
    },
    Test {
        name: IntegrationTest::NotLate,
        at: CheckedQuorum::AllButOne,
        part: Part::Rule(|cluster| Box::pin(quorum::not_late(cluster, End::First))),
    },
];

/// Runs the integration tests of one experiment.
pub(crate) struct IntegrationRun<'a> {
    name: &'a ExperimentName,
    experiment: &'a Experiment,
    backend: &'a dyn Backend,
    cancel: &'a CancellationToken,
    /// The running nodes, which are reused while tests pass.
    cluster: Option<LiveCluster>,
    prior: PriorStarts,
    /// Whether a test is inconclusive because its nodes did not start.
    has_failed_to_start: bool,
}

impl<'a> IntegrationRun<'a> {
    /// Returns `None` if the tests do not apply to the experiment.
    #[must_use]
    pub(crate) fn new(
        name: &'a ExperimentName,
        experiment: &'a Experiment,
        sources: Sources,
        backend: &'a dyn Backend,
        cancel: &'a CancellationToken,
    ) -> Option<Self> {
        has_integration_tests(experiment).then_some(Self {
            name,
            experiment,
            backend,
            cancel,
            cluster: None,
            prior: PriorStarts { has_started: true, sources, ..PriorStarts::default() },
            has_failed_to_start: false,
        })
    }

    /// Runs the tests, and stops their nodes. For a user's key-value node, they include the `one-key` check.
    /// The tests at W = 1 begin on `nodes`; see [`can_reuse_nodes`].
    ///
    /// # Errors
    /// If labctl is interrupted, the node is edited, or the nodes cannot be stopped. A failed test is a result, not an error.
    pub(crate) async fn run(mut self, nodes: Option<SharedCluster>) -> anyhow::Result<IntegrationTests> {
        if let Some(nodes) = nodes {
            let settings = self.settings(IntegrationTest::Healthy, Quorum::constant(1));
            self.cluster = LiveCluster::adopt(self.backend, nodes, settings, self.cancel).await;
        }
        let results = self.all_tests().await;
        self.stop_cluster().await?;
        results
    }

    async fn all_tests(&mut self) -> anyhow::Result<IntegrationTests> {
        let mut tests: Vec<(usize, &Test)> = TESTS.iter().enumerate().collect();
        if is_labnode(self.experiment) {
            tests.retain(|(_, test)| !matches!(test.name, IntegrationTest::NotLate | IntegrationTest::OwnCopies));
        }
        tests.sort_by_key(|(_, test)| test.at);
        let secrets = self.experiment.system.settings.secrets();
        let (mut results, mut can_write) = (Vec::new(), true);
        let tests_one_key = !is_labnode(self.experiment) && !is_append_log(&self.experiment.system);
        let mut one_key = None;
        let passed = self.pass_concurrently(&tests).await?;
        for (position, test) in tests {
            let Some(quorum) = test.at.of(self.experiment.followers.get()) else { continue };
            // Nodes that reject every write would pass the test of an impossible quorum.
            let verdict = match can_write {
                true if passed.contains(&position) => CheckVerdict::Passes,
                true => self.verdict(test, quorum).await?,
                false => CheckVerdict::not_judged("the test needs a cluster that accepts writes"),
            };
            if position < PRECONDITIONS {
                can_write = verdict == CheckVerdict::Passes;
            }
            if test.name == IntegrationTest::FollowersMatch && tests_one_key {
                one_key = Some(self.one_key(&verdict).await?);
            }
            // A listed failure of this test voids the comparison of the followers, which only a shared store may do.
            let is_shared = matches!(&verdict, CheckVerdict::Fails(broken) if broken.rule == stores::RULE);
            if test.name != IntegrationTest::OwnCopies || is_shared {
                results.push((position, result(test.name, quorum, verdict, &secrets)));
            }
        }
        results.sort_by_key(|(position, _)| *position);
        Ok(IntegrationTests { results: merge_steps(results.into_iter().map(|(_, result)| result)), one_key })
    }

    /// If the machine has room, attempts the tests with one cluster per W at the same time, and returns the positions of
    /// those that passed. Load may have caused any other result, so it does not count.
    async fn pass_concurrently(&mut self, tests: &[(usize, &Test)]) -> anyhow::Result<Vec<usize>> {
        let groups: Vec<_> = tests.chunk_by(|(_, a), (_, b)| a.at == b.at).collect();
        let [first, others @ ..] = &groups[..] else { return Ok(Vec::new()) };
        let may_overlap = !self.backend.is_virtual_time() && are_independent(self.experiment, self.backend);
        if !(may_overlap && (is_labnode(self.experiment) || has_room(others.len()).await)) {
            return Ok(Vec::new());
        }
        let others = join_all(
            others.iter().map(|group| Self { cluster: None, prior: self.prior.clone(), ..*self }.pass_and_stop(group)),
        );
        let (first, others) = join(self.pass_and_keep_if_needed(first), others).await;
        let mut passed = first?;
        for group in others {
            passed.extend(group?);
        }
        if !self.prior.formation.warm_up().is_zero() {
            // That leader may still have been starting, which was not known yet.
            passed.retain(|position| TESTS[*position].at != CheckedQuorum::TooMany);
        }
        Ok(passed)
    }

    /// Attempts each test once, until one does not pass.
    async fn pass(&mut self, tests: &[(usize, &Test)]) -> anyhow::Result<Vec<usize>> {
        let mut passed = Vec::new();
        for (position, test) in tests {
            let Some(quorum) = test.at.of(self.experiment.followers.get()) else { break };
            let settings = self.settings(test.name, quorum);
            // Nodes that do not start pass the test of an impossible quorum only if no other cluster can be the cause.
            if system_of(&settings).is_err()
                || !matches!(self.attempt(test, &settings, false).await?, Attempt::Ran(Ok(())))
            {
                break;
            }
            passed.push(*position);
        }
        Ok(passed)
    }

    /// A user's node still gets the `one-key` check, and a test that did not pass is repeated.
    async fn pass_and_keep_if_needed(&mut self, tests: &[(usize, &Test)]) -> anyhow::Result<Vec<usize>> {
        let passed = self.pass(tests).await?;
        if is_labnode(self.experiment) && passed.len() == tests.len() {
            self.stop_cluster().await?;
        }
        Ok(passed)
    }

    async fn pass_and_stop(mut self, tests: &[(usize, &Test)]) -> anyhow::Result<Vec<usize>> {
        let passed = self.pass(tests).await;
        self.stop_cluster().await?;
        passed
    }

    /// Runs on the nodes that have just shown whether writes reach every follower. A failure is not confirmed on new
    /// nodes, because the result only explains divergence that the runs have measured.
    async fn one_key(&mut self, followers_match: &CheckVerdict) -> anyhow::Result<OneKey> {
        if *followers_match != CheckVerdict::Passes {
            return Ok(OneKey::Inconclusive);
        }
        let Some(cluster) = &mut self.cluster else { return Ok(OneKey::Inconclusive) };
        let check = cluster.run(Part::Rule(|cluster| Box::pin(converges(cluster))), true);
        let result = self.cancel.run_until_cancelled(check).await.ok_or(ClusterError::Interrupted)?;
        let Err(finding) = result else { return Ok(OneKey::Converged) };
        self.stop_cluster().await?;
        Ok(match finding {
            Finding::Suspected(broken) if broken.rule == replication::NEWEST_WRITE_RULE => OneKey::Diverged,
            _ => OneKey::Inconclusive,
        })
    }

    /// Attempts a test until there is a verdict. Each further attempt has new nodes and the next seed.
    async fn verdict(&mut self, test: &Test, quorum: Quorum) -> anyhow::Result<CheckVerdict> {
        let (mut attempts, mut settings) = (Attempts::default(), self.settings(test.name, quorum));
        if system_of(&settings).is_err() {
            return Ok(CheckVerdict::does_not_apply(format!("this system cannot run at W = {quorum}")));
        }
        let mut has_repeated_start = false;
        loop {
            let attempt = match self.backend.is_virtual_time() {
                true => Attempt::Ran(self.simulate(test.part, &settings, quorum).await?),
                false => self.attempt(test, &settings, attempts.is_next_decisive()).await?,
            };
            if self.cancel.is_cancelled() {
                return Err(ClusterError::Interrupted.into());
            }
            let verdict = match attempt {
                Attempt::Ran(result) => attempts.record(settings.seed, result),
                Attempt::NotStarted(finding) if test.name == IntegrationTest::Healthy => {
                    attempts.record(settings.seed, Err(finding))
                }
                Attempt::NotStarted(finding) if self.is_refusal(test, &finding) => {
                    attempts.record(settings.seed, Ok(()))
                }
                Attempt::NotStarted(Finding::Suspected(_)) if !has_repeated_start => {
                    has_repeated_start = true;
                    None
                }
                Attempt::NotStarted(finding) => {
                    self.has_failed_to_start = true;
                    Some(not_started(quorum, test.name.delay_in_words(self.experiment), &finding))
                }
            };
            if let Some(verdict) = verdict {
                return Ok(verdict);
            }
            settings.seed = (settings.seed + 1) % MAX_SEED;
        }
    }

    /// Refusing to start is a correct way to reject an impossible W, provided that the nodes started for the other tests.
    fn is_refusal(&self, test: &Test, failed_start: &Finding) -> bool {
        test.at == CheckedQuorum::TooMany && failed_start.is_failure() && !self.has_failed_to_start
    }

    /// The experiment without the faults, slow links and short timeouts that would make a correct node fail.
    fn settings(&self, test: IntegrationTest, quorum: Quorum) -> Experiment {
        Experiment {
            system: self.experiment.system.clone(),
            quorums: vec![quorum],
            followers: self.experiment.followers,
            seed: self.experiment.seed,
            backend: self.experiment.backend,
            network: network(self.experiment, test),
            ..Experiment::default()
        }
    }

    async fn attempt(&mut self, test: &Test, settings: &Experiment, is_decisive: bool) -> anyhow::Result<Attempt> {
        if self.cluster.as_ref().is_some_and(|cluster| !cluster.can_serve(settings)) {
            self.stop_cluster().await?;
        }
        let cluster = match &mut self.cluster {
            Some(cluster) => cluster,
            None => {
                match LiveCluster::start(self.backend, self.name, settings.clone(), self.prior.clone(), self.cancel)
                    .await
                {
                    Ok(cluster) => self.cluster.insert(cluster),
                    Err(error) if error.is::<Edited>() => return Err(error),
                    Err(error) => return Ok(Attempt::NotStarted(diagnose(&error, settings))),
                }
            }
        };
        let check = cluster.run(test.part, is_decisive);
        let result = self.cancel.run_until_cancelled(check).await.ok_or(ClusterError::Interrupted)?;
        if result.is_ok() {
            return Ok(Attempt::Ran(result));
        }
        let is_used = cluster.is_used;
        self.stop_cluster().await?;
        if is_used { Box::pin(self.attempt(test, settings, is_decisive)).await } else { Ok(Attempt::Ran(result)) }
    }

    async fn stop_cluster(&mut self) -> Result<(), ClusterError> {
        let Some(cluster) = self.cluster.take() else { return Ok(()) };
        cluster.into_nodes().stop().await
    }

    /// Runs a test on new nodes in virtual time, which needs a thread without a runtime.
    async fn simulate(&self, part: Part, settings: &Experiment, quorum: Quorum) -> anyhow::Result<Checked> {
        let (name, settings) = (self.name.clone(), settings.clone());
        let simulation = spawn_blocking(move || {
            let test = async |nodes: &SimulatedNodes| {
                let cluster = TestCluster::new(nodes.session(), &settings, quorum, nodes, nodes.clock());
                part.run(&cluster, &mut Observed::default()).await
            };
            SimulatedNodes::ask(&name, &settings, quorum, |_, _, transport| transport, test)
        });
        Ok(simulation.await??)
    }
}

/// The tests are for the lab's store, which is labnode or a user's HTTP node, and labctl must be able to start it on this machine
/// at any W.
#[must_use]
pub fn has_integration_tests(experiment: &Experiment) -> bool {
    let Ok(system) = system_of(experiment) else { return false };
    matches!(experiment.system.kind.as_str(), SystemName::LABNODE | "http")
        && matches!(system.hosting(experiment), Hosting::Started { .. })
        && system.capabilities().quorum != QuorumControl::Majority
        && !experiment.backend.spans_machines()
}

/// Whether the nodes of the run at W = 1 have the settings of the tests, and can exist beside other clusters. That excludes
/// labnode at the lab's delays, which would cost its tests more time than new nodes do.
pub(crate) fn can_reuse_nodes(experiment: &Experiment, backend: &dyn Backend) -> bool {
    are_independent(experiment, backend)
        && !is_labnode(experiment)
        && !experiment.backend.spans_machines()
        && experiment.faults.is_empty()
        && experiment.at(Quorum::constant(1)).network == network(experiment, IntegrationTest::Healthy)
}

fn is_labnode(experiment: &Experiment) -> bool {
    experiment.system.kind.as_str() == SystemName::LABNODE
}

fn network(experiment: &Experiment, test: IntegrationTest) -> Network {
    let Network { order, link, .. } = &experiment.network;
    let defaults = Network::default();
    let delay = uniform_ms(0, test.max_delay_ms(experiment)).unwrap_or(defaults.delay.clone());
    Network { delay, order: *order, link: *link, ..defaults }
}

impl NodeControl for SimulatedNodes {
    fn apply(&self, node: NodeId, act: NodeAction) -> BoxFuture<'_, Result<(), String>> {
        ready(Self::apply(self, node, act).map_err(|error| error.to_string())).boxed()
    }
}
