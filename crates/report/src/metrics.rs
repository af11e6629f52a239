//! What was measured of each run, as rows: `metrics.csv`. The answer, the limits, `summary.csv`, and the plots of latency,
//! overhead, losses and wrong copies against W are queries of them.

use super::model::RunReport;
use super::number::fixed;
use labctl_core::model::TimeSpan;
use labctl_metrics::{
    Bounds, Counts, Interval, LagFigures, Loss, LossAtDeath, Need, NodeSurvival, Overhead, PredictedFigures,
    PredictedLagFigures, Quantile, StaleAtAck, Verdict,
};

/// Something that is measured.
#[derive(Debug, Clone, Copy)]
pub(super) struct Metric {
    pub(super) name: &'static str,
    pub(super) unit: &'static str,
    value_of: fn(&RunReport) -> MetricValue,
    /// Its values by node, or by the number of followers that are read. `None` if it has only one.
    pub(super) parts_of: Option<PartsOf>,
}

/// What a run says of each part of a metric, by its name.
type PartsOf = fn(&RunReport) -> Vec<(String, MetricValue)>;

/// What a run says of a metric.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct MetricValue {
    pub(super) value: Option<f64>,
    pub(super) range: Option<Range>,
    /// The same by theory or by the model.
    pub(super) predicted: Option<f64>,
    /// How many writes or copies it is made from.
    pub(super) samples: Option<u64>,
    /// Why there is no value.
    pub(super) why_not: Option<String>,
}

/// Between what a value lies.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Range {
    /// Where the figure of endlessly many such writes lies, with 95 % confidence.
    Interval(Interval),
    /// What the data allow.
    Bounds(Bounds<f64>),
}

/// Stands before a value that is the middle of others.
const ABOUT: &str = "about ";

/// That nothing is lost.
const NONE_LOST: &str = "none";

/// Every metric, in the order of the rows. A new one is a line here.
pub(super) const METRICS: &[Metric] = &[
    ACKNOWLEDGED,
    FAILED,
    UNANSWERED,
    MEAN,
    MEDIAN,
    P95,
    P99,
    Metric::new("rate", "writes/s", |run| of(run.load.map(|load| load.rate_per_s))),
    Metric::new("in_flight", "writes", |run| of(run.load.map(|load| load.in_flight))),
    Metric::new("sent_late_p99", "ms", |run| of(run.load.and_then(|load| Some(load.open_loop?.late_p99_ms)))),
    Metric::new("load_processor_time", "us/write", |run| {
        of(run.load.and_then(|load| Some(load.driver?.cpu_us_per_write)))
    }),
    Metric::new("machine_busy", "%", |run| of(run.load.and_then(|load| Some(100.0 * load.driver?.machine_busy?)))),
    OVERHEAD_MEDIAN,
    OVERHEAD_P95,
    OVERHEAD_P99,
    LOST,
    LOST_RANDOM,
    Metric::new("lost_by_all_followers", "writes", |run| lost(run, run.loses_nothing, |of| of.union)),
    BEHIND,
    WRONG,
    Metric::new("last_follower_mean", "ms", |run| {
        lag(run, |of| of.mean.map(|mean| (mean.value_ms, mean.interval_ms)), |by_theory| by_theory.mean_ms)
    }),
    Metric::new("last_follower_median", "ms", |run| {
        lag(run, |of| of.median.map(|of| (of.value_ms, of.interval_ms)), |by_theory| by_theory.median_ms)
    }),
    Metric::new("last_follower_p99", "ms", |run| {
        lag(run, |of| of.p99.map(|of| (of.value_ms, of.interval_ms)), |by_theory| by_theory.p99_ms)
    }),
    Metric::new("stale_reads_at_ack", "%", |_| MetricValue::default()).by(stale_reads),
    Metric::new("gone_in_the_end", "writes", |run| counted(run.survival.lost, run.survival.acknowledged)).by(|run| {
        let of = |node: &NodeSurvival| counted(Some(node.lacking), run.survival.acknowledged);
        run.survival.nodes.iter().map(|node| (node.node.to_string(), of(node))).collect()
    }),
    Metric::new("lost_at_failover", "writes", |run| {
        run.failover.as_ref().map(|of| counted(of.lost, of.acknowledged)).unwrap_or_default()
    }),
    Metric::new("missed_after_death", "writes", |_| MetricValue::default()).by(|run| {
        let missed = run.failover.as_ref().and_then(|failover| failover.missed);
        let by = |who: &str, writes| (format!("reader of {who}"), of(writes));
        missed.map_or_else(Vec::new, |missed| {
            vec![
                by("one", Some(missed.one)),
                by("the worst", Some(missed.worst as f64)),
                by("a majority", missed.quorum.map(|writes| writes as f64)),
            ]
        })
    }),
    Metric::new("without_leader", "ms", |run| of(run.failover.as_ref().and_then(|of| of.leaderless_ms))),
    WALL,
    IN_GAPS,
    Metric::new("clock_error", "ms", |run| of(run.manifest.greatest_clock_error().map(TimeSpan::as_ms))).by(|run| {
        run.manifest.clocks.iter().map(|(node, clock)| (node.to_string(), of(Some(clock.error_us.as_ms())))).collect()
    }),
];

