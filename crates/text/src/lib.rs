//! Counts, truncates, wraps and escapes text. This crate is internal to labctl, and its interface may change in any release.

// Every crate that uses Unix interfaces depends on this one, so this is the first and only error.
#[cfg(not(unix))]
compile_error!(
    "labctl does not run natively on Windows: run `docker build -t labctl .` as README.md describes, or use WSL 2"
);

use std::fmt::Display;
use std::path::Path;

/// Formats a path for a message. Below the current directory it is relative, and so also valid outside a container.
pub fn shown_path(path: &Path) -> String {
    match std::env::current_dir().ok().and_then(|current| path.strip_prefix(current).ok()) {
        Some(relative) => format!("./{}", relative.display()),
        None => path.display().to_string(),
    }
}

/// Formats an integer with thousands separators.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a count with a regular plural: `1 write` or `20,000 writes`.
pub fn count(number: u64, noun: &str) -> String {
    let s = if number == 1 { "" } else { "s" };
    format!("{} {noun}{s}", grouped(number))
}

/// Joins items with commas: `f1, f2`.
pub fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

/// `a`, `a and b`, `a, b and c`. Returns an empty string if there are no items.
pub fn listed(items: impl IntoIterator<Item = impl Display>) -> String {
    joined(items, "and")
}

/// `a`, `a or b`, `a, b or c`.
pub fn list_of_choices(items: impl IntoIterator<Item = impl Display>) -> String {
    joined(items, "or")
}

fn joined(items: impl IntoIterator<Item = impl Display>, last_word: &str) -> String {
    let mut items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    match items.pop() {
        Some(last) if !items.is_empty() => format!("{} {last_word} {last}", items.join(", ")),
        only => only.unwrap_or_default(),
    }
}

/// Converts the first letter to upper case.
pub fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// The first `max_chars` characters of `text`, followed by `...` if the text continues.
///
/// The masking of credentials relies on the dots to recognize a credential that was cut short.
pub fn truncated(text: &str, max_chars: usize) -> String {
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// Breaks each line of `text` at spaces, so that it has at most `width` characters. A longer word, such as a path, and an
/// expression such as `W = 1` stay intact.
pub fn wrap(text: &str, width: usize) -> Vec<&str> {
    let mut lines = Vec::new();
    for mut line in text.lines() {
        while let Some(space) = line_break(line, width) {
            lines.push(&line[..space]);
            line = &line[space + 1..];
        }
        lines.push(line);
    }
    lines
}

/// The position of the space at which a line that is too long is broken.
fn line_break(line: &str, width: usize) -> Option<usize> {
    let (limit, _) = line.char_indices().nth(width)?;
    let spaces = line.match_indices(' ').map(|(at, _)| at);
    let mut breaks = spaces.filter(|&at| !line[..at].ends_with('=') && !line[at + 1..].starts_with('='));
    let first = breaks.next()?;
    Some(breaks.take_while(|&at| at <= limit).last().unwrap_or(first))
}

/// Escapes text for the content or a quoted attribute of an HTML or XML element. XML 1.0 cannot represent most control
/// characters, so they are replaced.
pub fn escape_xml(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\n' | '\t' => escaped.push(c),
            c if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') => escaped.push('\u{fffd}'),
            c => escaped.push(c),
        }
    }
    escaped
}

/// Removes ANSI control sequences, such as colour codes.
pub fn without_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let code = part.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, ';' | '?'));
        plain.push_str(code.get(1..).unwrap_or_default());
    }
    plain
}

/// Replaces each control character by a space, apart from line ends and tabs, so that another program's output cannot
/// control the user's terminal. A carriage return that does not end a line would overwrite it.
pub fn without_controls(text: &str) -> String {
    text.replace("\r\n", "\n").replace(|c: char| c.is_control() && !matches!(c, '\n' | '\t'), " ")
}

/// A file's name on one line, with control characters and invalid UTF-8 escaped, so that different names remain different.
pub fn escaped_name(name: &[u8]) -> String {
    let mut escaped = String::new();
    for chunk in name.utf8_chunks() {
        for c in chunk.valid().chars() {
            if c.is_control() { escaped.extend(c.escape_debug()) } else { escaped.push(c) }
        }
        escaped += &chunk.invalid().escape_ascii().to_string();
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nouns_agree_with_their_number() {
        assert_eq!(count(0, "write"), "0 writes");
        assert_eq!(count(1, "write"), "1 write");
        assert_eq!(count(20_000, "write"), "20,000 writes");
        assert_eq!(grouped(1_234_567), "1,234,567");
        assert_eq!(grouped(999), "999");
    }

    #[test]
    fn lists_end_in_and() {
        assert_eq!([0, 1, 2, 3].map(|n| listed(&["a", "b", "c"][..n])), ["", "a", "a and b", "a, b and c"]);
    }

    #[test]
    fn an_escaped_name_is_one_printable_line() {
        assert_eq!(escaped_name(b"caf\xe9 \xc3\xa9\x1b[1m\n"), r"caf\xe9 é\u{1b}[1m\n");
    }

    #[test]
    fn only_line_ends_and_tabs_remain_of_the_control_characters() {
        assert_eq!(without_controls("a\x1bcb\0c\u{9b}d\re\x7f\r\n\té\n"), "a cb c d e \n\té\n");
    }

    #[test]
    fn messages_do_not_name_the_mount_point_of_the_current_directory() {
        let current = std::env::current_dir().unwrap();
        assert_eq!(shown_path(&current.join("deploy/compose.yml")), "./deploy/compose.yml");
        assert_eq!(shown_path(&current), "./");
        assert_eq!(shown_path(Path::new("/etc/localtime")), "/etc/localtime");
    }

    #[test]
    fn lines_are_broken_between_words_and_expressions() {
        assert_eq!(wrap("lost at W = 12 twice\nshort", 12), ["lost at", "W = 12 twice", "short"]);
        assert_eq!(wrap("see /a/very/long/path now", 8), ["see", "/a/very/long/path", "now"]);
        assert_eq!(wrap("ééé ééé", 7), ["ééé ééé"]);
    }

    #[test]
    fn text_is_cut_between_characters() {
        assert_eq!([truncated("ééé", 3), truncated("éééé", 3)], ["ééé", "ééé..."]);
    }
}
