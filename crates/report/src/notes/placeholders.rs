//! Replaces placeholders such as `{{ W5.mean_ms }}` with the report's values, before the notes are converted. The lines keep
//! their numbers.

use labctl_core::input::excerpt;
use labctl_text::list_of_choices;

use super::parse::{Regions, is_escaped};
use crate::layout::number::NONE;
use crate::summary::Quotable;

/// A placeholder that is unknown or has no value.
pub(super) struct Problem {
    pub(super) line: usize,
    pub(super) message: String,
}

pub(super) fn fill(source: &str, values: &[Quotable]) -> (String, Vec<Problem>) {
    let regions = Regions::new(source);
    let mut filled = String::new();
    let mut problems = Vec::new();
    let mut copied = 0;
    let mut line = 1;
    for (start, _) in source.match_indices('{') {
        let Some(text) = placeholder(&source[start..]) else { continue };
        let name = text[2..text.len() - 2].trim();
        let found = values.iter().find(|(known, _)| known == name);
        let is_in_formula = regions.is_formula(start);
        let is_latex = is_in_formula && found.is_none() && !is_dotted_name(name);
        if is_latex || regions.is_code(start) || is_escaped(source, start) {
            continue;
        }
        filled += &source[copied..start];
        line += source[copied..start].matches('\n').count();
        copied = start + text.len();
        let shown = format!("{{{{ {} }}}}", excerpt(name));
        if let Some((_, value)) = found {
            if text.contains('\n') {
                filled.truncate(filled.trim_end_matches(' ').len());
                filled.push('\n');
            }
            write(value.as_deref().unwrap_or(NONE), is_in_formula, &source[copied..], &mut filled);
            if value.is_none() {
                let message = format!("{shown} is shown as {NONE}, because the data do not provide it");
                problems.push(Problem { line, message });
            }
        } else {
            filled += text;
            problems.push(Problem { line, message: format!("{shown} is unknown; use {}", choices(name, values)) });
        }
        line += text.matches('\n').count();
    }
    (filled + &source[copied..], problems)
}

/// The placeholder at the start of `text`, including its braces. An editor may have wrapped the line within it.
fn placeholder(text: &str) -> Option<&str> {
    let rest = text.strip_prefix("{{").filter(|rest| !rest.starts_with('{'))?;
    let (name, _) = rest.split("{{").next()?.split_once("}}")?;
    if name.contains("\n\n") { None } else { Some(&text[..name.len() + "{{}}".len()]) }
}

/// Whether the text resembles `W9.mean_ms` more than it resembles a group of LaTeX, such as `x_1` or `0.5`.
fn is_dotted_name(text: &str) -> bool {
    text.contains('.') && text.split('.').all(|part| part.len() > 1 && part.starts_with(char::is_alphabetic))
}

/// The valid alternatives to the first unknown part of `name`.
fn choices(name: &str, values: &[Quotable]) -> String {
    let prefixes = name.match_indices('.').map(|(dot, _)| &name[..=dot]);
    let known = prefixes.take_while(|prefix| values.iter().any(|(known, _)| known.starts_with(prefix)));
    let prefix = known.last().unwrap_or_default();
    let mut parts: Vec<&str> = Vec::new();
    for part in values.iter().filter_map(|(known, _)| known.strip_prefix(prefix)?.split_inclusive('.').next()) {
        if !parts.contains(&part) {
            parts.push(part);
        }
    }
    list_of_choices(parts.iter().map(|part| part.replace('.', ".*")))
}

/// Appends `value` to `filled`. `after` is the text that will follow it.
fn write(value: &str, is_in_formula: bool, after: &str, filled: &mut String) {
    if is_in_formula {
        // A command such as `\frac` would take only the first digit.
        filled.extend(["{", value, "}"]);
        return;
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
