//! Parses the notes as GitHub's Markdown with formulas, whose `*`, `_` and backslashes are not Markdown.
//!
//! The parser also pairs the dollar signs in `**$5** or **$6**`. A paragraph with such a pair is read without formulas.

use std::ops::Range;

use pulldown_cmark::{Event, Options, Parser, TagEnd, TextMergeWithOffset};

pub(super) const GITHUB: Options = Options::ENABLE_TABLES
    .union(Options::ENABLE_FOOTNOTES)
    .union(Options::ENABLE_STRIKETHROUGH)
    .union(Options::ENABLE_TASKLISTS)
    .union(Options::ENABLE_GFM);

/// The characters with which a price or a shell variable could hide Markdown or a URL in a formula.
const MARKUP: [char; 9] = ['*', '_', '~', '[', ']', '<', '&', '\\', ':'];

/// An event and its position in the source.
pub(super) type Spanned<'a> = (Event<'a>, Range<usize>);

/// The events of `source`, with adjacent texts merged.
pub(super) fn events(source: &str) -> Vec<Spanned<'_>> {
    let with_formulas = parse(source, GITHUB | Options::ENABLE_MATH);
    let without_formulas = parse(source, GITHUB);
    let mut events = Vec::new();
    // Formulas do not affect the blocks, so both lists have the same paragraphs.
    for (with, without) in with_formulas.split_inclusive(ends_text).zip(without_formulas.split_inclusive(ends_text)) {
        let has_false_formula = with.iter().any(|event| is_false_formula(source, event));
        events.extend_from_slice(if has_false_formula { without } else { with });
    }
    events
}

fn parse(source: &str, options: Options) -> Vec<Spanned<'_>> {
    TextMergeWithOffset::new(Parser::new_ext(source, options).into_offset_iter()).collect()
}

fn ends_text((event, _): &Spanned<'_>) -> bool {
    matches!(event, Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::TableCell | TagEnd::Heading(_)))
}

/// Whether the event is a formula that consists of part of a listing, or of the Markdown between two prices or variables.
fn is_false_formula(source: &str, (event, range): &Spanned<'_>) -> bool {
    let (Event::InlineMath(text) | Event::DisplayMath(text)) = event else { return false };
    let before = &source[..range.start];
    let after = &source[range.end..];
    let is_price = before.ends_with(|c: char| c.is_ascii_digit()) || after.starts_with(|c: char| c.is_ascii_digit());
    // A word can also follow a formula, as in `$W$th`.
    let is_variable = after.starts_with(|c: char| c.is_ascii_alphabetic() || matches!(c, '{' | '('))
        && !text.ends_with(|c: char| c.is_alphanumeric() || matches!(c, '}' | ')'));
    text.contains('`') || ((is_price || is_variable) && text.contains(MARKUP))
}

/// A formula with its dollar signs. `None` for any other event.
pub(super) fn formula_source(event: &Event<'_>) -> Option<String> {
    match event {
        Event::InlineMath(text) => Some(format!("${text}$")),
        Event::DisplayMath(text) => Some(format!("$${text}$$")),
        _ => None,
    }
}
