//! Times at a write quorum by Monte Carlo, where no formula gives them: the writes of whole runs of the model. On ordered
//! links a copy that is late holds up those behind it, so runs differ there by more than their writes tell.

use std::sync::Arc;

use serde::Serialize;

use crate::prediction::expected::{Expectation, Model, PlayedWrite};
use crate::statistics::descriptive::{Interval, Sample};
use labctl_core::config::Experiment;
use labctl_core::model::{LinkOrder, Quorum, TimeSpan, named_stream};

/// Writes that are drawn.
const DRAWS: u32 = 100_000;

/// How a figure was simulated.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct MonteCarlo {
    /// Writes drawn.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub draws: u32,
    /// The standard error of their mean, in milliseconds.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub mean_standard_error_ms: f64,
}

/// How much the figures of one run differ from those of another that differs in its seed alone: the
/// middle 95 % of the simulated runs.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct RunSpread {
    /// Simulated runs.
    pub runs: u32,
    /// Of a run's mean, in milliseconds.
    pub mean_ms: Interval,
    pub median_ms: Interval,
    /// Of its 95th percentile.
    pub p95_ms: Interval,
    /// Of its 99th percentile.
    pub p99_ms: Interval,
}

/// Fewest runs that are simulated: below it their middle 95 % would rest on a single run.
const MIN_RUNS: u32 = 80;

/// Most runs that are simulated.
const MAX_RUNS: u32 = 500;

/// The times of the drawn writes that have one: of those that reach their quorum in time.
#[derive(Debug, Clone, PartialEq)]
pub struct Simulated {
    /// Never empty.
    sample: Arc<Sample>,
    draws: u32,
    spread: Option<RunSpread>,
}

impl Simulated {
    /// Of what `time` makes of each drawn write; `None` if it makes nothing of any.
    pub(super) fn new(
        experiment: &Experiment,
        quorum: Quorum,
        mut time: impl FnMut(&PlayedWrite<'_>) -> Option<TimeSpan>,
    ) -> Option<Self> {
        let (model, writes) = (Model::new(experiment, quorum), experiment.workload.writes.get());
        let (model, writes, runs) = match experiment.link_order() {
            // Which run a write is of makes no difference.
            LinkOrder::Independent => (model.with_writes(DRAWS as usize), DRAWS, 1),
            LinkOrder::Ordered => (model, writes, (DRAWS / writes).clamp(MIN_RUNS, MAX_RUNS)),
        };
        let mut rng = named_stream(experiment.seed, "analysis: theory");
        let mut scratch = model.scratch();
        let mut by_run: Vec<Vec<TimeSpan>> = Vec::new();
        for _ in 0..runs {
            model.load(&mut scratch, &mut rng);
            by_run.push(scratch.writes().filter_map(|write| time(&write)).collect());
        }
        let spread = if experiment.link_order() == LinkOrder::Ordered { RunSpread::of(&by_run) } else { None };
        let sample: Sample = by_run.into_iter().flatten().collect();
        (!sample.is_empty()).then(|| Self { sample: Arc::new(sample), draws: runs * writes, spread })
    }

    /// How the figures came about.
    pub(super) fn method(&self) -> MonteCarlo {
        // The writes of a run depend on each other: only runs are independent.
        let error = self.spread.map(|spread| spread.mean_standard_error_ms());
        let of_writes = || self.sample.mean().and_then(|mean| mean.standard_error_ms);
        MonteCarlo { draws: self.draws, mean_standard_error_ms: error.or_else(of_writes).unwrap_or_default() }
    }

    /// How much runs differ; `None` where links are independent.
    pub(super) fn spread(&self) -> Option<RunSpread> {
        self.spread
    }

    /// The mean in milliseconds.
    pub(super) fn mean_ms(&self) -> f64 {
        self.sample.mean_ms().unwrap_or_default()
    }

    /// The `p` quantile in milliseconds, as that of a measured sample.
    pub(super) fn quantile_ms(&self, p: f64) -> f64 {
        self.sample.quantile_ms(p).unwrap_or_default()
    }
}

impl RunSpread {
    /// The middle 95 % of the runs' figures; `None` if some run has no value.
    fn of(by_run: &[Vec<TimeSpan>]) -> Option<Self> {
        let figures: Vec<[f64; 4]> = by_run.iter().map(|run| figures_ms(run)).collect::<Option<_>>()?;
        let middle = |index: usize| {
            let Expectation { low, high, .. } = Expectation::of(figures.iter().map(|figures| figures[index]).collect());
            Interval { lower: Some(low), upper: Some(high) }
        };
        let runs = u32::try_from(figures.len()).ok()?;
        Some(Self { runs, mean_ms: middle(0), median_ms: middle(1), p95_ms: middle(2), p99_ms: middle(3) })
    }

    /// The standard error of the mean over all runs, by the width of the middle 95 %.
    fn mean_standard_error_ms(&self) -> f64 {
        let Interval { lower, upper } = self.mean_ms;
        let width_ms = lower.zip(upper).map_or(0.0, |(lower, upper)| upper - lower);
        width_ms / (2.0 * 1.96) / f64::from(self.runs).sqrt()
    }
}

/// Mean, median, 95th and 99th percentile of one run's values, in milliseconds.
fn figures_ms(values_us: &[TimeSpan]) -> Option<[f64; 4]> {
    let sample: Sample = values_us.iter().copied().collect();
    let quantile = |p| sample.quantile_ms(p);
    Some([sample.mean_ms()?, quantile(0.5)?, quantile(0.95)?, quantile(0.99)?])
}
