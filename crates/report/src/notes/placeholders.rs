//! Replaces placeholders such as `{{ W5.mean_ms }}` with the report's values, before the notes are converted. The lines keep
//! their numbers. Any other text in braces is not a placeholder.

use std::ops::Range;

use labctl_core::input::excerpt;
use labctl_text::list_of_choices;
use pulldown_cmark::{Event, Parser, Tag};

use super::parse::{GITHUB, is_escaped, is_math_listing};
use crate::layout::number::NONE;
use crate::summary::QuotableRow;

/// A placeholder that is unknown or has no value.
pub(super) struct Problem {
    pub(super) line: usize,
    pub(super) message: String,
}

struct Placeholder<'a> {
    /// The text, including the braces.
    text: &'a str,
    /// The digits after `W`.
    quorum: &'a str,
    column: &'a str,
}

pub(super) fn fill(source: &str, rows: &[QuotableRow]) -> (String, Vec<Problem>) {
    let verbatim = verbatim_ranges(source);
    let mut filled = String::new();
    let mut problems = Vec::new();
    let mut copied = 0;
    let mut line = 1;
    for (start, _) in source.match_indices('{') {
        let Some(placeholder) = Placeholder::parse(&source[start..]) else { continue };
        let enclosing = verbatim.get(verbatim.partition_point(|range| range.end <= start));
        if enclosing.is_some_and(|range| range.contains(&start)) || is_escaped(source, start) {
            continue;
        }
        filled += &source[copied..start];
        line += source[copied..start].matches('\n').count();
        copied = start + placeholder.text.len();
        let after = &source[copied..];
        match placeholder.value(rows) {
            Ok(Some(value)) => placeholder.write(value, after, &mut filled),
            Ok(None) => {
                placeholder.write(NONE, after, &mut filled);
                let message = format!("{} is shown as {NONE}, because the runs do not provide it", placeholder.name());
                problems.push(Problem { line, message });
            }
            Err(choices) => {
                filled += placeholder.text;
                problems.push(Problem { line, message: format!("{} is unknown; use {choices}", placeholder.name()) });
            }
        }
        line += placeholder.text.matches('\n').count();
    }
    (filled + &source[copied..], problems)
}

impl<'a> Placeholder<'a> {
    /// Parses the placeholder at the start of `text`. An editor may have wrapped the line within it.
    fn parse(text: &'a str) -> Option<Self> {
        let (quorum, rest) = split_word(text.strip_prefix("{{")?.trim_start().strip_prefix('W')?);
        let (column, rest) = split_word(rest.strip_prefix('.')?);
        let after = rest.trim_start().strip_prefix("}}")?;
        let text = &text[..text.len() - after.len()];
        let is_number = !quorum.is_empty() && quorum.bytes().all(|byte| byte.is_ascii_digit());
        if !is_number || column.is_empty() || text.matches('\n').count() > 1 {
            return None;
        }
        Some(Self { text, quorum, column })
    }

    fn name(&self) -> String {
        format!("{{{{ {} }}}}", excerpt(&format!("W{}.{}", self.quorum, self.column)))
    }

    /// Returns the value if the data provide it, or the valid alternatives to an unknown W or column.
    fn value<'r>(&self, rows: &'r [QuotableRow]) -> Result<Option<&'r str>, String> {
        let Some(row) = rows.iter().find(|row| row.quorum.to_string() == self.quorum) else {
            return Err(list_of_choices(rows.iter().map(|row| format!("W{}", row.quorum))));
        };
        match row.columns.iter().find(|(name, _)| *name == self.column) {
            Some((_, value)) => Ok(value.as_deref()),
            None => Err(list_of_choices(row.columns.iter().map(|(name, _)| name))),
        }
    }

    /// Appends `value` to `filled`. `after` is the text that will follow it.
    fn write(&self, value: &str, after: &str, filled: &mut String) {
        if self.text.contains('\n') {
            filled.truncate(filled.trim_end_matches(' ').len());
            filled.push('\n');
        }
        let before = filled.trim_end_matches([' ', '\t', '>', '-', '+', '*']);
        let starts_line = before.is_empty() || before.ends_with('\n');
        filled.push_str(value);
        // A line that starts with `18.` or `18)` would be an item of a numbered list.
        let rest = after.strip_prefix(['.', ')']);
        if starts_line && rest.is_some_and(|rest| rest.chars().next().is_none_or(char::is_whitespace)) {
            filled.push('\\');
        }
    }
}

fn split_word(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len()))
}

/// The positions of code and comments, in order.
fn verbatim_ranges(source: &str) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    for (event, range) in Parser::new_ext(source, GITHUB).into_offset_iter() {
        match event {
            Event::Start(tag) if is_math_listing(&tag) => {}
            Event::Code(_) | Event::Start(Tag::CodeBlock(_)) => ranges.push(range),
            Event::InlineHtml(_) | Event::Start(Tag::HtmlBlock) if source[range.clone()].starts_with("<!--") => {
                let length = source[range.clone()].find("-->").unwrap_or(range.len());
                ranges.push(range.start..range.start + length);
            }
            _ => {}
        }
    }
    ranges
}
