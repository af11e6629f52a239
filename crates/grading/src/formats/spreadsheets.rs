//! CSV files for the teacher. They include the reasons that are hidden from students.

use std::slice;

use labctl_core::config::Marking;
use labctl_core::output::csv_text;
use labctl_text::without_controls;

use super::marked::{MarkedNodes, scaled};
use crate::grade::{Grade, KEPT};

/// One row per node and check.
pub(super) fn csv(grades: &[Grade], marking: &Marking) -> String {
    let header =
        ["node", "check", "required", "verdict", "failed", "tried", "seconds", "points", "most_points", "reason"];
    let mut rows = vec![header.map(str::to_owned)];
    for grade in grades {
        let marked = MarkedNodes { nodes: slice::from_ref(&grade.report), marking };
        for (node, check, max) in marked.checks() {
            let mut reason = check.lines(&node.repeat);
            if grade.outdated.contains_key(&check.check) {
                reason.insert(0, KEPT.to_owned());
            }
            rows.push([
                text_cell(&node.node),
                check.check.to_string(),
                check.is_required.to_string(),
                check.verdict.word().to_owned(),
                check.failed_seeds.len().to_string(),
                check.seeds.len().to_string(),
                format!("{:.1}", check.seconds),
                if check.passes() { max } else { 0 }.to_string(),
                max.to_string(),
                text_cell(&reason.join("; ")),
            ]);
        }
    }
    csv_text(rows)
}

/// One row per student. The total is empty until grading is complete, so that it cannot be imported as a zero.
pub(super) fn gradebook(grades: &[Grade], marking: &Marking) -> String {
    let mut rows = vec![["student", "verdict", "total", "max_points", "percent", "notes"].map(str::to_owned)];
    for grade in grades {
        let node = &grade.report.with_absent_checks(marking);
        let (points, max) = node.points(marking);
        let (verdict, total, percent) = if node.is_complete(marking) {
            (node.verdict().word(), points.to_string(), scaled(points, max, 100.0).to_string())
        } else {
            ("not judged", String::new(), String::new())
        };
        let notes = text_cell(&grade.summary(marking));
        rows.push([text_cell(&node.node), verdict.to_owned(), total, max.to_string(), percent, notes]);
    }
    let text = csv_text(rows);
    // Excel needs a byte order mark to read accented names as UTF-8.
    if text.is_ascii() { text } else { format!("\u{feff}{text}") }
}

/// A leading apostrophe prevents a spreadsheet from evaluating a cell as a formula.
fn text_cell(text: &str) -> String {
    let text = without_controls(text);
    if text.trim_start().starts_with(['=', '+', '-', '@']) { format!("'{text}") } else { text }
}
