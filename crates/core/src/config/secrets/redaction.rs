//! Removes known values from free text, such as logs and error messages.

use std::collections::{BTreeMap, BTreeSet};

use super::spellings::Spellings;
use crate::input::{MASK, credentials, is_path, is_prose, is_secret_name, is_switch};

/// The shortest value that is replaced wherever it occurs.
const MIN_DISTINCTIVE_BYTES: usize = 6;

/// A shorter value is replaced only after its name. It would match names such as `f1`, and is too weak to protect.
const MIN_WORD_BYTES: usize = 3;

/// Words of this length are more likely a passphrase than a setting such as `semi-synchronous`.
const MIN_PASSPHRASE_BYTES: usize = 17;

/// What may separate a name from its value, as in `A=b`, `'A': 'b'` and `"--a", "b"`.
const SEPARATORS: &[u8] = b" \t\n=:,'\"\\";

/// The values to remove from whatever is saved or printed.
#[derive(Clone, Default)]
pub struct Secrets {
    /// Values that are replaced wherever they occur, and whether each is known to be a credential.
    anywhere: BTreeMap<Spellings, bool>,
    /// Names with values that also occur as ordinary text. Such a value is replaced after its name, and as a URL's password.
    named: BTreeMap<(String, String), bool>,
    /// The credentials among the `named` values. Text from a node has them replaced wherever they are a whole word.
    words: BTreeSet<Spellings>,
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Secrets").finish_non_exhaustive()
    }
}

impl Secrets {
    pub const fn new() -> Self {
        Self { anywhere: BTreeMap::new(), named: BTreeMap::new(), words: BTreeSet::new() }
    }

    /// Adds a credential of the variable, header or option `name`.
    pub fn add_credential(&mut self, name: &str, value: &str) {
        self.add(name, value, is_distinctive(value), true);
        if !is_distinctive(value) && value.trim().len() >= MIN_WORD_BYTES && !is_switch(value.trim()) {
            self.words.insert(Spellings::of(value.trim()));
        }
        // A log may have a prefix before each line of a private key.
        for line in value.lines().filter(|line| !is_prose(line) && is_distinctive(line)) {
            self.add(name, line, true, true);
        }
    }

    /// Adds a value that the user keeps out of the configuration, but that need not be a credential.
    pub(in crate::config) fn add_private(&mut self, name: &str, value: &str) {
        for credential in credentials(name, value) {
            self.add_credential(&credential.name, &value[credential.range]);
        }
        if is_secret_name(name) || value.trim().contains('\n') {
            self.add_credential(name, value);
        } else {
            self.add(name, value, is_distinctive(value), false);
        }
    }

    /// Adds a value that is not known to be harmless. Paths and words are also used in labctl's own messages.
    pub(super) fn add_unknown(&mut self, name: &str, value: &str) {
        let is_ordinary = is_path(value) || is_prose(value) && value.len() < MIN_PASSPHRASE_BYTES;
        if is_ordinary && !is_secret_name(name) {
            self.add(name, value, false, false);
        } else {
            self.add_private(name, value);
        }
    }

    fn add(&mut self, name: &str, value: &str, is_anywhere: bool, is_credential: bool) {
        let value = value.trim();
        if is_anywhere {
            *self.anywhere.entry(Spellings::of(value)).or_default() |= is_credential;
        } else if !value.is_empty() && !name.is_empty() {
            // Without its hyphens, an ordinary option such as `--backend` could match labctl's own words.
            let name = if is_credential { name.trim_start_matches('-') } else { name };
            *self.named.entry((name.to_owned(), value.to_owned())).or_default() |= is_credential;
        }
    }

    pub fn merge(&mut self, other: Self) {
        self.words.extend(other.words);
        for (value, is_credential) in other.anywhere {
            *self.anywhere.entry(value).or_default() |= is_credential;
        }
        for (value, is_credential) in other.named {
            *self.named.entry(value).or_default() |= is_credential;
        }
    }

    /// Forgets the values that occur in `text`, unless they are credentials. It has the user's own arguments, one per line.
    pub fn allow_values_in(&mut self, text: &str) {
        self.named.retain(|(_, value), is_credential| *is_credential || text.lines().all(|word| word != value));
        let text = text.as_bytes();
        self.anywhere.retain(|value, is_credential| {
            *is_credential || (0..text.len()).all(|position| value.length_at(&text[position..]).is_none())
        });
    }

    pub fn is_empty(&self) -> bool {
        self.anywhere.is_empty() && self.named.is_empty() && self.words.is_empty()
    }