pub(super) const ACKNOWLEDGED: Metric = Metric::new("acknowledged", "writes", |run| count(run.latency.n));
pub(super) const FAILED: Metric = Metric::new("failed", "writes", |run| count(run.latency.failed));
pub(super) const UNANSWERED: Metric = Metric::new("unanswered", "writes", |run| count(run.latency.unknown));
pub(super) const MEAN: Metric = Metric::new("latency_mean", "ms", |run| {
    let mean = run.latency.mean.map(|mean| (mean.value_ms, mean.interval_ms));
    latency(run, mean, |by_theory| by_theory.mean_ms)
});
pub(super) const P95: Metric =
    Metric::new("latency_p95", "ms", |run| quantile(run, run.latency.p95, |by_theory| by_theory.p95_ms));
pub(super) const OVERHEAD_MEDIAN: Metric = Metric::new("overhead_median", "ms", |run| overhead(run, |of| of.p50));
pub(super) const OVERHEAD_P95: Metric = Metric::new("overhead_p95", "ms", |run| overhead(run, |of| of.p95));
pub(super) const OVERHEAD_P99: Metric = Metric::new("overhead_p99", "ms", |run| overhead(run, |of| of.p99));
pub(super) const BEHIND: Metric = Metric::new("behind_at_last_ack", "copies", |run| {
    let expected = run.expected.as_ref().map(|model| model.behind_at_last_ack.mean);
    copies(run, run.summary.behind_at_last_ack, expected)
});
/// The whole run, with the start and the end of its nodes.
pub(super) const WALL: Metric = Metric::new("wall", "s", |run| of(Some(run.summary.wall_s)));
/// Writes that were under way while labctl or its machine stood still.
pub(super) const IN_GAPS: Metric = Metric::new("writes_in_gaps", "writes", |run| count(run.summary.writes_in_gaps));
/// What half of the writes took at most.
pub(super) const MEDIAN: Metric =
    Metric::new("latency_median", "ms", |run| quantile(run, run.latency.median, |by_theory| by_theory.median_ms));

/// What 99 of 100 writes took at most.
pub(super) const P99: Metric =
    Metric::new("latency_p99", "ms", |run| quantile(run, run.latency.p99, |by_theory| by_theory.p99_ms));

/// Acknowledged writes lost if the leader dies at a random moment of the load, and the most advanced follower takes over.
pub(super) const LOST: Metric =
    Metric::new("lost_best_successor", "writes", |run| lost(run, run.loses_nothing, |of| of.most_advanced));

/// The same if a random follower takes over.
pub(super) const LOST_RANDOM: Metric = Metric::new("lost_any_successor", "writes", |run| {
    lost(run, run.loses_nothing && run.quorum >= run.followers(), |of| of.random)
});

/// Copies that stay different from the leader's.
pub(super) const WRONG: Metric = Metric::new("wrong", "copies", |run| {
    copies(run, run.summary.diverged, run.expected.as_ref().map(|model| model.diverged.mean))
})
.by(|run| {
    let told = run.consistency.settled.followers.iter().filter_map(|of| Some((of.follower, of.counts?)));
    let wrong = |counts: Counts| MetricValue { samples: Some(counts.pairs()), ..count(counts.differing()) };
    told.map(|(follower, counts)| (follower.to_string(), wrong(counts))).collect()
});

