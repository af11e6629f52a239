//! Resolves a reference to a variable, whose syntax is the same in Dockerfiles and `.env` files.

use std::collections::BTreeMap;

pub(super) type Variables = BTreeMap<String, String>;

/// Linux passes no longer value to a program. Without a limit, each `A=$A$A` would double the memory.
pub(super) const MAX_VALUE_BYTES: usize = 128 * 1024;

/// Each level of braces is a recursive call.
const MAX_DEPTH: usize = 16;

/// Whether the text after a dollar sign refers to a variable.
pub(super) fn is_reference(text: &str) -> bool {
    text.starts_with(|next: char| next.is_alphanumeric() || "_{".contains(next))
}

/// Returns the value of the reference with which `text` starts after a dollar sign, and the remaining text.
///
/// The forms are `NAME`, `{NAME}`, `{NAME:-DEFAULT}`, `{NAME:+OTHER}` and `{NAME:?ERROR}`. Without the colon, an empty value
/// counts as set. An unknown variable is empty. `expand` resolves the text after the operator.
pub(super) fn resolve<'a>(
    text: &'a str,
    variables: &Variables,
    expand: fn(&str, &Variables) -> Option<String>,
) -> Option<(String, &'a str)> {
    let (expression, rest) = match text.strip_prefix('{') {
        Some(inner) => split_at_closing_brace(inner)?,
        None => split_name(text),
    };
    let (name, modifier) = split_name(expression);
    let value = variables.get(name).cloned().unwrap_or_default();
    let is_set = if modifier.starts_with(':') { !value.is_empty() } else { variables.contains_key(name) };
    let mut operand = modifier.trim_start_matches(':').chars();
    match (operand.next(), is_set) {
        (Some('-'), false) | (Some('+'), true) => Some((expand(operand.as_str(), variables)?, rest)),
        (None | Some('-' | '+' | '?'), _) => Some((value, rest)),
        _ => None,
    }
}

fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len()))
}

fn split_at_closing_brace(text: &str) -> Option<(&str, &str)> {
    let mut depth = 0;
    for (index, c) in text.char_indices() {
        match c {
            '{' if depth == MAX_DEPTH => return None,
            '{' => depth += 1,
            '}' if depth == 0 => return Some((&text[..index], &text[index + 1..])),
            '}' => depth -= 1,
            _ => {}
        }
    }
    None
}
