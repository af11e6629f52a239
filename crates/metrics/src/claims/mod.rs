//! States the findings as verdicts on the lab assignment's claims.

use self::consistency::{consistent_at_n, guaranteed_only_at_n, inconsistent_below_n, never_diverge};
use self::latency::{extremes, rises, tails};
use crate::figures::ExperimentFigures;
use crate::rounds::AllRounds;

mod claim;
mod consistency;
mod latency;
#[cfg(test)]
mod tests;

pub use claim::{Claim, ClaimFinding, Counterexample, Divergence, Evidence, Step, TailShape};

/// Evaluates the claims on the first round of an experiment. See [`AllRounds::claims`].
pub fn claims(experiment: &ExperimentFigures, others: &[ExperimentFigures]) -> Vec<Claim> {
    let others: Vec<_> = others.iter().map(|other| AllRounds::without_samples(other, &[])).collect();
    AllRounds::without_samples(experiment, &[]).claims(&others)
}

impl AllRounds<'_> {
    /// Evaluates the lab's six claims, plus a seventh if links are ordered. Experiments on the same system in `others`
    /// can supply counterexamples to general claims.
    pub fn claims(&self, others: &[AllRounds<'_>]) -> Vec<Claim> {
        let findings = self.convergence();
        let followers = self.first.followers();
        let below_n: Vec<_> = findings.iter().filter(|finding| finding.quorum < followers).collect();
        let at_n = findings.iter().find(|finding| finding.quorum == followers);
        let mut claims = vec![
            rises(self),
            extremes(self),
            tails(self),
            inconsistent_below_n(&below_n),
            consistent_at_n(at_n, followers),
            guaranteed_only_at_n(self, &below_n, others),
        ];
        claims.extend(never_diverge(self.first, &findings));
        claims
    }
}
