//! The throughput of several systems, measured in interleaved rounds without injected delays.

use std::cmp::Reverse;

use jiff::Timestamp;
use serde::Serialize;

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

struct Round {
    started: Option<Timestamp>,
    rate_per_s: f64,
    latency_ms: f64,
    not_acknowledged: u64,
    has_gaps: bool,
}

impl Round {
    /// The run must have no faults, so that its median latency covers all acknowledged writes.
    fn from_run(run: &RunAnalysis) -> Option<Self> {
        Some(Self {
            started: run.manifest.started.as_deref().and_then(|started| started.parse().ok()),
            rate_per_s: run.load?.rate_per_s,
            latency_ms: run.latency.median?.value_ms,
            not_acknowledged: run.latency.failed + run.latency.unknown,
            has_gaps: !run.manifest.gaps.is_empty(),
        })
    }
}

/// Groups the eligible runs into rounds by experiment, system and W. The result is sorted by descending concurrency,
/// then by workload, W and experiment.
pub(super) fn throughputs(runs: &[&RunAnalysis]) -> Vec<Throughput> {
    let mut series: Vec<(&RunAnalysis, Vec<Round>)> = Vec::new();
    for run in runs.iter().filter(|run| measures_throughput(run)) {
        let Some(round) = Round::from_run(run) else { continue };
        match series.iter_mut().find(|(first, _)| are_rounds(first, run)) {
            Some((_, rounds)) => rounds.push(round),
            None => series.push((run, vec![round])),
        }
    }
    series.iter_mut().for_each(|(_, rounds)| rounds.sort_by_key(|round| round.started));
    let in_turn = (0..series.len()).map(|index| is_interleaved(&series, index));
    let mut all: Vec<Throughput> =
        series.iter().zip(in_turn).map(|((run, rounds), in_turn)| Throughput::from_run(run, rounds, in_turn)).collect();
    all.sort_by_key(|result| (Reverse(result.concurrency), result.load(), result.quorum, result.experiment.clone()));
    all
}

fn measures_throughput(run: &RunAnalysis) -> bool {
    let config = &run.manifest.config;
    let is_baseline =
        !config.network.has_delays(config.followers.get()) && config.faults.is_empty() && run.faults.is_none();
    // In virtual time a write without delays takes no time.
    is_baseline && config.workload.writes.get() >= MIN_WRITES && !run.manifest.backend.is_virtual_time()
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
    fn from_run(run: &RunAnalysis, rounds: &[Round], in_turn: Option<bool>) -> Self {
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
            rounds_per_s: rounds.iter().map(|round| round.rate_per_s).collect(),
            median_per_s: median(rounds.iter().map(|round| round.rate_per_s)),
            latency_ms: median(rounds.iter().map(|round| round.latency_ms)),
            not_acknowledged: rounds.iter().map(|round| round.not_acknowledged).sum(),
            rounds_with_gaps: rounds.iter().map(|round| u32::from(round.has_gaps)).sum(),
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
fn is_interleaved(series: &[(&RunAnalysis, Vec<Round>)], index: usize) -> Option<bool> {
    let (own, rounds) = series.get(index)?;
    let is_comparable = |run: &RunAnalysis| load(run) == load(own) && run.manifest.quorum == own.manifest.quorum;
    let others = series.iter().enumerate().filter(|(second, (run, _))| *second != index && is_comparable(run));
    let mut others = others.peekable();
    others.peek().filter(|_| rounds.len() > 1)?;
    let mut is_interleaved = true;
    for (earlier, later) in others.flat_map(|(_, (_, theirs))| theirs.iter().zip(rounds.iter().skip(1))) {
        is_interleaved &= earlier.started? < later.started?;
    }
    Some(is_interleaved)
}

/// The median, or 0 if there are no values.
fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut sorted: Vec<f64> = values.collect();
    sorted.sort_by(f64::total_cmp);
    let middle = |index: usize| sorted.get(index).copied().unwrap_or_default();
    match sorted.len() {
        0 => 0.0,
        n => f64::midpoint(middle((n - 1) / 2), middle(n / 2)),
    }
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
