//! Judges the claims of the lab assignment.
//!
//! One favourable run confirms nothing, because another seed may give the opposite result. A claim about latency
//! therefore needs a difference that sampling noise cannot explain. A claim about consistency is one about every possible
//! run, so it needs a mechanism that allows no other outcome, or a counterexample.
//!
//! The claims measure nothing themselves: they read the latency trend and the findings on convergence. Each returns its
//! [`Grounds`] as a value, which `templates/hypotheses.md` puts into words.

use self::consistency::{consistent_at_n, guaranteed_only_at_n, inconsistent_below_n, never_diverge};
use self::latency::{extremes, rises, tails};
use crate::findings::FullQuorumVerdict;
use crate::rounds::AllRounds;

mod claim;
mod consistency;
mod grounds;
mod latency;
#[cfg(test)]
pub(crate) mod tests;

pub use claim::{
    Claim, ClaimEvidence, ClaimFinding, ClaimKind, Counterexample, LatencyStep, QuorumDivergence, TailShape,
    tail_narrows,
};
pub use grounds::{Grounds, MatchDoubt, OrderingCost, QuorumOutcome, TailObstacle};

impl AllRounds<'_> {
    /// Evaluates the lab's six claims, plus a seventh if links are ordered. Experiments on the same system in `others`
    /// can supply counterexamples to general claims. `full_quorum` is the verdict on W = N.
    pub(crate) fn claims(&self, others: &[AllRounds<'_>], full_quorum: FullQuorumVerdict) -> Vec<Claim> {
        let findings = self.convergence();
        let followers = self.first.followers();
        let below_n: Vec<_> = findings.iter().filter(|finding| finding.quorum < followers).collect();
        let at_n = findings.iter().find(|finding| finding.quorum == followers);
        let mut claims = vec![
            rises(self),
            extremes(self),
            tails(self),
            inconsistent_below_n(&below_n),
            consistent_at_n(full_quorum, at_n),
            guaranteed_only_at_n(self, &below_n, others),
        ];
        claims.extend(never_diverge(self.first, &findings));
        if self.runs().all(|run| run.latency.n == 0) {
            for claim in &mut claims {
                claim.finding = ClaimFinding::NotTestable;
                claim.grounds = Grounds::NothingWritten;
            }
        }
        claims
    }
}
