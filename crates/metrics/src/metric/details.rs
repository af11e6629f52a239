//! The metrics that only the tables of the appendices show. `summary.json` has their data, and `metrics.csv` omits them.

use super::value::{MetricValue, between, count, plain};
use super::{LOST, LOST_BY_ALL, LOST_RANDOM, Metric, Statistic, lag};
use crate::{Bounds, Durability, LossExpectation, RunAnalysis};

pub const INTERRUPTED: Metric = Metric::new("interrupted", "writes", |run| count(run.latency.cut_off))
    .defined("interrupted", "writes in flight that a fault ended");
pub const MEAN_AT_LEAST: Metric = Metric::new("latency_mean_at_least", "ms", |run| plain(run.latency.mean_at_least_ms))
    .defined("mean, at least", "a lower bound on the mean latency, including the interrupted writes");

pub const OVERHEAD_MAX: Metric =
    Metric::new("overhead_max", "ms", |run| plain(run.overhead.figures.max_ms)).labelled("maximum");

pub const LAG_P95: Metric = Metric::new("last_follower_p95", "ms", |run| lag(run, Statistic::P95)).labelled("p95");
pub const NEVER_EVERYWHERE: Metric = Metric::new("never_everywhere", "writes", |run| {
    run.lag().map(|lag| within(lag.never_everywhere, lag.n)).unwrap_or_default()
})
.defined("never", "writes that never became readable on some follower, any of which makes the mean unbounded");

pub const STALE_AT_ACK: Metric = Metric::in_parts("older_reads_at_ack", "%", older_reads).defined(
    "stale",
    "every follower queried returns an older version or no value. Missed and stale reads differ because a newer write can \
     arrive early and an older write can arrive late. Killed followers count as empty, and unreachable followers are excluded",
);

pub const DIVERGING_RUNS: Metric = Metric::new("diverging_runs", "%", |run| MetricValue {
    predicted: run.expected.as_ref().map(|model| 100.0 * model.chance_of_any),
    ..MetricValue::default()
})
.labelled("runs that diverge");

pub const MEAN_LOSS: Metric = Metric::in_parts("mean_loss", "writes", mean_losses);
pub const PEAK_LOSS: Metric = Metric::in_parts("peak_loss", "writes", peak_losses);

pub const BY_COPIES: Metric = Metric::in_parts("writes_by_copies", "writes", writes_by_copies);
pub const HELD_BY_FEWER: Metric = Metric::new("held_by_fewer", "writes", |run| match run.durability() {
    // Polling cannot detect a write that a follower had but did not return.
    Some(result) if !run.is_polled => within(result.held_by_fewer, result.acknowledged),
    _ => MetricValue::default(),
})
.defined(
    "fewer than W",
    "writes that were on fewer than W followers when the client received the response, because a follower had lost the \
     write after acknowledging it",
);
pub const OVERWRITTEN_WRITES: Metric =
    Metric::new("overwritten_writes", "writes", |run| of_durability(run, |result| result.overwritten_writes))
        .defined("overwritten writes", "acknowledged writes that an older write replaced on some follower");
pub const OVERWRITTEN_VALUES: Metric =
    Metric::new("overwritten_values", "copies", |run| of_durability(run, |result| result.overwritten_copies))
        .defined("overwritten values", "the follower values that this affected");

/// The choices of a new leader.
const SUCCESSORS: [&str; 3] = ["most up-to-date", "random", "combined"];

fn within(range: Bounds<u64>, samples: u64) -> MetricValue {
    between(range.map(|writes| writes as f64), samples)
}

fn of_durability(run: &RunAnalysis, number: fn(&Durability) -> u64) -> MetricValue {
    run.durability().map(number).map(count).unwrap_or_default()
}

fn older_reads(run: &RunAnalysis) -> Vec<(String, MetricValue)> {
    let Some(staleness) = run.staleness() else { return Vec::new() };
    let known = staleness.at_ack.iter().filter_map(|at| Some((at.replicas, at.returns_older?)));
    known
        .map(|(replicas, older)| (format!("R={replicas}"), between(older.map(|share| 100.0 * share), staleness.n)))
        .collect()
}

fn writes_by_copies(run: &RunAnalysis) -> Vec<(String, MetricValue)> {
    let Some(result) = run.durability() else { return Vec::new() };
    let writes = result.acknowledged + result.without_version;
    result.exposure.iter().map(|group| (format!("on {}", group.copies), between(group.mean_writes, writes))).collect()
}

/// The simulated loss for each of the [`SUCCESSORS`].
fn expected_losses(run: &RunAnalysis) -> [Option<LossExpectation>; 3] {
    let model = run.durability().and_then(|result| result.expected_loss);
    model.map_or([None; 3], |model| [model.most_advanced, model.random, model.union].map(Some))
}

fn mean_losses(run: &RunAnalysis) -> Vec<(String, MetricValue)> {
    let mut parts = Vec::new();
    for ((name, metric), model) in
        SUCCESSORS.into_iter().zip([LOST, LOST_RANDOM, LOST_BY_ALL]).zip(expected_losses(run))
    {
        let predicted = model.map(|model| model.mean_writes.mean);
        parts.push((name.to_owned(), MetricValue { predicted, ..metric.measure(run) }));
    }
    parts
}

fn peak_losses(run: &RunAnalysis) -> Vec<(String, MetricValue)> {
    let Some(Durability { loss, acknowledged, .. }) = run.durability() else { return Vec::new() };
    let [best, random, union] = [loss.most_advanced, loss.random, loss.union].map(|loss| loss.max_writes);
    // A guarantee settles the bounds that the evidence leaves open.
    let peaks =
        if run.loses_nothing { [Bounds::exactly(0.0), random, Bounds::exactly(0.0)] } else { [best, random, union] };
    let mut parts = Vec::new();
    for ((name, peak), model) in SUCCESSORS.into_iter().zip(peaks).zip(expected_losses(run)) {
        parts.push((name.to_owned(), between(peak, *acknowledged).expecting(model.map(|model| model.max_writes))));
    }
    parts
}
