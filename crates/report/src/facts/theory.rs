//! Template variables that compare the measured latency with the theory.

use labctl_metrics::{FitVerdict, LatencyCause, LatencyFit, LeaderDefect};
use serde::Serialize;

use crate::layout::number::{compact_ms, list_of_choices, range};
use crate::model::Report;

#[derive(Serialize)]
pub(super) struct Theory {
    /// `follows`, `departs`, or `untested` if the runs could not have refuted the theory.
    verdict: FitVerdict,
    /// For example, `371 ms above the prediction at W = 1 and 315 ms below it at W = 5`: the extreme differences.
    differences: String,
    /// The range of the measured minus the predicted mean. `None` if it is small compared with the predictions.
    overhead_ms: Option<String>,
    /// The causes that fit a departure, such as `queueing`, and their names in a list of alternatives.
    causes: Vec<LatencyCause>,
    cause_list: String,
    /// The defect that is known to cause the departure, such as `waits_for_all`.
    defect: Option<LeaderDefect>,
    /// The time after which writes failed although the configured timeouts had not expired.
    ceiling_ms: Option<String>,
    /// Whether the delays can produce the measured p95 at every W.
    has_predicted_tail: bool,
}

impl Theory {
    pub(super) fn new(report: &Report, fit: &LatencyFit) -> Self {
        let mut defects = report.diagnoses.iter().map(|found| found.fault);
        let predicted_ms = report.latencies.iter().filter_map(|latency| Some(latency.predicted?.mean_ms));
        let noticeable_ms = predicted_ms.fold(0.0, f64::max) / 10.0;
        let excess_ms = fit.excess_ms.iter().map(|(_, excess_ms)| *excess_ms);
        let has_overhead = excess_ms.clone().all(|excess_ms| excess_ms > noticeable_ms);
        Self {
            verdict: fit.verdict,
            differences: differences(&fit.excess_ms),
            overhead_ms: if has_overhead { range(excess_ms, compact_ms) } else { None },
            causes: fit.causes.clone(),
            cause_list: list_of_choices(fit.causes.iter().copied().map(LatencyCause::name)),
            defect: defects.find(|defect| *defect != LeaderDefect::CancelsAtQuorum),
            ceiling_ms: fit.ceiling_ms.map(compact_ms),
            has_predicted_tail: fit.has_predicted_tail,
        }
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
