//! The variables of the section that compares the lab with an earlier one.

use labctl_metrics::{BeforeAfter, Change, ValueCounts};
use labctl_text::{count, grouped, listed};
use serde::Serialize;

use super::user_text::code_in_paragraph;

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
    /// `None` if no W has a count in both labs.
    divergence: Option<Divergence>,
    /// The quorums, by the change in their mean latency.
    slower_at: String,
    faster_at: String,
    unchanged_at: String,
    inconclusive_at: String,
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
        Self {
            has_code: changes.changed_files.is_some(),
            has_other_binary: changes.has_other_binary,
            changed_files: listed(names),
            other_conditions: listed(&conditions),
            condition_list: if conditions.len() > MAX_CONDITIONS_IN_SENTENCE { conditions } else { Vec::new() },
            divergence: changes.divergence.map(|divergence| Divergence {
                before: share(divergence.before),
                after: share(divergence.after),
                is_absent: divergence.before.divergent + divergence.after.divergent == 0,
                rose: divergence.change == Change::Rose,
                fell: divergence.change == Change::Fell,
            }),
            slower_at: quorums_with(changes, Change::Rose),
            faster_at: quorums_with(changes, Change::Fell),
            unchanged_at: quorums_with(changes, Change::WithinChance),
            inconclusive_at: quorums_with(changes, Change::Inconclusive),
        }
    }
}

fn one_line(text: &str) -> String {
    code_in_paragraph(&text.replace(char::is_control, " "))
}

/// The description may quote the user's settings, which must not contain markup.
fn without_markup(description: &str) -> String {
    description.replace(char::is_control, " ").replace('`', "'")
}

fn share(counts: ValueCounts) -> String {
    format!("{} of {}", grouped(counts.divergent), grouped(counts.compared))
}

fn quorums_with(changes: &BeforeAfter, change: Change) -> String {
    listed(changes.quorums.iter().filter(|row| row.latency == change).map(|row| row.quorum))
}
