//! The grade that `labctl run all --grade` saved.

use labctl_core::data::{GradedCheck, Points, SavedGrade, TestOutcome};
use labctl_text::{capitalized, listed};
use serde::Serialize;

use super::integration::outcome_in_words;
use crate::layout::outline::one_line;

#[derive(Serialize)]
pub(super) struct Grade {
    /// `None` if a check that affects the score is inconclusive.
    score: Option<Points>,
    /// The number of required checks that passed, and the number that apply.
    passed: usize,
    required: usize,
    /// The failed checks, and the inconclusive checks that affect the score.
    problems: Vec<Explanation>,
    /// The other checks that did not pass.
    remarks: Vec<Explanation>,
    /// Sentences on how the graded configuration differs from the assignment.
    notes: Vec<String>,
    rows: Vec<Row>,
    /// The rows of the checks that affect the score, and that failed or are inconclusive.
    unmet: Vec<Row>,
}

/// Checks that have the same result for the same reason.
#[derive(Serialize)]
struct Explanation {
    checks: String,
    result: &'static str,
    evidence: String,
}

#[derive(Serialize)]
struct Row {
    check: String,
    requirement: String,
    result: &'static str,
    /// For example, `0 of 8`. Empty if the check has no points or no verdict.
    points: String,
}

impl Grade {
    pub(super) fn new(saved: &SavedGrade) -> Self {
        let required = saved.checks.iter().filter(|check| check.is_required);
        let required: Vec<_> = required.filter(|check| check.outcome != TestOutcome::NotApplicable).collect();
        let unpassed = saved.checks.iter().filter(|check| check.outcome != TestOutcome::Passed);
        let unpassed = unpassed.filter(|check| check.is_required || check.outcome != TestOutcome::NotApplicable);
        let (problems, others): (Vec<_>, Vec<_>) = unpassed.partition(|check| is_problem(check));
        Self {
            score: saved.score,
            passed: required.iter().filter(|check| check.outcome == TestOutcome::Passed).count(),
            required: required.len(),
            problems: explain(problems),
            remarks: explain(others),
            notes: saved.notes.iter().map(|note| format!("{}.", capitalized(&one_line(note)))).collect(),
            rows: saved.checks.iter().map(row).collect(),
            unmet: saved.checks.iter().filter(|check| is_problem(check) && affects_score(check)).map(row).collect(),
        }
    }
}

fn is_problem(check: &GradedCheck) -> bool {
    check.outcome == TestOutcome::Failed || (check.outcome == TestOutcome::Inconclusive && affects_score(check))
}

const fn affects_score(check: &GradedCheck) -> bool {
    check.is_required || check.weight > 0
}

/// Nodes that do not start fail every check in the same way, which is explained once.
fn explain(mut checks: Vec<&GradedCheck>) -> Vec<Explanation> {
    let mut explanations = Vec::new();
    while let Some(&first) = checks.first() {
        let alike = checks.extract_if(.., |check| check.outcome == first.outcome && check.evidence == first.evidence);
        explanations.push(Explanation {
            checks: listed(alike.map(name)),
            result: outcome_in_words(first.outcome),
            evidence: one_line(&first.evidence),
        });
    }
    explanations
}

fn name(check: &GradedCheck) -> String {
    format!("`{}`{}", check.check, if check.is_required { "" } else { " (advisory)" })
}

fn row(check: &GradedCheck) -> Row {
    let points = match (check.outcome, check.weight) {
        (TestOutcome::Inconclusive | TestOutcome::NotApplicable, _) | (_, 0) => String::new(),
        (TestOutcome::Passed, weight) => format!("{weight} of {weight}"),
        (TestOutcome::Failed, weight) => format!("0 of {weight}"),
    };
    Row {
        check: name(check),
        requirement: one_line(&check.requirement).replace('|', "\\|"),
        result: outcome_in_words(check.outcome),
        points,
    }
}
