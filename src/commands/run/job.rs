//! One round of an experiment, with the command-line options applied. A round is one repetition of the experiment: a
//! run at each of its quorums.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::thread;

use anyhow::{Context, bail, ensure};
use labctl_run::machine;
use labctl_run::measure::Overlap;

use super::sources;
use crate::clusters::Backend;
use crate::commands::cli::{Jobs, Paths, QuorumSelection, Run};
use crate::commands::experiments::network_in_words;
use crate::commands::nodes::SharedCluster;
use crate::commands::output::note;
use crate::config::{BackendChoice, Config, Experiment, ExperimentName, SwarmSettings, SystemConfig};
use crate::data::{Conditions, DataFolder, Manifest, RunData, config_sha256, seed_of_round};
use crate::metrics::{Prediction, Summary};
use crate::model::{Followers, Quorum, SystemName};
use crate::systems::{System, system_of};
use labctl_core::suggestion::Suggestion;

/// A conservative estimate of the total CPU time per labnode write, in seconds. See docs/performance.md.
const CPU_PER_WRITE_S: f64 = 0.001;
/// The highest CPU utilization at which parallel runs do not affect each other.
const MAX_CPU_LOAD: f64 = 0.1;
/// The maximum number of parallel runs. A Docker engine has address pools for only about 30 networks.
const MAX_PARALLEL_RUNS: usize = 8;

pub(super) struct Job {
    pub(super) name: ExperimentName,
    pub(super) experiment: Experiment,
    pub(super) system: Arc<dyn System>,
    /// The quorums to run, in this order.
    pub(super) quorums: Vec<Quorum>,
    /// The value of `--jobs`, if it is a number greater than 1.
    jobs: Option<NonZeroU32>,
    /// Whether `--jobs` is `auto`.
    is_auto: bool,
    /// The round number, starting at 1.
    pub(super) round: u32,
    pub(super) rounds: u32,
    /// The data directory of the first round.
    pub(super) first_round: DataFolder,
    /// The data directory of this round.
    pub(super) data: DataFolder,
    pub(super) report: PathBuf,
    pub(super) paths: Paths,
    /// The command that inspects these nodes.
    pub(super) probe: Suggestion,
    pub(super) swarm: SwarmSettings,
    /// The source files of a user's own node.
    pub(super) sources: Vec<String>,
    /// Nodes that the previous run left running for reuse.
    pub(super) running: RunningNodes,
    /// Whether the next round reuses the nodes too.
    shares_rounds: bool,
}

/// Nodes that consecutive runs of one experiment reuse.
pub(super) type RunningNodes = Arc<Mutex<Option<SharedCluster>>>;

impl Job {
    pub(super) fn new(
        config: &Config,
        name: &ExperimentName,
        experiment: &Experiment,
        paths: &Paths,
        args: &Run,
        round: u32,
        running: Option<RunningNodes>,
    ) -> anyhow::Result<Self> {
        let mut experiment = experiment.clone();
        experiment.seed = seed_of_round(args.seed.unwrap_or(experiment.seed), round);
        experiment.backend = args.backend.unwrap_or(experiment.backend);
        let quorums = match &args.quorums {
            Some(QuorumSelection::Some(quorums)) => quorums.clone(),
            Some(QuorumSelection::All) | None => experiment.quorums.clone(),
        };
        let has_constant_delays = experiment.network.has_constant_delays(experiment.followers.get());
        let planned = Experiment { quorums: quorums.clone(), ..experiment.clone() };
        let system = system_of(&planned).with_context(|| format!("experiment {name}"))?;
        machine::check_workload(&experiment).with_context(|| format!("experiment {name}"))?;
        let first_round = DataFolder::for_experiment(&paths.data, name, &config.default);
        let data = first_round.round(round);
        let rounds = args.rounds;
        let report = if *name == config.default { paths.report.clone() } else { paths.report.join(name.as_str()) };
        Ok(Self {
            probe: paths.suggest(Suggestion::new("probe").arg(name).optional("--backend", args.backend)),
            name: name.clone(),
            sources: sources::find(system.as_ref(), &experiment),
            experiment,
            system,
            quorums,
            jobs: match args.jobs {
                Jobs::Number(jobs) if jobs.get() > 1 => Some(jobs),
                Jobs::Number(_) | Jobs::Auto => None,
            },
            is_auto: args.jobs == Jobs::Auto,
            round,
            rounds,
            first_round,
            data,
            report,
            paths: paths.clone(),
            swarm: config.swarm.clone(),
            // Proxies keep the seed that they started with, so random delays require new nodes in each round.
            shares_rounds: running.is_some() && has_constant_delays,
            running: running.unwrap_or_default(),
        })
    }

