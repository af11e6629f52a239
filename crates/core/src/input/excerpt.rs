//! Quotes user input in error messages.

use labctl_text::{escaped_name, truncated};

use super::credentials::without_passwords;

const MAX_CHARS: usize = 60;

/// Returns the start of `text`, with passwords masked and control characters escaped.
pub fn excerpt(text: &str) -> String {
    escaped_name(truncated(&without_passwords(text.trim()), MAX_CHARS).as_bytes())
}
