//! Template variables that describe write latency.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Pacing;
use labctl_core::model::store::StoreModel;
use labctl_metrics::{
    Direction, Exclusion, ExperimentAnalysis, LatencyChange, LatencyTrend, PooledLatency, RunAnalysis, SummaryRow,
    tail_narrows,
};
use labctl_text::{capitalized, grouped, listed};
use serde::Serialize;

use super::lists::{per_quorum, quorums, total_share};
use super::theory::Theory;
use crate::layout::number::{NONE, compact_ms, maybe, per_second, percent};
use crate::prose::several_runs::group_quorums;

/// A shorter run without delays ends before its rate is steady.
const MIN_WRITES_FOR_THROUGHPUT: u32 = 1_000;

#[derive(Serialize)]
pub(super) struct Latency {
    /// The results at the lowest and the highest W that can be compared. If no W can, all that have a latency are used.
    first: LatencyAt,
    last: LatencyAt,
    /// Whether `first` and `last` have enough undisturbed writes to be compared.
    is_comparable: bool,
    /// Whether the mean is significantly higher at `last` than at `first`.
    rises: bool,
    /// Whether the mean is higher at `last` than at `first`, but the difference has no confidence interval.
    rose_without_interval: bool,
    /// Whether the runs show that the mean does not rise, as opposed to leaving it open.
    is_flat: bool,
    /// Whether correlated latencies leave the trend open, which more rounds would resolve.
    needs_rounds: bool,
    /// The part of `change_ms` that the delays explain. Present only if a busy machine could explain most of it.
    explained_ms: Option<String>,
    /// The change in the mean from `first` to `last`, in total and per additional acknowledgement.
    change_ms: String,
    step_ms: String,
    /// Whether latency rises in similar steps, so that `step_ms` describes each of them.
    has_even_steps: bool,
    /// For example, `17 ms from W = 1 to 2`. Present only if latency rises in several steps that are not similar.
    smallest_step: Option<String>,
    largest_step: Option<String>,
    /// The change per acknowledgement that the injected delays and the timeouts predict.
    predicted_step_ms: Option<String>,
    /// Whether the injected delays predict the means. `None` with faults, without delays, or on ordered links.
    theory: Option<Theory>,
    /// Like `first`, but above W = 0 if possible, because a write that waits for no follower has no tail.
    first_waiting: LatencyAt,
    /// Whether the median is at least five percentage points closer to p95 at `last` than at `first_waiting`.
    tail_narrows: bool,
    /// Whether overhead on a busy machine raised the latency at some W above 0.
    is_inflated: bool,
    /// Whether it did not, and p95 is within the predicted range at every W.
    delays_explain_tail: bool,
    /// Whether a fault interrupted writes at any W.
    is_before_fault: bool,
    interrupted_at: String,
    /// For example, `900 writes/s at W = 1 and 700 writes/s at W = 3`. Empty unless the cluster limits the rate.
    throughput: String,
    machine_was_busy: bool,
    /// The quorums at which an open-loop workload fell behind its schedule.
    late_at: String,
    /// For example, `61 of 200`: the writes that waited for a row lock. Empty if there were none.
    blocked: String,
    /// The largest number of round trips that the system needs for one write.
    round_trips: u32,
    has_predictions: bool,
    has_intervals: bool,
    /// Each reason for a missing interval, with its quorums. Empty if a quiet machine gave no interval at all.
    missing_intervals: Vec<(String, String)>,
    /// The quorums at which the confidence interval excludes the predicted mean, by the drawn delays' deviation.
    shorter_at: String,
    longer_at: String,
    unexplained_at: String,
    /// The results at every W that has a latency.
    table: Vec<LatencyAt>,
}

#[derive(Serialize)]
struct LatencyAt {
    quorum: u32,
    samples: String,
    mean: String,
    median: String,
    p95: String,
    p99: String,
    /// The median as a percentage of p95.
    median_share: String,
    /// The 95% confidence interval of the mean.
    interval: String,
    predicted_mean: String,
    /// The mean that the delays in the trace predict.
    drawn_mean: String,
    predicted_p95: String,
}

