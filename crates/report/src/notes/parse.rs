//! Parses the notes as GitHub's Markdown with formulas, whose `*`, `_` and backslashes are not Markdown.
//!
//! The parser also pairs the dollar signs in `**$5** or **$6**`. A paragraph with such a pair is read without formulas.

use std::ops::Range;

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, TextMergeWithOffset};

pub(super) const GITHUB: Options = Options::ENABLE_TABLES
    .union(Options::ENABLE_FOOTNOTES)
    .union(Options::ENABLE_STRIKETHROUGH)
    .union(Options::ENABLE_TASKLISTS)
    .union(Options::ENABLE_GFM);

/// A listing, a URL, a comment, an image, a footnote and a line break are never part of a formula.
const NOT_IN_FORMULAS: [&str; 6] = ["`", "://", "<!--", "![", "[^", "<br"];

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
    matches!(
        event,
        Event::Start(Tag::List(_))
            | Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::TableCell | TagEnd::Heading(_))
    )
}

/// Whether the event is a formula that would hide the Markdown between two unrelated dollar signs.
fn is_false_formula(source: &str, (event, range): &Spanned<'_>) -> bool {
    let (Event::InlineMath(text) | Event::DisplayMath(text)) = event else { return false };
    let word_before = source[..range.start].rsplit([' ', '\n', '$']).next().unwrap_or_default();
    if word_before.contains("://") || NOT_IN_FORMULAS.iter().any(|syntax| text.contains(syntax)) {
        return true;
    }
    // The pairs in `$5-$10` and `$HOME/$USER` look the same either way.
    if !may_have_markup(text) {
        return false;
    }
    // Double asterisks are bold text, as in `$5, so 6*5 = **$30**`.
    if has_product(text) && !text.contains("**") {
        return false;
    }
    let is_unfinished = text.ends_with(['*', '_', '~', '[', '(', '"', '/', ':', '=']) && !text.ends_with("^*");
    if is_unfinished {
        return true;
    }
    let has_command = text.split('\\').skip(1).any(|rest| rest.starts_with(is_command_start));
    if has_command {
        return false;
    }
    let opens_in_word = word_before.ends_with(|c: char| c.is_ascii_alphanumeric());
    let after = &source[range.end..];
    let closes_before_amount = after.starts_with(|c: char| c.is_ascii_digit());
    // A unit follows an operand, as in `$2*3$ms`. A variable follows a tag, an entity or a separator.
    let closes_before_variable = after.starts_with(char::is_alphabetic) && text.ends_with(['>', ';', ',', '-']);
    opens_in_word || closes_before_amount || closes_before_variable || is_prose(text)
}

/// Whether an asterisk is directly between two operands, as in `2*W` or `(a)*(b)`, but not in `(*word*)`.
fn has_product(text: &str) -> bool {
    text.match_indices('*').any(|(position, _)| {
        text[..position].ends_with(|c: char| c.is_alphanumeric() || c == ')')
            && text[position + 1..].starts_with(|c: char| c.is_alphanumeric() || c == '(')
    })
}

/// Whether a backslash before `c` is a LaTeX command, such as `\times` or the space `\,`.
fn is_command_start(c: char) -> bool {
    c.is_alphabetic() || matches!(c, ',' | ';')
}

/// Neither an asterisk between spaces nor an underscore within a word is emphasis.
fn may_have_markup(text: &str) -> bool {
    text.replace(" * ", " ").contains(['*', '~', '[', ']', '<', '&', '\\', '\n'])
        || (text.contains('_') && text.contains(' '))
}

/// Whether a word follows an amount or a variable at the start, or two words follow each other outside an equation.
fn is_prose(text: &str) -> bool {
    let tokens: Vec<&str> = text.split_whitespace().collect();
    let follows_name =
        matches!(tokens[..], [first, second, ..] if !first.contains(char::is_lowercase) && is_word(second));
    follows_name || (!text.contains(['=', '≈']) && tokens.windows(2).any(|pair| is_word(pair[0]) && is_word(pair[1])))
}

fn is_word(token: &str) -> bool {
    let letters = token.trim_matches(|c: char| c.is_ascii_punctuation());
    letters.chars().count() > 1 && letters.chars().all(char::is_alphabetic)
}

/// Whether a backslash escapes the character at `position`.
pub(super) fn is_escaped(text: &str, position: usize) -> bool {
    !text[..position].bytes().rev().take_while(|byte| *byte == b'\\').count().is_multiple_of(2)
}

/// A formula with its dollar signs. `None` for any other event.
pub(super) fn formula_source(event: &Event<'_>) -> Option<String> {
    match event {
        Event::InlineMath(text) => Some(format!("${text}$")),
        Event::DisplayMath(text) => Some(format!("$${text}$$")),
        _ => None,
    }
}
