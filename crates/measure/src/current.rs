//! Checks whether the cluster's current replication setting meets the user's limits.

use labctl_advice::{Delay, Question, QuorumRow, Replica, WriteLatency, evaluate};
use labctl_core::config::Expect;
use labctl_metrics::{LimitVerdict, decisive};

use crate::measurement::{Measurement, Policy};

/// The guarantees and estimated latency of the current setting.
#[derive(Debug, Clone)]
pub struct Current {
    pub row: QuorumRow,
    /// The replicas for which a write waits now. With `ANY k`, the fastest `k` of them suffice.
    pub awaited: Vec<String>,
    /// Whether writes cannot complete, because a required replica is missing or stalled.
    pub is_blocked: bool,
}

impl Current {
    pub(crate) fn new(measurement: &Measurement, question: &Question) -> Self {
        let policy = &measurement.cluster.policy;
        let awaited = match policy.quorum {
            // `FIRST` replaces a standby only when it disconnects, so a stalled standby keeps its place.
            quorum if policy.by_priority || quorum == 0 => {
                policy.candidates.iter().take(quorum as usize).cloned().collect()
            }
            _ => policy.candidates.clone(),
        };
        let active = working_replicas(question, &awaited);
        let candidates = match policy.quorum {
            0 => question.replicas.iter().collect(),
            _ => working_replicas(question, &policy.candidates),
        };

        // Latency depends on the replicas that are awaited now, and fault tolerance on all that could take their place.
        let with_limits = |limits| Question { limits, ..question.clone() };
        let speed = with_limits(Expect { survive: None, ..question.limits.clone() });
        let safety = with_limits(Expect { median_ms: None, p99_ms: None, ..question.limits.clone() });
        let timed = latency_row(measurement, &speed, &active);
        let mut row = evaluate(&safety, &candidates, policy.quorum);
        row.limits.splice(..0, timed.limits);
        row.latency = timed.latency;
        if policy.quorum == 0 {
            row.nearest_down = Some(row.latency.clone());
        } else if policy.by_priority {
            row.nearest_down = with_next_in_line(&speed, &candidates, policy);
        }
        Self { row, is_blocked: active.len() < policy.quorum as usize, awaited }
    }

    /// The overall verdict, or `None` if there are no limits and writes are not blocked.
    pub fn verdict(&self) -> Option<LimitVerdict> {
        if self.is_blocked {
            return Some(LimitVerdict::Fails("writes are blocked".to_owned()));
        }
        decisive(&self.row.limits).or(self.row.limits.first()).map(|limit| limit.verdict.clone())
    }
}

fn working_replicas<'a>(question: &'a Question, labels: &[String]) -> Vec<&'a Replica> {
    labels.iter().filter_map(|label| question.replicas.iter().find(|replica| replica.label == *label)).collect()
}

fn latency_row(measurement: &Measurement, question: &Question, active: &[&Replica]) -> QuorumRow {
    let policy = &measurement.cluster.policy;
    let mut row = if policy.quorum == 0 {
        let commits = Delay::from_rounds(measurement.rounds.iter().map(|round| Some(round.local_ms)));
        evaluate(question, &[&Replica::new("the primary", commits)], 1)
    } else {
        evaluate(question, active, policy.quorum)
    };
    // A lower bound can show that a limit is exceeded, but not that it is met.
    if let Some(reason) = &policy.unmeasured {
        for limit in row.limits.iter_mut().filter(|limit| limit.verdict == LimitVerdict::Passes) {
            limit.verdict = LimitVerdict::NotJudged(reason.clone());
        }
    }
    row
}

/// The latency of `FIRST k` after the nearest synchronous standby has been replaced. `None` if there is no replacement.
fn with_next_in_line(question: &Question, candidates: &[&Replica], policy: &Policy) -> Option<WriteLatency> {
    let mut replicas = candidates.get(..=policy.quorum as usize)?.to_vec();
    let median = |index: usize| (index, evaluate(question, &[replicas[index]], 1).latency.median.lower_ms);
    let (nearest, _) = (0..policy.quorum as usize).map(median).min_by(|a, b| a.1.total_cmp(&b.1))?;
    replicas.remove(nearest);
    Some(evaluate(question, &replicas, policy.quorum).latency)
}
