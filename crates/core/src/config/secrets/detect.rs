//! Finds the credentials in one string of a system's settings.

use std::ops::Range;

use crate::input::is_secret_name;

/// Values that switch a feature, as in `AUTH=off`.
const SWITCHES: [&str; 10] = ["true", "false", "yes", "no", "on", "off", "0", "1", "none", "null"];

/// The words that precede a credential in an `Authorization` header.
const SCHEMES: [&str; 3] = ["bearer ", "basic ", "token "];

/// Shorter text beside a placeholder is punctuation, as in `{name}-{port}`.
const MIN_FRAGMENT_BYTES: usize = 4;

pub(super) struct Credential {
    /// The name that identified the credential, such as `API_TOKEN`.
    pub(super) name: String,
    pub(super) range: Range<usize>,
}

/// The credentials in `text`, in order and without overlap. `label` is the name of the header, variable or option.
pub(super) fn credentials(label: &str, text: &str) -> Vec<Credential> {
    let mut candidates = if is_secret_name(label) {
        vec![Credential { name: label.to_owned(), range: after_scheme(text, 0)..text.len() }]
    } else {
        url_passwords(text).chain(named_values(text)).collect()
    };
    candidates.sort_by_key(|candidate| candidate.range.start);
    let mut found: Vec<Credential> = Vec::new();
    for Credential { name, range } in candidates {
        let value = &text[range.clone()];
        let overlaps = found.last().is_some_and(|previous| previous.range.end > range.start);
        if overlaps || value.contains("{env:") || SWITCHES.iter().any(|word| word.eq_ignore_ascii_case(value)) {
            continue;
        }
        let literals = literals(value).into_iter().map(|part| range.start + part.start..range.start + part.end);
        found.extend(literals.map(|range| Credential { name: name.clone(), range }));
    }
    found
}

/// The password in each `scheme://user:password@host`.
fn url_passwords(text: &str) -> impl Iterator<Item = Credential> {
    text.match_indices("://").filter_map(|(index, separator)| {
        let start = index + separator.len();
        // A password may contain an unescaped `/` or `@`, so only the next URL or a space limits the search.
        let url = text[start..].split("://").next()?.split(char::is_whitespace).next()?;
        let (user, password) = url[..url.rfind('@')?].split_once(':')?;
        let start = start + user.len() + 1;
        (!user.contains('/')).then(|| Credential { name: "PASSWORD".to_owned(), range: start..start + password.len() })
    })
}

/// The values in `token=abc`, `--password='a b'`, `Authorization: Bearer abc` and `"secret": "abc"`.
fn named_values(text: &str) -> impl Iterator<Item = Credential> {
    text.match_indices(['=', ':', ' ']).filter_map(|(index, separator)| {
        let before = text[..index].trim_end_matches(['"', '\'']);
        let name = &before[before.trim_end_matches(|c: char| c.is_ascii_alphanumeric() || "_-".contains(c)).len()..];
        let after = &text[index + 1..];
        // A space separates only an option from its value, and `auth:8080` is an address.
        let is_pair = match separator {
            " " => name.starts_with("--") && !after.starts_with('-'),
            ":" => after.starts_with([' ', '"', '\'']),
            _ => true,
        };
        let value = after.trim_start_matches(' ');
        // These begin an expression in jq or in a shell.
        if !is_pair || !is_secret_name(name) || value.starts_with(['.', '$', '(', '=']) {
            return None;
        }
        let quote = value.chars().next().filter(|c| "\"'".contains(*c));
        let start = after_scheme(text, text.len() - value.len() + usize::from(quote.is_some()));
        let length = match quote {
            Some(quote) => text[start..].find(quote),
            None => text[start..].find(|c: char| c.is_whitespace() || "&;\"'".contains(c)),
        };
        Some(Credential { name: name.to_owned(), range: start..length.map_or(text.len(), |length| start + length) })
    })
}

fn after_scheme(text: &str, start: usize) -> usize {
    let rest = text[start..].to_ascii_lowercase();
    start + SCHEMES.iter().find(|scheme| rest.starts_with(**scheme)).map_or(0, |scheme| scheme.len())
}

/// The parts of `value` outside placeholders such as `{key}`.
fn literals(value: &str) -> Vec<Range<usize>> {
    let mut parts = Vec::new();
    let mut start = 0;
    for placeholder in super::variables::placeholders(value) {
        parts.push(start..placeholder.start);
        start = placeholder.end;
    }
    parts.push(start..value.len());
    let shortest = if start == 0 { 1 } else { MIN_FRAGMENT_BYTES };
    parts.retain(|part| part.len() >= shortest);
    parts
}
