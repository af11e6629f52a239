//! Splits a Dockerfile into instructions and words.

use std::ops::Range;

/// A word with its quotes, and its position in the file.
#[derive(Debug)]
pub(super) struct Word {
    pub(super) text: String,
    pub(super) span: Range<usize>,
}

#[derive(Debug)]
pub(super) struct Instruction {
    /// In capitals.
    pub(super) keyword: String,
    pub(super) operands: Vec<Word>,
}

/// The instructions, without comments, line continuations and the contents of here-documents.
pub(super) fn instructions(text: &str) -> Vec<Instruction> {
    let escape = escape_character(text);
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let mut found = Vec::new();
    let mut characters = Vec::new();
    let mut position = 0;
    let mut skipped = 0;
    for (number, line) in lines.iter().enumerate() {
        let start = position;
        position += line.len();
        if skipped > 0 {
            skipped -= 1;
            continue;
        }
        if line.trim().is_empty() || line.trim_start().starts_with('#') {
            continue;
        }
        let continued = line.trim_end().strip_suffix(escape);
        characters.extend(continued.unwrap_or(line).char_indices().map(|(offset, c)| (start + offset, c)));
        if continued.is_none() || position == text.len() {
            let mut words = split(&std::mem::take(&mut characters), escape);
            skipped = here_document_lines(&words, &lines[number + 1..]);
            if !words.is_empty() {
                found.push(Instruction { keyword: words.remove(0).text.to_uppercase(), operands: words });
            }
        }
    }
    found
}

/// The character that continues a line, which a directive at the top of the file can change.
fn escape_character(text: &str) -> char {
    let mut directives = text.lines().map_while(|line| line.trim().strip_prefix('#')?.split_once('='));
    let has_backtick = directives.any(|(key, value)| key.trim().eq_ignore_ascii_case("escape") && value.trim() == "`");
    if has_backtick { '`' } else { '\\' }
}

/// Splits at the spaces that are neither quoted nor escaped. Each character comes with its position.
fn split(characters: &[(usize, char)], escape: char) -> Vec<Word> {
    let mut words = Vec::new();
    let mut current: Option<Word> = None;
    let mut quote = None;
    let mut is_escaped = false;
    for &(position, c) in characters {
        if c.is_whitespace() && quote.is_none() && !is_escaped {
            words.extend(current.take());
            continue;
        }
        if is_escaped {
            is_escaped = false;
        } else if c == escape && quote != Some('\'') {
            is_escaped = true;
        } else if quote == Some(c) {
            quote = None;
        } else if quote.is_none() && ['"', '\''].contains(&c) {
            quote = Some(c);
        }
        let word = current.get_or_insert(Word { text: String::new(), span: position..position });
        word.text.push(c);
        word.span.end = position + c.len_utf8();
    }
    words.extend(current);
    words
}

/// The number of `following` lines that belong to the here-documents of an instruction.
fn here_document_lines(words: &[Word], following: &[&str]) -> usize {
    let mut count = 0;
    for (index, word) in words.iter().enumerate() {
        let Some(rest) = word.text.trim_start_matches(|c: char| c.is_ascii_digit()).strip_prefix("<<") else {
            continue;
        };
        let delimiter = match (rest.trim_start_matches('-'), words.get(index + 1)) {
            ("", Some(next)) => &next.text,
            (attached, _) => attached,
        };
        let delimiter = delimiter.trim_matches(['"', '\'']);
        if let Some(end) = following[count..].iter().position(|line| line.trim() == delimiter) {
            count += end + 1;
        }
    }
    count
}
