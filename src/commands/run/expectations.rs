//! The messages of `run` about missed expectations.

use std::fmt::Display;

use labctl_core::config::Expect;
use labctl_core::data::RunData;
use labctl_metrics::{ExperimentAnalysis, RunConsistency};
use labctl_run::execute::Plan;

use crate::cli::Exit;
use crate::commands::check_history::describe_unmet;
use crate::commands::expectations::Expectations;

/// An expectation that a run missed.
pub(super) struct Violation {
    pub(super) text: String,
    pub(super) exit: Exit,
}

pub(super) fn violations(run: &RunData, consistency: &RunConsistency, expect: &Expect) -> Vec<Violation> {
    describe(&Expectations::of_run(run, &consistency.finding, expect), "")
}

/// The violations at the plan's quorums in the further rounds that an earlier command saved.
pub(super) fn in_further_rounds(analysis: &ExperimentAnalysis, plan: &Plan) -> Vec<Violation> {
    let mut all = Vec::new();
    for run in
        analysis.all_rounds().filter(|run| run.round > plan.rounds && plan.quorums.contains(&run.manifest.quorum))
    {
        let found = Expectations::new(&run.convergence, &run.reads, run.messages.timed_out, &plan.experiment.expect);
        all.extend(describe(&found, &format!("saved round {}: ", run.round)));
    }
    all
}

fn describe(found: &Expectations, prefix: &str) -> Vec<Violation> {
    let mut violations = Vec::new();
    if let Some(exit) = found.exit {
        let text = describe_mismatch(found.finding.quorum, &found.mismatch());
        violations.push(Violation { text: format!("{prefix}{text}"), exit });
    }
    for unmet in &found.unmet_guarantees {
        violations.push(Violation { text: format!("{prefix}{}", describe_unmet(unmet)), exit: Exit::Expectation });
    }
    violations
}

pub(super) fn describe_mismatch(quorum: impl Display, outcome: &str) -> String {
    format!("the followers were expected to match the leader at W = {quorum}, but {outcome}")
}
