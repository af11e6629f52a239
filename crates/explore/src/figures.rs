//! The figures of a simulated run, and those of a point over all its runs.

use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::grid::Point;
use super::replay::{ReplayFigures, TracedRun, to_u32};
use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::Micros;
use labctl_metrics::{RunConsistency, Sample, is_enough};
use labctl_run::sim::{SimError, simulate_and};

/// One run's contribution to its point.
#[derive(Debug, Clone, PartialEq)]
pub struct RunOutcome {
    /// Writes that missed their quorum.
    pub failed: u64,
    /// Writes without an answer.
    pub unknown: u64,
    /// Latency of each acknowledged write.
    pub latencies_us: Vec<u32>,
    /// Time from the acknowledgement until the last follower had it, of each acknowledged write that
    /// reached all of them.
    pub lags_us: Vec<u32>,
    /// The share of followers that had an acknowledged write when it was acknowledged, averaged
    /// over such writes; `None` without any.
    pub fresh_at_ack: Option<f64>,
    /// Time from the acknowledgement until a follower that lacked the write received it, of each
    /// acknowledged write and such follower.
    pub gaps_us: Vec<u32>,
    /// Arrivals of acknowledged writes before their acknowledgement.
    pub copies_at_ack: u64,
    /// Copies that acknowledged writes were to have: one per follower.
    pub copies: u64,
    /// Whether acknowledgements take no time: then which copies an acknowledgement finds there
    /// is no matter of chance.
    pub has_instant_acks: bool,
    /// Pairs of follower and key.
    pub pairs: u64,
    /// Pairs that differed when the last write was answered.
    pub behind: u64,
    /// Pairs that differed for good.
    pub diverged: u64,
    /// Whether every message had arrived at the end.
    pub settled: bool,
    /// The share of the load during which some acknowledged write was on no follower: the
    /// chance that the leader's death loses one for good.
    pub losing: f64,
    /// Acknowledged writes on no follower, averaged over every instant of the load.
    pub lost: f64,
    /// Acknowledged writes that one random follower lacks, averaged likewise: what promoting it
    /// would lose.
    pub lacking: f64,
}

impl RunOutcome {
    /// Acknowledged writes.
    pub fn ok(&self) -> u64 {
        self.latencies_us.len() as u64
    }

    /// Simulates the run of a point with this number, from 0.
    pub fn simulate(point: &Point, number: u64, cancel: &CancellationToken) -> Result<Self, SimError> {
        let experiment = point.run(number);
        simulate_and(&point.name, &experiment, point.quorum, cancel, |run, followers, start_us| {
            let replay = TracedRun {
                rows: &run.writes,
                followers,
                keys: &experiment.workload.key_numbers(experiment.seed),
                start_us,
                load_us: run.manifest.load_us,
            };
            Self::new(run, replay.replay(), followers.len())
        })
    }

    fn new(run: &RunData, replay: ReplayFigures, followers: usize) -> Self {
        let count = |outcome| run.writes.iter().filter(|row| row.outcome == outcome).count() as u64;
        let ok = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok);
        let latencies_us: Vec<u32> = ok.map(|row| to_u32(row.latency_us.get())).collect();
        let consistency = RunConsistency::of(run);
        let config = &run.manifest.config;
        let copies = (latencies_us.len() * followers) as u64;
        let load_us = run.manifest.load_us.get() as f64;
        let over_load = |sum: f64| if load_us > 0.0 { sum / load_us } else { 0.0 };
        Self {
            failed: count(WriteOutcome::Failed),
            unknown: count(WriteOutcome::Unknown),
            fresh_at_ack: (copies > 0).then(|| replay.copies_at_ack as f64 / copies as f64),
            gaps_us: replay.gaps_us,
            copies_at_ack: replay.copies_at_ack,
            copies,
            has_instant_acks: config.network.has_instant_acks(config.followers.get()),
            latencies_us,
            lags_us: replay.lags_us,
            pairs: consistency.settled.total.pairs(),
            behind: consistency.at_last_ack.total.differing(),
            diverged: consistency.settled.total.differing(),
            settled: run.manifest.settled,
            losing: over_load(replay.losing_us.get() as f64),
            lost: over_load(replay.lost_write_us as f64),
            lacking: over_load(replay.lacking_write_us as f64) / followers as f64,
        }
    }
}

/// Figures of a point: a column each. Latencies are in milliseconds, of all runs' acknowledged
/// writes together; chances are 0 to 1.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct PointFigures {
    /// Acknowledged writes.
    pub ok: u64,
    /// Writes that missed their quorum.
    pub failed: u64,
    /// Writes without an answer.
    pub unknown: u64,
    /// Runs in which something was still in flight at the deadline.
    pub unsettled_runs: u64,
    /// Mean latency.
    pub mean_ms: Option<f64>,
    /// Its standard error.
    pub mean_se_ms: Option<f64>,
    /// Median latency.
    pub median_ms: Option<f64>,
    /// 95th percentile of latency.
    pub p95_ms: Option<f64>,
    /// 99th percentile of latency.
    pub p99_ms: Option<f64>,
    /// Mean latency by theory, where it applies.
    pub predicted_mean_ms: Option<f64>,
    /// Pairs of follower and key, per run.
    pub pairs: f64,
    /// Pairs that differed when the last write was answered, per run.
    pub behind: f64,
    /// Pairs that differed for good, per run.
    pub diverged: f64,
    /// Its standard error. `None` if there was a single run.
    pub diverged_se: Option<f64>,
    /// Runs in which any pair differed for good.
    pub diverged_runs: u64,
    /// The chance that a read from one random follower, at the acknowledgement of a write, does
    /// not see it yet.
    pub stale_at_ack: Option<f64>,
    /// The same by theory.
    pub predicted_stale_at_ack: Option<f64>,
    /// How long after a write's acknowledgement such a read must begin to see it with a chance of
    /// 99 %. `None` if that never comes, or if there are too few copies to say.
    pub t99_ms: Option<f64>,
    /// The same for 99.9 %.
    pub t999_ms: Option<f64>,
    /// `t99_ms` by theory. `None` if there is no closed form.
    pub predicted_t99_ms: Option<f64>,
    /// Mean time from a write's acknowledgement until the last follower had it.
    pub lag_mean_ms: Option<f64>,
    /// 99th percentile of the same.
    pub lag_p99_ms: Option<f64>,
    /// The chance that some acknowledged write is on no follower when the leader dies at a
    /// random instant of the load.
    pub crash_loses_chance: f64,
    /// How many acknowledged writes are on no follower then, on average.
    pub crash_loses: f64,
    /// How many acknowledged writes one random follower lacks then, on average: what is lost
    /// when it takes over.
    pub failover_loses: f64,
}

