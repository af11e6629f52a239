//! Reads `.env` files.
//!
//! The syntax is that of Compose: `export`, `=` or `:`, comments, quoted values of several lines, escapes and references.
//! A line that is no assignment is skipped, so that it cannot hide the credentials after it. The `dotenvy` crate does not fit,
//! because it rejects an unquoted value with spaces, and takes references from labctl's own environment.

use std::collections::BTreeMap;

use super::harmless::is_harmless;
use super::references::{MAX_VALUE_BYTES, Variables, is_reference, resolve};

/// Node.js also accepts backticks.
const QUOTES: [char; 3] = ['"', '\'', '`'];

/// The variables that the text of a `.env` file defines.
pub fn dotenv(text: &str) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::new();
    for (name, [.., value]) in dotenv_readings(text) {
        variables.insert(name.to_owned(), value);
    }
    variables
}

/// The assignments of a `.env` file without its comments. Returns `None` if the file has a value that a report would mask, or
/// any other text. `services` are the project's host names.
pub fn harmless_dotenv(text: &str, services: &[&str]) -> Option<String> {
    for (name, readings) in dotenv_readings(text) {
        if !readings.iter().all(|value| is_harmless(name, value, services)) {
            return None;
        }
    }
    let mut assignments = String::new();
    for line in text.lines().map(without_comment).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (name, value) = line.split_once(['=', ':'])?;
        let name = name.strip_prefix("export ").unwrap_or(name).trim();
        let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c));
        if !is_name || !is_harmless(name, value.trim().trim_matches(QUOTES), services) {
            return None;
        }
        assignments += &format!("{line}\n");
    }
    Some(assignments)
}

/// Each assignment with its value as it is written, with escapes resolved, and with references resolved as well. A node's
/// own library may stop at any of these steps.
pub(crate) fn dotenv_readings(mut text: &str) -> Vec<(&str, [String; 3])> {
    let mut assignments = Vec::new();
    let mut variables = BTreeMap::new();
    while !text.is_empty() {
        let (line, next_lines) = text.split_once('\n').unwrap_or((text, ""));
        let Some((left, right)) = line.split_once(['=', ':']).filter(|(left, _)| !left.contains('#')) else {
            text = next_lines;
            continue;
        };
        let name = left.split_whitespace().next_back().unwrap_or_default();
        let start = line.len() - right.trim_start().len();
        let (quote, written, rest) = quoted(&text[start..]).unwrap_or((' ', without_comment(right), next_lines));
        let value = match quote {
            '"' | ' ' => with_variables(&unescaped(&written.replace("\\$", "$$"), quote), &variables)
                .unwrap_or_else(|| unescaped(written, quote)),
            _ => unescaped(written, quote),
        };
        variables.insert(name.to_owned(), value.clone());
        assignments.push((name, [written.to_owned(), unescaped(written, quote), value]));
        text = rest;
    }
    assignments
}

/// If `text` starts with a quote that is closed, returns the quote, the text inside and the text after it.
fn quoted(text: &str) -> Option<(char, &str, &str)> {
    let quote = text.chars().next().filter(|first| QUOTES.contains(first))?;
    let mut is_escaped = false;
    for (position, character) in text.char_indices().skip(1) {
        if character == quote && !is_escaped {
            return Some((quote, &text[1..position], &text[position + 1..]));
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    None
}

/// A comment starts only after white space.
fn without_comment(value: &str) -> &str {
    let comment = value.match_indices('#').find(|(position, _)| value[..*position].ends_with(char::is_whitespace));
    value[..comment.map_or(value.len(), |(position, _)| position)].trim()
}

fn unescaped(written: &str, quote: char) -> String {
    match quote {
        '"' => {
            let parts =
                written.split("\\\\").map(|part| part.replace("\\n", "\n").replace("\\r", "\r").replace("\\t", "\t"));
            Vec::from_iter(parts).join("\\").replace("\\\"", "\"")
        }
        '\'' => written.replace("\\'", "'"),
        _ => written.to_owned(),
    }
}

/// Resolves the references, and turns `$$` into a dollar sign. Returns `None` if a reference is invalid or too long.
fn with_variables(mut text: &str, variables: &Variables) -> Option<String> {
    let mut expanded = String::new();
    while let Some((before, after)) = text.split_once('$') {
        let (value, rest) = match is_reference(after) {
            true => resolve(after, variables, with_variables)?,
            false => ("$".to_owned(), after.strip_prefix('$').unwrap_or(after)),
        };
        expanded.extend([before, &value]);
        if expanded.len() > MAX_VALUE_BYTES {
            return None;
        }
        text = rest;
    }
    Some(expanded + text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_assignments_with_harmless_values_are_published() {
        let text = "# token: abc\r\nexport W=3 # was abc\n\nON='true'\nDB=store\nPEERS=\"http://f1:80,http://f2:80\"";
        let expected = "export W=3\nON='true'\nDB=store\nPEERS=\"http://f1:80,http://f2:80\"\n";
        assert_eq!(harmless_dotenv(text, &["store"]).as_deref(), Some(expected));
        for text in ["W=3\nMODE=x7f", "W=3\nx7f", "W=\"3\"#x7f", "x7f W=3", "A=1234\nPIN=$A", "A=\"1\n# x7f\n\""] {
            assert_eq!(harmless_dotenv(text, &[]), None, "{text}");
        }
    }

    #[test]
    fn every_form_of_a_value_is_read() {
        for (line, expected) in [
            ("A=a#b # c", "a#b"),
            ("A=a b\t# c", "a b"),
            ("A= # none", ""),
            ("export\tA = 'a #b' # c: d", "a #b"),
            ("A: http://a", "http://a"),
            ("A=\"one\nB=two\n\"", "one\nB=two\n"),
            ("A=`one\n'two'`", "one\n'two'"),
            (r#"A="a\"b\\n\n\$FIRST \\""#, "a\"b\\n\n$FIRST \\"),
            (r"A='a\'b\n$FIRST'", r"a'b\n$FIRST"),
            ("A=$FIRST-${FIRST}${NONE:-d}${NONE-e}${FIRST:+f}${FIRST:?g}$NONE$$", "x-xdefx$"),
            ("A=${NONE:-${FIRST}}-${NONE:-$FIRST}", "x-x"),
            ("A=${FIRST", "${FIRST"),
            ("A=\"open", "\"open"),
            ("A=old\nno assignment\nA=é", "é"),
        ] {
            let variables = dotenv(&format!("# B=0\r\nFIRST=x\r\n{line}\r\nLAST=1"));
            assert_eq!(Vec::from_iter(variables.keys()), ["A", "FIRST", "LAST"], "{line}");
            assert_eq!(variables["A"], expected, "{line}");
        }
    }

    #[test]
    fn references_cannot_exhaust_the_memory() {
        let variables = dotenv(&format!("A=x\n{}", "A=$A$A\n".repeat(100)));
        assert!(variables["A"].len() <= MAX_VALUE_BYTES);
        let nested = "${A:-".repeat(100_000) + &"}".repeat(100_000);
        assert_eq!(dotenv(&format!("A={nested}"))["A"], nested);
    }
}