impl Latency {
    pub(super) fn new(analysis: &ExperimentAnalysis, rows: &[SummaryRow]) -> Option<Self> {
        let all = &analysis.latencies;
        let run = analysis.runs.first()?;
        let trend = analysis.latency_trend.as_ref();
        let change = trend.map(|trend| trend.whole);
        let comparable = all.iter().find(|latency| latency.exclusion.is_none());
        let (first, last) = match (change, comparable) {
            (Some(change), _) => (analysis.latency_at(change.from)?, analysis.latency_at(change.to)?),
            (None, Some(only)) => (only, only),
            (None, None) => (all.first()?, all.last()?),
        };
        let waiting = all.iter().find(|latency| latency.quorum > 0 && latency.exclusion.is_none());
        let waiting = if first.quorum == 0 { waiting.unwrap_or(first) } else { first };
        let change_ms = last.mean.value_ms - first.mean.value_ms;
        let acknowledgements = f64::from((last.quorum - first.quorum).max(1));
        let predicted_ms = if run.has_delays() { change.and_then(|change| change.predicted_rise_ms) } else { None };
        let uneven_steps = trend.map(uneven_steps).unwrap_or_default();
        let late = analysis.all_rounds().filter(|run| run.late_writes().is_some());
        let store = StoreModel::named(run.manifest.config.system.kind.as_str());
        let is_inflated = all.iter().any(|latency| latency.quorum > 0 && latency.is_distorted_by_load());
        let has_intervals = all.iter().any(|latency| latency.missing_interval().is_none());
        Some(Self {
            first: LatencyAt::new(first),
            last: LatencyAt::new(last),
            is_comparable: comparable.is_some(),
            rises: trend.is_some_and(LatencyTrend::rises),
            rose_without_interval: change.is_some_and(|change| change.rose_without_interval),
            is_flat: change.is_some_and(|change| matches!(change.direction, Direction::Equal | Direction::NoRise)),
            needs_rounds: analysis.rounds.is_empty()
                && change.is_some_and(|change| change.direction == Direction::Unknown),
            has_even_steps: trend.and_then(LatencyTrend::slope_ms).is_some(),
            smallest_step: uneven_steps.first().map(describe_step),
            largest_step: uneven_steps.last().map(describe_step),
            late_at: listed(late.map(|run| run.quorum).collect_btree::<BTreeSet<u32>>()),
            explained_ms: change.and_then(|change| change.explained_ms).map(compact_ms),
            change_ms: compact_ms(change_ms),
            step_ms: compact_ms(change_ms / acknowledgements),
            predicted_step_ms: predicted_ms.map(|total_ms| compact_ms(total_ms / acknowledgements)),
            theory: analysis.causes.latency.as_ref().map(|fit| Theory::new(analysis, fit)),
            first_waiting: LatencyAt::new(waiting),
            tail_narrows: tail_narrows(median_share(waiting), median_share(last)),
            is_inflated,
            delays_explain_tail: !is_inflated && all.iter().filter(|latency| latency.quorum > 0).all(has_predicted_p95),
            is_before_fault: all.iter().any(|latency| latency.exclusion == Some(Exclusion::Interrupted)),
            interrupted_at: quorums(rows, |row| row.latency.value().is_some_and(|latency| latency.is_before_fault)),
            throughput: throughput(run, rows),
            machine_was_busy: analysis.all_rounds().any(RunAnalysis::was_machine_busy),
            blocked: total_share(rows, |row| (row.blocked_writes, row.writes)),
            round_trips: store.map_or(1, |store| store.max_round_trips),
            has_predictions: run.has_delays() && all.iter().any(|latency| latency.predicted.is_some()),
            has_intervals,
            missing_intervals: if has_intervals || is_inflated { missing_intervals(all) } else { Vec::new() },
            shorter_at: missed_at(all, "shorter"),
            longer_at: missed_at(all, "longer"),
            unexplained_at: missed_at(all, "other"),
            table: all.iter().map(LatencyAt::new).collect(),
        })
    }
}

