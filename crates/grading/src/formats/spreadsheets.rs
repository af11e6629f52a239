//! CSV files for the teacher. They include the reasons that are hidden from students.

use std::fmt::Write as _;
use std::slice;

use labctl_core::config::Marking;
use labctl_text::without_controls;

use super::marked::{MarkedNodes, scaled};
use crate::grade::{Grade, KEPT};

/// One row per node and check.
pub(super) fn csv(grades: &[Grade], marking: &Marking) -> String {
    let mut text = "node,check,required,verdict,failed,tried,seconds,points,most_points,reason\n".to_owned();
    for grade in grades {
        let marked = MarkedNodes { nodes: slice::from_ref(&grade.report), marking };
        for (node, check, max) in marked.checks() {
            let mut reason = check.lines(&node.repeat);
            if grade.outdated.contains_key(&check.check) {
                reason.insert(0, KEPT.to_owned());
            }
            let _ = writeln!(
                text,
                "{},{},{},{},{},{},{:.1},{},{max},{}",
                text_cell(&node.node),
                check.check,
                check.is_required,
                check.verdict.word(),
                check.failed_seeds.len(),
                check.seeds.len(),
                check.seconds,
                if check.passes() { max } else { 0 },
                text_cell(&reason.join("; "))
            );
        }
    }
    text
}

/// One row per student. The total is empty until grading is complete, so that it cannot be imported as a zero.
pub(super) fn gradebook(grades: &[Grade], marking: &Marking) -> String {
    let mut text = "student,verdict,total,max_points,percent,notes\n".to_owned();
    for grade in grades {
        let node = &grade.report;
        let (points, max) = node.points(marking);
        let mark = if node.is_complete(marking) {
            format!("{},{points},{max},{}", node.verdict().word(), scaled(points, max, 100.0))
        } else {
            format!("not judged,,{max},")
        };
        let _ = writeln!(text, "{},{mark},{}", text_cell(&node.node), text_cell(&grade.summary(marking)));
    }
    // Excel needs a byte order mark to read accented names as UTF-8.
    if text.is_ascii() { text } else { format!("\u{feff}{text}") }
}

/// Quotes a cell. A leading apostrophe prevents a spreadsheet from evaluating it as a formula.
fn text_cell(text: &str) -> String {
    let text = without_controls(text);
    let guard = if text.trim_start().starts_with(['=', '+', '-', '@']) { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}
