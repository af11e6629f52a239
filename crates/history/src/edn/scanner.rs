//! Splits EDN text into forms without interpreting them.
//!
//! Events may carry arbitrary data, such as stack traces, of which the checker needs none. Skipping a form requires no
//! allocation per element and no recursion, so deep nesting cannot overflow the stack.

use crate::error::InputError;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Syntax {
    #[default]
    Edn,
    Json,
}

impl Syntax {
    fn is_blank(self, byte: u8) -> bool {
        byte.is_ascii_whitespace() || byte == b',' || byte == b':' && self == Self::Json
    }

    fn is_atom(self, byte: u8) -> bool {
        byte.is_ascii_alphanumeric() || !self.is_blank(byte) && !is_delimiter(byte)
    }
}

/// The source text of one value.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Form<'a> {
    pub(crate) text: &'a str,
    /// A tag such as `#uuid`, or `#` for a set. Empty if there is none.
    pub(crate) tag: &'a str,
    pub(crate) line: usize,
    /// The largest number of brackets that are open at once.
    pub(crate) depth: usize,
    syntax: Syntax,
}

impl<'a> Form<'a> {
    /// The elements of a vector or list.
    pub(crate) fn as_sequence(self) -> Option<Forms<'a>> {
        self.text.starts_with(['[', '(']).then(|| self.children())
    }

    /// The elements of a vector or list of length `N`.
    pub(crate) fn as_array<const N: usize>(self) -> Option<[Self; N]> {
        let mut elements = self.as_sequence()?;
        let mut array = [self; N];
        for element in &mut array {
            *element = elements.next_form().ok()??;
        }
        matches!(elements.next_form(), Ok(None)).then_some(array)
    }

    /// The alternating keys and values of a map, or the elements of a set.
    pub(crate) fn as_map(self) -> Option<Forms<'a>> {
        self.text.starts_with('{').then(|| self.children())
    }

    /// The contents of a string, with its escape sequences.
    pub(crate) fn as_string(self) -> Option<&'a str> {
        self.text.strip_circumfix('"', '"')
    }

    /// A keyword without its colon, or a string, which is how JSON spells a keyword.
    pub(crate) fn name(self) -> &'a str {
        match self.text.as_bytes() {
            [b':', ..] => &self.text[1..],
            _ => self.as_string().map_or(self.text, |text| text.trim_start_matches(':')),
        }
    }

    pub(crate) fn is_nil(self) -> bool {
        self.text == if self.syntax == Syntax::Json { "null" } else { "nil" }
    }

    pub(crate) fn is_set(self) -> bool {
        self.tag == "#"
    }

    fn children(self) -> Forms<'a> {
        Forms::new(&self.text[1..self.text.len() - 1], self.syntax, self.line)
    }
}

/// A cursor over consecutive forms.
#[derive(Debug, Clone)]
pub(crate) struct Forms<'a> {
    text: &'a str,
    syntax: Syntax,
    position: usize,
    line: usize,
    /// The closing bracket and the first line of the collection that the cursor has entered.
    enclosing: Option<(u8, usize)>,
}

impl<'a> Forms<'a> {
    pub(crate) fn new(text: &'a str, syntax: Syntax, line: usize) -> Self {
        Self { text, syntax, position: 0, line, enclosing: None }
    }

