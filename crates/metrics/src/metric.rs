//! Defines each per-run metric once, for the CSV files, the limits and the plots.

use labctl_core::model::TimeSpan;

use crate::{
    Bounds, Interval, LagFigures, Loss, LossAtDeath, Need, Overhead, PredictedFigures, PredictedLagFigures, Quantile,
    RunAnalysis, Survival, Verdict,
};

/// A named quantity and the function that extracts it from a run.
#[derive(Debug, Clone, Copy)]
pub struct Metric {
    pub name: &'static str,
    pub unit: &'static str,
    value_of: fn(&RunAnalysis) -> MetricValue,
    /// An optional breakdown, such as by node or by read quorum.
    pub parts_of: Option<PartsOf>,
}

/// Returns the name and value of each part of a metric.
type PartsOf = fn(&RunAnalysis) -> Vec<(String, MetricValue)>;

/// The value of a metric in one run.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MetricValue {
    pub value: Option<f64>,
    pub range: Option<Range>,
    /// The theoretical or simulated value.
    pub predicted: Option<f64>,
    /// The sample size.
    pub samples: Option<u64>,
    /// Why there is no value.
    pub why_not: Option<String>,
}

/// The uncertainty of a value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Range {
    /// A 95% confidence interval.
    Interval(Interval),
    /// Hard bounds implied by incomplete data.
    Bounds(Bounds<f64>),
}

/// All metrics, in the order of `metrics.csv`.
pub const METRICS: &[Metric] = &[
    ACKNOWLEDGED,
    FAILED,
    UNANSWERED,
    MEAN,
    MEDIAN,
    P95,
    P99,
    Metric::new("rate", "writes/s", |run| plain(run.load.map(|load| load.rate_per_s))),
    Metric::new("in_flight", "writes", |run| plain(run.load.map(|load| load.in_flight))),
    Metric::new("sent_late_p99", "ms", |run| plain(run.load.and_then(|load| Some(load.open_loop?.late_p99_ms)))),
    Metric::new("load_processor_time", "us/write", |run| {
        plain(run.load.and_then(|load| Some(load.driver?.cpu_us_per_write)))
    }),
    Metric::new("machine_busy", "%", |run| plain(run.load.and_then(|load| Some(100.0 * load.driver?.machine_busy?)))),
    OVERHEAD_MEDIAN,
    OVERHEAD_P95,
    OVERHEAD_P99,
    LOST,
    LOST_RANDOM,
    Metric::new("lost_by_all_followers", "writes", |run| lost(run, run.loses_nothing, |result| result.union)),
    BEHIND,
    DIVERGENT,
    Metric::new("last_follower_mean", "ms", |run| {
        lag(run, |result| result.mean.map(|mean| (mean.value_ms, mean.interval_ms)), |prediction| prediction.mean_ms)
    }),
    Metric::new("last_follower_median", "ms", |run| {
        lag(
            run,
            |result| result.median.map(|result| (result.value_ms, result.interval_ms)),
            |prediction| prediction.median_ms,
        )
    }),
    Metric::new("last_follower_p99", "ms", |run| {
        lag(
            run,
            |result| result.p99.map(|result| (result.value_ms, result.interval_ms)),
            |prediction| prediction.p99_ms,
        )
    }),
    Metric::new("stale_reads_at_ack", "%", |_| MetricValue::default()).by(stale_reads),
    Metric::new("gone_in_the_end", "writes", |run| counted(run.survival.lost, run.survival.acknowledged))
        .by(missing_per_node),
    Metric::new("lost_at_failover", "writes", |run| {
        run.failover.as_ref().map(|result| counted(result.lost, result.acknowledged)).unwrap_or_default()
    }),
    Metric::new("missed_after_death", "writes", |_| MetricValue::default()).by(missed_per_reader),
    Metric::new("without_leader", "ms", |run| plain(run.failover.as_ref().and_then(|result| result.leaderless_ms))),
    WALL,
    IN_GAPS,
    Metric::new("clock_error", "ms", |run| plain(run.manifest.greatest_clock_error().map(TimeSpan::as_ms))).by(|run| {
        run.manifest
            .clocks
            .iter()
            .map(|(node, clock)| (node.to_string(), plain(Some(clock.error_us.as_ms()))))
            .collect()
    }),
];

