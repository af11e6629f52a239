//! Typesets a LaTeX formula as MathML.
//!
//! The library escapes `\text`, but neither the name of an operator nor a single character, so this module does that.

use std::error::Error as _;
use std::panic::catch_unwind;

use labctl_text::escape_xml;
use pulldown_latex::config::DisplayMode;
use pulldown_latex::event::{Content, Dimension, DimensionUnit};
use pulldown_latex::{Event, Parser, RenderConfig, Storage, push_mathml};

use super::parse::is_escaped;

/// Bounds the depth of a formula's nesting.
const MAX_CHARS: usize = 2000;

/// A macro could expand a short formula to megabytes, and would be unknown in the next formula anyway. The library panics if
/// `\char` lacks its number.
const REFUSED: [&str; 7] = ["def", "let", "futurelet", "newcommand", "renewcommand", "providecommand", "char"];

/// Without braces after one of these, the library repeats the rest of the formula.
const TEXT_COMMANDS: [&str; 7] = ["text", "textbf", "textit", "textrm", "textsf", "texttt", "operatorname"];

/// Spellings that the library lacks, each with one that it has.
const SYNONYMS: [(&str, &str); 3] =
    [("\\operatorname*", "\\operatorname"), ("\\bold{", "\\mathbf{"), ("\\mbox{", "\\text{")];

/// The library's message for a command that it lacks, which does not name the command.
const UNKNOWN: &str = "unknown primitive command found";

/// The text by which the parser reports `~` and `\ `.
const SPACE: &str = "&nbsp;";

#[derive(Debug, thiserror::Error)]
pub(super) enum FormulaError {
    #[error("it has more than {MAX_CHARS} characters")]
    TooLong,
    #[error("\\{0} is not supported")]
    Command(String),
    #[error("{0} is not supported within text or an operator; put it outside the braces")]
    InText(String),
    #[error("\\{0} needs its argument in braces")]
    Argument(String),
    #[error("enclose it in $ or $$, without a space inside a single $, and write any other $ in its paragraph as \\$")]
    Delimiters,
    #[error("its braces are not balanced")]
    Braces,
    #[error("{0}")]
    Syntax(String),
    #[error("its structure is not supported")]
    Structure,
}

pub(super) fn typeset(latex: &str, display_mode: DisplayMode) -> Result<String, FormulaError> {
    if latex.chars().count() > MAX_CHARS {
        return Err(FormulaError::TooLong);
    }
    let latex = SYNONYMS.iter().fold(without_comments(latex), |latex, (other, known)| latex.replace(other, known));
    for (name, rest) in commands(&latex) {
        if REFUSED.contains(&name) {
            return Err(FormulaError::Command(name.to_owned()));
        }
        if TEXT_COMMANDS.contains(&name) && !rest.trim_start().starts_with('{') {
            return Err(FormulaError::Argument(name.to_owned()));
        }
        if name == "begin" && lacks_column_count(rest) {
            return Err(FormulaError::Structure);
        }
    }
    // The library asserts properties of its input. One formula must not prevent the report.
    let mathml = catch_unwind(|| render(&latex, display_mode)).unwrap_or(Err(FormulaError::Structure))?;
    // In `N \log_2 N` and `T_\max`, the space before the function would count as an operand of the subscript.
    let mathml = mathml.replace("<mspace width=\"0.1667em\" /><mi", "<mi class=\"spaced\"");
    // A single character is followed by its closing tag, or by the stroke of `\not`.
    Ok(mathml.replace("<<", "&lt;<").replace("<\u{338}", "&lt;\u{338}").replace("&<", "&amp;<"))
}

/// Each command's name, and the text up to the next backslash.
fn commands(latex: &str) -> impl Iterator<Item = (&str, &str)> {
    let parts = latex.split("\\\\").flat_map(|line| line.split('\\').skip(1));
    parts.map(|part| part.split_at(part.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(part.len())))
}

