//! Finds the credentials that are written in one string of a system's settings.

use std::ops::Range;

use crate::input::{Credential, credentials, is_prose};

/// Shorter text beside a placeholder is punctuation, as in `{name}-{port}`.
const MIN_FRAGMENT_BYTES: usize = 4;

/// The credentials in `text`, in order, without overlap and without placeholders. `label` is the name of the header,
/// variable or option.
pub(super) fn written_credentials(label: &str, text: &str) -> Vec<Credential> {
    let mut found: Vec<Credential> = Vec::new();
    for Credential { name, range } in credentials(label, text) {
        let value = &text[range.clone()];
        let overlaps = found.last().is_some_and(|previous| previous.range.end > range.start);
        if overlaps || value.contains("{env:") || is_store_key(label, &name, value) {
            continue;
        }
        let literals = literals(value).into_iter().map(|part| range.start + part.start..range.start + part.end);
        found.extend(literals.map(|range| Credential { name: name.clone(), range }));
    }
    found
}

/// Whether `name` refers to a key of the store, as in `record_key = "user-{key}"`, `?key=ping` and the filter `{key: f(.)}`.
fn is_store_key(label: &str, name: &str, value: &str) -> bool {
    let is_per_write = ["{key}", "{value}", "{write}"].iter().any(|placeholder| value.contains(placeholder));
    let is_filter =
        ![name, "request", "leader_request", "text"].contains(&label) && value.contains(['(', '[', '}', ',', '|']);
    let is_word_or_filter = is_prose(value) || is_filter;
    is_per_write && name.to_ascii_lowercase().ends_with("key") || is_word_or_filter && name.eq_ignore_ascii_case("key")
}

/// The parts of `value` outside placeholders such as `{key}`.
pub(super) fn literals(value: &str) -> Vec<Range<usize>> {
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
