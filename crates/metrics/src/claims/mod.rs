//! Tests the lab assignment's claims against the data.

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
        let lab_claims = [
            rises(self),
            extremes(self),
            tails(self),
            inconsistent_below_n(self),
            consistent_at_n(self),
            guaranteed_only_at_n(self, others),
        ];
        lab_claims.into_iter().chain(never_diverge(self)).collect()
    }
}
