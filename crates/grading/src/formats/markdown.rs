//! Feedback for students, in Markdown.

use std::fmt::Write as _;
use std::slice;

use labctl_core::config::Marking;

use super::marked::MarkedNodes;
use crate::grade::Grade;

pub(super) fn markdown(grades: &[Grade], marking: &Marking) -> String {
    let mut text = String::new();
    for grade in grades {
        let node = &grade.report;
        let marked = MarkedNodes { nodes: slice::from_ref(node), marking };
        let _ = writeln!(text, "## {}: {}, {}\n", escape(&node.node), node.verdict().word(), node.score(marking));
        text.extend(grade.commit_line().map(|line| format!("{}\n\n", line.replace(is_markup, " "))));
        text.extend(grade.remarks().iter().map(|remark| format!("Note: {}\n\n", escape(remark))));
        text.push_str("| Check | Requirement | Verdict |\n|---|---|---|\n");
        for check in &node.checks {
            let advisory = if check.is_required { "" } else { " (advisory)" };
            let _ = writeln!(text, "| {} | {}{advisory} | {} |", check.check, check.title, check.verdict.word());
        }
        for issue in node.issues() {
            let explanation = marked.explanation(node, issue.cause).replace("```", "'''");
            let _ = writeln!(text, "\n### {}\n\n```text\n{explanation}\n```", issue.heading());
            text.extend(issue.also_affects().map(|sentence| format!("\n{sentence}\n")));
        }
        text.push('\n');
    }
    text
}

/// A commit has no such characters, unless the record was edited.
fn is_markup(c: char) -> bool {
    !c.is_ascii_alphanumeric() && !":()".contains(c)
}

fn escape(text: &str) -> String {
    text.chars().flat_map(|c| c.is_ascii_punctuation().then_some('\\').into_iter().chain([c])).collect()
}
