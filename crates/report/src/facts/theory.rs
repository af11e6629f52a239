//! Template variables that compare the measured latency with the theory.

use labctl_metrics::{FitVerdict, LatencyCause, LatencyFit, LeaderDefect, ThroughputLimit};
use serde::Serialize;

use crate::layout::number::{compact_ms, list_of_choices, listed, per_second, range};
use crate::model::{Report, RunReport};

#[derive(Serialize)]
pub(super) struct Theory {
    /// `follows`, `departs`, or `untested` if the runs could not have refuted the theory.
    verdict: FitVerdict,
    /// For example, `371 ms above the prediction at W = 1 and 315 ms below it at W = 5`: the extreme differences.
    differences: String,
    /// The range of the measured minus the predicted mean, above any limit on throughput. `None` if it is small
    /// compared with the predictions.
    overhead_ms: Option<String>,
    /// The causes that fit a departure, such as `queueing`, and their names in a list of alternatives.
    causes: Vec<LatencyCause>,
    /// Superseded by `explanation`.
    cause_list: String,
    /// The defect that is known to cause the departure, such as `waits_for_all`.
    defect: Option<LeaderDefect>,
    /// Sentences that give `ceiling_ms`, and name that defect or else the causes that fit.
    explanation: String,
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
    fn new(report: &Report, limit: &ThroughputLimit) -> Self {
        let runs = report.all_rounds().filter(|run| limit.quorums.contains(&run.quorum));
        let rate = runs.filter_map(|run| run.load).map(|load| load.rate_per_s).fold(0.0, f64::max);
        Self { quorums: listed(&limit.quorums), floor_ms: compact_ms(limit.floor_ms), rate: per_second(rate) }
    }
}

impl Theory {
    pub(super) fn new(report: &Report, fit: &LatencyFit) -> Self {
        let mut defects = report.diagnoses.iter().map(|found| found.fault);
        let predicted_ms = report.latencies.iter().filter_map(|latency| Some(latency.predicted?.mean_ms));
        let noticeable_ms = predicted_ms.fold(0.0, f64::max) / 10.0;
        let limited = fit.limit.as_ref().map_or(0, |limit| limit.quorums.len());
        let excess_ms = fit.excess_ms[limited..].iter().map(|(_, excess_ms)| *excess_ms);
        let has_overhead = excess_ms.clone().all(|excess_ms| excess_ms > noticeable_ms);
        let defect = defects.find(|defect| *defect != LeaderDefect::CancelsAtQuorum);
        let cause_list = list_of_choices(fit.causes.iter().copied().map(LatencyCause::name));
        let mut explanation = match defect {
            Some(LeaderDefect::WaitsForAll) => "The leader waits for every follower.".to_owned(),
            Some(LeaderDefect::WaitsForNone) => "The leader waits for no follower.".to_owned(),
            Some(_) => "The leader responds with fewer than W acknowledgements.".to_owned(),
            None if fit.limit.is_some() && report.all_rounds().any(RunReport::was_disturbed) => {
                "A shared pool of workers or connections can set such a limit, and so can this machine, which was busy."
                    .to_owned()
            }
            None if fit.limit.is_some() => {
                "The usual causes are a shared pool of workers or connections, and a leader that runs out of CPU time."
                    .to_owned()
            }
            None if fit.causes.is_empty() => "No single cause that labctl tests fits the curve.".to_owned(),
            None => format!("The curve is consistent with {cause_list}."),
        };
        if let Some(ceiling_ms) = fit.ceiling_ms {
            explanation = format!("Writes failed after about {} ms. {explanation}", compact_ms(ceiling_ms));
        }
        Self {
            verdict: fit.verdict,
            differences: differences(&fit.excess_ms),
            overhead_ms: if has_overhead { range(excess_ms, compact_ms) } else { None },
            causes: fit.causes.clone(),
            cause_list,
            defect,
            explanation,
            limit: fit.limit.as_ref().map(|limit| Limit::new(report, limit)),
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
