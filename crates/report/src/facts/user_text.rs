//! Makes text from a user's mapping or project safe to insert into the prose.

/// Longer values, such as a list of measured delays, would not fit in a table.
const MAX_CHARACTERS: usize = 80;

/// Formats text as code. It cannot end the code span or the table cell that contains it.
pub(super) fn code(text: &str) -> String {
    if text.trim().is_empty() {
        return "empty".to_owned();
    }
    let shown: String = text.chars().take(MAX_CHARACTERS).collect();
    let ellipsis = if shown.len() < text.len() { "…" } else { "" };
    format!("`{}{ellipsis}`", shown.replace('`', "'").replace('|', "\\|"))
}
