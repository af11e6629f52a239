//! Checks runs against `expect.consistent_at` and `expect.guarantees`.

use labctl_run::execute::Plan;

use crate::commands::check_consistency::{missed_expectation, timed_out_messages};
use crate::commands::check_history::describe_unmet;
use crate::config::Expect;
use crate::data::RunData;
use crate::metrics::{Convergence, RunConsistency, UnmetGuarantee, Verdict};

/// Describes each expectation that the run missed.
pub(super) fn violations(run: &RunData, consistency: &RunConsistency, expect: &Expect) -> Vec<String> {
    let quorum = run.manifest.quorum;
    let mut lines = Vec::new();
    if expect.consistent_at.contains(&quorum) && consistency.verdict != Verdict::Consistent {
        let outcome = missed_expectation(&Convergence::of_run(run, consistency), timed_out_messages(run));
        lines.push(format!("the followers were expected to match the leader at W = {quorum}, but {outcome}"));
    }
    lines.extend(UnmetGuarantee::among(run, &expect.guarantees).iter().map(describe_unmet));
    lines
}

/// The violations of a run at one of the plan's quorums, if it belongs to a further round that an earlier command saved.
pub(super) fn saved_violations(run: &RunData, consistency: &RunConsistency, plan: &Plan) -> Vec<String> {
    if run.round <= plan.rounds || !plan.quorums.contains(&run.manifest.quorum) {
        return Vec::new();
    }
    let lines = violations(run, consistency, &plan.experiment.expect);
    lines.iter().map(|line| format!("saved round {}: {line}", run.round)).collect()
}
