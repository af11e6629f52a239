//! One repetition of an experiment: which saved runs it keeps, and which of its runs may overlap.

use std::collections::BTreeMap;
use std::iter::once;
use std::num::NonZeroU32;
use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread;

use anyhow::{Context, bail, ensure};
use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{BackendChoice, Experiment};
use labctl_core::data::{Conditions, DataFolder, Manifest, RunData, seed_of_round};
use labctl_core::model::{NodeAction, NodeId, Project, Quorum, ignore_poison};
use labctl_core::suggestion::Suggestion;
use labctl_metrics::Prediction;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::plan::Plan;
use super::removals::Removals;
use super::turns::Overlap;
use crate::machine;
use crate::nodes::SharedCluster;
use crate::probe::PriorStarts;
use crate::sources::Sources;
use crate::start::formation::Formation;
use labctl_systems::{System, system_of};

/// A conservative estimate of the total CPU time per labnode write, in seconds. See docs/performance.md.
const CPU_PER_WRITE_S: f64 = 0.001;
/// The highest CPU utilization at which parallel runs do not affect each other.
const MAX_CPU_LOAD: f64 = 0.1;
/// The maximum number of parallel runs. A Docker engine has address pools for only about 30 networks.
const MAX_PARALLEL_RUNS: u32 = 8;
/// The memory to allow for each cluster that waits in the background. It is enough for six nodes on a JVM.
const CLUSTER_MIB: u64 = 1_536;
/// The number of clusters if the free memory is unknown.
const USUAL_CLUSTERS: u64 = 3;

/// Nodes that consecutive runs of one experiment reuse.
pub(super) type RunningNodes = Arc<Mutex<Option<SharedCluster>>>;

/// One repetition of an experiment, with a run at each of its quorums.
#[non_exhaustive]
pub struct Round {
    pub plan: Plan,
    /// The round number, starting at 1.
    pub number: u32,
    /// The plan's experiment with this round's seed.
    pub experiment: Experiment,
    /// The data directory of this round.
    pub data: Option<DataFolder>,
    pub(super) system: Arc<dyn System>,
    /// The version of a user's own node, which all rounds of the plan share.
    pub sources: Sources,
    /// What the clusters of this round have shown.
    pub formation: Formation,
    /// Nodes that the previous run left running for reuse.
    pub(super) running: RunningNodes,
    /// The paused nodes of the run at W = 1, if the integration tests reuse them.
    pub(super) kept_for_tests: RunningNodes,
    pub(super) removals: Removals,
    /// Whether the next round reuses the nodes too.
    shares_rounds: bool,
}

impl Round {
    pub(super) fn new(
        plan: &Plan,
        number: u32,
        sources: Option<Sources>,
        running: Option<RunningNodes>,
    ) -> anyhow::Result<Self> {
        let experiment = Experiment { seed: seed_of_round(plan.experiment.seed, number), ..plan.experiment.clone() };
        let planned = Experiment { quorums: plan.quorums.clone(), ..experiment.clone() };
        let system = system_of(&planned).with_context(|| format!("experiment {}", plan.name))?;
        plan.check_memory(false)?;
        Ok(Self {
            plan: plan.clone(),
            number,
            data: plan.data.as_ref().map(|data| data.round(number)),
            sources: sources
                .unwrap_or_else(|| Sources::of_experiment(system.as_ref(), &experiment, plan.data.is_some())),
            // Proxies keep the seed that they started with, so random delays require new nodes in each round.
            shares_rounds: running.is_some() && experiment.network.has_constant_delays(experiment.followers.get()),
            running: running.unwrap_or_default(),
            formation: Formation::default(),
            kept_for_tests: RunningNodes::default(),
            removals: Removals::default(),
            experiment,
            system,
        })
    }

    pub(super) fn prior_starts(&self) -> PriorStarts {
        PriorStarts { has_started: true, formation: self.formation.clone(), sources: self.sources.clone() }
    }