pub const ACKNOWLEDGED: Metric = Metric::new("acknowledged", "writes", |run| count(run.latency.n));
pub const FAILED: Metric = Metric::new("failed", "writes", |run| count(run.latency.failed));
pub const UNANSWERED: Metric = Metric::new("unanswered", "writes", |run| count(run.latency.unknown));
pub const MEAN: Metric = Metric::new("latency_mean", "ms", |run| {
    let mean = run.latency.mean.map(|mean| (mean.value_ms, mean.interval_ms));
    latency(run, mean, |prediction| prediction.mean_ms)
});
pub const P95: Metric =
    Metric::new("latency_p95", "ms", |run| quantile(run, run.latency.p95, |prediction| prediction.p95_ms));
pub const OVERHEAD_MEDIAN: Metric = Metric::new("overhead_median", "ms", |run| overhead(run, |result| result.p50));
pub const OVERHEAD_P95: Metric = Metric::new("overhead_p95", "ms", |run| overhead(run, |result| result.p95));
pub const OVERHEAD_P99: Metric = Metric::new("overhead_p99", "ms", |run| overhead(run, |result| result.p99));
pub const BEHIND: Metric = Metric::new("behind_at_last_ack", "copies", |run| {
    let expected = run.expected.as_ref().map(|model| model.behind_at_last_ack.mean);
    let samples = Some(run.consistency.at_last_ack.total.pairs());
    MetricValue { samples, ..follower_values(run, run.summary.behind_at_last_ack, expected) }
});
/// The duration of the run, including cluster startup.
pub const WALL: Metric = Metric::new("wall", "s", |run| plain(Some(run.summary.wall_s)));
/// Writes that were in flight while labctl or the machine stalled.
pub const IN_GAPS: Metric = Metric::new("writes_in_gaps", "writes", |run| count(run.summary.writes_in_gaps));
pub const MEDIAN: Metric =
    Metric::new("latency_median", "ms", |run| quantile(run, run.latency.median, |prediction| prediction.median_ms));

pub const P99: Metric =
    Metric::new("latency_p99", "ms", |run| quantile(run, run.latency.p99, |prediction| prediction.p99_ms));

/// The mean loss if the leader fails at a random instant and the most up-to-date follower is promoted.
pub const LOST: Metric =
    Metric::new("lost_best_successor", "writes", |run| lost(run, run.loses_nothing, |result| result.most_advanced));

/// The mean loss if a random follower is promoted instead.
pub const LOST_RANDOM: Metric = Metric::new("lost_any_successor", "writes", |run| {
    lost(run, run.loses_nothing && run.quorum >= run.followers(), |result| result.random)
});

/// Follower values that differ from the leader's after replication has finished.
pub const DIVERGENT: Metric = Metric::new("wrong", "copies", |run| {
    follower_values(run, run.summary.diverged, run.expected.as_ref().map(|model| model.diverged.mean))
})
.by(divergent_per_follower);

impl Metric {
    const fn new(name: &'static str, unit: &'static str, value_of: fn(&RunAnalysis) -> MetricValue) -> Self {
        Self { name, unit, value_of, parts_of: None }
    }

    /// Adds a breakdown.
    const fn by(self, parts_of: PartsOf) -> Self {
        Self { parts_of: Some(parts_of), ..self }
    }

    pub fn measure(&self, run: &RunAnalysis) -> MetricValue {
        (self.value_of)(run)
    }
}

impl MetricValue {
    /// Returns the value and its 95% confidence interval, or `None` if only bounds are known.
    pub fn estimate(&self) -> Option<(f64, Interval)> {
        match self.range? {
            Range::Interval(range) => Some((self.value?, range)),
            Range::Bounds(_) => None,
        }
    }

    /// Returns the bounds that the data imply. Both equal the value if it is known exactly.
    pub fn bounds(&self) -> Option<Bounds<f64>> {
        match self.range {
            Some(Range::Bounds(bounds)) => Some(bounds),
            _ => self.value.map(Bounds::exactly),
        }
    }
}