fn missing_intervals(all: &[PooledLatency]) -> Vec<(String, String)> {
    let reasons = group_quorums(all.iter().filter_map(|latency| Some((latency.quorum, latency.missing_interval()?))));
    reasons.into_iter().map(|(reason, quorums)| (capitalized(reason), listed(quorums))).collect()
}

/// Why the confidence interval of a mean excludes the prediction: the drawn delays were `shorter` or `longer`, or `other`.
fn miss(latency: &PooledLatency) -> Option<&'static str> {
    let (lower, upper) = latency.mean.interval_ms.lower.zip(latency.mean.interval_ms.upper)?;
    let predicted_ms = latency.predicted?.mean_ms;
    match latency.drawn_mean_ms.filter(|drawn_ms| is_within(*drawn_ms, lower, upper)) {
        _ if is_within(predicted_ms, lower, upper) => None,
        Some(drawn_ms) => Some(if drawn_ms < predicted_ms { "shorter" } else { "longer" }),
        None => Some("other"),
    }
}

/// A value that is printed like a bound counts as within the interval.
fn is_within(value_ms: f64, lower_ms: f64, upper_ms: f64) -> bool {
    compact_ms(value_ms.max(lower_ms).min(upper_ms)) == compact_ms(value_ms)
}

fn missed_at(all: &[PooledLatency], reason: &str) -> String {
    listed(all.iter().filter(|latency| miss(latency) == Some(reason)).map(|latency| latency.quorum))
}

/// The steps from the smallest to the largest. Empty unless latency rises in several steps that are not similar.
fn uneven_steps(trend: &LatencyTrend) -> Vec<LatencyChange> {
    if !trend.rises() || trend.slope_ms().is_some() || trend.steps.len() < 2 {
        return Vec::new();
    }
    let mut steps = trend.steps.clone();
    steps.sort_by(|a, b| a.rise.value_ms.total_cmp(&b.rise.value_ms));
    steps
}

fn throughput(run: &RunAnalysis, rows: &[SummaryRow]) -> String {
    let workload = &run.manifest.config.workload;
    if run.has_delays() || workload.pacing == Pacing::Open || workload.writes.get() < MIN_WRITES_FOR_THROUGHPUT {
        return String::new();
    }
    listed(per_quorum(rows, |row| Some(format!("{} writes/s", per_second(row.writes_per_s?)))))
}

fn has_predicted_p95(latency: &PooledLatency) -> bool {
    latency.predicted.is_some_and(|predicted| latency.p95.value_ms <= 1.05 * predicted.p99_ms)
}

fn median_share(latency: &PooledLatency) -> f64 {
    if latency.p95.value_ms > 0.0 { latency.median.value_ms / latency.p95.value_ms } else { 1.0 }
}

fn describe_step(step: &LatencyChange) -> String {
    format!("{} ms from W = {} to {}", compact_ms(step.rise.value_ms), step.from, step.to)
}

impl LatencyAt {
    fn new(latency: &PooledLatency) -> Self {
        let PooledLatency { mean, median, p95, p99, .. } = latency;
        let interval = match (mean.interval_ms.lower, mean.interval_ms.upper) {
            (Some(lower), Some(upper)) => format!("{} to {}", compact_ms(lower.max(0.0)), compact_ms(upper)),
            _ => NONE.to_owned(),
        };
        Self {
            quorum: latency.quorum,
            samples: grouped(mean.n),
            mean: compact_ms(mean.value_ms),
            median: compact_ms(median.value_ms),
            p95: compact_ms(p95.value_ms),
            p99: compact_ms(p99.value_ms),
            median_share: percent(median_share(latency)),
            interval,
            predicted_mean: maybe(latency.predicted, |predicted| compact_ms(predicted.mean_ms)),
            drawn_mean: maybe(latency.drawn_mean_ms, compact_ms),
            predicted_p95: maybe(latency.predicted, |predicted| compact_ms(predicted.p95_ms)),
        }
    }
}
