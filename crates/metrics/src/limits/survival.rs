//! Checks the `survive` limit: no acknowledged write is lost, and the store stays available, when nodes fail together.

use labctl_core::config::{Expect, Successor, Survive};
use labctl_core::model::store::Rules;

use super::facts::{FailureContext, LimitFacts};
use super::verdict::LimitVerdict;

/// Loss estimates are accurate to one decimal place, so a smaller mean is not evidence of a loss.
const MIN_ESTIMATED_LOSS: f64 = 0.05;

/// The store counts as unavailable if more than this fraction of a run's writes were not acknowledged.
const MAX_UNACKNOWLEDGED: f64 = 0.01;

pub(super) fn check(
    survive: Survive,
    expect: &Expect,
    facts: &LimitFacts,
    context: &FailureContext<'_>,
) -> LimitVerdict {
    if let Some(verdict) = observed_violation(expect, facts, context) {
        return verdict;
    }
    let Some(failed) = context.failed_nodes(survive, facts) else {
        return LimitVerdict::NotJudged("`network.zones` does not specify which nodes fail together".to_owned());
    };
    if let Some(reason) = possible_loss(failed, expect.successor, facts, context.rules) {
        return LimitVerdict::Fails(reason.to_owned());
    }
    if !expect.writes_may_pause
        && let Some(reason) = outage(failed, facts, context.rules)
    {
        return LimitVerdict::Fails(reason);
    }
    // The failures above follow from the number of nodes. Only a pass needs a guarantee.
    if facts.none_lost_from.is_none() {
        let reason = match (facts.lost, context.measured_loss) {
            (None, None) => "this configuration does not guarantee durability, and the loss was not measured",
            _ => "no loss was observed, but this configuration does not guarantee durability",
        };
        return LimitVerdict::NotJudged(reason.to_owned());
    }
    LimitVerdict::Passes
}

fn observed_violation(expect: &Expect, facts: &LimitFacts, context: &FailureContext<'_>) -> Option<LimitVerdict> {
    Some(match (context.measured_loss, facts.lost) {
        (Some(lost), _) if lost.lower > 0 => {
            let writes = if lost.lower == 1 { "write was" } else { "writes were" };
            LimitVerdict::Fails(format!("{} acknowledged {writes} lost", lost.at_least(|writes| writes.to_string())))
        }
        (_, Some(lost)) if lost.lower >= MIN_ESTIMATED_LOSS => {
            let mean = lost.at_least(|writes| format!("{writes:.1}"));
            LimitVerdict::Fails(format!("{mean} acknowledged writes are lost per leader failure, on average"))
        }
        _ if facts.unanswered > MAX_UNACKNOWLEDGED && !expect.writes_may_pause => {
            LimitVerdict::Fails(format!("{:.0}% of writes were not acknowledged", facts.unanswered * 100.0))
        }
        _ => return None,
    })
}

fn possible_loss(failed: u32, successor: Successor, facts: &LimitFacts, rules: Rules) -> Option<&'static str> {
    let promotes_any = successor == Successor::Any;
    let tolerated = rules.failures_without_loss(facts.quorum, facts.followers, promotes_any);
    let is_below_guarantee = facts.none_lost_from.is_some_and(|minimum| facts.quorum < minimum);
    (failed > tolerated || is_below_guarantee).then_some(match rules {
        Rules::Election if tolerated == 0 => "a write that has not reached a majority may be rolled back",
        _ if failed > facts.quorum => {
            "an acknowledged write would be lost if the nodes that fail are the only ones that store it"
        }
        _ => "the promoted follower may lack acknowledged writes",
    })
}

fn outage(failed: u32, facts: &LimitFacts, rules: Rules) -> Option<String> {
    let LimitFacts { quorum, followers, .. } = *facts;
    let nodes = followers + 1;
    let per_write = nodes - rules.follower_failures_tolerated(quorum, followers);
    let remaining = nodes.saturating_sub(failed);
    let needs = [("writes", per_write), ("consistent reads", rules.nodes_per_read(quorum, followers))];
    let (operations, required) = needs.into_iter().find(|(_, required)| *required > remaining)?;
    Some(format!("{operations} stop, because they need {required} nodes and the failure leaves {remaining}"))
}