    pub(super) fn conditions(&self, backend: &dyn Backend) -> Conditions {
        Conditions::new(&self.experiment, backend.name(), backend.node_sha256())
    }

    /// Describes the user's project for a run that has just finished.
    pub(super) fn project(&self, quorum: Quorum) -> Option<Project> {
        let settings = &self.experiment.system.settings;
        let mut project = Project { version: self.sources.version(), ..Project::default() };
        if settings.has_paths() {
            project.name.clone_from(&self.plan.project_name);
            project.directory = self.data.as_ref().and_then(|data| path_from_run(&data.run(quorum), settings.folder()));
        } else if project.version.revisions.is_none() {
            return None;
        }
        Some(project)
    }

    /// Fails if this machine cannot hold the largest cluster of the round.
    pub(super) fn check_resources(&self, backend: &dyn Backend) -> anyhow::Result<()> {
        let Some(&quorum) = self.plan.quorums.iter().max() else { return Ok(()) };
        if backend.is_virtual_time() || self.experiment.backend.spans_machines() {
            return Ok(());
        }
        let largest = self.experiment.at(quorum);
        machine::check_open_files(self.system.as_ref(), &largest, backend.shares_limits())?;
        if ignore_poison(self.running.lock()).is_none() {
            machine::check_memory(&self.system.nodes(&largest, quorum))?;
        }
        Ok(())
    }

    /// The number of runs that the plan asks to measure in parallel, if it is more than 1.
    fn parallel_runs(&self) -> Option<NonZeroU32> {
        self.plan.jobs.filter(|jobs| jobs.get() > 1)
    }

    /// Whether all runs use the same nodes.
    fn shares_nodes(&self) -> bool {
        self.system.shares_nodes() && self.parallel_runs().is_none()
    }

    /// Whether the nodes stay up for another run after the run at `quorum`.
    pub(super) fn keeps_nodes_after(&self, quorum: Quorum) -> bool {
        let serves_next_round = self.shares_rounds && self.number < self.plan.rounds;
        self.shares_nodes() && (self.plan.quorums.last() != Some(&quorum) || serves_next_round)
    }

    /// Whether the integration tests reuse the nodes of the run at `quorum`.
    pub(super) fn serves_tests(&self, quorum: Quorum, backend: &dyn Backend) -> bool {
        self.number == 1
            && quorum.get() == 1
            && !self.shares_nodes()
            && self.plan.tests.is_some_and(|tests| tests.reuses_nodes(&self.experiment, backend))
    }

    /// Idle nodes may still use CPU time, which would disturb the other runs. Nodes that cannot be paused are stopped.
    pub(super) async fn pause_kept_nodes(&self, cancel: &CancellationToken) -> Result<(), ClusterError> {
        match self.apply_to_kept_nodes(NodeAction::Freeze, cancel).await {
            Some(_) => Ok(()),
            None => self.stop_kept_nodes().await,
        }
    }

    pub(super) async fn resume_kept_nodes(&self, cancel: &CancellationToken) -> Option<SharedCluster> {
        self.apply_to_kept_nodes(NodeAction::Thaw, cancel).await
    }

    pub(super) async fn stop_kept_nodes(&self) -> Result<(), ClusterError> {
        let Some(cluster) = ignore_poison(self.kept_for_tests.lock()).take() else { return Ok(()) };
        cluster.stop().await
    }

    async fn apply_to_kept_nodes(&self, act: NodeAction, cancel: &CancellationToken) -> Option<SharedCluster> {
        let cluster = ignore_poison(self.kept_for_tests.lock()).clone()?;
        let nodes = once(NodeId::Leader).chain(NodeId::followers(self.experiment.followers));
        cluster.inject_all(nodes.collect(), act, cancel).await.ok()?;
        Some(cluster)
    }

