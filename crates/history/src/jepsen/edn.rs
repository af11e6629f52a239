//! Splits EDN text into forms without interpreting them.
//!
//! Events may carry arbitrary data, such as stack traces, of which the checker needs none. Skipping a form requires no
//! allocation per element and no recursion, so deep nesting cannot overflow the stack.

use std::borrow::Cow;

use crate::error::InputError;

/// The source text of one value, without its tag.
#[derive(Debug, Clone, Copy)]
pub(super) struct Form<'a> {
    pub(super) text: &'a str,
    pub(super) line: usize,
}

impl<'a> Form<'a> {
    /// The elements of a vector or list.
    pub(super) fn as_sequence(self) -> Option<Forms<'a>> {
        self.text.starts_with(['[', '(']).then(|| self.children())
    }

    /// The alternating keys and values of a map.
    pub(super) fn as_map(self) -> Option<Forms<'a>> {
        self.text.starts_with('{').then(|| self.children())
    }

    fn children(self) -> Forms<'a> {
        Forms { text: &self.text[1..self.text.len() - 1], position: 0, line: self.line }
    }

    /// The contents of a string, or the source text of any other form. An empty string keeps its quotes, so that it
    /// remains distinct from an absent value.
    pub(super) fn content(self) -> Cow<'a, str> {
        match self.text.strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
            None | Some("") => self.text.into(),
            Some(text) if text.contains('\\') => unescape(text).into(),
            Some(text) => text.into(),
        }
    }
}

/// The escape sequences of a string, apart from the backslash itself.
const ESCAPES: [(&str, &str); 4] = [("\"", "\\\""), ("\n", "\\n"), ("\r", "\\r"), ("\t", "\\t")];

fn unescape(text: &str) -> String {
    let decode =
        |part: &str| ESCAPES.iter().fold(part.to_owned(), |part, (plain, escaped)| part.replace(escaped, plain));
    text.split("\\\\").map(decode).collect::<Vec<_>>().join("\\")
}

pub(super) fn string_literal(text: &str) -> String {
    let text = ESCAPES.iter().fold(text.replace('\\', "\\\\"), |text, (plain, escaped)| text.replace(plain, escaped));
    format!("\"{text}\"")
}

/// A cursor over consecutive forms.
pub(super) struct Forms<'a> {
    text: &'a str,
    position: usize,
    line: usize,
}

impl<'a> Forms<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { text, position: 0, line: 1 }
    }

    pub(super) fn next_form(&mut self) -> Result<Option<Form<'a>>, InputError> {
        let mut discards = 0_usize;
        loop {
            self.skip_blanks();
            let (start, line) = (self.position, self.line);
            match self.text.as_bytes()[start..] {
                [] => return Ok(None),
                [b'#', b'_', ..] => (self.position, discards) = (start + 2, discards + 1),
                // A tag, as in `#jepsen.history.Op{...}`, or the prefix of a set. `##Inf` is a value.
                [b'#', next, ..] if next != b'#' => self.skip_while(is_atom),
                _ => {
                    self.skip_form()?;
                    if discards == 0 {
                        return Ok(Some(Form { text: &self.text[start..self.position], line }));
                    }
                    discards -= 1;
                }
            }
        }
    }

    fn skip_form(&mut self) -> Result<(), InputError> {
        let line = self.line;
        let truncated = || InputError::new(line, "a bracket or string is never closed; the file may be truncated");
        let mut closers = Vec::new();
        loop {
            match self.advance().ok_or_else(truncated)? {
                b'{' => closers.push(b'}'),
                b'[' => closers.push(b']'),
                b'(' => closers.push(b')'),
                closer @ (b'}' | b']' | b')') => {
                    let unexpected = || InputError::new(self.line, format!("unexpected `{}`", char::from(closer)));
                    closers.pop_if(|expected| *expected == closer).ok_or_else(unexpected)?;
                }
                b'"' => self.skip_string().ok_or_else(truncated)?,
                // A character literal may be a bracket or a quote.
                b'\\' => {
                    self.advance();
                    self.skip_while(is_atom);
                }
                _ => self.skip_while(is_atom),
            }
            if closers.is_empty() {
                return Ok(());
            }
            self.skip_blanks();
        }
    }

    fn skip_string(&mut self) -> Option<()> {
        loop {
            self.skip_while(|byte| !matches!(byte, b'"' | b'\\'));
            if self.advance()? == b'"' {
                return Some(());
            }
            self.advance()?;
        }
    }

    fn skip_blanks(&mut self) {
        self.skip_while(is_blank);
        while self.peek() == Some(b';') {
            self.skip_while(|byte| !matches!(byte, b'\n' | b'\r'));
            self.skip_while(is_blank);
        }
    }

    fn skip_while(&mut self, predicate: impl Fn(u8) -> bool) {
        while self.peek().is_some_and(&predicate) {
            self.advance();
        }
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.position).copied()
    }

    fn advance(&mut self) -> Option<u8> {
        let byte = self.peek()?;
        self.position += 1;
        self.line += usize::from(byte == b'\n');
        Some(byte)
    }
}

fn is_blank(byte: u8) -> bool {
    byte.is_ascii_whitespace() || byte == b','
}

fn is_atom(byte: u8) -> bool {
    !is_blank(byte) && !matches!(byte, b'{' | b'}' | b'[' | b']' | b'(' | b')' | b'"' | b';')
}
