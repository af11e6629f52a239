//! States the findings as verdicts on the lab assignment's claims.

use self::consistency::{consistent_at_n, guaranteed_only_at_n, inconsistent_below_n, never_diverge};
use self::latency::{extremes, rises, tails};
use crate::findings::FullQuorumVerdict;
use crate::rounds::AllRounds;

mod claim;
mod consistency;
mod latency;
#[cfg(test)]
pub(crate) mod tests;

pub use claim::{Claim, ClaimFinding, ClaimKind, Counterexample, Divergence, Evidence, Step, TailShape};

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
            consistent_at_n(full_quorum, at_n, followers),
            guaranteed_only_at_n(self, &below_n, others),
        ];
        claims.extend(never_diverge(self.first, &findings));
        if self.runs().all(|run| run.latency.n == 0) {
            for claim in &mut claims {
                claim.finding = ClaimFinding::NotTestable;
                "No write succeeded.".clone_into(&mut claim.sentence);
            }
        }
        claims
    }
}
