//! Checks runs against `expect.consistent_at` and `expect.guarantees`.

use labctl_run::execute::Plan;

use crate::commands::check_consistency::{exit_unless_consistent, missed_expectation, timed_out_messages};
use crate::commands::check_history::describe_unmet;
use crate::commands::cli::Exit;
use crate::config::Expect;
use crate::data::RunData;
use crate::metrics::{Convergence, RunConsistency, UnmetGuarantee};
use crate::model::Quorum;

/// An expectation that a run missed.
pub(super) struct Violation {
    pub(super) text: String,
    pub(super) exit: Exit,
}

pub(super) fn violations(run: &RunData, consistency: &RunConsistency, expect: &Expect) -> Vec<Violation> {
    let quorum = run.manifest.quorum;
    let mut violations = Vec::new();
    if expect.consistent_at.contains(&quorum)
        && let Some(exit) = exit_unless_consistent(consistency)
    {
        let outcome = missed_expectation(&Convergence::of_run(run, consistency), timed_out_messages(run));
        violations.push(Violation { text: describe_mismatch(quorum, &outcome), exit });
    }
    for unmet in UnmetGuarantee::among(run, &expect.guarantees) {
        violations.push(Violation { text: describe_unmet(&unmet), exit: Exit::Expectation });
    }
    violations
}

pub(super) fn describe_mismatch(quorum: Quorum, outcome: &str) -> String {
    format!("the followers were expected to match the leader at W = {quorum}, but {outcome}")
}

/// The violations of a run at one of the plan's quorums, if it belongs to a further round that an earlier command saved.
pub(super) fn saved_violations(run: &RunData, consistency: &RunConsistency, plan: &Plan) -> Vec<Violation> {
    if run.round <= plan.rounds || !plan.quorums.contains(&run.manifest.quorum) {
        return Vec::new();
    }
    let mut violations = violations(run, consistency, &plan.experiment.expect);
    for violation in &mut violations {
        violation.text.insert_str(0, &format!("saved round {}: ", run.round));
    }
    violations
}
