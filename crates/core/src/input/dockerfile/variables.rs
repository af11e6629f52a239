//! Substitutes variables and build arguments in a word of a Dockerfile.

use std::collections::BTreeMap;

pub(super) type Variables = BTreeMap<String, String>;

/// Linux passes no longer value to a program. Without a limit, each `ENV A=$A$A` would double the memory.
const MAX_VALUE_BYTES: usize = 128 * 1024;

/// Also removes quotes and escapes. Returns `None` for a substitution with a pattern, such as `${NAME%suffix}`.
pub(super) fn expand(word: &str, variables: &Variables) -> Option<String> {
    let mut expanded = String::new();
    let mut quote = None;
    let mut characters = word.chars();
    while let Some(c) = characters.next() {
        let rest = characters.as_str();
        match c {
            _ if quote == Some(c) => quote = None,
            _ if quote == Some('\'') => expanded.push(c),
            '"' | '\'' if quote.is_none() => quote = Some(c),
            '\\' if quote.is_none() || rest.starts_with(['"', '$', '\\']) => expanded.extend(characters.next()),
            '$' if rest.starts_with(|next: char| next.is_alphanumeric() || "_{".contains(next)) => {
                let (expression, after) = match rest.strip_prefix('{') {
                    Some(inner) => split_at_closing_brace(inner)?,
                    None => split_name(rest),
                };
                expanded += &substitute(expression, variables)?;
                characters = after.chars();
            }
            _ => expanded.push(c),
        }
        if expanded.len() > MAX_VALUE_BYTES {
            return None;
        }
    }
    Some(expanded)
}

/// Applies one operand of `ARG`, `NAME` or `NAME=DEFAULT`. A value in `given` replaces the default.
pub(super) fn declare(operand: &str, given: &Variables, arguments: &mut Variables) {
    let (name, default) = match operand.split_once('=') {
        Some((name, default)) => (name, expand(default, arguments)),
        None => (operand, None),
    };
    if let Some(value) = given.get(name).cloned().or(default) {
        arguments.insert(name.to_owned(), value);
    }
}

fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len()))
}

fn split_at_closing_brace(text: &str) -> Option<(&str, &str)> {
    let mut depth = 0;
    for (index, c) in text.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => return Some((&text[..index], &text[index + 1..])),
            '}' => depth -= 1,
            _ => {}
        }
    }
    None
}

/// The value of `NAME`, `NAME:-DEFAULT`, `NAME:+OTHER` or `NAME:?ERROR`. Without the colon, an empty value counts as set.
fn substitute(expression: &str, variables: &Variables) -> Option<String> {
    let (name, modifier) = split_name(expression);
    let value = variables.get(name).cloned().unwrap_or_default();
    let is_set = if modifier.starts_with(':') { !value.is_empty() } else { variables.contains_key(name) };
    let mut operand = modifier.trim_start_matches(':').chars();
    match (operand.next(), is_set) {
        (Some('-'), false) | (Some('+'), true) => expand(operand.as_str(), variables),
        (None | Some('-' | '+' | '?'), _) => Some(value),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_substituted_as_in_a_shell() {
        let arguments = [("A".to_owned(), "a".to_owned()), ("EMPTY".to_owned(), String::new())].into();
        for (word, expected) in [
            ("\"$A/${A}:$NONE\"", Some("a/a:")),
            ("${A:-x}${EMPTY:-${NONE:-y}}${EMPTY-z}", Some("ay")),
            ("${A:+$A/}${EMPTY:+x}${A:?unset}", Some("a/a")),
            (r#"'$A "b"'"it's \"\$A\" \d $"\ c"#, Some(r#"$A "b"it's "$A" \d $ c"#)),
            ("${A#a}", None),
            ("${A", None),
        ] {
            assert_eq!(expand(word, &arguments).as_deref(), expected, "{word}");
        }
    }
}
