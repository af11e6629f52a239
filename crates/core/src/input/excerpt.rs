//! Quotes user input in error messages.

use labctl_text::truncated;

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
