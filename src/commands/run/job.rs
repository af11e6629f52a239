//! One experiment as it is about to be run: file and command line put together.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::thread;

use anyhow::{Context, bail};

use super::turns::Overlap;
use crate::clusters::Backend;
use crate::commands::cli::{Jobs, Paths, QuorumSelection, Run};
use crate::commands::experiments::network_in_words;
use crate::commands::nodes::SharedCluster;
use crate::commands::output::note;
use crate::config::{Config, Experiment, ExperimentName, MAX_SEED, SwarmSettings, SystemConfig};
use crate::data::{DataFolder, RunData, config_sha256};
use crate::metrics::{Prediction, Summary};
use crate::model::{Followers, Quorum, SystemName};
use crate::systems::{System, system_of};

/// The processor time of a write to the lab's nodes with all that comes of it, in seconds: more than docs/performance.md has.
const WRITE_S: f64 = 0.001;
/// The share of the processors' time up to which runs do not disturb each other.
const MOST_BUSY: f64 = 0.1;
/// Most runs that are measured at once: an engine has some thirty networks.
const MOST_TOGETHER: usize = 8;

pub(super) struct Job {
    pub(super) name: ExperimentName,
    /// Its resolved configuration.
    pub(super) experiment: Experiment,
    pub(super) system: Arc<dyn System>,
    /// The quorums to run, in this order.
    pub(super) quorums: Vec<Quorum>,
    /// How many of them may be measured side by side. `None` for one after the other.
    jobs: Option<NonZeroU32>,
    /// Whether all of them are to be measured at once, if they do not disturb each other.
    is_free: bool,
    /// Which of its rounds this is, from 1.
    pub(super) round: u32,
    pub(super) rounds: u32,
    /// Where the runs of its first round go.
    pub(super) first_round: DataFolder,
    /// Where the runs of this round go.
    pub(super) data: DataFolder,
    pub(super) report: PathBuf,
    pub(super) swarm: SwarmSettings,
    /// Nodes that the last run has left to the next one.
    pub(super) running: RunningNodes,
    /// Whether the next round uses them too.
    shares_rounds: bool,
}

/// Nodes that runs of one experiment use one after the other.
pub(super) type RunningNodes = Arc<Mutex<Option<SharedCluster>>>;

/// Each round draws its delays anew, or rounds would tell nothing of how far runs differ.
fn seed_of_round(seed: u64, round: u32) -> u64 {
    let further = u64::from(round - 1);
    // Behind the greatest comes the least.
    if seed > MAX_SEED - further { further } else { seed + further }
}