    /// How the runs at `quorums` may overlap. Fails if the plan asks for parallel runs and the backend cannot provide them.
    pub(super) fn overlap(&self, quorums: &[Quorum], backend: &dyn Backend, note: fn(&str)) -> anyhow::Result<Overlap> {
        match (self.parallel_runs(), backend.only_one_at_a_time()) {
            (Some(jobs), Some(why)) => bail!("--jobs {jobs}: {why}; omit --jobs to run the quorums sequentially"),
            (Some(jobs), None) => return Ok(Overlap::Runs(jobs)),
            (None, Some(_)) => return Ok(Overlap::OneByOne),
            (None, None) if self.shares_nodes() => return Ok(Overlap::OneByOne),
            (None, None) => {}
        }
        if self.plan.jobs.is_none()
            && !backend.is_virtual_time()
            && let Some(runs) = u32::try_from(quorums.len()).ok().and_then(NonZeroU32::new)
            && (2..=MAX_PARALLEL_RUNS).contains(&runs.get())
            && self.parallel_cpu_load(quorums).is_some_and(|load| load <= MAX_CPU_LOAD)
            && machine::check_workload(
                &self.experiment,
                machine::Task::Run { quorums, jobs: quorums.len(), has_report: true },
            )
            .is_ok()
        {
            note(&format!("measuring {runs} quorums in parallel; use `--jobs 1` to run them sequentially"));
            return Ok(Overlap::Together);
        }
        if self.plan.jobs.is_none() && self.experiment.system.is_users_own() {
            let clusters = machine::available_memory_mib().map_or(USUAL_CLUSTERS, |mib| mib / CLUSTER_MIB);
            return Ok(Overlap::ProceedWhileEarlierWait(clusters.clamp(2, MAX_PARALLEL_RUNS.into()) as usize));
        }
        Ok(Overlap::StartWhilePreviousStops)
    }

    /// The CPU utilization with all runs in parallel. It is predictable only for labnode with injected delays.
    fn parallel_cpu_load(&self, quorums: &[Quorum]) -> Option<f64> {
        if !self.experiment.system.is_built_in() {
            return None;
        }
        let mut rate_per_s = 0.0;
        for &quorum in quorums {
            rate_per_s += expected_rate_per_s(&self.experiment.at(quorum), quorum)?;
        }
        let cpus = thread::available_parallelism().map_or(1.0, |number| number.get() as f64);
        Some(rate_per_s * CPU_PER_WRITE_S / cpus)
    }

    /// The quorums whose saved runs are kept. Fails if one of those runs is damaged or was made under different conditions.
    pub(super) fn kept_quorums(&self, backend: &dyn Backend) -> anyhow::Result<Vec<Quorum>> {
        let mut kept = Vec::new();
        for (quorum, path) in self.resumable_runs()? {
            let earlier = RunData::load(&path)?.manifest;
            self.check_resumable(&path, &earlier, &self.conditions(backend))?;
            if self.plan.quorums.contains(&quorum) {
                kept.push(quorum);
            }
        }
        self.check_resumable_code()?;
        Ok(kept)
    }

    /// Fails if resuming would refuse a saved run. This check prepares no backend, so it assumes that the node binary and the
    /// choice of `auto` are unchanged.
    pub fn check_saved_runs(&self) -> anyhow::Result<()> {
        for (_, path) in self.resumable_runs()? {
            let earlier = Manifest::load(&path)?;
            let backend = match self.experiment.backend {
                choice if choice == BackendChoice::Auto || choice == earlier.config.backend => {
                    earlier.backend.name.clone()
                }
                choice => choice.to_string(),
            };
            let conditions = Conditions::new(&self.experiment, &backend, earlier.node_sha256.clone());
            self.check_resumable(&path, &earlier, &conditions)?;
        }
        self.check_resumable_code()
    }

