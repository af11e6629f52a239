//! Template variables that compare the measured latency with the theory.

use labctl_metrics::{
    ExperimentAnalysis, FitVerdict, LatencyCause, LatencyFit, LeaderDefect, PooledLatency, RunAnalysis, ThroughputLimit,
};
use labctl_text::listed;
use serde::Serialize;

use crate::layout::number::{compact_ms, per_second, range};

/// `wording.md` adds `cause_list` and `explanation`.
#[derive(Serialize)]
pub(super) struct Theory {
    /// `follows`, `departs`, or `untested` if the runs could not have refuted the theory.
    verdict: FitVerdict,
    /// For example, `371 ms above the prediction at W = 1 and 315 ms below it at W = 5`: the extreme differences.
    differences: String,
    /// The range of the measured minus the predicted mean, above any limit on throughput. `None` if, at some W, it
    /// is small compared with the predictions or may be sampling error.
    overhead_ms: Option<String>,
    /// Whether `overhead_ms` describes only one W.
    has_one_mean: bool,
    /// The causes that fit a departure, such as `queueing`.
    causes: Vec<LatencyCause>,
    /// The defect that is known to cause the departure, such as `waits_for_all`.
    defect: Option<LeaderDefect>,
    /// Whether the machine was busy or stalled.
    was_disturbed: bool,
    /// The limit on throughput that explains a departure.
    limit: Option<Limit>,
    /// The time after which writes failed although the configured timeouts had not expired.
    ceiling_ms: Option<String>,
    /// Whether the delays can produce the measured p95 at every W.
    has_predicted_tail: bool,
}

#[derive(Serialize)]
struct Limit {
    /// The values of W at which the limit decides the latency, their mean latency, and their highest rate in writes/s.
    quorums: String,
    floor_ms: String,
    rate: String,
}

impl Limit {
    fn new(analysis: &ExperimentAnalysis, limit: &ThroughputLimit) -> Self {
        let runs = analysis.all_rounds().filter(|run| limit.quorums.contains(&run.quorum));
        let rate = runs.filter_map(|run| run.load).map(|load| load.rate_per_s).fold(0.0, f64::max);
        Self { quorums: listed(&limit.quorums), floor_ms: compact_ms(limit.floor_ms), rate: per_second(rate) }
    }
}

impl Theory {
    pub(super) fn new(analysis: &ExperimentAnalysis, fit: &LatencyFit) -> Self {
        let mut defects = analysis.diagnoses.iter().map(|found| found.fault);
        let predicted_ms = analysis.latencies.iter().filter_map(|latency| Some(latency.predicted?.mean_ms));
        let noticeable_ms = predicted_ms.fold(0.0, f64::max) / 10.0;
        let limited = fit.limit.as_ref().map_or(0, |limit| limit.quorums.len());
        let points = &fit.excess_ms[limited..];
        let excess_ms = points.iter().map(|(_, excess_ms)| *excess_ms);
        let mut latencies = points.iter().filter_map(|(quorum, _)| analysis.latency_at(*quorum));
        let has_overhead = excess_ms.clone().all(|excess_ms| excess_ms > noticeable_ms)
            && !latencies.any(|latency| may_be_sampling_error(latency, noticeable_ms));
        Self {
            verdict: fit.verdict,
            differences: differences(&fit.excess_ms),
            overhead_ms: if has_overhead { range(excess_ms, compact_ms) } else { None },
            has_one_mean: points.len() == 1,
            causes: fit.causes.clone(),
            defect: defects.find(|defect| *defect != LeaderDefect::CancelsAtQuorum),
            was_disturbed: analysis.all_rounds().any(RunAnalysis::was_disturbed),
            limit: fit.limit.as_ref().map(|limit| Limit::new(analysis, limit)),
            ceiling_ms: fit.ceiling_ms.map(compact_ms),
            has_predicted_tail: fit.has_predicted_tail,
        }
    }
}

/// Whether the delays that this seed drew can explain a mean above the prediction. A trace records these delays; without
/// one, the confidence interval decides. A missing interval explains nothing.
fn may_be_sampling_error(latency: &PooledLatency, noticeable_ms: f64) -> bool {
    match (latency.drawn_mean_ms, latency.mean.interval_ms.lower, latency.predicted) {
        (Some(drawn_ms), ..) => latency.mean.value_ms - drawn_ms <= noticeable_ms,
        (None, Some(lower_ms), Some(predicted)) => lower_ms <= predicted.mean_ms,
        _ => false,
    }
}

fn differences(excess_ms: &[(u32, f64)]) -> String {
    let mut extremes = excess_ms.to_vec();
    extremes.sort_by(|a, b| a.1.total_cmp(&b.1));
    if extremes.len() > 2 {
        extremes.drain(1..extremes.len() - 1);
    }
    extremes.sort_by_key(|(quorum, _)| *quorum);
    let mut parts = Vec::new();
    for (quorum, excess_ms) in extremes {
        let side = if excess_ms < 0.0 { "below" } else { "above" };
        let reference = if parts.is_empty() { "the prediction" } else { "it" };
        parts.push(format!("{} ms {side} {reference} at W = {quorum}", compact_ms(excess_ms.abs())));
    }
    parts.join(" and ")
}
