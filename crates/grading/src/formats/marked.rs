//! The input of every output format.

use labctl_core::config::Marking;
use labctl_text::truncated;

use crate::feedback::command_for_author;
use crate::grade::{Grade, KEPT};
use crate::verdict::{CheckReport, NodeReport};

/// The most characters that Classroom 50 shows for one test.
const MAX_OUTPUT_CHARS: usize = 1_500;

/// Reports, and the marking scheme that turns them into points.
#[derive(Clone, Copy)]
pub(super) struct MarkedNodes<'a> {
    pub nodes: &'a [NodeReport],
    pub marking: &'a Marking,
}

impl<'a> MarkedNodes<'a> {
    fn worth(self, check: &CheckReport) -> u32 {
        if check.applies() { self.marking.points(check.check, check.is_required) } else { 0 }
    }

    /// The full explanation of a verdict for students, unless the teacher has hidden it.
    pub(super) fn explanation(self, node: &NodeReport, check: &CheckReport) -> String {
        check.lines_for_students(&command_for_author(&node.repeat), self.marking).join("\n")
    }

    /// The feedback for formats that have one entry per check. It refers to the root cause if that is shown elsewhere.
    pub(super) fn output(self, node: &NodeReport, check: &CheckReport) -> String {
        let cause = node.root_cause(check);
        if check.failure().is_some() && cause != check && self.worth(cause) > 0 && !cause.is_hidden(self.marking) {
            return format!("This probably has the same cause as \"{}\". Fix that first.", cause.title);
        }
        truncated(&self.explanation(node, check), MAX_OUTPUT_CHARS)
    }

    /// Every check, with its node and its maximum points.
    pub(super) fn checks(self) -> impl Iterator<Item = (&'a NodeReport, &'a CheckReport, u32)> {
        self.nodes.iter().flat_map(move |node| node.checks.iter().map(move |check| (node, check, self.worth(check))))
    }

    /// The checks that are worth points.
    pub(super) fn scored_checks(self) -> impl Iterator<Item = (&'a NodeReport, &'a CheckReport, u32)> {
        self.checks().filter(|(_, _, points)| *points > 0)
    }

    /// The points earned by all nodes, and the maximum.
    pub(super) fn total(self) -> (u32, u32) {
        let points = self.nodes.iter().map(|node| node.points(self.marking));
        points.fold((0, 0), |total, (earned, max)| (total.0 + earned, total.1 + max))
    }

    pub(super) fn is_complete(self) -> bool {
        self.nodes.iter().all(|node| node.is_complete(self.marking))
    }
}

/// The reports, with a mark on each kept result. The mark is in the title, because a platform may hide the output of a
/// test that passed.
pub(super) fn with_kept_results_marked(grades: &[Grade]) -> Vec<NodeReport> {
    let mut reports = Vec::new();
    for grade in grades {
        let mut report = grade.report.clone();
        for check in report.checks.iter_mut().filter(|check| grade.outdated.contains_key(&check.check)) {
            check.title = format!("{} ({KEPT})", check.title);
        }
        reports.push(report);
    }
    reports
}

/// Converts `points` out of `max` to a grade out of `scale`, rounded to two decimal places.
pub(super) fn scaled(points: u32, max: u32, scale: f64) -> f64 {
    (100.0 * scale * f64::from(points) / f64::from(max.max(1))).round() / 100.0
}