impl Metric {
    const fn new(name: &'static str, unit: &'static str, value_of: fn(&RunReport) -> MetricValue) -> Self {
        Self { name, unit, value_of, parts_of: None }
    }

    /// With these parts.
    const fn by(self, parts_of: PartsOf) -> Self {
        Self { parts_of: Some(parts_of), ..self }
    }

    pub(super) fn measure(&self, run: &RunReport) -> MetricValue {
        (self.value_of)(run)
    }
}

impl MetricValue {
    /// The value with its 95 % interval. `None` of one that the data only bound.
    pub(super) fn estimate(&self) -> Option<(f64, Interval)> {
        match self.range? {
            Range::Interval(ends) => Some((self.value?, ends)),
            Range::Bounds(_) => None,
        }
    }

    /// The value, or the middle of what the data allow if that is as close as anybody has to know.
    pub(super) fn about(&self) -> Option<f64> {
        self.value.or_else(|| midpoint_if_narrow(self.bounds()?))
    }

    /// Returns the bounds that the data imply. Both equal the value if it is known exactly.
    pub(super) fn bounds(&self) -> Option<Bounds<f64>> {
        match self.range {
            Some(Range::Bounds(bounds)) => Some(bounds),
            _ => self.value.map(Bounds::exactly),
        }
    }

    /// The same to one decimal, or to none of a greater middle: `14.6`, `about 15`.
    pub(super) fn in_words(&self) -> Option<String> {
        let value = self.about()?;
        Some(match self.value {
            Some(_) => fixed(value, 1),
            None => format!("{ABOUT}{}", fixed(value, if value < 9.95 { 1 } else { 0 })),
        })
    }
}

/// Acknowledged writes lost on average, in words. None are only where that is guaranteed.
pub(super) fn lost_in_words(run: &RunReport, metric: &Metric) -> Option<String> {
    let of = metric.measure(run);
    if run.loses_nothing && of.value == Some(0.0) { Some(NONE_LOST.to_owned()) } else { of.in_words() }
}

/// Returns the midpoint of bounds that are at most 25% or 0.5 apart.
pub(super) fn midpoint_if_narrow(Bounds { lower, upper }: Bounds<f64>) -> Option<f64> {
    (upper - lower <= f64::max(0.25 * upper, 0.5)).then(|| f64::midpoint(lower, upper))
}

/// A figure that is there or does not apply.
fn of(value: Option<f64>) -> MetricValue {
    MetricValue { value, ..MetricValue::default() }
}

fn count(number: u64) -> MetricValue {
    of(Some(number as f64))
}

/// A number of writes, out of `all`. `number` is `None` if they could not be counted.
fn counted(number: Option<Bounds<u64>>, all: u64) -> MetricValue {
    match number {
        Some(number) => between(number.map(|writes| writes as f64), all),
        None => MetricValue { why_not: Some("no node could be read".to_owned()), ..MetricValue::default() },
    }
}

/// A value, or the ends between which the data leave it.
fn between(ends: Bounds<f64>, samples: u64) -> MetricValue {
    let value = ends.exact();
    MetricValue {
        value,
        range: value.is_none().then_some(Range::Bounds(ends)),
        samples: Some(samples),
        why_not: value.is_none().then(|| "the recorded data give only a lower and an upper bound".to_owned()),
        predicted: None,
    }
}

/// Why a figure is missing that rests on this.
pub(super) fn without(run: &RunReport, needs: &[Need]) -> MetricValue {
    let why = run.withheld(needs).map(ToString::to_string);
    let why = why.unwrap_or_else(|| "the run has no usable record of arrival times".to_owned());
    MetricValue { why_not: Some(why), ..MetricValue::default() }
}

fn overhead(run: &RunReport, quantile: fn(&Overhead) -> Option<Quantile>) -> MetricValue {
    let figures = &run.overhead.figures;
    let Some(of) = quantile(figures) else {
        return without(run, &[Need::Delays]);
    };
    let range = Some(Range::Interval(of.interval_ms));
    MetricValue { value: Some(of.value_ms), range, samples: Some(figures.n), ..MetricValue::default() }
}