    /// The text after any whitespace and comments.
    pub(crate) fn rest(&mut self) -> &'a str {
        self.skip_blanks();
        &self.text[self.position..]
    }

    pub(crate) fn next_form(&mut self) -> Result<Option<Form<'a>>, InputError> {
        let Some(tag) = self.seek()? else { return Ok(None) };
        let (start, line) = (self.position, self.line);
        let depth = self.skip_form()?;
        Ok(Some(Form { text: &self.text[start..self.position], tag, line, depth, syntax: self.syntax }))
    }

    /// Moves to the next form that is not a top-level vector or list, entering any such sequence. Returns its line.
    pub(crate) fn seek_flattened(&mut self) -> Result<Option<usize>, InputError> {
        loop {
            match (self.seek()?, self.enclosing, self.peek()) {
                (Some(_), None, Some(b'[')) => self.enter(b']'),
                (Some(_), None, Some(b'(')) => self.enter(b')'),
                (None, Some(_), _) => self.leave(None)?,
                (found, ..) => return Ok(found.map(|_| self.line)),
            }
        }
    }

    /// Reads the map at the cursor in one pass. Returns false if the form is not a map of keys and values.
    ///
    /// `visit` receives each key and its value. Clojure prints `(keyword "connection refused")` with its space, so
    /// `visit` receives the key again, without a value, for each word that follows a keyword.
    pub(crate) fn read_map(&mut self, mut visit: impl FnMut(Form<'a>, Option<Form<'a>>)) -> Result<bool, InputError> {
        if self.peek() != Some(b'{') {
            return Ok(false);
        }
        let (outer, mut is_paired) = (self.enclosing, true);
        self.enter(b'}');
        let mut key_of_keyword = None;
        while let Some(form) = self.next_form()? {
            if let Some(key) = key_of_keyword
                && !form.text.starts_with([':', '"'])
            {
                visit(key, None);
            } else if let Some(value) = self.next_form()? {
                visit(form, Some(value));
                key_of_keyword = value.text.starts_with(':').then_some(form);
            } else {
                is_paired = false;
            }
        }
        self.leave(outer)?;
        Ok(is_paired)
    }

    fn enter(&mut self, closer: u8) {
        self.enclosing = Some((closer, self.line));
        self.advance();
    }

    fn leave(&mut self, outer: Option<(u8, usize)>) -> Result<(), InputError> {
        let line = self.enclosing.map_or(self.line, |(_, line)| line);
        self.enclosing = outer;
        self.advance().map(drop).ok_or_else(|| truncated(line))
    }

    /// Moves to the start of the next form and returns its tag, or `None` at the end of the enclosing collection.
    fn seek(&mut self) -> Result<Option<&'a str>, InputError> {
        let (mut discards, mut tag) = (0_usize, "");
        loop {
            self.skip_blanks();
            let start = self.position;
            match self.text.as_bytes()[start..] {
                [] => return Ok(None),
                [next, ..] if self.enclosing.is_some_and(|(closer, _)| closer == next) => return Ok(None),
                [b'#', b'_', ..] => (self.position, discards) = (start + 2, discards + 1),
                // A tag, as in `#jepsen.history.Op{...}`, or the prefix of a set. `##Inf` and the var `#'f` are values.
                [b'#', ref rest @ ..] if !matches!(rest, [b'#' | b'\'', ..]) => {
                    self.skip_atom();
                    tag = &self.text[start..self.position];
                }
                _ if discards == 0 => return Ok(Some(tag)),
                _ => {
                    self.skip_form()?;
                    (discards, tag) = (discards - 1, "");
                }
            }
        }
    }

    /// Returns the depth of the form.
    fn skip_form(&mut self) -> Result<usize, InputError> {
        let line = self.line;
        let mut closers = Vec::new();
        let mut depth = 0;
        loop {
            match self.advance().ok_or_else(|| truncated(line))? {
                b'{' => closers.push(b'}'),
                b'[' => closers.push(b']'),
                b'(' => closers.push(b')'),
                closer @ (b'}' | b']' | b')') => {
                    if closers.pop() != Some(closer) {
                        return Err(InputError::new(self.line, format!("unexpected `{}`", char::from(closer))));
                    }
                }
                b'"' => self.skip_string().ok_or_else(|| truncated(line))?,
                // A character literal may be a bracket or a quote.
                b'\\' => {
                    self.advance();
                    self.skip_atom();
                }
                _ => self.skip_atom(),
            }
            if closers.is_empty() {
                return Ok(depth);
            }
            depth = depth.max(closers.len());
            self.skip_while(|byte| !is_delimiter(byte) && byte != b'\\');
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

    fn skip_atom(&mut self) {
        let rest = &self.text.as_bytes()[self.position..];
        self.position += rest.iter().take_while(|byte| self.syntax.is_atom(**byte)).count();
    }

    fn skip_blanks(&mut self) {
        let syntax = self.syntax;
        self.skip_while(|byte| syntax.is_blank(byte));
        while self.peek() == Some(b';') {
            self.skip_while(|byte| !matches!(byte, b'\n' | b'\r'));
            self.skip_while(|byte| syntax.is_blank(byte));
        }
    }

    fn skip_while(&mut self, predicate: impl Fn(u8) -> bool) {
        let (mut length, mut lines) = (0, 0);
        for byte in self.text.as_bytes()[self.position..].iter().take_while(|byte| predicate(**byte)) {
            (length, lines) = (length + 1, lines + usize::from(*byte == b'\n'));
        }
        (self.position, self.line) = (self.position + length, self.line + lines);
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

fn is_delimiter(byte: u8) -> bool {
    matches!(byte, b'{' | b'}' | b'[' | b']' | b'(' | b')' | b'"' | b';')
}

fn truncated(line: usize) -> InputError {
    InputError::new(line, "a bracket or string is never closed; the file may be truncated")
}
