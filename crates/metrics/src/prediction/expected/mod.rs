//! What the model expects of a run: a seeded Monte Carlo of the experiment with its delays and
//! software that takes no time.

use serde::Serialize;

use self::model::Trial;
pub(crate) use self::model::{Model, PlayedWrite};
use crate::loss::failover::keeps_order;
use labctl_core::config::{Arrivals, Concurrency, Experiment, Pacing, Rate, Workload};
use labctl_core::model::{CatchUp, Quorum, named_stream};

mod model;
#[cfg(test)]
mod tests;

/// The distribution of one figure of a run over the trials.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Expectation {
    pub mean: f64,
    /// The mean's standard error, from the number of trials.
    pub standard_error: f64,
    /// At most 2.5 % of the trials were below.
    pub low: f64,
    /// At most 2.5 % of the trials were above.
    pub high: f64,
}

impl Expectation {
    /// Of at least one value, each finite.
    pub(crate) fn of(mut values: Vec<f64>) -> Self {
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

/// What the model expects of a run at one quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Expected {
    /// W.
    pub quorum: u32,
    /// Simulated runs.
    pub trials: u32,
    /// Pairs of follower and key in each.
    pub pairs: u64,
    /// Pairs that do not match once nothing is in flight.
    pub diverged: Expectation,
    /// The chance that any pair does not match then.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub chance_of_any: f64,
    /// Its standard error, from the number of trials.
    pub chance_standard_error: f64,
    /// Pairs that do not match when the last write is answered.
    pub behind_at_last_ack: Expectation,
    /// A run's mean latency over its acknowledged writes in milliseconds; `None` where there
    /// is a run without any.
    pub mean_latency_ms: Option<Expectation>,
    /// From a run's start to its last answer, in milliseconds.
    pub load_ms: Expectation,
}

impl Expected {
    /// Simulates `trials` runs of the experiment at a quorum, at least one. The delays do not
    /// depend on the quorum, as in a real run; the same experiment gives the same figures.
    pub fn simulate(experiment: &Experiment, quorum: Quorum, trials: u32) -> Self {
        let model = Model::new(experiment, quorum);
        let mut rng = named_stream(experiment.seed, "analysis: expected");
        let mut scratch = model.scratch();
        let trials = trials.max(1);
        let runs: Vec<Trial> = (0..trials).map(|_| model.run(&mut scratch, &mut rng)).collect();
        let expectation = |figure: fn(&Trial) -> f64| Expectation::of(runs.iter().map(figure).collect());
        let n = f64::from(trials);
        let chance = runs.iter().filter(|run| run.diverged > 0).count() as f64 / n;
        let latencies: Option<Vec<f64>> = runs.iter().map(Trial::mean_latency_ms).collect();
        Self {
            quorum: quorum.get(),
            trials,
            pairs: model.pairs() as u64,
            diverged: expectation(|run| run.diverged as f64),
            chance_of_any: chance,
            chance_standard_error: (chance * (1.0 - chance) / n).sqrt(),
            behind_at_last_ack: expectation(|run| run.behind_at_last_ack as f64),
            mean_latency_ms: latencies.map(Expectation::of),
            load_ms: expectation(|run| run.load_us.as_ms()),
        }
    }

    /// How many trials give useful figures in well under half a second: 2,000 of the lab, fewer
    /// of larger runs, none (`None`) of those where a single trial would take too long, or that
    /// the model knows nothing of: it brings no follower up to date.
    pub fn affordable_trials(experiment: &Experiment) -> Option<u32> {
        if experiment.network.catch_up != CatchUp::Off {
            return None;
        }
        const DRAWS: u64 = 4_000_000;
        const FEWEST: u64 = 20;
        const MOST: u64 = 2_000;
        let draws = u64::from(experiment.workload.writes.get()) * u64::from(experiment.followers.get());
        let trials = (DRAWS / draws).min(MOST);
        u32::try_from(trials).ok().filter(|_| trials >= FEWEST)
    }
}

/// Simulated runs at a constant rate.
const STEADY_TRIALS: u32 = 200;

/// What the model expects of a closed loop's writes at a constant rate.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct SteadyLoad {
    /// Writes that start in a second.
    pub rate_per_s: u32,
    /// Copies that end wrong, on average: the same at every W, since nothing waits for an acknowledgement. So W prevents no
    /// wrong copy then.
    pub wrong: f64,
}

impl SteadyLoad {
    /// Of an experiment that reached this rate. `None` of one whose copies cannot overtake, or whose writes do not wait for answers.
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
