//! Substitutes variables and build arguments in a word of a Dockerfile.

use crate::input::references::{MAX_VALUE_BYTES, Variables, is_reference, resolve};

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
            '$' if is_reference(rest) => {
                let (value, after) = resolve(rest, variables, expand)?;
                expanded += &value;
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
