//! Tests the lab assignment's claims against the data.

use self::consistency::{consistent_at_n, guaranteed_only_at_n, inconsistent_below_n, never_diverge};
use self::latency::{extremes, rises, tails};
use crate::figures::ExperimentFigures;

mod claim;
mod consistency;
mod latency;
#[cfg(test)]
mod tests;

pub use claim::{Claim, ClaimFinding, Counterexample, Divergence, Evidence, Step, TailShape};

/// Evaluates the lab's six claims, plus a seventh if links are ordered. The experiments in `others` can supply
/// counterexamples to general claims.
pub fn claims(experiment: &ExperimentFigures, others: &[ExperimentFigures]) -> Vec<Claim> {
    let lab_claims = [
        rises(experiment),
        extremes(experiment),
        tails(experiment),
        inconsistent_below_n(experiment),
        consistent_at_n(experiment),
        guaranteed_only_at_n(experiment, others),
    ];
    lab_claims.into_iter().chain(never_diverge(experiment)).collect()
}
