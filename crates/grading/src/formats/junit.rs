//! JUnit XML, as read by GitLab and by GitHub actions.

use std::fmt::Write as _;

use labctl_core::config::Marking;
use labctl_text::escape_xml;

use super::marked::{MarkedNodes, with_kept_results_marked};
use crate::grade::Grade;
use crate::verdict::{CheckReport, CheckVerdict};

/// A failed required check is a `failure`. A check that was not judged or does not apply is `skipped`.
pub(super) fn junit(grades: &[Grade], marking: &Marking) -> String {
    let marked = MarkedNodes { nodes: &with_kept_results_marked(grades), marking };
    let mut text = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n".to_owned();
    for node in marked.nodes {
        let is_failure = |check: &&CheckReport| check.is_required && matches!(check.verdict, CheckVerdict::Fails(_));
        let is_skipped = |check: &&CheckReport| {
            matches!(check.verdict, CheckVerdict::NotJudged { .. } | CheckVerdict::DoesNotApply { .. })
        };
        let name = escape_xml(&node.node);
        let _ = writeln!(
            text,
            "<testsuite name=\"{name}\" tests=\"{}\" failures=\"{}\" skipped=\"{}\">",
            node.checks.len(),
            node.checks.iter().filter(is_failure).count(),
            node.checks.iter().filter(is_skipped).count(),
        );
        for check in &node.checks {
            let reason = escape_xml(&marked.output(node, check));
            let inner = match &check.verdict {
                CheckVerdict::Fails(_) if check.is_required => {
                    let first = reason.lines().find(|line| line.starts_with("got:")).or(reason.lines().next());
                    let message = first.unwrap_or_default().trim_start_matches("got:").trim();
                    format!("<failure type=\"{}\" message=\"{message}\">{reason}</failure>", check.check)
                }
                CheckVerdict::Fails(_) => format!("<system-out>advisory:\n{reason}</system-out>"),
                CheckVerdict::NotJudged { .. } | CheckVerdict::DoesNotApply { .. } => {
                    format!("<skipped message=\"{reason}\"/>")
                }
                CheckVerdict::Passes => String::new(),
            };
            let _ = writeln!(
                text,
                "<testcase classname=\"{name}\" name=\"{}\" time=\"{:.1}\">{inner}</testcase>",
                escape_xml(&check.title),
                check.seconds,
            );
        }
        let score = node.score(marked.marking);
        let _ = writeln!(text, "<system-out>{score}</system-out>\n</testsuite>");
    }
    text + "</testsuites>\n"
}
