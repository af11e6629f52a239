//! Keeps the credentials in a system's settings out of everything that labctl saves or prints.
//!
//! A setting can take a value from the environment with `{env:NAME}`. A credential that is written in the file is
//! replaced by such a reference wherever the settings are saved, so a recipe works once the variable is set.
//!
//! Masking applies only to output. Rules and checks always see a node's real response.

mod literals;
mod spellings;
#[cfg(test)]
mod tests;
mod texts;
mod variables;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use self::spellings::Spellings;
use self::texts::{Text, texts};
pub use self::variables::{VariableError, variable_name};
pub(super) use self::variables::{expand, ordinary_references, references};
use crate::collections::CollectBTree as _;
use crate::input::credentials;
use crate::model::sha256;

/// The shortest value that [`Secrets::redact`] looks for.
const MIN_REDACTED_BYTES: usize = 6;

/// The number of hexadecimal digits in a fingerprint.
const FINGERPRINT_DIGITS: usize = 12;

/// The credentials of one or more systems, for removing them from whatever is saved or printed.
#[derive(Clone, Default)]
pub struct Secrets {
    values: BTreeSet<Spellings>,
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Secrets").finish_non_exhaustive()
    }
}

impl FromIterator<String> for Secrets {
    fn from_iter<I: IntoIterator<Item = String>>(credentials: I) -> Self {
        let distinctive = credentials.into_iter().filter(|value| is_distinctive(value));
        Self { values: distinctive.map(|value| Spellings::of(value.trim())).collect_btree() }
    }
}

impl Secrets {
    pub fn merge(&mut self, other: Self) {
        self.values.extend(other.values);
    }

    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Replaces each credential in `text` by `***`, even if it is escaped or truncated.
    pub fn redact(&self, text: &str) -> String {
        String::from_utf8_lossy(&self.redact_bytes(text.as_bytes())).into_owned()
    }

    /// Like [`Self::redact`], but keeps bytes that are not UTF-8.
    pub fn redact_bytes(&self, bytes: &[u8]) -> Vec<u8> {
        let mut redacted = Vec::with_capacity(bytes.len());
        // Credentials may overlap, so the search continues inside a match.
        let mut masked_until = 0;
        for (position, byte) in bytes.iter().enumerate() {
            let length = self.values.iter().filter_map(|value| value.length_at(&bytes[position..])).max();
            if position >= masked_until {
                redacted.extend_from_slice(if length.is_some() { b"***" } else { std::slice::from_ref(byte) });
            }
            masked_until = masked_until.max(position + length.unwrap_or(0));
        }
        redacted
    }
}

/// Whether an occurrence of `value` in free text is likely to be the credential. Replacing a short number or a plain
/// word, such as the password `postgres`, would corrupt results and suggested commands.
fn is_distinctive(value: &str) -> bool {
    let is_word = value.bytes().all(|byte| byte.is_ascii_lowercase());
    let is_number = value.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    value.trim().len() >= if is_word || is_number { 2 * MIN_REDACTED_BYTES } else { MIN_REDACTED_BYTES }
}

/// Replaces each credential by `{env:NAME}`. Returns the name of the variable for each credential.
pub(super) fn mask(settings: &mut Map<String, Value>) -> BTreeMap<String, String> {
    let mut names = BTreeMap::new();
    let mut taken: Vec<String> = references(settings).into_iter().collect();
    let mut texts = texts(settings);
    // A credential that is also one of the nodes' variables gets the name of that variable.
    texts.sort_by_key(|text| text.keys[0] != "environment");
    for Text { label, text, .. } in texts {
        for found in literals::written_credentials(&label, text).into_iter().rev() {
            let value = text[found.range.clone()].replace("{{", "{").replace("}}", "}");
            let name = names.entry(value).or_insert_with(|| unused_name(&found.name, &mut taken));
            text.replace_range(found.range, &format!("{{env:{name}}}"));
        }
    }
    names
}

/// A hash that changes with the value of a variable, except for any password inside it. The salt is the variable's name
/// and the masked settings, so that runs of one experiment can be compared, but those of different mappings cannot.
pub(super) fn fingerprint(settings: &Map<String, Value>, name: &str, value: &str) -> String {
    let passwords = credentials(name, value);
    let mut bytes = format!("{}\0{name}\0", Value::from(settings.clone())).into_bytes();
    for (position, byte) in value.bytes().enumerate() {
        if !passwords.iter().any(|password| password.range.contains(&position)) {
            bytes.push(byte);
        }
    }
    sha256(&bytes)[..FINGERPRINT_DIGITS].to_owned()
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
