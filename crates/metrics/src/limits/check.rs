//! Checks all limits at one W.

use labctl_core::config::{Expect, Survive};
use labctl_core::model::Millis;

use super::facts::{FailureContext, LimitFacts};
use super::verdict::JudgedLimit;
use super::{latency, survival};

/// One limit and its value.
#[derive(Debug, Clone, Copy)]
pub enum LimitKind {
    Median(Millis),
    P99(Millis),
    Survive(Survive),
    LeaderChecks,
}

impl LimitKind {
    /// The limits that are set, in the order of the verdicts of [`judge`].
    pub fn all(expect: &Expect) -> impl Iterator<Item = Self> + use<> {
        let limits = [
            expect.median_ms.map(Self::Median),
            expect.p99_ms.map(Self::P99),
            expect.survive.map(Self::Survive),
            expect.leader_checks.as_ref().map(|_| Self::LeaderChecks),
        ];
        limits.into_iter().flatten()
    }

    /// The index of the `survive` limit among the verdicts of [`judge`].
    pub fn survive_index(expect: &Expect) -> Option<usize> {
        Self::all(expect).position(|kind| matches!(kind, Self::Survive(_)))
    }
}

/// Checks each limit under a store's own failover rules.
pub fn judge(expect: &Expect, facts: &LimitFacts, context: &FailureContext<'_>) -> Vec<JudgedLimit> {
    let mut judged = Vec::new();
    for kind in LimitKind::all(expect) {
        let (limit, verdict) = match kind {
            LimitKind::Median(ms) => (format!("median_ms = {ms}"), latency::check_median(&facts.latency, ms.get())),
            LimitKind::P99(ms) => (format!("p99_ms = {ms}"), latency::check_p99(&facts.latency, ms.get())),
            LimitKind::Survive(survive) => {
                (format!("survive = {survive}"), survival::check(survive, expect, facts, context))
            }
            LimitKind::LeaderChecks => ("leader_checks = \"pass\"".to_owned(), facts.leader.clone()),
        };
        judged.push(JudgedLimit { limit, verdict });
    }
    judged
}
