//! Keeps the credentials in a system's settings out of everything that labctl saves or prints.
//!
//! A setting can take a value from the environment with `{env:NAME}`. A credential that is written in the file is
//! replaced by such a reference wherever the settings are saved, so a recipe works once the variable is set.

mod detect;
#[cfg(test)]
mod tests;
mod texts;
mod variables;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde_json::{Map, Value};

use self::texts::{Text, texts};
use self::variables::percent_encoded;
pub use self::variables::{VariableError, variable_name};
pub(super) use self::variables::{expand, references};

/// The shortest value that [`Secrets::redact`] looks for.
const MIN_REDACTED_BYTES: usize = 6;

/// The credentials of one or more systems, for removing them from logs, responses and messages.
#[derive(Clone, Default)]
pub struct Secrets {
    /// Longest first, because one value may contain another.
    values: Vec<String>,
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Secrets").finish_non_exhaustive()
    }
}

impl FromIterator<String> for Secrets {
    fn from_iter<I: IntoIterator<Item = String>>(credentials: I) -> Self {
        let spellings = credentials.into_iter().flat_map(|value| [percent_encoded(&value), value]);
        let mut secrets = Self::default();
        secrets.merge(Self { values: spellings.filter(|value| is_distinctive(value)).collect() });
        secrets
    }
}

impl Secrets {
    pub fn merge(&mut self, other: Self) {
        self.values.extend(other.values);
        self.values.sort_by_cached_key(|value| (Reverse(value.len()), value.clone()));
        self.values.dedup();
    }

    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Replaces each credential in `text` by `***`.
    pub fn redact(&self, text: &str) -> String {
        self.values.iter().fold(text.to_owned(), |text, value| text.replace(value, "***"))
    }

    /// Like [`Self::redact`], but keeps bytes that are not UTF-8.
    pub fn redact_bytes(&self, bytes: &[u8]) -> Vec<u8> {
        let mut redacted = Vec::with_capacity(bytes.len());
        for chunk in bytes.utf8_chunks() {
            redacted.extend(self.redact(chunk.valid()).bytes());
            redacted.extend(chunk.invalid());
        }
        redacted
    }
}

/// Whether an occurrence of `value` in free text is likely to be the credential. Replacing a short number or a plain
/// word, such as the password `postgres`, would corrupt results and suggested commands.
fn is_distinctive(value: &str) -> bool {
    let is_word = value.bytes().all(|byte| byte.is_ascii_lowercase());
    let is_number = value.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    value.len() >= if is_word || is_number { 2 * MIN_REDACTED_BYTES } else { MIN_REDACTED_BYTES }
}

/// Replaces each credential by `{env:NAME}`. Returns the name of the variable for each credential.
pub(super) fn mask(settings: &mut Map<String, Value>) -> BTreeMap<String, String> {
    let mut names = BTreeMap::new();
    let mut taken: Vec<String> = references(settings).into_iter().collect();
    let mut texts = texts(settings);
    // A credential that is also one of the nodes' variables gets the name of that variable.
    texts.sort_by_key(|text| text.keys[0] != "environment");
    for Text { label, text, .. } in texts {
        for found in detect::credentials(&label, text).into_iter().rev() {
            let value = text[found.range.clone()].replace("{{", "{").replace("}}", "}");
            let name = names.entry(value).or_insert_with(|| unused_name(&found.name, &mut taken));
            text.replace_range(found.range, &format!("{{env:{name}}}"));
        }
    }
    names
}

/// Derives a variable's name from a label such as `x-api-key`.
fn unused_name(label: &str, taken: &mut Vec<String>) -> String {
    let words = label.trim_start_matches(|c: char| !c.is_ascii_alphabetic());
    let base = words.replace(|c: char| !c.is_ascii_alphanumeric(), "_").to_ascii_uppercase();
    let mut name = base.clone();
    for number in 2.. {
        if !taken.contains(&name) {
            break;
        }
        name = format!("{base}_{number}");
    }
    taken.push(name.clone());
    name
}
