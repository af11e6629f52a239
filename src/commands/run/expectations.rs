//! Checks runs against `expect.consistent_at` and `expect.guarantees`.

use labctl_core::config::Expect;
use labctl_core::data::{DataError, RunData, SavedExperiment};
use labctl_core::model::Quorum;
use labctl_metrics::{Convergence, RunConsistency, UnmetGuarantee};
use labctl_run::execute::Plan;

use crate::cli::Exit;
use crate::commands::check_consistency::{exit_unless_consistent, missed_expectation, timed_out_messages};
use crate::commands::check_history::describe_unmet;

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
    for unmet in UnmetGuarantee::find(run, &expect.guarantees) {
        violations.push(Violation { text: describe_unmet(&unmet), exit: Exit::Expectation });
    }
    violations
}

pub(super) fn describe_mismatch(quorum: Quorum, outcome: &str) -> String {
    format!("the followers were expected to match the leader at W = {quorum}, but {outcome}")
}

/// The violations at the plan's quorums in the further rounds that an earlier command saved.
pub(super) fn saved_violations(saved: &mut SavedExperiment<'_>, plan: &Plan) -> Result<Vec<Violation>, DataError> {
    let expect = &plan.experiment.expect;
    let mut all = Vec::new();
    for saved in saved.runs_mut()? {
        let quorum = saved.manifest.quorum;
        let has_expectation = expect.consistent_at.contains(&quorum) || !expect.guarantees.is_empty();
        if saved.round <= plan.rounds || !plan.quorums.contains(&quorum) || !has_expectation {
            continue;
        }
        let run = saved.read()?;
        if run.has_sound_writes() {
            for Violation { text, exit } in violations(&run, &RunConsistency::without_matches(&run), expect) {
                all.push(Violation { text: format!("saved round {}: {text}", run.round), exit });
            }
        }
    }
    Ok(all)
}