impl Job {
    /// Puts together what the file and the command line say.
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
        let first_round = DataFolder::for_experiment(&paths.data, name, &config.default);
        let data = first_round.round(round);
        let rounds = args.rounds;
        let report = if *name == config.default { paths.report.clone() } else { paths.report.join(name.as_str()) };
        Ok(Self {
            name: name.clone(),
            experiment,
            system,
            quorums,
            jobs: match args.jobs {
                Jobs::Number(jobs) if jobs.get() > 1 => Some(jobs),
                Jobs::Number(_) | Jobs::Auto => None,
            },
            is_free: args.jobs == Jobs::Auto,
            round,
            rounds,
            first_round,
            data,
            report,
            swarm: config.swarm.clone(),
            // Drawn delays differ from round to round, and proxies draw them by the seed with which they start.
            shares_rounds: running.is_some() && has_constant_delays,
            running: running.unwrap_or_default(),
        })
    }

    /// Says what would be run, and how long it would take by theory.
    pub(super) fn describe(&self, with_report: bool) -> String {
        let network = &self.experiment.network;
        let mut text = format!(
            "experiment {}{}: {}; {}; {}; seed {}; backend {}",
            self.name,
            self.of_rounds(),
            self.experiment.workload.in_words().join(", "),
            self.experiment.in_words().join(", "),
            network_in_words(&self.experiment),
            self.experiment.seed,
            self.experiment.backend,
        );
        if self.experiment.system != SystemConfig::default() {
            text += &format!("\n  {}", self.experiment.system.in_words());
        }
        for own in network.overrides_in_words() {
            text += &format!("\n  {own}");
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

    /// Whether all its runs use the same nodes.
    fn shares_nodes(&self) -> bool {
        self.system.shares_nodes() && self.jobs.is_none()
    }

    /// Whether the next run uses the nodes of the one at this quorum.
    pub(super) fn keeps_nodes_after(&self, quorum: Quorum) -> bool {
        let is_last = self.quorums.last() == Some(&quorum) && !(self.shares_rounds && self.round < self.rounds);
        self.shares_nodes() && !is_last
    }

    /// What its runs may have in common on this backend. An error when more runs at a time were asked for than the nodes allow.
    pub(super) fn overlap(&self, backend: &dyn Backend) -> anyhow::Result<Overlap> {
        match (self.jobs, backend.only_one_at_a_time()) {
            (Some(jobs), Some(why)) => bail!("--jobs {jobs}: {why}; without --jobs one run follows the other"),
            (None, Some(_)) => Ok(Overlap::OneByOne),
            (None, None) if self.shares_nodes() => Ok(Overlap::OneByOne),
            (None, None) => Ok(self.together(backend).map_or(Overlap::StartWhilePreviousStops, Overlap::Together)),
            (Some(jobs), None) => Ok(Overlap::Runs(jobs)),
        }
    }

    /// How many runs are measured at once because their writes take little of the processors. `None` where that would disturb, or
    /// is not known: of systems other than the lab's, and without delays.
    fn together(&self, backend: &dyn Backend) -> Option<NonZeroU32> {
        let is_lab = self.experiment.system.kind.as_str() == SystemName::LABNODE;
        if !self.is_free || !is_lab || backend.is_virtual_time() || self.quorums.len() > MOST_TOGETHER {
            return None;
        }
        let rates: Option<Vec<f64>> = self.quorums.iter().map(|quorum| self.rate_per_s(*quorum)).collect();
        let processors = thread::available_parallelism().map_or(1.0, |number| number.get() as f64);
        let busy = rates?.iter().sum::<f64>() * WRITE_S / processors;
        let runs = u32::try_from(self.quorums.len()).ok().and_then(NonZeroU32::new).filter(|runs| runs.get() > 1)?;
        (busy <= MOST_BUSY).then(|| {
            note!(
                "all {runs} quorums are measured at once: that takes {:.0} % of this machine's processors; `--jobs 1` takes one \
                 after the other",
                (100.0 * busy).ceil()
            );
            runs
        })
    }

    /// How many writes a second a run makes, if software took no time. `None` if that is not known.
    fn rate_per_s(&self, quorum: Quorum) -> Option<f64> {
        let experiment = self.experiment.at(quorum);
        let workload = &experiment.workload;
        let closed = |mean_ms: f64| f64::from(workload.concurrency.get()) * 1_000.0 / mean_ms;
        match workload.rate_per_s {
            Some(rate) => Some(f64::from(rate.get())),
            None => Some(closed(Prediction::new(&experiment, quorum).ok()?.mean_ms())),
        }
    }

    /// `, round 2 of 3`; nothing of one round.
    pub(super) fn of_rounds(&self) -> String {
        if self.rounds > 1 { format!(", round {} of {}", self.round, self.rounds) } else { String::new() }
    }

    /// Warns of quorums that no write can reach: they may be run, to see the refusals.
    pub(super) fn warn_of_impossible(&self) {
        for (quorum, followers) in self.impossible() {
            note!("W = {quorum} can never be reached by {followers} followers: every write should fail");
        }
    }

    /// Explains failed writes where W is above the number of followers.
    pub(super) fn tell_impossible(&self, runs: &[Summary]) {
        for (quorum, followers) in self.impossible() {
            let Some((_, run)) = self.quorums.iter().zip(runs).find(|(other, _)| **other == quorum) else { continue };
            let never = format!("{followers} followers can never acknowledge one {quorum} times");
            let what = match run.n {
                0 => format!("every write failed, since {never}"),
                n => format!(
                    "{n} writes were acknowledged, though {never}: the system waits for fewer, and does not say so"
                ),
            };
            note!(
                "W = {quorum}: {what}; a report with other quorums leaves this run out, and deleting {} removes it",
                self.data.run(quorum).display()
            );
        }
    }

    /// Quorums that no write can reach, and the number of followers that are too few for each.
    fn impossible(&self) -> impl Iterator<Item = (Quorum, Followers)> {
        let runs = self.quorums.iter().map(|quorum| (*quorum, self.experiment.at(*quorum).followers));
        runs.filter(|(quorum, followers)| quorum.get() > followers.get())
    }

    /// Whether `--resume` may keep the run at this quorum. An error if there is one made under other conditions: the two would
    /// not be one experiment.
    pub(super) fn keeps(&self, quorum: Quorum, backend: &dyn Backend) -> anyhow::Result<bool> {
        let path = self.data.run(quorum);
        if !path.exists() {
            return Ok(false);
        }
        let earlier = RunData::load(&path)?.manifest;
        let now = config_sha256(&self.experiment.at(quorum))?;
        let differences: Vec<&str> = [
            (earlier.seed != self.experiment.seed, "seed"),
            (earlier.config_sha256 != now, "configuration"),
            (earlier.node_sha256 != backend.node_sha256(), "node binary"),
            (earlier.backend.name != backend.name(), "backend"),
        ]
        .into_iter()
        .filter_map(|(differs, what)| differs.then_some(what))
        .collect();
        if !differences.is_empty() {
            bail!(
                "{}: this run was made with another {}; run without --resume to make all of them anew",
                path.display(),
                differences.join(" and another ")
            );
        }
        Ok(true)
    }
}
