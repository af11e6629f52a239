//! Quotes user input in error messages.

const MAX_CHARS: usize = 60;
const MASK: &str = "***";

/// Returns the start of `text`, with passwords masked and control characters escaped.
pub fn excerpt(text: &str) -> String {
    let masked = without_passwords(text.trim());
    let mut chars = masked.chars();
    let mut excerpt = String::new();
    for c in chars.by_ref().take(MAX_CHARS) {
        if c.is_control() { excerpt.extend(c.escape_debug()) } else { excerpt.push(c) }
    }
    if chars.next().is_some() {
        excerpt.push_str("...");
    }
    excerpt
}

/// Masks the credentials in a URL, and everything after `password=` or a similar key.
///
/// The input may be malformed, so the end of a password is uncertain. The mask covers too much rather than too little.
pub fn without_passwords(line: &str) -> String {
    let mut masked = line.to_owned();
    if let Some(start) = password_start(line) {
        masked.replace_range(start.., MASK);
    }
    if let Some(start) = line.find("://").map(|scheme_end| scheme_end + "://".len())
        && let Some(end) = line.rfind('@').map(|end| end.min(masked.len()))
        && start < end
    {
        masked.replace_range(start..end, MASK);
    }
    masked
}

fn password_start(line: &str) -> Option<usize> {
    let lower = line.to_ascii_lowercase();
    let keys = ["password", "passwd", "pwd", "_auth", "secret", "token"].into_iter();
    let starts = keys.flat_map(|key| lower.match_indices(key)).filter_map(|(index, key)| {
        let value = lower[index + key.len()..].trim_start_matches([' ', '"']).strip_prefix(['=', ':'])?;
        Some(line.len() - value.trim_start().len())
    });
    starts.min()
}