/// Whether the text after `\begin` is `{alignat}` or the like, without a count. The library would panic.
fn lacks_column_count(text: &str) -> bool {
    let Some((name, rest)) = text.split_once('}') else { return false };
    name.trim_end_matches('*').ends_with("at") && !matches!(rest.trim_start().as_bytes(), [b'{', b'1'..=b'9', b'}', ..])
}

/// In `$p = 95% of N$`, LaTeX would silently drop the end of the line.
fn without_comments(latex: &str) -> String {
    let mut escaped = String::new();
    for (position, character) in latex.char_indices() {
        if character == '%' && !is_escaped(latex, position) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

fn render(latex: &str, display_mode: DisplayMode) -> Result<String, FormulaError> {
    let storage = Storage::new();
    let events = parse(latex, &storage).map_err(|message| with_command(latex, message))?;
    let texts = events.iter().map(corrected_text).collect::<Result<Vec<_>, _>>()?;
    let corrected = events.into_iter().zip(&texts).map(|(event, text)| Ok::<_, !>(correct(event, text)));
    let mut mathml = String::new();
    push_mathml(&mut mathml, corrected, RenderConfig { display_mode, ..RenderConfig::default() })
        .map_err(|_| FormulaError::Structure)?;
    Ok(mathml)
}

fn parse<'a>(latex: &'a str, storage: &'a Storage) -> Result<Vec<Event<'a>>, String> {
    let events: Result<_, _> = Parser::new(latex, storage).collect();
    events.map_err(|error| error.source().map(ToString::to_string).unwrap_or_default())
}

/// Names the command that the library lacks, if that is the error.
fn with_command(latex: &str, message: String) -> FormulaError {
    match commands(latex).find(|(name, _)| is_unknown(name)) {
        Some((name, _)) if message == UNKNOWN => FormulaError::Command(name.to_owned()),
        _ => FormulaError::Syntax(message),
    }
}

fn is_unknown(command: &str) -> bool {
    parse(&format!("\\{command}"), &Storage::new()).is_err_and(|message| message == UNKNOWN)
}

/// The text that the renderer must receive for an event. Empty if the event has none.
fn corrected_text(event: &Event<'_>) -> Result<String, FormulaError> {
    match event {
        Event::Content(Content::Text(text)) => plain_text(text),
        Event::Content(Content::Function(name)) => Ok(escape_xml(&plain_text(name)?)),
        _ => Ok(String::new()),
    }
}

/// Interprets the argument of `\text`, which the library would print as it is.
fn plain_text(latex: &str) -> Result<String, FormulaError> {
    let mut text = String::new();
    let mut characters = latex.char_indices();
    while let Some((position, character)) = characters.next() {
        match character {
            '{' | '}' => {}
            '~' => text.push(' '),
            '$' => return Err(FormulaError::InText("$".to_owned())),
            '\\' => match characters.next().map_or(' ', |(_, next)| next) {
                reserved @ ('%' | '_' | '$' | '&' | '#' | '{' | '}') => text.push(reserved),
                ',' => text.push('\u{202f}'),
                ' ' | ':' | ';' => text.push(' '),
                other => {
                    let name = commands(&latex[position..]).next().map(|(name, _)| name);
                    let name = name.filter(|name| name.starts_with(other)).map_or(other.to_string(), str::to_owned);
                    return Err(FormulaError::InText(format!("\\{name}")));
                }
            },
            _ => text.push(character),
        }
    }
    Ok(text)
}

fn correct<'a>(event: Event<'a>, text: &'a str) -> Event<'a> {
    match event {
        Event::Content(Content::Text(SPACE)) => {
            Event::Space { width: Some(Dimension::new(0.25, DimensionUnit::Em)), height: None, depth: None }
        }
        // Firefox prints the bar of `\bar` on top of its letter, unless the bar is an operator.
        Event::Content(Content::Ordinary { content: content @ '‾', .. }) => {
            Event::Content(Content::Ordinary { content, stretchy: true })
        }
        Event::Content(Content::Text(_)) => Event::Content(Content::Text(text)),
        Event::Content(Content::Function(_)) => Event::Content(Content::Function(text)),
        other => other,
    }
}
