//! Converts a form to a value whose text is the same for all spellings of that value.
//!
//! Equality follows Clojure: maps and sets are unordered, a list equals a vector, and `1`, `1.0` and `"1"` all differ.

use std::borrow::Cow;
use std::str::Chars;

use super::scanner::{Form, Forms, Syntax};
use crate::error::{InputError, quoted};
use crate::value::Value;

/// Bounds the recursion, in which each level scans its elements again.
const MAX_DEPTH: usize = 64;

pub(crate) fn to_value(form: Form<'_>) -> Result<Value<'_>, InputError> {
    Ok(match form.as_string() {
        _ if form.is_nil() => Value::default(),
        // The empty string remains a literal, because empty text means absent.
        Some(text) if !text.is_empty() && form.tag.is_empty() => Value::string(unescape(text)),
        _ => Value::literal(canonical(form)?),
    })
}

/// Parses text that contains exactly one value.
pub(crate) fn parse_value(text: &str, syntax: Syntax) -> Result<Value<'_>, InputError> {
    let mut forms = Forms::new(text, syntax, 1);
    match [forms.next_form()?, forms.next_form()?] {
        [Some(form), None] => to_value(form),
        _ => Err(InputError::new(1, format!("expected one value, such as 0 or \"a\", not {}", quoted(text)))),
    }
}

pub(crate) fn to_edn(value: &Value<'_>) -> String {
    match value.present() {
        None => "nil".to_owned(),
        Some(text) if value.is_literal => text.to_owned(),
        Some(text) => string_literal(text),
    }
}

pub(crate) fn check_depth(form: Form<'_>) -> Result<(), InputError> {
    if form.depth > MAX_DEPTH {
        return Err(InputError::new(form.line, format!("the value is nested more than {MAX_DEPTH} levels deep")));
    }
    Ok(())
}

fn canonical(form: Form<'_>) -> Result<Cow<'_, str>, InputError> {
    check_depth(form)?;
    let text = if let Some(elements) = form.as_sequence() {
        format!("[{}]", canonical_elements(elements)?.join(" ")).into()
    } else if let Some(elements) = form.as_map() {
        let elements = canonical_elements(elements)?;
        let (entry_length, separator) = if form.is_set() { (1, " ") } else { (2, ", ") };
        let mut entries: Vec<String> = elements.chunks(entry_length).map(|entry| entry.join(" ")).collect();
        entries.sort();
        format!("{{{}}}", entries.join(separator)).into()
    } else if let Some(text) = form.as_string() {
        string_literal(&unescape(text)).into()
    } else if form.is_nil() {
        "nil".into()
    } else {
        canonical_atom(form.text)
    };
    Ok(match form.tag {
        "" => text,
        "#" => format!("#{text}").into(),
        tag => format!("{tag} {text}").into(),
    })
}

fn canonical_elements(mut forms: Forms<'_>) -> Result<Vec<Cow<'_, str>>, InputError> {
    let mut elements = Vec::new();
    while let Some(form) = forms.next_form()? {
        elements.push(canonical(form)?);
    }
    Ok(elements)
}

/// Normalizes a number. Integers remain text, so that their size is unlimited.
fn canonical_atom(text: &str) -> Cow<'_, str> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if !unsigned.starts_with(|first: char| first.is_ascii_digit()) {
        return text.into();
    }
    let digits = unsigned.strip_suffix('N').unwrap_or(unsigned);
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return text.parse::<f64>().map_or(text.into(), |number| format!("{number:?}").into());
    }
    if text.starts_with('-') && digits != "0" { text[..=digits.len()].into() } else { digits.into() }
}

fn unescape(text: &str) -> Cow<'_, str> {
    if !text.contains('\\') {
        return text.into();
    }
    // A character outside the basic plane is escaped as two UTF-16 units.
    let (mut units, mut characters) = (Vec::new(), text.chars());
    while let Some(character) = characters.next() {
        if character == '\\'
            && let Some(unit) = escaped_unit(&mut characters)
        {
            units.push(unit);
        } else {
            units.extend_from_slice(character.encode_utf16(&mut [0; 2]));
        }
    }
    // An unpaired surrogate stays escaped, so that different strings remain different.
    String::from_utf16(&units).map_or(text.into(), Cow::from)
}

/// Consumes the rest of an escape sequence, if it is valid.
fn escaped_unit(characters: &mut Chars<'_>) -> Option<u16> {
    let rest = characters.as_str();
    let (unit, length) = match rest.bytes().next()? {
        b'u' => (u16::from_str_radix(rest.get(1..5)?, 16).ok()?, 5),
        b'b' => (0x08, 1),
        b't' => (0x09, 1),
        b'n' => (0x0a, 1),
        b'f' => (0x0c, 1),
        b'r' => (0x0d, 1),
        byte @ (b'"' | b'\\' | b'/') => (byte.into(), 1),
        _ => return None,
    };
    *characters = rest[length..].chars();
    Some(unit)
}

fn string_literal(text: &str) -> String {
    let mut literal = String::from('"');
    for character in text.chars() {
        match character {
            '"' | '\\' | '\n' | '\r' | '\t' => literal.extend(character.escape_default()),
            _ => literal.push(character),
        }
    }
    literal + "\""
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each level starts a new line, so the line of an error shows how far the recursion went.
    #[test]
    fn deep_nesting_is_refused_before_any_recursion() {
        let nested = |depth: usize| "[\n".repeat(depth) + &"]".repeat(depth);
        for syntax in [Syntax::Edn, Syntax::Json] {
            assert!(parse_value(&nested(MAX_DEPTH), syntax).is_ok());
            for depth in [MAX_DEPTH + 1, 10_000] {
                let error = parse_value(&nested(depth), syntax).unwrap_err();
                assert_eq!(error.to_string(), "line 1: the value is nested more than 64 levels deep");
            }
        }
    }
}
