//! A key or value together with its type, so that the number `7` differs from the string `"7"`.

use std::borrow::Cow;
use std::fmt;

use crate::error::{quoted, unquoted};

/// The default is the absent value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Value<'a> {
    pub(crate) text: Cow<'a, str>,
    /// Whether `text` is canonical EDN, such as a number or a map, rather than the contents of a string.
    pub(crate) is_literal: bool,
}

impl<'a> Value<'a> {
    /// Empty text is the absent value.
    pub(crate) fn string(text: impl Into<Cow<'a, str>>) -> Self {
        Self { text: text.into(), is_literal: false }
    }

    pub(crate) fn literal(text: impl Into<Cow<'a, str>>) -> Self {
        Self { text: text.into(), is_literal: true }
    }

    pub(crate) fn is_absent(&self) -> bool {
        self.text.is_empty()
    }

    /// The text, unless the value is absent.
    pub(crate) fn present(&self) -> Option<&str> {
        (!self.is_absent()).then_some(&self.text)
    }

    pub(crate) fn into_owned(self) -> Value<'static> {
        Value { text: self.text.into_owned().into(), is_literal: self.is_literal }
    }
}

impl fmt::Display for Value<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.present() {
            None => f.write_str("(absent)"),
            Some(text) if self.is_literal => f.write_str(&unquoted(text)),
            Some(text) => f.write_str(&quoted(text)),
        }
    }
}
