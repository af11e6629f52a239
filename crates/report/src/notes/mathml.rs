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

/// A macro could expand a short formula to megabytes, and would be unknown in the next formula anyway.
const DEFINITIONS: [&str; 6] = ["def", "let", "futurelet", "newcommand", "renewcommand", "providecommand"];

/// The characters that need a backslash in LaTeX's text.
const RESERVED: [char; 7] = ['%', '_', '$', '&', '#', '{', '}'];

/// The text by which the parser reports `~` and `\ `.
const SPACE: &str = "&nbsp;";

#[derive(Debug, thiserror::Error)]
pub(super) enum FormulaError {
    #[error("it has more than {MAX_CHARS} characters")]
    TooLong,
    #[error("macro definitions are not supported")]
    Macro,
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
    let mut commands = latex.split('\\').skip(1).filter_map(|rest| rest.split(|c: char| !c.is_alphabetic()).next());
    if commands.any(|command| DEFINITIONS.contains(&command)) {
        return Err(FormulaError::Macro);
    }
    let latex = without_comments(latex);
    // The library asserts properties of its input. One formula must not prevent the report.
    let mathml = catch_unwind(|| render(&latex, display_mode)).unwrap_or(Err(FormulaError::Structure))?;
    // A single character is followed by its closing tag, or by the stroke of `\not`.
    Ok(mathml.replace("<<", "&lt;<").replace("<\u{338}", "&lt;\u{338}").replace("&<", "&amp;<"))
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
    let events = Parser::new(latex, &storage)
        .collect::<Result<Vec<_>, _>>()
        .map_err(|error| FormulaError::Syntax(error.source().map(ToString::to_string).unwrap_or_default()))?;
    let texts: Vec<String> = events.iter().map(corrected_text).collect();
    let corrected = events.into_iter().zip(&texts).map(|(event, text)| Ok::<_, !>(correct(event, text)));
    let mut mathml = String::new();
    push_mathml(&mut mathml, corrected, RenderConfig { display_mode, ..RenderConfig::default() })
        .map_err(|_| FormulaError::Structure)?;
    Ok(mathml)
}

/// The text that the renderer must receive for an event. Empty if the event has none.
fn corrected_text(event: &Event<'_>) -> String {
    match event {
        Event::Content(Content::Text(text)) => unescape(text),
        Event::Content(Content::Function(name)) => escape_xml(&unescape(name)),
        _ => String::new(),
    }
}

fn unescape(text: &str) -> String {
    RESERVED
        .iter()
        .fold(text.to_owned(), |text, reserved| text.replace(&format!("\\{reserved}"), &reserved.to_string()))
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