    fn check_resumable_code(&self) -> anyhow::Result<()> {
        let Some(data) = &self.data else { return Ok(()) };
        let version = self.sources.version();
        let mut conflicts: BTreeMap<String, Vec<Quorum>> = BTreeMap::new();
        for (quorum, path) in self.resumable_runs()? {
            let run = Manifest::load(&path)?;
            let measured = run.node_version();
            let Some(mut conflict) = version.conflict_with(measured) else { continue };
            if let Some(files) = version.new_files(&version.changes_since(measured), measured) {
                conflict = format!("another version: {files}");
            }
            conflicts.entry(conflict).or_default().push(quorum);
        }
        let Some((conflict, quorums)) = conflicts.pop_first() else { return Ok(()) };
        let rounds = self.plan.rounds;
        let command = Suggestion::new("run").arg("all").optional("--rounds", (rounds > 1).then_some(rounds));
        bail!(
            "{}: W = {} measured {conflict}; use `{command}` without --resume to repeat the experiment",
            data.path().display(),
            labctl_text::list(&quorums)
        );
    }

    /// Includes the runs at the other quorums, which resuming must not archive.
    fn resumable_runs(&self) -> anyhow::Result<Vec<(Quorum, PathBuf)>> {
        match &self.data {
            Some(data) if self.plan.resume => Ok(data.runs()?),
            _ => Ok(Vec::new()),
        }
    }

    fn check_resumable(&self, path: &Path, earlier: &Manifest, conditions: &Conditions) -> anyhow::Result<()> {
        let mut difference = Conditions::of(earlier).difference(conditions);
        let planned = self.experiment.at(earlier.quorum);
        // Comparing the saved form leaves out the limits, which a manifest does not record.
        let [saved, planned] = [&earlier.config, &planned].map(|side| json!([side.quorums, side.expect, side.reads]));
        if difference.is_empty() && saved != planned {
            "another value of `quorums`, `expect` or `reads`".clone_into(&mut difference);
        }
        let keep = if self.number == 1 && Conditions::of(earlier).differ_only_in_seed(conditions) {
            format!("pass `--seed {}` to keep it, or ", earlier.seed)
        } else {
            String::new()
        };
        ensure!(
            difference.is_empty(),
            "{}: this run was made with {difference}; {keep}use `labctl run all` without --resume to repeat the \
             experiment",
            path.display()
        );
        Ok(())
    }
}

/// The relative path from `run` to `project`. Returns `None` unless the run is in the project, or both are in the working
/// directory, because the path could otherwise name the user's other directories.
fn path_from_run(run: &Path, project: &Path) -> Option<String> {
    let project = Path::new(".").join(project).canonicalize().ok()?;
    let run = std::path::absolute(run).ok()?;
    let base = if run.starts_with(&project) { project.clone() } else { std::env::current_dir().ok()? };
    let mut path = PathBuf::new();
    for part in run.strip_prefix(&base).ok()?.components() {
        if part == Component::ParentDir {
            return None;
        }
        path.push(Component::ParentDir);
    }
    path.extend(project.strip_prefix(&base).ok()?);
    path.to_str().map(str::to_owned)
}

/// The expected writes per second without overhead, or `None` if the rate cannot be predicted.
#[must_use]
pub fn expected_rate_per_s(experiment: &Experiment, quorum: Quorum) -> Option<f64> {
    let workload = &experiment.workload;
    if let Some(rate) = workload.rate_per_s {
        return Some(f64::from(rate.get()));
    }
    let mean_ms = Prediction::new(experiment, quorum).ok()?.mean_ms();
    Some(f64::from(workload.concurrency.get()) * 1_000.0 / mean_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_locates_a_project_only_within_the_users_directory() {
        let path = |run: &str, project: &str| path_from_run(Path::new(run), Path::new(project));
        assert_eq!(path("data/W1", "").unwrap(), "../..");
        assert_eq!(path("data/rounds/2/W1", "src/execute").unwrap(), "../../../../src/execute");
        assert_eq!([path("../data/W1", ""), path("/data/W1", ""), path("data/W1", "../core")], [None, None, None]);
    }
}
