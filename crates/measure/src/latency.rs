//! The latency that a set of replicas would give.

use labctl_advice::{Delay, Question, QuorumRow, Replica, evaluate};
use labctl_core::config::Expect;

use crate::measurement::Measurement;

/// Evaluates only the latency limits. With a quorum of 0, the latency is that of the local commit.
pub(crate) fn latency_row(
    measurement: &Measurement,
    question: &Question,
    active: &[&Replica],
    quorum: u32,
) -> QuorumRow {
    let limits = Expect { median_ms: question.limits.median_ms, p99_ms: question.limits.p99_ms, ..Expect::default() };
    let question = Question { limits, ..question.clone() };
    if quorum > 0 {
        return evaluate(&question, active, quorum);
    }
    let commits = Delay::from_rounds(measurement.rounds.iter().map(|round| Some(round.local_ms)));
    evaluate(&question, &[&Replica::new("the primary", commits)], 1)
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

pub(crate) fn median_ms(question: &Question, replica: &Replica) -> f64 {
    evaluate(question, &[replica], 1).latency.median.lower_ms
}