/// From a write's acknowledgement until the last follower has it.
fn lag(
    run: &RunReport,
    figure: fn(&LagFigures) -> Option<(f64, Interval)>,
    by_theory: fn(&PredictedLagFigures) -> Option<f64>,
) -> MetricValue {
    let Some(lag) = run.lag().filter(|lag| lag.n > 0) else { return without(run, &[Need::Arrivals]) };
    let predicted = lag.predicted.as_ref().and_then(by_theory);
    let of = match lag.ends(|of| Some(figure(of)?.0)) {
        (Some(lower), Some(upper)) if lower == upper => {
            let range = figure(&lag.figures).map(|(_, interval)| Range::Interval(interval));
            MetricValue { value: Some(lower), range, samples: Some(lag.n), ..MetricValue::default() }
        }
        (Some(lower), upper) => between(Bounds { lower, upper: upper.unwrap_or(f64::INFINITY) }, lag.n),
        (None, _) => MetricValue {
            samples: Some(lag.n),
            why_not: Some("some writes never reached every follower".to_owned()),
            ..MetricValue::default()
        },
    };
    MetricValue { predicted, ..of }
}

/// The share of reads right after the acknowledgement that miss the write, by the number of random followers that are read.
fn stale_reads(run: &RunReport) -> Vec<(String, MetricValue)> {
    let Some(staleness) = run.staleness() else { return vec![(String::new(), without(run, &[Need::Arrivals]))] };
    let value = |at: &StaleAtAck| {
        let measured = at.misses_write.map(|share| between(share.map(|share| 100.0 * share), staleness.n));
        let predicted = at.predicted.map(|chance| 100.0 * chance.value);
        MetricValue { predicted, ..measured.unwrap_or_else(|| without(run, &[Need::Arrivals])) }
    };
    staleness.at_ack.iter().map(|at| (format!("R={}", at.replicas), value(at))).collect()
}

fn quantile(run: &RunReport, of: Option<Quantile>, by_theory: fn(&PredictedFigures) -> f64) -> MetricValue {
    latency(run, of.map(|of| (of.value_ms, of.interval_ms)), by_theory)
}

fn latency(run: &RunReport, value: Option<(f64, Interval)>, by_theory: fn(&PredictedFigures) -> f64) -> MetricValue {
    let why = match run.latency.cut_off {
        0 => "no write was acknowledged".to_owned(),
        _ => "a fault interrupted slow writes, so the remaining writes would understate latency".to_owned(),
    };
    MetricValue {
        value: value.map(|(value, _)| value),
        range: value.map(|(_, interval)| Range::Interval(interval)),
        predicted: run.latency.predicted.as_ref().map(by_theory),
        samples: Some(run.latency.n),
        why_not: value.is_none().then_some(why),
    }
}

/// Acknowledged writes lost with the leader, on average over the load. What is guaranteed comes before what was counted.
fn lost(run: &RunReport, is_none: bool, successor: fn(&LossAtDeath) -> Loss) -> MetricValue {
    if is_none {
        return MetricValue { value: Some(0.0), samples: Some(run.latency.n), ..MetricValue::default() };
    }
    let Some(durability) = run.durability().filter(|of| of.acknowledged > 0) else {
        return without(run, &[Need::Arrivals, Need::Received]);
    };
    let bounds = successor(&durability.loss).mean_writes;
    let who = if run.is_outside { "the polls" } else { "the traces" };
    // To one decimal: readers cannot tell more.
    let is_known = format!("{:.1}", bounds.lower) == format!("{:.1}", bounds.upper);
    MetricValue {
        value: is_known.then_some(bounds.upper),
        range: Some(Range::Bounds(bounds)),
        predicted: None,
        samples: Some(durability.acknowledged),
        why_not: (!is_known).then(|| format!("{who} give only a range of {:.1} to {:.1}", bounds.lower, bounds.upper)),
    }
}

fn copies(run: &RunReport, number: Option<u64>, predicted: Option<f64>) -> MetricValue {
    let is_unknown = run.consistency.verdict == Verdict::Unknown;
    MetricValue {
        value: number.map(|number| number as f64),
        range: None,
        predicted,
        samples: Some(run.consistency.settled.total.pairs()),
        why_not: (number.is_none() || is_unknown).then(|| "not every follower value could be compared".to_owned()),
    }
}
