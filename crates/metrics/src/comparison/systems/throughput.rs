//! The throughput of several systems, measured in interleaved rounds without injected delays.

use std::cmp::Reverse;

use jiff::Timestamp;
use serde::Serialize;

use crate::latency::usability::failed_writes;
use crate::run::RunAnalysis;
use labctl_core::config::ExperimentName;
use labctl_core::data::HostFacts;
use labctl_core::model::SystemFacts;

/// The minimum number of writes for a throughput measurement. Connection setup would distort a shorter run.
pub(crate) const MIN_WRITES: u32 = 1_000;

/// The throughput of one system at one W under one workload.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Throughput {
    /// The experiment that measured the throughput.
    pub experiment: ExperimentName,
    /// The system's name.
    pub system: String,
    /// The system's version, if reported.
    pub version: Option<String>,
    /// W.
    pub quorum: u32,
    /// N.
    pub followers: u32,
    /// The number of concurrent writes.
    pub concurrency: u32,
    pub keys: u32,
    /// Writes per round.
    pub writes: u32,
    /// Acknowledged writes per second in each round.
    pub rounds_per_s: Vec<f64>,
    /// The median of `rounds_per_s`.
    pub median_per_s: f64,
    /// The median over the rounds of a round's median latency, in milliseconds.
    pub latency_ms: f64,
    /// Unacknowledged writes across all rounds.
    pub not_acknowledged: u64,
    /// Rounds that may have been slowed by a pause of labctl or the machine.
    pub rounds_with_gaps: u32,
    /// Whether the rounds were interleaved with those of other systems under the same workload. `None` if there is only
    /// one round or system, or no start times were recorded.
    pub in_turn: Option<bool>,
    #[serde(skip)]
    under_test: SystemUnderTest,
}

/// Groups the eligible runs into rounds by experiment, system and W. The result is sorted by descending concurrency,
/// then by workload, W and experiment.
pub(super) fn throughputs(runs: &[&RunAnalysis]) -> Vec<Throughput> {
    let mut series: Vec<Vec<&RunAnalysis>> = Vec::new();
    for run in runs.iter().filter(|run| measures_throughput(run)) {
        match series.iter_mut().find(|rounds| are_rounds(rounds[0], run)) {
            Some(rounds) => rounds.push(run),
            None => series.push(vec![run]),
        }
    }
    series.iter_mut().for_each(|rounds| rounds.sort_by_key(|run| started(run)));
    let mut all = Vec::new();
    for (index, rounds) in series.iter().enumerate() {
        all.push(Throughput::from_rounds(rounds, is_interleaved(&series, index)));
    }
    all.sort_by_key(|result| (Reverse(result.concurrency), result.load(), result.quorum, result.experiment.clone()));
    all
}

fn measures_throughput(run: &RunAnalysis) -> bool {
    let config = &run.manifest.config;
    let is_baseline =
        !config.network.has_delays(config.followers.get()) && config.faults.is_empty() && run.faults.is_none();
    // In virtual time a write without delays takes no time.
    // Without faults, the median latency covers all acknowledged writes.
    let has_results = run.load.is_some() && run.latency.median.is_some();
    is_baseline && has_results && config.workload.writes.get() >= MIN_WRITES && !run.manifest.backend.is_virtual_time()
}

fn started(run: &RunAnalysis) -> Option<Timestamp> {
    run.manifest.started.as_deref()?.parse().ok()
}

/// Whether two runs are rounds of one experiment, system and W.
fn are_rounds(a: &RunAnalysis, b: &RunAnalysis) -> bool {
    let (first, second) = (&a.manifest, &b.manifest);
    (&first.experiment, first.quorum, first.config.followers)
        == (&second.experiment, second.quorum, second.config.followers)
        && load(a) == load(b)
        && SystemUnderTest::from_run(a) == SystemUnderTest::from_run(b)
}

/// The workload as (concurrency, keys, writes).
fn load(run: &RunAnalysis) -> (u32, u32, u32) {
    let workload = &run.manifest.config.workload;
    (workload.concurrency.get(), workload.keys.get(), workload.writes.get())
}

impl Throughput {
    fn from_rounds(rounds: &[&RunAnalysis], in_turn: Option<bool>) -> Self {
        let run = rounds[0];
        let rates_per_s = rounds.iter().filter_map(|run| Some(run.load?.rate_per_s));
        let (manifest, (concurrency, keys, writes)) = (&run.manifest, load(run));
        Self {
            experiment: manifest.experiment.clone(),
            system: manifest.system_name().to_owned(),
            version: manifest.system.as_ref().and_then(version),
            quorum: manifest.quorum.get(),
            followers: manifest.config.followers.get(),
            concurrency,
            keys,
            writes,
            rounds_per_s: rates_per_s.clone().collect(),
            median_per_s: median(rates_per_s),
            latency_ms: median(rounds.iter().filter_map(|run| run.summary.median_ms)),
            not_acknowledged: failed_writes(rounds),
            rounds_with_gaps: rounds.iter().filter(|run| !run.manifest.gaps.is_empty()).count() as u32,
            in_turn,
            under_test: SystemUnderTest::from_run(run),
        }
    }

    /// The workload as (concurrency, keys, writes).
    pub const fn load(&self) -> (u32, u32, u32) {
        (self.concurrency, self.keys, self.writes)
    }

    /// Whether this result is for the same system and quorum as `run`.
    pub(super) fn matches(&self, run: &RunAnalysis) -> bool {
        self.quorum == run.manifest.quorum.get() && self.under_test == SystemUnderTest::from_run(run)
    }
}

/// Whether each round of a series began after the earlier rounds of all others with the same workload and W.
fn is_interleaved(series: &[Vec<&RunAnalysis>], index: usize) -> Option<bool> {
    let rounds = series.get(index)?;
    let own = rounds[0];
    let is_comparable = |run: &RunAnalysis| load(run) == load(own) && run.manifest.quorum == own.manifest.quorum;
    let others = series.iter().enumerate().filter(|(other, theirs)| *other != index && is_comparable(theirs[0]));
    let mut others = others.peekable();
    others.peek().filter(|_| rounds.len() > 1)?;
    let mut is_interleaved = true;
    for (earlier, later) in others.flat_map(|(_, theirs)| theirs.iter().zip(rounds.iter().skip(1))) {
        is_interleaved &= started(earlier)? < started(later)?;
    }
    Some(is_interleaved)
}

/// There must be at least one value.
fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut sorted: Vec<f64> = values.collect();
    sorted.sort_by(f64::total_cmp);
    f64::midpoint(sorted[(sorted.len() - 1) / 2], sorted[sorted.len() / 2])
}

/// A system's version, backend and host. Metrics from different runs can be combined only if all of these match.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct SystemUnderTest {
    system: Option<(String, String)>,
    node_sha256: Option<String>,
    backend: String,
    host: Option<HostFacts>,
}

impl SystemUnderTest {
    pub(super) fn from_run(run: &RunAnalysis) -> Self {
        let manifest = &run.manifest;
        Self {
            system: manifest.system.as_ref().map(|system| (system.name.clone(), system.version.clone())),
            node_sha256: manifest.node_sha256.clone(),
            backend: manifest.backend.name.clone(),
            host: manifest.host.clone(),
        }
    }
}

pub(super) fn version(system: &SystemFacts) -> Option<String> {
    Some(system.version.clone()).filter(|version| !version.is_empty())
}
