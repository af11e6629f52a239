//! Checks the measurements of each W against the experiment's limits.

use labctl_core::config::Experiment;
use labctl_core::model::store::Rules;
use labctl_metrics::{FailureContext, JudgedQuorums, LimitFacts, LimitVerdict, Need, Quantile, RoundTime, judge_for};

use super::row::SummaryRow;
use crate::model::metrics::{MEDIAN, Metric, P99};
use crate::model::{Report, RunReport};

/// Applies the limits of `current`, the experiment as it is configured now, so that changing a limit needs no new run.
pub(crate) fn check_limits(report: &Report, summary: &[SummaryRow], current: &Experiment) -> JudgedQuorums {
    let limits = &current.expect;
    let mut rows = Vec::new();
    if limits.has_limits() {
        for (run, row) in report.runs.iter().zip(summary) {
            let context = FailureContext {
                rules: Rules::of(run.manifest.config.system.kind.as_str()),
                zones: &current.network.zones,
                measured_loss: row.lost_writes.measured().map(|lost| lost.writes.lower as u64),
            };
            rows.push((run.quorum, judge_for(limits, &facts(report, run, row, current), &context)));
        }
    }
    JudgedQuorums {
        rows,
        median_ms: limits.median_ms.map(|limit| limit.get()),
        p99_ms: limits.p99_ms.map(|limit| limit.get()),
    }
}

fn facts(report: &Report, run: &RunReport, row: &SummaryRow, current: &Experiment) -> LimitFacts {
    let lost = row.lost_writes.value().map(|lost| lost.writes);
    let is_unverified = row.leader_failed && lost.is_none();
    let is_contradicted = row.has_measured_loss() || report.rounds_at(run.quorum).any(RunReport::has_evidence_of_loss);
    let guarantee_is_void = row.has_durability_guarantee && (is_contradicted || is_unverified);
    LimitFacts {
        quorum: run.quorum,
        followers: run.followers(),
        median: quantile_per_round(report, run, MEDIAN, 0.5),
        p99: quantile_per_round(report, run, P99, 0.99),
        // No quorum can keep writes available while the leader itself is faulty.
        unanswered: if run.fault_periods().any(|period| period.node.is_leader()) {
            0.0
        } else {
            row.failed_writes as f64 / row.writes.max(1) as f64
        },
        none_lost_from: if guarantee_is_void { None } else { report.none_lost_from(run) },
        lost: lost.filter(|lost| lost.lower > 0.0 || lost.upper == 0.0).map(|lost| lost.lower),
        beside_leader: current.network.zones.followers_beside_leader(),
        leader: leader_verdict(report),
    }
}

fn quantile_per_round(report: &Report, first: &RunReport, metric: Metric, p: f64) -> Result<Vec<RoundTime>, String> {
    let mut times = vec![round_time(first, metric, p)?];
    // A round with the same seed repeats the random delays of the first round, so it is not an independent sample.
    let has_constant_delays = first.manifest.config.network.has_constant_delays(first.followers());
    for round in report.rounds.iter().filter(|round| round.quorum == first.quorum) {
        let is_independent = round.manifest.seed != first.manifest.seed || has_constant_delays;
        if is_independent && let Ok(time) = round_time(round, metric, p) {
            times.push(time);
        }
    }
    Ok(times)
}

fn round_time(run: &RunReport, metric: Metric, p: f64) -> Result<RoundTime, String> {
    let result = metric.measure(run);
    let (value_ms, interval_ms) = result.estimate().ok_or(result.why_not.unwrap_or_default())?;
    Ok(RoundTime { quantile: Quantile { p, value_ms, interval_ms }, writes: result.samples })
}

/// Combines the checks of the leader's behaviour over all quorums.
fn leader_verdict(report: &Report) -> LimitVerdict {
    let breach = report.all_rounds().find_map(|run| run.durability()?.breach.as_ref().map(ToString::to_string));
    if let Some(defect) = report.diagnoses.first().map(|diagnosis| diagnosis.sentence.clone()).or(breach) {
        return LimitVerdict::Fails(defect.trim_end_matches('.').to_owned());
    }
    if let Some(reason) = report.runs.iter().find_map(|run| run.withheld(&[Need::IndependentWrites])) {
        return LimitVerdict::NotJudged(reason.to_string());
    }
    if report.runs.iter().any(RunReport::was_machine_busy) {
        return LimitVerdict::NotJudged(
            "this machine's CPUs were saturated, so high latency cannot be attributed to the leader".to_owned(),
        );
    }
    LimitVerdict::Passes
}
