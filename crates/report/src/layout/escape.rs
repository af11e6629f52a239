//! Escapes text for HTML, Markdown, URLs and the shell. In prose, a pair of backticks is the only markup.

use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use labctl_text::escape_xml;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};

/// Converts prose to HTML. Non-breaking spaces keep numbers with their units, and W with its value.
pub(crate) fn html(prose: &str) -> String {
    convert(&escape_xml(prose), with_non_breaking_spaces, |code| format!("<code>{code}</code>"))
}

fn with_non_breaking_spaces(text: &str) -> String {
    text.replace("W = ", "W\u{a0}=\u{a0}").replace(" ms", "\u{a0}ms")
}

/// Converts prose to one line of Markdown.
pub(crate) fn markdown(prose: &str) -> String {
    convert(prose, markdown_literal, |code| format!("`{}`", code.replace(char::is_control, " ")))
}

/// Converts prose to a Markdown table cell, where a pipe must be escaped even within code.
pub(crate) fn markdown_cell(prose: &str) -> String {
    convert(prose, markdown_literal, |code| format!("`{}`", code.replace(char::is_control, " ").replace('|', "\\|")))
}

/// Escapes all inline Markdown syntax. Punctuation that cannot be syntax is left alone to keep the source readable.
pub(crate) fn markdown_literal(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    let mut previous = ' ';
    for (current, next) in text.chars().zip(text.chars().skip(1).chain(['\n'])) {
        match current {
            '<' if next != ' ' => escaped.push_str("&lt;"),
            '&' if next != ' ' => escaped.push_str("&amp;"),
            '\\' | '`' | '*' | '|' | '~' | '#' | '$' => escaped.extend(['\\', current]),
            '_' if !(previous.is_alphanumeric() && next.is_alphanumeric()) => escaped.push_str("\\_"),
            '(' | ':' if previous == ']' => escaped.extend(['\\', current]),
            _ if current.is_control() => escaped.push(' '),
            _ => escaped.push(current),
        }
        previous = current;
    }
    escaped
}

/// Like [`markdown_literal`], for text that starts a line, where a marker could begin a list, a quotation or a rule.
pub(crate) fn markdown_line(text: &str) -> String {
    let mut escaped = markdown_literal(text.trim_start());
    let digits = escaped.bytes().take_while(u8::is_ascii_digit).count();
    let markers: &[char] = if digits == 0 { &['-', '+', '=', '>', ':'] } else { &['.', ')'] };
    if escaped[digits..].starts_with(markers) {
        escaped.insert(digits, '\\');
    }
    escaped
}

/// Applies `code` to the contents of each pair of backticks, and `text` to everything else.
fn convert(prose: &str, text: impl Fn(&str) -> String, code: impl Fn(&str) -> String) -> String {
    // Markdown pairs runs of backticks differently, which could expose the unescaped contents of a span.
    if prose.contains("``") {
        return text(prose);
    }
    let (mut converted, mut rest) = (String::new(), prose);
    while let Some((before, opened)) = rest.split_once('`')
        && let Some((span, after)) = opened.split_once('`')
    {
        converted.extend([text(before), code(span)]);
        rest = after;
    }
    converted + &text(rest)
}

/// Percent-encodes a relative path.
pub(crate) fn url(path: &Path) -> String {
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');
    percent_encode(path.as_os_str().as_bytes(), ENCODED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_cannot_start_a_block() {
        let lines = ["- item", "  + item", "12. item", "1) item", "> quote", "===", "FAF-221", "2 students"];
        let expected =
            [r"\- item", r"\+ item", r"12\. item", r"1\) item", r"\> quote", r"\===", "FAF-221", "2 students"];
        assert_eq!(lines.map(markdown_line), expected);
    }

    #[test]
    fn pairs_of_backticks_become_code() {
        assert_eq!(html("run `quorum` or `<b>`."), "run <code>quorum</code> or <code>&lt;b&gt;</code>.");
        assert_eq!(html("`a` and `b"), "<code>a</code> and `b");
        assert_eq!(html(""), "");
    }

    #[test]
    fn markup_stays_text_in_markdown() {
        assert_eq!(markdown("<b>*a* [b](c)\n# p99_ms < 1 `<i>`"), r"&lt;b>\*a\* [b]\(c) \# p99_ms < 1 `<i>`");
        assert_eq!(markdown("```<b>`"), r"\`\`\`&lt;b>\`");
        assert_eq!(markdown_cell("a|`b|c`"), r"a\|`b\|c`");
    }

    #[test]
    fn paths_stay_one_word() {
        assert_eq!(url(Path::new("../my data (2)/f1.json")), "../my%20data%20%282%29/f1.json");
    }
}
