//! Quotes user input in error messages.

use super::credentials::without_passwords;

const MAX_CHARS: usize = 60;

/// Returns the start of `text`, with passwords masked and control characters escaped.
pub fn excerpt(text: &str) -> String {
    let mut excerpt = String::new();
    for c in truncated(&without_passwords(text.trim()), MAX_CHARS).chars() {
        if c.is_control() { excerpt.extend(c.escape_debug()) } else { excerpt.push(c) }
    }
    excerpt
}

/// The first `max_chars` characters of `text`, followed by `...` if the text continues.
///
/// [`Secrets`](crate::config::Secrets) relies on the dots to recognize a credential that was cut short.
#[doc(hidden)]
pub fn truncated(text: &str, max_chars: usize) -> String {
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
