//! Checks whether the cluster's current replication setting meets the user's limits.

use labctl_advice::{Question, QuorumRow, Replica, WriteLatency, evaluate};
use labctl_core::config::Expect;
use labctl_metrics::{LimitKind, LimitVerdict, decisive};
use labctl_text::listed;

use crate::fallback::Fallback;
use crate::latency::{latency_row, sort_slowest_first, without_nearest};
use crate::measurement::{Measurement, Policy};

/// A setting's effect on writes, and the findings that its quorum alone does not show.
#[derive(Debug, Clone, Default)]
pub(crate) struct Audit {
    pub(crate) policy: Policy,
    pub(crate) fallback: Fallback,
    /// The slowest replicas that a restart can make synchronous for good, if the setting leaves that choice open.
    pub(crate) worst_choice: Vec<Replica>,
    /// Whether a provider can replicate outside the database, so that the quorum says nothing about durability.
    pub(crate) is_replicated_elsewhere: bool,
    /// The number of replicas that can confirm a write but cannot be promoted.
    pub(crate) unpromotable: u32,
    /// The smallest W that meets the `survive` limit in spite of those replicas.
    pub(crate) min_quorum: u32,
    /// Why failures can lose or stop writes.
    pub(crate) faults: Vec<String>,
    /// Why failures can stop writes, unless a manager changes the setting.
    pub(crate) outages: Vec<String>,
    /// The evidence that is missing for the `survive` limit, and how to get it.
    pub(crate) doubts: Vec<String>,
    /// A sentence on the evidence that is missing for any advice, and how to get it.
    pub(crate) obstacle: Option<String>,
    pub(crate) verified: Vec<String>,
    pub(crate) unverified: Vec<Assumption>,
}

/// A condition of a pass that labctl cannot check on the primary.
#[derive(Debug, Clone)]
pub(crate) struct Assumption {
    /// A few words for the summary.
    pub(crate) topic: &'static str,
    pub(crate) sentence: String,
}

impl Audit {
    pub(crate) fn assume(&mut self, topic: &'static str, sentence: impl Into<String>) {
        self.unverified.push(Assumption { topic, sentence: sentence.into() });
    }

    /// Judges the latency by the slowest of the `choices`, and names them unless writes wait for them now.
    pub(crate) fn time_by_slowest(&mut self, question: &Question, mut choices: Vec<&Replica>) {
        let quorum = self.policy.quorum as usize;
        sort_slowest_first(question, &mut choices);
        choices.truncate(quorum);
        let awaited: Vec<String> = self.policy.candidates.iter().take(quorum).cloned().collect();
        let is_blocked = working_replicas(question, &awaited).len() < quorum;
        let others = listed(choices.iter().map(|replica| &replica.label).filter(|label| !awaited.contains(label)));
        if !is_blocked && !others.is_empty() {
            let line =
                format!("Latency is estimated for {others}, which can become synchronous at any restart and stay so.");
            self.policy.warnings.insert(0, line);
            self.worst_choice = choices.into_iter().cloned().collect();
        }
    }

    /// Corrects a row that was computed as if every replica could be promoted.
    pub(crate) fn discount_unpromotable(&self, limits: &Expect, row: &mut QuorumRow) {
        row.failures_without_loss = row.failures_without_loss.map(|nodes| nodes.saturating_sub(self.unpromotable));
        if let Some(survive) = LimitKind::survive_index(limits).and_then(|index| row.limits.get_mut(index))
            && row.quorum < self.min_quorum
            && !matches!(survive.verdict, LimitVerdict::Fails(_))
        {
            survive.verdict = LimitVerdict::Fails(format!(
                "below W={}, a confirmed write may survive only on replicas that cannot be promoted",
                self.min_quorum
            ));
        }
    }

    /// The verdict on the `survive` limit, given that of the quorum alone.
    fn survival(&self, quorum_alone: &LimitVerdict) -> LimitVerdict {
        let mut reasons = self.faults.clone();
        if self.fallback == Fallback::None {
            reasons.extend(self.outages.clone());
        }
        match quorum_alone {
            _ if self.is_replicated_elsewhere => {}
            LimitVerdict::Fails(reason) => reasons.insert(0, reason.clone()),
            LimitVerdict::NotJudged(_) if reasons.is_empty() => return quorum_alone.clone(),
            _ => {}
        }
        if reasons.is_empty() { LimitVerdict::Passes } else { LimitVerdict::Fails(reasons.join("; ")) }
    }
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
        let mut active = working_replicas(question, &awaited);
        let is_blocked = active.len() < policy.quorum as usize;
        if !audit.worst_choice.is_empty() {
            active = audit.worst_choice.iter().collect();
        }
        let candidates = match policy.quorum {
            0 => question.replicas.iter().collect(),
            _ => working_replicas(question, &policy.candidates),
        };

        // Latency depends on the replicas that are awaited, and fault tolerance on all that could take their place.
        let timed = latency_row(measurement, question, &active, policy.quorum);
        let mut safety = audit.fallback.relax(question);
        safety.limits = Expect { median_ms: None, p99_ms: None, ..safety.limits };
        let mut row = evaluate(&safety, &candidates, policy.quorum);
        if let Some(index) = LimitKind::survive_index(&safety.limits) {
            row.limits[index].verdict = audit.survival(&row.limits[index].verdict);
        }
        row.limits.splice(..0, timed.limits);
        row.latency = timed.latency;
        if policy.quorum == 0 {
            row.nearest_down = Some(row.latency.clone());
        } else if policy.by_priority {
            row.nearest_down = with_next_in_line(question, &candidates, policy.quorum);
        }
        audit.discount_unpromotable(&question.limits, &mut row);
        if audit.is_replicated_elsewhere {
            row.failures_without_loss = None;
        }
        if let Fallback::LowersTo(_) = audit.fallback {
            audit.fallback.adjust(measurement, question, &candidates, &mut row);
        }
        Self { row, awaited, is_blocked }
    }

    /// Withdraws each pass for which evidence is missing. `instability` is a doubt about the whole run.
    pub(crate) fn require_evidence(
        &mut self,
        measurement: &Measurement,
        question: &Question,
        audit: &Audit,
        instability: Option<&str>,
    ) {
        let mut survival_doubts = audit.doubts.clone();
        if let Fallback::Unknown(reason) = &audit.fallback {
            let fixed = Self::new(measurement, question, &Audit { fallback: Fallback::None, ..audit.clone() });
            if fixed.row.limits != self.row.limits && !survival_doubts.contains(reason) {
                survival_doubts.push(reason.clone());
            }
        }
        for (kind, limit) in LimitKind::all(&question.limits).zip(&mut self.row.limits) {
            let own = match kind {
                LimitKind::Survive(_) => &survival_doubts,
                _ => audit.policy.unmeasured.as_slice(),
            };
            let doubts: Vec<&str> = instability.into_iter().chain(own.iter().map(String::as_str)).collect();
            if limit.verdict == LimitVerdict::Passes && !doubts.is_empty() {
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

/// The latency of `FIRST k` after the nearest synchronous standby has been replaced. `None` if there is no replacement.
fn with_next_in_line(question: &Question, candidates: &[&Replica], quorum: u32) -> Option<WriteLatency> {
    let replicas = without_nearest(question, candidates.get(..=quorum as usize)?, quorum as usize);
    Some(evaluate(question, &replicas, quorum).latency)
}
