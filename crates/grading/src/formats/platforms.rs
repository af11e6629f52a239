//! The result files of Gradescope, Classroom 50 and Moodle's Virtual Programming Lab (VPL).

use std::env;
use std::fmt::Write as _;

use labctl_core::config::Marking;
use serde_json::{Value, json};

use super::marked::{MarkedNodes, scaled, with_kept_results_marked};
use crate::grade::Grade;
use crate::verdict::{CheckReport, NodeReport};

const INCOMPLETE: &str =
    "INCOMPLETE: some checks were not judged, for a reason outside the submission. Ask your teacher to grade it again.";

pub(super) fn pretty(value: &Value) -> String {
    format!("{value:#}\n")
}

/// A platform's score is out of all checks that are worth points, whichever of them have run.
fn scored_reports(grades: &[Grade], marking: &Marking) -> Vec<NodeReport> {
    with_kept_results_marked(grades).iter().map(|report| report.with_absent_checks(marking)).collect()
}

/// Gradescope and Classroom 50 require a score for every test, so the name marks a zero that is only a placeholder.
fn test_name(check: &CheckReport) -> String {
    if check.is_not_judged() { format!("NOT JUDGED: {}", check.title) } else { check.title.clone() }
}

/// Gradescope's `results.json`. A check that was not judged has no status.
pub(super) fn gradescope(grades: &[Grade], marking: &Marking) -> String {
    let marked = MarkedNodes { nodes: &scored_reports(grades, marking), marking };
    let tests = marked.scored_checks().map(|(node, check, points)| {
        let mut test = json!({
            "name": test_name(check),
            "score": if check.passes() { points } else { 0 },
            "max_score": points,
            "output": marked.output(node, check),
            "output_format": "text",
        });
        if !check.is_not_judged() {
            test["status"] = json!(if check.passes() { "passed" } else { "failed" });
        }
        test
    });
    let seconds: f64 = marked.nodes.iter().flat_map(|node| &node.checks).map(|check| check.seconds).sum();
    let mut results = json!({ "execution_time": seconds.round(), "score": gradescope_score(marked), "tests": tests.collect::<Vec<_>>() });
    if !marked.is_complete() {
        results["output"] = json!(INCOMPLETE);
    }
    pretty(&results)
}

/// The teacher enters one maximum for all students, so the score is scaled to include the checks that do not apply.
fn gradescope_score(marked: MarkedNodes<'_>) -> Value {
    let (points, max) = marked.total();
    let selected: u32 =
        marked.checks().map(|(_, check, _)| marked.marking.points(check.check, check.is_required)).sum();
    if max == selected { json!(points) } else { json!(scaled(points, max, selected.into())) }
}

/// Classroom 50's `result.json`. Its runner identifies the submission in environment variables.
pub(super) fn classroom50(grades: &[Grade], marking: &Marking) -> String {
    let marked = MarkedNodes { nodes: &scored_reports(grades, marking), marking };
    let variable = |name: &str| env::var(name).unwrap_or_default();
    let tests = marked.scored_checks().map(|(node, check, points)| {
        json!({
            "test-name": test_name(check),
            "passed": check.passes(),
            "score": if check.passes() { points } else { 0 },
            "max-score": points,
            "output": marked.output(node, check),
        })
    });
    let (score, max) = marked.total();
    pretty(&json!({
        "schema": "classroom50/result/v1",
        "classroom": variable("CLASSROOM"),
        "assignment": variable("ASSIGNMENT"),
        "assignment_type": variable("ASSIGNMENT_TYPE"),
        "owner": variable("OWNER"),
        "submission": variable("SUBMISSION_TAG"),
        "commit": variable("COMMIT_URL"),
        "release": variable("RELEASE_URL"),
        "review": variable("REVIEW_URL"),
        "datetime": jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        "score": score,
        "max-score": max,
        "tests": tests.collect::<Vec<_>>(),
    }))
}

/// Comments and a grade for VPL. VPL stores the grade as printed, so it is scaled to the activity's maximum here.
pub(super) fn vpl(grades: &[Grade], marking: &Marking) -> String {
    let marked = MarkedNodes { nodes: &scored_reports(grades, marking), marking };
    let mut text = String::new();
    for (node, check, _) in marked.scored_checks() {
        let _ = writeln!(text, "Comment :=>>- {}: {}", check.title, check.verdict.word());
        for line in marked.output(node, check).split(['\n', '\r']).filter(|line| !line.is_empty()) {
            // A node's output must not be interpreted as a VPL command.
            let _ = writeln!(text, "Comment :=>>> {}", line.replace(":=>>", ":=> >"));
        }
    }
    let (points, max) = marked.total();
    // Without a grade line, VPL proposes no grade.
    let _ = match vpl_maximum() {
        _ if !marked.is_complete() => writeln!(text, "Comment :=>>- {INCOMPLETE}"),
        None => writeln!(text, "Comment :=>>- No grade: VPL_GRADEMAX must be a positive number."),
        Some(scale) => writeln!(text, "Grade :=>> {}", scaled(points, max, scale)),
    };
    text
}

fn vpl_maximum() -> Option<f64> {
    let Ok(text) = env::var("VPL_GRADEMAX") else { return Some(100.0) };
    text.trim().replace(',', ".").parse().ok().filter(|max: &f64| max.is_finite() && *max > 0.0)
}
