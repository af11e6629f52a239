//! Writes a second without delays, of several systems that ran in turn.

use std::cmp::Reverse;

use jiff::Timestamp;
use serde::Serialize;

use crate::run_figures::RunFigures;
use labctl_core::config::ExperimentName;
use labctl_core::data::HostFacts;
use labctl_core::model::SystemFacts;

/// Fewest writes of a run that tells a throughput: opening connections would weigh too much in a shorter one.
pub const MIN_WRITES: u32 = 1_000;

/// Writes a second of one system at one W under one load, round by round.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Throughput {
    /// The experiment that measured it.
    pub experiment: ExperimentName,
    /// The system's name.
    pub system: String,
    /// Its version; `None` if it told none.
    pub version: Option<String>,
    /// W.
    pub quorum: u32,
    /// N.
    pub followers: u32,
    /// Writes at a time.
    pub concurrency: u32,
    pub keys: u32,
    /// Writes of a round.
    pub writes: u32,
    /// Acknowledged writes a second, by round.
    pub rounds_per_s: Vec<f64>,
    /// Their median.
    pub median_per_s: f64,
    /// The median over the rounds of a round's median latency, in milliseconds.
    pub latency_ms: f64,
    /// Writes of all rounds that were not acknowledged.
    pub not_acknowledged: u64,
    /// Rounds during which labctl or the machine stood still, and which may be slow for that.
    pub rounds_with_gaps: u32,
    /// Whether no other system ran a later round under this load before this one's earlier round. `None` of one round,
    /// and where no time of day is kept.
    pub in_turn: Option<bool>,
    #[serde(skip)]
    under_test: SystemUnderTest,
}

/// One round.
struct Round {
    started: Option<Timestamp>,
    rate_per_s: f64,
    latency_ms: f64,
    not_acknowledged: u64,
    has_gaps: bool,
}

impl Round {
    /// Of a run without faults, whose median latency is that of all acknowledged writes.
    fn of(run: &RunFigures) -> Option<Self> {
        Some(Self {
            started: run.manifest.started.as_deref().and_then(|started| started.parse().ok()),
            rate_per_s: run.load?.rate_per_s,
            latency_ms: run.latency.median?.value_ms,
            not_acknowledged: run.latency.failed + run.latency.unknown,
            has_gaps: !run.manifest.gaps.is_empty(),
        })
    }
}

/// Of those of the runs that have neither delays nor faults, and enough writes: by load, the one with the most writes at a time
/// first, then by W and experiment. Runs of one experiment, system and W are rounds.
pub(super) fn throughputs(runs: &[&RunFigures]) -> Vec<Throughput> {
    let mut series: Vec<(&RunFigures, Vec<Round>)> = Vec::new();
    for run in runs.iter().filter(|run| tells_throughput(run)) {
        let Some(round) = Round::of(run) else { continue };
        match series.iter_mut().find(|(first, _)| are_rounds(first, run)) {
            Some((_, rounds)) => rounds.push(round),
            None => series.push((run, vec![round])),
        }
    }
    series.iter_mut().for_each(|(_, rounds)| rounds.sort_by_key(|round| round.started));
    let in_turn = (0..series.len()).map(|index| is_in_turn(&series, index));
    let mut all: Vec<Throughput> =
        series.iter().zip(in_turn).map(|((run, rounds), in_turn)| Throughput::of(run, rounds, in_turn)).collect();
    all.sort_by_key(|of| (Reverse(of.concurrency), of.load(), of.quorum, of.experiment.clone()));
    all
}

fn tells_throughput(run: &RunFigures) -> bool {
    let config = &run.manifest.config;
    let is_still =
        !config.network.has_delays(config.followers.get()) && config.faults.is_empty() && run.faults.is_none();
    // In virtual time a write without delays takes no time.
    is_still && config.workload.writes.get() >= MIN_WRITES && !run.manifest.backend.is_virtual_time()
}

/// Whether two runs are rounds of one experiment, system and W.
fn are_rounds(a: &RunFigures, b: &RunFigures) -> bool {
    let (one, other) = (&a.manifest, &b.manifest);
    (&one.experiment, one.quorum, one.config.followers) == (&other.experiment, other.quorum, other.config.followers)
        && load(a) == load(b)
        && SystemUnderTest::of(a) == SystemUnderTest::of(b)
}

/// Under which load: writes at a time, keys, writes.
fn load(run: &RunFigures) -> (u32, u32, u32) {
    let workload = &run.manifest.config.workload;
    (workload.concurrency.get(), workload.keys.get(), workload.writes.get())
}

impl Throughput {
    fn of(run: &RunFigures, rounds: &[Round], in_turn: Option<bool>) -> Self {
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
            under_test: SystemUnderTest::of(run),
        }
    }

    /// Under which load: writes at a time, keys, writes.
    pub const fn load(&self) -> (u32, u32, u32) {
        (self.concurrency, self.keys, self.writes)
    }

    /// Whether it is of the program that a run measured, at the run's quorum.
    pub(super) fn is_of(&self, run: &RunFigures) -> bool {
        self.quorum == run.manifest.quorum.get() && self.under_test == SystemUnderTest::of(run)
    }
}

/// Whether each round of a series began after the earlier rounds of all others under the same load at the same W.
fn is_in_turn(series: &[(&RunFigures, Vec<Round>)], index: usize) -> Option<bool> {
    let (own, rounds) = series.get(index)?;
    let is_beside = |run: &RunFigures| load(run) == load(own) && run.manifest.quorum == own.manifest.quorum;
    let others = series.iter().enumerate().filter(|(other, (run, _))| *other != index && is_beside(run));
    let mut others = others.peekable();
    others.peek().filter(|_| rounds.len() > 1)?;
    let mut is_in_turn = true;
    for (earlier, later) in others.flat_map(|(_, (_, theirs))| theirs.iter().zip(rounds.iter().skip(1))) {
        is_in_turn &= earlier.started? < later.started?;
    }
    Some(is_in_turn)
}

/// The middle value, or the mean of the two in the middle; 0 of none.
fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut sorted: Vec<f64> = values.collect();
    sorted.sort_by(f64::total_cmp);
    let middle = |index: usize| sorted.get(index).copied().unwrap_or_default();
    match sorted.len() {
        0 => 0.0,
        n => f64::midpoint(middle((n - 1) / 2), middle(n / 2)),
    }
}

/// A version of a system, where its nodes ran, and the machine: one run may tell a figure of another only if all are the same.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct SystemUnderTest {
    system: Option<(String, String)>,
    node_sha256: Option<String>,
    backend: String,
    host: Option<HostFacts>,
}

impl SystemUnderTest {
    /// What a run measured.
    pub(super) fn of(run: &RunFigures) -> Self {
        let manifest = &run.manifest;
        Self {
            system: manifest.system.as_ref().map(|system| (system.name.clone(), system.version.clone())),
            node_sha256: manifest.node_sha256.clone(),
            backend: manifest.backend.name.clone(),
            host: manifest.host.clone(),
        }
    }
}

/// The version that a system told.
pub(super) fn version(system: &SystemFacts) -> Option<String> {
    Some(system.version.clone()).filter(|version| !version.is_empty())
}