/// Returns the midpoint of bounds that are at most 25% or 0.5 apart.
pub fn midpoint_if_narrow(Bounds { lower, upper }: Bounds<f64>) -> Option<f64> {
    if upper - lower <= f64::max(0.25 * upper, 0.5) { Some(f64::midpoint(lower, upper)) } else { None }
}

/// Wraps a value that has no range. `None` means that the metric does not apply.
fn plain(value: Option<f64>) -> MetricValue {
    MetricValue { value, ..MetricValue::default() }
}

fn count(number: u64) -> MetricValue {
    plain(Some(number as f64))
}

/// Wraps a count out of `all` writes. `number` is `None` if no node could be read.
fn counted(number: Option<Bounds<u64>>, all: u64) -> MetricValue {
    match number {
        Some(number) => between(number.map(|writes| writes as f64), all),
        None => MetricValue { why_not: Some("no node could be read".to_owned()), ..MetricValue::default() },
    }
}

/// Returns an exact value if the bounds are equal, and a range otherwise.
fn between(range: Bounds<f64>, samples: u64) -> MetricValue {
    if let Some(value) = range.exact() {
        return MetricValue { samples: Some(samples), ..plain(Some(value)) };
    }
    MetricValue {
        range: Some(Range::Bounds(range)),
        samples: Some(samples),
        why_not: Some("the recorded data give only a lower and an upper bound".to_owned()),
        ..MetricValue::default()
    }
}

/// Returns a missing value, with the reason why the required evidence is unavailable.
pub fn without(run: &RunAnalysis, needs: &[Need]) -> MetricValue {
    let why = run.withheld(needs).map(ToString::to_string);
    let otherwise =
        if run.latency.n == 0 { "no write was acknowledged" } else { "the run has no usable record of arrival times" };
    let why = why.unwrap_or_else(|| otherwise.to_owned());
    MetricValue { why_not: Some(why), ..MetricValue::default() }
}

fn overhead(run: &RunAnalysis, quantile: fn(&Overhead) -> Option<Quantile>) -> MetricValue {
    let figures = &run.overhead.figures;
    let Some(result) = quantile(figures) else {
        return without(run, &[Need::Delays]);
    };
    let range = Some(Range::Interval(result.interval_ms));
    MetricValue { value: Some(result.value_ms), range, samples: Some(figures.n), ..MetricValue::default() }
}

/// Extracts a statistic of the time from acknowledgement until the last follower has the write.
fn lag(
    run: &RunAnalysis,
    statistic: fn(&LagFigures) -> Option<(f64, Interval)>,
    prediction: fn(&PredictedLagFigures) -> Option<f64>,
) -> MetricValue {
    let Some(lag) = run.lag().filter(|lag| lag.n > 0) else { return without(run, &[Need::Arrivals]) };
    let predicted = lag.predicted.as_ref().and_then(prediction);
    let result = match lag.ends(|result| Some(statistic(result)?.0)) {
        (Some(lower), Some(upper)) if lower == upper => {
            let range = statistic(&lag.figures).map(|(_, interval)| Range::Interval(interval));
            MetricValue { value: Some(lower), range, samples: Some(lag.n), ..MetricValue::default() }
        }
        (Some(lower), upper) => between(Bounds { lower, upper: upper.unwrap_or(f64::INFINITY) }, lag.n),
        (None, _) => MetricValue {
            samples: Some(lag.n),
            why_not: Some("some writes never reached every follower".to_owned()),
            ..MetricValue::default()
        },
    };
    MetricValue { predicted, ..result }
}

/// Returns the percentage of reads that miss a just-acknowledged write, for each read quorum R.
fn stale_reads(run: &RunAnalysis) -> Vec<(String, MetricValue)> {
    let Some(staleness) = run.staleness() else { return vec![(String::new(), without(run, &[Need::Arrivals]))] };
    let mut parts = Vec::new();
    for at in &staleness.at_ack {
        let measured = match at.misses_write {
            Some(share) => between(share.map(|share| 100.0 * share), staleness.n),
            None => without(run, &[Need::Arrivals]),
        };
        let predicted = at.predicted.map(|chance| 100.0 * chance.value);
        parts.push((format!("R={}", at.replicas), MetricValue { predicted, ..measured }));
    }
    parts
}