    /// The plan that `--dry-run` prints.
    pub(super) fn describe(&self, with_report: bool) -> String {
        let network = &self.experiment.network;
        let mut text = format!(
            "experiment {}{}: {}; {}; {}; seed {}; backend {}",
            self.name,
            self.round_suffix(),
            self.experiment.workload.in_words().join(", "),
            self.experiment.in_words().join(", "),
            network_in_words(&self.experiment),
            self.experiment.seed,
            self.experiment.backend,
        );
        if self.experiment.system != SystemConfig::default() {
            text += &format!("\n  {}", self.experiment.system.in_words());
        }
        for line in network.overrides_in_words() {
            text += &format!("\n  {line}");
        }
        for fault in &self.experiment.faults {
            text += &format!("\n  {fault}");
        }
        for quorum in &self.quorums {
            text += &format!("\n  W={quorum} -> {}", self.data.run(*quorum).display());
        }
        if with_report {
            text += &format!("\n  report -> {}", self.report.display());
        }
        text
    }

    pub(super) fn conditions(&self, backend: &dyn Backend) -> Conditions {
        Conditions::new(&self.experiment, backend.name(), backend.node_sha256())
    }

    /// Whether all runs use the same nodes.
    fn shares_nodes(&self) -> bool {
        self.system.shares_nodes() && self.jobs.is_none()
    }

    /// Whether the nodes stay up for another run after the run at `quorum`.
    pub(super) fn keeps_nodes_after(&self, quorum: Quorum) -> bool {
        let is_last = self.quorums.last() == Some(&quorum) && !(self.shares_rounds && self.round < self.rounds);
        self.shares_nodes() && !is_last
    }

    /// How runs may overlap on this backend. Fails if `--jobs` requests parallel runs and the backend cannot provide
    /// them.
    pub(super) fn overlap(&self, backend: &dyn Backend) -> anyhow::Result<Overlap> {
        match (self.jobs, backend.only_one_at_a_time()) {
            (Some(jobs), Some(why)) => bail!("--jobs {jobs}: {why}; omit --jobs to run the quorums sequentially"),
            (None, Some(_)) => Ok(Overlap::OneByOne),
            (None, None) if self.shares_nodes() => Ok(Overlap::OneByOne),
            (None, None) => Ok(self.together(backend).map_or(Overlap::StartWhilePreviousStops, Overlap::Together)),
            (Some(jobs), None) => Ok(Overlap::Runs(jobs)),
        }
    }

    /// The number of runs, if all can run in parallel at a low CPU load. The load is predictable only for labnode with
    /// injected delays.
    fn together(&self, backend: &dyn Backend) -> Option<NonZeroU32> {
        let is_lab = self.experiment.system.kind.as_str() == SystemName::LABNODE;
        if !self.is_auto || !is_lab || backend.is_virtual_time() || self.quorums.len() > MAX_PARALLEL_RUNS {
            return None;
        }
        let rates: Option<Vec<f64>> = self.quorums.iter().map(|quorum| self.rate_per_s(*quorum)).collect();
        let cpus = thread::available_parallelism().map_or(1.0, |number| number.get() as f64);
        let busy = rates?.iter().sum::<f64>() * CPU_PER_WRITE_S / cpus;
        let runs = u32::try_from(self.quorums.len()).ok().and_then(NonZeroU32::new).filter(|runs| runs.get() > 1)?;
        (busy <= MAX_CPU_LOAD).then(|| {
            note!(
                "measuring all {runs} quorums in parallel (about {:.0}% CPU load); use `--jobs 1` to run them \
                 sequentially",
                (100.0 * busy).ceil()
            );
            runs
        })
    }

