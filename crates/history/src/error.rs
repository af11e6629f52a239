//! Errors in the input, as opposed to violations of a guarantee.

/// The reason that a history cannot be checked. The caller adds the file name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct InputError {
    pub line: usize,
    pub message: String,
}

/// An initial value that is not valid in the notation of its history.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidValue(pub(crate) String);

impl InputError {
    pub(crate) fn new(line: usize, message: impl Into<String>) -> Self {
        Self { line, message: message.into() }
    }
}

/// Quotes input text for display, escaping control characters.
pub(crate) fn quoted(text: &str) -> String {
    format!("{:?}", shortened(text))
}

/// Like [`quoted`], for text that has its own syntax.
pub(crate) fn unquoted(text: &str) -> String {
    let mut safe = String::new();
    for character in shortened(text).chars() {
        match character {
            '"' | '\'' | '\\' => safe.push(character),
            _ => safe.extend(character.escape_debug()),
        }
    }
    safe
}

/// Long text keeps both ends, because unique values often differ only in a prefix or suffix.
fn shortened(text: &str) -> String {
    const END_BYTES: usize = 18;
    if text.len() <= 2 * END_BYTES + 3 {
        return text.to_owned();
    }
    let head = &text[..text.floor_char_boundary(END_BYTES)];
    let tail = &text[text.ceil_char_boundary(text.len() - END_BYTES)..];
    format!("{head}...{tail}")
}

/// Like [`quoted`], but leaves a short alphanumeric name as it is.
pub(crate) fn name(text: &str) -> String {
    let is_plain = (1..=20).contains(&text.len()) && text.chars().all(char::is_alphanumeric);
    if is_plain { text.to_owned() } else { quoted(text) }
}