fn missing_per_node(run: &RunAnalysis) -> Vec<(String, MetricValue)> {
    let Survival { nodes, acknowledged, .. } = &run.survival;
    nodes.iter().map(|node| (node.node.to_string(), counted(Some(node.lacking), *acknowledged))).collect()
}

fn missed_per_reader(run: &RunAnalysis) -> Vec<(String, MetricValue)> {
    let Some(missed) = run.failover.as_ref().and_then(|failover| failover.missed) else { return Vec::new() };
    vec![
        ("reader of one".to_owned(), plain(Some(missed.one))),
        ("reader of the worst".to_owned(), plain(Some(missed.worst as f64))),
        ("reader of a majority".to_owned(), plain(missed.quorum.map(|writes| writes as f64))),
    ]
}

fn divergent_per_follower(run: &RunAnalysis) -> Vec<(String, MetricValue)> {
    let mut parts = Vec::new();
    for result in &run.consistency.settled.followers {
        let Some(counts) = result.counts else { continue };
        let divergent = MetricValue { samples: Some(counts.pairs()), ..count(counts.differing()) };
        parts.push((result.follower.to_string(), divergent));
    }
    parts
}

fn quantile(run: &RunAnalysis, result: Option<Quantile>, prediction: fn(&PredictedFigures) -> f64) -> MetricValue {
    latency(run, result.map(|result| (result.value_ms, result.interval_ms)), prediction)
}

fn latency(run: &RunAnalysis, value: Option<(f64, Interval)>, prediction: fn(&PredictedFigures) -> f64) -> MetricValue {
    let why = match run.latency.cut_off {
        0 => "no write was acknowledged".to_owned(),
        _ => "a fault interrupted slow writes, so the remaining writes would understate latency".to_owned(),
    };
    MetricValue {
        value: value.map(|(value, _)| value),
        range: value.map(|(_, interval)| Range::Interval(interval)),
        predicted: run.latency.predicted.as_ref().map(prediction),
        samples: Some(run.latency.n),
        why_not: if value.is_none() { Some(why) } else { None },
    }
}

/// Returns the mean loss from a leader failure. A guarantee applies only if the data are consistent with zero loss.
fn lost(run: &RunAnalysis, is_guaranteed: bool, successor: fn(&LossAtDeath) -> Loss) -> MetricValue {
    let shows_no_loss = run.durability().is_none_or(|result| successor(&result.loss).mean_writes.lower == 0.0);
    if is_guaranteed && shows_no_loss {
        return MetricValue { value: Some(0.0), samples: Some(run.latency.n), ..MetricValue::default() };
    }
    let Some(durability) = run.durability().filter(|result| result.acknowledged > 0) else {
        return without(run, &[Need::Arrivals, Need::Received]);
    };
    let bounds = successor(&durability.loss).mean_writes;
    let source = if run.is_polled { "the polls" } else { "the traces" };
    // Polling is not accurate to more than one decimal.
    let (value, why_not) = if format!("{:.1}", bounds.lower) == format!("{:.1}", bounds.upper) {
        (Some(bounds.upper), None)
    } else {
        (None, Some(format!("{source} give only a range of {:.1} to {:.1}", bounds.lower, bounds.upper)))
    };
    MetricValue {
        value,
        range: Some(Range::Bounds(bounds)),
        predicted: None,
        samples: Some(durability.acknowledged),
        why_not,
    }
}

fn follower_values(run: &RunAnalysis, number: Option<u64>, predicted: Option<f64>) -> MetricValue {
    let is_unknown = number.is_none() || run.consistency.verdict == Verdict::Unknown;
    MetricValue {
        value: number.map(|number| number as f64),
        range: None,
        predicted,
        samples: Some(run.consistency.settled.total.pairs()),
        why_not: if is_unknown { Some("not every follower value could be compared".to_owned()) } else { None },
    }
}
