//! The latency that a set of replicas would give.

use std::cmp::Reverse;

use labctl_advice::{Delay, Estimate, Question, QuorumRow, Replica, WriteLatency, evaluate};
use labctl_core::config::Expect;
use labctl_metrics::{LimitVerdict, decisive, in_three_digits};

use crate::measurement::Measurement;

/// Evaluates only the latency limits. With a quorum of 0, the latency is that of the local commit.
pub(crate) fn latency_row(
    measurement: &Measurement,
    question: &Question,
    active: &[&Replica],
    quorum: u32,
) -> QuorumRow {
    if quorum > 0 {
        return replicated_row(question, active, quorum);
    }
    let commits = Delay::from_rounds(measurement.rounds.iter().map(|round| Some(round.local_ms)));
    replicated_row(question, &[&Replica::new("the primary", commits)], 1)
}

/// Like [`latency_row`], for a quorum of at least 1.
pub(crate) fn replicated_row(question: &Question, active: &[&Replica], quorum: u32) -> QuorumRow {
    let limits = Expect { median_ms: question.limits.median_ms, p99_ms: question.limits.p99_ms, ..Expect::default() };
    evaluate(&Question { limits, ..question.clone() }, active, quorum)
}

/// Removes the nearest of the first `among` replicas.
pub(crate) fn without_nearest<'a>(question: &Question, replicas: &[&'a Replica], among: usize) -> Vec<&'a Replica> {
    let medians = replicas.iter().take(among).map(|replica| median_ms(question, replica));
    let mut rest = replicas.to_vec();
    if let Some((nearest, _)) = medians.enumerate().min_by(|a, b| a.1.total_cmp(&b.1)) {
        rest.remove(nearest);
    }
    rest
}

/// Sorts replicas by the latency of a write that waits for each alone. The verdict comes before the median, because the
/// replica with the highest median need not have the highest p99.
pub(crate) fn sort_slowest_first(question: &Question, replicas: &mut [&Replica]) {
    replicas.sort_by_cached_key(|replica| {
        let row = replicated_row(question, &[replica], 1);
        let severity = match decisive(&row.limits).map(|limit| &limit.verdict) {
            Some(LimitVerdict::Fails(_)) => 2,
            Some(LimitVerdict::NotJudged(_)) => 1,
            Some(LimitVerdict::Passes) | None => 0,
        };
        Reverse((severity, (row.latency.median.lower_ms * 1000.0) as u64))
    });
}

fn median_ms(question: &Question, replica: &Replica) -> f64 {
    evaluate(question, &[replica], 1).latency.median.lower_ms
}

/// A run that is too short for a p99 gives only the median.
pub(crate) fn describe(latency: &WriteLatency) -> String {
    let p99 = latency.p99.ms.map(|_| format!(", p99 {}", format_estimate(&latency.p99)));
    format!("median {}{}", format_estimate(&latency.median), p99.unwrap_or_default())
}

pub(crate) fn format_estimate(estimate: &Estimate) -> String {
    let [lower, upper] = [estimate.lower_ms, estimate.upper_ms].map(in_three_digits);
    match (estimate.lower_ms, estimate.upper_ms) {
        (f64::INFINITY, _) => "timed out".to_owned(),
        (0.0, f64::INFINITY) => "unknown".to_owned(),
        (_, f64::INFINITY) => format!("at least {lower}"),
        _ if lower == upper => lower,
        _ => format!("{lower} to {upper}"),
    }
}
