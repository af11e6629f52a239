//! Handles the ways in which editors and other tools alter text files: Git LFS pointers, and the invisible
//! or look-alike characters that come from word processors and web pages.

/// Returns an error message if the content is a Git LFS pointer rather than the file itself.
pub fn refuse_pointer(content: &[u8]) -> Option<&'static str> {
    // The Git LFS specification requires this first line.
    let is_pointer = content.starts_with(b"version https://git-lfs.github.com/spec/");
    is_pointer.then_some("this file is a Git LFS pointer; run `git lfs pull` to fetch its content")
}

/// Whether a character has no visible glyph.
pub fn is_invisible(c: char) -> bool {
    matches!(
        c,
        '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}'
    )
}

/// How to fix a character that is invisible or resembles TOML syntax. `None` for any other character.
fn remedy(c: char) -> Option<&'static str> {
    Some(match c {
        c if is_invisible(c) => "invisible character; remove it",
        '\u{a0}' | '\u{1680}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' | '\u{3000}' => {
            "special space; replace it with an ordinary space"
        }
        '\u{201c}'..='\u{201f}' | '\u{ab}' | '\u{bb}' | '\u{2033}' => "typographic quote; replace it with \"",
        '\u{2018}'..='\u{201b}' | '\u{b4}' | '\u{2032}' => "typographic quote; replace it with '",
        '\u{2010}'..='\u{2015}' | '\u{2212}' => "typographic dash; replace it with -",
        _ => return None,
    })
}

/// Finds the first invisible or look-alike character outside strings and comments. Returns its byte offset and a
/// message.
pub(super) fn lookalike_in(line: &str) -> Option<(usize, String)> {
    let (mut quote, mut is_escaped) = (None, false);
    for (at, c) in line.char_indices() {
        match quote {
            Some('"') if is_escaped => is_escaped = false,
            Some('"') if c == '\\' => is_escaped = true,
            Some(open) => quote = Some(open).filter(|open| *open != c),
            None if matches!(c, '"' | '\'') => quote = Some(c),
            None if c == '#' => return None,
            None => {
                if let Some(remedy) = remedy(c) {
                    return Some((at, format!("U+{:04X}: {remedy}", u32::from(c))));
                }
            }
        }
    }
    None
}

/// A remark that names the first invisible character in a value, or an empty string if there is none.
pub(super) fn invisible_in(value: &str) -> String {
    let found = value.chars().find(|c| is_invisible(*c));
    found.map_or_else(String::new, |c| format!(" (contains the invisible character U+{:04X})", u32::from(c)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookalikes_are_found_outside_strings_and_comments() {
        for (line, at, expected) in [
            ("seed = 3\u{200b}", 8, "U+200B: invisible character; remove it"),
            ("seed\u{a0}= 3", 4, "U+00A0: special space"),
            ("a = \"\\\"\u{201c}\" \u{2014}", 12, "U+2014: typographic dash; replace it with -"),
            ("a = \u{201c}b\u{201d}", 4, "U+201C: typographic quote"),
            ("a = \u{2018}b\u{2019}", 4, "replace it with '"),
        ] {
            let found = lookalike_in(line);
            assert!(
                found.as_ref().is_some_and(|(place, message)| *place == at && message.contains(expected)),
                "{found:?}"
            );
        }
        for line in ["a = '\u{200b}'", "a = 1 # \u{201c}b\u{201d}", "gr\u{f6}\u{df}e = 1", ""] {
            assert_eq!(lookalike_in(line), None, "{line}");
        }
    }
}
