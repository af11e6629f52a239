//! Predicts a run's results by seeded Monte Carlo simulation, using the configured delays and no overhead.

use serde::Serialize;

use crate::loss::failover::keeps_order;
use labctl_core::config::{Arrivals, Concurrency, Experiment, Pacing, Rate, Workload};
use labctl_core::model::{CatchUp, Quorum, named_stream};
use labctl_trials::Trial;
pub(crate) use labctl_trials::{Model, SimulatedWrite};

#[cfg(test)]
mod tests;

/// The distribution of a metric across trials.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Expectation {
    pub mean: f64,
    /// The Monte Carlo standard error of the mean.
    pub standard_error: f64,
    /// The 2.5th percentile.
    pub low: f64,
    /// The 97.5th percentile.
    pub high: f64,
}

impl Expectation {
    /// `values` must be non-empty and finite.
    pub(crate) fn from_values(mut values: Vec<f64>) -> Self {
        values.sort_by(f64::total_cmp);
        let n = values.len() as f64;
        let mean = values.iter().sum::<f64>() / n;
        let squares: f64 = values.iter().map(|value| (value - mean).powi(2)).sum();
        let beyond = (n * 0.025) as usize;
        let at = |index: usize| values.get(index).copied().unwrap_or(mean);
        Self {
            mean,
            standard_error: (squares / (n - 1.0).max(1.0) / n).sqrt(),
            low: at(beyond),
            high: at(values.len() - 1 - beyond),
        }
    }
}

/// The predicted results of a run at one quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Expected {
    /// W.
    pub quorum: u32,
    /// Simulated runs.
    pub trials: u32,
    /// Follower-key pairs per run.
    pub pairs: u64,
    /// Divergent values after replication finishes.
    pub diverged: Expectation,
    /// The probability that a run ends with at least one divergent value.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub chance_of_any: f64,
    /// The Monte Carlo standard error of `chance_of_any`.
    pub chance_standard_error: f64,
    /// Follower values that differ from the leader when the last write completes.
    pub behind_at_last_ack: Expectation,
    /// A run's mean latency in milliseconds. `None` if any trial had no acknowledged write.
    pub mean_latency_ms: Option<Expectation>,
    /// The time from the start of a run to its last response, in milliseconds.
    pub load_ms: Expectation,
}

impl Expected {
    /// Simulates `trials` runs, and always at least one. The result is deterministic and, as in real runs, the delays
    /// do not depend on the quorum.
    pub fn simulate(experiment: &Experiment, quorum: Quorum, trials: u32) -> Self {
        let model = Model::new(experiment, quorum);
        let mut rng = named_stream(experiment.seed, "analysis: expected");
        let mut scratch = model.scratch();
        let trials = trials.max(1);
        let runs: Vec<Trial> = (0..trials).map(|_| model.run(&mut scratch, &mut rng)).collect();
        let expectation = |figure: fn(&Trial) -> f64| Expectation::from_values(runs.iter().map(figure).collect());
        let n = f64::from(trials);
        let probability = runs.iter().filter(|run| run.diverged > 0).count() as f64 / n;
        let latencies: Option<Vec<f64>> = runs.iter().map(Trial::mean_latency_ms).collect();
        Self {
            quorum: quorum.get(),
            trials,
            pairs: model.pairs() as u64,
            diverged: expectation(|run| run.diverged as f64),
            chance_of_any: probability,
            chance_standard_error: (probability * (1.0 - probability) / n).sqrt(),
            behind_at_last_ack: expectation(|run| run.behind_at_last_ack as f64),
            mean_latency_ms: latencies.map(Expectation::from_values),
            load_ms: expectation(|run| run.load_us.as_ms()),
        }
    }

    /// A trial count that finishes in well under half a second: 2,000 for the lab's workload and fewer for larger ones.
    /// Returns `None` if the workload is too large or uses catch-up or reads, which are not modelled.
    pub fn affordable_trials(experiment: &Experiment) -> Option<u32> {
        if experiment.network.catch_up != CatchUp::Off || experiment.clients.has_reads() {
            return None;
        }
        const DRAWS: u64 = 4_000_000;
        const MIN_TRIALS: u64 = 20;
        const MAX_TRIALS: u64 = 2_000;
        let draws = u64::from(experiment.workload.writes.get()) * u64::from(experiment.followers.get());
        let trials = (DRAWS / draws).min(MAX_TRIALS);
        u32::try_from(trials).ok().filter(|_| trials >= MIN_TRIALS)
    }
}

/// Simulated runs at a constant rate.
const STEADY_TRIALS: u32 = 200;

/// The predicted divergence if a closed-loop workload were issued at a constant rate.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct SteadyLoad {
    /// Writes per second.
    pub rate_per_s: u32,
    /// The mean number of divergent values. It does not depend on W, because no write waits for an earlier
    /// acknowledgement.
    pub wrong: f64,
}

impl SteadyLoad {
    /// Simulates the experiment at the given rate. Returns `None` if it is already open-loop, cannot be modelled, or
    /// cannot diverge.
    pub fn of(experiment: &Experiment, rate_per_s: f64) -> Option<Self> {
        let is_closed = experiment.workload.pacing != Pacing::Open;
        let is_modelled = experiment.faults.is_empty() && Expected::affordable_trials(experiment).is_some();
        if !is_closed || !is_modelled || keeps_order(experiment) {
            return None;
        }
        let rate = Rate::try_from(rate_per_s.round() as i64).ok()?;
        let workload = Workload {
            pacing: Pacing::Open,
            rate_per_s: Some(rate),
            arrivals: Some(Arrivals::Constant),
            concurrency: Concurrency::constant(Concurrency::MAX),
            ..experiment.workload
        };
        let steady = Experiment { workload, ..experiment.clone() };
        let wrong = Expected::simulate(&steady, Quorum::ZERO, STEADY_TRIALS).diverged.mean;
        (wrong > 0.0).then_some(Self { rate_per_s: rate.get(), wrong })
    }
}
