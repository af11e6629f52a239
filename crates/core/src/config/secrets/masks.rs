//! `{masked:NAME}`, which stands for a written value that is not known to be harmless.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::{Map, Value};

use super::literals::literals;
use super::texts::{Text, texts};
use super::variables::{placeholders, variable_name};
use super::{Secrets, unescaped, unused_name};
use crate::input::{MASK, hidden_arguments, is_harmless, is_prose, is_secret_name};
use crate::model::sha256;

/// A part of a setting that a placeholder has replaced.
pub(in crate::config) struct Masked {
    /// The variable, header or option.
    pub(super) name: String,
    pub(super) placeholder: String,
    pub(super) written: String,
}

impl Masked {
    /// The variable that replaces the value, if it is a credential.
    pub(in crate::config) fn variable(&self) -> Option<&str> {
        variable_name(self.placeholder.trim_matches(['{', '}']))
    }

    /// The placeholder, and the hash of the value.
    pub(in crate::config) fn into_hash(self) -> (String, String) {
        (self.placeholder, sha256(self.written.as_bytes()))
    }

    pub(in crate::config) fn add_to(&self, secrets: &mut Secrets) {
        let value = unescaped(&self.written);
        if self.variable().is_some() {
            secrets.add_credential(&self.name, &value);
        } else {
            secrets.add_unknown(&self.name, &value);
        }
    }
}

/// Whether a placeholder, without its braces, is a mask.
pub fn is_mask(placeholder: &str) -> bool {
    placeholder
        .strip_prefix("masked:")
        .is_some_and(|name| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_'))
}

/// Replaces each mask by `***`.
pub fn with_stars(text: &str) -> String {
    replace_placeholders(text, |name| if is_mask(name) { Some(MASK) } else { None })
}

fn replace_placeholders<'a>(text: &str, replacement: impl Fn(&str) -> Option<&'a str>) -> String {
    let mut replaced = text.to_owned();
    for range in placeholders(text).into_iter().rev() {
        if let Some(new) = replacement(&text[range.start + 1..range.end - 1]) {
            replaced.replace_range(range, new);
        }
    }
    replaced
}

/// Masks the values of variables, headers and commands that are not known to be harmless.
pub(in crate::config) fn mask_unknown(settings: &mut Map<String, Value>) -> Vec<Masked> {
    let mut masked = Vec::new();
    let mut names = BTreeMap::new();
    let mut taken = Vec::new();
    let mut texts = texts(settings);
    for setting in texts.chunk_by_mut(|a, b| a.keys == b.keys) {
        for (index, name, range) in hidden_parts(setting).into_iter().rev() {
            let text = &mut *setting[index].text;
            for part in literals(&text[range.clone()]).into_iter().rev() {
                let part = range.start + part.start..range.start + part.end;
                let written = text[part.clone()].to_owned();
                let label = if name.contains(|c: char| c.is_ascii_alphabetic()) { &name } else { "value" };
                let unique =
                    names.entry((name.clone(), written.clone())).or_insert_with(|| unused_name(label, &mut taken));
                let placeholder = format!("{{masked:{unique}}}");
                text.replace_range(part, &placeholder);
                masked.push(Masked { name: name.clone(), placeholder, written });
            }
        }
    }
    masked
}

/// The index of the string, the name and the position of each value to mask in one setting, in order.
fn hidden_parts(setting: &[Text<'_>]) -> Vec<(usize, String, Range<usize>)> {
    let keys: Vec<&str> = setting[0].keys.iter().map(String::as_str).collect();
    let mut parts = Vec::new();
    match keys[..] {
        ["session"] | ["start", "command"] => {
            let words: Vec<&str> = setting.iter().map(|word| word.text.as_str()).collect();
            parts.extend(hidden_arguments(&words, &is_shown).into_iter().map(|at| (at.word, at.name, at.range)));
        }
        ["environment", name] | [_, "headers", name] if !is_shown(name, setting[0].text) => {
            parts.push((0, name.to_owned(), 0..setting[0].text.len()));
        }
        _ => {}
    }
    parts
}

/// A placeholder gives the words around it a meaning, as in `node-{index}`.
fn is_shown(name: &str, template: &str) -> bool {
    let is_described =
        replace_placeholders(template, |name| if name.contains(':') { None } else { Some("") }) != template;
    let words = replace_placeholders(template, |_| Some("-"));
    let value = replace_placeholders(template, |name| Some(if name.contains(':') { MASK } else { "2" }));
    is_harmless(name, &value, &[]) || is_described && is_prose(&words) && !is_secret_name(name)
}

/// Replaces the placeholders of `values` by what was written.
pub(in crate::config) fn restore(settings: &mut Map<String, Value>, values: &[Masked]) {
    for Text { text, .. } in texts(settings) {
        *text = replace_placeholders(text, |name| {
            // The runs of labctl 0.6 have masks in place of some credentials.
            let spellings = [format!("{{{name}}}"), format!("{{{name}}}").replace("{masked:", "{env:")];
            let value = spellings.iter().find_map(|text| values.iter().find(|value| value.placeholder == *text))?;
            Some(&value.written)
        });
    }
}

/// The first setting that has a mask, and that mask.
pub(in crate::config) fn first_mask(settings: &Map<String, Value>) -> Option<(String, String)> {
    texts(&mut settings.clone()).iter().find_map(|Text { keys, text, .. }| {
        let mask = placeholders(text).into_iter().find(|at| is_mask(&text[at.start + 1..at.end - 1]))?;
        Some((keys.join("."), text[mask].to_owned()))
    })
}
