//! Parses the notes as GitHub's Markdown with formulas, whose `*`, `_` and backslashes are not Markdown.
//!
//! The parser also pairs the dollar signs in `**$5** or **$6**`. A paragraph with such a pair is read without formulas. A pair
//! that hides no Markdown, as in `$5-$10`, stays in the events, and [`is_formula`] rejects it.

use std::ops::Range;

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd, TextMergeWithOffset};

pub(super) const GITHUB: Options = Options::ENABLE_TABLES
    .union(Options::ENABLE_FOOTNOTES)
    .union(Options::ENABLE_STRIKETHROUGH)
    .union(Options::ENABLE_TASKLISTS)
    .union(Options::ENABLE_GFM);

/// A listing, a URL, a comment, an image, a footnote and a line break are never part of a formula.
const NOT_IN_FORMULAS: [&str; 6] = ["`", "://", "<!--", "![", "[^", "<br"];

/// The characters that join two prices or variables, as in `$5-$10` and `$HOST:$PORT`.
const SEPARATORS: &str = "-–—/:;,.=_+*|&<>@~([\"'";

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

/// The positions of formulas, and of code and comments, each in order.
#[derive(Default)]
pub(super) struct Regions {
    formulas: Vec<Range<usize>>,
    code: Vec<Range<usize>>,
}

impl Regions {
    pub(super) fn new(source: &str) -> Self {
        let mut regions = Self::default();
        for (event, range) in events(source) {
            match event {
                Event::Start(tag) if is_math_listing(&tag) => regions.formulas.push(range),
                Event::InlineMath(text) | Event::DisplayMath(text) if is_formula(source, &text, &range) => {
                    regions.formulas.push(range);
                }
                Event::Code(_) | Event::Start(Tag::CodeBlock(_)) => regions.code.push(range),
                Event::InlineHtml(_) | Event::Start(Tag::HtmlBlock) if source[range.clone()].starts_with("<!--") => {
                    let length = source[range.clone()].find("-->").unwrap_or(range.len());
                    regions.code.push(range.start..range.start + length);
                }
                _ => {}
            }
        }
        regions
    }

    pub(super) fn is_formula(&self, position: usize) -> bool {
        contains(&self.formulas, position)
    }

    pub(super) fn is_code(&self, position: usize) -> bool {
        contains(&self.code, position)
    }
}

fn contains(ranges: &[Range<usize>], position: usize) -> bool {
    ranges.get(ranges.partition_point(|range| range.end <= position)).is_some_and(|range| range.contains(&position))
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
    let text = without_backticks(text);
    let word_before = source[..range.start].rsplit([' ', '\n', '$']).next().unwrap_or_default();
    if word_before.contains("://") || NOT_IN_FORMULAS.iter().any(|syntax| text.contains(syntax)) {
        return true;
    }
    // The pairs in `$5-$10` and `$HOME/$USER` look the same either way.
    if is_explicit(&source[range.clone()]) || !may_have_markup(text) {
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
    if has_command(text) {
        return false;
    }
    let opens_in_word = word_before.ends_with(|c: char| c.is_ascii_alphanumeric());
    let after = &source[range.end..];
    let closes_before_amount = after.starts_with(|c: char| c.is_ascii_digit());
    // A unit follows an operand, as in `$2*3$ms`. A variable follows a tag, an entity or a separator.
    let closes_before_variable = after.starts_with(char::is_alphabetic) && text.ends_with(['>', ';', ',', '-']);
    opens_in_word || closes_before_amount || closes_before_variable || is_prose(text)
}

/// Whether the delimiters can only be those of a formula.
fn is_explicit(formula: &str) -> bool {
    formula.starts_with("$`") || formula.starts_with("$$\n")
}

/// GitHub lets backticks inside the dollar signs protect a formula from Markdown.
pub(super) fn without_backticks(text: &str) -> &str {
    text.strip_prefix('`').and_then(|rest| rest.strip_suffix('`')).unwrap_or(text)
}

/// Whether an asterisk is directly between two operands, as in `2*W` or `(a)*(b)`, but not in `(*word*)`.
fn has_product(text: &str) -> bool {
    text.match_indices('*').any(|(position, _)| {
        text[..position].ends_with(|c: char| c.is_alphanumeric() || c == ')')
            && text[position + 1..].starts_with(|c: char| c.is_alphanumeric() || c == '(')
    })
}

/// Whether the text has a LaTeX command, such as `\times` or the space `\,`.
pub(super) fn has_command(text: &str) -> bool {
    text.split('\\').skip(1).any(|rest| rest.starts_with(|c: char| c.is_alphabetic() || matches!(c, ',' | ';')))
}

/// Whether the `text` between the dollar signs at the ends of `range` is a formula, and not the gap between two prices or
/// shell variables.
pub(super) fn is_formula(source: &str, text: &str, range: &Range<usize>) -> bool {
    let after = &source[range.end..];
    let last = text.char_indices().next_back();
    let ends_with_separator = last.is_some_and(|(position, c)| SEPARATORS.contains(c) && !is_escaped(text, position));
    if is_explicit(&source[range.clone()]) {
        return true;
    }
    if ends_with_separator && after.starts_with(|c: char| c.is_alphanumeric() || "_{(?!@#".contains(c)) {
        return false;
    }
    if has_command(text) {
        return true;
    }
    let opens_in_word = source[..range.start].ends_with(|c: char| c.is_ascii_alphanumeric());
    // A suffix follows a single letter or an expression, as in `$W$th`. A variable follows a name, as in `$dir$file`.
    let is_name = text.len() > 1 && text.chars().all(|c| c.is_ascii_alphabetic());
    let closes_before_name = after.starts_with(|c: char| {
        c.is_ascii_uppercase() || c.is_ascii_digit() || c == '{' || (is_name && c.is_ascii_lowercase())
    });
    let has_operator = text.contains(['=', '≈', '*', '+', '^', '<', '>']);
    let is_sentence = !has_operator && text.split_whitespace().count() > 2 && is_prose(text);
    // A subscript or an exponent may follow its base, as in `m$^2$`.
    (!opens_in_word || text.starts_with(['^', '_'])) && !closes_before_name && !is_sentence
}

/// Whether the tag starts a listing that GitHub shows as a formula.
pub(super) fn is_math_listing(tag: &Tag<'_>) -> bool {
    matches!(tag, Tag::CodeBlock(CodeBlockKind::Fenced(language)) if language.trim() == "math")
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
    follows_name || (!text.contains(['=', '≈']) && tokens.array_windows().any(|&[a, b]| is_word(a) && is_word(b)))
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

/// Splits off the first element: a single event, or everything from a start to the matching end.
pub(super) fn split_element<'s, 'a>(events: &'s [Spanned<'a>]) -> Option<(&'s [Spanned<'a>], &'s [Spanned<'a>])> {
    let mut depth = 0;
    for (index, (event, _)) in events.iter().enumerate() {
        depth += i32::from(matches!(event, Event::Start(_))) - i32::from(matches!(event, Event::End(_)));
        if depth == 0 {
            return Some(events.split_at(index + 1));
        }
    }
    None
}

/// The text of the events without Markdown syntax.
pub(super) fn plain(events: &[Spanned<'_>]) -> String {
    let mut plain = String::new();
    for (event, _) in events {
        match event {
            Event::InlineHtml(comment) if comment.starts_with("<!--") => {}
            Event::Text(text) | Event::Code(text) | Event::Html(text) | Event::InlineHtml(text) => plain += text,
            Event::SoftBreak | Event::HardBreak => plain += " ",
            _ => plain.extend(formula_source(event)),
        }
    }
    plain
}
