//! `{env:NAME}`, which stands for the value of an environment variable.

use std::collections::BTreeSet;
use std::ops::Range;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value};

use super::texts::{Text, texts};
use crate::collections::CollectBTree as _;
use crate::input::{credentials, is_secret_name};

/// Everything but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The reason that `{env:NAME}` or a masked value cannot be resolved.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VariableError {
    #[error("the environment variable {0} is not set; the system's settings need it for {{env:{0}}}")]
    NotSet(String),
    #[error(
        "{{env:{0}}} is allowed only in the configuration file, because other files must not read your environment"
    )]
    NotAllowed(String),
    #[error(
        "`{setting}` has a masked value, which {file} does not contain; write the value in place of \
         {mask}"
    )]
    Masked { setting: String, mask: String, file: String },
}

/// The variable that a placeholder names: `TOKEN` for `env:TOKEN`.
pub fn variable_name(placeholder: &str) -> Option<&str> {
    let name = placeholder.strip_prefix("env:")?;
    let is_valid = name.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_');
    (is_valid && !name.is_empty()).then_some(name)
}

/// The position of each placeholder, including its braces. `{{` is a literal brace.
pub(super) fn placeholders(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut position = 0;
    while let Some(start) = text[position..].find('{').map(|offset| position + offset) {
        let rest = &text[start + 1..];
        let after = rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "_:".contains(c));
        position = text.len() - after.len();
        if rest.starts_with('{') {
            position += 1;
        } else if after.starts_with('}') {
            position += 1;
            found.push(start..position);
        }
    }
    found
}

/// The position and the variable of each `{env:NAME}`.
fn references_in(text: &str) -> Vec<(Range<usize>, String)> {
    let ranges = placeholders(text).into_iter();
    ranges.filter_map(|at| Some((at.clone(), variable_name(&text[at.start + 1..at.end - 1])?.to_owned()))).collect()
}

/// The variables that the settings refer to.
pub(in crate::config) fn references(settings: &Map<String, Value>) -> BTreeSet<String> {
    texts(&mut settings.clone()).iter().flat_map(|text| references_in(text.text)).map(|(_, name)| name).collect_btree()
}

/// The variables that are not marked as credentials, either by their own names or by their places in the settings.
pub(in crate::config) fn ordinary_references(settings: &Map<String, Value>) -> BTreeSet<String> {
    let mut names = references(settings);
    names.retain(|name| !is_secret_name(name));
    for Text { label, text, .. } in texts(&mut settings.clone()) {
        for credential in credentials(&label, text) {
            for (_, name) in references_in(&text[credential.range]) {
                names.remove(&name);
            }
        }
    }
    names
}

/// Replaces each `{env:NAME}` by its value. The value stays literal text, whatever characters it contains.
pub(in crate::config) fn expand(
    settings: &mut Map<String, Value>,
    lookup: impl Fn(&str) -> Result<String, VariableError>,
) -> Result<(), VariableError> {
    for Text { keys, text, .. } in texts(settings) {
        for (range, name) in references_in(text).into_iter().rev() {
            text.replace_range(range, &escaped(&lookup(&name)?, &keys));
        }
    }
    Ok(())
}

/// Escapes a value for the syntax of the setting at `keys`.
fn escaped(value: &str, keys: &[String]) -> String {
    match keys {
        [_, key] if key == "request" || key == "leader_request" => utf8_percent_encode(value, RESERVED).to_string(),
        // The settings at the top of a system's table, such as an adapter's command, have no placeholders.
        [_] => value.to_owned(),
        _ => value.replace('{', "{{").replace('}', "}}"),
    }
}
