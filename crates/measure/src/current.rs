//! Checks whether the cluster's current replication setting meets the user's limits.

use labctl_advice::{Delay, Question, QuorumRow, Replica, WriteLatency, evaluate};
use labctl_core::config::{Expect, Survive};
use labctl_metrics::{LimitVerdict, decisive};

use crate::measurement::{Measurement, Policy};

/// A setting's effect on writes, and the findings that its quorum alone does not show.
#[derive(Debug, Clone, Default)]
pub(crate) struct Audit {
    pub(crate) policy: Policy,
    /// Why failures can lose or stop writes.
    pub(crate) faults: Vec<String>,
    /// The evidence that is missing for the `survive` limit, and how to get it.
    pub(crate) doubts: Vec<String>,
    pub(crate) verified: Vec<String>,
    /// Assumptions that labctl cannot check on the primary.
    pub(crate) unverified: Vec<String>,
}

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
    /// Evaluates a real or proposed setting, without regard to missing evidence.
    pub(crate) fn new(measurement: &Measurement, question: &Question, audit: &Audit) -> Self {
        let policy = &audit.policy;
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
        let timed = latency_row(measurement, policy, &speed, &active);
        let mut row = evaluate(&safety, &candidates, policy.quorum);
        for survive in row.limits.iter_mut().filter(|_| !audit.faults.is_empty()) {
            let mut reasons = audit.faults.clone();
            if let LimitVerdict::Fails(reason) = &survive.verdict {
                reasons.insert(0, reason.clone());
            }
            survive.verdict = LimitVerdict::Fails(reasons.join("; "));
        }
        row.limits.splice(..0, timed.limits);
        row.latency = timed.latency;
        if policy.quorum == 0 {
            row.nearest_down = Some(row.latency.clone());
        } else if policy.by_priority {
            row.nearest_down = with_next_in_line(&speed, &candidates, policy);
        }
        Self { row, is_blocked: active.len() < policy.quorum as usize, awaited }
    }

    /// Withdraws each pass for which evidence is missing. `instability` is a doubt about the whole run.
    pub(crate) fn require_evidence(&mut self, audit: &Audit, instability: Option<&str>) {
        for limit in self.row.limits.iter_mut().filter(|limit| limit.verdict == LimitVerdict::Passes) {
            let own =
                if limit.limit.starts_with("survive") { &audit.doubts } else { audit.policy.unmeasured.as_slice() };
            let doubts: Vec<&str> = instability.into_iter().chain(own.iter().map(String::as_str)).collect();
            if !doubts.is_empty() {
                limit.verdict = LimitVerdict::NotJudged(doubts.join("; "));
            }
        }
    }

    pub(crate) fn passes(&self) -> bool {
        self.verdict() == Some(LimitVerdict::Passes)
    }

    /// The overall verdict, or `None` if there are no limits and writes are not blocked.
    pub fn verdict(&self) -> Option<LimitVerdict> {
        if self.is_blocked {
            return Some(LimitVerdict::Fails("writes are blocked".to_owned()));
        }
        decisive(&self.row.limits).or(self.row.limits.first()).map(|limit| limit.verdict.clone())
    }
}

pub(crate) fn working_replicas<'a>(question: &'a Question, labels: &[String]) -> Vec<&'a Replica> {
    labels.iter().filter_map(|label| question.replicas.iter().find(|replica| replica.label == *label)).collect()
}

fn latency_row(measurement: &Measurement, policy: &Policy, question: &Question, active: &[&Replica]) -> QuorumRow {
    if policy.quorum > 0 {
        return evaluate(question, active, policy.quorum);
    }
    let commits = Delay::from_rounds(measurement.rounds.iter().map(|round| Some(round.local_ms)));
    evaluate(question, &[&Replica::new("the primary", commits)], 1)
}

/// The latency of `FIRST k` after the nearest synchronous standby has been replaced. `None` if there is no replacement.
fn with_next_in_line(question: &Question, candidates: &[&Replica], policy: &Policy) -> Option<WriteLatency> {
    let mut replicas = candidates.get(..=policy.quorum as usize)?.to_vec();
    let median = |index: usize| (index, evaluate(question, &[replicas[index]], 1).latency.median.lower_ms);
    let (nearest, _) = (0..policy.quorum as usize).map(median).min_by(|a, b| a.1.total_cmp(&b.1))?;
    replicas.remove(nearest);
    Some(evaluate(question, &replicas, policy.quorum).latency)
}

/// The number of nodes that the `survive` limit allows to fail together.
pub(crate) fn failures(question: &Question) -> u32 {
    match question.limits.survive {
        None => 0,
        Some(Survive::Nodes(nodes)) => nodes,
        Some(Survive::Zone) => {
            1 + question.voters().iter().filter(|voter| voter.zone == question.leader_zone).count() as u32
        }
    }
}
