//! Monte Carlo predictions for cases without a closed form. Ordered links are simulated in whole runs, because
//! head-of-line blocking makes runs vary more than independent writes would.

use std::sync::Arc;

use serde::Serialize;

use crate::prediction::expected::{Expectation, Model, SimulatedWrite};
use crate::statistics::descriptive::{Interval, Sample};
use labctl_core::config::Experiment;
use labctl_core::model::{LinkOrder, Quorum, TimeSpan, named_stream};

/// The number of writes to simulate.
const DRAWS: u32 = 100_000;

/// The size and precision of a simulation.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct MonteCarlo {
    /// The number of simulated writes.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub draws: u32,
    /// The standard error of their mean, in milliseconds.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub mean_standard_error_ms: f64,
}

/// The variation between runs with different seeds, given as the central 95% range of each statistic.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct RunSpread {
    /// Simulated runs.
    pub runs: u32,
    /// The range of the mean, in milliseconds.
    pub mean_ms: Interval,
    pub median_ms: Interval,
    /// The range of the 95th percentile.
    pub p95_ms: Interval,
    /// The range of the 99th percentile.
    pub p99_ms: Interval,
}

/// With fewer runs, a single run would determine each end of the central 95% range.
const MIN_RUNS: u32 = 80;

const MAX_RUNS: u32 = 500;

/// A sample of simulated times from writes that reached their quorum.
#[derive(Debug, Clone, PartialEq)]
pub struct Simulated {
    /// Never empty.
    sample: Arc<Sample>,
    draws: u32,
    spread: Option<RunSpread>,
}

impl Simulated {
    /// Collects `time` for each simulated write. Returns `None` if it yields no values.
    pub(super) fn new(
        experiment: &Experiment,
        quorum: Quorum,
        mut time: impl FnMut(&SimulatedWrite<'_>) -> Option<TimeSpan>,
    ) -> Option<Self> {
        let (model, writes) = (Model::new(experiment, quorum), experiment.workload.writes.get());
        let (model, writes, runs) = match experiment.link_order() {
            // Independent writes can all be simulated in one run.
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
        let spread = if experiment.link_order() == LinkOrder::Ordered { RunSpread::new(&by_run) } else { None };
        let sample: Sample = by_run.into_iter().flatten().collect();
        (!sample.is_empty()).then(|| Self { sample: Arc::new(sample), draws: runs * writes, spread })
    }

    pub(super) fn method(&self) -> MonteCarlo {
        // On ordered links, only whole runs are independent samples.
        let error = self.spread.map(|spread| spread.mean_standard_error_ms());
        let per_write = || self.sample.mean().and_then(|mean| mean.standard_error_ms);
        MonteCarlo { draws: self.draws, mean_standard_error_ms: error.or_else(per_write).unwrap_or_default() }
    }

    /// The variation between runs. `None` for independent links.
    pub(super) fn spread(&self) -> Option<RunSpread> {
        self.spread
    }

    pub(super) fn mean_ms(&self) -> f64 {
        self.sample.mean_ms().unwrap_or_default()
    }

    /// The `p` quantile in milliseconds, using the same estimator as for measurements.
    pub(super) fn quantile_ms(&self, p: f64) -> f64 {
        self.sample.quantile_ms(p).unwrap_or_default()
    }
}

impl RunSpread {
    /// The central 95% range of each statistic. `None` if any run has no values.
    fn new(by_run: &[Vec<TimeSpan>]) -> Option<Self> {
        let figures: Vec<[f64; 4]> = by_run.iter().map(|run| figures_ms(run)).collect::<Option<_>>()?;
        let middle = |index: usize| {
            let Expectation { low, high, .. } =
                Expectation::from_values(figures.iter().map(|figures| figures[index]).collect());
            Interval { lower: Some(low), upper: Some(high) }
        };
        let runs = u32::try_from(figures.len()).ok()?;
        Some(Self { runs, mean_ms: middle(0), median_ms: middle(1), p95_ms: middle(2), p99_ms: middle(3) })
    }

    /// The standard error of the overall mean, estimated from the width of the central 95% range.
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
