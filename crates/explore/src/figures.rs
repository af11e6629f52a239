//! Metrics of one simulated run, and their aggregates over all runs of a point.

use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::grid::Point;
use super::traces::{ReplayMetrics, TracedRun, to_u32};
use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::Micros;
use labctl_metrics::{PredictedLag, Prediction, RunConsistency, Sample, is_enough, predicted_visible_ms};
use labctl_run::sim::{SimError, simulate_and};

/// One run's contribution to its point.
#[derive(Debug, Clone, PartialEq)]
pub struct RunOutcome {
    /// Writes that missed their quorum.
    pub failed: u64,
    /// Writes that received no response.
    pub unknown: u64,
    /// Latency of each acknowledged write.
    pub latencies_us: Vec<u32>,
    /// For each acknowledged write that reached all followers, the time from its acknowledgement to its last arrival.
    pub lags_us: Vec<u32>,
    /// The mean fraction of followers that had a write when it was acknowledged. `None` if no write was acknowledged.
    pub fresh_at_ack: Option<f64>,
    /// For each arrival after a write's acknowledgement, the time since that acknowledgement.
    pub gaps_us: Vec<u32>,
    /// Arrivals of acknowledged writes before their acknowledgement.
    pub copies_at_ack: u64,
    /// The expected number of arrivals: acknowledged writes times followers.
    pub copies: u64,
    /// Whether acknowledgements are instant, in which case `copies_at_ack` has no sampling error.
    pub has_instant_acks: bool,
    /// The number of follower-key pairs.
    pub pairs: u64,
    /// Pairs that differed from the leader when the last write completed.
    pub behind: u64,
    /// Pairs that still differed after replication had finished.
    pub diverged: u64,
    /// Whether every message had arrived at the end.
    pub settled: bool,
    /// The fraction of the run during which some acknowledged write was on no follower. This is the probability that a
    /// leader crash at a random time loses a write.
    pub losing: f64,
    /// The time-averaged number of acknowledged writes that were on no follower.
    pub lost: f64,
    /// The time-averaged number of acknowledged writes that promoting a random follower would lose.
    pub lacking: f64,
}

impl RunOutcome {
    /// Simulates the point's run with this zero-based number.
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

    fn new(run: &RunData, replay: ReplayMetrics, followers: usize) -> Self {
        let count = |outcome| run.writes.iter().filter(|row| row.outcome == outcome).count() as u64;
        let ok = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok);
        let latencies_us: Vec<u32> = ok.map(|row| to_u32(row.latency_us.get())).collect();
        let consistency = RunConsistency::without_matches(run);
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

/// The metric columns of `points.csv`. Latencies are pooled over the acknowledged writes of all runs, and probabilities
/// range from 0 to 1.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct PointMetrics {
    /// Acknowledged writes.
    pub ok: u64,
    /// Writes that missed their quorum.
    pub failed: u64,
    /// Writes that received no response.
    pub unknown: u64,
    /// Runs with messages still in flight at the deadline.
    pub unsettled_runs: u64,
    /// Mean latency.
    pub mean_ms: Option<f64>,
    /// Standard error of the mean latency.
    pub mean_se_ms: Option<f64>,
    /// Median latency.
    pub median_ms: Option<f64>,
    /// 95th percentile of latency.
    pub p95_ms: Option<f64>,
    /// 99th percentile of latency.
    pub p99_ms: Option<f64>,
    /// Predicted mean latency, if the model applies.
    pub predicted_mean_ms: Option<f64>,
    /// Follower-key pairs per run.
    pub pairs: f64,
    /// Pairs per run that differed from the leader when the last write completed.
    pub behind: f64,
    /// Pairs per run that still differed after replication had finished.
    pub diverged: f64,
    /// Standard error of `diverged`, or `None` for a single run.
    pub diverged_se: Option<f64>,
    /// Runs with at least one divergent pair.
    pub diverged_runs: u64,
    /// The probability that a random follower has not received a write when the write is acknowledged.
    pub stale_at_ack: Option<f64>,
    /// The prediction for `stale_at_ack`.
    pub predicted_stale_at_ack: Option<f64>,
    /// The time after the acknowledgement at which 99% of reads from a random follower see the write. `None` if 99% is
    /// never reached or the sample is too small.
    pub t99_ms: Option<f64>,
    /// Like `t99_ms`, for 99.9%.
    pub t999_ms: Option<f64>,
    /// The prediction for `t99_ms`, or `None` if there is no closed form.
    pub predicted_t99_ms: Option<f64>,
    /// Mean time from a write's acknowledgement until the last follower had it.
    pub lag_mean_ms: Option<f64>,
    /// The 99th percentile of that replication lag.
    pub lag_p99_ms: Option<f64>,
    /// The probability that a leader crash at a random time loses an acknowledged write.
    pub crash_loses_chance: f64,
    /// The mean number of acknowledged writes that such a crash loses.
    pub crash_loses: f64,
    /// The mean number of acknowledged writes lost if a random follower is then promoted.
    pub failover_loses: f64,
}

impl PointMetrics {
    /// Aggregates runs, which must be ordered by run number, and attaches the predictions.
    pub fn from_runs(point: &Point, runs: &[RunOutcome]) -> Self {
        let Point { experiment, quorum, .. } = point;
        let gaps = pooled(runs, |run| &run.gaps_us);
        let latencies = pooled(runs, |run| &run.latencies_us);
        let lags = pooled(runs, |run| &run.lags_us);
        let sum = |metric: fn(&RunOutcome) -> u64| runs.iter().map(metric).sum::<u64>();
        let mean = |metric: fn(&RunOutcome) -> f64| rounded(average(runs.iter().map(metric)).unwrap_or(0.0));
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
            predicted_mean_ms: ms(Prediction::new(experiment, *quorum).ok().map(|prediction| prediction.mean_ms())),
            pairs: mean(|run| run.pairs as f64),
            behind: mean(|run| run.behind as f64),
            diverged: mean(|run| run.diverged as f64),
            diverged_se: standard_error(runs.iter().map(|run| run.diverged as f64)).map(rounded),
            diverged_runs: sum(|run| u64::from(run.diverged > 0)),
            stale_at_ack: stale.map(rounded),
            predicted_stale_at_ack: PredictedLag::new(experiment, *quorum).behind.map(rounded),
            t99_ms: ms(visible_ms(&gaps, runs, 0.99)),
            t999_ms: ms(visible_ms(&gaps, runs, 0.999)),
            predicted_t99_ms: ms(predicted_visible_ms(experiment, *quorum, 0.99)),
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

/// The time after the acknowledgement by which a fraction `p` of the expected arrivals had occurred. `gaps` contains
/// the delays of the arrivals that followed their acknowledgement.
fn visible_ms(gaps: &Sample, runs: &[RunOutcome], p: f64) -> Option<f64> {
    let sum = |metric: fn(&RunOutcome) -> u64| runs.iter().map(metric).sum::<u64>();
    let (copies, at_ack) = (sum(|run| run.copies), sum(|run| run.copies_at_ack));
    // The epsilon prevents floating-point error from rounding an exact integer up.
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
    let n = values.clone().count() as f64;
    let squares: f64 = values.map(|value| (value - mean).powi(2)).sum();
    if n > 1.0 { Some((squares / (n - 1.0) / n).sqrt()) } else { None }
}

/// Rounds to six decimals, which exceeds the precision of the results and keeps the file readable.
fn rounded(value: f64) -> f64 {
    (value * 1e6).round() / 1e6
}
