//! Keeps the credentials in a system's settings out of everything that labctl saves or prints.
//!
//! A setting can take a value from the environment with `{env:NAME}`. Wherever the settings are saved, a credential that is
//! written in the file is replaced by such a reference, and any other value that is not known to be harmless by
//! `{masked:NAME}`. A recipe takes both from the user's own file. [`Secrets`] removes the values from free text.
//!
//! Masking applies only to output. Rules and checks always see a node's real response.

mod literals;
mod masks;
mod project;
mod redaction;
mod spellings;
#[cfg(test)]
mod tests;
mod texts;
mod variables;

use std::collections::BTreeMap;

use serde_json::{Map, Value};

pub(super) use self::masks::{Masked, first_mask, mask_unknown, restore};
pub use self::masks::{is_mask, with_stars};
pub use self::redaction::Secrets;
use self::texts::{Text, texts};
pub use self::variables::{VariableError, variable_name};
pub(super) use self::variables::{expand, ordinary_references, references};
use crate::input::credentials;
use crate::model::sha256;

/// Replaces each credential by `{env:NAME}`.
pub(super) fn mask_credentials(settings: &mut Map<String, Value>) -> Vec<Masked> {
    let mut masked = Vec::new();
    let mut names = BTreeMap::new();
    // Every shell sets `PWD`, and a variable that is set takes precedence over the written value.
    let mut taken: Vec<String> = references(settings).into_iter().chain(["PWD".to_owned()]).collect();
    let mut texts = texts(settings);
    // A credential that is also one of the nodes' variables gets the name of that variable.
    texts.sort_by_key(|text| text.keys[0] != "environment");
    for Text { label, text, .. } in texts {
        for found in literals::written_credentials(&label, text).into_iter().rev() {
            let written = text[found.range.clone()].to_owned();
            let name = names.entry(unescaped(&written)).or_insert_with(|| unused_name(&found.name, &mut taken));
            let placeholder = format!("{{env:{name}}}");
            text.replace_range(found.range, &placeholder);
            masked.push(Masked { name: found.name, placeholder, written });
        }
    }
    masked
}

/// The value of a template without placeholders.
fn unescaped(written: &str) -> String {
    written.replace("{{", "{").replace("}}", "}")
}

/// A hash that changes with the value of a variable, except for any password inside it.
pub(super) fn hash_without_passwords(name: &str, value: &str) -> String {
    let passwords = credentials(name, value);
    let mut bytes = Vec::new();
    for (position, byte) in value.bytes().enumerate() {
        if !passwords.iter().any(|password| password.range.contains(&position)) {
            bytes.push(byte);
        }
    }
    sha256(&bytes)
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