/// What theory predicts of a point; `None` where it does not apply.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Predicted {
    /// Mean latency.
    pub mean_ms: Option<f64>,
    /// The chance of a stale read from one random follower at the acknowledgement.
    pub stale_at_ack: Option<f64>,
    /// The time until 99 % of such reads see a write.
    pub t99_ms: Option<f64>,
}

impl PointFigures {
    /// Sums up runs, in the order of their numbers, beside what theory predicts.
    pub fn from_runs(runs: &[RunOutcome], predicted: Predicted) -> Self {
        let gaps = pooled(runs, |run| &run.gaps_us);
        let latencies = pooled(runs, |run| &run.latencies_us);
        let lags = pooled(runs, |run| &run.lags_us);
        let sum = |of: fn(&RunOutcome) -> u64| runs.iter().map(of).sum::<u64>();
        let mean = |of: fn(&RunOutcome) -> f64| rounded(average(runs.iter().map(of)).unwrap_or(0.0));
        let ms = |value: Option<f64>| value.map(rounded);
        let stale = average(runs.iter().filter_map(|run| run.fresh_at_ack).map(|fresh| 1.0 - fresh));
        Self {
            ok: latencies.len() as u64,
            failed: sum(|run| run.failed),
            unknown: sum(|run| run.unknown),
            unsettled_runs: sum(|run| u64::from(!run.settled)),
            mean_ms: ms(latencies.mean_ms()),
            mean_se_ms: ms(latencies.mean().and_then(|mean| mean.standard_error_ms)),
            median_ms: ms(latencies.quantile_ms(0.5)),
            p95_ms: ms(latencies.quantile_ms(0.95)),
            p99_ms: ms(latencies.quantile_ms(0.99)),
            predicted_mean_ms: ms(predicted.mean_ms),
            pairs: mean(|run| run.pairs as f64),
            behind: mean(|run| run.behind as f64),
            diverged: mean(|run| run.diverged as f64),
            diverged_se: standard_error(runs.iter().map(|run| run.diverged as f64)).map(rounded),
            diverged_runs: sum(|run| u64::from(run.diverged > 0)),
            stale_at_ack: stale.map(rounded),
            predicted_stale_at_ack: predicted.stale_at_ack.map(rounded),
            t99_ms: ms(visible_ms(&gaps, runs, 0.99)),
            t999_ms: ms(visible_ms(&gaps, runs, 0.999)),
            predicted_t99_ms: ms(predicted.t99_ms),
            lag_mean_ms: ms(lags.mean_ms()),
            lag_p99_ms: ms(lags.quantile_ms(0.99)),
            crash_loses_chance: mean(|run| run.losing),
            crash_loses: mean(|run| run.lost),
            failover_loses: mean(|run| run.lacking),
        }
    }
}

fn pooled(runs: &[RunOutcome], times: fn(&RunOutcome) -> &Vec<u32>) -> Sample {
    runs.iter().flat_map(times).map(|us| Micros::from(*us)).collect()
}

/// The time after the acknowledgement by which a share `p` of the copies of acknowledged writes
/// had arrived, in milliseconds. `gaps` are those that arrived after it.
fn visible_ms(gaps: &Sample, runs: &[RunOutcome], p: f64) -> Option<f64> {
    let sum = |of: fn(&RunOutcome) -> u64| runs.iter().map(of).sum::<u64>();
    let (copies, at_ack) = (sum(|run| run.copies), sum(|run| run.copies_at_ack));
    // Without the small term, rounding could push a whole product up by one.
    let needed = (p * copies as f64 - 1e-6).ceil() as u64;
    match needed.checked_sub(at_ack) {
        None | Some(0) if copies > 0 && runs.iter().all(|run| run.has_instant_acks) => Some(0.0),
        _ if !is_enough(copies, p) => None,
        None | Some(0) => Some(0.0),
        Some(later) => gaps.iter_ms().nth(usize::try_from(later).ok()? - 1),
    }
}

fn average(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (count, sum) = values.fold((0_u64, 0.0), |(count, sum), value| (count + 1, sum + value));
    (count > 0).then(|| sum / count as f64)
}

/// The standard error of the mean. `None` for fewer than two values.
fn standard_error(values: impl Iterator<Item = f64> + Clone) -> Option<f64> {
    let mean = average(values.clone())?;
    let n = values.clone().count();
    let freedom = n.checked_sub(1).filter(|freedom| *freedom > 0)?;
    let squares: f64 = values.map(|value| (value - mean).powi(2)).sum();
    Some((squares / freedom as f64 / n as f64).sqrt())
}

/// Rounded to a millionth: nothing here is known better, and files are easier to read.
fn rounded(value: f64) -> f64 {
    (value * 1e6).round() / 1e6
}
