//! Defines each per-run metric once, for the CSV files, the limits, the plots and the tables.
//!
//! A number of a run may be exact, have a confidence interval, be known only within bounds, or be missing for a reason. A
//! [`Metric`] decides that once and returns a [`MetricValue`], so that each output needs only one way to print every metric.

pub mod details;
mod value;

use labctl_core::model::TimeSpan;

pub use self::value::{MetricValue, Range, midpoint_if_narrow, without};
use self::value::{between, count, counted, plain};
use crate::{
    Bounds, Interval, LagFigures, Latency, Loss, LossAtDeath, Mean, Need, Overhead, Quantile, RunAnalysis, RunSpread,
    Survival, Verdict,
};

/// A named quantity and the function that extracts it from a run.
#[derive(Debug, Clone, Copy)]
pub struct Metric {
    pub name: &'static str,
    pub unit: &'static str,
    /// The heading of its column in a table.
    pub label: &'static str,
    /// Explains the label below a table, without a full stop. Empty if the label is a standard term.
    pub definition: &'static str,
    value_of: fn(&RunAnalysis) -> MetricValue,
    /// An optional breakdown, such as by node or by read quorum.
    parts_of: Option<PartsOf>,
}

/// Returns the name and value of each part of a metric.
type PartsOf = fn(&RunAnalysis) -> Vec<(String, MetricValue)>;

/// The metrics of `metrics.csv`, in its order.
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
    LOST_BY_ALL,
    BEHIND,
    DIVERGENT,
    LAG_MEAN,
    LAG_MEDIAN,
    LAG_P99,
    MISSED_AT_ACK,
    MISSING,
    Metric::new("lost_at_failover", "writes", |run| {
        run.failover.as_ref().map(|result| counted(result.lost, result.acknowledged)).unwrap_or_default()
    }),
    MISSED_AFTER_FAILURE,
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
pub const FAILED: Metric = Metric::new("failed", "writes", |run| count(run.latency.failed)).labelled("rejected");
pub const UNANSWERED: Metric =
    Metric::new("unanswered", "writes", |run| count(run.latency.unknown)).labelled("unknown outcome");

pub const MEAN: Metric = Metric::new("latency_mean", "ms", |run| latency(run, Statistic::Mean)).labelled("mean");
pub const MEDIAN: Metric =
    Metric::new("latency_median", "ms", |run| latency(run, Statistic::Median)).labelled("median");
pub const P95: Metric = Metric::new("latency_p95", "ms", |run| latency(run, Statistic::P95)).labelled("p95");
pub const P99: Metric = Metric::new("latency_p99", "ms", |run| latency(run, Statistic::P99)).labelled("p99");

pub const OVERHEAD_MEDIAN: Metric =
    Metric::new("overhead_median", "ms", |run| overhead(run, |result| result.p50)).labelled("median");
pub const OVERHEAD_P95: Metric =
    Metric::new("overhead_p95", "ms", |run| overhead(run, |result| result.p95)).labelled("p95");
pub const OVERHEAD_P99: Metric =
    Metric::new("overhead_p99", "ms", |run| overhead(run, |result| result.p99)).labelled("p99");

pub const LAG_MEAN: Metric = Metric::new("last_follower_mean", "ms", |run| lag(run, Statistic::Mean)).labelled("mean");
pub const LAG_MEDIAN: Metric =
    Metric::new("last_follower_median", "ms", |run| lag(run, Statistic::Median)).labelled("median");
pub const LAG_P99: Metric = Metric::new("last_follower_p99", "ms", |run| lag(run, Statistic::P99)).labelled("p99");

/// The duration of the run, including cluster startup.
pub const WALL: Metric = Metric::new("wall", "s", |run| plain(Some(run.summary.wall_s)));
/// Writes that were in flight while labctl or the machine stalled.
pub const IN_GAPS: Metric = Metric::new("writes_in_gaps", "writes", |run| count(run.summary.writes_in_gaps));

/// The mean loss if the leader fails at a random instant and the most up-to-date follower is promoted.
pub const LOST: Metric =
    Metric::new("lost_best_successor", "writes", |run| lost(run, run.loses_nothing, |result| result.most_advanced));

/// The mean loss if a random follower is promoted instead.
pub const LOST_RANDOM: Metric = Metric::new("lost_any_successor", "writes", |run| {
    lost(run, run.loses_nothing && run.quorum >= run.followers(), |result| result.random)
});

/// The mean loss if the data of all followers is combined.
const LOST_BY_ALL: Metric =
    Metric::new("lost_by_all_followers", "writes", |run| lost(run, run.loses_nothing, |result| result.union));

pub const MISSING: Metric =
    Metric::new("gone_in_the_end", "writes", |run| counted(run.survival.lost, run.survival.acknowledged))
        .by(missing_per_node)
        .defined("missing", "on no node at all, or not on the named node");

pub const MISSED_AFTER_FAILURE: Metric =
    Metric::in_parts("missed_after_death", "writes", missed_per_reader).labelled("missed");

pub const MISSED_AT_ACK: Metric = Metric::in_parts("stale_reads_at_ack", "%", stale_reads)
    .defined("missed", "the write has not become readable on any follower queried");

pub const BEHIND: Metric = Metric::new("behind_at_last_ack", "copies", |run| {
    let expected = run.expected.as_ref().map(|model| model.behind_at_last_ack);
    let samples = Some(run.consistency.at_last_ack.total.pairs());
    MetricValue { samples, ..follower_values(run, run.summary.behind_at_last_ack).expecting(expected) }
})
.defined("behind", "values that differed when the last write was acknowledged");