    /// Replaces each value in `text` by `***`, even if it is escaped or truncated.
    pub fn redact(&self, text: &str) -> String {
        String::from_utf8_lossy_owned(self.redact_bytes(text.as_bytes()))
    }

    /// Like [`Self::redact`], for a node's log or response, where a short credential can appear without its name.
    pub fn redact_output(&self, text: &str) -> String {
        String::from_utf8_lossy_owned(self.redact_log(text.as_bytes()))
    }

    /// Like [`Self::redact`], but keeps bytes that are not UTF-8.
    pub(crate) fn redact_bytes(&self, bytes: &[u8]) -> Vec<u8> {
        self.replace(bytes, &BTreeSet::new())
    }

    /// Like [`Self::redact_output`], but keeps bytes that are not UTF-8.
    pub(crate) fn redact_log(&self, bytes: &[u8]) -> Vec<u8> {
        self.replace(bytes, &self.words)
    }

    fn replace(&self, bytes: &[u8], words: &BTreeSet<Spellings>) -> Vec<u8> {
        let can_start = self.first_bytes();
        let mut redacted = Vec::with_capacity(bytes.len());
        // Values may overlap, so the search continues inside a match.
        let mut masked_until = 0;
        for (position, byte) in bytes.iter().enumerate() {
            let length = if can_start[usize::from(*byte)] { self.length_at(bytes, position, words) } else { None };
            if position >= masked_until {
                redacted.extend_from_slice(if length.is_some() { MASK.as_bytes() } else { std::slice::from_ref(byte) });
            }
            masked_until = masked_until.max(position + length.unwrap_or(0));
        }
        redacted
    }

    /// The bytes with which a value can start. Most positions of a long log need no other test.
    fn first_bytes(&self) -> [bool; 256] {
        let mut can_start = [false; 256];
        let named = self.named.keys().filter_map(|(_, value)| value.bytes().next());
        for byte in self.anywhere.keys().chain(&self.words).flat_map(Spellings::first_bytes).chain(named) {
            can_start[usize::from(byte)] = true;
        }
        can_start
    }

    fn length_at(&self, bytes: &[u8], position: usize, words: &BTreeSet<Spellings>) -> Option<usize> {
        let (before, text) = bytes.split_at(position);
        let named = self.named.keys().filter(|(name, value)| is_value_of(name, value, before, text));
        let anywhere = self.anywhere.keys().filter_map(|value| value.length_at(text));
        let words = words.iter().filter_map(|word| word_length(word, before, text));
        anywhere.chain(words).chain(named.map(|(_, value)| value.len())).max()
    }
}

/// The length of `word` if `text` starts with it, and it is not part of a longer word.
fn word_length(word: &Spellings, before: &[u8], text: &[u8]) -> Option<usize> {
    let follows_escape = matches!(before, [.., b'%', _, _] | [.., b'\\', b'n' | b't']);
    if before.last().is_some_and(u8::is_ascii_alphanumeric) && !follows_escape {
        return None;
    }
    word.length_at(text).filter(|length| !text.get(*length).is_some_and(u8::is_ascii_alphanumeric))
}

/// Whether `text` starts with `value`, and `before` shows that it belongs to `name`.
fn is_value_of(name: &str, value: &str, before: &[u8], text: &[u8]) -> bool {
    let Some(after) = text.strip_prefix(value.as_bytes()) else { return false };
    if before.ends_with(b":") && after.starts_with(b"@") {
        return true;
    }
    let end = before.iter().rposition(|byte| !SEPARATORS.contains(byte)).map_or(0, |last| last + 1);
    let (earlier, found) = before[..end].split_at(end.saturating_sub(name.len()));
    let is_inside_option = name.starts_with('-') && earlier.last().is_some_and(u8::is_ascii_alphanumeric);
    // Servers change the case of a header's name.
    let has_name = found == name.as_bytes() || name.contains('-') && found.eq_ignore_ascii_case(name.as_bytes());
    has_name && !is_inside_option && end < before.len() && !after.first().is_some_and(u8::is_ascii_alphanumeric)
}

/// Whether an occurrence of `value` in free text is likely to be the credential. Replacing a short number or a plain
/// word, such as the password `postgres`, would corrupt results and suggested commands.
fn is_distinctive(value: &str) -> bool {
    let is_word = value.bytes().all(|byte| byte.is_ascii_lowercase());
    let is_number = value.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    value.trim().len() >= if is_word || is_number { 2 * MIN_DISTINCTIVE_BYTES } else { MIN_DISTINCTIVE_BYTES }
}
