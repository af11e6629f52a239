//! Handles the formulas that the Markdown parser would miss.
//!
//! The parser finds blocks before formulas. Within a formula, it would take a line of `=` for the underline of a heading, a
//! leading `-` for a bullet, and a blank line for the end of the paragraph.

use std::ops::Range;

use super::mathml::FormulaError;
use super::parse::{Regions, has_command, is_escaped};

/// The text at which the search for a closing delimiter ends.
const ENDS: [&str; 7] = ["$", "`", "\n\n", "\\(", "\\)", "\\[", "\\]"];

/// Rewrites each formula of several lines, so that it stays in one paragraph. The lines after it keep their numbers.
pub(super) fn protect(source: &str) -> String {
    let regions = Regions::new(source);
    let lines: Vec<&str> = source.split_inclusive('\n').collect();
    let mut result = String::new();
    let mut rest = lines.as_slice();
    let mut position = 0;
    while let [first, ..] = rest {
        let is_code = first.find("$$").or(first.find('\\')).is_some_and(|offset| regions.is_code(position + offset));
        let length = if is_code { 1 } else { formula_length(rest).unwrap_or(1) };
        let (taken, after) = rest.split_at(length);
        if length == 1 {
            result += first
        } else {
            write_formula(taken, &mut result)
        }
        position += taken.iter().map(|line| line.len()).sum::<usize>();
        rest = after;
    }
    result
}

/// The number of lines of the formula that opens in the first line, and closes in a later one.
fn formula_length(lines: &[&str]) -> Option<usize> {
    let (first, others) = lines.split_first()?;
    let (opening, closing) = match content(first) {
        "\\[" => ("\\[", "\\]"),
        text if text.matches("$$").count() == 1 && !text.contains("\\$$") => ("$$", "$$"),
        _ => return None,
    };
    let end = others.iter().position(|line| ["$$", "`"].iter().any(|end| line.contains(end)) || is_bracket(line))?;
    let (inner, last) = (others[..end].concat(), others[end]);
    let is_fenced = content(first).starts_with(opening) && last.trim_end().ends_with(closing);
    // Other pairs may be the shell's `$$`, with prose between them.
    let has_latex = has_command(&lines[..end + 2].concat()) && !inner.contains('$') && !last.contains('`');
    let is_closed = if opening == "$$" { last.matches("$$").count() == 1 } else { content(last) == closing };
    let is_formula = is_closed && (is_fenced || has_latex) && !inner.contains("\n#");
    if is_formula { Some(end + 2) } else { None }
}

/// An indented line starts no block. Blank lines move to the end.
fn write_formula(lines: &[&str], result: &mut String) {
    let margin = marker(lines[0]).replace(|c| c != '>' && c != '\t', " ");
    let mut blank_lines = 0;
    for (index, line) in lines.iter().enumerate() {
        let text = without_quotes(line, margin.matches('>').count());
        if is_bracket(line) {
            result.extend([marker(line), "$$\n"]);
        } else if text.is_empty() {
            blank_lines += 1;
        } else if index == 0 || text.starts_with(|c: char| c.is_alphabetic() || c == '\\' || c == '$') {
            result.push_str(line);
        } else {
            result.extend([&margin, "    ", text]);
        }
    }
    *result += &format!("{}\n", margin.trim_end()).repeat(blank_lines);
}

/// The indentation, quotation marks and list marker at the start of a line.
fn marker(line: &str) -> &str {
    let length = line.find(|c: char| !c.is_ascii_digit() && !" \t>-+*.)".contains(c)).unwrap_or(0);
    line[..length].trim_end_matches(|c| !" \t>".contains(c))
}

fn content(line: &str) -> &str {
    line[marker(line).len()..].trim()
}

fn is_bracket(line: &str) -> bool {
    matches!(content(line), "\\[" | "\\]")
}

fn without_quotes(line: &str, depth: usize) -> &str {
    (0..depth).fold(line.trim_start(), |rest, _| rest.strip_prefix('>').unwrap_or(rest).trim_start())
}

/// The position of a formula that starts in the plain `text` of `source`, and the reason that it was not recognized.
pub(super) fn unrecognized_formula(source: &str, text: Range<usize>) -> Option<(usize, FormulaError)> {
    for (offset, opening) in source[text.clone()].match_indices(['$', '(', '[']) {
        let position = text.start + offset;
        let rest = &source[position + 1..];
        let closing = match (opening, is_escaped(source, position)) {
            ("$", false) if rest.starts_with('$') => return Some((position, FormulaError::Delimiters)),
            ("$", false) => "$",
            ("(", true) => "\\)",
            ("[", true) => "\\]",
            _ => continue,
        };
        // Stopping at the next delimiter keeps the search linear.
        let end = rest.char_indices().find(|(at, _)| ENDS.iter().any(|end| rest[*at..].starts_with(end)));
        let (latex, after) = rest.split_at(end.map_or(0, |(at, _)| at));
        let precedes_name = after.chars().nth(1).is_some_and(|c| c.is_ascii_alphanumeric() || c == '{');
        let is_padded = latex.trim() != latex && latex.contains(['=', '^', '_', '<', '>']) && !precedes_name;
        if after.starts_with(closing)
            && (has_command(latex) || latex.contains("^{") || latex.contains("_{") || is_padded)
        {
            let is_balanced = latex.matches('{').count() == latex.matches('}').count();
            return Some((position, if is_balanced { FormulaError::Delimiters } else { FormulaError::Braces }));
        }
    }
    None
}