    /// The expected writes per second without overhead, or `None` if it cannot be predicted.
    fn rate_per_s(&self, quorum: Quorum) -> Option<f64> {
        let experiment = self.experiment.at(quorum);
        let workload = &experiment.workload;
        let closed = |mean_ms: f64| f64::from(workload.concurrency.get()) * 1_000.0 / mean_ms;
        match workload.rate_per_s {
            Some(rate) => Some(f64::from(rate.get())),
            None => Some(closed(Prediction::new(&experiment, quorum).ok()?.mean_ms())),
        }
    }

    /// Text such as `, round 2 of 3`, or an empty string if there is only one round.
    pub(super) fn round_suffix(&self) -> String {
        if self.rounds > 1 { format!(", round {} of {}", self.round, self.rounds) } else { String::new() }
    }

    /// Warns about quorums above the follower count. They are allowed, so that users can observe the failures.
    pub(super) fn warn_of_impossible(&self) {
        for (quorum, followers) in self.impossible() {
            note!("W = {quorum} can never be reached by {followers} followers: every write should fail");
        }
    }

    /// Explains failed writes where W is above the number of followers.
    pub(super) fn explain_impossible(&self, runs: &[Summary]) {
        for (quorum, followers) in self.impossible() {
            let Some((_, run)) = self.quorums.iter().zip(runs).find(|(other, _)| **other == quorum) else { continue };
            let reason = format!("{followers} followers cannot provide {quorum} acknowledgements");
            let what = match run.n {
                0 => format!("every write failed, since {reason}"),
                n => format!(
                    "{n} writes were acknowledged, though {reason}: the system silently waits for fewer followers"
                ),
            };
            note!(
                "W = {quorum}: {what}; reports that cover other values of W exclude this run; to remove the run, \
                 delete {}",
                self.data.run(quorum).display()
            );
        }
    }

    /// Each quorum that exceeds its follower count, with that count.
    fn impossible(&self) -> impl Iterator<Item = (Quorum, Followers)> {
        let runs = self.quorums.iter().map(|quorum| (*quorum, self.experiment.at(*quorum).followers));
        runs.filter(|(quorum, followers)| quorum.get() > followers.get())
    }

    /// Whether `--resume` can keep the saved run at `quorum`. Fails if that run was made under different conditions.
    pub(super) fn keeps(&self, quorum: Quorum, backend: &dyn Backend) -> anyhow::Result<bool> {
        let path = self.data.run(quorum);
        if !path.exists() {
            return Ok(false);
        }
        let earlier = RunData::load(&path)?.manifest;
        self.check_resumable(quorum, &earlier, backend.name(), backend.node_sha256())?;
        Ok(true)
    }

    /// Fails if `--resume` would refuse a saved run. A dry run prepares no backend, so it assumes that the node binary and
    /// the choice of `auto` are unchanged.
    pub(super) fn check_saved_runs(&self) -> anyhow::Result<()> {
        for quorum in self.quorums.iter().filter(|quorum| self.data.run(**quorum).exists()) {
            let earlier = Manifest::load(&self.data.run(*quorum))?;
            let backend = match self.experiment.backend {
                choice if choice == BackendChoice::Auto || choice == earlier.config.backend => {
                    earlier.backend.name.clone()
                }
                choice => choice.to_string(),
            };
            self.check_resumable(*quorum, &earlier, &backend, earlier.node_sha256.clone())?;
        }
        Ok(())
    }

    fn check_resumable(
        &self,
        quorum: Quorum,
        earlier: &Manifest,
        backend: &str,
        node_sha256: Option<String>,
    ) -> anyhow::Result<()> {
        let mut difference =
            Conditions::of(earlier).difference(&Conditions::new(&self.experiment, backend, node_sha256));
        let planned = Experiment { backend: earlier.config.backend, ..self.experiment.at(quorum) };
        if difference.is_empty() && earlier.config_sha256 != config_sha256(&planned)? {
            "another value of `quorums`, `expect`, `reads` or a credential".clone_into(&mut difference);
        }
        ensure!(
            difference.is_empty(),
            "{}: this run was made with {difference}; run without --resume to repeat all runs",
            self.data.run(quorum).display()
        );
        Ok(())
    }
}
