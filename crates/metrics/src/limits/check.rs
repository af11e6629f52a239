//! Checks all limits at one W.

use labctl_core::config::Expect;
use labctl_core::model::Zones;
use labctl_core::model::store::Rules;

use super::facts::{FailureContext, LimitFacts};
use super::verdict::JudgedLimit;
use super::{latency, survival};

/// Checks each limit for a store that fails over by promotion.
pub fn judge(expect: &Expect, facts: &LimitFacts) -> Vec<JudgedLimit> {
    judge_for(expect, facts, &FailureContext { rules: Rules::Promotion, zones: &Zones::default(), measured_loss: None })
}

/// Checks each limit under a store's own failover rules.
pub fn judge_for(expect: &Expect, facts: &LimitFacts, context: &FailureContext<'_>) -> Vec<JudgedLimit> {
    let mut judged = Vec::new();
    let latencies = [("median_ms", 0.5, expect.median_ms, &facts.median), ("p99_ms", 0.99, expect.p99_ms, &facts.p99)];
    for (name, p, limit, rounds) in latencies {
        let Some(limit) = limit else { continue };
        let verdict = latency::check(p, limit.get(), rounds, facts.unanswered);
        judged.push(JudgedLimit { limit: format!("{name} = {limit}"), verdict });
    }
    if let Some(survive) = expect.survive {
        let verdict = survival::check(survive, expect, facts, context);
        judged.push(JudgedLimit { limit: format!("survive = {survive}"), verdict });
    }
    if expect.leader_checks.is_some() {
        judged.push(JudgedLimit { limit: "leader_checks = \"pass\"".to_owned(), verdict: facts.leader.clone() });
    }
    judged
}
