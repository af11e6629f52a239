//! Substitutes build arguments in a word of a Dockerfile.

use std::collections::BTreeMap;

/// Also removes quotes. Returns `None` for a substitution with a pattern, such as `${NAME%suffix}`.
pub(super) fn expand(word: &str, arguments: &BTreeMap<String, String>) -> Option<String> {
    let Some((before, rest)) = word.split_once('$') else { return Some(word.replace(['"', '\''], "")) };
    let (expression, after) = match rest.strip_prefix('{') {
        Some(inner) => split_at_closing_brace(inner)?,
        None => split_name(rest),
    };
    Some(expand(before, arguments)? + &substitute(expression, arguments)? + &expand(after, arguments)?)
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
fn substitute(expression: &str, arguments: &BTreeMap<String, String>) -> Option<String> {
    let (name, modifier) = split_name(expression);
    let value = arguments.get(name).cloned().unwrap_or_default();
    let is_set = if modifier.starts_with(':') { !value.is_empty() } else { arguments.contains_key(name) };
    let mut operand = modifier.trim_start_matches(':').chars();
    match (operand.next(), is_set) {
        (Some('-'), false) | (Some('+'), true) => expand(operand.as_str(), arguments),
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
            ("${A#a}", None),
            ("${A", None),
        ] {
            assert_eq!(expand(word, &arguments).as_deref(), expected, "{word}");
        }
    }
}
