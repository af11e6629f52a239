//! Measures the coverage of the report's confidence intervals over many seeds. `COVERAGE_SEEDS` sets their number.

use std::collections::BTreeMap;

use rand::{Rng, RngExt};
use tokio_util::sync::CancellationToken;

use super::*;
use labctl_core::config::Experiment;
use labctl_core::data::RunData;
use labctl_core::model::{Micros, Millis, named_stream};
use labctl_run::sim::simulate;

/// The number of seeds from which the narrow tolerance applies.
const FULL_SEEDS: u64 = 500;

fn seed_count() -> u64 {
    std::env::var("COVERAGE_SEEDS").map_or(20, |count| count.parse().unwrap())
}

/// The times after the acknowledgement at which visibility is checked.
const AT_MS: [f64; 3] = [50.0, 200.0, 500.0];

/// The accepted coverage range for a 95% interval. Higher coverage is labelled conservative.
const MIN_COVERAGE: f64 = 0.93;
const MAX_COVERAGE: f64 = 0.97;

/// Tallies by kind of interval and W.
#[derive(Default)]
struct Coverage(BTreeMap<(usize, &'static str), BTreeMap<u32, Tally>>);

/// The coverage of one kind of interval at one W.
#[derive(Default)]
struct Tally {
    hits: u64,
    intervals: u64,
    without_lower: u64,
    without_upper: u64,
    without_both: u64,
}

impl Coverage {
    /// A missing bound can never exclude the true value, so missing bounds are also counted separately. An interval
    /// with neither bound is excluded.
    fn count(&mut self, order: usize, kind: &'static str, quorum: u32, interval: Interval, truth: f64) {
        let covers = interval.lower.is_none_or(|low| low <= truth + 1e-9)
            && interval.upper.is_none_or(|high| truth <= high + 1e-9);
        let tally = self.0.entry((order, kind)).or_default().entry(quorum).or_default();
        match (interval.lower, interval.upper) {
            (None, None) => tally.without_both += 1,
            (lower, upper) => {
                tally.without_lower += u64::from(lower.is_none());
                tally.without_upper += u64::from(upper.is_none());
                (tally.hits, tally.intervals) = (tally.hits + u64::from(covers), tally.intervals + 1);
            }
        }
    }

    fn quantile(&mut self, order: usize, kind: &'static str, quorum: u32, quantile: Option<Quantile>, truth: f64) {
        self.count(order, kind, quorum, quantile.unwrap().interval_ms, truth);
    }

    fn visible(
        &mut self,
        order: usize,
        kind: &'static str,
        quorum: u32,
        after: Option<VisibleAfter>,
        truth: Option<f64>,
    ) {
        let zero = Interval { lower: Some(0.0), upper: Some(0.0) };
        if let Some((after, truth)) = after.zip(truth).filter(|(after, _)| after.interval_ms != zero) {
            self.count(order, kind, quorum, after.interval_ms, truth);
        }
    }

    fn chance(
        &mut self,
        order: usize,
        kind: &'static str,
        quorum: u32,
        chance: Option<Probability>,
        truth: Option<f64>,
    ) {
        if let Some((chance, truth)) = chance.zip(truth) {
            self.count(order, kind, quorum, chance.interval, truth);
        }
    }
}

impl Tally {
    fn covered(&self) -> f64 {
        if self.intervals == 0 { 1.0 } else { self.hits as f64 / self.intervals as f64 }
    }

    /// The sampling error allowed around a coverage of `nominal`. With few seeds the normal approximation is poor, and
    /// some of the many cells would exceed two standard errors by chance.
    fn margin(&self, nominal: f64) -> f64 {
        let standard_errors = if seed_count() >= FULL_SEEDS { 2.0 } else { 4.0 };
        standard_errors * (nominal * (1.0 - nominal) / self.intervals.max(1) as f64).sqrt()
    }

    fn is_too_low(&self) -> bool {
        self.covered() < MIN_COVERAGE - self.margin(MIN_COVERAGE)
    }

    fn is_conservative(&self) -> bool {
        self.covered() > MAX_COVERAGE + self.margin(MAX_COVERAGE)
    }

    fn cell(&self) -> String {
        if self.intervals == 0 {
            return "no interval".to_owned();
        }
        let absent = [(self.without_lower, "no lower bound"), (self.without_upper, "no upper bound")];
        let absent = absent.iter().filter(|(count, _)| *count > 0).map(|(count, what)| {
            if *count == self.intervals { format!(", {what}") } else { format!(", {what} in {count}") }
        });
        let total = self.intervals + self.without_both;
        let none = (self.without_both > 0).then(|| format!(", none in {} of {total}", self.without_both));
        let verdict = if self.is_too_low() {
            ", TOO LOW"
        } else if self.is_conservative() {
            ", conservative"
        } else {
            ""
        };
        let notes: String = absent.chain(none).collect();
        format!("{:.1} %{notes}{verdict}", self.covered() * 100.0)
    }
}

#[test]
#[ignore = "slow: simulates COVERAGE_SEEDS seeds (default 20)"]
fn coverage_of_every_interval() {
    let mut coverage = Coverage::default();
    let mut base = Experiment { seed: 42, ..Experiment::default() };
    base.reads.at_ms = AT_MS.map(|ms| Millis::try_from(ms).unwrap()).into();
    let expected: Vec<Expected> = base.quorums.iter().map(|w| Expected::simulate(&base, *w, 2_000)).collect();
    for seed in 0..seed_count() {
        // Avoid the seeds that other tests and examples use.
        let config = Experiment { seed: 10_000 + seed, ..base.clone() };
        let name = "quorum".parse().unwrap();
        let run = |w: &_| simulate(&name, &config, *w, &CancellationToken::new()).unwrap();
        let runs: Vec<RunData> = config.quorums.iter().map(run).collect();
        check_experiment(&mut coverage, &ExperimentFigures::with_trials(&runs, |_| None).unwrap(), &expected);
        runs.iter().for_each(|run| check_lag(&mut coverage, &Lag::of(run)));
        runs.iter().for_each(|run| check_staleness(&mut coverage, &Staleness::of(run)));
        check_overhead(&mut coverage, seed);
    }
    println!("| interval | W = 1 | 2 | 3 | 4 | 5 |\n| --- | ---: | ---: | ---: | ---: | ---: |");
    for ((_, kind), by_quorum) in &coverage.0 {
        let cells: Vec<String> =
            (1..=5).map(|quorum| by_quorum.get(&quorum).map(Tally::cell).unwrap_or_default()).collect();
        println!("| {kind} | {} |", cells.join(" | "));
    }
    // The threshold is 93% minus two standard errors. One in 40 cells with a true coverage of 93% falls below it, and
    // almost none with 95%.
    let too_low: Vec<_> = coverage.0.iter().filter(|(_, tallies)| tallies.values().any(Tally::is_too_low)).collect();
    let kinds: Vec<&str> = too_low.iter().map(|((_, kind), _)| *kind).collect();
    assert!(kinds.is_empty(), "these cover in less than 93 % of the runs: {kinds:?}");
}

fn check_experiment(coverage: &mut Coverage, experiment: &ExperimentFigures, expected: &[Expected]) {
    for (run, expected) in experiment.runs.iter().zip(expected) {
        let (w, latency) = (run.quorum, &run.latency);
        let predicted = latency.predicted.unwrap();
        coverage.count(0, "latency: mean", w, latency.mean.unwrap().interval_ms, predicted.mean_ms);
        coverage.quantile(1, "latency: median", w, latency.median, predicted.median_ms);
        coverage.quantile(2, "latency: p95", w, latency.p95, predicted.p95_ms);
        coverage.quantile(3, "latency: p99", w, latency.p99, predicted.p99_ms);
        let central = |e: Expectation| Interval { lower: Some(e.low), upper: Some(e.high) };
        let counts = (&run.consistency.settled.total, &run.consistency.at_last_ack.total);
        let diverged = (counts.0.differing() as f64, counts.1.differing() as f64);
        coverage.count(20, "model: diverged pairs, central 95 % of runs", w, central(expected.diverged), diverged.0);
        let behind = central(expected.behind_at_last_ack);
        coverage.count(21, "model: pairs behind at the last ack", w, behind, diverged.1);
    }
    for pair in experiment.steps() {
        let step = pair.mean.unwrap().interval_ms;
        coverage.count(8, "paired step: mean (to this W)", pair.to, step, pair.predicted_mean_ms.unwrap());
        // The gap between neighbours of five values of U(0, 1000) is 1000 times a Beta(1, 5) variable.
        let median_ms = 1000.0 * (1.0 - 0.5_f64.powf(0.2));
        coverage.quantile(9, "paired step: median", pair.to, pair.median, median_ms);
    }
    // The latency per acknowledgement is missing in about one run in 1,000, when the autocorrelation test gives a false
    // positive.
    if let Some(cost) = experiment.cost_per_ack {
        coverage.count(10, "cost of each further acknowledgement", 5, cost.interval_ms, cost.predicted_ms.unwrap());
    }
    for claim in claims(experiment, &[]) {
        if let ClaimEvidence::Tails { shapes } = claim.evidence {
            for shape in shapes {
                let predicted = experiment.at(shape.quorum).unwrap().latency.predicted.unwrap();
                let ends = Interval { lower: shape.median_to_p95_low, upper: shape.median_to_p95_high };
                let truth = predicted.median_ms / predicted.p95_ms;
                coverage.count(11, "claim on tails: median / p95", shape.quorum, ends, truth);
            }
        }
    }
}

fn check_lag(coverage: &mut Coverage, lag: &Lag) {
    // At W = 5 no follower lags, and every interval is the point 0.
    if let (Some(mean), Some(predicted)) =
        (lag.figures.mean, lag.predicted.and_then(|prediction| prediction.whole()).filter(|_| lag.quorum < 5))
    {
        coverage.count(4, "lag: mean", lag.quorum, mean.interval_ms, predicted.mean_ms);
        coverage.quantile(5, "lag: median", lag.quorum, lag.figures.median, predicted.median_ms);
        coverage.quantile(6, "lag: p95", lag.quorum, lag.figures.p95, predicted.p95_ms);
        coverage.quantile(7, "lag: p99", lag.quorum, lag.figures.p99, predicted.p99_ms);
    }
}

/// Compares reads from one random follower with the closed form.
fn check_staleness(coverage: &mut Coverage, staleness: &Staleness) {
    let (w, read) = (staleness.quorum, &staleness.reads[0]);
    let (Some(found), Some(truth)) = (&read.from_trace, &read.predicted) else { return };
    let ms = |after: Option<VisibleAfter>| after.and_then(|after| after.ms);
    coverage.visible(30, "staleness: seen by half of the reads after", w, found.p50, ms(truth.p50));
    coverage.visible(31, "staleness: by 90 %", w, found.p90, ms(truth.p90));
    coverage.visible(32, "staleness: by 99 %", w, found.p99, ms(truth.p99));
    coverage.visible(33, "staleness: by 99.9 % (at least)", w, found.p999, ms(truth.p999));
    // Skip the trivial cases: at t = 0 the probability follows from W, and after the maximum delay it is 1.
    let between = read.at.iter().filter(|at| at.at_ms > 0.0 && at.predicted.is_some_and(|p| p.value < 1.0 - 1e-6));
    for at in between {
        let truth = at.predicted.map(|chance| chance.value);
        coverage.chance(34, "staleness: probability at each time of the table", w, at.from_trace, truth);
    }
}

/// Checks 100 independent overheads from a skewed distribution with a mean near 1 ms.
fn check_overhead(coverage: &mut Coverage, seed: u64) {
    let mut rng = named_stream(seed, "analysis: coverage");
    let mut draw = || Micros::new(500 + (exponential_ms(&mut rng, 0.7) * 1000.0) as i64);
    let series = Series::new(&std::array::from_fn::<_, 100, _>(|_| draw()), false);
    let truth = |p: f64| 0.5 - 0.7 * (1.0 - p).ln();
    coverage.quantile(16, "overhead of 100 writes: median", 1, series.quantile(0.5), truth(0.5));
    coverage.quantile(17, "overhead of 100 writes: p95", 1, series.quantile(0.95), truth(0.95));
}

fn exponential_ms(rng: &mut impl Rng, mean_ms: f64) -> f64 {
    -mean_ms * (1.0 - rng.random::<f64>()).ln()
}
