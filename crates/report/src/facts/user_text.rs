//! Makes text from a user's mapping or project safe to insert into the prose.

use labctl_text::truncated;

/// Longer values, such as a list of measured delays, would not fit in a table.
const MAX_CHARACTERS: usize = 80;

/// Formats text as code. It cannot end the code span or the table cell that contains it.
pub(super) fn code(text: &str) -> String {
    code_in_paragraph(text).replace('|', "\\|")
}

/// Like [`code`], for text outside a table.
pub(super) fn code_in_paragraph(text: &str) -> String {
    if text.trim().is_empty() {
        return "empty".to_owned();
    }
    format!("`{}`", truncated(text, MAX_CHARACTERS).replace('`', "'"))
}