/// Follower values that differ from the leader's after replication has finished.
pub const DIVERGENT: Metric = Metric::new("wrong", "copies", |run| {
    follower_values(run, run.summary.diverged).expecting(run.expected.as_ref().map(|model| model.diverged))
})
.by(divergent_per_follower)
.labelled("divergent");

/// A statistic of a sample of times. Its discriminant is its index in the arrays of all four.
#[derive(Clone, Copy)]
enum Statistic {
    Mean,
    Median,
    P95,
    P99,
}

impl Statistic {
    fn of_lag(self, lag: &LagFigures) -> Option<(f64, Interval)> {
        estimates(lag.mean, [lag.median, lag.p95, lag.p99])[self as usize]
    }

    fn spread(self, spread: Option<RunSpread>) -> Option<Interval> {
        spread.map(|runs| [runs.mean_ms, runs.median_ms, runs.p95_ms, runs.p99_ms][self as usize])
    }
}

/// The mean, median, p95 and p99 of a sample in milliseconds, each with its confidence interval.
pub fn estimates(mean: Option<Mean>, quantiles: [Option<Quantile>; 3]) -> [Option<(f64, Interval)>; 4] {
    let [median, p95, p99] = quantiles.map(|quantile| quantile.map(|q| (q.value_ms, q.interval_ms)));
    [mean.map(|mean| (mean.value_ms, mean.interval_ms)), median, p95, p99]
}

impl Metric {
    const fn new(name: &'static str, unit: &'static str, value_of: fn(&RunAnalysis) -> MetricValue) -> Self {
        Self { name, unit, label: name, definition: "", value_of, parts_of: None }
    }

    /// Creates a metric that has only a breakdown. Without a label, the names of its parts are the headings.
    const fn in_parts(name: &'static str, unit: &'static str, parts_of: PartsOf) -> Self {
        Self::new(name, unit, |_| MetricValue::default()).by(parts_of).labelled("")
    }

    /// Adds a breakdown.
    const fn by(self, parts_of: PartsOf) -> Self {
        Self { parts_of: Some(parts_of), ..self }
    }

    #[must_use]
    pub const fn without_parts(self) -> Self {
        Self { parts_of: None, ..self }
    }

    const fn labelled(self, label: &'static str) -> Self {
        Self { label, ..self }
    }

    const fn defined(self, label: &'static str, definition: &'static str) -> Self {
        Self { label, definition, ..self }
    }

    pub fn measure(&self, run: &RunAnalysis) -> MetricValue {
        (self.value_of)(run)
    }

    /// Returns the value as a part without a name, and then its breakdown. Omits those that do not apply to the run.
    pub fn measure_parts(&self, run: &RunAnalysis) -> Vec<(String, MetricValue)> {
        let mut parts = vec![(String::new(), self.measure(run))];
        parts.extend(self.parts_of.into_iter().flat_map(|parts_of| parts_of(run)));
        parts.retain(|(_, value)| *value != MetricValue::default());
        parts
    }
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
fn lag(run: &RunAnalysis, statistic: Statistic) -> MetricValue {
    let Some(lag) = run.lag().filter(|lag| lag.n > 0) else { return without(run, &[Need::Arrivals]) };
    let predicted = lag
        .predicted
        .and_then(|model| [model.mean_ms, model.median_ms, model.p95_ms, model.p99_ms][statistic as usize]);
    let spread = lag.predicted.and_then(|model| statistic.spread(model.run_spread));
    let result = match lag.ends(|result| Some(statistic.of_lag(result)?.0)) {
        (Some(lower), Some(upper)) if lower == upper => {
            let range = statistic.of_lag(&lag.figures).map(|(_, interval)| Range::Interval(interval));
            MetricValue { value: Some(lower), range, samples: Some(lag.n), ..MetricValue::default() }
        }
        (Some(lower), upper) => between(Bounds { lower, upper: upper.unwrap_or(f64::INFINITY) }, lag.n),
        (None, _) => MetricValue {
            samples: Some(lag.n),
            why_not: Some("some writes never reached every follower".to_owned()),
            ..MetricValue::default()
        },
    };
    MetricValue { predicted, spread, ..result }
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

fn latency(run: &RunAnalysis, statistic: Statistic) -> MetricValue {
    let Latency { mean, median, p95, p99, predicted, .. } = run.latency;
    let value = estimates(mean, [median, p95, p99])[statistic as usize];
    let why = match run.latency.cut_off {
        0 => "no write was acknowledged".to_owned(),
        _ => "a fault interrupted slow writes, so the remaining writes would understate latency".to_owned(),
    };
    MetricValue {
        value: value.map(|(value, _)| value),
        range: value.map(|(_, interval)| Range::Interval(interval)),
        predicted: predicted.map(|model| model.statistics()[statistic as usize]),
        spread: predicted.and_then(|model| statistic.spread(model.run_spread)),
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
        samples: Some(durability.acknowledged),
        why_not,
        ..MetricValue::default()
    }
}

fn follower_values(run: &RunAnalysis, number: Option<u64>) -> MetricValue {
    let is_unknown = number.is_none() || run.consistency.verdict == Verdict::Unknown;
    MetricValue {
        samples: Some(run.consistency.settled.total.pairs()),
        why_not: if is_unknown { Some("not every follower value could be compared".to_owned()) } else { None },
        ..plain(number.map(|number| number as f64))
    }
}
