//! The variables of the section that compares the lab with an earlier one.

use labctl_core::data::{Marks, TestOutcome};
use labctl_metrics::{BeforeAfter, DivergentValues, Significance};
use labctl_text::{count, grouped, listed};
use serde::Serialize;

use super::integration::outcome_in_words;
use super::user_text::code_in_paragraph;
use crate::prose::several_runs::group_quorums;

/// The section names this many changed files, and counts the rest.
const MAX_NAMED_FILES: usize = 12;

const MAX_CONDITIONS_IN_SENTENCE: usize = 3;

#[derive(Serialize)]
pub(super) struct Before {
    /// Whether both labs recorded their code.
    has_code: bool,
    changed_files: String,
    has_other_binary: bool,
    /// The conditions that only the earlier lab had, each with the present one.
    other_conditions: String,
    /// The same conditions separately, if they are too many for a sentence.
    condition_list: Vec<String>,
    /// The points of the earlier lab and of the present one, such as `80 of 100`. Empty for a lab without a score.
    grades: [String; 2],
    /// Their passed integration tests, such as `4 of 6`. Empty for a lab without results.
    passed_tests: [String; 2],
    /// Each test whose outcome changed, with both outcomes.
    changed_tests: Vec<[&'static str; 3]>,
    /// `None` if no W has a count in both labs.
    divergence: Option<Divergence>,
    /// The quorums, by the change in their mean latency.
    slower_at: String,
    faster_at: String,
    unchanged_at: String,
    inconclusive_at: String,
    /// The reasons for `inconclusive_at`, each with its quorums. There is none if labctl 0.6 saved the earlier lab.
    obstacles: Vec<(&'static str, String)>,
    /// Whether the machine was busy in the earlier lab, and in the present one.
    was_busy: [bool; 2],
    /// The failed writes of the earlier lab and of the present one. `None` if there are none, or a count is unknown.
    failed_writes: Option<[String; 2]>,
    /// Whether the labs may be too small to show a change.
    needs_rounds: bool,
    /// Whether more rounds in both labs would give correlated writes an interval.
    lacks_rounds: bool,
}

#[derive(Serialize)]
struct Divergence {
    /// For example, `37 of 250`.
    before: String,
    after: String,
    is_absent: bool,
    rose: bool,
    fell: bool,
}

impl Before {
    pub(super) fn new(changes: &BeforeAfter) -> Self {
        let files = changes.changed_files.iter().flatten();
        let mut names: Vec<String> = files.clone().take(MAX_NAMED_FILES).map(|file| one_line(file)).collect();
        if let Some(more @ 1..) = files.count().checked_sub(MAX_NAMED_FILES) {
            names.push(count(more as u64, "other file"));
        }
        let conditions: Vec<String> = changes.other_conditions.iter().map(|text| without_markup(text)).collect();
        let inconclusive = changes.quorums.iter().filter(|row| row.latency == Significance::Inconclusive);
        let obstacles = inconclusive.filter_map(|row| Some((row.quorum, row.usability?.obstacle()?)));
        Self {
            has_code: changes.changed_files.is_some(),
            has_other_binary: changes.has_other_binary,
            changed_files: listed(names),
            other_conditions: listed(&conditions),
            condition_list: if conditions.len() > MAX_CONDITIONS_IN_SENTENCE { conditions } else { Vec::new() },
            grades: changes.marks.each_ref().map(points),
            passed_tests: changes.marks.each_ref().map(passed_tests),
            changed_tests: changed_tests(&changes.marks),
            divergence: changes.divergence.map(|divergence| Divergence {
                before: share(divergence.before),
                after: share(divergence.after),
                is_absent: divergence.before.divergent + divergence.after.divergent == 0,
                rose: divergence.change == Significance::Rose,
                fell: divergence.change == Significance::Fell,
            }),
            slower_at: quorums_with(changes, Significance::Rose),
            faster_at: quorums_with(changes, Significance::Fell),
            unchanged_at: quorums_with(changes, Significance::WithinChance),
            inconclusive_at: quorums_with(changes, Significance::Inconclusive),
            obstacles: group_quorums(obstacles).into_iter().map(|(reason, at)| (reason, listed(at))).collect(),
            was_busy: changes.was_busy,
            failed_writes: failed_writes(changes).map(|totals| totals.map(grouped)),
            needs_rounds: changes.needs_rounds(),
            lacks_rounds: changes.quorums.iter().any(|row| row.lacks_rounds),
        }
    }
}

fn points(marks: &Marks) -> String {
    marks.score.map(|score| format!("{} of {}", score.earned, score.possible)).unwrap_or_default()
}

fn passed_tests(marks: &Marks) -> String {
    let passed = marks.tests.iter().filter(|(_, outcome)| *outcome == TestOutcome::Passed).count();
    let applicable = marks.tests.iter().filter(|(_, outcome)| *outcome != TestOutcome::NotApplicable).count();
    if applicable == 0 { String::new() } else { format!("{passed} of {applicable}") }
}

fn changed_tests([before, after]: &[Marks; 2]) -> Vec<[&'static str; 3]> {
    let mut rows = Vec::new();
    for &(test, old) in &before.tests {
        if let Some(&(_, new)) = after.tests.iter().find(|(other, new)| *other == test && *new != old) {
            rows.push([test.requirement(), outcome_in_words(old), outcome_in_words(new)]);
        }
    }
    rows
}

fn failed_writes(changes: &BeforeAfter) -> Option<[u64; 2]> {
    let [before, after] =
        [0, 1].map(|lab| changes.quorums.iter().map(|row| row.failed_writes[lab]).sum::<Option<u64>>());
    Some([before?, after?]).filter(|totals| *totals != [0, 0])
}

fn one_line(text: &str) -> String {
    code_in_paragraph(&text.replace(char::is_control, " "))
}

/// The description may quote the user's settings, which must not contain markup.
fn without_markup(description: &str) -> String {
    description.replace(char::is_control, " ").replace('`', "'")
}

fn share(counts: DivergentValues) -> String {
    format!("{} of {}", grouped(counts.divergent), grouped(counts.compared))
}

fn quorums_with(changes: &BeforeAfter, change: Significance) -> String {
    listed(changes.quorums.iter().filter(|row| row.latency == change).map(|row| row.quorum))
}
